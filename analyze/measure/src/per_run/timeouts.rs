//! Shows how clusters with different timeouts of etcd took disturbances: how often they lost their leader although no
//! member died, and how long writes waited when the leader did die.

use analyze_read::load::Listed;
use findings::design::{Condition, Factors, describe_differences, group};
use polars::prelude::*;
use run_folder::Manifest;
use run_folder::disturbances::{Disturbances, Resilience};
use run_folder::sample::metric::RAFT_TERM;
use stats::intervals::Bounded;
use stats::{probability_at_least, probability_at_most};

use super::group_by::{group_items, keys};
use super::sampled::rows as sampled;
use super::seconds;
use super::writes::is_write;
use crate::table_row::table_row;

/// Columns of `operations` that are read.
pub const COLUMNS_NEEDED: [&str; 5] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome"];
/// Columns of `samples` that are read.
pub const SAMPLES_NEEDED: [&str; 4] = ["time_ns", "member", "metric", "value"];

table_row! {
    /// What the runs with the same timeouts and faults show.
    pub struct TimeoutsRow {
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        fault: String, "text", "the injected faults, joined by 'and'";
        election_timeout_ms: u64, "ms", "the members' --election-timeout";
        heartbeat_interval_ms: u64, "ms", "the members' --heartbeat-interval";
        runs: u64, "count", "runs";
        disturbed as "terms_with_fault": u64, "count", "Raft terms in which at least one fault was injected";
        needless: u64, "count", "Raft terms in which an election followed a fault although the leader had not crashed";
        needless_at_least: f64, "share",
            "lower bound of the chance that a needless election follows a fault, per Raft term (one-sided 95 % \
             Clopper-Pearson)";
        needless_at_most: f64, "share",
            "upper bound of the chance that a needless election follows a fault, per Raft term";
        deaths: u64, "count", "leaders that were killed";
        failover_s: Option<f64>, "s",
            "median time from killing the leader until a write sent afterwards is acknowledged; null without failovers";
        failover_low_s: Option<f64>, "s",
            "lower 95 % confidence limit of failover_s; null with fewer than six failovers";
        failover_high_s: Option<f64>, "s", "upper 95 % confidence limit of failover_s";
        setting: Vec<String>, "text", "what else differs between runs with this fault, such as its target";
    }
}

/// How the cluster of one run took its disturbances, with its timeouts.
#[derive(Debug, Clone)]
pub struct TimeoutsOfRun {
    sweep: Option<String>,
    fault: String,
    election_ms: u64,
    heartbeat_ms: u64,
    resilience: Resilience,
    /// Without etcd's flags.
    condition: Condition,
    label: String,
    /// From other runs with its fault.
    differences: Vec<String>,
}

impl TimeoutsOfRun {
    /// Judges a run; `None` if no confirmed fault disturbed it, or its terms were not sampled.
    /// The frames have [`COLUMNS_NEEDED`] and [`SAMPLES_NEEDED`].
    pub fn of(run: &Listed, operations: &DataFrame, samples: &DataFrame) -> PolarsResult<Option<Self>> {
        let mut disturbances = Disturbances::new(&run.faults);
        if disturbances.is_empty() || run.manifest.spec.workload.sample_interval().is_none() {
            return Ok(None);
        }
        for sample in sampled(samples, |name| name == RAFT_TERM)? {
            disturbances.add_term(sample.time_ns, sample.value as u64);
        }
        for write in super::operations(operations)?.filter(|operation| operation.is_ok() && is_write(operation.kind)) {
            disturbances.add_write(write.start_ns.unwrap_or(write.intended_ns), write.end_ns);
        }
        let resilience = disturbances.judge();
        if resilience == Resilience::default() {
            return Ok(None);
        }
        let manifest = &run.manifest;
        let mut condition = Condition::clone(&Factors::new(manifest, &run.faults).condition);
        condition.setup.cluster.etcd = Default::default();
        Ok(Some(Self {
            condition,
            label: run.label.clone(),
            differences: Vec::new(),
            sweep: manifest.sweep.as_ref().map(|place| place.sweep.clone()),
            fault: manifest.spec.faults_in_words().unwrap_or_default(),
            // Without the flags, a member has etcd's defaults.
            election_ms: flag(manifest, "--election-timeout=").unwrap_or(1000),
            heartbeat_ms: flag(manifest, "--heartbeat-interval=").unwrap_or(100),
            resilience,
        }))
    }

    /// Returns what may tell the run from `rivals`, which have its sweep and fault. If a sweep has one label for each pair of
    /// timeouts, its durations and rates may follow from these, so only the targets count.
    fn compared_condition(&self, rivals: &[&mut Self]) -> Condition {
        let by_timeouts = group(rivals, |a, b| a.election_ms == b.election_ms && a.heartbeat_ms == b.heartbeat_ms);
        if self.sweep.is_none() || by_timeouts.iter().any(|runs| runs.iter().any(|run| run.label != runs[0].label)) {
            return self.condition.clone();
        }
        let mut condition = rivals[0].condition.clone();
        for (fault, own) in condition.faults.iter_mut().zip(&self.condition.faults) {
            fault.target = own.target.clone();
        }
        condition
    }
}

