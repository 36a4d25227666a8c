//! Reaches hosts by the system's OpenSSH, so that the user's configuration, keys and jump hosts apply, and copies the
//! programs there.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use openssh::{Child, ControlPersist, KnownHosts, Session, SessionBuilder, Stdio};
use recorder_system::data_dir::{self, DataDir};
use recorder_system::error::{Error, Result};
use recorder_system::{CLIENT_PORT, runtime_folder};
use run_folder::shell::quoted;
use sha2::{Digest, Sha256};
use tokio::sync::Mutex;
use tracing::debug;

use super::route::Route;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const ALIVE_INTERVAL: Duration = Duration::from_secs(4);
/// How long the connection outlives a recorder that was killed, in seconds.
const IDLE_S: std::num::NonZeroUsize = std::num::NonZeroUsize::new(10).unwrap();

/// Comes before what a script prints: a login shell may print something too.
const BEGINNING: &str = "laggard begins\n";
/// Prints the folder, the kind of machine, the right to be root, the addresses of the connection, and the programs that are
/// missing. `$1` has the folder for data, if one was asked for; the hashes of the programs follow. Hosts may share a home, so
/// each has a folder of its name for data.
const LOOK: &str = r#"set -e
programs="${XDG_CACHE_HOME:-$HOME/.cache}/laggard"
data="${1:-$programs}/.laggard-data/$(uname -n)"
shift
mkdir -p "$programs" "$data"
echo "$programs"
echo "$data"
uname -m
if [ "$(id -u)" = 0 ]; then echo root; elif sudo -n true 2>/dev/null; then echo sudo; else echo user; fi
echo "$SSH_CONNECTION"
for sum in "$@"; do
    echo "$sum  $programs/$sum" | sha256sum -c >/dev/null 2>&1 || echo "$sum"
