//! The values of a summary's tables of variants, for `--by sweep --findings`.

use findings::text::summary::{Cell, Summary};

use super::finding_rows::FindingRow;

/// Returns a row for each value of each sweep's summary, in the order in which they are printed.
pub fn rows(summaries: &[(Option<String>, Summary)]) -> Vec<FindingRow> {
    let mut rows = Vec::new();
    for (sweep, summary) in summaries {
        for section in &summary.sections {
            rows.extend(section.cells.iter().map(|cell| row(sweep.as_deref(), cell)));
        }
    }
    rows
}

fn row(sweep: Option<&str>, cell: &Cell) -> FindingRow {
    let (value_low, value_high) = cell.level.interval.unzip();
    let (value_min, value_max) = cell.level.range();
    FindingRow {
        subject: cell.label.clone(),
        against: Some("the other variants".to_owned()),
        sweep: sweep.map(str::to_owned),
        rank: cell.rank,
        quantity: cell.name.clone(),
        answer: cell.difference.as_str(),
        certainty: None,
        reason: None,
        more_repeats: None,
        margin: None,
        unit: cell.quantity.unit().as_str(),
        value: Some(cell.level.value),
        value_low,
        value_high,
        value_min: Some(value_min),
        value_max: Some(value_max),
        at_least: Some(cell.level.is_lower_bound()),
        reference: cell.reference.as_ref().map(|reference| reference.value),
        ratio: None,
        ratio_low: None,
        ratio_high: None,
        runs: cell.level.runs() as u64,
        text: cell.text.clone(),
        remark: None,
    }
}
