//! The recorder's process on a member's host, `recorder host`: runs the member and its faults, and measures what can only be
//! measured there. It ends both, and removes the member's data, when the connection closes or is silent for too long.

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::fd::AsFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::queue::rules::firewall::Firewall;
use recorder_faults::faults::{self, Mechanism, connections, leftovers};
use recorder_system::clock::{monotonic_ns, unix_ns};
use recorder_system::data_dir::{self, DataDir};
use recorder_system::error::{Error, Result};
use recorder_system::file_system;
use recorder_system::{CLIENT_PORT, PEER_PORT, host_info, runtime};
use serde::Serialize;
use serde_json::Value;
use strum::VariantArray;

use super::host::SILENCE_MAX;
use super::protocol::{Answer, Begin, Connected, HostFacts, HostState, Line, Request, Start};
use super::source_echo::{self, SourceEcho};
use crate::etcd;
use crate::etcd::action::{ForcedKill, MemberAction};
use crate::etcd::member_processes::MemberProcesses;
use crate::etcd::process::{Confinement, Process, login_user};

/// Time limit for an earlier process of a recorder to end.
const LOCK_TIMEOUT: Duration = Duration::from_secs(10);
const LOCK_POLL: Duration = Duration::from_millis(50);
/// Interval at which the member's log is copied.
pub(crate) const LOG_INTERVAL: Duration = Duration::from_millis(100);

/// Serves the recorder at standard input and output. Returns the exit code.
pub fn serve() -> Result<u8> {
    recorder_system::scheduling::wake_promptly();
    // Not through `Stdin`, whose buffer hides what has arrived.
    let input = io::stdin().as_fd().try_clone_to_owned();
    let mut input = BufReader::new(File::from(input.map_err(|error| no_input(&error.to_string()))?));
    let asked = next_line(&mut input).and_then(|line| serde_json::from_value(line.message?).ok());
    let (_lock, data) =
        match begin(&asked.ok_or_else(|| no_input("expected a request from the recorder that connects over SSH"))?) {
            Ok(begun) => begun,
            Err(error) => {
                send(0, &Answer::<()>::Err(error));
                return Ok(0);
            }
        };
    let member = Arc::new(OnceLock::new());
    let (tasks, received) = channel();
    let (own, log) = (member.clone(), data.path().join("log"));
    let (end_log, log_ended) = channel::<()>();
    let copied = log.clone();
    let copier = std::thread::spawn(move || copy_log(&copied, &log_ended));
    // One thread starts the member as long as this process lives, because the member ends with it.
    let starter = std::thread::spawn(move || act(&own, &received, &log));
    let mut faults = HashMap::new();
    while let Some(line) = next_line(&mut input) {
        match line.message {
            Some(message) => take_in(line.number, message, &member, &tasks, &mut faults),
            None => end_faults(faults.remove(&line.number).map(|fault| (line.number, fault))),
        }
    }
    drop(tasks);
    drop(faults);
    // An error is a panic, which is in the log.
    let firewall = starter.join();
    drop(member);
    drop(firewall);
    drop(end_log);
    let _ = copier.join();
    Ok(0)
}

/// Takes the host for this recorder, removes what killed ones left, and says what there is.
fn begin(asked: &Begin) -> Result<(UnixListener, DataDir)> {
    let (folder, address) = (&asked.data, asked.address);
    let lock = lock_host()?;
    let parent = folder.parent().unwrap_or(folder);
    data_dir::remove_stale(parent);
    leftovers::release_groups();
    let data = DataDir::create(folder)?;
    if let Some((user, group)) = login_user() {
        let owned = std::os::unix::fs::chown(folder, Some(user), Some(group));
        owned.map_err(|error| Error::run(format!("{}: {error}", folder.display())))?;
    }
    for port in [CLIENT_PORT, PEER_PORT] {
        TcpListener::bind((address, port)).map_err(|error| match error.kind() {
            io::ErrorKind::AddrNotAvailable => Error::environment(format!("{address} is not an address of this host"))
                .hint("correct the address in --hosts, as in HOST=192.0.2.7"),
            _ => Error::environment(format!("cannot listen on port {port}, which etcd needs: {error}"))
                .hint("stop the program that is using the port, or use another host"),
        })?;
    }
    let is_root = nix::unistd::geteuid().is_root();
    if is_root {
        // Where the programs for this are missing, there were no faults either.
        let _ = leftovers::clear(false);
    }
    let tried = |mechanism: &Mechanism| Some((mechanism.as_str().to_owned(), faults::try_here(*mechanism).err()?));
    let refused = Mechanism::VARIANTS.iter().filter(|mechanism| **mechanism != Mechanism::Engine).filter_map(tried);
    let facts = HostFacts {
        machine: host_info::facts(),
        data_file_system: file_system::name(folder),
        is_root,
        refused: refused.collect(),
    };
    send(0, &Answer::Ok(facts));
    Ok((lock, data))
}

