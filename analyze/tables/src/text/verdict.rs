//! Prints verdicts.

use crate::conclusions::verdict::Verdict;
use findings::text::notes;
use findings::text::summary::Summary;

use crate::layout::TextTable;

/// Returns the headline of each run or label, followed by its findings.
pub fn table(verdicts: &[Verdict]) -> TextTable {
    let mut lines = Vec::new();
    for verdict in verdicts {
        // The baselines of a sweep, unless something happened in them.
        if verdict.lines.is_empty() {
            lines.push((verdict.title(), "variation", verdict.headline.as_str()));
        }
        let heading = format!("{}\n{}", verdict.title(), verdict.headline);
        lines.extend(verdict.lines.iter().map(|(title, text)| (heading.clone(), title.as_str(), text.as_str())));
    }
    let mut text = TextTable::for_groups(&lines, |(heading, ..)| heading.clone())
        .text("", |(_, title, _)| format!("  {title}"))
        .prose("", |(.., text)| (*text).to_owned())
        .table();
    notes(verdicts.iter().flat_map(|verdict| &verdict.findings)).into_iter().for_each(|note| text.note(note));
    text.hint(
        "use --findings to list all findings, or --by sweep for only the summary; add --format csv to export either",
    );
    text
}

/// Returns the summaries of sweeps, each below its id if there are several.
pub fn summaries(summaries: &[(Option<String>, Summary)]) -> TextTable {
    let mut parts = Vec::new();
    for (sweep, summary) in summaries {
        let mut text = summary.to_text();
        if summaries.len() > 1 {
            text.leads
                .insert(0, sweep.as_ref().map_or("Runs outside any sweep".to_owned(), |id| format!("Sweep {id}")));
        }
        parts.push(text);
    }
    TextTable { appendices: parts, is_conclusion: true, ..TextTable::default() }
}
