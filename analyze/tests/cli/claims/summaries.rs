//! Laws 14 and 16: both programs print one summary, and it loses no harm.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use findings::recording::{Recording, Sweep};
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus as Random;
use run_folder::manifest::Role;
use run_folder::sample::metric;
use run_folder::{RunFolder, Sample};
use tempfile::TempDir;

use super::model::{Case, Cause, Setup};
use super::onsets::{plant_level, read_cell, summary};
use crate::planted::{MS, S, analyze_in, plant_samples};

const LEVELS_MS: [u64; 3] = [10, 20, 30];
const REASSURANCES: [&str; 4] = ["no put failed", "no harm", "harm was neither", "no difference"];
const SHIPPED: [&str; 2] = ["notebooks/data/recorded.tar.zst", "tests/fixtures/quick.tar.zst"];

#[derive(Debug, Clone, Copy, PartialEq)]
enum Harm {
    Failures,
    Outage,
    LeaderChange,
    Alarm,
    SlowRecovery,
    NoRecovery,
}

/// Each kind of harm, and the column that shows it. A leader change is in the row's name.
const HARMS: [(Harm, &str); 6] = [
    (Harm::Failures, "failed"),
    (Harm::Outage, "no writes"),
    (Harm::LeaderChange, "median"),
    (Harm::Alarm, "alarms"),
    (Harm::SlowRecovery, "recovery"),
    (Harm::NoRecovery, "recovery"),
];

/// Three levels of a fault, which at most slows requests down.
#[derive(Debug, Clone, Copy)]
struct Curve {
    levels: [Case; 3],
    /// The level that gets more harm.
    chosen: usize,
}

impl Curve {
    fn draw(seed: u64) -> Self {
        let random = &mut Random::seed_from_u64(seed);
        let is_closed_loop = random.random();
        let first_slow = random.random_range(0..=LEVELS_MS.len());
        let repeats = *[1, 2].choose(random).unwrap();
        let levels = std::array::from_fn(|level| {
            let cause = if level < first_slow { Cause::Nothing } else { Cause::Delay(60) };
            Case { is_closed_loop, repeats, deadline_ms: 4000, ..Case::plain(seed * 10 + level as u64, cause) }
        });
        Self { levels, chosen: random.random_range(0..LEVELS_MS.len()) }
    }

    fn write(mut self, harm: Option<Harm>) -> TempDir {
        let case = &mut self.levels[self.chosen];
        match harm {
            Some(Harm::Failures) => case.cause = Cause::Drops(0.3),
            Some(Harm::Outage) => case.cause = Cause::Stall,
            Some(Harm::SlowRecovery) => case.setup = Setup { aftermath_ms: 1200, ..case.setup },
            Some(Harm::NoRecovery) => case.setup = Setup { aftermath_ms: 60_000, ..case.setup },
            Some(Harm::LeaderChange | Harm::Alarm) | None => {}
        }
        let results = tempfile::tempdir().unwrap();
        let label = |level: usize| format!("delay{}", LEVELS_MS[level]);
        for (level, case) in self.levels.into_iter().enumerate() {
            plant_level(results.path(), &label(level), LEVELS_MS[level], case);
        }
        for folder in RunFolder::list(results.path()).unwrap() {
            plant_samples(&folder, &samples(harm.filter(|_| folder.label().as_str() == label(self.chosen))));
        }
        results
    }
}

/// Returns what the members report. A harm of theirs begins in the middle of the fault.
fn samples(harm: Option<Harm>) -> Vec<Sample> {
    let mut samples = Vec::new();
    for (time_ns, member) in (0..=120).flat_map(|tick| (0..3).map(move |member| (tick * 100 * MS, Some(member)))) {
        let harm = harm.filter(|_| time_ns >= 5 * S);
        let value = if harm == Some(Harm::LeaderChange) { 0.0 } else { 1.0 };
        samples.push(Sample { time_ns, member, metric: metric::LEADER.to_owned(), label: None, value });
        if harm == Some(Harm::Alarm) {
            let label = Some("NOSPACE".to_owned());
            samples.push(Sample { time_ns, member, metric: metric::ALARM.to_owned(), label, value: 1.0 });
        }
    }
    samples
}

