//! Tests calls through the kernel, with threads and programs under the filter. Times are checked against lower bounds
//! only, because a busy machine adds to them.

use std::fs::File;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};
use nix::unistd::gettid;
use run_folder::spec::{Distribution, Effect, Shape};

use super::*;
use crate::faults::Mechanism;
use crate::faults::protocol::{Counters, Injection, Request, Subjects};
use crate::faults::seccomp::filter;

/// Longer than any test takes.
const VERY_LONG_US: u64 = 600_000_000;
const MS: i64 = 1_000_000;
/// Number of every injection.
const ID: u32 = 3;

/// A supervisor at work in a thread.
struct Stage {
    recorder: Connection,
    /// Where members send their listeners.
    members: Arc<Connection>,
    serving: JoinHandle<io::Result<()>>,
}

impl Stage {
    fn start() -> Self {
        let (members, arrivals) = Connection::pair().expect("a connection");
        let recorder = connect(&members);
        let serving = std::thread::spawn(move || Serving::new(arrivals, 0).run());
        Self { recorder, members: Arc::new(members), serving }
    }

    fn ask(&mut self, request: &Request) {
        self.recorder.send(request).expect("the supervisor reads");
    }

    fn report(&mut self) -> Report {
        self.recorder.receive().expect("reports are valid").expect("the supervisor lives")
    }

    /// Holds every call from now on.
    fn inject(&mut self, delay_us: u64) {
        self.ask(&Request::Inject(injection(delay_us, 0, None)));
        assert!(matches!(self.report(), Report::Applied { .. }));
    }

    fn cleared(&mut self) -> (HealReason, Counters) {
        match self.report() {
            Report::Cleared { id: ID, reason, counters, .. } => (reason, counters[0]),
            other => panic!("{other:?}"),
        }
    }

    fn heal(&mut self) -> (HealReason, Counters) {
        self.ask(&Request::Heal { id: ID, at_ns: 0 });
        self.cleared()
    }

    /// A thread under the filter, that says who it is and then acts on a file.
    fn member<T: Send + 'static>(
        &self,
        act: impl FnOnce(&File) -> T + Send + 'static,
    ) -> (JoinHandle<T>, Receiver<i32>) {
        let socket = self.members.clone();
        let (sender, who) = channel();
        let thread = std::thread::spawn(move || {
            let file = tempfile::tempfile().expect("a file");
            let listener = filter::install().expect("the kernel allows the filter");
            filter::hand_over(listener, socket.as_fd()).expect("the supervisor is there");
            drop(socket);
            // Not every test wants to know.
            let _ = sender.send(gettid().as_raw());
            act(&file)
        });
        (thread, who)
    }

    /// Waits until the supervisor holds the fdatasync of a process or thread.
    fn wait_until_held(&mut self, id: i32) {
        wait_until_inside(id);
        // The call now waits at the listener, which the supervisor reads before requests.
        self.prepare();
    }

    fn prepare(&mut self) {
        self.ask(&Request::Prepare { mechanisms: Vec::new(), addresses: Vec::new(), faults: 1 });
        assert!(matches!(self.report(), Report::Prepared));
    }

    /// Ends the supervisor; every member must have ended.
    fn end(self) {
        drop((self.recorder, self.members));
        self.serving.join().expect("no panic").expect("no error");
    }
}

/// Connects to a supervisor as a recorder does.
fn connect(members: &Connection) -> Connection {
    let (ours, its) = Connection::pair().expect("a connection");
    members.send_with(&RECORDER, &[its.into()]).expect("the supervisor is there");
    ours
}

fn injection(delay_us: u64, at_ns: i64, until_ns: Option<i64>) -> Injection {
    let effect = Effect::Fsync { delay_us, jitter_us: 0, distribution: Distribution::Uniform };
    let (mechanism, shape, subjects) = (Mechanism::Seccomp, Shape::Step, Subjects::Members(Vec::new()));
    Injection { id: ID, number: 0, mechanism, effect, loss: None, shape, subjects, at_ns, until_ns, seed: 7 }
}

/// How long the file's data take to the disk.
fn time_sync(file: &File) -> Duration {
    let began = Instant::now();
    file.sync_data().expect("the call goes on as if nothing had been");
    began.elapsed()
}

/// Waits until a process or thread is inside fdatasync.
fn wait_until_inside(id: i32) {
    let fdatasync = format!("{} ", libc::SYS_fdatasync);
    let deadline = Instant::now() + Duration::from_secs(60);
    while !std::fs::read_to_string(format!("/proc/{id}/syscall")).unwrap_or_default().starts_with(&fdatasync) {
        assert!(Instant::now() < deadline, "{id} does not come to its call");
        std::thread::sleep(Duration::from_millis(1));
    }
}

