//! Turns the findings of each row into columns.

use analyze_measure::model::Pooling;
use analyze_measure::per_run::stack;
use analyze_measure::table_row::{Cells, Documented, TableRow, table_row};
use findings::text::remark;
use findings::{Answer, Doubt, Finding, Level, Quantity};
use polars::prelude::*;

use super::{DeltaRow, Effect};
use crate::effects::repeats;

table_row! {
    /// A metric under the fault and in the reference. A share has no `{ratio}` columns.
    struct EffectColumns {
        value as "{metric}": Option<f64>, "as its name says",
            "the metric during the fault, or in all of a baseline; geometric mean over repeats. A share is pooled";
        reference as "{metric}_reference": Option<f64>, "as its name says",
            "the metric before the fault, or in the baselines";
        ratio as "{ratio}_ratio": Option<f64>, "factor",
            "the metric divided by its reference; null if that is 0 or a lower bound";
        ratio_low as "{ratio}_ratio_low": Option<f64>, "factor",
            "lower end of the ratio's 95 % interval, which is extended to 1 until a change is certain. With the remark \
             \"range of runs\", the lowest ratio of a run";
        ratio_high as "{ratio}_ratio_high": Option<f64>, "factor", "upper end of that interval";
        answer as "{metric}_answer": Answer, "text",
            "the verdict's answer: worse, better, unchanged or cannot tell; for throughput at a fixed rate: worse, fell \
             short or kept up";
        reason as "{metric}_reason": Option<Doubt>, "text", "why the answer is \"cannot tell\"";
        remark as "{metric}_remark": Option<String>, "text",
            "in a word or two, what the answer rests on if its interval does not show that";
        after as "{metric}_after": Option<f64>, "as its name says", "the metric after the fault";
        #[wide] noise as "{ratio}_noise": Option<f64>, "factor",
            "normal variation: the largest change, up or down, seen without a real fault";
    }
}

table_row! {
    /// Which percentiles are lower bounds.
    struct BoundColumns {
        response_due_bound_from: Option<&'static str>, "text",
            "lowest percentile of the row, such as p99, that falls among failed operations in some run; otherwise null. \
             From it on, values and ratios are lower bounds, and have no interval";
        response_due_reference_bound_from: Option<&'static str>, "text", "the same for the reference";
        response_due_after_bound_from: Option<&'static str>, "text", "the same for the time after the fault";
    }
}

impl EffectColumns {
    fn new(Effect { during, after, .. }: &Effect) -> Self {
        let (ratio_low, ratio_high) = during.ratio_interval().unzip();
        Self {
            value: during.level.as_ref().map(|level| level.value),
            reference: during.reference.as_ref().map(|level| level.value),
            ratio: during.known_ratio().map(|ratio| ratio.value),
            ratio_low,
            ratio_high,
            answer: during.answer,
            reason: during.answer.doubt(),
            remark: remark(during),
            after: after.as_ref().and_then(|after| after.level.as_ref()).map(|level| level.value),
            noise: during.noise,
        }
    }
}

impl BoundColumns {
    fn new(row: &DeltaRow) -> Self {
        let find = |level: fn(&Effect) -> Option<&Level>| {
            first_bound(row.effects.iter().map(|effect| (effect.metric, level(effect))))
        };
        Self {
            response_due_bound_from: find(|effect| effect.during.level.as_ref()),
            response_due_reference_bound_from: find(|effect| effect.during.reference.as_ref()),
            response_due_after_bound_from: find(|effect| effect.after.as_ref().and_then(level)),
        }
    }
}

fn level(finding: &Finding) -> Option<&Level> {
    finding.level.as_ref()
}

/// Names the lowest statistic among these latencies that is a lower bound.
pub(crate) fn first_bound<'a>(levels: impl IntoIterator<Item = (Quantity, Option<&'a Level>)>) -> Option<&'static str> {
    let bounds = levels.into_iter().filter(|(_, level)| level.is_some_and(Level::is_lower_bound));
    let bounds: Vec<Quantity> = bounds.map(|(metric, _)| metric).collect();
    Quantity::RESPONSE_TIMES.into_iter().find(|statistic| bounds.contains(statistic)).map(Quantity::short_name)
}

/// Describes the columns of [`frame`].
pub fn describe() -> Vec<Documented> {
    [DeltaRow::describe(), EffectColumns::describe(), BoundColumns::describe()].concat()
}

/// Returns rows as a frame, with the keys of their groups before the column `kind`. A key replaces a column with its name.
pub fn frame(rows: &[DeltaRow], pooling: Pooling, metrics: &[Quantity]) -> PolarsResult<DataFrame> {
    let mut frame = repeats::frame(rows, pooling)?;
    for key in stack(rows.iter().map(|row| row.group.keys.clone()))?.unwrap_or_default().into_columns() {
        if frame.column(key.name()).is_ok() {
            frame.with_column(key)?;
        } else {
            frame.insert_column(frame.try_get_column_index("kind")?, key)?;
        }
    }
    for &metric in metrics {
        let effects: Vec<_> = rows.iter().map(|row| EffectColumns::new(row.effect(metric))).collect();
        for column in EffectColumns::frame(&effects)?.into_columns() {
            if metric.is_ratio() || !column.name().contains("{ratio}") {
                let name = column.name().replace("{metric}", &metric.column()).replace("{ratio}", &metric.column());
                frame.with_column(column.with_name(name.into()))?;
            }
        }
    }
    frame.hstack(BoundColumns::frame(&rows.iter().map(BoundColumns::new).collect::<Vec<_>>())?.columns())
}
