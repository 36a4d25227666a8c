//! Starts, kills, signals and restarts a member's process.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};

use nix::errno::Errno;
use nix::sys::prctl;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use recorder_faults::docker::logs;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::seccomp;
use recorder_faults::faults::seccomp::slow_disk::Supervisor;
use recorder_faults::sandbox::network::NetNamespace;
use recorder_system::error::{Error, Result};
use recorder_system::process_stat::ProcessStat;
use recorder_system::{file_system, lock};
use terminal_text::bytes_in_words;
use tracing::debug;

use super::action::Condition;
use super::authority::MemberCertificate;
use super::problem::Problem;
use super::{Program, installed};

/// Number of bytes that are read from the end of a log for an error message.
const LOG_BYTES_READ: u64 = 64 * 1024;
/// etcd reserves two segments of 64 MB for its write-ahead log, and exits if it cannot.
pub const FREE_BYTES_MIN: u64 = 128_000_000;

/// Says whether a member without data belongs to a new cluster or to one that is there.
const CLUSTER_STATE: &str = "--initial-cluster-state=";

/// Where a member's process runs, which decides how it ends with the recorder.
#[derive(Debug)]
pub(crate) enum Confinement {
    /// In a network namespace of the sandbox, whose end kills it.
    Namespace(Arc<NetNamespace>),
    /// On loopback ports. Each start stores the process's id here, by which the relay recognizes its connections.
    Loopback(Arc<Mutex<Option<i32>>>),
    /// On a host of `--hosts`, as the user who logged in.
    Host,
}

/// A member's process. Dropping the value kills it.
#[derive(Debug)]
pub(crate) struct Process {
    pub(super) name: String,
    program: Program,
    confinement: Confinement,
    pub(super) flags: Vec<String>,
    /// The file with its standard output and standard error, appended to by every restart.
    pub(super) log: PathBuf,
    /// Offset in the log where the current process began to write.
    log_start: u64,
    certificate: Option<MemberCertificate>,
    child: Child,
    /// Answers its fsync calls, where they are supervised. Must be dropped after the member has ended.
    supervisor: Option<Supervisor>,
}

impl Process {
    /// Starts a member.
    pub(crate) fn start(
        program: &Program,
        confinement: Confinement,
        name: &str,
        flags: Vec<String>,
        log: PathBuf,
        certificate: Option<MemberCertificate>,
    ) -> Result<Self> {
        install(certificate.as_ref(), &flags)
            .map_err(|error| Error::run(format!("cannot write the certificate for {name}: {error}")))?;
        let program = program.clone();
        if program.supervised {
            // Otherwise only the member's start would fail, without a reason.
            seccomp::try_here()?;
        }
        let supervisor = program.supervised.then(|| Supervisor::start(name, program.disk_latency_us)).transpose()?;
        let child = spawn(&program, &confinement, name, &flags, &log, supervisor.as_ref())?;
        Ok(Self {
            name: name.to_owned(),
            program,
            confinement,
            flags,
            log,
            log_start: 0,
            certificate,
            child,
            supervisor,
        })
    }

    /// Its process id, and that of the group it leads.
    pub(super) fn id(&self) -> i32 {
        self.child.id() as i32
    }

    /// Returns the state of the process.
    pub(super) fn condition(&mut self) -> Condition {
        match self.child.try_wait() {
            Ok(Some(_)) => Condition::Ended,
            // Read from the kernel, because other programs can stop it too.
            _ if ProcessStat::of(self.child.id() as i32).is_some_and(ProcessStat::is_stopped) => Condition::Paused,
            _ => Condition::Running,
        }
    }

    /// Returns how the member or its supervisor ended, if one has.
    pub(super) fn ended(&mut self) -> Option<Error> {
        if let Some(end) = self.supervisor_ended() {
            return Some(Error::run(format!("{}: {end}{}", self.name, self.last_log_lines())));
        }
        let status = self.child.try_wait().ok().flatten()?;
        let name = &self.name;
        let log = self.last_log_lines();
        Some(match self.free_bytes_if_disk_full() {
            Some(free_bytes) => Error::new(format!(
                "{name} exited ({status}), and its disk is full ({} free){log}",
                bytes_in_words(free_bytes)
            ))
            .hint("free up space, or use another --data-dir"),
            None => Error::new(format!("{name} exited ({status}){log}")),
        })
    }

