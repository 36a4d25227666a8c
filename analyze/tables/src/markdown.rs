//! Writes tables in Markdown.

use terminal_text::{TextRow, TextTable};

/// Returns a table with a heading for each column. Markdown and HTML in cells are escaped.
pub fn table(headings: &[&str], rows: &[Vec<String>]) -> String {
    let mut text = line(headings.iter().map(|heading| escaped(heading)));
    text += &line(headings.iter().map(|_| "---".to_owned()));
    text.extend(rows.iter().map(|row| line(row.iter().map(|cell| escaped(cell)))));
    text
}

/// Returns a text table with its sentences and appendices, but without hints about the command line.
pub fn page(text: &TextTable) -> String {
    let mut blocks = Vec::new();
    for part in text.parts() {
        blocks.extend(paragraphs(&part.leads));
        if part.has_headings() {
            blocks.push(grid(part));
        } else {
            blocks.extend(part.groups().flat_map(list));
        }
        blocks.extend(paragraphs(&part.legends).chain(paragraphs(&part.notes)));
    }
    blocks.join("\n")
}

fn paragraphs(texts: &[impl AsRef<str>]) -> impl Iterator<Item = String> {
    let texts = texts.iter().map(|text| text.as_ref().trim()).filter(|text| !text.is_empty());
    texts.map(|text| escaped(text) + "\n")
}

/// Markdown has neither shared headings nor groups, so a group's name gets a row in bold.
fn grid(table: &TextTable) -> String {
    let mut text = line(table.columns.iter().map(|column| escaped(&column.name())));
    text += &line(table.columns.iter().map(|column| if column.is_right { "---:" } else { "---" }.to_owned()));
    for rows in table.groups() {
        if let Some(group) = rows[0].group.as_ref().filter(|group| !group.is_empty()) {
            let empty_cells = vec![String::new(); table.columns.len() - 1];
            text += &line([format!("**{}**", escaped(group))].into_iter().chain(empty_cells));
        }
        text.extend(rows.iter().map(|row| line(row.cells.iter().map(|cell| escaped(cell.trim())))));
    }
    text
}

/// Returns the blocks of a group whose rows have no headings, such as the findings below a headline.
fn list(rows: &[TextRow]) -> Vec<String> {
    let group: Vec<&str> = rows[0].group.iter().flat_map(|group| group.lines()).collect();
    let items = rows.iter().map(|row| {
        let cells: Vec<_> = row.cells.iter().map(|cell| escaped(cell.trim())).collect();
        format!("- {}\n", cells.join(": "))
    });
    paragraphs(&group).chain([items.collect()]).collect()
}

fn line(cells: impl Iterator<Item = String>) -> String {
    format!("| {} |\n", cells.collect::<Vec<_>>().join(" | "))
}

fn escaped(cell: &str) -> String {
    let mut text = String::with_capacity(cell.len());
    for c in cell.chars() {
        match c {
            '<' => text += "&lt;",
            '>' => text += "&gt;",
            '&' => text += "&amp;",
            '\n' | '\r' => text.push(' '),
            '|' | '\\' | '`' | '*' | '_' | '[' | ']' | '~' => {
                text.push('\\');
                text.push(c);
            }
            c => text.push(c),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_looks_like_markup_is_text() {
        let rows = vec![vec!["a|b".to_owned(), "p99_9 <= 3 * before\n".to_owned()]];
        let expected = "| x | y |\n| --- | --- |\n| a\\|b | p99\\_9 &lt;= 3 \\* before  |\n";
        assert_eq!(table(&["x", "y"], &rows), expected);
    }

    #[test]
    fn page_has_groups_shared_headings_and_notes_but_no_hints() {
        let rows = [("loss*", "loss5_mid", 481.0)];
        let text = TextTable::for_groups(&rows, |row| row.0.to_owned()).text("label", |row| row.1.to_owned());
        let mut text = text.number("during", |row| Some(row.2)).under("p99").table();
        text.lead("Latency rose.");
        text.note("warning: <disturbed>");
        text.hint("use --wide");
        let expected = "Latency rose.\n\n| label | p99 during |\n| --- | ---: |\n| **loss\\*** |  |\n\
                        | loss5\\_mid | 481.0 |\n\nwarning: &lt;disturbed&gt;\n";
        assert_eq!(page(&text), expected);
    }
}
