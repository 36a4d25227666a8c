//! Every kind of fault on containers of a real engine. Its effect must be confirmed by an independent measurement, and
//! it must be gone in the end, also after recorders or fault processes were killed. Unsupported kinds must be refused
//! with a clear message.
//!
//! The members' names are fixed, so these tests do not run in parallel with other tests of containers.

use std::process::Child;
use std::time::Duration;

use end_to_end::engine::{Kept, all_left, helpers_left, lines_of, ready, recorder, started};
use end_to_end::processes::{CpuTime, cpu_percent, family, signal, wait_until};
use end_to_end::recorded::{Recorded, window_s};
use end_to_end::{Finished, Workplace, run};
use nix::sys::signal::Signal;
use run_folder::sample::{metric, sign};
use run_folder::{RunFolder, Status};

const PATIENCE: Duration = Duration::from_secs(30);

fn container(member: &str, what: &str) -> String {
    lines_of(&format!("inspect --format {{{{{what}}}}} {member}")).remove(0)
}

fn is_paused(member: &str) -> bool {
    container(member, ".State.Status") == "paused"
}

/// Returns the CPU quota of a member in microseconds per period; 0 or less is no limit.
fn quota_us(member: &str) -> i64 {
    container(member, ".HostConfig.CpuQuota").parse().expect("a number")
}

fn leader(place: &Workplace) -> String {
    let mut leader = None;
    wait_until("there is a leader", PATIENCE, || {
        let status = recorder(place, "status --format json").stdout;
        let status: serde_json::Value = serde_json::from_str(&status).unwrap_or_default();
        leader = status["leader"].as_str().map(str::to_owned);
        leader.is_some()
    });
    leader.expect("it was waited for")
}

/// Records a run, and checks that all of its faults were confirmed and are gone.
fn recorded(place: &Workplace, arguments: &str) -> Recorded {
    run_of(place, recorder(place, arguments), arguments)
}

/// The run that was recorded by the command with these arguments, of which the second is its label.
fn run_of(place: &Workplace, ended: Finished, arguments: &str) -> Recorded {
    ended.expect_code(0);
    let label = arguments.split(' ').nth(1).expect("a label");
    let folders = RunFolder::list(&place.results()).expect("the results can be read");
    let folder = folders.into_iter().find(|folder| folder.dir().to_string_lossy().ends_with(label));
    let recorded = Recorded::of(folder.expect("it was recorded"));
    assert_eq!(recorded.manifest.status, Status::Finished);
    recorded.assert_consistent();
    for fault in &recorded.faults {
        println!("{label}: {} by {}: {}", fault.kind, fault.mechanism, fault.evidence);
        assert_eq!(fault.confirmed, Some(true), "{}: {}", fault.kind, fault.evidence);
        assert!(fault.clear_confirmed_ns.is_some(), "{}: not seen to be gone: {}", fault.kind, fault.evidence);
    }
    assert_eq!(helpers_left(), Vec::<String>::new());
    recorded
}

fn longest_ms(times: &[f64]) -> f64 {
    *times.last().expect("there are some")
}

fn median_ms(times: &[f64]) -> f64 {
    times[times.len() / 2]
}

/// All samples of a metric of a member: seconds after time 0, and values.
fn seen(recorded: &Recorded, metric: &str, member: u8) -> Vec<(f64, f64)> {
    let samples = recorded.samples(metric, member as i8);
    samples.iter().map(|sample| (sample.time_ns as f64 / 1e9, sample.value)).collect()
}