    /// The log is on the same disk, and so may lack the line that says that it is full.
    fn free_bytes_if_disk_full(&self) -> Option<u64> {
        let free_bytes = file_system::free_bytes(data_dir(&self.flags)?)?;
        (free_bytes < FREE_BYTES_MIN).then_some(free_bytes)
    }

    /// Returns how its supervisor ended, if it has.
    fn supervisor_ended(&mut self) -> Option<String> {
        let status = self.supervisor.as_mut()?.ended()?;
        Some(format!(
            "the helper process that delays its fsync calls exited ({status}), so etcd fails on its next fsync"
        ))
    }

    /// Returns a connection to the supervisor of its fsync calls.
    pub(super) fn fault_process(&self) -> Result<FaultProcess> {
        let missing = || Error::run(format!("{} was started without support for fsync faults", self.name));
        self.supervisor.as_ref().ok_or_else(missing)?.fault_process()
    }

    /// Returns the state of the process and, where that keeps the member from answering, its cause.
    pub(super) fn state(&mut self) -> (Condition, Option<Problem>) {
        let condition = self.condition();
        let problem = match (condition, self.child.try_wait()) {
            (Condition::Running, _) => None,
            (Condition::Paused, _) => Some(Problem::new("its process is paused")),
            // It was killed on purpose, so its log shows no cause.
            (Condition::Ended, Ok(Some(status))) if status.signal() == Some(Signal::SIGKILL as i32) => {
                Some(Problem::new("its process was killed by SIGKILL"))
            }
            (Condition::Ended, Ok(Some(status))) => {
                let mut problem = Problem::new(format!("its process has exited ({status})"));
                problem.causes.extend(self.supervisor_ended());
                Some(Problem { log: self.last_log_lines(), ..problem })
            }
            (Condition::Ended, _) => Some(Problem::new("its process has exited")),
        };
        (condition, problem)
    }

    /// Kills the process with `SIGKILL`, and waits until it is gone.
    pub(super) fn kill(&mut self) -> io::Result<()> {
        self.child.kill()?;
        self.child.wait().map(drop)
    }

    /// Sends a signal to the process and its children.
    pub(super) fn signal(&self, signal: Signal) -> io::Result<()> {
        // It leads its own process group and is not reaped yet, so the id cannot belong to another process.
        Ok(killpg(Pid::from_raw(self.child.id() as i32), signal)?)
    }

    /// Starts the member again with the same flags and its existing data.
    pub(super) fn start_again(&mut self) -> Result<()> {
        self.log_start = std::fs::metadata(&self.log).map_or(0, |log| log.len());
        if self.supervisor.as_mut().is_some_and(|supervisor| supervisor.ended().is_some()) {
            self.supervisor = Some(Supervisor::start(&self.name, self.program.disk_latency_us)?);
        }
        self.child =
            spawn(&self.program, &self.confinement, &self.name, &self.flags, &self.log, self.supervisor.as_ref())?;
        Ok(())
    }

    /// Makes the next start run another version of etcd, with the same flags.
    pub(super) fn set_version(&mut self, version: &str) -> Result<()> {
        let asked = self.program.flags().iter().filter_map(|flag| flag.trim_start_matches('-').split_once('='));
        let program = installed::newest_of(version)?.with_flags(&asked.collect())?;
        self.flags.retain(|flag| !self.program.flags().contains(flag));
        self.flags.extend_from_slice(program.flags());
        self.program =
            Program { supervised: self.program.supervised, disk_latency_us: self.program.disk_latency_us, ..program };
        Ok(())
    }

    /// Makes the next start that of a new member, which copies the data from the others.
    pub(super) fn forget_data(&mut self) -> io::Result<()> {
        data_dir(&self.flags).map_or(Ok(()), run_folder::folder::remove_all)?;
        install(self.certificate.as_ref(), &self.flags)?;
        self.flags.retain(|flag| !flag.starts_with(CLUSTER_STATE));
        self.flags.push(format!("{CLUSTER_STATE}existing"));
        Ok(())
    }

