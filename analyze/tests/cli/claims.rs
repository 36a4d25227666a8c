//! Holds what verdicts claim against causes that were planted. The tests read the text as a user does, and know none of the
//! analyzer's rules. `CLAIM_CASES=5000` runs more cases.

mod answers;
mod evidence;
mod exports;
mod model;
mod onsets;
mod stalls;
mod steady;
mod summaries;

use std::path::Path;

use model::{Case, Cause, FAULT_NS, HEALTHY_MS, Request, Second};
use run_folder::operation::Outcome;
use serde_json::Value;

use crate::planted::analyze_in;

const CASES: u64 = 48;
/// The cases of one results folder.
const BATCH: usize = 24;

pub(crate) fn json(results: &Path, command: &[&str]) -> Vec<Value> {
    let (_, out, err) = analyze_in(results, &[command, &["--format", "json"]].concat());
    serde_json::from_str(&out).expect(&err)
}

/// Returns the times in a text, in milliseconds.
fn times_ms(text: &str) -> Vec<f64> {
    let words: Vec<&str> = text.split([' ', '(', ')', ',', ';', ':']).collect();
    let times = words.windows(2).filter_map(|pair| match pair[1].trim_end_matches('.') {
        "ms" => pair[0].parse().ok(),
        "s" => pair[0].parse().ok().map(|s: f64| s * 1e3),
        _ => None,
    });
    times.collect()
}

/// A case, and what the analyzer says about it.
struct Trial {
    case: Case,
    requests: Vec<Request>,
    headline: String,
    /// The lines below the headline.
    lines: String,
    has_harm: bool,
    passes_gate: bool,
}

impl Trial {
    fn says(&self, words: &str) -> bool {
        format!("{} {}", self.headline, self.lines).to_lowercase().contains(words)
    }

    /// Returns by how much the main fault delays every response.
    fn first_delay_ms(&self) -> i64 {
        if let Cause::Delay(ms) = self.case.cause { ms } else { 0 }
    }

    /// Returns the same for the time in which the most faults are in force.
    fn delay_ms(&self) -> i64 {
        self.first_delay_ms() + if let Second::Delay(ms) = self.case.second { ms } else { 0 }
    }

    fn has_stall(&self) -> bool {
        self.case.cause == Cause::Stall || self.case.second == Second::Stall
    }

    fn has_only_delays(&self) -> bool {
        matches!(self.case.cause, Cause::Nothing | Cause::Delay(_)) && !self.has_stall() && !self.case.is_disturbed
    }

    fn failed(&self) -> impl Iterator<Item = &Request> {
        self.requests.iter().filter(|request| request.row.outcome != Outcome::Ok)
    }

    fn has_large_harm(&self) -> bool {
        matches!(self.case.cause, Cause::Capacity(_) | Cause::DelayAtFollower(_))
            || self.delay_ms() as f64 >= 2.0 * HEALTHY_MS
            || self.has_stall()
            || self.failed().count() >= 10
    }

