//! Fits a table into a width, and writes it.

use std::cmp::Reverse;
use std::ops::Range;

use textwrap::core::display_width;

use crate::table::spans;
use crate::{Importance, TextColumn, TextTable, Width, wrap};

const GAP: usize = 2;
/// A column of text is not wrapped into less.
const WRAPPED_CHARS_MIN: usize = 24;
/// The most columns that are named as left out.
const NAMED_MAX: usize = 6;

impl TextTable {
    /// Writes the table, its sentences and its appendices.
    pub fn render(&self, width: Width) -> String {
        let parts = self.parts().into_iter().map(|part| part.lines(width)).filter(|lines| !lines.is_empty());
        parts.map(|lines| lines.join("\n") + "\n").collect::<Vec<_>>().join("\n")
    }

    /// Divides a table that is wider than `chars_max` into several, each with the leading columns of text. The first has at
    /// most `first_columns`, no shared heading is divided if it fits, and the last has the sentences below the table.
    pub fn to_blocks(&self, chars_max: usize, first_columns: usize) -> Vec<Self> {
        let fits = |table: &Self| span_chars(&Layout::new(table, Width::FILE).slots) <= chars_max;
        if fits(self) {
            return vec![self.clone()];
        }
        let count = self.columns.len();
        let mut ends: Vec<_> = (self.count_names() + 1..=count).collect();
        for (span, above) in self.spans() {
            if !above.is_empty() && fits(&self.select(span.clone())) {
                ends.retain(|&end| end <= span.start || end >= span.end);
            }
        }
        let mut blocks = Vec::new();
        let mut start = self.count_names();
        for pair in ends.windows(2) {
            if (blocks.is_empty() && pair[0] >= first_columns) || !fits(&self.select(start..pair[1])) {
                blocks.push(self.select(start..pair[0]).bare());
                start = pair[0];
            }
        }
        blocks.push(self.select(start..count));
        blocks
    }

    fn count_names(&self) -> usize {
        self.columns.iter().take_while(|column| !column.is_right).count()
    }

    /// Returns the leading columns of text and these columns, without the rows that have nothing in them.
    fn select(&self, columns: Range<usize>) -> Self {
        let names = self.count_names();
        let mut table = self.clone();
        table.columns = [&self.columns[..names], &self.columns[columns.clone()]].concat();
        for row in &mut table.rows {
            row.cells = [&row.cells[..names], &row.cells[columns.clone()]].concat();
        }
        table.rows.retain(|row| row.cells[names..].iter().any(|cell| !cell.is_empty()));
        table
    }

    fn lines(&self, width: Width) -> Vec<String> {
        let layout = Layout::new(self, width);
        let mut lines: Vec<String> = self.leads.iter().flat_map(|lead| wrap(lead, width)).collect();
        if self.has_headings() {
            lines.extend(layout.shared_headings());
            lines.push(layout.row(&self.columns.iter().map(|column| column.heading.clone()).collect::<Vec<_>>()));
        }
        for (index, rows) in self.groups().enumerate() {
            if let Some(group) = &rows[0].group {
                if index > 0 || self.has_headings() {
                    lines.push(String::new());
                }
                lines.extend(group.lines().flat_map(|paragraph| wrap(paragraph, width)));
            }
            lines.extend(rows.iter().map(|row| layout.row(&row.cells)));
        }
        let omission = layout.describe_omission();
        let footer: Vec<_> = omission.iter().chain(&self.legends).chain(&self.notes).chain(&self.hints).collect();
        if !footer.is_empty() && !self.columns.is_empty() {
            lines.push(String::new());
        }
        lines.extend(footer.into_iter().flat_map(|sentence| wrap(sentence, width)));
        lines
    }
}

/// A column that is shown.
struct Slot<'a> {
    index: usize,
    column: &'a TextColumn,
    /// What its cells need.
    cell_chars: usize,
    /// The same, or more if the shared heading is wider.
    chars: usize,
    /// Whether it is the last column, and has text that can take several lines.
    wraps: bool,
}

/// The columns of a table that fit.
struct Layout<'a> {
    table: &'a TextTable,
    width: Width,
    slots: Vec<Slot<'a>>,
}