#[test]
fn calls_go_on_at_once_while_no_fault_is_in_force() {
    let mut stage = Stage::start();
    stage.prepare();
    let (member, _) =
        stage.member(|file| (0..50).map(|_| file.sync_all().and(file.sync_data())).all(|done| done.is_ok()));
    assert!(member.join().expect("no panic"));
    // None of them belongs to a fault that comes later.
    stage.inject(1000);
    let (reason, counters) = stage.heal();
    assert_eq!((reason, counters.received, counters.held), (HealReason::Asked, 0, 0));
    stage.end();
}

#[test]
fn each_call_is_held_by_the_delay_and_counted() {
    let mut stage = Stage::start();
    stage.inject(20_000);
    let (member, _) = stage.member(|file| {
        let began = Instant::now();
        (0..3).for_each(|_| file.sync_all().expect("the call goes on"));
        assert!(began.elapsed() >= Duration::from_millis(60));
        (0..5).map(|_| time_sync(file)).min().expect("five calls")
    });
    assert!(member.join().expect("no panic") >= Duration::from_millis(20));
    let (reason, counters) = stage.heal();
    assert_eq!((reason, counters.received, counters.held, counters.let_go_early), (HealReason::Asked, 8, 8, 0));
    assert!(counters.hold_sum_ns >= 160_000_000 && counters.hold_max_ns >= 20_000_000, "{counters:?}");
    stage.end();
}

#[test]
fn a_new_recorder_heals_the_fault_of_the_earlier_one() {
    let mut stage = Stage::start();
    stage.inject(VERY_LONG_US);
    let earlier = std::mem::replace(&mut stage.recorder, connect(&stage.members));
    let report = earlier.receive().expect("it is valid");
    assert!(matches!(report, Some(Report::Cleared { reason: HealReason::InputClosed, .. })), "{report:?}");
    assert!(earlier.receive::<Report>().expect("it is closed").is_none());
    stage.inject(0);
    stage.end();
}

#[test]
fn when_the_input_closes_what_is_held_goes_on_and_later_calls_do_too() {
    let mut stage = Stage::start();
    stage.inject(VERY_LONG_US);
    let (again, told) = channel::<()>();
    let (member, who) = stage.member(move |file| {
        time_sync(file);
        told.recv().expect("the test lives");
        time_sync(file);
    });
    stage.wait_until_held(who.recv().expect("the member lives"));
    stage.recorder.end_sending();
    let (reason, counters) = stage.cleared();
    assert_eq!((reason, counters.let_go_early), (HealReason::InputClosed, 1));
    // Even the socket may close: the member has only this supervisor.
    drop(stage.members);
    again.send(()).expect("the member lives");
    member.join().expect("both calls go on");
    stage.serving.join().expect("no panic").expect("it ends with the member");
}

#[test]
fn a_recorder_that_is_silent_loses_its_fault() {
    let mut stage = Stage::start();
    let began = Instant::now();
    stage.inject(VERY_LONG_US);
    let (member, _) = stage.member(time_sync);
    std::thread::sleep(Duration::from_secs(1));
    stage.ask(&Request::KeepAlive);
    assert_eq!(stage.cleared().0, HealReason::Deadline);
    assert!(began.elapsed() >= Duration::from_secs(6));
    member.join().expect("no panic");
    stage.end();
}

#[test]
fn a_program_can_be_killed_in_a_held_call() {
    let mut stage = Stage::start();
    stage.inject(VERY_LONG_US);
    let file = tempfile::NamedTempFile::new().expect("a file");
    let socket = stage.members.clone();
    let mut command = Command::new("sync");
    command.arg("--data").arg(file.path()).stdin(Stdio::null());
    // SAFETY: both functions consist of system calls.
    unsafe { command.pre_exec(move || filter::hand_over(filter::install()?, socket.as_fd())) };
    let mut program = command.spawn().expect("sync starts under the filter");
    drop(command);
    stage.wait_until_held(program.id() as i32);
    program.kill().expect("it lives");
    program.wait().expect("it ends at once");
    let (_, counters) = stage.heal();
    assert_eq!((counters.received, counters.held, counters.let_go_early), (1, 0, 0));
    stage.end();
}

