//! Compares etcd's versions and flags under the same fault, and says which is worse.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::recovery::RecoveryTime;
use analyze_measure::table_row::table_row;
use analyze_read::load::Factors;
use findings::design::{Condition, group};
use findings::text::variants_headline;
use findings::variants::{Variant, Variants, compare_all};
use findings::{MARGIN, Quantity};
use run_folder::known_faults;
use run_folder::manifest::Role;
use run_folder::other_clients::OtherClients;

use super::variants::observe_variant;
use crate::effects::delta::first_bound;
use crate::effects::recovery::{RecoveryRow, name_lower_bounds};

table_row! {
    /// What a fault did to one version of etcd with the same flags.
    pub struct EtcdRow {
        label: String, "text", "the runs' label";
        sweep: Option<String>, "text", "id of the sweep; null if not part of a sweep";
        etcd: String, "text", "etcd version and the flags set for the run";
        runs: u64, "count", "number of repeats";
        runs_with_election: u64, "count", "runs in which the leader changed after the warm-up";
        leases: Option<u64>, "count", "total leases over all runs; null if none were used";
        leases_lost: Option<u64>, "count", "leases that expired or could not be renewed within their TTL";
        lock_lost: Option<u64>, "count",
            "number of times a client lost the lock, over all runs; null without a lock workload";
        watch_late_s: Option<f64>, "s", "longest delay of a watch event in any run; null without watchers";
        during_ops_per_s: Option<f64>, "ops/s", "throughput of a closed loop during the fault; geometric mean over runs";
        during_not_ok_share: Option<f64>, "share", "share of operations not acknowledged during the fault; pooled over runs";
        during_response_due_p50_ms: Option<f64>, "ms", "median response time during the fault; geometric mean over runs";
        during_response_due_p99_ms: Option<f64>, "ms", "p99 response time, likewise";
        during_response_due_bound_from: Option<&'static str>, "text", "p50 or p99, if from it on they are lower bounds";
        cpu_cores: Option<f64>, "cores", "CPU time per second of all members together; geometric mean over runs";
        memory_peak_mib: Option<f64>, "MiB", "largest resident memory of any member; geometric mean over runs";
        longest_gap_s: Option<RecoveryTime>, "s", "as in the table recovery";
        throughput_recovery_s: Option<RecoveryTime>, "s", "as in the table recovery";
        member_caught_up_s: Option<RecoveryTime>, "s", "as in the table recovery";
        lower_bounds: Vec<String>, "text", "which of these three columns are only lower bounds; comma-separated";
        headline: String, "text",
            "which etcd version or configuration did worse, in which metric, and with what certainty; repeated in \
             each of the compared rows";
    }
    unprinted {
        /// The faults with their targets.
        fault: String,
    }
}

/// A fault that was recorded with several variants of etcd.
#[derive(Debug, Clone)]
pub struct Experiment {
    /// One for each variant.
    pub rows: Vec<EtcdRow>,
    /// Each variant against each other one.
    pub pairs: Vec<Variants>,
    /// The bugs of etcd that can affect its runs, once for each run.
    pub known_faults: Vec<String>,
}

/// Returns each experiment that was recorded with several variants: within a sweep or, if there is none such, in different
/// sweeps.
pub fn experiments(analysis: &Analysis) -> Vec<Experiment> {
    let runs = analysis.selected().filter(|run| run.factors.role == Role::Experiment && run.factors.etcd.is_some());
    let runs: Vec<_> = runs.map(|run| (run, without_etcd(run))).collect();
    let within_sweeps = group(&runs, |(a, own), (b, other)| a.factors.sweep == b.factors.sweep && own == other);
    let experiments = within_sweeps.into_iter().filter_map(|runs| {
        let variants = group(runs.into_iter().map(|(run, _)| *run), |a, b| is_same_variant(&a.factors, &b.factors));
        let first = &variants[0][0].factors;
        let differ = variants[1..].iter().any(|runs| first.sweep.is_some() || runs[0].factors.etcd != first.etcd);
        differ.then(|| Experiment::new(&variants, analysis))
    });
    let experiments: Vec<_> = experiments.collect();
    if !experiments.is_empty() {
        return experiments;
    }
    let across_sweeps = group(&runs, |(_, own), (_, other)| own == other).into_iter().filter_map(|runs| {
        let variants = group(runs.into_iter().map(|(run, _)| *run), |a, b| a.factors.etcd == b.factors.etcd);
        (variants.len() > 1).then(|| Experiment::new(&variants, analysis))
    });
    across_sweeps.collect()
}

/// Returns a run's condition without what differs between variants of etcd: their capacity, and their members.
fn without_etcd(run: &RunAnalysis) -> Condition {
    let Condition { mut setup, faults } = Condition::clone(&run.factors.condition);
    setup.workload = run.listed.manifest.spec.as_planned().workload;
    setup.cluster.etcd = Default::default();
    setup.etcd_version.clear();
    setup.external_members.clear();
    Condition { setup, faults }
}

