//! Stalls that the totals of a closed loop hide, because clients that wait send nothing.

use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::spec::Attachment;

use super::json;
use super::model::{Case, Cause, Second, Setup};

const RULES: [&str; 14] = [
    "during.p50 <= 3 * before",
    "during.put.p99 <= 3 * before",
    "during.p90 < 150ms",
    "during.mean < 60ms",
    "during.service.p95 < 150ms",
    "p90 < 150ms",
    "p99 < 150ms",
    "mean < 45ms",
    "max < 300ms",
    "during.error_rate <= 1%",
    "during.throughput >= 0.8 * before",
    "during.throughput >= 45",
    "throughput >= 45",
    "during.ok >= 270",
];

/// Six pinned clients, of which any four can keep the cluster busy.
fn pinned(cause: Cause) -> Case {
    let setup = Setup { clients: 6, attachment: &Attachment::Pinned, warm_up_ms: 500, work_ms: 10, ..Setup::USUAL };
    Case { is_closed_loop: true, setup, ..Case::plain(1, cause) }
}

/// Law 13.
#[test]
fn a_stall_passes_no_rule_that_a_delay_fails() {
    use Attachment::{Balanced, HealthyFollower, Leader, Pinned, RoundRobin, Target};
    let results = tempfile::tempdir().unwrap();
    let random = &mut Random::seed_from_u64(13);
    let attachments = &[Pinned, Pinned, Balanced, RoundRobin, Target, Leader, HealthyFollower];
    let mut cases = Vec::new();
    for (attachment, is_closed_loop) in attachments.iter().flat_map(|each| [(each, true), (each, false)]) {
        let clients = random.random_range(3..=5);
        let setup = Setup { clients, attachment, warm_up_ms: 500, work_ms: random.random_range(4..=8), ..Setup::USUAL };
        let cause = Cause::DelayAtFollower(random.random_range(150..=400));
        let deadline_ms = random.random_range(1000..=8000);
        let delay = Case { is_closed_loop, setup, deadline_ms, ..Case::plain(cases.len() as u64, cause) };
        delay.write(results.path(), &format!("delay{}x", delay.seed));
        Case { cause: Cause::StallAtFollower, ..delay }.write(results.path(), &format!("stall{}x", delay.seed));
        cases.push(delay);
    }
    let rows = json(results.path(), &[&["gate"], &RULES[..]].concat());
    let mut failed_delays = 0;
    for (case, rule) in cases.iter().flat_map(|case| RULES.map(|rule| (case, rule))) {
        let [delay, stall] = ["delay", "stall"].map(|cause| {
            rows.iter().find(|row| row["text"] == rule && row["label"] == format!("{cause}{}x", case.seed)).unwrap()
        });
        if matches!(case.setup.attachment, Leader | HealthyFollower) {
            assert_eq!(stall["verdict"], "pass", "no client uses that member: {stall}");
        } else if delay["verdict"] == "fail" {
            assert_ne!(stall["verdict"], "pass", "{case:?}\n{delay}\n{stall}");
            failed_delays += 1;
        }
    }
    assert!(failed_delays > 5 * RULES.len(), "only {failed_delays} rules were tested");
}

/// Law 13, where stalls are random and the rate is fixed.
#[test]
fn more_random_stalls_pass_no_rule_that_fewer_fail() {
    const SHARES: [f64; 5] = [0.05, 0.1, 0.2, 0.35, 0.5];
    let rules = ["during.throughput >= 0.98 * before", "during.throughput >= 0.9 * before", "during.throughput >= 49"];
    let results = tempfile::tempdir().unwrap();
    let label = |seed: u64, step: usize| format!("stalls{seed}x{step}");
    let seeds = 1..=8;
    for (seed, step) in seeds.clone().flat_map(|seed| (0..SHARES.len()).map(move |step| (seed, step))) {
        let setup = Setup { work_ms: 6 + seed as i64, ..Setup::USUAL };
        Case { setup, ..Case::plain(seed, Cause::RandomStalls(SHARES[step])) }
            .write(results.path(), &label(seed, step));
    }
    let rows = json(results.path(), &[&["gate"], &rules[..]].concat());
    let mut worse_runs = 0;
    for (seed, rule) in seeds.flat_map(|seed| rules.map(|rule| (seed, rule))) {
        let find = |step| rows.iter().find(|row| row["text"] == rule && row["label"] == label(seed, step)).unwrap();
        for row in (0..SHARES.len()).map(find).skip_while(|row| row["verdict"] != "fail").skip(1) {
            assert_ne!(row["verdict"], "pass", "{row}");
            worse_runs += 1;
        }
    }
    assert!(worse_runs >= 20, "only {worse_runs} runs were worse than one that failed");
}

