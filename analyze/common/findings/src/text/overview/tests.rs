//! Tests the tables on planted levels.

use run_folder::Manifest;
use run_folder::spec::{Attachment, Effect, FaultSpec, Pacing, Target};
use run_folder::synthetic::{Shape, write_run};
use stats::ranked::{Ranked, Values};

use super::*;
use crate::compare::design::Factors;
use crate::compare::overview::RunLevels;
use crate::compare::{Reference, assess};
use crate::observe::resources::Resources;
use crate::observe::{Observations, PhaseLevels, ResponseTimes};

fn times(count: u64, ms: i64) -> Ranked {
    let mut values = Values::default();
    (0..count).for_each(|_| values.push(ms * 1_000_000));
    Ranked::new(values)
}

fn manifest(target: Target, attachment: Attachment, delay_ms: u64) -> Manifest {
    let results = tempfile::tempdir().unwrap();
    let mut manifest = write_run(results.path(), &Shape::busy(1, 1), Default::default()).unwrap().manifest().unwrap();
    manifest.spec.fault = Some(FaultSpec::new(Effect::delay(delay_ms * 1000), target));
    manifest.spec.workload.attachment = attachment;
    manifest.spec.workload.pacing = Pacing::Closed;
    manifest
}

/// Returns runs with these levels during their fault, and with 1,000 operations a second before it.
fn experiment(label: &str, manifest: Manifest, during: impl Iterator<Item = PhaseLevels>) -> Experiment {
    let runs = during.map(|during| {
        let before = PhaseLevels { ops_per_s: Some(1000.0), ..PhaseLevels::default() };
        let phases = std::collections::BTreeMap::from([(Phase::Before, before), (Phase::During, during)]);
        RunLevels::new(&manifest, |phase| phases.get(&phase).cloned(), Resources::default())
    });
    Experiment {
        label: label.to_owned(),
        factors: Factors::new(&manifest, &[]),
        has_leader_change: false,
        runs: runs.collect(),
        baselines: Vec::new(),
        manifest,
    }
}

/// Returns repeats of 100 requests, of which `failed` time out after 5 s.
fn with_latency(label: &str, role: Role, failed: u64, runs_ms: &[i64]) -> (Experiment, Harm) {
    let runs = runs_ms.iter().map(|&ms| {
        let times = ResponseTimes::new(&times(100 - failed, ms), &times(failed, 5000), 5000.0);
        PhaseLevels { due: 100, ok: 100 - failed, times, ops_per_s: Some(0.3), ..PhaseLevels::default() }
    });
    let observations: Vec<_> = runs.clone().map(|levels| Observations::from_phase(&levels, true)).collect();
    let mut experiment = experiment(label, manifest(Target::Follower, Attachment::Target, 1), runs);
    experiment.factors.role = role;
    (experiment, Harm::new(&assess(&observations, Reference::Independent(&[]), |_| None)))
}

fn lines(table: &Table) -> Vec<String> {
    table.sections.iter().flatten().map(|row| row.join(" ")).collect()
}

#[test]
fn failures_come_first_and_turn_percentiles_into_bounds() {
    let tables = tables(&[
        with_latency("null", Role::Control, 0, &[900]),
        with_latency("a", Role::Experiment, 0, &[100, 400]),
        with_latency("b", Role::Experiment, 10, &[4]),
        with_latency("c", Role::Experiment, 63, &[1687]),
    ]);
    let expected = [
        "c - >5000 - - >5000 - 63 % - 1000 0.3 - 1",
        "b - >5000 - - 4.0 - 10 % - 1000 0.3 - 1",
        "a - 200 - - 200 - 0 % - 1000 0.3 - 2",
        "null (control) - 900 - - 900 - 0 % - 1000 0.3 - 1",
    ];
    assert_eq!(lines(&tables[0]), expected);
}
