//! Tests faults on real processes, with the kernel's own counters.

use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use run_folder::spec::Shape;

use super::*;
use crate::faults::protocol::{ProcessKind, Subjects};

/// Polls until there is a value. Signals arrive late on a busy machine, and a process that another test has just forked
/// holds a copy of a dropped lock until it runs its program.
#[track_caller]
fn wait_for<T>(mut poll: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(value) = poll() {
            return value;
        }
        assert!(Instant::now() < deadline, "the event did not happen");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// A program that uses all the CPU time that it gets; it is killed when the value is dropped.
struct Busy(Child);

impl Busy {
    fn start() -> Self {
        Self(Command::new("sh").args(["-c", "while :; do :; done"]).process_group(0).spawn().unwrap())
    }

    fn member_process(&self) -> MemberProcess {
        MemberProcess { member: 1, name: "n2".into(), form: ProcessKind::Process(self.0.id() as i32) }
    }

    fn injection(&self, mechanism: Mechanism, effect: Effect) -> Injection {
        let subjects = Subjects::Members(vec![self.member_process()]);
        Injection {
            id: 7,
            number: 0,
            mechanism,
            effect,
            loss: None,
            shape: Shape::Step,
            subjects,
            at_ns: 0,
            until_ns: None,
            seed: 0,
        }
    }

    fn state(&self) -> char {
        Proc::of(&self.member_process()).unwrap().state().unwrap()
    }

    #[track_caller]
    fn wait_until_stopped(&self) {
        wait_for(|| (self.state() == 'T').then_some(()));
    }

    #[track_caller]
    fn wait_until_resumed(&self) {
        wait_for(|| (self.state() != 'T').then_some(()));
    }

    /// Returns its CPU use during the next moment, in percent of one CPU.
    fn percent(&self, of: Duration) -> f64 {
        let process = Proc::of(&self.member_process()).unwrap();
        let (from_ns, before_ns) = (monotonic_ns(), process.cpu_ns().unwrap());
        std::thread::sleep(of);
        (process.cpu_ns().unwrap() - before_ns) as f64 / (monotonic_ns() - from_ns) as f64 * 100.0
    }

    /// Whether it soon uses more than `percent` of a CPU. Other tests can starve it for a while.
    fn exceeds(&self, percent: f64) -> bool {
        (0..15).any(|_| self.percent(Duration::from_millis(500)) > percent)
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

fn wait_ms(ms: u64) {
    std::thread::sleep(Duration::from_millis(ms));
}

fn injected(injection: &Injection) -> ProcessFaults {
    let mut fault = prepare(injection).unwrap();
    fault.inject().unwrap();
    fault
}

/// Heals a fault and returns its one member's counters.
fn healed(mut fault: ProcessFaults) -> ProcessCounters {
    let (_, counters) = fault.heal().unwrap();
    assert_eq!(counters.len(), 1);
    counters[0].process.unwrap()
}

#[test]
fn a_fault_that_is_dropped_or_left_by_its_holder_lets_go() {
    let busy = Busy::start();
    let injection = busy.injection(Mechanism::Signals, Effect::Pause);
    let fault = injected(&injection);
    busy.wait_until_stopped();
    drop(fault);
    busy.wait_until_resumed();

    // Forgotten, because a killed fault process drops nothing.
    std::mem::forget(injected(&injection));
    busy.wait_until_stopped();
    assert_eq!(release(&injection).unwrap(), ["n2 was resumed"]);
    busy.wait_until_resumed();
    assert_eq!(release(&injection).unwrap(), [""; 0]);
}

#[test]
fn a_killed_process_is_seen_to_be_gone() {
    let mut busy = Busy::start();
    let process = Proc::of(&busy.member_process()).unwrap();
    let fault = injected(&busy.injection(Mechanism::Signals, Effect::Kill));
    wait_for(|| process.state().is_none().then_some(()));
    let seen = healed(fault);
    assert!(seen.first_seen_ns.is_some() && seen.times == 1, "{seen:?}");
    assert_eq!(busy.0.wait().unwrap().signal(), Some(9));
    let message = prepare(&busy.injection(Mechanism::Signals, Effect::Kill)).err().unwrap().to_string();
    insta::assert_snapshot!(message.replace(&busy.0.id().to_string(), "PID"), @"n2: process PID has exited");
}

#[test]
fn what_cannot_be_done_is_refused_by_name() {
    let refused = |process: MemberProcess, mechanism, effect| {
        let subjects = Subjects::Members(vec![process]);
        let (shape, id, number) = (Shape::Step, 0, 0);
        let injection =
            Injection { id, number, mechanism, effect, loss: None, shape, subjects, at_ns: 0, until_ns: None, seed: 0 };
        prepare(&injection).err().unwrap().to_string()
    };
    let container = MemberProcess { member: 0, name: "n1".into(), form: ProcessKind::Container("abc".into()) };
    let message = refused(container, Mechanism::Signals, Effect::Pause);
    assert!(message.contains("n1 is a container"), "{message}");
    let busy = Busy::start();
    let message = refused(busy.member_process(), Mechanism::Signals, Effect::Partition);
    insta::assert_snapshot!(message, @"--mechanism signals cannot inject a partition fault into n2");
}

#[test]
fn a_process_is_paused_without_the_others_of_its_group() {
    // It is in the test's own process group.
    let shared = Busy(Command::new("sleep").arg("60").spawn().unwrap());
    let mut injection = shared.injection(Mechanism::Signals, Effect::Pause);
    let message = prepare(&injection).err().unwrap().to_string();
    assert!(message.contains("process group of its own"), "{message}");
    let form = ProcessKind::ProcessOfOthers(shared.0.id() as i32);
    injection.subjects = Subjects::Members(vec![MemberProcess { form, ..shared.member_process() }]);
    let mut fault = prepare(&injection).unwrap();
    fault.inject().unwrap();
    assert_eq!(fault.commands(), format!("kill -STOP {}", shared.0.id()));
    let is_stopped = || recorder_system::process_stat::ProcessStat::of(shared.0.id() as i32).unwrap().is_stopped();
    // It stops and goes on a moment after its signal.
    wait_for(|| is_stopped().then_some(()));
    fault.heal().unwrap();
    wait_for(|| (!is_stopped()).then_some(()));
}

#[test]
fn cpu_ramp_starts_from_the_members_use() {
    assert_eq!(percent_at(20.0, Some(60.0), 0.0), None);
    assert_eq!(percent_at(20.0, Some(60.0), 0.25), Some(50.0));
    assert_eq!(percent_at(20.0, Some(60.0), 1.0), Some(20.0));
    assert_eq!(percent_at(20.0, Some(5.0), 0.5), Some(20.0), "never below the final limit");
    assert_eq!(percent_at(20.0, None, 0.5), Some(60.0));
    assert_eq!(percent_at(100.0 * online_cpus() as f64, None, 1.0), None, "more than all cannot be taken");
}

mod timed {
    use super::*;

    /// Whether control groups can limit CPU time here; where every test must run, a missing one is a failure.
    fn has_groups() -> bool {
        let Err(error) = cgroup::try_here() else { return true };
        assert!(std::env::var_os("LAGGARD_REQUIRE_ALL").is_none(), "this machine must run every test, but {error}");
        eprintln!("skipped: {}: {error}", std::thread::current().name().unwrap_or("unnamed"));
        false
    }

    /// Checks that a busy process is limited to 5 % of a CPU, within the accuracy of the kernel's ticks, and runs freely
    /// afterwards.
    fn check_limit(mechanism: Mechanism) {
        let busy = Busy::start();
        let mut fault = prepare(&busy.injection(mechanism, Effect::Cpu { cpu_percent: 5.0 })).unwrap();
        wait_ms(300);
        fault.inject().unwrap();
        let limited = busy.percent(Duration::from_millis(1500));
        fault.set_strength(0.0).unwrap();
        assert!(busy.exceeds(9.0), "still limited at strength 0");
        fault.set_strength(1.0).unwrap();
        let again = busy.percent(Duration::from_millis(1000));
        let commands = fault.commands();
        let seen = healed(fault);
        assert!(busy.exceeds(9.0), "still limited after the fault");
        assert!(limited <= 9.0 && again <= 9.0, "{limited} {again}");
        assert!(seen.times > 5 && seen.held_still_ns > 500_000_000, "{seen:?}");
        assert!(seen.first_seen_ns.is_some() && seen.seen_running_ns.is_some(), "{seen:?}");
        assert!(seen.cpu_used_ns.unwrap() < 1_500_000_000 && seen.cpu_before_ns.unwrap() > 0, "{seen:?}");
        assert!(commands.contains(&busy.0.id().to_string()), "{commands}");
    }

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn a_paused_process_stands_still_between_its_pulses_and_runs_again() {
        let busy = Busy::start();
        let mut fault = prepare(&busy.injection(Mechanism::Signals, Effect::Pause)).unwrap();
        wait_ms(200);
        let begun_ns = monotonic_ns();
        fault.inject().unwrap();
        assert_eq!(fault.commands(), format!("kill -STOP -- -{}", busy.0.id()));
        wait_ms(400);
        fault.set_strength(0.0).unwrap();
        wait_ms(200);
        fault.set_strength(1.0).unwrap();
        wait_ms(400);
        let seen = healed(fault);
        assert_eq!(seen.times, 2);
        assert!((600_000_000..1_600_000_000).contains(&seen.held_still_ns), "{seen:?}");
        assert!(seen.first_seen_ns.unwrap() >= begun_ns && seen.seen_running_ns > seen.first_seen_ns, "{seen:?}");
        // It ran for a fifth of the window, on a machine that may be busy.
        assert!((1..700_000_000).contains(&seen.cpu_used_ns.unwrap()), "{seen:?}");
        assert!(seen.watched_before_ns >= 200_000_000 && seen.cpu_before_ns.unwrap() > 0, "{seen:?}");
        assert_ne!(busy.state(), 'T');
    }

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn signals_limit_cpu_time() {
        check_limit(Mechanism::Signals);
    }

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn control_groups_limit_cpu_time() {
        if has_groups() {
            check_limit(Mechanism::Cgroup);
        }
    }

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn a_process_that_stays_below_its_limit_is_not_stopped() {
        let child = Command::new("sleep").arg("60").process_group(0).spawn().unwrap();
        let idle = Busy(child);
        let fault = injected(&idle.injection(Mechanism::Signals, Effect::Cpu { cpu_percent: 20.0 }));
        wait_ms(300);
        assert_eq!(healed(fault).times, 0);
    }

    #[test]
    #[ignore = "depends on the speed of the machine: make test-alone"]
    fn a_control_group_that_a_holder_left_is_cleared_and_one_in_use_is_not() {
        if !has_groups() {
            return;
        }
        let groups = |busy: &Busy| std::fs::read_to_string(format!("/proc/{}/cgroup", busy.0.id())).unwrap();
        let left = Busy::start();
        let home = groups(&left);
        // A killed fault process drops nothing, but the kernel releases its lock.
        let injection = left.injection(Mechanism::Cgroup, Effect::Cpu { cpu_percent: 10.0 });
        cgroup::leave_behind(&Proc::of(&left.member_process()).unwrap(), 10.0);
        assert!(groups(&left).contains("laggard-"), "{}", groups(&left));

        let used = Busy::start();
        let fault = injected(&used.injection(Mechanism::Cgroup, Effect::Cpu { cpu_percent: 10.0 }));
        let again = prepare(&used.injection(Mechanism::Cgroup, Effect::Cpu { cpu_percent: 30.0 })).err().unwrap();
        assert!(again.kind() == recorder_system::error::ErrorKind::Run, "{again}");
        assert!(again.to_string().contains("is already limited by another fault"), "{again}");

        let cleared = wait_for(|| Some(release(&injection).unwrap()).filter(|cleared| !cleared.is_empty()));
        assert!(cleared.iter().any(|line| line.contains("CPU limit of cgroup")), "{cleared:?}");
        assert_eq!(groups(&left), home);
        // Other tests may use most of the machine for a while.
        assert!((0..20).any(|_| left.percent(Duration::from_millis(500)) > 20.0), "its limit is gone");
        assert!(groups(&used).contains("laggard-"), "the other one's is not");
        drop(fault);
        assert_eq!(groups(&used), home);
    }
}
