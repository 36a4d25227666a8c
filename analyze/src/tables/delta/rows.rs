//! The rows of the table: comparisons of single runs, or of the repeats of a label.

use std::collections::BTreeSet;

use polars::prelude::*;
use run_folder::manifest::Role;

use super::estimate::{IntervalKind, estimates};
use super::noise::{Noise, is_within};
use super::{Compared, Comparison, Group, Level, METRICS, Measured, NOT_OK_SHARE, comparisons, is_time, main_kind_of};
use super::{is_at_least, is_supported};
use crate::load::reading_order;
use crate::tables::group_by::{group_items, keys};
use crate::tables::stack;
use crate::tables::table_row::{Cells, TableRow, table_row};
use stats::intervals::holm;

const SIGNIFICANT: f64 = 0.05;

table_row! {
    /// A comparison of a run or, with its repeats pooled, of a label.
    pub struct DeltaRow {
        run: Option<String>, "text", "name of the run folder; with --by run only";
        label: String, "text", "the runs' label";
        family: String, "text", "the label with the fault's value replaced by #";
        sweep: Option<String>, "text", "id of the sweep; null outside of one";
        repeat: Option<u64>, "number", "number of the repeat, from 1; with --by run only";
        role: Role, "text", "experiment, baseline or control";
        fault: Option<String>, "text",
            "what was done, as in delay 20ms or delay 20ms (ramp:5s) and pause; null without a fault";
        fault_value: Option<f64>, "number",
            "the fault's size: ms of delay and fsync, Mbit/s of rate, percent of the others; null of kinds without one";
        etcd: Option<String>, "text", "etcd's version, and the flags that the run asked for; null where it is not known";
        group: Group;
        kind: String, "text", "kind of operation, as in summary";
        compared: Compared, "text",
            "during/before, after/before or during/baseline; a baseline's are between its thirds and against the others";
        runs: u64, "count", "repeats that are pooled; with --by label only";
        runs_ok: u64, "count",
            "repeats in which something was acknowledged, of which the times are; with --by label only";
        leader_changes: u64, "count", "changes of leader after time 0, over all runs of the row";
        baselines: Option<u64>, "count",
            "runs that it is compared with; null where a run is compared with itself";
        interval: Option<IntervalKind>, "text",
            "what the intervals of the row are: between-run, within-run, or null where there are none";
        ok: u64, "count", "acknowledged operations under (or after) the fault";
        ok_reference: Option<u64>, "count", "acknowledged operations in what it is compared with";
        ..effects: [Effect; "{metric}" in METRICS];
    }
}

table_row! {
    /// A metric under the fault and in the reference.
    #[derive(Copy, Default)]
    pub struct Effect {
        value as "{metric}": Option<f64>, "as its name says",
            "the value under (or after) the fault; of repeats the geometric mean";
        reference as "{metric}_reference": Option<f64>, "as its name says",
            "what it is compared with; of several the geometric mean";
        difference as "{metric}_difference": Option<f64>, "as its name says",
            "value less reference; of several the mean";
        difference_low as "{metric}_difference_low": Option<f64>, "as its name says",
            "lower end of its 95 % interval; null where there is none";
        difference_high as "{metric}_difference_high": Option<f64>, "as its name says", "upper end";
        ratio as "{metric}_ratio": Option<f64>, "factor",
            "value by reference; of repeats the geometric mean; null where the reference, or the value of some repeats only, is 0";
        ratio_low as "{metric}_ratio_low": Option<f64>, "factor",
            "lower end of its 95 % interval: over repeats or, with one run, within it";
        ratio_high as "{metric}_ratio_high": Option<f64>, "factor", "upper end";
        noise as "{metric}_noise": Option<f64>, "factor",
            "noise floor: the largest ratio, or its inverse, of runs that should show none";
        within_noise as "{metric}_within_noise": Option<bool>, "yes/no",
            "whether the ratio is no further from 1 than the noise floor";
        p as "{metric}_p": Option<f64>, "share", "two-sided p value of the t test behind a between-run interval";
        p_holm as "{metric}_p_holm": Option<f64>, "share", "the same by Holm's correction over the sweep's experiments";
        significant as "{metric}_significant": Option<bool>, "yes/no",
            "whether that is below 0.05 and the ratio outside of the noise floor";
    }
}

