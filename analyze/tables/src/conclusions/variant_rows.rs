//! The values of tables of variants, and the comparisons behind their marks, for `--findings`.

use findings::text::summary::{Cell, Section, Summary, VariantRow};

use super::finding_rows::{self, FindingRow};

/// Returns a row for each value of each sweep's summary, in the order in which they are printed.
pub fn rows(summaries: &[(Option<String>, Summary)]) -> Vec<FindingRow> {
    let mut rows = Vec::new();
    for (sweep, summary) in summaries {
        for section in &summary.sections {
            for (row, rank) in section.rows.iter().zip(1..) {
                let cells = section.variants.iter().zip(&row.cells);
                rows.extend(
                    cells.filter_map(|(label, cell)| Some(to_row(sweep.as_deref(), label, rank, row, cell.as_ref()?))),
                );
            }
        }
    }
    rows
}

/// Appends to the `rows` of a pair of variants its findings in the quantities that only their table has, such as those of
/// one kind of request. `columns` has the positions of the subject and of its reference.
pub(super) fn append_from_table(rows: &mut Vec<FindingRow>, section: &Section, columns: [usize; 2]) {
    let Some(FindingRow { subject, against, sweep, .. }) = rows.first().cloned() else { return };
    for row in &section.rows {
        let compared = row.findings.iter().find(|compared| [compared.variant, compared.other] == columns);
        if let Some(compared) = compared
            && rows.iter().all(|known| known.quantity != row.name)
        {
            let own = finding_rows::row(&subject, sweep.as_deref(), rows.len() as u64 + 1, &compared.finding);
            rows.push(FindingRow { against: against.clone(), quantity: row.name.clone(), ..own });
        }
    }
}

fn to_row(sweep: Option<&str>, label: &str, rank: u64, row: &VariantRow, cell: &Cell) -> FindingRow {
    let (value_low, value_high) = cell.level.interval.unzip();
    let (value_min, value_max) = cell.level.range();
    FindingRow {
        subject: label.to_owned(),
        against: Some("the other variants".to_owned()),
        sweep: sweep.map(str::to_owned),
        rank,
        quantity: row.name.clone(),
        answer: row.difference.as_str(),
        certainty: None,
        reason: None,
        more_repeats: None,
        margin: None,
        unit: row.quantity.unit().as_str(),
        value: Some(cell.level.value),
        value_low,
        value_high,
        value_min: Some(value_min),
        value_max: Some(value_max),
        at_least: Some(cell.level.is_lower_bound()),
        reference: row.reference.as_ref().map(|reference| reference.value),
        ratio: None,
        ratio_low: None,
        ratio_high: None,
        runs: cell.level.runs() as u64,
        text: format!("{}: {}", row.title, cell.text),
        remark: None,
    }
}