fn is_same_variant(a: &Factors, b: &Factors) -> bool {
    // In a sweep, two programs of one version differ only in their labels.
    a.etcd == b.etcd
        && (a.sweep.is_none() || a.label == b.label)
        && a.condition.setup.external_members == b.condition.setup.external_members
}

impl Experiment {
    fn new(groups: &[Vec<&RunAnalysis>], analysis: &Analysis) -> Self {
        let mut variants = Vec::new();
        for runs in groups {
            let factors = &runs[0].factors;
            let is_ambiguous = groups.iter().filter(|other| other[0].factors.etcd == factors.etcd).count() > 1;
            let name = if is_ambiguous {
                runs[0].experiment.within_sweep()
            } else {
                format!("etcd {}", factors.etcd.as_deref().unwrap_or("-"))
            };
            variants.push(observe_variant(name, runs, analysis));
        }
        let pairs = compare_all(&variants, 1, MARGIN);
        let headline = variants_headline(&pairs);
        let rows = groups.iter().zip(&variants).map(|(group, variant)| row(group, variant, &headline));
        let manifests = groups.iter().flatten().map(|run| &run.listed.manifest);
        let known_faults =
            manifests.flat_map(|run| known_faults::describe_for_run(&run.cluster.etcd_version, &run.spec));
        Self { rows: rows.collect(), pairs, known_faults: known_faults.collect() }
    }

    /// Returns which variant is worse.
    pub fn headline(&self) -> &str {
        &self.rows[0].headline
    }

    /// Returns what the variants' labels have in common, and the fault.
    pub fn name(&self) -> String {
        let first = &self.rows[0];
        let shared =
            self.rows.iter().map(|row| first.label.chars().zip(row.label.chars()).take_while(|(a, b)| a == b).count());
        let common: String = first.label.chars().take(shared.min().unwrap_or(0)).collect();
        // What differs is a part of its own, as in `pause_etcd3.6`.
        match common.rsplit_once('_') {
            _ if self.rows.iter().all(|row| row.label == common) => format!("{common}: {}", first.fault),
            Some((label, _)) => format!("{label}: {}", first.fault),
            None => first.fault.clone(),
        }
    }
}

fn row(runs: &[&RunAnalysis], variant: &Variant, headline: &str) -> EtcdRow {
    let faults = runs[0].listed.manifest.spec.faults().map(|fault| format!("{} on {}", fault.in_words(), fault.target));
    let recovery = runs[0].factors.fault.is_some().then(|| RecoveryRow::new(runs, Pooling::AcrossSweeps));
    let [longest_gap_s, throughput_recovery_s, member_caught_up_s] =
        recovery.map_or([None; 3], |row| [row.longest_gap_s, row.throughput_recovery_s, row.member_caught_up_s]);
    let [median, tail] = [Quantity::MEDIAN, Quantity::P99].map(|quantity| variant.level(quantity));
    let others = runs.iter().fold(OtherClients::default(), |sum, run| sum + run.results.recording.other_clients);
    let factors = &runs[0].factors;
    EtcdRow {
        label: factors.label.clone(),
        sweep: factors.sweep.clone(),
        fault: if factors.fault.is_some() { faults.collect::<Vec<_>>().join(" and ") } else { "no fault".to_owned() },
        etcd: factors.etcd.clone().unwrap_or_default(),
        runs: runs.len() as u64,
        runs_with_election: runs.iter().filter(|run| run.has_leader_change()).count() as u64,
        leases: others.leases.map(|leases| leases.count),
        leases_lost: others.leases.map(|leases| leases.lost),
        lock_lost: others.lock.map(|lock| lock.lost),
        watch_late_s: others.watches.map(|watches| watches.late_ns as f64 / 1e9),
        during_ops_per_s: value(variant, Quantity::THROUGHPUT),
        during_not_ok_share: value(variant, Quantity::FAILED),
        during_response_due_p50_ms: value(variant, Quantity::MEDIAN),
        during_response_due_p99_ms: value(variant, Quantity::P99),
        during_response_due_bound_from: first_bound([
            (Quantity::MEDIAN, median.as_ref()),
            (Quantity::P99, tail.as_ref()),
        ]),
        cpu_cores: value(variant, Quantity::CPU),
        memory_peak_mib: value(variant, Quantity::PEAK_MEMORY),
        longest_gap_s,
        throughput_recovery_s,
        member_caught_up_s,
        lower_bounds: name_lower_bounds(&[
            ("longest_gap_s", longest_gap_s),
            ("throughput_recovery_s", throughput_recovery_s),
            ("member_caught_up_s", member_caught_up_s),
        ]),
        headline: headline.to_owned(),
    }
}

fn value(variant: &Variant, quantity: Quantity) -> Option<f64> {
    Some(variant.level(quantity)?.value)
}
