//! Prints the values of two sides next to each other, with the change between them.

use std::collections::BTreeSet;

use crate::conclusions::compare::{Conclusion, LabelFindings};
use analyze_read::numbers::counted;
use findings::text::numbers::{self, factor};
use findings::{Finding, Level, Quantity};

use super::answers;
use crate::layout::{Importance, MISSING, TextTable};

/// Returns the table of values under the fault, with a group of rows for each pair of experiments.
pub fn table(conclusion: &Conclusion) -> TextTable {
    let rows: Vec<(&LabelFindings, &Finding)> =
        conclusion.labels.iter().flat_map(|label| label.shown().map(move |finding| (label, finding))).collect();
    let [a, b] = &conclusion.sides;
    let text = if conclusion.labels.len() > 1 {
        TextTable::for_groups(&rows, |(label, _)| format!("{} ({})", label.name(), describe_runs(label)))
    } else {
        TextTable::for_rows(&rows)
    };
    let text = text
        .text("", |(_, finding)| finding.quantity.title())
        .right(a, |(_, finding)| value(finding.quantity, finding.reference.as_ref()))
        .right(b, |(_, finding)| value(finding.quantity, finding.level.as_ref()))
        .right("change", |(_, finding)| change(finding))
        .right("95 % interval", |(_, finding)| answers::interval(finding))
        .text("answer", |(_, finding)| answers::cell(finding));
    let text = text.table().with_importance(Importance::Low, &["95 % interval"]);
    let mut text = text.with_importance(Importance::High, &[a, b, "answer"]);
    let runs = match &conclusion.labels[..] {
        [only] => format!("; {}", describe_runs(only)),
        _ => String::new(),
    };
    text.legend(&format!("values during any fault; the change and the answer are for {b} against {a}{runs}"));
    if rows.iter().flat_map(|(_, finding)| [&finding.level, &finding.reference]).flatten().any(Level::is_lower_bound) {
        text.legend("> marks a lower bound");
    }
    for quantity in BTreeSet::from_iter(rows.iter().map(|(_, finding)| finding.quantity)) {
        text.legends.extend(quantity.gloss().map(|gloss| format!("{}: {gloss}", quantity.title())));
    }
    answers::explain(&mut text, &rows.iter().map(|(_, finding)| *finding).collect::<Vec<_>>());
    text
}

fn describe_runs(label: &LabelFindings) -> String {
    match label.runs {
        [a, b] if a == b => format!("{} each", counted(a, "run")),
        [a, b] => format!("{a} and {b} runs"),
    }
}

fn value(quantity: Quantity, level: Option<&Level>) -> String {
    level.map_or(MISSING.to_owned(), |level| {
        if quantity.is_ratio() || quantity.is_failed_share() {
            numbers::cell(quantity, level)
        } else {
            numbers::level(quantity, level)
        }
    })
}

fn change(finding: &Finding) -> String {
    let Some((ratio, level)) = finding.known_ratio().zip(finding.level.as_ref()) else { return MISSING.to_owned() };
    if level.has_failed_early() {
        return MISSING.to_owned();
    }
    format!("{}{}", if level.is_lower_bound() { "> " } else { "" }, factor(ratio.value))
}