/// [`with_keys`] adds the columns, because their names and types vary.
impl Cells for Group {
    fn columns<'a>(_: &str, _: impl Iterator<Item = &'a Self> + Clone) -> Vec<Column> {
        Vec::new()
    }
}

impl Effect {
    /// Returns the 95 % interval of the ratio.
    pub fn ratio_interval(&self) -> Option<(f64, f64)> {
        self.ratio_low.zip(self.ratio_high)
    }

    /// Returns the 95 % interval of the difference.
    pub fn difference_interval(&self) -> Option<(f64, f64)> {
        self.difference_low.zip(self.difference_high)
    }
}

impl DeltaRow {
    /// Returns the effect on one of [`METRICS`]; empty for other names.
    pub fn effect(&self, metric: &str) -> Effect {
        METRICS.iter().position(|known| *known == metric).map(|at| self.effects[at]).unwrap_or_default()
    }

    /// Whether the ratio of a metric is only a lower bound, see [`is_at_least`].
    pub fn is_at_least(&self, metric: &str) -> bool {
        let not_ok = self.effect(NOT_OK_SHARE);
        is_at_least(metric, not_ok.value, not_ok.reference)
    }

    /// Whether enough operations support the ratio of a metric, see [`is_supported`].
    pub fn is_supported(&self, metric: &str) -> bool {
        let references = self.baselines.unwrap_or(self.runs);
        is_supported(metric, self.ok, self.runs)
            && self.ok_reference.is_none_or(|ok| is_supported(metric, ok, references))
    }
}

/// Compares each shown run, one row for each run, kind and comparison. A baseline's middle third is compared with its
/// first, and the baseline with the other ones.
pub fn by_run(runs: &[Measured]) -> PolarsResult<Vec<DeltaRow>> {
    let all = comparisons(runs)?;
    let noise = Noise::of(&all);
    let shown = all.iter().filter(|row| row.run.is_shown);
    let of_run = |row: &Comparison<'_>| {
        let repeat = row.run.factors.repeat.map(u64::from);
        DeltaRow { run: Some(row.run.run.clone()), repeat, ..pooled(&[row], &noise) }
    };
    Ok(judged(shown.map(of_run).collect()))
}

/// Pools the shown runs by label, one row for each label, kind and comparison. Runs with a leader change have their own
/// row, and so have runs of one label with different workloads, faults or sweeps.
///
/// Ratios are null where one run has no ratio, or where some but not all ratios are 0: a geometric mean with a zero
/// would be 0, although only one run lost everything. Times are those of the runs that acknowledged something.
pub fn by_label(runs: &[Measured]) -> PolarsResult<Vec<DeltaRow>> {
    let all = comparisons(runs)?;
    let noise = Noise::of(&all);
    let mut groups = repeats(&all.iter().filter(|row| row.run.is_shown).collect::<Vec<_>>())?;
    groups.iter_mut().for_each(|group| leave_out_without_baseline(group, |row| row.reference.is_some()));
    // Comparisons are in order of runs; this table is ordered by label and kind.
    groups.sort_by(|a, b| {
        let (a, b) = (a[0], b[0]);
        (a.run.factors.reading_order(&b.run.factors))
            .then_with(|| (a.run.leader_changes > 0).cmp(&(b.run.leader_changes > 0)))
            .then_with(|| reading_order(&a.run.group.name, &b.run.group.name))
            .then_with(|| (&a.kind, a.compared).cmp(&(&b.kind, b.compared)))
    });
    Ok(judged(groups.iter().map(|group| pooled(group, &noise)).collect()))
}