#[test]
#[ignore = "make test-all"]
fn a_leader_paused_by_its_engine_is_replaced_as_the_others_logs_say() {
    let Some(place) = ready() else { return };
    let _kept = Kept::up(&place);
    let led = leader(&place);
    let options = "run pause --fault pause --target leader --at 2 --for 3 --duration 8 --warm-up 1 --rate 100";
    let under_way = started(&place, options);
    wait_until("the engine says that it is paused", PATIENCE, || is_paused(&led));
    let ended = Finished::from(under_way.wait_with_output().expect("it ends"));
    assert!(!is_paused(&led));

    let recorded = run_of(&place, ended, options);
    let [fault] = &recorded.faults[..] else { panic!("{:?}", recorded.faults) };
    assert_eq!(fault.mechanism, "engine");
    assert!(fault.commands.starts_with("docker pause "), "{}", fault.commands);
    let ((from_s, to_s), target) = (window_s(fault), fault.target as u8);
    assert!(longest_ms(&recorded.times_at(target, from_s, to_s)) > 500.0, "it answered while it stood still");
    recorded.median_ms(to_s + 1.0, 8.0);

    for member in 0..3 {
        let lines: f64 = seen(&recorded, metric::LOG_LINES, member).iter().map(|(_, lines)| lines).sum();
        println!("etcd{member} logged {lines} lines");
        assert!(lines > 0.0, "etcd{member} logged nothing that was seen");
    }
    let signs = |name: &str| (0..3).flat_map(|member| seen(&recorded, name, member)).collect::<Vec<_>>();
    for name in [sign::LEADER_LOST, sign::ELECTION, sign::LEADER_ELECTED] {
        let seen = signs(name);
        println!("{name}: {seen:?}");
        assert!(
            !seen.is_empty() && seen.iter().all(|(at_s, _)| *at_s > from_s),
            "{name}: {seen:?}, paused at {from_s} s"
        );
    }
}

#[test]
fn pulses_of_a_pause_and_little_cpu_time_come_from_the_engine_and_go() {
    let Some(place) = ready() else { return };
    let _kept = Kept::up(&place);
    let pulses = recorded(
        &place,
        "run pulses --fault pause --shape pulse:500ms/500ms --target etcd1 --at 1 --for 4 --duration 6 --warm-up 1 --rate 100",
    );
    let fault = &pulses.faults[0];
    let (from_s, to_s) = window_s(fault);
    assert!(longest_ms(&pulses.times_at(1, from_s, to_s)) > 300.0, "it answered while it stood still");
    assert!(fault.evidence.contains(", pause count: 4)"), "{}", fault.evidence);
    assert!(!is_paused("etcd1"));

    let options = "run cpu --fault cpu --value 5% --target leader --at 2 --for 4 --duration 7 --warm-up 1 --rate 300";
    let led = leader(&place);
    let process = container(&led, ".State.Pid").parse().expect("a number");
    let cpu_time = CpuTime::watch(move || Some(process));
    let under_way = started(&place, options);
    wait_until("the engine limits it", PATIENCE, || quota_us(&led) > 0);
    let ended = Finished::from(under_way.wait_with_output().expect("it ends"));
    assert!(quota_us(&led) <= 0, "the limit is left");
    let limited = run_of(&place, ended, options);
    let fault = &limited.faults[0];
    let ((from_s, to_s), target) = (window_s(fault), fault.target as u8);
    assert_eq!(fault.mechanism, "engine");
    let percent = cpu_percent(&cpu_time.seen(limited.manifest.clock.origin_unix_ns), from_s + 0.1, to_s);
    assert!(percent < 10.0, "{percent} % of a CPU, 5 % were asked for");
    let (before, during) =
        (median_ms(&limited.times_at(target, 0.0, from_s)), longest_ms(&limited.times_at(target, from_s, to_s)));
    assert!(during > 2.0 * before, "{before} ms before, at most {during} ms with little CPU time");
}

#[test]
#[ignore = "make test-all"]
fn packets_of_containers_are_cut_off_lost_in_bursts_overtaken_and_slowed_down() {
    let Some(place) = ready() else { return };
    let _kept = Kept::up(&place);
    let window = "--target etcd1 --at 2 --for 3 --duration 6 --warm-up 1 --rate 100 --mechanism queue";
    let median_of = |options: &str| {
        let recorded = recorded(&place, &format!("run {options} {window}"));
        let fault = &recorded.faults[0];
        assert_eq!(fault.mechanism, "queue");
        assert!(fault.commands.contains("NFQUEUE"), "{}", fault.commands);
        let (from_s, to_s) = window_s(fault);
        let (before, during) = (recorded.times_at(1, 0.0, from_s), recorded.times_at(1, from_s, to_s));
        println!("{options}: {} then {} ms, at most {}", median_ms(&before), median_ms(&during), longest_ms(&during));
        (median_ms(&before), median_ms(&during), longest_ms(&during))
    };
    let (_, during, _) = median_of("partition --fault partition");
    assert!(during > 500.0, "{during} ms: nothing came through");
    let (_, _, longest) = median_of("bursts --fault gemodel --value 20%,30%");
    assert!(longest > 190.0, "{longest} ms: TCP sends again after 200 ms at the earliest");
    let (before, during, _) = median_of("reorder --fault reorder --value 25%,40ms --direction egress");
    assert!(during > before + 15.0, "{before} and {during} ms: three of four packets are held for 40 ms");
    let (before, during, _) = median_of("rate --fault rate --value 100kbit --value-size 1024 --direction ingress");
    assert!(during > before + 15.0, "{before} and {during} ms: more came than goes through");
}

