//! The columns that a table has only if some row has such harm.

use std::collections::BTreeSet;

use terminal_text::MISSING;

use crate::claims::onset::other_harms;
use crate::claims::shortfall::LateResponses;
use crate::compare::Level;
use crate::compare::series::{JudgedExperiment, Series};
use crate::observe::{MARGIN, Period, Quantity, Unit};
use crate::text::numbers;

/// Failures and latencies that the totals of the fault's time do not show.
const HIDDEN_IN_TOTALS: [Quantity; 3] =
    [Quantity::FAILED.after(), Quantity::GROUP_MEDIAN, Quantity::FAILED.with_period(Period::Stretch)];

/// Returns the quantities that get a column, the most serious first.
pub(super) fn columns(series: &Series<'_>) -> BTreeSet<Quantity> {
    let findings = series.parts().flat_map(|part| &part.findings);
    let hidden = findings.filter(|finding| finding.is_harm() && HIDDEN_IN_TOTALS.contains(&finding.quantity));
    let harms = series.steps.iter().flat_map(other_harms).chain(hidden);
    let mut columns: BTreeSet<_> = harms.map(|harm| column_of(harm.quantity)).collect();
    if shows_slow_member(series) && series.parts().all(is_slow_member_worst) {
        columns.remove(&Quantity::GROUP_MEDIAN);
    }
    columns
}

/// Whether the requests through the slow member get columns.
pub(super) fn shows_slow_member(series: &Series<'_>) -> bool {
    series.parts().any(|part| part.experiment.has_hurt_slow_member())
}

fn is_slow_member_worst(part: &JudgedExperiment<'_>) -> bool {
    let Some(worst) = part.finding(Quantity::GROUP_MEDIAN).and_then(|finding| finding.level.as_ref()) else {
        return true;
    };
    part.experiment.slow_member_level(Quantity::MEDIAN).is_some_and(|median| MARGIN * median.value >= worst.value)
}

/// A recovery that did not end is a lower bound of its time.
fn column_of(quantity: Quantity) -> Quantity {
    match quantity {
        Quantity::CLIENTS_NOT_RECOVERED => Quantity::RECOVERY,
        Quantity::MEMBER_NOT_RECOVERED => Quantity::CATCH_UP,
        other => other,
    }
}

pub(super) fn heading(column: Quantity) -> String {
    let heading = match column {
        Quantity::LONGEST_GAP => "no writes",
        Quantity::GROUP_MEDIAN => "worst median",
        Quantity::RECOVERY => "recovery",
        Quantity::CATCH_UP => "catch-up",
        Quantity::LEADERLESS => "no leader",
        other => return other.title(),
    };
    heading.to_owned()
}

/// Without a sign of harm, the cell is empty.
pub(super) fn cell(part: &JudgedExperiment<'_>, column: Quantity) -> String {
    let Some(finding) = part.finding(column) else { return String::new() };
    let Some(level) = &finding.level else { return MISSING.to_owned() };
    let has_harm = part.findings.iter().any(|finding| column_of(finding.quantity) == column && finding.may_be_harm());
    if !(has_harm || level.is_lower_bound()) {
        String::new()
    } else if column == Quantity::ALARMS {
        level.names().join(", ")
    } else {
        amount(column, level)
    }
}

/// Gives events as their total, and a duration as in the worst run.
pub(super) fn amount(quantity: Quantity, level: &Level) -> String {
    if quantity.unit() == Unit::Count {
        level.events().to_string()
    } else if numbers::is_duration(quantity) {
        let bound = if level.is_lower_bound() { "> " } else { "" };
        format!("{bound}{}", numbers::value(Unit::Ms, level.range().1))
    } else {
        numbers::cell(quantity, level)
    }
}

/// Returns the share of requests that were answered only after the fault, if they are many.
pub(super) fn late_share(part: &JudgedExperiment<'_>) -> Option<String> {
    LateResponses::find(part.findings.iter()).map(|late| numbers::value(Unit::Share, late.pooled_share()))
}