/// Leaves out repeats without a baseline where others have some: in a sweep in parts, the leader may have changed in all
/// baselines of a repeat.
pub(in crate::tables) fn leave_out_without_baseline<T>(repeats: &mut Vec<T>, is_compared: impl Fn(&T) -> bool) {
    if repeats.iter().any(&is_compared) {
        repeats.retain(is_compared);
    }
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

/// Returns the number of different groups in these rows.
pub fn group_count(rows: &[DeltaRow]) -> usize {
    rows.iter().map(|row| &row.group.name).collect::<BTreeSet<_>>().len()
}

/// Groups the comparisons that are repeats of each other.
fn repeats<'a, 'b>(rows: &[&'a Comparison<'b>]) -> PolarsResult<Vec<Vec<&'a Comparison<'b>>>> {
    let keys = keys!(rows, |row| {
        "condition" => row.run.factors.condition.as_str(),
        "leader_changed" => row.run.leader_changes > 0,
        "group" => row.run.group.name.as_str(),
        "kind" => row.kind.1.as_str(),
        "compared" => row.compared.as_str(),
    })?;
    group_items(rows, &keys)
}

/// Returns the row of these repeats, which [`judged`] completes.
fn pooled(group: &[&Comparison<'_>], noise: &Noise<'_>) -> DeltaRow {
    let references: Option<Vec<Level>> = group.iter().map(|row| row.reference).collect();
    let (interval, estimates) = estimates(group);
    // Times are compared only with the references of runs that have times.
    let references = references.map(|mut references| {
        for (reference, row) in references.iter_mut().zip(group) {
            let is_unknown = |metric: &usize| is_time(*metric) && row.ratios[*metric].is_none();
            (0..METRICS.len()).filter(is_unknown).for_each(|metric| reference.values[metric] = None);
        }
        references
    });
    let as_one = |levels: Vec<Level>| match levels[..] {
        [one] => one,
        _ => Level::pooled(&levels),
    };
    let first = group[0];
    let changed = as_one(group.iter().map(|row| row.changed).collect());
    let reference = if first.shares_references() { first.reference } else { references.map(as_one) };
    let baselines: Option<usize> = match first.shares_references() {
        true => first.baselines,
        false => group.iter().map(|row| row.baselines).sum(),
    };
    let noise = noise.for_run(first);
    let factors = &first.run.factors;
    DeltaRow {
        run: None,
        label: factors.label.clone(),
        family: factors.family.clone(),
        sweep: factors.sweep.clone(),
        repeat: None,
        role: factors.role,
        fault: factors.fault.clone(),
        fault_value: factors.value,
        etcd: factors.etcd.clone(),
        group: first.run.group.clone(),
        kind: first.kind.1.clone(),
        compared: first.compared,
        runs: group.len() as u64,
        runs_ok: group.iter().filter(|row| row.changed.ok > 0).count() as u64,
        leader_changes: group.iter().map(|row| row.run.leader_changes as u64).sum(),
        baselines: baselines.map(|baselines| baselines as u64),
        interval,
        ok: changed.ok,
        ok_reference: reference.map(|reference| reference.ok),
        effects: std::array::from_fn(|metric| Effect {
            value: changed.values[metric],
            reference: reference.and_then(|reference| reference.values[metric]),
            noise: noise[metric],
            within_noise: is_within(estimates[metric].ratio, noise[metric]),
            ..estimates[metric]
        }),
    }
}

/// Corrects the p values of each metric and sweep, and decides which effects are significant: of experiments and the
/// main kind of operation only.
fn judged(mut rows: Vec<DeltaRow>) -> Vec<DeltaRow> {
    let main = main_kind_of(rows.iter().map(|row| row.kind.as_str())).to_owned();
    for sweep in rows.iter().map(|row| row.sweep.clone()).collect::<BTreeSet<_>>() {
        let is_tested = |row: &&mut DeltaRow| row.role == Role::Experiment && row.kind == main && row.sweep == sweep;
        let mut tested: Vec<&mut DeltaRow> = rows.iter_mut().filter(is_tested).collect();
        for metric in 0..METRICS.len() {
            let p: Vec<Option<f64>> = tested.iter().map(|row| row.effects[metric].p).collect();
            for (row, p) in tested.iter_mut().zip(holm(&p)) {
                let effect = &mut row.effects[metric];
                effect.p_holm = p;
                effect.significant = Some(p.is_some_and(|p| p < SIGNIFICANT) && effect.within_noise != Some(true));
            }
        }
    }
    rows
}
