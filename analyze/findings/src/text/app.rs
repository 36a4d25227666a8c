//! Words the findings about an application.

use super::list::in_runs;
use super::numbers::{self, counted, times};
use super::{enumerate, join};
use crate::{Finding, Level, Period, Quantity, Unit};

/// The most programs or events that a clause names.
const NAMES_MAX: usize = 2;

/// Returns a clause about exits, failovers or events: who, how often, how soon, and in how many runs.
pub(super) fn incidents(finding: &Finding, level: &Level, noun: &str) -> String {
    let what = match finding.quantity {
        Quantity::AppExits => format!("{} exited", enumerate(&names(level), NAMES_MAX)),
        Quantity::AppFailovers => format!("the {} failed over", role(level)),
        _ => {
            let quoted: Vec<String> = names(level).iter().map(|name| format!("\"{name}\"")).collect();
            format!("the application logged {}", enumerate(&quoted, NAMES_MAX))
        }
    };
    let affected = level.values().filter(|count| *count > 0.0).count();
    let is_repeated = level.events() > affected as u64;
    let runs = in_runs(affected, finding);
    match onset(level, noun) {
        Some(onset) if is_repeated => format!("{what} {}{runs}, first {onset}", times(level.events())),
        Some(onset) => format!("{what} {onset}{runs}"),
        None => format!("{what} {}{runs}", times(level.events())),
    }
}

/// Returns the noun for the active copy, as in `primary`.
pub(super) fn role(level: &Level) -> &str {
    names(level).first().copied().unwrap_or("copy")
}

pub(super) fn names(level: &Level) -> Vec<&str> {
    let mut names = Vec::new();
    for name in level.observations.iter().flat_map(|run| &run.names) {
        if !names.contains(&name.as_str()) {
            names.push(name.as_str());
        }
    }
    names
}

fn onset(level: &Level, noun: &str) -> Option<String> {
    let onsets_ms = level.observations.iter().filter_map(|run| run.onset_ms);
    let first_ms = onsets_ms.clone().reduce(f64::min)?;
    let last_ms = onsets_ms.fold(first_ms, f64::max);
    let late = if level.periods().first() > Some(&Period::During) {
        format!(" (the {noun} had ended)")
    } else {
        String::new()
    };
    // Timeouts make the delays of repeats almost equal, and further digits would mean nothing.
    let is_same = numbers::value(Unit::Ms, first_ms) == numbers::value(Unit::Ms, last_ms);
    let delay = numbers::range(Unit::Ms, (first_ms, if is_same { first_ms } else { last_ms }));
    Some(format!("after {delay}{late}"))
}

/// Returns what the runs of a finding showed before their faults began, as a finding of its own.
pub(super) fn earlier(finding: &Finding) -> Option<Finding> {
    let runs = finding.level.iter().flat_map(|level| &level.observations);
    let level = Level::new(finding.quantity, runs.filter_map(|run| run.earlier.as_deref().cloned()).collect())?;
    (level.value > 0.0).then_some(Finding { level: Some(level), reference: None, split: None, ..finding.clone() })
}

/// Says what was measured of an application that neither exited, nor failed over, nor failed more requests than usual.
pub(super) fn survival(findings: &[Finding]) -> String {
    let mut absent = Vec::new();
    let mut requests = 0;
    let mut failed = 0;
    let mut has_unknown = false;
    let mut caveat = String::new();
    for (finding, level) in findings.iter().filter_map(|finding| Some((finding, finding.level.as_ref()?))) {
        match finding.quantity {
            Quantity::AppExits => absent.insert(0, "exit"),
            Quantity::AppFailovers => absent.push("fail over"),
            Quantity::AppInactive if began_inactive(level) => {
                caveat = format!(", but no {} was active when the fault began", role(level));
            }
            Quantity::AppFailed | Quantity::AppFailedAfter => {
                requests += level.count();
                failed += level.events();
                has_unknown |= level.is_lower_bound();
            }
            _ => {}
        }
    }
    let of_requests = counted(requests, "request");
    let requests = match (requests, failed) {
        (0, _) => "no request to it was measured".to_owned(),
        _ if has_unknown => format!("the outcome of some of its {of_requests} is unknown"),
        (_, 0) => format!("none of its {of_requests} failed or was too slow"),
        _ => format!("{failed} of its {of_requests} failed or {} too slow", if failed == 1 { "was" } else { "were" }),
    };
    format!("the application did not {}, and {requests}{caveat}", join(&absent, NAMES_MAX, "or"))
}

/// Whether the fault's start cut off an earlier inactive time in some run.
fn began_inactive(level: &Level) -> bool {
    level.observations.iter().any(|run| run.earlier.as_ref().is_some_and(|earlier| earlier.is_lower_bound))
}
