//! Writes tables in LaTeX, for `\input` into a document that uses the package booktabs.

use run_folder::output::FileType;
use terminal_text::{TextRow, TextTable};

/// A longer heading of a group wraps, so that it does not widen the table.
const GROUP_CHARS_MAX: usize = 60;

/// Places box 0. If the document has the package graphicx, a box that is too wide shrinks to the line.
const PLACE_BOX: &str = r"\noindent\ifdefined\resizebox\ifdim\wd0>\linewidth\sbox0{\resizebox{\linewidth}{!}{\usebox0}}\fi\fi\usebox0\endgraf\smallskip";

/// Returns a text table with its sentences and appendices, but without hints about the command line.
pub fn page(text: &TextTable) -> String {
    let mut latex = format!("{}\n", FileType::LATEX_HEAD);
    for part in text.parts() {
        latex.extend(part.leads.iter().map(|lead| paragraph(lead, "")));
        if part.has_headings() {
            latex += &tabular(part, &(headings(part) + &body(part)));
        } else {
            for rows in part.groups() {
                latex.extend(rows[0].group.iter().flat_map(|group| group.lines()).map(|line| paragraph(line, "")));
                latex += &tabular(part, &rows.iter().map(|row| cells(part, row)).collect::<String>());
            }
        }
        latex.extend(part.legends.iter().chain(&part.notes).map(|note| paragraph(note, "\\footnotesize ")));
    }
    latex
}

/// `\endgraf` is `\par`, but is also allowed in the arguments of commands.
fn paragraph(text: &str, size: &str) -> String {
    if text.trim().is_empty() { String::new() } else { format!("{{\\noindent{size}{{}}{}\\endgraf}}\n", escape(text)) }
}

fn tabular(table: &TextTable, rows: &str) -> String {
    if table.columns.is_empty() {
        return String::new();
    }
    let columns = table.columns.iter().map(|column| match column {
        _ if column.is_prose => "p{0.6\\linewidth}",
        _ if column.is_right => "r",
        _ => "l",
    });
    let columns: String = columns.collect();
    let tabular = format!("\\begin{{tabular}}{{{columns}}}\n\\toprule\n{rows}\\bottomrule\n\\end{{tabular}}");
    format!("{{\\small\\setlength{{\\tabcolsep}}{{4pt}}\\sbox0{{%\n{tabular}}}%\n{PLACE_BOX}}}\n")
}

fn headings(table: &TextTable) -> String {
    let mut latex = String::new();
    let spans = table.spans();
    if spans.iter().any(|(_, above)| !above.is_empty()) {
        latex += &line(spans.iter().map(|(columns, above)| span(columns.len(), "c", &escape(above))));
        for (columns, _) in spans.iter().filter(|(_, above)| !above.is_empty()) {
            latex += &format!("\\cmidrule(lr){{{}-{}}}\n", columns.start + 1, columns.end);
        }
    }
    latex + &line(table.columns.iter().map(|column| escape(&column.heading)))
}

fn body(table: &TextTable) -> String {
    let mut latex = String::new();
    for rows in table.groups() {
        latex += "\\midrule\n";
        for group in rows[0].group.iter().flat_map(|group| group.lines()).filter(|group| !group.is_empty()) {
            latex += &whole_line(table, group, &format!("\\textit{{{}}}", escape(group)));
        }
        latex.extend(rows.iter().map(|row| cells(table, row)));
    }
    latex
}

fn cells(table: &TextTable, row: &TextRow) -> String {
    match &row.cells[..] {
        [cell] if table.columns.len() > 1 => whole_line(table, cell, &escape(cell)),
        cells => line(cells.iter().map(|cell| escape(cell))),
    }
}

/// Returns a row that spans all columns. `latex` is the markup of `text`.
fn whole_line(table: &TextTable, text: &str, latex: &str) -> String {
    let alignment = if text.chars().count() > GROUP_CHARS_MAX { "p{0.9\\linewidth}" } else { "l" };
    line([span(table.columns.len(), alignment, latex)].into_iter())
}

fn span(columns: usize, alignment: &str, latex: &str) -> String {
    format!("\\multicolumn{{{columns}}}{{{alignment}}}{{{latex}}}")
}

fn line(cells: impl Iterator<Item = String>) -> String {
    let line = cells.collect::<Vec<_>>().join(" & ");
    // The command that ends the previous line would take these as its options.
    let guard = if line.starts_with(['[', '*', '(']) { "{}" } else { "" };
    format!("{guard}{line} \\\\\n")
}

/// Returns markup that prints a text as it is, also with the default font encoding of pdflatex.
fn escape(text: &str) -> String {
    let text = text.trim().replace(">=", "≥").replace("<=", "≤");
    let mut latex = String::with_capacity(text.len());
    for c in text.chars() {
        let markup = match c {
            '%' | '$' | '&' | '#' | '_' | '{' | '}' => &format!("\\{c}"),
            '<' | '>' | '|' => &format!("${c}$"),
            '\\' => "\\textbackslash{}",
            '^' => "\\textasciicircum{}",
            '~' => "\\textasciitilde{}",
            '`' => "\\textasciigrave{}",
            '"' => "\\texttt{\"}",
            '-' if latex.ends_with('-') => "{}-",
            '≥' => "$\\geq$",
            '≤' => "$\\leq$",
            '≈' => "$\\approx$",
            '↔' => "$\\leftrightarrow$",
            '∞' => "$\\infty$",
            '−' => "$-$",
            'μ' => "$\\mu$",
            _ if c.is_control() => " ",
            _ => &c.to_string(),
        };
        latex.push_str(markup);
    }
    latex
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_in_a_text_is_escaped() {
        let expected =
            r"\textbackslash{}input\{a\_b\} \& 5 \% $\geq$ \$1 -{}-to \textasciicircum{}\textasciicircum{}5c";
        assert_eq!(escape("\\input{a_b} & 5 %\n>= $1 --to ^^5c"), expected);
    }

    #[test]
    fn page_has_groups_shared_headings_and_notes_but_no_hints() {
        let rows = [("loss*", "[a]", 481.0)];
        let text = TextTable::for_groups(&rows, |row| row.0.to_owned()).text("label", |row| row.1.to_owned());
        let mut text = text.number("during", |row| Some(row.2)).under("p99").table();
        text.note("warning: disturbed");
        text.hint("use --wide");
        let expected = r"\begin{tabular}{lr}
\toprule
\multicolumn{1}{c}{} & \multicolumn{1}{c}{p99} \\
\cmidrule(lr){2-2}
label & during \\
\midrule
\multicolumn{2}{l}{\textit{loss*}} \\
{}[a] & 481.0 \\
\bottomrule
\end{tabular}";
        let latex = page(&text);
        assert!(latex.contains(expected) && latex.ends_with("{}warning: disturbed\\endgraf}\n"), "{latex}");
    }
}
