//! Writes a text table as HTML, in a box that scrolls on narrow pages.
//!
//! All recorded or typed text is escaped.

use std::ops::Range;

use analyze_tables::layout::TextTable;
use maud::{Html, ToHtml, html};

/// Cells with more characters than this are broken into lines.
const NOWRAP_CHARS_MAX: usize = 34;

/// Renders a table with `caption`. The first cell of a row is its heading, and groups are separate bodies. Numbers are
/// aligned right, and marks behind them get an explanation. Hints, which are about the command line, are left out.
///
/// The caption is outside of the box, so that it does not scroll away; `id` links the two.
/// `find_anchor` returns where a heading leads to, given its text and, unless it heads a group, the index of its row.
pub(crate) fn table(
    table: &TextTable,
    id: &str,
    caption: impl ToHtml,
    find_anchor: &dyn Fn(&str, Option<usize>) -> Option<String>,
) -> Html {
    let spans = table.spans();
    let mut indices = 0..;
    let has_spans = spans.iter().any(|(_, above)| !above.is_empty());
    html! {
        @for lead in &table.leads { p { (lead) } }
        @if !table.columns.is_empty() { p .caption id=(id) { (caption) }
        div .scroll tabindex="0" role="group" aria-labelledby=(id) {
            table aria-labelledby=(id) {
                @if table.has_headings() { thead {
                    @if has_spans { tr {
                        @for (columns, above) in &spans { (span(columns, above)) }
                    } }
                    tr {
                        @for (at, column) in table.columns.iter().enumerate() {
                            th scope="col" class=[class(column.is_right, begins_span(&spans, at) && has_spans)] { (column.heading) }
                        }
                    }
                } }
                @for rows in table.groups() {
                    tbody {
                        @if let Some(group) = &rows[0].group {
                            tr .group { th colspan=(table.columns.len()) scope="rowgroup" { (linked(group, find_anchor(group, None))) } }
                        }
                        @for row in rows { tr {
                            @for (at, text) in row.cells.iter().enumerate() {
                                @let anchor = if at == 0 { find_anchor(text.trim(), indices.next()) } else { None };
                                (cell(text, at == 0, table.columns[at].is_right, has_spans && begins_span(&spans, at), anchor))
                            }
                        } }
                    }
                }
            }
        } }
        @if !(table.legends.is_empty() && table.notes.is_empty()) {
            ul .notes { @for note in table.legends.iter().chain(&table.notes) { li { (note) } } }
        }
    }
}

/// Returns a table for a notebook, with its style and without references to other elements.
pub fn standalone(table: &TextTable) -> String {
    let rows = html! { @for part in table.parts() { (self::table(part, "", "", &|_, _| None)) } };
    html! { div .laggard { style { (Html::from_already_escaped_const(STYLE)) } (rows) } }.into_string()
}

/// Sets no colours, since notebooks are light or dark. The class is repeated to override the notebook's own styles,
/// which align all cells right.
const STYLE: &str = "div.laggard.laggard .caption{display:none}div.laggard.laggard .scroll{overflow-x:auto}\
    div.laggard.laggard table{border-collapse:collapse;font-variant-numeric:tabular-nums}\
    div.laggard.laggard table tr th,div.laggard.laggard table tr td{padding:.15em .6em;text-align:left;white-space:nowrap;border:0;font-weight:normal}\
    div.laggard.laggard table tr .num{text-align:right}div.laggard.laggard table thead tr th{border-bottom:1px solid;font-weight:bold}\
    div.laggard.laggard table tr.group th{padding-top:.8em;font-weight:bold;white-space:pre-wrap}div.laggard.laggard .notes{opacity:.75;font-size:.9em}";

fn begins_span(spans: &[(Range<usize>, &str)], at: usize) -> bool {
    at > 0 && spans.iter().any(|(columns, above)| columns.start == at && !above.is_empty())
}

fn span(columns: &Range<usize>, above: &str) -> Html {
    html! {
        @if above.is_empty() { td colspan=(columns.len()) {} }
        @else { th .over colspan=(columns.len()) scope="colgroup" { (above) } }
    }
}