fn no_input(problem: &str) -> Error {
    Error::usage(format!("cannot read standard input: {problem}"))
        .hint("this command is internal; use `recorder run --hosts` instead")
}

/// Keeps two recorders, or two members of one cluster, from using a host at the same time.
fn lock_host() -> Result<UnixListener> {
    let began = Instant::now();
    loop {
        let name = std::os::unix::net::SocketAddr::from_abstract_name("laggard-host");
        match name.and_then(|name| UnixListener::bind_addr(&name)) {
            Ok(lock) => return Ok(lock),
            Err(_) if began.elapsed() < LOCK_TIMEOUT => std::thread::sleep(LOCK_POLL),
            Err(_) => {
                return Err(Error::environment(
                    "another recorder is using this host, or --hosts lists it twice under different names",
                )
                .hint("wait for the other recorder to finish, or remove the duplicate"));
            }
        }
    }
}

fn take_in(
    number: u32,
    message: Value,
    member: &Arc<OnceLock<MemberProcesses>>,
    tasks: &Sender<(u32, Request)>,
    faults: &mut HashMap<u32, FaultProcess>,
) {
    if let Some(fault) = faults.get(&number) {
        if let Ok(request) = serde_json::from_value(message) {
            // If it has ended, it has said so.
            let _ = fault.send(&request);
        }
        return;
    }
    let request = match serde_json::from_value(message) {
        Ok(request) => request,
        Err(error) => return send(number, &Answer::<()>::Err(error.to_string().into())),
    };
    match request {
        Request::State => {
            let (monotonic_ns, unix_ns) = (monotonic_ns(), unix_ns());
            let ended = member.get().and_then(|member| member.check().err());
            send(number, &Answer::Ok(HostState { monotonic_ns, unix_ns, ended }));
        }
        // It ends when the input does.
        Request::EchoSources(_) | Request::Admit(_) | Request::Start(_) | Request::Act(_) => {
            drop(tasks.send((number, request)))
        }
        Request::FindSource(address) => {
            std::thread::spawn(move || send(number, &Answer::Ok(source_echo::find_source(address))));
        }
        Request::Connect { address, timeout_ms } => {
            std::thread::spawn(move || send(number, &Answer::Ok(connect(address, timeout_ms))));
        }
        Request::Connections => {
            let listed = connections::lister().and_then(|lister| connections::list(&lister));
            send(number, &listed.map(|listed| (monotonic_ns(), listed)).map_err(|error| error.to_string()));
        }
        Request::FaultProcess => begin_faults(number, FaultProcess::start(|_| {}), faults),
        Request::Disk => {
            let disk = member.get().map(|member| member.disk(0));
            begin_faults(number, disk.unwrap_or_else(|| Err(Error::run("the member was not started"))), faults);
        }
    }
}

/// Passes on what a fault process reports.
fn begin_faults(number: u32, started: Result<FaultProcess>, faults: &mut HashMap<u32, FaultProcess>) {
    let started = started.and_then(|mut fault| fault.report_to(move |report| send(number, &report)).map(|()| fault));
    match started {
        Ok(fault) => drop(faults.insert(number, fault)),
        Err(error) => {
            send(number, &faults::protocol::Report::Failed { id: None, error });
            write(&Line { number, message: None });
        }
    }
}

