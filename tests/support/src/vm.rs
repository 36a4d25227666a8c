//! Builds, boots and watches the virtual machines that have sch_netem or an ARM processor, and reads their results. Their
//! parts are in `tests/support/vm`.

use std::collections::HashMap;
use std::env::consts::ARCH;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use crate::{binaries, workspace};

/// Room for what comes out of the machine; the file is sparse.
const RESULTS_BYTES: u64 = 2 << 30;

/// The architecture of a machine, and the programs that are built for it.
#[derive(Debug)]
pub struct Guest {
    /// As `uname -m` prints it.
    pub architecture: &'static str,
    /// The recorder to test.
    pub recorder: PathBuf,
    /// The etcd on its PATH.
    pub etcd: PathBuf,
}

impl Guest {
    /// Returns a guest like this machine.
    ///
    /// # Panics
    /// When there is an [`obstacle`].
    pub fn native() -> Self {
        let etcd = program("etcd").expect("etcd is installed");
        Self { architecture: ARCH, recorder: binaries().recorder.clone(), etcd }
    }
}

/// What machines that have ended left behind.
#[derive(Debug)]
pub struct Ended {
    /// What was in their `/results`, together.
    pub results: PathBuf,
    /// The values in their files `seen`, by name and kind.
    pub seen: HashMap<(String, String), String>,
    /// How long they were up.
    pub took: Duration,
}

/// Why there can be no machine here, if that is so.
pub fn obstacle() -> Option<String> {
    let qemu = format!("qemu-system-{ARCH}");
    let needed = [&qemu, "apt-get", "dpkg-deb", "mkfs.ext4", "depmod", "cpio", "setpriv", "flock", "etcd"];
    let missing = needed.iter().find(|name| program(name).is_none())?;
    Some(format!(
        "{missing} is missing, without which there is no virtual machine; `make needs-integration` installs it"
    ))
}

/// Finds a program on PATH, or where those of root are.
fn program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut folders = std::env::split_paths(&path).chain(["/usr/sbin".into(), "/sbin".into()]);
    folders.find_map(|folder| Some(folder.join(name)).filter(|program| program.exists()))
}

/// Boots a machine for each plan for `tests/support/vm/inside`, all at once, waits until they have ended, and unpacks what they left into
/// `place`, with the console's output of each in a folder beside. With `docker`, the images go in too. How busy this machine is makes no
/// difference in there, see `tests/support/vm/boot`.
///
/// # Errors
/// When the machine cannot be made, and with the end of the console when one fails, or makes no progress for `timeout`.
///
/// # Panics
/// When files of this test cannot be written.
pub fn run(guest: &Guest, plans: &[String], docker: bool, place: &Path, timeout: Duration) -> Result<Ended, String> {
    let image = made_by(Command::new(workspace().join("tests/support/vm/build")).arg(guest.architecture))?;
    let images = match docker {
        true => Some(made_by(Command::new(workspace().join("tests/support/vm/images")).arg(&guest.recorder))?),
        false => None,
    };
    let began = Instant::now();
    let ended: Vec<Result<PathBuf, String>> = std::thread::scope(|scope| {
        let mut machines = Vec::new();
        for (plan, number) in plans.iter().zip(1..) {
            let (image, images) = (&image, images.as_deref());
            machines.push(scope.spawn(move || run_one(guest, number, plan, image, images, place, timeout)));
        }
        machines.into_iter().map(|machine| machine.join().expect("a machine is watched to its end")).collect()
    });
    let took = began.elapsed();
    let results = place.join("results");
    let mut seen = HashMap::new();
    fs::create_dir_all(&results).expect("a folder for results can be made");
    for archive in ended {
        let archive = archive?;
        done(Command::new("tar").args(["-x", "--no-same-owner", "-f"]).arg(&archive).arg("-C").arg(&results));
        fs::remove_file(&archive).expect("the results are there");
        let own = fs::read_to_string(results.join("seen")).map_err(|error| format!("nothing seen: {error}"))?;
        fs::remove_file(results.join("seen")).expect("it was read");
        for line in own.lines() {
            let mut parts = line.splitn(3, '\t').map(str::to_owned);
            let key = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
            seen.insert(key, parts.next().unwrap_or_default());
        }
    }
    Ok(Ended { results, seen, took })
}

