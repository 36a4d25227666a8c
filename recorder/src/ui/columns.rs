//! Prints text in columns.

/// Returns a line for each row, with two spaces between columns. Columns are aligned to the left, or to the right if
/// they are among `right`. A row of a single cell is a heading, which may be wider than its column.
pub fn aligned(rows: &[impl AsRef<[String]>], right: &[usize]) -> Vec<String> {
    let mut widths = Vec::new();
    for row in rows.iter().map(AsRef::as_ref).filter(|row| row.len() > 1) {
        widths.resize(widths.len().max(row.len()), 0);
        widths.iter_mut().zip(row).for_each(|(width, cell)| *width = cell.chars().count().max(*width));
    }
    let line = |row: &[String]| match row {
        [heading] => heading.clone(),
        _ => {
            let cells = row.iter().zip(&widths).enumerate().map(|(column, (cell, width))| {
                if right.contains(&column) { format!("{cell:>width$}") } else { format!("{cell:<width$}") }
            });
            cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
        }
    };
    rows.iter().map(|row| line(row.as_ref())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell_and_headings_do_not_count() {
        let rows = [vec!["", "n", "note"], vec!["a wide heading"], vec!["µs", "1234", ""], vec!["kB", "5", "x"]];
        let rows = rows.map(|row| row.into_iter().map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(aligned(&rows, &[1]), ["       n  note", "a wide heading", "µs  1234", "kB     5  x"]);
    }
}
