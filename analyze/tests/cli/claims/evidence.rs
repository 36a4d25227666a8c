//! Law 17: bad evidence never reassures.

use std::fmt::Write;
use std::path::Path;

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::RunFolder;
use run_folder::operation::Outcome;
use serde_json::Value;

use super::json;
use super::model::{Case, Cause, FAULT_NS, Load, Setup};
use crate::planted::{MS, S, analyze_in, plant, plant_steady_leader, put};

const CASES: u64 = 24;
const RULES: [&str; 4] = [
    "during.p99 <= 3 * before",
    "during.p50 <= 1.5 * before",
    "during.throughput >= 0.7 * before",
    "during.error_rate <= 1 * before",
];

fn with_load(case: Case, load: Load) -> Case {
    Case { is_disturbed: false, setup: Setup { load: Some(load), ..case.setup }, ..case }
}

/// Returns a load that slows all repeats down in these seconds.
fn load(from_s: i64, to_s: i64, delay_ms: i64) -> Load {
    Load { from_ns: from_s * S, to_ns: to_s * S, delay_ms, repeats: u64::MAX }
}

/// Returns the result of each rule for the repeats of each label.
fn gate(results: &Path, rules: &[&str]) -> Vec<Value> {
    // Repeats are pooled only if they are known to have had no election.
    let runs = RunFolder::list(results).unwrap();
    runs.iter().filter(|run| run.manifest().unwrap().imported.is_none()).for_each(plant_steady_leader);
    let file = tempfile::Builder::new().suffix(".toml").tempfile().unwrap();
    let tables: Vec<_> = rules.iter().map(|rule| format!("[[rule]]\nrule = \"{rule}\"\nof = \"label\"\n")).collect();
    std::fs::write(&file, tables.concat()).unwrap();
    json(results, &["gate", file.path().to_str().unwrap()])
}

fn cell<'a>(rows: &'a [Value], keys: [(&str, &str); 2], column: &str) -> Option<&'a str> {
    rows.iter().find(|row| keys.iter().all(|(key, value)| row[key] == *value))?[column].as_str()
}

fn answer<'a>(findings: &'a [Value], label: &str, quantity: &str) -> Option<&'a str> {
    cell(findings, [("subject", label), ("quantity", quantity)], "answer")
}

fn verdict<'a>(gates: &'a [Value], label: &str, rule: &str) -> &'a str {
    cell(gates, [("label", label), ("text", rule)], "verdict").unwrap()
}

fn headline(verdicts: &[Value], label: &str) -> String {
    verdicts.iter().find(|row| row["label"] == label).unwrap()["headline"].to_string()
}

/// Whether the headline or a line says that no harm was found.
fn has_all_clear(verdicts: &[Value], label: &str) -> bool {
    verdicts.iter().find(|row| row["label"] == label).unwrap().to_string().to_lowercase().contains("no harm was found")
}

#[test]
fn slow_reference_hides_no_harm() {
    let [quiet, busy] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut cases = Vec::new();
    for seed in 0..CASES {
        let random = &mut Random::seed_from_u64(!seed);
        let case = Case { is_disturbed: false, ..Case::draw(seed) };
        let (from_s, to_s) = *[(0, 3), (0, 3), (0, 2), (0, 1)].choose(random).unwrap();
        let delay_ms = *[15, 60, 200, 600].choose(random).unwrap();
        // Its last requests are answered before the fault.
        let to_ns = to_s * S - if to_s == 3 { (delay_ms + 50) * MS } else { 0 };
        let slowed = Load { to_ns, repeats: random.random_range(1..=3), ..load(from_s, to_s, delay_ms) };
        case.write(quiet.path(), &format!("case{seed}"));
        with_load(case, slowed).write(busy.path(), &format!("case{seed}"));
        cases.push((format!("case{seed}"), case, slowed));
    }
    let [findings, busy_findings] = [&quiet, &busy].map(|dir| json(dir.path(), &["verdict", "--findings"]));
    let [gates, busy_gates] = [&quiet, &busy].map(|dir| gate(dir.path(), &RULES));
    let verdicts = json(busy.path(), &["verdict"]);
    let mut withdrawn = 0;
    for (label, case, slowed) in &cases {
        let context = format!("{case:?} with {slowed:?}: {}", headline(&verdicts, label));
        for harm in findings.iter().filter(|row| row["subject"] == **label && row["answer"] == "worse") {
            let quantity = harm["quantity"].as_str().unwrap();
            let found = answer(&busy_findings, label, quantity);
            assert!(!matches!(found, Some("better" | "unchanged")), "{quantity} is {found:?} in {context}");
            assert!(!context.contains("No harm was found"), "{context}");
            withdrawn += usize::from(found == Some("cannot tell"));
        }
        for rule in RULES.into_iter().filter(|rule| verdict(&gates, label, rule) == "fail") {
            assert_ne!(verdict(&busy_gates, label, rule), "pass", "{rule} in {context}");
        }
    }
    assert!(withdrawn >= 3, "the loads hid only {withdrawn} harms");
}

