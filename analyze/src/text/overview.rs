//! Prints the overview.

use findings::Harm;
use findings::overview::Experiment;
use findings::text::overview::{self, Table};

use crate::output::text::TextTable;

/// What the numbers leave of a line of 120 characters.
const NAME_CHARS_MAX: usize = 30;

/// Returns the tables of these experiments, each below its caption.
pub(crate) fn tables(experiments: &[(Experiment, Harm)]) -> impl Iterator<Item = TextTable> {
    overview::tables(experiments).into_iter().map(|overview| {
        let mut text = table(&overview);
        text.lead(&format!("{}:", overview.caption));
        overview.conclusions.iter().for_each(|sentence| text.legend(sentence));
        text
    })
}

/// Returns one table without its caption and conclusions.
pub(crate) fn table(overview: &Table) -> TextTable {
    let rows = overview.sections.concat();
    let mut table = TextTable::of_rows(&rows).text(overview.headings[0][1], |row| row[0].clone());
    for (column, [above, heading]) in overview.headings.iter().enumerate().skip(1) {
        table = table.right(heading, |row| row[column].clone()).under(above);
    }
    let mut table = table.table();
    table.name_chars_max = Some(NAME_CHARS_MAX);
    overview.legends.iter().for_each(|legend| table.legend(legend));
    overview.notes.iter().for_each(|note| table.note(note));
    table
}
