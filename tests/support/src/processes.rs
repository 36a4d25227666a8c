//! Finds, signals and measures the processes of a test: those whose command line contains its workplace.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// In which the kernel tells CPU times, on every Linux of today.
const TICKS_PER_S: f64 = 100.0;

/// Returns the processes with `place` and `word` in their command line, oldest first.
pub fn mentioning(place: &Path, word: &str) -> Vec<i32> {
    let place = place.to_string_lossy();
    let mut found: Vec<i32> = all_pids()
        .filter(|pid| {
            let line = command_line(*pid);
            let here = std::fs::read_link(format!("/proc/{pid}/cwd")).is_ok_and(|cwd| cwd.starts_with(&*place));
            (line.contains(&*place) || here) && line.contains(word)
        })
        .collect();
    found.sort_unstable();
    found
}

/// Sends a signal to a process that this test has started.
///
/// # Panics
/// When the process is gone.
pub fn signal(pid: i32, signal: Signal) {
    kill(Pid::from_raw(pid), signal).unwrap_or_else(|errno| panic!("{signal} to {pid}: {errno}"));
}

/// Waits until `done` holds.
///
/// # Panics
/// When it does not hold in time.
#[track_caller]
pub fn wait_until(what: &str, timeout: Duration, mut done: impl FnMut() -> bool) {
    let deadline = Instant::now() + timeout;
    while !done() {
        assert!(Instant::now() < deadline, "{what}: not within {timeout:?}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn all_pids() -> impl Iterator<Item = i32> {
    let entries = std::fs::read_dir("/proc").expect("/proc is there");
    entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
}

fn command_line(pid: i32) -> String {
    let bytes = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).replace('\0', " ")
}

/// What the kernel says of a process, from its state on: see proc_pid_stat(5), of which this is the third field and those that follow.
fn stat(pid: i32) -> Option<Vec<String>> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // Before that stands the name, which may have anything in it.
    Some(stat.rsplit_once(')')?.1.split_whitespace().map(str::to_owned).collect())
}

/// The CPU time of a process, as the kernel counts it: of one that gets too little to answer in time when it is asked.
#[derive(Debug)]
pub struct CpuTime {
    /// Nothing is sent; that it is dropped ends the watching.
    going_on: Sender<()>,
    watching: JoinHandle<Vec<(i64, f64)>>,
}

impl CpuTime {
    /// Looks at the process that `find` finds, once it does, ten times a second.
    pub fn watch(find: impl Fn() -> Option<i32> + Send + 'static) -> Self {
        let (going_on, over) = channel();
        let watching = std::thread::spawn(move || {
            let mut pid = None;
            wait_until("the process starts", Duration::from_secs(60), || {
                pid = find();
                pid.is_some()
            });
            let mut times = Vec::new();
            while let Some(stat) = pid.and_then(stat) {
                let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("it is later than 1970");
                let ticks: f64 = stat[11..13].iter().map(|ticks| ticks.parse::<f64>().expect("a number")).sum();
                times.push((now.as_nanos() as i64, ticks / TICKS_PER_S));
                if over.recv_timeout(Duration::from_millis(100)) != Err(RecvTimeoutError::Timeout) {
                    break;
                }
            }
            times
        });
        Self { going_on, watching }
    }

    /// What was seen: times after `origin_unix_ns`, and the CPU time used until then, in seconds.
    ///
    /// # Panics
    /// When there never was such a process.
    pub fn seen(self, origin_unix_ns: i64) -> Vec<(f64, f64)> {
        drop(self.going_on);
        let times = self.watching.join().expect("it was watched");
        times.into_iter().map(|(unix_ns, cpu_s)| ((unix_ns - origin_unix_ns) as f64 / 1e9, cpu_s)).collect()
    }
}

/// Share of a CPU that a process with these CPU times had between two times, in percent.
///
/// # Panics
/// When it was not looked at twice meanwhile.
pub fn cpu_percent(times: &[(f64, f64)], from_s: f64, to_s: f64) -> f64 {
    let within: Vec<_> = times.iter().filter(|(at_s, _)| (from_s..to_s).contains(at_s)).collect();
    let [first, .., last] = &within[..] else { panic!("not seen twice between {from_s} and {to_s} s") };
    100.0 * (last.1 - first.1) / (last.0 - first.0)
}

/// The process, its children and theirs, as far as their command lines have `word` in them.
pub fn family(first: u32, word: &str) -> Vec<i32> {
    let parent_of = |pid: i32| -> Option<i32> { stat(pid)?[1].parse().ok() };
    let first = first as i32;
    let is_of_it = |pid: &i32| {
        std::iter::successors(Some(*pid), |pid| parent_of(*pid)).take_while(|pid| *pid > 1).any(|pid| pid == first)
    };
    all_pids().filter(is_of_it).filter(|pid| command_line(*pid).contains(word)).collect()
}