#[test]
fn undisturbed_repeats_and_seconds_keep_the_answer() {
    let results = tempfile::tempdir().unwrap();
    let loads =
        [("second", load(0, 1, 400)), ("repeat", Load { repeats: 1, ..load(0, 2, 400) }), ("all", load(0, 2, 400))];
    for (name, load) in loads {
        for (cause, suffix) in [(Cause::Nothing, "harmless"), (Cause::Delay(100), "slow")] {
            let case = Case { repeats: if name == "repeat" { 3 } else { 1 }, ..Case::plain(1, cause) };
            with_load(case, load).write(results.path(), &format!("{name}_{suffix}"));
        }
    }
    // The undisturbed seconds have too few requests for a p99.
    let rules = ["during.p95 <= 3 * before", "during.p99 <= 50ms", "recovery <= 2s"];
    let gates = gate(results.path(), &rules);
    for (label, expected) in [
        ("second_harmless", ["pass", "pass", "pass"]),
        ("second_slow", ["fail", "fail", "pass"]),
        ("repeat_harmless", ["pass", "pass", "pass"]),
        ("repeat_slow", ["fail", "fail", "pass"]),
        ("all_harmless", ["cannot tell", "pass", "cannot tell"]),
        ("all_slow", ["cannot tell", "fail", "cannot tell"]),
    ] {
        assert_eq!(rules.map(|rule| verdict(&gates, label, rule)), expected, "{label}");
    }
    let findings = json(results.path(), &["verdict", "--findings"]);
    let answers = ["repeat_harmless", "repeat_slow", "all_harmless", "all_slow"]
        .map(|label| answer(&findings, label, "response_p50").unwrap());
    assert_eq!(answers, ["unchanged", "worse", "cannot tell", "cannot tell"]);
    let verdicts = json(results.path(), &["verdict"]);
    assert!(has_all_clear(&verdicts, "repeat_harmless"));
    assert!(!has_all_clear(&verdicts, "all_harmless"));
}

#[test]
fn verdict_keeps_its_answer_despite_a_busy_moment() {
    let results = tempfile::tempdir().unwrap();
    for (label, cause) in [("harmless", Cause::Nothing), ("slow", Cause::Delay(100))] {
        let case = Case { is_closed_loop: true, repeats: 3, ..Case::plain(1, cause) };
        let case = Case { setup: Setup { clients: 8, ..case.setup }, ..case };
        with_load(case, load(0, 1, 400)).write(results.path(), label);
    }
    let findings = json(results.path(), &["verdict", "--findings"]);
    for (label, expected) in [("harmless", "unchanged"), ("slow", "worse")] {
        for quantity in ["throughput", "response_p50", "response_p99"] {
            assert_eq!(answer(&findings, label, quantity), Some(expected), "{quantity} of {label}");
        }
    }
}

#[test]
fn busy_machine_shows_only_the_harm_that_a_fault_accounts_for() {
    let results = tempfile::tempdir().unwrap();
    let cases = [
        ("delay", Cause::Delay(100), load(0, 12, 10), "response_p50", "worse"),
        ("loss", Cause::Drops(0.2), load(0, 12, 10), "not_ok_share", "worse"),
        ("small_delay", Cause::Delay(2), load(4, 9, 100), "response_p50", "cannot tell"),
        ("control", Cause::Nothing, load(4, 9, 100), "response_p99", "cannot tell"),
        ("unharmed", Cause::Nothing, load(4, 9, 0), "response_p50", "unchanged"),
    ];
    for (label, cause, load, ..) in cases {
        with_load(Case { repeats: 3, ..Case::plain(1, cause) }, load).write(results.path(), label);
    }
    let findings = json(results.path(), &["verdict", "--findings"]);
    for (label, .., quantity, expected) in cases {
        assert_eq!(answer(&findings, label, quantity), Some(expected), "{label}");
    }
    let gates = gate(results.path(), &RULES[..1]);
    assert_eq!(["control", "unharmed"].map(|label| verdict(&gates, label, RULES[0])), ["fail", "pass"]);
    let why = cell(&gates, [("label", "control"), ("text", RULES[0])], "why").unwrap();
    assert!(why.contains("other programs may be the cause"), "{why}");
}