done"#;
/// Receives the program with the hash `$2` into the folder `$1`, unless another host that shares the home has just done so.
const RECEIVE: &str = r#"set -e
new=$(mktemp "$1/$2.XXXXXX")
trap 'rm -f "$new"' EXIT
cat >"$new"
echo "$2  $new" | sha256sum -c >/dev/null
chmod 755 "$new"
echo "$2  $1/$2" | sha256sum -c >/dev/null 2>&1 || mv "$new" "$1/$2""#;
/// Removes everything, unless one of the programs runs, or a folder of `--client-at` has results or cannot be searched.
/// `$1` is the host's name.
const CLEAN: &str = r#"folder="${XDG_CACHE_HOME:-$HOME/.cache}/laggard"
[ -d "$folder" ] || { echo "nothing to remove"; exit; }
for program in /proc/[0-9]*/exe; do
    case "$(readlink "$program" 2>/dev/null)" in
        "$folder"/*) echo "a recorder is still running on this host; try again when it has finished" >&2; exit 1 ;;
    esac
done
for kept in "$folder"/clients.*; do
    if [ -d "$kept" ] && [ -n "$(find "$kept" -name manifest.json 2>&1)" ]; then
        echo "$kept has results that may not have been copied, so nothing was removed" >&2
        echo "hint: copy them with \`scp -r $1:$kept NEW_FOLDER\`, remove that folder on the host, and try again" >&2
        exit 1
    fi
done
rm -rf "$folder" 2>/dev/null || sudo -n rm -rf "$folder" || exit
echo "removed $folder""#;

/// A program that hosts get a copy of.
#[derive(Debug, Clone)]
pub(super) struct Program {
    pub(super) path: PathBuf,
    pub(super) sha256: String,
}

impl Program {
    pub(super) fn at(path: &Path) -> Result<Self> {
        let failed = |error| Error::run(format!("cannot read {}: {error}", path.display()));
        Ok(Self { path: path.to_owned(), sha256: sha256(path).map_err(failed)? })
    }
}

/// Returns the SHA-256 of a file, as `sha256sum` prints it.
pub(super) fn sha256(path: &Path) -> io::Result<String> {
    let mut file = File::open(path)?;
    let mut hasher = Sha256::new();
    let mut buffer = vec![0; 1 << 20];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hex::encode(hasher.finalize())),
            length => hasher.update(&buffer[..length]),
        }
    }
}

/// What a host has.
#[derive(Debug)]
pub(super) struct Prepared {
    pub(super) address: Ipv4Addr,
    /// Folder for the data of all runs.
    data: PathBuf,
    pub(super) etcd: PathBuf,
    pub(super) recorder: PathBuf,
    needs_sudo: bool,
}

/// A connection to a host, which several processes there share.
#[derive(Debug, Clone)]
pub(super) struct Ssh {
    host: String,
    /// The address for other members, if it was typed.
    address: Option<Ipv4Addr>,
    pub(super) session: Arc<Session>,
    /// Has the sockets of the connections.
    _scratch: Arc<DataDir>,
}

/// Creates a folder for sockets, whose paths must be short. That of a killed recorder is removed by the next one.
pub fn scratch() -> Result<Arc<DataDir>> {
    let folder = runtime_folder::beside("ssh");
    data_dir::remove_stale(&folder);
    runtime_folder::open(&folder, "SSH control sockets")?;
    DataDir::create_for("sockets", "$XDG_RUNTIME_DIR", &folder.join(data_dir::unique_name(""))).map(Arc::new)
}

impl Ssh {
    /// Connects to a host, typed as `[USER@]HOST[=ADDRESS]`.
    pub(super) async fn open(typed: &str, scratch: &Arc<DataDir>) -> Result<Self> {
        let (host, address) = typed.split_once('=').map_or((typed, None), |(host, address)| (host, Some(address)));
        let address = address.map(str::parse).transpose();
        let address =
            address.map_err(|_| Error::usage(format!("--hosts {typed}: expected an IPv4 address after `=`")))?;
        let mut builder = SessionBuilder::default();
        builder.known_hosts_check(known_hosts(host)).connect_timeout(CONNECT_TIMEOUT);
        // The connection ends when three questions have had no answer.
        builder.server_alive_interval(ALIVE_INTERVAL);
        builder.control_persist(ControlPersist::IdleFor(IDLE_S)).control_directory(scratch.path());
        debug!(host, "connecting by SSH");
        let session = builder.connect(host).await.map_err(|error| cannot_connect(host, &error))?;
        Ok(Self { host: host.to_owned(), address, session: Arc::new(session), _scratch: scratch.clone() })
    }

    /// Returns the host's name as `ssh` takes it.
    pub(super) fn host(&self) -> &str {
        &self.host
    }

    /// Keeps the connection open until the value is dropped. Forwarded sockets alone do not.
    pub(super) async fn keep(&self) -> Result<Child<Arc<Session>>> {
        let mut command = self.session.clone().arc_command("cat");
        let waiting = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().await;
        waiting.map_err(|error| self.failed(in_words(&error)))
    }

    /// Runs a script on the host, and returns what it prints.
    pub(super) async fn run(&self, script: &str, arguments: &[&str], input: Stdio) -> Result<String> {
        let stdout = self.run_with(script, arguments, input, Stdio::piped()).await?;
        let text = String::from_utf8_lossy(&stdout);
        Ok(text.split_once(BEGINNING).map_or(&*text, |(_, printed)| printed).to_owned())
    }

    /// Runs a script on the host with its output in `file`, and positions the file at the start of that output.
    pub(super) async fn download(&self, script: &str, arguments: &[&str], file: &mut File) -> Result<()> {
        let failed = |error: io::Error| Error::run(format!("cannot store a download from {}: {error}", self.host));
        let output = file.try_clone().map_err(failed)?;
        let downloaded = self.run_with(script, arguments, Stdio::null(), output.into()).await;
        // ssh does not report that it could not write. If the disk is full, writing more fails with the cause.
        let length = file.stream_position().map_err(failed)?;
        file.write_all(&[0; 8192]).and_then(|()| file.set_len(length)).map_err(failed)?;
        downloaded?;
        skip_to_beginning(file).map_err(failed)
    }

    async fn run_with(&self, script: &str, arguments: &[&str], input: Stdio, output: Stdio) -> Result<Vec<u8>> {
        let mut command = self.session.shell(format!("printf '{}'\n{script}", BEGINNING.escape_default()));
        let output = command.arg("sh").args(arguments).stdin(input).stdout(output).output().await;
        let output = output.map_err(|error| self.failed(in_words(&error)))?;
        if output.status.success() {
            return Ok(output.stdout);
        }
        match String::from_utf8_lossy(&output.stderr).trim() {
            "" => Err(self.failed(format!("a command failed ({})", output.status))),
            stderr => Err(self.failed(stderr)),
        }
    }

    /// Copies the programs that the host does not have yet.
    pub(super) async fn prepare(&self, recorder: &Program, etcd: &Program, data: Option<&Path>) -> Result<Prepared> {
        let data = data.map(|data| data.display().to_string()).unwrap_or_default();
        let text = self.run(LOOK, &[&data, &recorder.sha256, &etcd.sha256], Stdio::null()).await?;
        let mut lines = text.lines();
        let mut next = || lines.next().unwrap_or_default().to_owned();
        let (folder, data, machine, user, connection) = (next(), next(), next(), next(), next());
        if machine != std::env::consts::ARCH {
            return Err(self.failed(
                Error::new(format!(
                    "cannot run this recorder on the host: its architecture is {machine}, not {}",
                    std::env::consts::ARCH
                ))
                .hint("use hosts with the same architecture as this machine"),
            ));
        }
        let missing: Vec<_> = lines.collect();
        for program in [recorder, etcd] {
            if missing.contains(&program.sha256.as_str()) {
                let file = File::open(&program.path).map_err(|error| self.failed(error.to_string()))?;
                debug!(host = %self.host, program = %program.path.display(), folder, "copying a program");
                let copied = self.run(RECEIVE, &[&folder, &program.sha256], file.into()).await;
                copied.map_err(|error| {
                    error.map_message(|message| format!("cannot copy a program to {folder} on {message}"))
                })?;
            }
        }
        let reached = connection.split(' ').nth(2).unwrap_or_default();
        let address = self.address.or_else(|| reached.parse().ok()).ok_or_else(|| {
            let host = &self.host;
            self.failed(
                Error::new(format!("the host's SSH address is {reached:?}, but members need an IPv4 address"))
                    .hint(format!("add the address in --hosts, as in {host}=192.0.2.7")),
            )
        })?;
        let at = |program: &Program| Path::new(&folder).join(&program.sha256);
        Ok(Prepared { address, data: data.into(), etcd: at(etcd), recorder: at(recorder), needs_sudo: user == "sudo" })
    }

    /// Forwards a port of this machine to the member, and returns how it is reached.
    pub(super) fn route(&self, prepared: &Prepared) -> Result<Route> {
        self.refuse_public(prepared.address)?;
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| listener.local_addr());
        let forwarded = listener.map_err(|error| self.failed(error.to_string()))?;
        self.forward("-L", forwarded, format_args!("127.0.0.1:{CLIENT_PORT}"))?;
        let Prepared { address, data, etcd, .. } = prepared;
        Ok(Route { address: *address, forwarded, data: data.clone(), etcd: etcd.clone(), socket: None })
    }

    /// Refuses to open etcd, which has no login, on a public address that the user did not type.
    fn refuse_public(&self, address: Ipv4Addr) -> Result<()> {
        let host = &self.host;
        let is_typed = self.address.is_some() || host.rsplit(['@', '/']).next() == Some(&address.to_string());
        if is_typed || !is_public(address) {
            return Ok(());
        }
        Err(Error::usage(format!("--hosts {host}: etcd would listen on the public address {address}")).hint(format!(
            "add a private address of the host, as in {host}=10.0.0.7, or write {host}={address} to use the public one"
        )))
    }

    /// Forwards connections from one socket to another: `-L` from this machine, `-R` from the host. Returns the port, if that
    /// of the host is 0, which lets its sshd choose one.
    pub(super) fn forward(&self, way: &str, listening: impl Display, connected: impl Display) -> Result<Option<u16>> {
        debug!(host = %self.host, way, %listening, %connected, "forwarding connections");
        let mut command = Command::new("ssh");
        command.arg("-S").arg(self.session.control_socket());
        command.args(["-O", "forward", way, &format!("{listening}:{connected}"), &self.host]);
        let output = command.output().map_err(|error| self.failed(error.to_string()))?;
        match output.status.success() {
            true => Ok(String::from_utf8_lossy(&output.stdout).trim().parse().ok()),
            false => Err(self.failed(
                Error::new(format!("SSH port forwarding failed: {}", String::from_utf8_lossy(&output.stderr).trim()))
                    .hint("check AllowTcpForwarding in the host's sshd configuration"),
            )),
        }
    }

    /// Starts the recorder's process, as root where that is possible.
    pub(super) async fn start(&self, prepared: &Prepared, connection: OwnedFd, log: File) -> Result<RemoteProcess> {
        let recorder = prepared.recorder.display().to_string();
        debug!(host = %self.host, recorder, sudo = prepared.needs_sudo, "starting the remote recorder");
        let mut command = match prepared.needs_sudo {
            true => self.session.clone().arc_command("sudo"),
            false => self.session.clone().arc_command(recorder.clone()),
        };
        if prepared.needs_sudo {
            command.args(["-n", &recorder]);
        }
        let input = connection.try_clone().map_err(|error| self.failed(error.to_string()))?;
        command.arg("host").stdin(input).stdout(connection).stderr(log);
        let child = command.spawn().await.map_err(|error| self.failed(in_words(&error)))?;
        Ok(RemoteProcess { child: Mutex::new(Some(child)), _ssh: self.clone() })
    }

    fn failed(&self, problem: impl Into<Error>) -> Error {
        Error::environment(problem).context(&self.host)
    }
}

/// The recorder's process on a host.
#[derive(Debug)]
pub(super) struct RemoteProcess {
    child: Mutex<Option<Child<Arc<Session>>>>,
    _ssh: Ssh,
}

impl RemoteProcess {
    /// Returns why it ended without a word.
    pub(super) async fn why_it_ended(&self) -> String {
        let ended = match self.child.lock().await.take() {
            Some(child) => child.wait().await,
            None => return "the remote recorder has exited".into(),
        };
        match ended {
            Ok(status) => format!("the recorder failed to start on the host ({status})"),
            Err(error) => in_words(&error),
        }
    }
}

fn is_public(address: Ipv4Addr) -> bool {
    // 100.64.0.0/10, which providers and VPNs such as Tailscale use internally.
    let is_shared = matches!(address.octets(), [100, 64..=127, ..]);
    !(address.is_private() || address.is_loopback() || address.is_link_local() || is_shared)
}

/// Moves to the end of [`BEGINNING`], which may follow what a login shell has printed.
fn skip_to_beginning(file: &mut File) -> io::Result<()> {
    let mut start = Vec::new();
    file.rewind()?;
    Read::by_ref(file).take(1 << 16).read_to_end(&mut start)?;
    let at = start.windows(BEGINNING.len()).position(|part| part == BEGINNING.as_bytes());
    file.seek(SeekFrom::Start(at.map_or(0, |at| at + BEGINNING.len()) as u64)).map(drop)
}

/// Returns the user's choice for keys of unknown hosts.
fn known_hosts(host: &str) -> KnownHosts {
    let output = Command::new("ssh").args(["-G", host]).output();
    let settings = output.map_or_else(|_| String::new(), |output| String::from_utf8_lossy(&output.stdout).into_owned());
    let choice = settings.lines().find_map(|line| line.strip_prefix("stricthostkeychecking "));
    match choice {
        Some("accept-new") => KnownHosts::Add,
        Some("false" | "no" | "off") => KnownHosts::Accept,
        _ => KnownHosts::Strict,
    }
}

fn cannot_connect(host: &str, error: &openssh::Error) -> Error {
    let problem = in_words(error);
    let advice = if problem.contains("Host key verification failed") {
        format!("run `ssh {} true` once and verify the host key", quoted(host))
    } else if problem.contains("Permission denied") {
        "password login is not supported; add a key to your ssh-agent, or install one on the host with ssh-copy-id"
            .to_owned()
    } else if matches!(error, openssh::Error::Connect(error) if error.raw_os_error() == Some(libc::ENOENT)) {
        "install the OpenSSH client with `sudo apt install openssh-client`".to_owned()
    } else {
        format!("check that `ssh {} true` works without prompting", quoted(host))
    };
    Error::environment(format!("cannot connect to {host} over SSH: {problem}")).hint(advice)
}

/// Returns an error with its cause.
fn in_words(error: &openssh::Error) -> String {
    let text = std::error::Error::source(error).map_or_else(|| error.to_string(), ToString::to_string);
    text.trim_end_matches('.').replace("\r\n", " ")
}

/// Removes everything of the recorder from a host, and returns what was done.
pub async fn clean(host: &str) -> Result<String> {
    let ssh = Ssh::open(host, &scratch()?).await?;
    ssh.run(CLEAN, &[ssh.host()], Stdio::null()).await.map(|text| text.trim().to_owned())
}
