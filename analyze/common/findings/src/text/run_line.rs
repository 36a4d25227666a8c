//! Words the effect of one run in a line, for a sweep that is still recording.

use run_folder::phases::Phase;

use super::numbers;
use crate::compare::Level;
use crate::compare::overview::RunLevels;
use crate::observe::Quantity;

/// Returns a run's values before and during its fault, as in `median 3.2 -> 104 ms, p99 13 -> 122 ms, 0 failed`.
pub(crate) fn describe(levels: &RunLevels, is_closed_loop: bool) -> String {
    let mut clauses = Vec::new();
    if is_closed_loop {
        clauses.extend(change(levels, Quantity::THROUGHPUT));
    }
    for quantity in [Quantity::MEDIAN, Quantity::P99] {
        clauses.extend(change(levels, quantity).map(|change| format!("{} {change}", quantity.title())));
    }
    let [before, during, after] =
        [Phase::Before, Phase::During, Phase::After].map(|phase| level(levels, phase, Quantity::FAILED));
    clauses.push(match during {
        Some(failed) if failed.events() > 0 => format!("{} failed", numbers::cell(Quantity::FAILED, &failed)),
        Some(_) => "0 failed".to_owned(),
        None => "no request in that time".to_owned(),
    });
    for (failed, when) in [(before, "before"), (after, "afterwards")] {
        let failed = failed.filter(|failed| failed.events() > 0);
        clauses.extend(failed.map(|failed| format!("{} {when}", numbers::cell(Quantity::FAILED, &failed))));
    }
    clauses.join(", ")
}

fn level(levels: &RunLevels, phase: Phase, quantity: Quantity) -> Option<Level> {
    Level::new(quantity, vec![levels.observe(phase, quantity)?])
}

fn change(levels: &RunLevels, quantity: Quantity) -> Option<String> {
    // The mark of a lower bound would run into the arrow.
    let during = numbers::cell(quantity, &level(levels, Phase::During, quantity)?).replace("> ", "over ");
    let Some(before) = level(levels, Phase::Before, quantity) else { return Some(during) };
    let before = numbers::cell(quantity, &before);
    // A shared unit is written once.
    let number =
        [" ms", "/s"].into_iter().filter(|unit| during.ends_with(unit)).find_map(|unit| before.strip_suffix(unit));
    Some(format!("{} -> {during}", number.unwrap_or(&before)))
}
