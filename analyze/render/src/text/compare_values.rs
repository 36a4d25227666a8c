//! Prints the values of two sides next to each other, with the change between them.

use analyze_judge::conclusions::compare::{Conclusion, LabelFindings};
use analyze_judge::effects::answers::MetricAnswer;
use analyze_read::numbers::counted;
use findings::text::numbers::{self, factor};
use findings::{Answer, Finding, Level, Quantity};

use super::answers;
use crate::output::text::{Importance, MISSING, TextTable};

/// What every comparison shows, in this order. Other quantities follow if they may differ, and incidents if either side has them.
const ROUTINE: [Quantity; 7] = [
    Quantity::Median,
    Quantity::P90,
    Quantity::P99,
    Quantity::Throughput,
    Quantity::AchievedRate,
    Quantity::PinnedThroughput,
    Quantity::Failed,
];

/// Returns the table of values under the fault, with a group of rows for each pair of experiments.
pub fn table(conclusion: &Conclusion) -> TextTable {
    let rows: Vec<(&LabelFindings, &Finding)> =
        conclusion.labels.iter().flat_map(|label| shown(label).map(move |finding| (label, finding))).collect();
    let [a, b] = &conclusion.sides;
    let text = if conclusion.labels.len() > 1 {
        TextTable::for_groups(&rows, |(label, _)| title(label))
    } else {
        TextTable::for_rows(&rows)
    };
    let text = text
        .text("", |(_, finding)| finding.quantity.title().to_owned())
        .right(a, |(_, finding)| value(finding.quantity, finding.reference.as_ref()))
        .right(b, |(_, finding)| value(finding.quantity, finding.level.as_ref()))
        .right("change", |(_, finding)| change(finding))
        .right("95 % interval", |(_, finding)| {
            let interval = finding.known_ratio().and_then(|ratio| ratio.interval);
            interval.map_or(MISSING.to_owned(), |interval| answers::interval(interval, false))
        })
        .text("answer", |(_, finding)| answers::cell(&answer(finding)));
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
    let cells: Vec<_> = rows.iter().map(|(_, finding)| answer(finding)).collect();
    answers::explain(&mut text, &rows.iter().map(|(_, finding)| finding.quantity).zip(&cells).collect::<Vec<_>>());
    text
}

/// Returns the findings of B against A that get a row.
fn shown(label: &LabelFindings) -> impl Iterator<Item = &Finding> {
    let [of_b, of_a] = [&label.pairs[0].findings, &label.pairs[1].findings];
    let routine = ROUTINE.into_iter().filter_map(|quantity| of_b.iter().find(|finding| finding.quantity == quantity));
    let others = of_b.iter().filter(|finding| {
        let is_suspect_in_a =
            of_a.iter().any(|mirrored| mirrored.quantity == finding.quantity && mirrored.is_suspect());
        let may_differ = finding.may_be_harm() || matches!(finding.answer, Answer::Better(_)) || is_suspect_in_a;
        let has_incidents = finding.quantity.is_incident()
            && [&finding.level, &finding.reference].into_iter().flatten().any(|level| level.value > 0.0);
        (may_differ || has_incidents) && !ROUTINE.contains(&finding.quantity)
    });
    routine.chain(others)
}

fn answer(finding: &Finding) -> MetricAnswer {
    MetricAnswer::new(finding, finding.known_ratio().and_then(|ratio| ratio.interval))
}

fn title(label: &LabelFindings) -> String {
    let [a, b] = &label.names;
    let names = if a == b { a.clone() } else { format!("{a} and {b}") };
    format!("{names} ({})", describe_runs(label))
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
