//! Prints the table of causes.

use analyze_measure::per_run::causes::{CausesRow, Judgement, is_lower_bound};
use analyze_measure::table_row::TableRow;
use analyze_read::numbers::{number, ratio_in_words};
use findings::sampled::RAISED_RATIO_MIN;
use polars::prelude::PolarsResult;

use crate::layout;
use crate::layout::{Column as Shown, MISSING, TextTable, or_missing};

/// Returns the printed table: raised metrics, and fsync in any case; everything with `wide`.
pub fn table(causes: &[CausesRow], wide: bool) -> PolarsResult<TextTable> {
    if wide {
        let frame = CausesRow::frame(causes)?;
        return layout::from_frame(&frame, &Shown::all(&frame, "run"), Some("run"));
    }
    let is_shown = |row: &&CausesRow| match row.judged {
        Some(Judgement::Raised) => true,
        Some(Judgement::Normal) => row.metric == "wal_fsync_p99_ms",
        // Otherwise the fsyncs of the other members would pass for those of the cluster.
        None => row.metric == "wal_fsync_p99_ms" && row.reference.is_some(),
    };
    let shown: Vec<&CausesRow> = causes.iter().filter(is_shown).collect();
    let value = |value: Option<f64>| value.map_or(MISSING.to_owned(), number);
    let ratio = |ratio: Option<f64>| ratio.map_or(MISSING.to_owned(), |ratio| format!("x{}", ratio_in_words(ratio)));
    let mut text = TextTable::for_groups(&shown, |row| row.run.clone())
        .text("metric", |row| row.metric.to_owned())
        .text("member", |row| or_missing(row.member.as_deref()))
        .text("role", |row| or_missing(row.member_role))
        .text("seen from", |row| or_missing(row.seen_from.as_deref()))
        .right("from", |row| value(row.reference))
        .under("value")
        // Metrics without a value under the fault are judged by the value after it.
        .right("to", |row| match row.during {
            Some(during) if is_lower_bound(row, causes) => format!(">= {}", number(during)),
            None if row.judged.is_some() => value(row.after),
            during => value(during),
        })
        .under("value")
        .right("ratio", |row| ratio(row.ratio))
        .under("value")
        .right("noise", |row| ratio(row.noise))
        .text("judged", |row| or_missing(row.judged.map(Judgement::as_str)))
        .table();
    let hidden = causes.len() - shown.len();
    text.legend("from: before the fault (or the baselines, for a whole-run fault); to: during or after the fault");
    text.note(&format!(
        "raised: the metric grew at least x{RAISED_RATIO_MIN}, by a meaningful amount, and more than it normally varies \
         (noise)"
    ));
    text.legend(&format!("rows hidden because they are normal or lack data: {hidden}"));
    text.hint("use --wide or --format csv for all rows");
    Ok(text)
}