impl<'a> Layout<'a> {
    fn new(table: &'a TextTable, width: Width) -> Self {
        let slots = table.columns.iter().enumerate().map(|(index, column)| {
            let cells = table.rows.iter().filter(|row| !spans_table(&row.cells, table));
            let cells = cells.filter_map(|row| row.cells.get(index)).chain([&column.heading]);
            let mut cell_chars = cells.map(|cell| display_width(cell)).max().unwrap_or(0);
            let wraps = index + 1 == table.columns.len() && !column.is_right;
            if wraps {
                cell_chars = cell_chars.min(WRAPPED_CHARS_MIN);
            } else if index == 0 && !column.is_right {
                cell_chars = cell_chars.min(table.name_chars_max.unwrap_or(usize::MAX));
            }
            Slot { index, column, cell_chars, chars: cell_chars, wraps }
        });
        let mut layout = Self { table, width, slots: slots.collect() };
        layout.widen_for_shared_headings();
        if span_chars(&layout.slots) > width.table {
            layout.narrow_names();
        }
        while layout.slots.len() > 2 && span_chars(&layout.slots) > width.table {
            if !layout.narrow_text() {
                layout.remove_least_important();
            }
        }
        layout
    }

    /// Leaves half of the width to the values. Longer names get a line of their own.
    fn narrow_names(&mut self) {
        if let Some(names) = self.slots.first_mut().filter(|slot| !slot.column.is_right) {
            names.cell_chars = names.cell_chars.min(self.width.table / 2);
        }
        self.widen_for_shared_headings();
    }

    /// Narrows the widest column of text, if that avoids the loss of an important column. Returns whether it did.
    fn narrow_text(&mut self) -> bool {
        if self.slots[1..].iter().any(|slot| slot.column.importance < Importance::High) {
            return false;
        }
        let excess = span_chars(&self.slots) - self.width.table;
        let texts = self.slots.iter_mut().filter(|slot| !slot.column.is_right && !slot.wraps);
        let Some(widest) = texts.max_by_key(|slot| slot.cell_chars) else { return false };
        if widest.cell_chars < display_width(&widest.column.heading) + excess {
            return false;
        }
        widest.cell_chars -= excess;
        self.widen_for_shared_headings();
        true
    }

    fn remove_least_important(&mut self) {
        let candidates = self.slots.iter().enumerate().skip(1).filter(|(_, slot)| !slot.column.is_prose);
        let least = candidates.min_by_key(|(position, slot)| (slot.column.importance, Reverse(*position)));
        self.slots.remove(least.map_or(1, |(position, _)| position));
        self.widen_for_shared_headings();
    }

    fn widen_for_shared_headings(&mut self) {
        self.slots.iter_mut().for_each(|slot| slot.chars = slot.cell_chars);
        for (range, above) in spans(self.slots.iter().map(|slot| slot.column)) {
            self.slots[range.start].chars +=
                display_width(above).saturating_sub(span_chars(&self.slots[range.clone()]));
        }
    }

    fn shared_headings(&self) -> Option<String> {
        let mut line = String::new();
        for (range, above) in spans(self.slots.iter().map(|slot| slot.column)) {
            let chars = span_chars(&self.slots[range]);
            line += &format!("{above:^chars$}{:GAP$}", "");
        }
        let line = line.trim_end();
        (!line.is_empty()).then(|| line.to_owned())
    }

    /// Returns a row, which takes several lines if its name is too long or its last cell wraps.
    fn row(&self, cells: &[String]) -> String {
        if spans_table(cells, self.table) {
            return wrap(&cells[0], self.width).join("\n");
        }
        let mut text = String::new();
        let mut offset = 0;
        for slot in &self.slots {
            let cell = cells.get(slot.index).map_or("", String::as_str);
            let padding = " ".repeat(slot.chars.saturating_sub(display_width(cell)));
            if slot.wraps {
                let chars = if slot.column.is_prose { self.width.prose } else { self.width.table };
                let room = Width { prose: chars.saturating_sub(offset).max(WRAPPED_CHARS_MIN), ..self.width };
                text += &wrap(cell, room).join(&format!("\n{:offset$}", ""));
            } else if slot.column.is_right {
                text += &(padding + cell);
            } else if display_width(cell) > slot.chars {
                text += &format!("{cell}\n{}", " ".repeat(offset + slot.chars));
            } else {
                text += &format!("{cell}{padding}");
            }
            text += &" ".repeat(GAP);
            offset += slot.chars + GAP;
        }
        text.trim_end().to_owned()
    }

