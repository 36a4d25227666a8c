//! The columns of a verdict that repeat numbers of `delta` and `recovery`.

use analyze_measure::per_run::metric::Metric;
use analyze_measure::per_run::recovery::Pooled;
use analyze_measure::table_row::{self, Documented, documented};
use findings::NOISE_FLOOR_MIN;
use polars::prelude::Column;

use crate::effects::delta::{DeltaRow, Effect};

/// An effect, with the columns that a verdict has of it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct EffectColumns(pub(super) Effect);

/// Whether a ratio exceeds the variation between runs without a fault. Without a noise floor, an interval decides that
/// excludes the smallest possible one; `None` where that is not known.
pub(super) fn is_beyond_noise(effect: Effect) -> Option<bool> {
    let is_clear =
        effect.ratio_interval().is_some_and(|(low, high)| low > NOISE_FLOOR_MIN || high < 1.0 / NOISE_FLOOR_MIN);
    effect.within_noise.map(|is_within| !is_within).or(is_clear.then_some(true))
}

impl table_row::Cells for EffectColumns {
    fn describe() -> Vec<Documented> {
        EFFECT_COLUMNS.to_vec()
    }

    fn columns(name: &str, effects: &[&Self]) -> Vec<Column> {
        let number = |end: &str, of: fn(&Self) -> Option<f64>| {
            Column::new(format!("{name}_{end}").into(), effects.iter().copied().map(of).collect::<Vec<_>>())
        };
        let flag = |end: &str, of: fn(&Self) -> Option<bool>| {
            Column::new(format!("{name}_{end}").into(), effects.iter().copied().map(of).collect::<Vec<_>>())
        };
        vec![
            number("ratio", |effect| effect.0.ratio),
            number("ratio_low", |effect| effect.0.ratio_low),
            number("ratio_high", |effect| effect.0.ratio_high),
            flag("within_noise", |effect| effect.0.within_noise),
            flag("significant", |effect| effect.0.significant),
            flag("is_at_least", |effect| Some(effect.0.estimate?.is_lower_bound)),
        ]
    }
}

/// A recovery, with the four columns that a verdict has of it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct RecoveryColumns(pub(super) Option<Pooled>);

impl table_row::Cells for RecoveryColumns {
    fn describe() -> Vec<Documented> {
        TIME_COLUMNS.to_vec()
    }

    fn columns(name: &str, times: &[&Self]) -> Vec<Column> {
        let number = |name: String, of: fn(&Pooled) -> Option<f64>| {
            Column::new(name.into(), times.iter().map(|time| of(time.0.as_ref()?)).collect::<Vec<_>>())
        };
        let count = |name: String, of: fn(&Pooled) -> u64| {
            Column::new(name.into(), times.iter().map(|time| time.0.as_ref().map(of)).collect::<Vec<_>>())
        };
        vec![
            number(format!("{name}_s"), Pooled::s),
            number(format!("{name}_lower_bound_s"), Pooled::bound_s),
            count(name.replace("recovery", "recovered"), |time| time.seen),
            count(format!("{name}_runs"), |time| time.runs),
        ]
    }
}

const EFFECT_COLUMNS: &[Documented] = documented! {
    "{effect}_ratio", "factor",
        "throughput or latency during the fault, divided by its value before the fault or in baseline runs; null for \
         p99 if there are too few operations";
    "{effect}_ratio_low", "factor",
        "lower bound of the 95 % interval of the throughput or latency ratio (with fault / without)";
    "{effect}_ratio_high", "factor",
        "upper bound of the 95 % interval of the throughput or latency ratio (with fault / without)";
    "{effect}_within_noise", "yes/no",
        "whether the change in throughput or latency is within normal variation";
    "{effect}_significant", "yes/no",
        "whether the change in throughput or latency is statistically significant, as in `analyze delta`; null if not \
         tested. For whether it is worse, see {judged}_answer";
    "{effect}_is_at_least", "yes/no",
        "whether the ratio is a lower bound. Latencies cover all operations, as response_due_* of `analyze delta`";
};

/// The columns of a recovery; those of latencies have their name before it.
const TIME_COLUMNS: &[Documented] = documented! {
    "recovery_s", "s",
        "time from the end of the fault until throughput recovered, as in `analyze recovery`; null if the fault did \
         not end or no recovery was observed";
    "recovery_lower_bound_s", "s", "lower bound on the time for throughput to recover, if no recovery was observed";
    "recovered", "count", "runs in which throughput recovered";
    "recovery_runs", "count", "runs in which throughput recovery could be evaluated";
    "{latency}_recovery_s", "s",
        "time from the end of the fault until the latency recovered; null if the fault did not end or no recovery was \
         observed";
    "{latency}_recovery_lower_bound_s", "s", "lower bound on the latency's recovery time, if no recovery was observed";
    "{latency}_recovered", "count", "runs in which the latency recovered";
    "{latency}_recovery_runs", "count", "runs in which latency recovery could be evaluated";
};

/// Returns the p value of Fisher's exact test, which compares unacknowledged operations with the reference.
pub(super) fn lost_p(row: &DeltaRow) -> Option<f64> {
    let counts = |ok: u64, share: f64| {
        let due = (share < 1.0).then(|| (ok as f64 / (1.0 - share)).round() as u64)?;
        Some((due - ok, due))
    };
    let not_ok = row.effect(Metric::NotOkShare);
    Some(stats::fisher_more(counts(row.ok, not_ok.value?)?, counts(row.ok_reference?, not_ok.reference?)?))
}