    /// Returns the name of each rule that the verdict breaks.
    fn broken_rules(&self) -> Vec<&'static str> {
        let rules = [self.form(), self.harm(), self.backlog(), self.writes(), self.other_programs(), self.remedy()];
        rules.concat().into_iter().filter(|(_, holds)| !holds).map(|(name, _)| name).collect()
    }

    fn form(&self) -> Vec<(&'static str, bool)> {
        let first = self.headline.split(". ").next().unwrap();
        let was_stalled = self.has_stall() && self.failed().next().is_none();
        vec![
            ("at most two sentences", self.headline.split(". ").count() <= 2),
            ("a stall opens the headline", !was_stalled || times_ms(first).iter().any(|&ms| ms >= 1000.0)),
            ("harm does not open with a reassurance", !self.has_harm || !first.contains("no put failed, and")),
            (
                "not measured has a reason",
                !self.lines.contains("not measured;") && !self.lines.ends_with("not measured."),
            ),
        ]
    }

    fn harm(&self) -> Vec<(&'static str, bool)> {
        let is_slower = self.delay_ms() as f64 >= HEALTHY_MS / 2.0;
        let median = self.lines.split("; ").find(|line| line.starts_with("median: ")).unwrap_or_default();
        let expected_ms = HEALTHY_MS + self.delay_ms() as f64;
        let is_measurable = self.has_only_delays() && self.failed().next().is_none();
        let has_size = times_ms(&self.headline).iter().any(|ms| (ms / expected_ms - 1.0).abs() < 0.15);
        vec![
            ("no false all-clear", !(self.says("no harm was found") && (is_slower || self.has_large_harm()))),
            ("a slower median is not unchanged", !(is_slower && median.contains("unchanged"))),
            ("a large harm is found or doubted", !self.has_large_harm() || self.has_harm || self.says("not certain")),
            ("the headline has the worst latency", !is_measurable || has_size),
        ]
    }

    fn backlog(&self) -> Vec<(&'static str, bool)> {
        let Case { cause, second, is_closed_loop, deadline_ms, .. } = self.case;
        let can_pile_up =
            !is_closed_loop && (matches!(cause, Cause::Capacity(_) | Cause::Drops(_)) || self.has_stall());
        let must_pile_up =
            can_pile_up && matches!(cause, Cause::Capacity(_)) && second == Second::Nothing && deadline_ms > 1000;
        let keeps_rate =
            !is_closed_loop && self.has_only_delays() && second == Second::Nothing && self.failed().next().is_none();
        let all_wait = is_closed_loop && cause == Cause::Stall;
        vec![
            ("only piled-up work is falling behind", can_pile_up || !self.says("fell behind")),
            ("a limit of capacity is falling behind", !must_pile_up || self.says("fell behind")),
            ("a constant delay keeps the rate", !keeps_rate || self.passes_gate),
            ("only a closed loop stops sending", is_closed_loop || !self.says("sent nothing")),
            ("waiting clients are named", !all_wait || self.says("sent nothing")),
        ]
    }

    fn writes(&self) -> Vec<(&'static str, bool)> {
        let applied = self.failed().filter(|request| request.applied_ns.is_some()).count();
        let claimed =
            self.headline.split_once("applied at least ").and_then(|(_, rest)| rest.split(' ').next()?.parse().ok());
        let has_drops = matches!(self.case.cause, Cause::Drops(_));
        let claims_all = self.says("applied all of them") || self.says("applied it");
        vec![
            ("no more writes are applied than were", claimed.is_none_or(|claimed: usize| claimed <= applied)),
            ("dropped writes are not applied", !(claims_all && applied == 0)),
            ("applied writes are named", has_drops || applied == 0 || claims_all),
        ]
    }

    fn other_programs(&self) -> Vec<(&'static str, bool)> {
        let Case { cause, second, is_disturbed, repeats, .. } = self.case;
        let text = format!("{}; {}", self.headline, self.lines);
        let blamed = text.split_once(" may come from").map(|(before, _)| before.rsplit("so the").next().unwrap());
        let blames_median = blamed.is_some_and(|blamed| blamed.contains("median") || blamed.ends_with("slowdown"));
        let is_slow_anyway = self.first_delay_ms() >= if repeats > 1 { 15 } else { 200 } && second == Second::Nothing;
        let is_only_cause = is_disturbed && cause == Cause::Nothing && second == Second::Nothing && repeats == 1;
        vec![
            ("an undisturbed run blames nobody", is_disturbed || blamed.is_none()),
            ("other programs get no blame for the fault", !(blames_median && is_slow_anyway)),
            ("other programs are named if they are the cause", !is_only_cause || blamed.is_some()),
        ]
    }

    fn remedy(&self) -> Vec<(&'static str, bool)> {
        let works = self.case.second == Second::Remedy { works: true };
        let fails = self.case.second == Second::Remedy { works: false };
        // A slower closed loop has too few requests to tell.
        let is_clear = self.has_only_delays() && (60..=200).contains(&self.first_delay_ms());
        let can_fail_unseen = matches!(self.case.cause, Cause::Drops(_))
            && self.failed().all(|failed| failed.row.intended_ns < 6_100_000_000);
        vec![
            (
                "only a working remedy ends the harm",
                works || can_fail_unseen || !self.has_large_harm() || !self.says("ended the harm"),
            ),
            ("a working remedy is named", !(works && is_clear) || self.says("ended the harm")),
            ("a failing remedy is named", !(fails && is_clear) || self.says("harm remained")),
        ]
    }
}

