//! The rows of the table: comparisons of single runs, or of the repeats of a label.

use std::collections::BTreeSet;

use analyze_measure::model::{Analysis, Pooling, ids};
use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::stack;
use analyze_measure::per_run::summary::{Group, SummaryRow};
use analyze_measure::table_row::{TableRow, table_row};
use analyze_read::numbers::counted;
use findings::design::{ExperimentName, group};
use findings::{Contrast, Estimate, Scale};
use polars::prelude::*;
use run_folder::manifest::Role;
use stats::intervals::holm;

use super::{Compared, IntervalKind, METRICS};
use crate::effects::answers::AnswerColumns;
use crate::effects::comparison::{Bounds, Repeats, is_within};

const SIGNIFICANT: f64 = 0.05;

table_row! {
    /// A comparison of a run or, with its repeats pooled, of a label.
    pub struct DeltaRow {
        run: Option<String>, "text", "run folder name; with --by run only";
        label: String, "text", "the runs' label";
        family: String, "text", "the label with the fault strength replaced by #";
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        repeat: Option<u64>, "number", "repeat number, from 1; with --by run only";
        role: Role, "text", "experiment, baseline (no fault) or control (no effect expected)";
        fault: Option<String>, "text", "injected faults, such as 'delay 20ms', joined by 'and'; null without a fault";
        fault_value: Option<f64>, "number",
            "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null if not applicable";
        etcd: Option<String>, "text", "etcd version and requested flags; null if unknown";
        group: Group;
        kind: String, "text", "operation kind, such as put";
        compared: Compared, "text",
            "phases compared: during/before, after/before or during/baseline. In a run without a fault, each phase is \
             a third of the run";
        runs: u64, "count", "number of repeats pooled; with --by label only";
        runs_ok: u64, "count",
            "repeats with successful operations, which response_* and service_* cover; with --by label only";
        leader_changes: u64, "count", "leader changes after the warm-up, over all runs";
        baselines: Option<u64>, "count",
            "number of baseline (fault-free) runs used; null when comparing phases within a run";
        interval: Option<IntervalKind>, "text", "confidence interval type, if any: between-run or within-run";
        ok: u64, "count", "acknowledged operations during (or after) the fault";
        ok_reference: Option<u64>, "count", "acknowledged operations before the fault, or in the baselines";
        ..effects: [Effect; "{metric}" in METRICS];
        ..bounds: Bounds;
        ..experiment: ExperimentName;
        ..pool: PoolColumns;
        ..answers: AnswerColumns;
    }
    unprinted {
        /// The family that it is listed with.
        section: String,
        /// Whether it covers all requests of its runs. Only such rows are tested, printed as text and plotted.
        is_total: bool,
        /// Whether its runs are open loops.
        has_fixed_rate: bool,
        /// The cohort of its runs.
        cohort: u64,
        /// See `shifted_operations`.
        shifted: u64,
    }
}

table_row! {
    /// What a row's numbers are pooled and tested over.
    pub struct PoolColumns {
        not_ok_share_min: Option<f64>, "share", "lowest not_ok_share of any repeat";
        not_ok_share_max: Option<f64>, "share", "highest not_ok_share of any repeat";
        holm_tests: Option<u64>, "count", "number of selected comparisons that Holm's correction covers; null without a test";
    }
}