#[test]
fn when_the_supervisor_is_gone_calls_fail() {
    let stage = Stage::start();
    let (again, told) = channel::<()>();
    let (member, who) = stage.member(move |file| {
        told.recv().expect("the test lives");
        file.sync_data()
    });
    who.recv().expect("the member lives");
    // The supervisor has to receive the listener before it can remove it.
    let Stage { recorder, members, serving } = stage;
    drop((recorder, members));
    assert!(!serving.is_finished(), "it stays for the member");
    again.send(()).expect("the member lives");
    member.join().expect("no panic").expect("the call goes on");
    serving.join().expect("no panic").expect("it ends with the member");
    // This listener is closed everywhere.
    let refused = std::thread::spawn(|| {
        let file = tempfile::tempfile().expect("a file");
        drop(filter::install().expect("the kernel allows the filter"));
        file.sync_data()
    });
    let error = refused.join().expect("no panic").expect_err("there is no listener");
    assert_eq!(error.raw_os_error(), Some(libc::ENOSYS));
}

mod timed {
    use super::*;

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn the_window_begins_and_ends_by_the_clock() {
        let mut stage = Stage::start();
        let at_ns = monotonic_ns() + 300 * MS;
        let until_ns = at_ns + 1000 * MS;
        stage.ask(&Request::Inject(injection(VERY_LONG_US, at_ns, Some(until_ns))));
        let (member, _) = stage.member(move |file| {
            let mut calls = Vec::new();
            while monotonic_ns() < until_ns + 10 * MS {
                let began_ns = monotonic_ns();
                file.sync_data().expect("the call goes on");
                calls.push((began_ns, monotonic_ns()));
            }
            calls
        });
        let calls = member.join().expect("no panic");
        assert!(matches!(stage.report(), Report::Applied { done_ns, .. } if done_ns >= at_ns));
        let (reason, counters) = stage.cleared();
        assert!(
            counters.process.and_then(|process| process.seen_running_ns).is_some_and(|seen_ns| seen_ns >= until_ns)
        );
        assert_eq!((reason, counters.received, counters.let_go_early, counters.held), (HealReason::Asked, 1, 1, 0));
        // What came within the window came out at its end, and nothing came out before.
        assert!(calls.iter().all(|(began_ns, ended_ns)| *began_ns < at_ns || *ended_ns >= until_ns));
        assert!(calls.iter().filter(|(_, ended_ns)| *ended_ns < at_ns).count() > 1);
        stage.end();
    }

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn the_delay_of_a_call_goes_with_the_strength_at_its_time() {
        let mut stage = Stage::start();
        let at_ns = monotonic_ns();
        let pulse = Shape::Pulse { on_ms: 400, off_ms: 600_000 };
        stage.ask(&Request::Inject(Injection { shape: pulse, ..injection(40_000, at_ns, None) }));
        assert!(matches!(stage.report(), Report::Applied { .. }));
        let (member, _) = stage.member(move |file| {
            let first = time_sync(file);
            while monotonic_ns() < at_ns + 410 * MS {
                std::thread::sleep(Duration::from_millis(1));
            }
            time_sync(file);
            first
        });
        let first = member.join().expect("no panic");
        let (_, counters) = stage.heal();
        assert_eq!((counters.received, counters.held), (2, 2));
        // On a busy machine the first call may come after the pulse, or be held for longer.
        let is_held = first >= Duration::from_millis(40);
        let second_ns = counters.hold_sum_ns - counters.hold_max_ns;
        assert!(!is_held || counters.hold_max_ns >= 40_000_000 && second_ns < 40_000_000, "{counters:?}");
        stage.end();
    }

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn signals_do_not_shorten_the_time_of_a_call() {
        let mut stage = Stage::start();
        extern "C" fn nothing(_: i32) {}
        let action = SigAction::new(SigHandler::Handler(nothing), SaFlags::SA_RESTART, SigSet::empty());
        // SAFETY: the handler does nothing, and nothing else in the tests uses this signal, which Go's runtime does.
        unsafe { sigaction(Signal::SIGURG, &action) }.expect("a handler");
        stage.inject(300_000);
        let (member, who) = stage.member(time_sync);
        let who = who.recv().expect("the member lives");
        stage.wait_until_held(who);
        // SAFETY: tgkill takes plain integers.
        let interrupt = || unsafe { libc::syscall(libc::SYS_tgkill, libc::getpid(), who, libc::SIGURG) } == 0;
        assert!(interrupt(), "the call was not held");
        // On a busy machine the call may end before all signals are sent.
        while !member.is_finished() && interrupt() {
            std::thread::sleep(Duration::from_millis(2));
        }
        assert!(member.join().expect("no panic") >= Duration::from_millis(300));
        // Kernels before 5.19 have the call begin anew at each signal.
        let (_, counters) = stage.heal();
        assert_eq!((counters.held, counters.let_go_early), (1, 0));
        stage.end();
    }
}
