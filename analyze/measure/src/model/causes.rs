//! Judges each run's sampled metrics against the baselines and controls of its cohort, by the rule of [`findings::sampled`].

use std::collections::BTreeMap;

use findings::design::{Design, RatioTo};
use findings::sampled::{QuietValues, SampledValues};
use run_folder::spec::Effect;

use super::RunAnalysis;
use crate::per_run::causes::{CausesRow, Judgement, is_lower_bound};

/// Metrics that are judged by their values both under the fault and after it.
const LASTING: [&str; 2] = ["raft_behind_max_ms", "raft_lag_max_entries"];

/// The smallest rise that counts on a disk without a fault, in milliseconds. The p99 of its few calls often rises severalfold
/// by chance, so the rise must be as large as the p99 that etcd's FAQ allows a healthy disk.
const HEALTHY_DISK: [(&str, f64); 2] = [("wal_fsync_p99_ms", 10.0), ("backend_commit_p99_ms", 25.0)];

/// The values of baselines and controls, by cohort and metric.
type QuietByMetric<'a> = BTreeMap<(u64, &'a str), QuietValues<'a>>;

/// Judges the rows of every run. Does nothing for commands that did not request these rows.
pub(super) fn judge(runs: &mut [RunAnalysis], design: &Design) {
    if runs.iter().any(|run| run.results.causes.if_requested().is_none()) {
        return;
    }
    let mut quiet = QuietByMetric::new();
    for run in runs.iter().filter(|run| design.is_quiet(run.id)) {
        for row in run.results.causes.iter() {
            let known = quiet.entry((design.cohort_id(run.id), row.metric)).or_default();
            known.add(&run.factors, &sampled_values(run, row), design.is_baseline(run.id));
        }
    }
    let judged: Vec<_> = runs.iter().map(|run| judge_run(run, design.cohort_id(run.id), &quiet)).collect();
    for (run, rows) in runs.iter_mut().zip(judged) {
        run.results.causes = rows.into();
    }
}

fn judge_run<'a>(run: &'a RunAnalysis, cohort: u64, quiet: &QuietByMetric<'a>) -> Vec<CausesRow> {
    // A metric that one member lacks before the fault does not mean that the run has no such time.
    let has_before = run.results.causes.iter().any(|row| row.before.is_some());
    let compared = if has_before { RatioTo::Before } else { RatioTo::Baselines };
    let no_values = QuietValues::default();
    let rows = run.results.causes.iter().map(|row| {
        let values = sampled_values(run, row);
        let finding = quiet.get(&(cohort, row.metric)).unwrap_or(&no_values).judge(&run.factors, &values, compared);
        CausesRow {
            // The column `least` shows the threshold that was used, which may differ from the metric's usual one.
            least: values.increase_min,
            compared: compared.as_str(),
            reference: finding.reference,
            ratio: finding.ratio,
            noise: finding.noise,
            judged: finding.is_raised.map(|is_raised| if is_raised { Judgement::Raised } else { Judgement::Normal }),
            ..row.clone()
        }
    });
    rows.collect()
}

/// Returns the values of one of the run's rows.
pub(super) fn sampled_values(run: &RunAnalysis, row: &CausesRow) -> SampledValues {
    let has_slow_disk = run.listed.manifest.spec.faults().any(|fault| matches!(fault.effect, Effect::Fsync { .. }));
    // On the disk that the fault slowed down, a rise is expected, and so a small one counts too.
    let is_slowed = has_slow_disk && row.is_faulted == Some(true);
    let healthy = HEALTHY_DISK.iter().find(|(metric, _)| *metric == row.metric && !is_slowed);
    SampledValues {
        before: row.before,
        during: row.during,
        after: row.after,
        all: row.all,
        increase_min: healthy.map_or(row.least, |(_, limit_ms)| *limit_ms),
        is_lasting: LASTING.contains(&row.metric),
        is_lower_bound: is_lower_bound(row, &run.results.causes),
    }
}