table_row! {
    /// A metric under the fault and in the reference.
    #[derive(Copy, Default)]
    pub struct Effect {
        value as "{metric}": Option<f64>, "as its name says",
            "the metric during (or after) the fault; geometric mean over repeats";
        reference as "{metric}_reference": Option<f64>, "as its name says",
            "the metric before the fault, or in the baselines; geometric mean over runs";
        difference as "{metric}_difference": Option<f64>, "as its name says",
            "the metric's change from its no-fault value; mean over runs";
        difference_low as "{metric}_difference_low": Option<f64>, "as its name says",
            "lower 95 % confidence limit of the difference, if available";
        difference_high as "{metric}_difference_high": Option<f64>, "as its name says",
            "upper 95 % confidence limit of the difference";
        ratio as "{metric}_ratio": Option<f64>, "factor",
            "the metric divided by its no-fault value (geometric mean over repeats); null if zeros make it undefined, \
             or if the no-fault value is a lower bound";
        ratio_low as "{metric}_ratio_low": Option<f64>, "factor",
            "lower 95 % confidence limit of the ratio: between repeats, or within the run if there is only one";
        ratio_high as "{metric}_ratio_high": Option<f64>, "factor", "upper 95 % confidence limit of the ratio";
        noise as "{metric}_noise": Option<f64>, "factor",
            "normal variation: the largest change, up or down, seen without a real fault";
        within_noise as "{metric}_within_noise": Option<bool>, "yes/no", "whether the ratio is within normal variation";
        p as "{metric}_p": Option<f64>, "share", "two-sided p value of a t test of the ratio over the repeats";
        p_holm as "{metric}_p_holm": Option<f64>, "share",
            "p value after Holm's correction over the selected experiments of the sweep";
        significant as "{metric}_significant": Option<bool>, "yes/no",
            "whether the corrected p value is below 0.05 and the ratio exceeds normal variation. False does not mean \
             harmless: for whether it is worse, see {judged}_answer";
        estimate: Option<Estimate>;
    }
}

impl Effect {
    /// Returns the 95 % interval of the ratio.
    pub fn ratio_interval(&self) -> Option<(f64, f64)> {
        self.ratio_low.zip(self.ratio_high)
    }
}

impl DeltaRow {
    /// Returns the effect on one of [`METRICS`].
    pub fn effect(&self, metric: Metric) -> Effect {
        self.effects[METRICS.iter().position(|known| *known == metric).expect("the table has this metric")]
    }
}

/// Counts the operations that count for a phase's throughput or not, depending on exactly where it ends: two in each run, and
/// those in flight unless they are a backlog.
fn shifted_operations(repeats: &Repeats<'_>) -> u64 {
    let rows = repeats.0.iter().map(|repeat| repeat.changed);
    rows.map(|row| 2 + row.in_flight.filter(|_| row.backlog.is_none()).unwrap_or(0)).sum()
}

/// Compares each selected run, one row for each run, kind and comparison. A baseline's middle third is compared with its
/// first, and the baseline with the other ones.
pub fn by_run(analysis: &Analysis) -> Vec<DeltaRow> {
    by_repeats(analysis, Pooling::Run).concat()
}

/// Pools the selected runs by label, one row for each label, kind and comparison. Runs with a leader change have their own
/// row, and so have runs of one label with different workloads, faults or sweeps.
///
/// Ratios are null where one run has no ratio. Times are those of the runs that acknowledged something.
pub fn by_label(analysis: &Analysis) -> Vec<DeltaRow> {
    by_repeats(analysis, Pooling::Repeats).concat()
}

/// Returns the rows of each group of [`Analysis::repeats`]. They have answers if the runs were loaded for these.
pub fn by_repeats(analysis: &Analysis, pooling: Pooling) -> Vec<Vec<DeltaRow>> {
    let mut groups = without_answers(analysis, pooling);
    if analysis.runs().iter().any(|run| run.results.recording.if_requested().is_none()) {
        return groups;
    }
    let study = analysis.study();
    for (runs, rows) in analysis.repeats(pooling).iter().zip(&mut groups) {
        // A run without a fault is also compared with the other baselines, which a verdict does not do.
        let Some(row) = rows.iter_mut().find(|row| row.is_total && row.compared != Compared::AfterBefore) else {
            continue;
        };
        let findings = study.assess(&ids(runs), pooling, analysis.describe_gaps(runs, pooling).is_some()).findings;
        row.answers = AnswerColumns::new(&findings, |metric| row.effect(metric).ratio_interval());
    }
    groups
}

