//! Prints distributions of latencies.

use polars::prelude::*;

use crate::output::text::TextTable;

/// Returns the printed table: a few fractions, one row for each run, kind, phase and time.
pub fn table(cdf: &DataFrame) -> PolarsResult<TextTable> {
    const SHOWN: [(f64, &str); 9] = [
        (0.0, "min"),
        (0.1, "p10"),
        (0.5, "p50"),
        (0.9, "p90"),
        (0.95, "p95"),
        (0.99, "p99"),
        (0.999, "p99.9"),
        (0.9999, "p99.99"),
        (1.0, "max"),
    ];
    let text = |name: &str| -> PolarsResult<&StringChunked> { cdf.column(name)?.str() };
    let keys = [text("run")?, text("kind")?, text("phase")?, text("time")?];
    let operations = cdf.column("operations")?.u64()?;
    let (fraction, value_ms) = (cdf.column("fraction")?.f64()?, cdf.column("value_ms")?.f64()?);
    type Row<'a> = ([&'a str; 4], u64, [Option<f64>; SHOWN.len()]);
    let mut rows: Vec<Row<'_>> = Vec::new();
    for row in 0..cdf.height() {
        let key = keys.map(|column| column.get(row).unwrap_or_default());
        if rows.last().is_none_or(|(last, ..)| *last != key) {
            rows.push((key, operations.get(row).unwrap_or(0), [None; SHOWN.len()]));
        }
        let shown = SHOWN.iter().position(|(wanted, _)| fraction.get(row) == Some(*wanted));
        if let (Some(at), Some(last)) = (shown, rows.last_mut()) {
            last.2[at] = value_ms.get(row);
        }
    }
    let text = TextTable::of_groups(&rows, |row| row.0[0].to_owned())
        .text("kind", |row| row.0[1].to_owned())
        .text("phase", |row| row.0[2].to_owned())
        .text("time", |row| row.0[3].to_owned())
        .count("operations", |row| Some(row.1));
    let shown = SHOWN.into_iter().enumerate();
    let mut table = shown.fold(text, |text, (at, (_, name))| text.number(name, |row| row.2[at])).table();
    table.note("milliseconds; response_due: over all that were due; -: too few operations, or no answer in time");
    table.note("the whole grid of fractions: --format csv");
    Ok(table)
}