#[test]
fn disturbed_variant_can_win_but_not_lose() {
    for (is_closed_loop, repeats) in [(false, 1), (true, 3)] {
        let results = tempfile::tempdir().unwrap();
        let case = |seed, cause| Case { is_closed_loop, repeats, ..Case::plain(seed, cause) };
        case(1, Cause::Delay(15)).write(results.path(), "fast");
        case(2, Cause::Delay(115)).write(results.path(), "medium");
        case(3, Cause::Delay(600)).write(results.path(), "slow");
        with_load(case(4, Cause::Delay(15)), load(3, 9, 100)).write(results.path(), "busy");
        let once = Load { repeats: 1, ..load(3, 9, 2000) };
        with_load(Case { repeats: 4, ..case(5, Cause::Delay(115)) }, once).write(results.path(), "once");
        for (a, b, expected) in [
            ("fast", "medium", "worse"),
            ("fast", "busy", "cannot tell"),
            ("busy", "fast", "cannot tell"),
            ("busy", "medium", "cannot tell"),
            ("slow", "busy", "better"),
            ("busy", "slow", "worse"),
            ("fast", "once", "worse"),
        ] {
            let findings = json(results.path(), &["compare", a, b, "--findings"]);
            let median = findings.iter().find(|row| row["quantity"] == "response_p50").unwrap();
            assert_eq!(median["answer"], expected, "{b} against {a}, {repeats} repeats");
        }
        let effects = json(results.path(), &["compare", "medium", "busy", "--wide"]);
        let effects: Vec<_> = effects.iter().filter_map(|row| row["effect_agreement"].as_str()).collect();
        assert_eq!(effects, ["cannot tell"; 4]);
    }
}

/// Imports the requests that succeeded within 100 ms and began before a time.
fn import_fast_requests(case: Case, until_ns: i64, results: &Path, label: &str) {
    let mut log = "start_ms,latency_ms,op\n".to_owned();
    for row in case.simulate(0).into_iter().map(|request| request.row) {
        let latency_ns = row.end_ns - row.intended_ns;
        if row.outcome == Outcome::Ok && latency_ns < 100 * MS && row.intended_ns < until_ns {
            writeln!(log, "{},{},get", row.intended_ns as f64 / 1e6, latency_ns as f64 / 1e6).unwrap();
        }
    }
    import(&log, results, label);
}

fn import(log: &str, results: &Path, label: &str) {
    let logs = tempfile::tempdir().unwrap();
    let path = logs.path().join(format!("{label}.csv"));
    std::fs::write(&path, log).unwrap();
    let [at, length] = [FAULT_NS.start, FAULT_NS.end - FAULT_NS.start].map(|ns| (ns / S).to_string());
    let args = ["import", path.to_str().unwrap(), "--fault", "pause", "--inject-at", &at, "--inject-for", &length];
    let (code, _, err) = analyze_in(results, &args);
    assert_eq!(code, 0, "{err}");
}

#[test]
fn log_without_an_outage_does_not_reassure() {
    let results = tempfile::tempdir().unwrap();
    let mut labels = Vec::new();
    for (seed, is_closed_loop) in [(1, false), (2, true)] {
        for (name, cause, until_ns) in [
            ("whole", Cause::Nothing, i64::MAX),
            ("stall", Cause::Stall, i64::MAX),
            ("stalls", Cause::RandomStalls(0.6), i64::MAX),
            ("end", Cause::Nothing, FAULT_NS.start + 2 * S),
        ] {
            let label = format!("{name}_x{seed}x");
            import_fast_requests(Case { is_closed_loop, ..Case::plain(seed, cause) }, until_ns, results.path(), &label);
            labels.push((label, name == "whole"));
        }
    }
    let rules = ["during.max < 100ms", "p99 < 100ms", "during.p50 <= 2 * before", "before.max < 100ms", "max < 10s"];
    let gates = gate(results.path(), &rules);
    let findings = json(results.path(), &["verdict", "--findings"]);
    let verdicts = json(results.path(), &["verdict"]);
    for (label, is_whole) in &labels {
        let in_gap = if *is_whole { "pass" } else { "cannot tell" };
        assert_eq!(rules.map(|rule| verdict(&gates, label, rule)), [in_gap, in_gap, in_gap, "pass", "pass"], "{label}");
        let slowest = answer(&findings, label, "response_max");
        assert_eq!(slowest, Some(if *is_whole { "unchanged" } else { "cannot tell" }), "{label}");
        assert_eq!(has_all_clear(&verdicts, label), *is_whole, "{}", headline(&verdicts, label));
    }
}

