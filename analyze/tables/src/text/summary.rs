//! Prints the summary.

use analyze_measure::per_run::percentiles::{self, Percentiles};
use analyze_read::numbers::number_or_bound;
use polars::prelude::*;

use crate::layout;
use crate::layout::{Column as Shown, Importance, TextTable};

/// Returns the printed summary: the columns that fit into 120 characters, or all with `wide`. Any `chosen` percentiles
/// replace the usual times, and the kinds of failure.
pub fn table(summary: &DataFrame, wide: bool, chosen: Percentiles) -> PolarsResult<TextTable> {
    let frame = with_bounds_marked(summary)?;
    if wide {
        return layout::by_run(&frame);
    }
    let mut columns = Shown::keys(&frame, "length_s");
    columns.extend([Shown::new("count", "due"), Shown::new("failed", "failed")]);
    let chosen: Vec<_> =
        chosen.iter().map(|percent| (percentiles::column(percent), percentiles::name(percent))).collect();
    let legends: &[&str] = if chosen.is_empty() {
        columns.extend([
            Shown::new("failed_unknown", "unknown").under("of these"),
            Shown::new("failed_unsent", "unsent").under("of these"),
            Shown::new("ops_per_s", "ops/s"),
            Shown::new("service_p50_ms", "p50").under("service time"),
            Shown::new("service_p99_ms", "p99").under("service time"),
            Shown::new("response_due_p50_ms", "p50").under("response time"),
            Shown::new("response_due_p99_ms", "p99").under("response time"),
            Shown::new("response_due_max_ms", "max").under("response time"),
        ]);
        &[
            "failed: not acknowledged; unknown: may have been applied anyway, as after a timeout",
            "times in ms, of all operations: service time from sending, response time from when they were due",
        ]
    } else {
        columns.push(Shown::new("ops_per_s", "ops/s"));
        columns.extend(chosen.iter().map(|(column, name)| Shown::new(column, name).under("response time")));
        &["times in ms, of all operations, from when they were due; failed: not acknowledged"]
    };
    let text = layout::columns_by_run(&frame, &columns)?.with_importance(Importance::High, &["failed"]);
    let mut text = text.with_importance(Importance::Low, &["of these", "service time"]);
    legends.iter().for_each(|legend| text.legend(legend));
    if summary.column("response_due_bound_from")?.is_not_null().any() {
        text.legend(super::delta::NOTE_BOUND);
    }
    text.hint("use --wide for all columns, --format csv for full precision, or --help for definitions");
    Ok(text)
}

/// Converts times to text, lower bounds as in `>= 5000`.
fn with_bounds_marked(summary: &DataFrame) -> PolarsResult<DataFrame> {
    let mut frame = summary.clone();
    let bounds_from = summary.column("response_due_bound_from")?.str()?;
    for column in summary.columns() {
        let name = column.name().strip_suffix("_ms").unwrap_or_default();
        let Some(statistic) = name.strip_prefix("response_due_").or(name.strip_prefix("service_")) else { continue };
        let percent = percentiles::parse(statistic);
        let cells =
            column.f64()?.iter().zip(bounds_from.iter()).map(|(value_ms, bound_from)| {
                Some(number_or_bound(value_ms?, percentiles::is_bound(percent, bound_from)))
            });
        frame.with_column(Column::new(column.name().clone(), cells.collect::<Vec<_>>()))?;
    }
    Ok(frame)
}