#[test]
#[ignore = "make test-all"]
fn two_faults_at_once_hit_each_its_own_member() {
    let Some(place) = ready() else { return };
    let _kept = Kept::up(&place);
    let options = "run two --fault delay --value 40ms --mechanism queue --target etcd1 --at 1 --for 4 --duration 7 --warm-up 1 \
                   --rate 100";
    let mut command = place.recorder_beside_engine(options);
    let ended = run(command.args(["--also", "pause target=etcd2 at=3s for=1500ms"]));
    let recorded = run_of(&place, ended, options);
    let [delay, pause] = &recorded.faults[..] else { panic!("{:?}", recorded.faults) };
    assert_eq!(
        [(delay.kind.as_str(), delay.target), (pause.kind.as_str(), pause.target)],
        [("delay", 1), ("pause", 2)]
    );
    let ((from_s, to_s), (still_s, on_s)) = (window_s(delay), window_s(pause));
    assert!(from_s < still_s && still_s < to_s, "they overlap");
    let (alone, before) =
        (median_ms(&recorded.times_at(1, from_s, still_s)), median_ms(&recorded.times_at(1, 0.0, from_s)));
    assert!(alone > before + 30.0, "{before} and {alone} ms");
    assert!(longest_ms(&recorded.times_at(2, still_s, on_s)) > 300.0, "it answered while it stood still");
    let after = median_ms(&recorded.times_at(1, to_s.max(on_s) + 0.5, 7.0));
    assert!(after < alone, "{alone} and then {after} ms");
}

#[test]
fn what_containers_cannot_have_is_refused_by_name() {
    let Some(place) = ready() else { return };
    let mut messages = Vec::new();
    for (fault, code) in [
        ("kill", 3),
        ("kill --mechanism engine", 2),
        ("fsync --value 10ms", 3),
        ("duplicate --value 5% --mechanism queue", 2),
        ("corrupt --value 5% --mechanism queue", 2),
        ("rate --value 1mbit --mechanism queue", 2),
        ("pause --mechanism signals", 3),
        ("cpu --value 10% --mechanism cgroup", 3),
        ("pause --scope peers", 2),
    ] {
        let arguments = format!("run refused --cluster docker --fault {fault} --at 1 --for 2 --duration 4");
        let refused = recorder(&place, &arguments).expect_code(code);
        messages.push(format!("$ recorder {arguments}\n{}", refused.error()));
        assert_eq!(all_left(), Vec::<String>::new());
    }
    insta::assert_snapshot!(messages.join("\n"));
    assert!(!place.results().exists() || RunFolder::list(&place.results()).is_ok_and(|runs| runs.is_empty()));
}

/// Starts a run and waits until its fault is in force. Returns the recorder and the id of the fault process.
fn in_force(place: &Workplace, fault: &str, is_so: impl Fn() -> bool) -> (Child, i32) {
    let options = format!(
        "run killed --fault {fault} --target etcd1 --at 1 --duration 60 --warm-up 1 --rate 50 --client-at host"
    );
    let under_way = started(place, &options);
    wait_until("the fault is in force", PATIENCE, is_so);
    // Of the fault processes, the one beside the recorder.
    let fault_process = family(under_way.id(), "recorder hold");
    assert_eq!(fault_process.len(), 1, "{fault_process:?}");
    (under_way, fault_process[0])
}

/// Kills the recorder's processes, but not its fault process.
fn kill(mut recorder: Child) {
    for pid in family(recorder.id(), "run killed") {
        signal(pid, Signal::SIGKILL);
    }
    recorder.wait().expect("it ends");
}

#[test]
#[ignore = "make test-all"]
fn kill_9_of_the_recorder_lets_its_containers_go() {
    let Some(place) = ready() else { return };
    let _kept = Kept::up(&place);
    let limited = || quota_us("etcd1") > 0;
    let (under_way, _) = in_force(&place, "pause", || is_paused("etcd1"));
    kill(under_way);
    wait_until("its fault process lets it go on", Duration::from_secs(10), || !is_paused("etcd1"));
    let (under_way, _) = in_force(&place, "cpu --value 20%", limited);
    kill(under_way);
    wait_until("its fault process lifts the limit", Duration::from_secs(10), || !limited());
    let shown = recorder(&place, "faults show").expect_code(0).stdout;
    assert_eq!(shown, "etcd0: no fault\netcd1: no fault\netcd2: no fault\n");
}

