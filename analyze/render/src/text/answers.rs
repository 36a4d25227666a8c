//! What the texts of `delta` and `compare` share: the interval of a change, and the meaning of the verdict's answers.

use std::collections::BTreeSet;

use analyze_judge::effects::answers::MetricAnswer;
use findings::design::with_details;
use findings::text::REMARKS;
use findings::text::numbers::factor;
use findings::{Answer, Doubt, Quantity};

use crate::output::text::{MISSING, TextTable};

/// Formats the interval of a ratio, in parentheses if it covers only the recorded run.
pub(super) fn interval((low, high): (f64, f64), is_within_run: bool) -> String {
    let [low, high] = [low, high].map(|end| match end {
        ..0.01 => "<0.01".to_owned(),
        9999.5.. => ">9999".to_owned(),
        _ => factor(end).trim_start_matches('x').to_owned(),
    });
    if is_within_run { format!("({low}..{high})") } else { format!("{low}..{high}") }
}

/// Formats an answer, with its remark.
pub(super) fn cell(cell: &MetricAnswer) -> String {
    with_details(cell.answer.map_or(MISSING, Answer::as_str), cell.remark.as_slice())
}

/// Says below a table what its answers and remarks mean.
pub(super) fn explain(text: &mut TextTable, lines: &[(Quantity, &MetricAnswer)]) {
    let cells: Vec<_> = lines.iter().map(|(_, cell)| cell).collect();
    let mut margins = lines.iter().filter_map(|(quantity, cell)| match cell.answer {
        Some(Answer::Unchanged { margin, .. }) if quantity.is_ratio() => Some(margin),
        _ => None,
    });
    if let Some(margin) = margins.next() {
        text.legend(&format!("unchanged: the whole interval is within {}", factor(margin)));
    }
    if cells.iter().any(|cell| cell.answer == Some(Answer::FellShort)) {
        text.legend("fell short: the fixed rate was not kept; that is harm only below 90 % of it");
    }
    let doubts: BTreeSet<_> = cells.iter().filter_map(|cell| cell.reason).map(Doubt::as_str).collect();
    if !doubts.is_empty() {
        text.legend(&format!("cannot tell: {}", doubts.into_iter().collect::<Vec<_>>().join(", or ")));
    }
    for (remark, meaning) in REMARKS {
        if cells.iter().any(|cell| cell.remark.as_deref() == Some(remark)) {
            text.legend(&format!("{remark}: {meaning}"));
        }
    }
}
