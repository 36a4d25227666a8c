//! The section with the CSV files that the tables link to. Each is in the page only once.

use analyze_read::Result;
use maud::{Html, html};
use percent_encoding::{AsciiSet, CONTROLS, percent_encode};

use crate::report::writer::Writer;
use crate::report::{Part, commands};

/// Escaping only these keeps a file a quarter smaller than in Base64.
const ESCAPED: &AsciiSet = &CONTROLS.add(b'%').add(b'#').add(b'?').add(b'"').add(b'&').add(b'<').add(b'>');

pub(super) fn section(part: &Part, writer: &Writer<'_>) -> Result<Option<Html>> {
    Ok(Some(html! {
        p {
            "These files have the numbers behind the tables, unrounded and with more columns. "
            code { "analyze columns" } " describes them. In commands, DIR is the folder or bundle with the recordings."
        }
        dl .facts .files { @for export in writer.exports() { div {
            @let (file, command) = export.names();
            @if export.is_included(part) {
                @let url = format!("data:text/csv;charset=utf-8,{}", percent_encode(&export.to_csv(part)?, ESCAPED));
                dt { a id=(writer.anchor_of(export)) download={ (writer.file_prefix) (file) } href=(url) { (file) } }
            } @else {
                dt id=(writer.anchor_of(export)) { (file) ", too large to include" }
            }
            dd { code { (commands::for_selection(&format!("{command} --format csv"), &part.selection)) } }
        } } }
    }))
}