/// Asserts that the analyzer prints what the recorder does for each sweep, apart from a title and a hint.
fn assert_same_summaries(results: &Path) {
    let mut sweeps: BTreeMap<Option<String>, Vec<Recording>> = BTreeMap::new();
    for folder in RunFolder::list(results).unwrap() {
        let place = folder.manifest().unwrap().sweep;
        if place.as_ref().is_none_or(|place| place.role != Role::Capacity) {
            sweeps.entry(place.map(|place| place.sweep)).or_default().push(Recording::read(&folder).unwrap());
        }
    }
    assert!(!sweeps.is_empty());
    for (sweep, runs) in sweeps {
        let selection = sweep.iter().flat_map(|sweep| ["--sweep", sweep]);
        let (_, analyzer, _) =
            analyze_in(results, &["verdict", "--by", "sweep"].into_iter().chain(selection).collect::<Vec<_>>());
        let recorder = Sweep::new(runs).summary(&[]).to_text().to_string();
        let words = |text: &str| -> Vec<String> {
            let lines = text.lines().skip_while(|line| line.starts_with("Sweep "));
            lines
                .take_while(|line| !line.starts_with("to export the numbers"))
                .flat_map(str::split_whitespace)
                .map(String::from)
                .collect()
        };
        assert!(words(&analyzer) == words(&recorder), "analyzer:\n{analyzer}\nrecorder:\n{recorder}");
    }
}

/// Law 14.
#[test]
fn both_programs_summarise_planted_harm_alike() {
    for (seed, (harm, _)) in (140..).zip(HARMS) {
        assert_same_summaries(Curve::draw(seed).write(Some(harm)).path());
    }
}

/// Law 14.
#[test]
fn both_programs_summarise_shipped_recordings_alike() {
    for bundle in SHIPPED {
        let unpacked = tempfile::tempdir().unwrap();
        let file = File::open(Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(bundle)).unwrap();
        tar::Archive::new(zstd::Decoder::new(file).unwrap()).unpack(unpacked.path()).unwrap();
        assert_same_summaries(&unpacked.path().join("laggard-bundle/etcd_bench_results"));
    }
}

/// Law 16. `HARM_CURVES=100` draws more curves.
#[test]
fn a_summary_shows_each_planted_harm_and_reassures_no_more() {
    let curves = std::env::var("HARM_CURVES").map_or(3, |cases| cases.parse().unwrap());
    for curve in (0..curves).map(Curve::draw) {
        // An all-clear includes that no put failed.
        let unharmed = curve.write(None);
        let before = summary(unharmed.path()).replace("no harm to", "no put failed, and no harm to");
        for (harm, column) in HARMS {
            let harmed = curve.write(Some(harm));
            let after = summary(harmed.path());
            let context = format!("{harm:?} in {curve:?}\nbefore: {before}\nafter: {after}");
            let remark = if harm == Harm::LeaderChange { ", leader changed" } else { "" };
            let row = format!("{} ms{remark}", LEVELS_MS[curve.chosen]);
            let [usual, shown] = [&unharmed, &harmed]
                .map(|results| read_cell(results.path(), &row, column).filter(|cell| cell != "0 %"));
            assert!(usual.is_none() && shown.is_some(), "{context}");
            assert!(harm != Harm::NoRecovery || shown.is_some_and(|cell| cell.starts_with('>')), "{context}");
            for reassurance in REASSURANCES {
                assert!(after.matches(reassurance).count() <= before.matches(reassurance).count(), "{context}");
            }
            assert!(!after.contains("no harm") && !after.contains("harm was neither"), "{context}");
        }
    }
}
