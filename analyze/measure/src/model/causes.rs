//! Judges which metrics are raised and which are normal, compared with runs that should show no difference.

use std::collections::BTreeMap;

use findings::design::{BaselineKey, Design};
use run_folder::spec::Effect;

use super::RunAnalysis;
use crate::per_run::causes::{CausesRow, Judgement, RATIO_LEAST, is_lower_bound};

/// Metrics that are judged by their values both under the fault and after it.
const LASTING: [&str; 2] = ["raft_behind_max_ms", "raft_lag_max_entries"];

/// The limits in etcd's FAQ for a healthy disk, in milliseconds. Below them, a p99 of a few calls often rises severalfold
/// without a fault, which a few baselines do not show.
const HEALTHY_DISK: [(&str, f64); 2] = [("wal_fsync_p99_ms", 10.0), ("backend_commit_p99_ms", 25.0)];

/// Judges the rows of causes of every run.
///
/// A value under the fault is compared with that before it; where the fault lasts all the time, with the geometric mean
/// of the same metric over all members of its baselines. The noise is the largest such ratio, or ratio of after to before,
/// in baselines and null faults of the cohort; for comparisons with baselines the largest baseline value divided by their
/// mean. A run is not judged by runs of its own label.
pub(super) fn judge(runs: &mut [RunAnalysis], design: &Design) {
    if runs.iter().any(|run| run.results.causes.if_requested().is_none()) {
        return;
    }
    let mut quiet: BTreeMap<(u64, &str), Quiet<'_>> = BTreeMap::new();
    for run in runs.iter().filter(|run| design.is_quiet(run.id)) {
        for row in run.results.causes.iter() {
            let known = quiet.entry((design.cohort_id(run.id), row.metric)).or_default();
            let later = [row.during, row.after].into_iter().flatten();
            let ratios = later.filter_map(|later| ratio(later, row.before?));
            known.ratios.extend(ratios.map(|ratio| (run.factors.label.as_str(), ratio)));
            if let Some(level) = row.all.filter(|_| design.is_baseline(run.id)) {
                known.levels.entry(run.factors.baseline_key()).or_default().push(level);
            }
        }
    }
    let none = Quiet::default();
    let mut judged = Vec::new();
    for run in runs.iter() {
        let rows = &run.results.causes;
        // A metric that one member lacks before the fault does not mean that the run has no `before`.
        let has_before = rows.iter().any(|row| row.before.is_some());
        let has_slow_disk = run.listed.manifest.spec.faults().any(|fault| matches!(fault.effect, Effect::Fsync { .. }));
        judged.push(Vec::from_iter(rows.iter().map(|row| {
            let quiet = quiet.get(&(design.cohort_id(run.id), row.metric)).unwrap_or(&none);
            let is_slowed = has_slow_disk && row.is_faulted == Some(true);
            let healthy = HEALTHY_DISK.iter().find(|(metric, _)| *metric == row.metric && !is_slowed);
            let least = healthy.map_or(row.least, |(_, limit_ms)| *limit_ms);
            judged_row(&CausesRow { least, ..row.clone() }, has_before, is_lower_bound(row, rows), quiet)
        })));
    }
    runs.iter_mut().zip(judged).for_each(|(run, rows)| run.results.causes = rows.into());
}

/// The values of a metric in the runs of a cohort that should show no difference.
#[derive(Default)]
struct Quiet<'a> {
    /// Labels, and ratios between the parts of a run.
    ratios: Vec<(&'a str, f64)>,
    /// Values of whole baselines, by block.
    levels: BTreeMap<BaselineKey<'a>, Vec<f64>>,
}

impl Quiet<'_> {
    fn noise(&self, label: &str) -> Option<f64> {
        self.ratios.iter().filter(|(other, _)| *other != label).map(|&(_, ratio)| ratio).reduce(f64::max)
    }

    fn level_noise(&self) -> Option<f64> {
        let ratios = self.levels.values().flat_map(|levels| {
            let mean = mean(levels);
            levels.iter().filter_map(move |&one| ratio(one, mean))
        });
        ratios.reduce(f64::max)
    }
}

fn mean(levels: &[f64]) -> f64 {
    // With a zero, the geometric mean would be 0, and every value would be raised.
    let some: Vec<f64> = levels.iter().copied().filter(|&level| level > 0.0).collect();
    if 2 * some.len() > levels.len() { stats::geometric_mean(&some).unwrap_or(0.0) } else { 0.0 }
}

fn ratio(later: f64, before: f64) -> Option<f64> {
    (before > 0.0 && later >= 0.0).then(|| later / before)
}

fn judged_row(row: &CausesRow, has_before: bool, is_bound: bool, quiet: &Quiet<'_>) -> CausesRow {
    // A member that is paused reports nothing, and its lag only shows when it continues.
    let lasting = row.after.filter(|_| LASTING.contains(&row.metric));
    let during = row.during.into_iter().chain(lasting).reduce(f64::max);
    let (compared, reference, noise) = match has_before {
        true => ("during/before", row.before, quiet.noise(&row.factors.label)),
        false => {
            let levels = quiet.levels.get(&row.factors.baseline_key());
            ("during/baseline", levels.map(|levels| mean(levels)), quiet.level_noise())
        }
    };
    let both = during.zip(reference);
    let ratio = both.and_then(|(during, reference)| ratio(during, reference));
    let judged = both.map(|(during, reference)| {
        let noise = noise.unwrap_or(0.0);
        let is_much = during - reference >= row.least;
        let is_beyond = ratio.is_none_or(|ratio| ratio >= RATIO_LEAST.max(noise) && ratio > noise);
        if is_much && is_beyond { Judgement::Raised } else { Judgement::Normal }
    });
    let judged = judged.filter(|judgement| !is_bound || *judgement == Judgement::Raised);
    CausesRow { compared, reference, ratio, noise, judged, ..row.clone() }
}