/// Waits until a fault process has healed its faults, and says so.
fn end_faults(ended: Option<(u32, FaultProcess)>) {
    let Some((number, fault)) = ended else { return };
    std::thread::spawn(move || {
        drop(fault);
        write(&Line { number, message: None });
    });
}

/// Starts the member and acts on it, one request after the other. Returns the firewall, which must outlive the member.
fn act(member: &OnceLock<MemberProcesses>, tasks: &Receiver<(u32, Request)>, log: &Path) -> Option<Firewall> {
    let mut firewall = None;
    let mut echoes = Vec::new();
    while let Ok((number, request)) = tasks.recv() {
        echoes.clear();
        match request {
            Request::EchoSources(addresses) => {
                let started = addresses.into_iter().map(SourceEcho::start).collect::<io::Result<_>>();
                send(number, &started.map(|started| echoes = started).map_err(|error| Error::run(error.to_string())));
            }
            Request::Admit(admitted) => send(number, &Firewall::new(&admitted).map(|rules| firewall = Some(rules))),
            Request::Start(start) => {
                let started = start_member(start, log.to_owned()).map(|started| member.get_or_init(|| started).id(0));
                send(number, &started);
            }
            Request::Act(action) => send(number, &act_on(member.get(), action)),
            _ => break,
        }
    }
    firewall
}

fn start_member(start: Start, log: PathBuf) -> Result<MemberProcesses> {
    let program = etcd::Program::find(Some(&start.program), None)?;
    let program = if start.is_supervised { program.with_supervised_disk() } else { program };
    Ok(MemberProcesses::new(vec![Process::start(&program, Confinement::Host, &start.name, start.flags, log, None)?]))
}

fn act_on(member: Option<&MemberProcesses>, action: MemberAction) -> Result<(i32, Option<ForcedKill>)> {
    let member = member.ok_or_else(|| Error::run("the member was not started"))?;
    let killed = runtime()?.block_on(member.act(0, action))?;
    Ok((member.id(0), killed))
}

fn connect(address: SocketAddr, timeout_ms: u64) -> Connected {
    let start_ns = monotonic_ns();
    let connected = TcpStream::connect_timeout(&address, Duration::from_millis(timeout_ms));
    Connected { start_ns, took_us: connected.is_ok().then(|| (monotonic_ns() - start_ns) as f64 / 1000.0) }
}

/// Sends what the member logs.
fn copy_log(log: &Path, ended: &Receiver<()>) {
    let mut file = None;
    let mut buffer = Vec::new();
    loop {
        let is_over = ended.recv_timeout(LOG_INTERVAL) == Err(RecvTimeoutError::Disconnected);
        file = file.or_else(|| File::open(log).ok());
        if let Some(file) = &mut file {
            buffer.clear();
            // What was read before an error counts.
            let _ = file.read_to_end(&mut buffer);
            if !buffer.is_empty() {
                send(0, &String::from_utf8_lossy(&buffer));
            }
        }
        if is_over {
            return;
        }
    }
}

/// Reads the recorder's next message; `None` when it is gone or silent.
fn next_line(input: &mut BufReader<File>) -> Option<Line> {
    let mut text = Vec::new();
    while text.last() != Some(&b'\n') {
        if input.buffer().is_empty() {
            let mut waiting = [PollFd::new(input.get_ref().as_fd(), PollFlags::POLLIN)];
            let timeout = PollTimeout::try_from(SILENCE_MAX).unwrap_or(PollTimeout::MAX);
            if poll(&mut waiting, timeout).ok()? == 0 {
                return None;
            }
        }
        let part = input.fill_buf().ok().filter(|part| !part.is_empty())?;
        let length = part.iter().position(|byte| *byte == b'\n').map_or(part.len(), |at| at + 1);
        text.extend_from_slice(&part[..length]);
        input.consume(length);
    }
    serde_json::from_slice(&text).ok()
}

fn send(number: u32, message: &impl Serialize) {
    write(&Line { number, message: serde_json::to_value(message).ok() });
}

fn write(line: &Line) {
    let Ok(mut text) = serde_json::to_vec(line) else { return };
    text.push(b'\n');
    let mut out = io::stdout().lock();
    // A recorder that is gone closes the input too.
    let _ = out.write_all(&text).and_then(|()| out.flush());
}
