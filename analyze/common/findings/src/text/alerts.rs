//! Words what became of alert rules.

use std::collections::{BTreeMap, BTreeSet};

use super::enumerate;
use super::numbers::{self, counted};
use super::phrases::in_runs;
use crate::compare::{Finding, Level};
use crate::observe::Unit;
use crate::observe::app::AlertOutcome;

/// The most alerts or members that a headline names.
const NAMES_MAX: usize = 3;

/// Returns a clause for a headline: which alerts fired first, or that none did.
pub(super) fn clause(finding: &Finding, level: &Level) -> String {
    let fired = describe_fired(finding, level);
    let open = names(level, |outcome| !matches!(outcome, AlertOutcome::Silent)).len() as u64;
    match (fired.is_empty(), open) {
        (false, _) => format!("the alert {}", enumerate(&fired, NAMES_MAX)),
        (true, 0) => "no alert fired".to_owned(),
        (true, _) => format!("no new alert fired, but this says nothing about {}", counted(open, "rule")),
    }
}

/// Lists what became of all rules.
pub(super) fn describe(finding: &Finding, level: &Level) -> String {
    let mut parts = describe_fired(finding, level);
    let mut excuses: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for alert in level.observations.iter().flat_map(|run| &run.alerts) {
        let excuse = match &alert.outcome {
            AlertOutcome::Fired { .. } | AlertOutcome::Silent => continue,
            AlertOutcome::FiredEarlier => "fired before the fault".to_owned(),
            AlertOutcome::NotTested(reason) => format!("not tested, because {reason}"),
            AlertOutcome::Unable(reason) => format!("unable to fire, because {reason}"),
        };
        excuses.entry(excuse).or_default().insert(&alert.name);
    }
    let silent = names(level, |_| true).len() - names(level, |outcome| *outcome != AlertOutcome::Silent).len();
    parts.extend((silent > 0).then(|| format!("{} stayed silent", counted(silent, "rule"))));
    for (excuse, names) in excuses {
        let names = Vec::from_iter(names);
        parts.push(format!("{} {excuse}", enumerate(&names, names.len())));
    }
    parts.join("; ")
}

/// Returns the alerts that have a matching outcome in any run.
fn names(level: &Level, matches: impl Fn(&AlertOutcome) -> bool) -> BTreeSet<&str> {
    let alerts = level.observations.iter().flat_map(|run| &run.alerts);
    alerts.filter(|alert| matches(&alert.outcome)).map(|alert| alert.name.as_str()).collect()
}

/// Returns a clause for each alert that fired, the earliest first.
fn describe_fired(finding: &Finding, level: &Level) -> Vec<String> {
    let mut fired: BTreeMap<&str, (Vec<f64>, BTreeSet<&String>)> = BTreeMap::new();
    for alert in level.observations.iter().flat_map(|run| &run.alerts) {
        if let AlertOutcome::Fired { onset_ms, members } = &alert.outcome {
            let (onsets_ms, named) = fired.entry(&alert.name).or_default();
            onsets_ms.push(*onset_ms);
            onsets_ms.sort_by(f64::total_cmp);
            named.extend(members);
        }
    }
    let mut fired = Vec::from_iter(fired);
    fired.sort_by(|(_, (a, _)), (_, (b, _))| a[0].total_cmp(&b[0]));
    let clauses = fired.into_iter().map(|(name, (onsets_ms, named))| {
        let members = Vec::from_iter(named);
        let members =
            if members.is_empty() { String::new() } else { format!(" for {}", enumerate(&members, NAMES_MAX)) };
        let onset = numbers::range(Unit::Ms, (onsets_ms[0], onsets_ms[onsets_ms.len() - 1]));
        format!("{name} fired{members} after {onset}{}", in_runs(onsets_ms.len(), finding))
    });
    clauses.collect()
}