fn try_cases(seeds: &[u64]) -> Vec<Trial> {
    let results = tempfile::tempdir().unwrap();
    let cases: Vec<_> = seeds.iter().map(|&seed| (format!("case{seed}"), Case::draw(seed))).collect();
    let requests: Vec<_> = cases.iter().map(|(label, case)| case.write(results.path(), label)).collect();
    let verdicts = json(results.path(), &["verdict"]);
    let gates = json(results.path(), &["gate", "--rule", "during.throughput >= 48"]);
    let trials = cases.into_iter().zip(requests).map(|((label, case), requests)| {
        let verdict = verdicts.iter().find(|row| row["label"] == label).expect("a verdict on each case");
        let [headline, lines] = ["headline", "sentence"].map(|column| verdict[column].as_str().unwrap().to_owned());
        let passes_gate = gates.iter().filter(|row| row["label"] == label).all(|row| row["verdict"] == "pass");
        Trial { case, requests, headline, lines, has_harm: verdict["harm"] == "yes", passes_gate }
    });
    trials.collect()
}

/// Law 10.
#[test]
fn every_claim_is_true_of_what_was_planted() {
    let count = std::env::var("CLAIM_CASES").map_or(CASES, |count| count.parse().expect("CLAIM_CASES is a number"));
    let seeds: Vec<u64> = (0..count).collect();
    let mut failures = Vec::new();
    for trial in seeds.chunks(BATCH).flat_map(try_cases) {
        let broken = trial.broken_rules();
        if !broken.is_empty() {
            failures.push(format!("{broken:?}\n  {:?}\n  {}\n  {}", trial.case, trial.headline, trial.lines));
        }
    }
    assert!(failures.is_empty(), "{}\n{} of {count} cases break a rule", failures.join("\n"), failures.len());
}

/// Returns the response times of the requests that were due during the fault, in order; failures come last.
fn percentiles(requests: &[Request]) -> Vec<i64> {
    let during = requests.iter().map(|request| request.row).filter(|row| FAULT_NS.contains(&row.intended_ns));
    let mut times_ns: Vec<_> =
        during.map(|row| if row.outcome == Outcome::Ok { row.end_ns - row.intended_ns } else { i64::MAX }).collect();
    times_ns.sort_unstable();
    times_ns
}

/// Law 11.
#[test]
fn the_worse_experiment_is_never_listed_as_the_milder_one() {
    let delays = [40, 100, 300].into_iter().flat_map(|ms| [Cause::DelayAtFollower(ms), Cause::Delay(ms)]);
    let mut causes: Vec<_> = delays.collect();
    let failures = [Cause::Capacity(40), Cause::Capacity(20), Cause::Drops(0.02), Cause::Drops(0.3)];
    for more in [&[][..], &failures] {
        causes.extend(more);
        let results = tempfile::tempdir().unwrap();
        let label = |index: usize| format!("case{index}x");
        let times: Vec<_> = causes
            .iter()
            .enumerate()
            .map(|(index, &cause)| {
                // Experiments on one curve are listed by strength, so each gets a setup of its own.
                let case = Case { deadline_ms: 5000 + index as i64, ..Case::plain(1, cause) };
                percentiles(&case.write(results.path(), &label(index)))
            })
            .collect();
        let (_, overview, _) = analyze_in(results.path(), &["verdict", "--overview"]);
        let worst = &json(results.path(), &["verdict", "--by", "sweep"])[0]["worst"];
        let mut compared = 0;
        for (worse, milder) in (0..causes.len()).flat_map(|worse| (0..causes.len()).map(move |milder| (worse, milder)))
        {
            if times[worse] != times[milder] && times[worse].iter().zip(&times[milder]).all(|(a, b)| a >= b) {
                let pair = format!("{:?} is worse than {:?}:\n{overview}", causes[worse], causes[milder]);
                assert!(overview.find(&label(worse)).unwrap() < overview.find(&label(milder)).unwrap(), "{pair}");
                assert_ne!(*worst, label(milder), "{pair}");
                compared += 1;
            }
        }
        assert!(compared >= causes.len(), "only {compared} pairs");
    }
}
