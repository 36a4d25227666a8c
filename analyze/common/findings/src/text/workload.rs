//! Says how the load differed from the one that was requested.

use std::fmt;

use run_folder::operation::Kind;

use super::numbers::{self, counted};
use super::{enumerate, operation_noun};
use crate::observe::{HeldBack, NoOpCount, NoOps, Unit};

impl fmt::Display for HeldBack {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "response times include a wait before sending ({} on average for {}), because the recorder reached its \
             limit of {} in flight (--concurrency)",
            numbers::value(Unit::Ms, self.total_wait_ms / self.requests as f64),
            numbers::counted(self.requests, "request"),
            numbers::counted(self.limit, "request")
        )
    }
}

impl NoOps {
    /// Counts the no-ops of each kind; `None` without any.
    pub fn describe(&self) -> Option<String> {
        let clauses = self.counts().map(|count| {
            let requests = counted(count.acknowledged, operation_noun(Some(count.kind)));
            format!("{}{} of {requests} {}", at_least(count), count.no_ops, result(count.kind))
        });
        clauses.reduce(|all, clause| format!("{all}; {clause}"))
    }

    /// Returns what makes the results misleading, as sentences without their capital and full stop.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut without_key = Vec::new();
        for count in self.counts().filter(|count| count.is_misleading()) {
            let share = numbers::value(Unit::Share, count.share());
            let requests = format!("{}{share} of the {}s", at_least(count), operation_noun(Some(count.kind)));
            if count.kind == Kind::Txn {
                warnings.push(format!("{requests} {}, but count as throughput", result(count.kind)));
            } else {
                without_key.push(requests);
            }
        }
        if !without_key.is_empty() {
            let advice = if self.is_unfilled { " (the keys were not written first; see --fill-keys)" } else { "" };
            warnings.push(format!("{} found no key{advice}", enumerate(&without_key, without_key.len())));
        }
        if let Some((kind, [first, last])) = self.drift() {
            warnings.push(format!(
                "the load was not steady: the average {} returned {first:.0} bytes in the first third of the run, and \
                 {last:.0} in the last",
                operation_noun(Some(kind))
            ));
        }
        warnings
    }
}

fn result(kind: Kind) -> &'static str {
    if kind == Kind::Txn { "lost their comparison and wrote nothing" } else { "found no key" }
}

fn at_least(count: NoOpCount) -> &'static str {
    if count.is_lower_bound() { "at least " } else { "" }
}