/// As [`by_repeats`], for callers that judge the runs themselves.
pub(crate) fn without_answers(analysis: &Analysis, pooling: Pooling) -> Vec<Vec<DeltaRow>> {
    let mut rows = Vec::new();
    for runs in analysis.repeats(pooling) {
        let mut repeats = Repeats::from_runs(analysis, &runs);
        if pooling == Pooling::Run {
            // A run lists its groups as its summary does.
            repeats.sort_by_cached_key(|repeats| {
                runs[0].summaries().position(|summary| summary.group.name == repeats.first().group.name)
            });
        }
        rows.push(repeats.iter().map(|repeats| row(repeats, pooling, analysis)).collect());
    }
    mark_significant(&mut rows);
    rows
}

/// Returns the rows of [`by_run`] as a frame.
pub fn frame_by_run(rows: &[DeltaRow]) -> PolarsResult<DataFrame> {
    with_keys(DeltaRow::frame(rows)?.drop_many(["runs", "runs_ok"]), rows)
}

/// Returns the rows of [`by_label`] as a frame.
pub fn frame_by_label(rows: &[DeltaRow]) -> PolarsResult<DataFrame> {
    with_keys(DeltaRow::frame(rows)?.drop_many(["run", "repeat"]), rows)
}

/// Inserts the keys of the rows' groups before the column `kind`. A key replaces a column with its name.
fn with_keys(mut frame: DataFrame, rows: &[DeltaRow]) -> PolarsResult<DataFrame> {
    for key in stack(rows.iter().map(|row| row.group.keys.clone()))?.unwrap_or_default().into_columns() {
        if frame.column(key.name()).is_ok() {
            frame.with_column(key)?;
        } else {
            frame.insert_column(frame.try_get_column_index("kind")?, key)?;
        }
    }
    Ok(frame)
}

/// Says how many tests the correction of these rows covers, if any were tested.
pub fn describe_correction(rows: &[DeltaRow]) -> Option<String> {
    let counts = BTreeSet::from_iter(rows.iter().filter_map(|row| row.pool.holm_tests));
    let fewest = counts.first().filter(|_| counts.len() > 1).map_or(String::new(), |fewest| format!("{fewest} to "));
    Some(format!("Holm's correction over {fewest}{}", counted(*counts.last()? as usize, "selected comparison")))
}

/// Returns the number of different groups in these rows.
pub fn group_count(rows: &[DeltaRow]) -> usize {
    rows.iter().map(|row| &row.group.name).collect::<BTreeSet<_>>().len()
}

fn row(repeats: &Repeats<'_>, pooling: Pooling, analysis: &Analysis) -> DeltaRow {
    let first = repeats.first();
    let factors = &first.run.factors;
    let references = repeats.references();
    let is_repeated = repeats.0.len() > 1 && references.len() > 1;
    let interval = if is_repeated { IntervalKind::BetweenRun } else { IntervalKind::WithinRun };
    let interval = (!first.is_among_baselines()).then_some(interval);
    let effects = METRICS.map(|metric| effect(repeats, metric, interval, analysis));
    let not_ok_shares = repeats.0.iter().filter_map(|repeat| repeat.changed.value(Metric::NotOkShare));
    DeltaRow {
        run: (pooling == Pooling::Run).then(|| first.run.name().to_owned()),
        label: factors.label.clone(),
        family: factors.family.clone(),
        section: factors.section.clone(),
        sweep: factors.sweep.clone(),
        repeat: factors.repeat.filter(|_| pooling == Pooling::Run).map(u64::from),
        role: factors.role,
        fault: factors.fault.clone(),
        fault_value: factors.value,
        etcd: factors.etcd.clone(),
        group: first.group.clone(),
        kind: first.kind().to_owned(),
        compared: first.compared,
        runs: repeats.0.len() as u64,
        runs_ok: repeats.0.iter().filter(|repeat| repeat.changed.ok > 0).count() as u64,
        leader_changes: repeats.leader_changes(),
        baselines: repeats.baselines(),
        interval: interval
            .filter(|_| effects.iter().any(|effect| effect.difference_low.or(effect.ratio_low).is_some())),
        ok: repeats.0.iter().map(|repeat| repeat.changed.ok).sum(),
        ok_reference: references.iter().map(|row| row.ok).reduce(|a, b| a + b),
        effects,
        bounds: Bounds::new(repeats),
        experiment: first.run.experiment.clone(),
        pool: PoolColumns {
            not_ok_share_min: not_ok_shares.clone().reduce(f64::min),
            not_ok_share_max: not_ok_shares.reduce(f64::max),
            holm_tests: None,
        },
        answers: AnswerColumns::default(),
        is_total: first.is_total(),
        has_fixed_rate: first.run.is_open_loop(),
        cohort: analysis.design().cohort_id(first.run.id),
        shifted: shifted_operations(repeats),
    }
}