#[test]
#[ignore = "make test-all"]
fn kill_9_of_recorder_and_fault_process_is_undone_by_the_next_recorder() {
    let Some(place) = ready() else { return };
    let kept = Kept::up(&place);
    let limited = || quota_us("etcd1") > 0;
    let kill_both = |(under_way, fault_process): (Child, i32)| {
        // Neither must notice that the other is gone: all stand still first.
        let all = family(under_way.id(), "");
        all.iter().for_each(|pid| signal(*pid, Signal::SIGSTOP));
        signal(fault_process, Signal::SIGKILL);
        kill(under_way);
    };

    kill_both(in_force(&place, "pause", || is_paused("etcd1")));
    assert!(is_paused("etcd1"));
    let shown = recorder(&place, "faults show").expect_code(0).stdout;
    assert!(shown.contains("etcd1: its container was left paused"), "{shown}");
    assert!(shown.contains("etcd0: no fault") && !shown.contains("etcd1: no fault"), "{shown}");
    assert!(is_paused("etcd1"), "showing changes nothing");
    let cleared = recorder(&place, "faults clear").expect_code(0).stdout;
    assert!(cleared.contains("etcd1: its container was unpaused"), "{cleared}");
    assert!(!cleared.contains("etcd1: nothing to clear"), "{cleared}");
    assert!(!is_paused("etcd1"));

    kill_both(in_force(&place, "cpu --value 20%", limited));
    let shown = recorder(&place, "faults show").expect_code(0).stdout;
    assert!(shown.contains("etcd1: its container was left with a CPU limit") && limited(), "{shown}");
    let next = recorder(&place, "run next --duration 1 --warm-up 0 --rate 50").expect_code(0);
    assert!(next.stderr.contains("etcd1: its container had its original CPU limit restored"), "{}", next.stderr);
    assert!(!limited());

    kill_both(in_force(&place, "pause", || is_paused("etcd1")));
    let next = recorder(&place, "run after --duration 1 --warm-up 0 --rate 50").expect_code(0);
    assert!(next.stderr.contains("etcd1: its container was unpaused"), "{}", next.stderr);

    kill_both(in_force(&place, "pause", || is_paused("etcd1")));
    let down = recorder(&place, "down --volumes").expect_code(0);
    assert!(down.stderr.contains("etcd1: its container was unpaused"), "{}", down.stderr);
    // What the killed runs had beside the members goes with the next recorder.
    recorder(&place, "up --cluster docker").expect_code(0);
    drop(kept);
    assert_eq!(all_left(), Vec::<String>::new());
}

#[test]
#[ignore = "make test-all"]
fn kill_9_of_the_fault_process_alone_fails_the_run_which_lets_the_container_go() {
    let Some(place) = ready() else { return };
    let _kept = Kept::up(&place);
    let (under_way, fault_process) = in_force(&place, "pause", || is_paused("etcd1"));
    signal(fault_process, Signal::SIGKILL);
    let ended = Finished::from(under_way.wait_with_output().expect("it ends")).expect_code(1);
    assert!(ended.stderr.contains("fault injector"), "{}", ended.stderr);
    assert!(!is_paused("etcd1"));
    assert_eq!(helpers_left(), Vec::<String>::new());
}

mod last {
    use super::*;

    #[test]
    fn members_in_containers_are_defragmented_and_lead() {
        let Some(place) = ready() else { return };
        let options = "run care --cluster docker --db-size 20MB --rate 50 --duration 5 --warm-up 1";
        let mut command = place.recorder_beside_engine(options);
        let ended = run(command.args(["--do", "move-leader target=follower at=1s; defrag target=leader at=3s"]));
        let recorded = run_of(&place, ended, options);
        assert_eq!(
            recorded.faults.iter().map(|fault| fault.kind.as_str()).collect::<Vec<_>>(),
            ["move-leader", "defrag"]
        );
        let leaders = &recorded.manifest.leaders;
        assert!(leaders.end.is_some() && leaders.start != leaders.end, "{leaders:?}");
        assert_eq!(all_left(), Vec::<String>::new());
    }
}