/// Boots one machine in a folder of its own, and gives the archive of its results.
fn run_one(
    guest: &Guest,
    number: usize,
    plan: &str,
    image: &Path,
    images: Option<&Path>,
    place: &Path,
    timeout: Duration,
) -> Result<PathBuf, String> {
    let own = place.join(format!("machine-{number}"));
    let payload = payload(guest, plan, images, &own);
    let results = own.join("results.tar");
    File::create(&results).and_then(|file| file.set_len(RESULTS_BYTES)).expect("room for results can be made");
    let ended = watch(guest, number, image, &payload, &results, &own.join("console.log"), timeout);
    fs::remove_file(&payload).expect("the payload is there");
    if ended.is_err() {
        fs::remove_file(&results).expect("the results are there");
    }
    ended.map(|()| results)
}

/// Says something that shows at once, whatever the test harness captures: minutes go by here.
pub fn tell(what: &str) {
    writeln!(std::io::stderr(), "{what}").ok();
}

fn payload(guest: &Guest, plan: &str, images: Option<&Path>, place: &Path) -> PathBuf {
    let content = place.join("payload");
    fs::create_dir_all(content.join("bin")).expect("a folder for the payload can be made");
    fs::copy(&guest.recorder, content.join("bin/recorder")).expect("the recorder can be copied");
    fs::copy(&guest.etcd, content.join("bin/etcd")).expect("etcd can be copied");
    fs::copy(workspace().join("tests/support/vm/inside"), content.join("run")).expect("what runs inside is there");
    fs::write(content.join("plan"), plan).expect("the plan can be written");
    if let Some(images) = images {
        std::os::unix::fs::symlink(images, content.join("images.tar")).expect("a link can be made");
    }
    let payload = place.join("payload.tar");
    done(Command::new("tar").args(["-c", "--dereference", "-f"]).arg(&payload).arg("-C").arg(&content).arg("."));
    fs::remove_dir_all(&content).expect("the payload's folder is there");
    payload
}

/// Copies the console into a file, shows its lines that begin with `vm:`, and looks for the exit code in the last one.
fn watch(
    guest: &Guest,
    number: usize,
    image: &Path,
    payload: &Path,
    results: &Path,
    console: &Path,
    timeout: Duration,
) -> Result<(), String> {
    let mut machine = Command::new(workspace().join("tests/support/vm/boot"))
        .arg(guest.architecture)
        .args([image, payload, results])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::inherit())
        .spawn()
        .expect("tests/support/vm/boot can be started");
    let output = machine.stdout.take().expect("its output is a pipe");
    let (lines, received) = channel();
    let reader = std::thread::spawn(move || {
        let mut output = BufReader::new(output);
        let mut line = Vec::new();
        while output.read_until(b'\n', &mut line).is_ok_and(|count| count > 0) {
            if lines.send(String::from_utf8_lossy(&line).trim_end().to_owned()).is_err() {
                break;
            }
            line.clear();
        }
    });
    let mut deadline = Instant::now() + timeout;
    let mut all = Vec::new();
    let mut log = File::create(console).expect("the console's log can be made");
    let timed_out = loop {
        match received.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            Ok(line) => {
                writeln!(log, "{line}").expect("the console's log can be written");
                if let Some(line) = line.strip_prefix("vm: ") {
                    tell(&format!("vm {number}: {line}"));
                    // A machine that gets little CPU time is slow, but only one that makes no progress hangs.
                    deadline = Instant::now() + timeout;
                }
                all.push(line);
            }
            Err(RecvTimeoutError::Timeout) => break true,
            Err(RecvTimeoutError::Disconnected) => break false,
        }
    };
    if timed_out {
        machine.kill().expect("qemu can be killed");
    }
    let status = machine.wait().expect("qemu ends");
    drop(received);
    reader.join().expect("the reader ends");
    let code = all.iter().find_map(|line| line.strip_prefix("vm: ended with ")?.split(' ').next());
    if code == Some("0") && !timed_out {
        return Ok(());
    }
    let how = match code {
        _ if timed_out => format!("has made no progress for {timeout:?}"),
        Some(code) => format!("ended with {code}"),
        None => format!("died ({status})"),
    };
    let end = all[all.len().saturating_sub(80)..].join("\n");
    Err(format!("virtual machine {number} {how}; its console is in {}, and ends with:\n{end}", console.display()))
}

/// The path that a program prints.
fn made_by(command: &mut Command) -> Result<PathBuf, String> {
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("{command:?} cannot be started: {error}"))?;
    let path = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
    output.status.success().then_some(path).ok_or_else(|| format!("{command:?} failed, see above"))
}

fn done(command: &mut Command) {
    let status = command.status().unwrap_or_else(|error| panic!("{command:?} cannot be started: {error}"));
    assert!(status.success(), "{command:?}: {status}");
}