    /// Returns the last log lines of the member, for an error message.
    pub(super) fn last_log_lines(&self) -> String {
        logs::quoted(&self.end_of_log().unwrap_or_default())
    }

    /// Returns the last bytes that the current process has logged.
    fn end_of_log(&self) -> io::Result<String> {
        let mut log = File::open(&self.log)?;
        let length = log.metadata()?.len();
        log.seek(SeekFrom::Start(length.saturating_sub(LOG_BYTES_READ).max(self.log_start)))?;
        let mut bytes = Vec::new();
        log.read_to_end(&mut bytes)?;
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Its data are deleted, so a clean shutdown is not needed.
        let _ = self.kill();
    }
}

fn data_dir(flags: &[String]) -> Option<&Path> {
    flags.iter().find_map(|flag| flag.strip_prefix("--data-dir=")).map(Path::new)
}

fn install(certificate: Option<&MemberCertificate>, flags: &[String]) -> io::Result<()> {
    certificate.zip(data_dir(flags)).map_or(Ok(()), |(certificate, data_dir)| certificate.install(data_dir))
}

fn spawn(
    program: &Program,
    confinement: &Confinement,
    name: &str,
    flags: &[String],
    log: &Path,
    supervisor: Option<&Supervisor>,
) -> Result<Child> {
    let open = || -> io::Result<(File, File)> {
        let file = File::options().create(true).append(true).open(log)?;
        Ok((file.try_clone()?, file))
    };
    let (out, err) =
        open().map_err(|error| Error::run(format!("{}: cannot write the member's log: {error}", log.display())))?;
    let mut command = program.command();
    command.args(flags).stdin(Stdio::null()).stdout(out).stderr(err).process_group(0);
    let mut stored_id = None;
    match confinement {
        Confinement::Namespace(namespace) => namespace.enter_on_exec(&mut command),
        Confinement::Loopback(id) => {
            // Locked before the start, so that the relay cannot see a connection before the id.
            stored_id = Some(lock(id));
            end_with_this_thread(&mut command);
            end_group_with_input(&mut command);
        }
        Confinement::Host => {
            if let Some((user, group)) = login_user() {
                command.uid(user).gid(group);
            }
            end_with_this_thread(&mut command);
        }
    }
    if let Some(supervisor) = supervisor {
        supervisor.supervise(&mut command);
    }
    let child = command.spawn().map_err(|error| Error::run(format!("{name}: cannot start {program}: {error}")))?;
    if let Some(mut stored_id) = stored_id {
        *stored_id = Some(child.id() as i32);
    }
    debug!(member = name, pid = child.id(), %program, log = %log.display(), "member started");
    Ok(child)
}

/// Makes the kernel kill a program's process group when the pipe to its input closes. Unlike the parent-death signal,
/// this also reaches an etcd that a wrapper script has started.
fn end_group_with_input(command: &mut Command) {
    /// From the kernel's `include/uapi/asm-generic/fcntl.h`.
    const F_SETSIG: libc::c_int = 10;
    command.stdin(Stdio::piped());
    // SAFETY: bare system calls with integer arguments; they neither allocate nor lock.
    unsafe {
        command.pre_exec(|| {
            Errno::result(libc::fcntl(libc::STDIN_FILENO, libc::F_SETOWN, -libc::getpid()))?;
            Errno::result(libc::fcntl(libc::STDIN_FILENO, F_SETSIG, libc::SIGKILL))?;
            Errno::result(libc::fcntl(libc::STDIN_FILENO, libc::F_SETFL, libc::O_ASYNC))?;
            Ok(())
        })
    };
}

/// Makes the kernel kill a program when the thread that starts it exits.
fn end_with_this_thread(command: &mut Command) {
    // SAFETY: a bare system call; it neither allocates nor locks.
    unsafe { command.pre_exec(|| Ok(prctl::set_pdeathsig(Signal::SIGKILL)?)) };
}

/// Returns the user and the group that this process had before sudo made it root.
pub fn login_user() -> Option<(u32, u32)> {
    let id = |name: &str| std::env::var(name).ok()?.parse().ok();
    Some((id("SUDO_UID")?, id("SUDO_GID")?))
}