#[test]
fn a_gate_names_the_member_whose_clients_break_a_rule() {
    let results = tempfile::tempdir().unwrap();
    pinned(Cause::Nothing).write(results.path(), "healthy");
    pinned(Cause::StallAtFollower).write(results.path(), "stall");
    let rows = json(results.path(), &["gate", "during.throughput >= 90", "during.p90 <= 2 * before"]);
    assert_eq!(rows.len(), 4);
    for row in rows {
        let expected = if row["label"] == "stall" { ("fail", Some("etcd2")) } else { ("pass", None) };
        assert_eq!((row["verdict"].as_str().unwrap(), row["member"].as_str()), expected, "{row}");
    }
}

#[test]
fn a_summary_says_what_pinned_clients_lost() {
    let results = tempfile::tempdir().unwrap();
    pinned(Cause::DelayAtFollower(200)).write(results.path(), "slow");
    let summary = super::onsets::summary(results.path());
    assert!(
        summary.contains("the slowest member's clients kept 25 %") && summary.contains("through the slow member"),
        "{summary}"
    );
}

#[test]
fn compare_sees_pinned_clients_in_both_orders() {
    let results = tempfile::tempdir().unwrap();
    pinned(Cause::DelayAtFollower(5)).write(results.path(), "mild");
    pinned(Cause::DelayAtFollower(400)).write(results.path(), "heavy");
    let runs = run_folder::RunFolder::list(results.path()).unwrap();
    for (a, b, expected) in [(&runs[0], &runs[1], "worse"), (&runs[1], &runs[0], "better")] {
        let findings = json(results.path(), &["compare", &a.name(), &b.name(), "--findings"]);
        let pinned = findings.iter().find(|row| row["quantity"] == "pinned_throughput").unwrap();
        assert_eq!(pinned["answer"], expected, "{pinned}");
    }
}

#[test]
fn a_stretch_shows_pinned_clients_that_the_whole_fault_hides() {
    let results = tempfile::tempdir().unwrap();
    Case { second: Second::StallAtFollower, ..pinned(Cause::Nothing) }.write(results.path(), "brief");
    let headline = json(results.path(), &["verdict"])[0]["headline"].to_string();
    assert!(headline.contains("During both faults, the clients of etcd2"), "{headline}");
    let findings = json(results.path(), &["verdict", "--findings"]);
    assert!(findings.iter().any(|row| row["quantity"] == "stretch_pinned_throughput" && row["answer"] == "worse"));
}

#[test]
fn recovery_is_that_of_every_members_clients() {
    let results = tempfile::tempdir().unwrap();
    let mut case = pinned(Cause::DelayAtFollower(400));
    case.write(results.path(), "recovered");
    case.setup.aftermath_ms = 60_000;
    case.write(results.path(), "stuck");
    for (label, has_recovered) in [("recovered", true), ("stuck", false)] {
        let gate = &json(results.path(), &["gate", "recovery <= 1s", "--pattern", label])[0];
        assert_eq!(gate["verdict"], if has_recovered { "pass" } else { "fail" }, "{gate}");
        let lines = json(results.path(), &["verdict", "--pattern", label])[0]["sentence"].to_string();
        assert_eq!(lines.contains("clients not recovered: the clients of etcd2"), !has_recovered, "{lines}");
    }
}

#[test]
fn a_member_without_clients_is_not_judged() {
    let results = tempfile::tempdir().unwrap();
    let mut case = pinned(Cause::StallAtFollower);
    case.setup.clients = 2;
    case.write(results.path(), "unused");
    assert_eq!(json(results.path(), &["gate", "during.p99 <= 2 * before"])[0]["verdict"], "pass");
    let verdict = json(results.path(), &["verdict"])[0].to_string();
    assert!(verdict.contains("pinned throughput") && !verdict.contains("worst at etcd2"), "{verdict}");
}

#[test]
fn a_members_clients_are_held_against_their_counterparts_in_the_baseline() {
    let results = tempfile::tempdir().unwrap();
    pinned(Cause::Nothing).write_baseline(results.path());
    for (label, cause, verdict) in [("healthy", Cause::Nothing, "pass"), ("stall", Cause::StallAtFollower, "fail")] {
        pinned(cause).write(results.path(), label);
        let row = &json(results.path(), &["gate", "during.throughput >= 0.8 * baseline", "--pattern", label])[0];
        assert_eq!(row["verdict"], verdict, "{row}");
    }
}

#[test]
fn an_exact_count_is_about_all_clients() {
    let results = tempfile::tempdir().unwrap();
    let requests = Case { deadline_ms: 1000, ..pinned(Cause::StallAtFollower) }.write(results.path(), "stall");
    let timeouts = requests.iter().filter(|request| request.row.error.is_some()).count();
    assert!(timeouts > 0);
    let row = &json(results.path(), &["gate", &format!("unknown == {timeouts}")])[0];
    assert_eq!(row["verdict"], "pass", "{row}");
}

#[test]
fn no_member_of_a_healthy_cluster_is_singled_out() {
    let results = tempfile::tempdir().unwrap();
    let mut case = pinned(Cause::Nothing);
    // One member has a client more than the others.
    case.setup.clients = 7;
    case.write_baseline(results.path());
    let headline = json(results.path(), &["verdict"])[0]["headline"].to_string();
    assert!(headline.contains("throughput") && !headline.contains("clients of"), "{headline}");
}