    fn describe_omission(&self) -> Option<String> {
        let columns = self.table.columns.iter().enumerate();
        let omitted = columns.filter(|(index, _)| self.slots.iter().all(|slot| slot.index != *index));
        let mut names: Vec<String> = omitted.map(|(_, column)| column.name()).collect();
        if names.is_empty() {
            return None;
        }
        if names.len() > NAMED_MAX + 1 {
            let others = names.split_off(NAMED_MAX);
            names.push(format!("and {} more", others.len()));
        }
        names.retain(|name| !name.is_empty());
        let names = if names.is_empty() { "remarks".to_owned() } else { names.join(", ") };
        Some(format!("left out for lack of width: {names}; to see all columns, append `| less -S`"))
    }
}

fn spans_table(cells: &[String], table: &TextTable) -> bool {
    cells.len() == 1 && table.columns.len() > 1
}

/// Returns the width of neighbouring columns with the gaps between them.
fn span_chars(slots: &[Slot<'_>]) -> usize {
    slots.iter().map(|slot| slot.chars).sum::<usize>() + GAP * slots.len().saturating_sub(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn latencies() -> TextTable {
        let rows = [("loss5", 1.6, 4.7, "0 %"), ("loss30", 1.7, 5000.0, "57 %")];
        let table = TextTable::for_rows(&rows).text("label", |row| row.0.to_owned());
        let table = table.number("before", |row| Some(row.1)).under("median");
        let table = table.number("during", |row| Some(row.2)).under("median");
        let table = table.right("failed", |row| row.3.to_owned()).table();
        table.with_importance(Importance::Low, &["before"]).with_importance(Importance::High, &["failed"])
    }

    #[test]
    fn file_has_all_columns() {
        let expected = "            median\nlabel   before  during  failed\nloss5    1.600   4.700     0 %\n\
                        loss30   1.700    5000    57 %\n";
        assert_eq!(latencies().to_string(), expected);
        assert_eq!(latencies().render(Width::from_columns(30)), expected);
    }

    #[test]
    fn wide_table_continues_in_blocks_with_the_names() {
        let headings = |chars_max| -> Vec<Vec<String>> {
            let blocks = latencies().to_blocks(chars_max, 2);
            blocks.into_iter().map(|block| block.columns.into_iter().map(|column| column.heading).collect()).collect()
        };
        assert_eq!(headings(30), [["label", "before", "during", "failed"]]);
        // Columns under one heading stay together.
        assert_eq!(headings(29), [vec!["label", "before", "during"], vec!["label", "failed"]]);
        assert_eq!(headings(20), [["label", "before"], ["label", "during"], ["label", "failed"]]);
        assert_eq!(latencies().to_blocks(29, 2)[1].rows[1].cells, ["loss30", "57 %"]);
    }

    #[test]
    fn narrow_terminal_loses_the_least_important_columns_and_names_them() {
        for (columns, headings, omitted) in
            [(29, "label   during  failed", "median before;"), (21, "label   failed", "median before, median during;")]
        {
            let text = latencies().render(Width::from_columns(columns));
            assert!(text.lines().all(|line| line.len() <= columns), "{text}");
            assert!(text.lines().any(|line| line == headings), "{text}");
            assert!(text.split_whitespace().collect::<Vec<_>>().join(" ").contains(omitted), "{text}");
        }
    }

    #[test]
    fn long_text_gets_its_own_line_before_an_important_column_is_lost() {
        let rows = [["", "run", "ms"], ["fail", "20270102_loss30", "5000"], ["pass", "null", "2"]];
        let table = TextTable::from_cells(&rows.map(|row| row.map(str::to_owned)), &[2]);
        let text = table.with_importance(Importance::High, &["run", "ms"]).render(Width::from_columns(22));
        assert_eq!(
            text,
            "      run           ms\nfail  20270102_loss30\n                  5000\npass  null           2\n"
        );
    }

    #[test]
    fn last_column_wraps_instead_of_being_lost() {
        let rows = [("p99", "206 ms against 2.9 ms without a fault")];
        let table = TextTable::for_groups(&rows, |_| "loss5".to_owned());
        let table = table.text("", |row| row.0.to_owned()).prose("", |row| row.1.to_owned()).table();
        let expected = "loss5\np99  206 ms against 2.9 ms\n       without a fault\n";
        assert_eq!(table.render(Width::from_columns(30)), expected);
    }

    #[test]
    fn wide_characters_and_spanning_rows_keep_the_alignment() {
        let rows = [vec!["", "n"], vec!["a wide heading"], vec!["遅延", "1234"], vec!["µs", "5"]];
        let rows = rows.map(|row| row.into_iter().map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(
            TextTable::from_cells(&rows, &[1]).to_string(),
            "         n\na wide heading\n遅延  1234\nµs       5\n"
        );
    }
}