fn effect(repeats: &Repeats<'_>, metric: Metric, interval: Option<IntervalKind>, analysis: &Analysis) -> Effect {
    // A run that acknowledged nothing has no times, and does not contribute to them.
    let measured = repeats.filter(|repeat| !metric.is_latency() || repeat.ratio(metric).is_some());
    let contrasts = [Scale::Linear, Scale::Logarithm].map(|scale| measured.contrast(metric, scale));
    let difference = contrasts[0].as_ref().map(|contrast| contrast.difference);
    let [linear, logarithm] =
        contrasts.map(|contrast| contrast.filter(|contrast| IntervalKind::from_contrast(contrast) == interval));
    let is_at_least = repeats.is_lower_bound(metric);
    let estimate = measured.estimate(metric);
    let (difference_low, difference_high) =
        linear.as_ref().and_then(Contrast::interval).filter(|_| !is_at_least).unzip();
    let (ratio_low, ratio_high) = estimate.filter(|_| logarithm.is_some()).and_then(Estimate::closed_interval).unzip();
    let ratio = estimate.map(|estimate| estimate.value);
    let noise = repeats.first().noise(analysis, metric);
    let changed: Vec<&SummaryRow> = repeats.0.iter().map(|repeat| repeat.changed).collect();
    Effect {
        value: metric.pool(&changed),
        reference: match metric {
            _ if repeats.share_references() => repeats.first().reference(metric),
            Metric::NotOkShare => metric.pool(&repeats.references()),
            _ => measured.reference(metric),
        },
        difference,
        difference_low,
        difference_high,
        ratio,
        ratio_low,
        ratio_high,
        estimate,
        noise,
        within_noise: is_within(estimate, noise),
        // A value of 0 has no logarithm, so the differences are tested.
        p: logarithm.or(linear).and_then(|contrast| contrast.test()).map(|test| test.p),
        p_holm: None,
        significant: None,
    }
}

/// Corrects the p values of each metric. The tests of a sweep are one family; outside of sweeps, those of a cohort.
fn mark_significant(groups: &mut [Vec<DeltaRow>]) {
    let tested = groups.iter_mut().flatten().filter(|row| row.role == Role::Experiment && row.is_total);
    for mut family in group(tested, |a, b| a.sweep == b.sweep && (a.sweep.is_some() || a.cohort == b.cohort)) {
        let with_test =
            Vec::from_iter(family.iter_mut().filter(|row| row.effects.iter().any(|effect| effect.p.is_some())));
        let tests = with_test.len() as u64;
        with_test.into_iter().for_each(|row| row.pool.holm_tests = Some(tests));
        for (index, metric) in METRICS.into_iter().enumerate() {
            let p: Vec<Option<f64>> = family.iter().map(|row| row.effects[index].p).collect();
            for (row, p) in family.iter_mut().zip(holm(&p)) {
                let shifted_share = row.shifted as f64 / row.ok.max(row.ok_reference.unwrap_or(0)) as f64;
                let floor = if metric == Metric::Throughput {
                    findings::NOISE_FLOOR_MIN.max(1.0 / (1.0 - shifted_share.min(0.5)))
                } else {
                    findings::NOISE_FLOOR_MIN
                };
                let effect = &mut row.effects[index];
                let is_noise = effect.estimate.is_some()
                    && is_within(effect.estimate, Some(floor.max(effect.noise.unwrap_or(1.0)))) != Some(false);
                effect.p_holm = p;
                effect.significant = Some(p.is_some_and(|p| p < SIGNIFICANT) && !is_noise);
            }
        }
    }
}