fn flag(manifest: &Manifest, name: &str) -> Option<u64> {
    manifest.cluster.flags.iter().find_map(|flag| flag.strip_prefix(name)?.parse().ok())
}

/// Returns a row for each pair of timeouts, the shortest election timeout first.
pub fn rows(mut runs: Vec<TimeoutsOfRun>) -> PolarsResult<Vec<TimeoutsRow>> {
    for rivals in group(&mut runs, |a, b| a.fault == b.fault && a.sweep == b.sweep) {
        let conditions: Vec<Condition> = rivals.iter().map(|run| run.compared_condition(&rivals)).collect();
        rivals
            .into_iter()
            .zip(describe_differences(&conditions))
            .for_each(|(run, differences)| run.differences = differences);
    }
    let keys = keys!(&runs, |run| {
        "setting" => run.differences.join(", "),
        "sweep" => run.sweep.as_deref(),
        "fault" => run.fault.as_str(),
        "election_ms" => run.election_ms,
        "heartbeat_ms" => run.heartbeat_ms,
    })?;
    let mut rows: Vec<_> = group_items(&runs, &keys)?.into_iter().map(row).collect();
    rows.sort_by(|a, b| {
        let key = |row: &TimeoutsRow| (row.election_timeout_ms, row.heartbeat_interval_ms);
        (&a.sweep, &a.fault, key(a)).cmp(&(&b.sweep, &b.fault, key(b)))
    });
    Ok(rows)
}

fn row(runs: Vec<TimeoutsOfRun>) -> TimeoutsRow {
    let sum = |of: fn(&Resilience) -> u64| runs.iter().map(|run| of(&run.resilience)).sum::<u64>();
    let (disturbed, needless) = (sum(|run| run.disturbed), sum(|run| run.needless));
    let waits = runs.iter().flat_map(|run| &run.resilience.failovers_ns);
    let failover = Bounded::median(&mut waits.flatten().map(|&wait_ns| seconds(wait_ns)).collect::<Vec<_>>());
    let interval = failover.and_then(|failover| failover.interval);
    TimeoutsRow {
        setting: runs[0].differences.clone(),
        sweep: runs[0].sweep.clone(),
        fault: runs[0].fault.clone(),
        election_timeout_ms: runs[0].election_ms,
        heartbeat_interval_ms: runs[0].heartbeat_ms,
        runs: runs.len() as u64,
        disturbed,
        needless,
        needless_at_least: probability_at_least(needless, disturbed),
        needless_at_most: probability_at_most(needless, disturbed),
        deaths: sum(|run| run.failovers_ns.len() as u64),
        failover_s: failover.map(|failover| failover.value),
        failover_low_s: interval.map(|(low, _)| low),
        failover_high_s: interval.map(|(_, high)| high),
    }
}

#[cfg(test)]
mod tests {
    use analyze_read::load::Factors;
    use run_folder::synthetic::{Shape, write_run};

    use super::*;

    #[test]
    fn runs_with_the_same_timeouts_are_one_row() {
        let results = tempfile::tempdir().unwrap();
        let manifest = write_run(results.path(), &Shape::busy(1, 1), Default::default()).unwrap().manifest().unwrap();
        let run = |election_ms, needless| TimeoutsOfRun {
            sweep: None,
            label: String::new(),
            condition: Condition::clone(&Factors::new(&manifest, &[]).condition),
            differences: Vec::new(),
            fault: "pause and kill".to_owned(),
            election_ms,
            heartbeat_ms: 100,
            resilience: Resilience {
                disturbed: 10,
                needless,
                failovers_ns: vec![Some(2_000_000_000), Some(1_000_000_000), Some(3_000_000_000), None],
            },
        };
        let rows = rows(vec![run(2000, 0), run(1000, 4), run(2000, 0), run(2000, 0)]).expect("rows");
        let found: Vec<_> = rows
            .iter()
            .map(|row| (row.election_timeout_ms, row.runs, row.disturbed, row.needless, row.deaths))
            .collect();
        assert_eq!(found, [(1000, 1, 10, 4, 4), (2000, 3, 30, 0, 12)]);
        assert!((rows[1].needless_at_most - 0.095).abs() < 1e-3);
        assert_eq!((rows[0].failover_s, rows[0].failover_low_s), (Some(2.0), None));
        assert_eq!((rows[1].failover_low_s, rows[1].failover_high_s), (Some(1.0), Some(3.0)));
    }
}
