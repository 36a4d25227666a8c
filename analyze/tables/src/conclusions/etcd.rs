//! Compares etcd's versions and flags under the same fault.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::recovery::RecoveryTime;
use analyze_measure::table_row::table_row;
use analyze_read::load::Factors;
use findings::design::{Condition, group};
use findings::text::summary::{Section, Summary};
use findings::variants::{Variant, count_pairs};
use findings::{MARGIN, Quantity};
use run_folder::known_faults;
use run_folder::manifest::Role;
use run_folder::other_clients::OtherClients;

use super::finding_rows::{self, FindingRow};
use super::variant_rows::append_from_table;
use super::variants::{judge_variant, observe_variant};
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
            "the quantities in which the variants differ, with their values and how certain that is; repeated in each \
             of the compared rows";
    }
}

/// Each fault that was recorded with several variants of etcd.
#[derive(Debug, Clone)]
pub struct Comparison {
    /// A section for each fault.
    pub summary: Summary,
    /// The variants of each fault.
    pub rows: Vec<Vec<EtcdRow>>,
    variants: Vec<Vec<Variant>>,
    /// The bugs of etcd that can affect the runs, once for each run.
    pub known_faults: Vec<String>,
}

/// The runs of each variant of one experiment.
type Groups<'a> = Vec<Vec<&'a RunAnalysis>>;

/// Returns each experiment that was recorded with several variants: within a sweep or, if there is none such, in different
/// sweeps.
fn find_experiments(analysis: &Analysis) -> Vec<Groups<'_>> {
    let runs = analysis.selected().filter(|run| run.factors.role == Role::Experiment && run.factors.etcd.is_some());
    let runs: Vec<_> = runs.map(|run| (run, without_etcd(run))).collect();
    let within_sweeps = group(&runs, |(a, own), (b, other)| a.factors.sweep == b.factors.sweep && own == other);
    let experiments = within_sweeps.into_iter().filter_map(|runs| {
        let variants = group(runs.into_iter().map(|(run, _)| *run), |a, b| is_same_variant(&a.factors, &b.factors));
        let first = &variants[0][0].factors;
        let differ = variants[1..].iter().any(|runs| first.sweep.is_some() || runs[0].factors.etcd != first.etcd);
        differ.then_some(variants)
    });
    let experiments: Vec<_> = experiments.collect();
    if !experiments.is_empty() {
        return experiments;
    }
    let across_sweeps = group(&runs, |(_, own), (_, other)| own == other).into_iter().filter_map(|runs| {
        let variants = group(runs.into_iter().map(|(run, _)| *run), |a, b| a.factors.etcd == b.factors.etcd);
        (variants.len() > 1).then_some(variants)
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

impl Comparison {
    /// Compares the selected runs; `None` unless a fault was recorded with several variants.
    pub fn new(analysis: &Analysis) -> Option<Self> {
        let experiments = find_experiments(analysis);
        if experiments.is_empty() {
            return None;
        }
        let mut tables = Vec::new();
        let mut variants: Vec<Vec<Variant>> = Vec::new();
        for groups in &experiments {
            let headings = groups.iter().map(|runs| name_variant(runs[0], groups, ""));
            tables.push(groups.iter().zip(headings).map(|(runs, name)| judge_variant(name, runs, analysis)).collect());
            let observed =
                groups.iter().map(|runs| observe_variant(name_variant(runs[0], groups, "etcd "), runs, analysis));
            variants.push(observed.collect());
        }
        let summary = Summary::from_variants("etcd", &tables, MARGIN);
        let sections = experiments.iter().zip(&variants).zip(&summary.sections);
        let rows = sections.map(|((groups, variants), section)| rows(groups, variants, section)).collect();
        let manifests = experiments.iter().flatten().flatten().map(|run| &run.listed.manifest);
        let known_faults =
            manifests.flat_map(|run| known_faults::describe_for_run(&run.cluster.etcd_version, &run.spec)).collect();
        Some(Self { summary, rows, variants, known_faults })
    }

    /// Returns the findings of each variant against each other one.
    pub fn finding_rows(&self) -> Vec<FindingRow> {
        let mut all = Vec::new();
        for (variants, section) in self.variants.iter().zip(&self.summary.sections) {
            let tests = self.variants.len() * count_pairs(variants.len());
            for (column, variant) in variants.iter().enumerate() {
                for (other_column, other) in variants.iter().enumerate().filter(|(other, _)| *other != column) {
                    let pair = variant.compare(other, tests, MARGIN);
                    let mut rows = finding_rows::variant_rows(&pair, variants[0].sweep.as_deref());
                    append_from_table(&mut rows, section, [column, other_column]);
                    all.extend(rows);
                }
            }
        }
        all
    }
}

/// Names a variant by its version and flags, after a `prefix`, or by its label if another variant has the same ones.
fn name_variant(run: &RunAnalysis, groups: &Groups<'_>, prefix: &str) -> String {
    if groups.iter().filter(|other| other[0].factors.etcd == run.factors.etcd).count() > 1 {
        run.experiment.within_sweep()
    } else {
        format!("{prefix}{}", run.factors.etcd.as_deref().unwrap_or("-"))
    }
}

fn rows(groups: &Groups<'_>, variants: &[Variant], section: &Section) -> Vec<EtcdRow> {
    let names: Vec<_> = variants.iter().map(|variant| variant.name.clone()).collect();
    let headline = section.list_differences(&names);
    groups.iter().zip(variants).map(|(runs, variant)| row(runs, variant, &headline)).collect()
}

fn row(runs: &[&RunAnalysis], variant: &Variant, headline: &str) -> EtcdRow {
    let recovery = runs[0].factors.fault.is_some().then(|| RecoveryRow::new(runs, Pooling::AcrossSweeps));
    let [longest_gap_s, throughput_recovery_s, member_caught_up_s] =
        recovery.map_or([None; 3], |row| [row.longest_gap_s, row.throughput_recovery_s, row.member_caught_up_s]);
    let [median, tail] = [Quantity::MEDIAN, Quantity::P99].map(|quantity| variant.level(quantity));
    let others = runs.iter().fold(OtherClients::default(), |sum, run| sum + run.results.recording.other_clients);
    let factors = &runs[0].factors;
    EtcdRow {
        label: factors.label.clone(),
        sweep: factors.sweep.clone(),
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