/// Returns the log of clients that each pause between two requests. Of the fault's requests, it has this share.
fn closed_loop_log(clients: i64, pause_ms: i64, fault_latency_ms: i64, share: f64, random: &mut Random) -> String {
    let mut rows = Vec::new();
    for client in 0..clients {
        let mut start_ns = (client + random.random_range(0..500)) * MS;
        while start_ns < FAULT_NS.end + 3 * S {
            let is_during = FAULT_NS.contains(&start_ns);
            let latency_ms = if is_during { fault_latency_ms } else { 4 };
            if !is_during || random.random_bool(share) {
                rows.push((start_ns / MS, latency_ms));
            }
            start_ns += (latency_ms + pause_ms) * MS;
        }
    }
    rows.sort_unstable();
    let lines: Vec<_> = rows.iter().map(|(start_ms, latency_ms)| format!("{start_ms},{latency_ms},get\n")).collect();
    format!("start_ms,latency_ms,op\n{}", lines.concat())
}

#[test]
fn log_that_lost_most_rows_does_not_reassure() {
    let results = tempfile::tempdir().unwrap();
    let mut cases = Vec::new();
    for seed in 0..12 {
        let random = &mut Random::seed_from_u64(seed);
        let clients = random.random_range(1..=6);
        let pause_ms = *[0, 1, 4].choose(random).unwrap();
        let is_whole = seed % 2 == 0;
        // A slow cluster alone leaves a tenth of the requests.
        let latency_ms = if is_whole { *[4, 50].choose(random).unwrap() } else { 4 };
        let share = if is_whole { 1.0 } else { *[0.01, 0.2, 0.4].choose(random).unwrap() };
        let label = format!("log_x{seed}x");
        import(&closed_loop_log(clients, pause_ms, latency_ms, share, random), results.path(), &label);
        cases.push((label, is_whole));
    }
    let rules = ["during.p99 < 1h", "during.p50 < 1h", "p99 < 1h", "during.max < 1s", "before.p99 < 1s"];
    let gates = gate(results.path(), &rules);
    let findings = json(results.path(), &["verdict", "--findings"]);
    for (label, is_whole) in &cases {
        let during = if *is_whole { "pass" } else { "cannot tell" };
        assert_eq!(rules.map(|rule| verdict(&gates, label, rule)), [during, during, during, during, "pass"], "{label}");
        let reason = cell(&findings, [("subject", label), ("quantity", "response_p50")], "reason");
        assert_eq!(reason == Some("the log has a gap"), !is_whole, "{label}: {reason:?}");
    }
}

#[test]
fn gate_needs_as_many_requests_as_the_verdict() {
    let results = tempfile::tempdir().unwrap();
    let cases = [[100, 100], [100, 99], [99, 100], [100, 3]];
    for [before, during] in cases {
        let phases = [(0, before), (10 * S, during), (20 * S, 100)];
        let due_ns =
            phases.into_iter().flat_map(|(from_ns, count)| (0..count).map(move |at| from_ns + at * 10 * S / count));
        let puts: Vec<_> = due_ns.map(|due_ns| put(due_ns + 20 * MS, 2 * MS)).collect();
        plant(results.path(), &format!("x{before}x{during}x"), &puts, true, |_| {});
    }
    let rules = ["during.p99 <= 3 * before", "during.p99 < 1s", "during.p99 < 1ms", "during.p50 < 1s"];
    let gates = gate(results.path(), &rules);
    let findings = json(results.path(), &["verdict", "--findings"]);
    for [before, during] in cases {
        let label = &format!("x{before}x{during}x");
        let reason = cell(&findings, [("subject", label), ("quantity", "response_p99")], "reason");
        let has_p99 = answer(&findings, label, "response_p99").is_some() && reason != Some("too few operations");
        assert_eq!(has_p99, before.min(during) == 100, "{label}: {reason:?}");
        let [relative, absolute] = [has_p99, during == 100].map(|passes| if passes { "pass" } else { "cannot tell" });
        assert_eq!(rules.map(|rule| verdict(&gates, label, rule)), [relative, absolute, "fail", "pass"], "{label}");
    }
}
