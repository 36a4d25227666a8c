//! Words the findings about an application.

use super::numbers::{self, counted, times};
use super::phrases::in_runs;
use super::{enumerate, join};
use crate::claims::survival::Survival;
use crate::compare::{Finding, Level};
use crate::observe::{Moment, Quantity, Unit};

/// The most programs or events that a clause names.
const NAMES_MAX: usize = 2;

/// Returns a clause about exits, failovers or events: who, how often, how soon, and in how many runs.
pub(super) fn incidents(finding: &Finding, level: &Level, noun: &str) -> String {
    let what = match finding.quantity {
        Quantity::APP_EXITS => format!("{} exited", enumerate(&level.names(), NAMES_MAX)),
        Quantity::APP_FAILOVERS => format!("the {} failed over", role(level)),
        _ => {
            let quoted: Vec<String> = level.names().iter().map(|name| format!("\"{name}\"")).collect();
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
    level.names().first().copied().unwrap_or("copy")
}

fn onset(level: &Level, noun: &str) -> Option<String> {
    let onsets_ms = level.observations.iter().filter_map(|run| run.onset_ms);
    let first_ms = onsets_ms.clone().reduce(f64::min)?;
    let last_ms = onsets_ms.fold(first_ms, f64::max);
    let late = if level.moments().first() > Some(&Moment::During) {
        format!(" (the {noun} had ended)")
    } else {
        String::new()
    };
    // Timeouts make the delays of repeats almost equal, and further digits would mean nothing.
    let is_same = numbers::value(Unit::Ms, first_ms) == numbers::value(Unit::Ms, last_ms);
    let delay = numbers::range(Unit::Ms, (first_ms, if is_same { first_ms } else { last_ms }));
    Some(format!("after {delay}{late}"))
}

/// Describes an application that survived.
pub(super) fn survival(survival: &Survival<'_>) -> String {
    let absent = [survival.watched_exits.then_some("exit"), survival.watched_failovers.then_some("fail over")];
    let absent: Vec<_> = absent.into_iter().flatten().collect();
    let total = counted(survival.requests, "request");
    let requests = match survival.failed {
        _ if survival.requests == 0 => "no request to it was measured".to_owned(),
        _ if survival.has_unknown => format!("the outcome of some of its {total} is unknown"),
        0 => format!("none of its {total} failed or was too slow"),
        1 => format!("1 of its {total} failed or was too slow"),
        failed => format!("{failed} of its {total} failed or were too slow"),
    };
    let mut limits = Vec::new();
    limits.extend(survival.began_inactive.map(|level| format!("no {} was active when the fault began", role(level))));
    if survival.lacks_events {
        limits.push("its log events could not be counted, because a process printed nothing".to_owned());
    }
    let however = if limits.is_empty() { "" } else { "; however, " };
    format!(
        "the application did not {}, and {requests}{however}{}",
        join(&absent, NAMES_MAX, "or"),
        limits.join(", and ")
    )
}
