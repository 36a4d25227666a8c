//! Describes how the effects of two sides compare.

use crate::conclusions::compare::Conclusion;
use crate::conclusions::compare::pairing::MatchBy;
use analyze_read::numbers::{counted, ratio_in_words};
use findings::agreement::{Agreement, EffectComparison};
use findings::{IntervalKind, Quantity};

use super::delta::{NOTE_BOUND, percent};
use crate::layout::{Importance, TextTable, or_missing};

/// Largest number of effects that the overall sentence names; beyond it, the sentence gives their number.
const NAMED_MAX: usize = 8;

/// Explains how experiments were paired, unless it was by their labels.
pub fn describe_matching(match_by: MatchBy) -> Option<&'static str> {
    match match_by {
        MatchBy::Label => None,
        MatchBy::Strength => Some("the sets share no label, so runs were matched by fault strength"),
        MatchBy::Settings => Some("the sets share no label, so runs with equal faults and settings were compared"),
        MatchBy::OnlyLabel => Some("each set has a single label, so the two were compared although their names differ"),
    }
}

/// Formats a ratio or, for a share, a difference in percentage points.
fn change(metric: Quantity, change: f64) -> String {
    let points = change * 100.0;
    match change.abs() {
        _ if metric != Quantity::FAILED => ratio_in_words(change),
        0.0 => "0".to_owned(),
        0.1.. => format!("{points:+.0}"),
        0.01.. => format!("{points:+.1}"),
        _ => format!("{points:+.2}"),
    }
}

fn interval(metric: Quantity, effect: &EffectComparison) -> Option<String> {
    effect.interval.map(|(low, high)| format!("{} to {}", change(metric, low), change(metric, high)))
}

/// Says in a sentence whether the effects match: `differ` if one does not, `agree` if all do.
pub fn overall(conclusion: &Conclusion) -> String {
    let all = conclusion.effects().count();
    let list = |agreement: Agreement| {
        let effects = conclusion.effects().filter(|(.., effect)| effect.agreement == agreement);
        let names: Vec<_> = effects.map(|(label, metric, effect)| describe(&label.names[0], metric, effect)).collect();
        let more = (names.len() > NAMED_MAX).then(|| format!("{} more", names.len() - NAMED_MAX));
        (names.len(), names.into_iter().take(NAMED_MAX).chain(more).collect::<Vec<_>>().join(", "))
    };
    match (list(Agreement::Differ), list(Agreement::CannotTell)) {
        ((0, _), (0, _)) => format!("agree: all {all} effects match between A and B"),
        ((0, _), (count, names)) => {
            format!(
                "cannot tell: {count} of {all} comparisons are too uncertain to show whether A and B agree: {names}"
            )
        }
        ((count, names), _) => format!("differ: {count} of {all} effects differ between A and B: {names}"),
    }
}

fn describe(label: &str, metric: Quantity, effect: &EffectComparison) -> String {
    if let Some(reason) = effect.reason {
        return format!("{label} {metric} ({reason})");
    }
    let value = effect.change.map_or("?".to_owned(), |value| change(metric, value));
    let unit = if metric == Quantity::FAILED { "points" } else { "times" };
    format!("{label} {metric} {value} {unit} ({})", interval(metric, effect).as_deref().unwrap_or("no interval"))
}

/// Says in one line how many effects agree and differ, if any is relative to a time without the fault.
pub fn count_agreement(conclusion: &Conclusion) -> Option<String> {
    let effects: Vec<_> = conclusion.effects().map(|(.., effect)| effect).filter(|effect| effect.is_relative).collect();
    let [agree, differ] = [Agreement::Agree, Agreement::Differ]
        .map(|agreement| effects.iter().filter(|effect| effect.agreement == agreement).count());
    (!effects.is_empty()).then(|| {
        format!(
            "Of {}, which are relative to each side's time without the fault, {agree} agree and {differ} differ.",
            counted(effects.len(), "effect")
        )
    })
}

fn side_effect(metric: Quantity, effect: &EffectComparison, side: usize) -> String {
    let text = effect.effects[side].map(|value| {
        let bound = if effect.are_lower_bounds[side] { ">= " } else { "" };
        let is_share = metric == Quantity::FAILED && !effect.is_relative;
        format!("{bound}{}", if is_share { percent(value) } else { change(metric, value) })
    });
    or_missing(text.as_deref())
}

/// Returns the table of effects with its legend.
pub fn table(conclusion: &Conclusion) -> TextTable {
    let rows: Vec<_> = conclusion.effects().collect();
    let is_within_run = |effect: &EffectComparison| effect.interval_kind == Some(IntervalKind::WithinRun);
    let mut text = TextTable::for_groups(&rows, |(label, ..)| label.name())
        .text("metric", |(_, metric, _)| metric.heading())
        .right("A", |&(_, metric, effect)| side_effect(metric, effect, 0))
        .under("effect")
        .right("B", |&(_, metric, effect)| side_effect(metric, effect, 1))
        .under("effect")
        .right("B/A", |&(_, metric, effect)| or_missing(effect.change.map(|value| change(metric, value)).as_deref()))
        .right("95 %", |&(_, metric, effect)| {
            or_missing(interval(metric, effect).as_deref()) + if is_within_run(effect) { "w" } else { " " }
        })
        .text("agreement", |(.., effect)| {
            [effect.agreement.as_str()].into_iter().chain(effect.reason).collect::<Vec<_>>().join(": ")
        })
        .table()
        .with_importance(Importance::High, &["agreement"]);
    let [a, b] = &conclusion.sides;
    text.leads = vec![format!("A: {a}"), format!("B: {b}"), overall(conclusion), String::new()];
    text.legend("effect: ratio to the value without the fault");
    if rows.iter().any(|(.., effect)| !effect.is_relative) {
        text.legend("where a side has no time without a fault, the effects are the values themselves, in ops/s or ms");
    }
    if let Some((.., effect)) = rows.iter().find(|(_, metric, _)| *metric != Quantity::FAILED) {
        let margin = effect.margin;
        text.legend(&format!(
            "agree: the interval of B/A is within x{margin}; differ: it is outside that and normal variation"
        ));
    }
    if rows.iter().any(|(.., effect)| effect.are_lower_bounds.contains(&true)) {
        text.legend(NOTE_BOUND);
    }
    if rows.iter().any(|(_, metric, _)| *metric == Quantity::FAILED) {
        text.legend("shares are compared as a difference (B - A), in percentage points, and agree within one point");
    }
    if rows.iter().any(|(.., effect)| is_within_run(effect)) {
        text.legend("w: one side has a single run, so the interval excludes its run-to-run variation");
    }
    text
}
