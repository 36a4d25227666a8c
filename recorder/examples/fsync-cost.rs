//! Measures what the supervisor of slow disks costs a call without a fault, and how exactly it delays calls during one:
//!
//!     cargo run --release --package recorder --example fsync-cost -- [FOLDER]
//!
//! A bare thread and a supervised one alternate after a few calls on the same files, so that changes of the disk's
//! speed affect both. The supervisor runs in its own process, as in a run. FOLDER is where the file on disk is created;
//! the default is the system's temporary folder.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Instant;

use nix::sys::memfd::{MFdFlags, memfd_create};
use recorder::ui::terminal;
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::fault_process::FaultProcess;
use recorder_faults::faults::protocol::{Injection, Report, Request, Subjects};
use recorder_faults::faults::seccomp::serve;
use recorder_faults::faults::seccomp::slow_disk::Supervisor;
use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result};
use recorder_system::file_system;
use run_folder::spec::{Distribution, Effect, Shape};

/// Number of calls before the threads alternate.
const TURN: usize = 20;
/// Number of calls by each thread on a file on disk, which is changed before each call as etcd's files are, and on one
/// in memory, where a call costs nothing.
const DISK_CALLS: usize = 200;
const MEMORY_CALLS: usize = 20_000;
const PAGE_BYTES: usize = 4096;
const DELAYS_US: [u64; 8] = [100, 500, 1_000, 5_000, 20_000, 50_000, 100_000, 200_000];
/// Total delay of the calls at each setting, and their maximum number.
const HOLD_US: u64 = 3_000_000;
const HELD_MAX: u64 = 500;

fn main() -> ExitCode {
    recorder_system::reporter::install(recorder::ui::terminal::report);
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let place = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        // The recorder's own program starts the supervisor with the same arguments.
        ["supervise", latency_us] => return ExitCode::from(serve::serve(latency_us.parse().expect("a number"))),
        [folder] => PathBuf::from(folder),
        _ => std::env::temp_dir(),
    };
    match measure(&place) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            terminal::error(&error);
            ExitCode::from(error.code())
        }
    }
}

fn measure(place: &Path) -> Result<()> {
    let failed = |error: std::io::Error| Error::run(format!("{}: {error}", place.display()));
    let path = place.join(format!(".fsync-cost-{}", std::process::id()));
    let file = File::create_new(&path).map_err(failed)?;
    // The file exists until it is closed.
    std::fs::remove_file(&path).map_err(failed)?;
    let memory = memfd_create("fsync-cost", MFdFlags::MFD_CLOEXEC).map_err(|errno| failed(errno.into()))?;
    let files = Arc::new(Files { disk: file, memory: memory.into() });
    let supervisor = Arc::new(Supervisor::start("benchmark", 0)?);
    let mut disk = supervisor.fault_process()?;
    let (sender, reports) = channel();
    disk.report_to(move |report| drop(sender.send(report)))?;
    let (bare, supervised) = (Caller::start(files.clone(), None)?, Caller::start(files, Some(supervisor.clone()))?);

    println!("while no fault is in force, on {}; times in us", file_system::name(place));
    println!(
        "{:<28} {:>9} {:>9} {:>9} {:>9} {:>7} {:>12}",
        "call", "bare p50", "p99", "sup. p50", "p99", "ratio", "CPU us/call"
    );
    for (call, is_full) in [("fdatasync", false), ("fsync", true)] {
        for (what, on_disk, calls) in [("4 KiB on disk", true, DISK_CALLS), ("in memory", false, MEMORY_CALLS)] {
            let turn = Turn { calls: TURN, on_disk, is_full };
            let (mut without, mut with) = (Vec::new(), Vec::new());
            let cpu_ns = cpu_ns(supervisor.pid());
            for _ in 0..calls / TURN {
                without.extend(bare.take(turn)?);
                with.extend(supervised.take(turn)?);
            }
            let cpu_us = (self::cpu_ns(supervisor.pid()) - cpu_ns) as f64 / 1000.0 / with.len() as f64;
            let (without, with) = (Times::of(without), Times::of(with));
            println!(
                "{:<28} {:>9.1} {:>9.1} {:>9.1} {:>9.1} {:>7.2} {:>12.1}",
                format!("{call}, {what}"),
                without.us(50),
                without.us(99),
                with.us(50),
                with.us(99),
                with.us(50) / without.us(50),
                cpu_us
            );
        }
    }

    println!("\nfdatasync in memory, held by a delay; times in ms as the caller sees them");
    println!("{:>9} {:>7} {:>9} {:>9} {:>9} {:>20}", "asked", "calls", "p50", "p99", "longest", "supervisor's mean");
    for delay_us in DELAYS_US {
        let turn = Turn { calls: (HOLD_US / delay_us).clamp(1, HELD_MAX) as usize, on_disk: false, is_full: false };
        let (times, mean_ns) = held(&disk, &reports, &supervised, turn, delay_us)?;
        println!(
            "{:>9.1} {:>7} {:>9.3} {:>9.3} {:>9.3} {:>20.3}",
            delay_us as f64 / 1e3,
            turn.calls,
            times.us(50) / 1e3,
            times.us(99) / 1e3,
            times.us(100) / 1e3,
            mean_ns / 1e6
        );
    }
    Ok(())
}

