//! Prints the summary.

use polars::prelude::*;

use crate::numbers::number;
use crate::output::text::{Column as Shown, TextTable, or_missing};
use crate::tables::summary::{DueTimes, SummaryRow};
use crate::tables::table_row::TableRow;

/// Returns the printed summary: the columns that fit into 120 characters, or all with `wide`.
pub fn table(rows: &[SummaryRow], wide: bool) -> PolarsResult<TextTable> {
    if wide {
        let mut frame = SummaryRow::frame(rows)?;
        for (at, name) in DueTimes::NAMES.into_iter().enumerate() {
            let shown: Vec<Option<String>> = rows.iter().map(|row| row.due.shown()[at].take()).collect();
            frame.with_column(Column::new(format!("response_due_{name}_ms").into(), shown))?;
        }
        return TextTable::new(&frame, &Shown::all(&frame, "run"), Some("run"));
    }
    let mut text = TextTable::of_groups(rows, |row| row.run.clone())
        .text("kind", |row| row.kind.clone())
        .text("phase", |row| row.phase.as_str().to_owned())
        .count("due", |row| Some(row.count))
        .count("failed", |row| Some(row.failed))
        .count("unknown", |row| Some(row.unknown))
        .count("unsent", |row| Some(row.unsent))
        .number("ops/s", |row| row.ops_per_s)
        .number("p50", |row| row.service().p50_ms)
        .under("service time")
        .number("p99", |row| row.service().p99_ms)
        .under("service time")
        .number("p50", |row| row.response().p50_ms)
        .under("response time")
        .number("p99", |row| row.response().p99_ms)
        .under("response time")
        .number("max", |row| row.response().max_ms)
        .under("response time")
        .right("p99", |row| or_missing(row.due.shown()[3].as_deref()))
        .under("of due")
        .table();
    text.note(
        "milliseconds, over ok operations; \"of due\": response time over all that were due, >= where no answer came",
    );
    text.hint("more columns: --wide; all of them at full precision: --format csv");
    Ok(text)
}

impl DueTimes {
    /// Returns the values in the order of [`Self::NAMES`] as texts, lower bounds as in `>= 5000`.
    fn shown(&self) -> [Option<String>; Self::NAMES.len()] {
        let values = [self.p50_ms, self.p90_ms, self.p95_ms, self.p99_ms, self.p99_9_ms, self.max_ms];
        let bound_from = Self::NAMES.iter().position(|name| Some(*name) == self.bound_from);
        std::array::from_fn(|at| {
            let sign = if bound_from.is_some_and(|from| at >= from) { ">= " } else { "" };
            values[at].map(|value| format!("{sign}{}", number(value)))
        })
    }
}