fn class(is_right: bool, begins_span: bool) -> Option<&'static str> {
    match (is_right, begins_span) {
        (true, true) => Some("num gap"),
        (true, false) => Some("num"),
        (false, true) => Some("gap"),
        (false, false) => None,
    }
}

fn linked(text: &str, anchor: Option<String>) -> Html {
    html! { @if let Some(anchor) = anchor { a href={ "#" (anchor) } { (text) } } @else { (text) } }
}

fn cell(text: &str, is_first: bool, is_right: bool, begins_span: bool, anchor: Option<String>) -> Html {
    let text = text.trim();
    let within_noise = text.strip_suffix('~').filter(|_| is_right && !is_first);
    let mut classes: Vec<&str> = class(is_right, begins_span).into_iter().collect();
    classes.extend(within_noise.map(|_| "noise"));
    classes.extend((text.chars().count() > NOWRAP_CHARS_MAX).then_some("long"));
    let class = (!classes.is_empty()).then(|| classes.join(" "));
    html! {
        @if is_first { th scope="row" class=[class] { (linked(text, anchor)) } }
        @else if let Some(number) = within_noise {
            td class=[class] { (number) abbr title="within normal variation" { "~" } }
        }
        @else { td class=[class] { (text) } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use analyze_tables::layout::or_missing;

    fn rendered(edit: impl FnOnce(&mut TextTable)) -> String {
        let rows = [
            ("first", "a", 1.0, Some("2.00 ")),
            ("first", "b\"><script>", 2.5, Some("1.02~")),
            ("<b>second</b>", "c", 1234.5, None),
        ];
        let text = TextTable::for_groups(&rows, |row| row.0.to_owned()).text("label", |row| row.1.to_owned());
        let text = text.number("from", |row| Some(row.2)).under("p99, ms");
        let mut text = text.right("ratio", |row| or_missing(row.3)).under("p99, ms").table();
        edit(&mut text);
        format!("<div>{}</div>", table(&text, "t", "caption", &|_, _| None).into_string())
    }

    #[test]
    fn a_table_is_well_formed_and_recorded_text_stays_text() {
        let page = rendered(|text| text.note("1 < 2 & so on"));
        let tree = roxmltree::Document::parse(&page).expect("well-formed");
        let texts = |name: &str| -> Vec<String> {
            let found = tree.descendants().filter(|node| node.has_tag_name(name));
            found
                .map(|node| node.descendants().filter_map(|inner| inner.text().filter(|_| inner.is_text())).collect())
                .collect()
        };
        assert!(!tree.descendants().any(|node| node.has_tag_name("script") || node.has_tag_name("b")));
        assert_eq!(
            texts("th"),
            ["p99, ms", "label", "from", "ratio", "first", "a", "b\"><script>", "<b>second</b>", "c"]
        );
        assert_eq!(texts("td")[1..], ["1.000", "2.00", "2.500", "1.02~", "1234", "-"]);
        assert_eq!(texts("li"), ["1 < 2 & so on"]);
        assert_eq!(tree.descendants().filter(|node| node.has_tag_name("tbody")).count(), 2, "a body for each group");
    }

    #[test]
    fn what_is_within_the_noise_says_so_in_words() {
        let page = rendered(|_| {});
        let tree = roxmltree::Document::parse(&page).expect("well-formed");
        let marked: Vec<_> = tree.descendants().filter(|node| node.has_tag_name("abbr")).collect();
        assert_eq!(marked.len(), 1);
        assert_eq!(marked[0].attribute("title"), Some("within normal variation"));
        assert_eq!(marked[0].parent_element().and_then(|cell| cell.attribute("class")), Some("num noise"));
    }

    #[test]
    fn leads_are_whole_sentences_and_hints_are_left_out() {
        let lead = "a sentence of words that is repeated over and over ".repeat(4);
        let page = rendered(|text| {
            text.lead(lead.trim());
            text.hint("more columns: --wide");
        });
        assert!(page.contains(&format!("<p>{}</p>", lead.trim())), "{page}");
        assert!(!page.contains("--wide"));
    }
}