/// Returns the times of calls during a fault with this delay, and the mean according to the supervisor, in nanoseconds.
fn held(
    disk: &FaultProcess,
    reports: &Receiver<Report>,
    caller: &Caller,
    turn: Turn,
    delay_us: u64,
) -> Result<(Times, f64)> {
    let ask = |request| if disk.send(&request) { Ok(()) } else { Err(Error::run("the supervisor is gone")) };
    let effect = Effect::Fsync { delay_us, jitter_us: 0, distribution: Distribution::Uniform };
    let (mechanism, shape, subjects) = (Mechanism::Seccomp, Shape::Step, Subjects::Members(Vec::new()));
    let (at_ns, until_ns) = (monotonic_ns(), None);
    ask(Request::Inject(Injection {
        id: 0,
        number: 0,
        mechanism,
        effect,
        loss: None,
        shape,
        subjects,
        at_ns,
        until_ns,
        seed: 1,
    }))?;
    let mut times = Vec::new();
    // In parts, so that the supervisor is polled in time.
    for _ in 0..turn.calls {
        ask(Request::KeepAlive)?;
        times.extend(caller.take(Turn { calls: 1, ..turn })?);
    }
    ask(Request::Heal { id: 0, at_ns: 0 })?;
    loop {
        match reports.recv().map_err(|_| Error::run("the supervisor is gone"))? {
            Report::Cleared { counters, .. } => {
                return Ok((Times::of(times), counters[0].hold_sum_ns as f64 / counters[0].held as f64));
            }
            Report::Failed { error, .. } => return Err(error),
            Report::Prepared | Report::Applied { .. } => {}
        }
    }
}

/// A series of calls by one thread.
#[derive(Debug, Clone, Copy)]
struct Turn {
    calls: usize,
    /// Whether the file is on disk and changed before each call.
    on_disk: bool,
    /// Whether the calls are fsync instead of fdatasync.
    is_full: bool,
}

/// The files that calls are made on.
struct Files {
    disk: File,
    memory: File,
}

/// A thread that makes calls on request, and returns the time of each in nanoseconds.
struct Caller {
    turns: Sender<Turn>,
    times: Receiver<std::io::Result<Vec<u64>>>,
}

impl Caller {
    fn start(files: Arc<Files>, supervisor: Option<Arc<Supervisor>>) -> Result<Self> {
        let ((turns, told), (sender, times)) = (channel(), channel());
        let (ready, is_ready) = channel();
        std::thread::spawn(move || {
            let supervised = supervisor.map_or(Ok(()), |supervisor| supervisor.supervise_this_thread());
            // Fails if the receiver is gone.
            let _ = ready.send(supervised);
            while let Ok(turn) = told.recv() {
                let _ = sender.send(take(&files, turn));
            }
        });
        let started = is_ready.recv().map_err(|_| Error::run("a thread ended"))?;
        started.map_err(|error| Error::environment(format!("the filter cannot be installed: {error}")))?;
        Ok(Self { turns, times })
    }

    fn take(&self, turn: Turn) -> Result<Vec<u64>> {
        let ended = || Error::run("a thread ended");
        self.turns.send(turn).map_err(|_| ended())?;
        let times = self.times.recv().map_err(|_| ended())?;
        times.map_err(|error| Error::run(format!("a call failed: {error}")))
    }
}

fn take(files: &Files, turn: Turn) -> std::io::Result<Vec<u64>> {
    let page = [7; PAGE_BYTES];
    let file = if turn.on_disk { &files.disk } else { &files.memory };
    let call = |_| {
        if turn.on_disk {
            file.write_all_at(&page, 0)?;
        }
        let began = Instant::now();
        if turn.is_full { file.sync_all() } else { file.sync_data() }?;
        Ok(u64::try_from(began.elapsed().as_nanos()).unwrap_or(u64::MAX))
    };
    (0..turn.calls).map(call).collect()
}

/// Sorted times.
struct Times(Vec<u64>);

impl Times {
    fn of(mut times_ns: Vec<u64>) -> Self {
        times_ns.sort_unstable();
        Self(times_ns)
    }

    /// Returns a nearest-rank percentile in microseconds.
    fn us(&self, percent: usize) -> f64 {
        let rank = (self.0.len() * percent).div_ceil(100).max(1);
        self.0[rank - 1] as f64 / 1000.0
    }
}

/// Returns the CPU time of a process with a single thread.
fn cpu_ns(pid: u32) -> u64 {
    let schedstat = std::fs::read_to_string(format!("/proc/{pid}/schedstat")).unwrap_or_default();
    schedstat.split(' ').next().and_then(|ns| ns.parse().ok()).unwrap_or(0)
}
