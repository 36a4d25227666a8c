//! Collects observations, and notes which times they account for, so that later rules can pass over those.

use std::collections::BTreeMap;

use telemetry::failure::Failure;

use super::observation::{Cause, Observation};
use crate::input::Location;
use crate::span::Span;

/// The observations so far, and the times that they account for.
#[derive(Debug, Default)]
pub(super) struct Case {
    pub(super) observations: Vec<Observation>,
    /// By member, or `None` for all: disjoint spans by their start, with their end.
    explained: BTreeMap<Option<usize>, BTreeMap<i64, i64>>,
    /// The same for the times in which any cause is named.
    attributed: BTreeMap<i64, i64>,
    /// The same for the times in which a member was down or broken.
    outages: BTreeMap<i64, i64>,
    /// Positions in `observations`, by member and start.
    index: BTreeMap<(usize, i64), usize>,
}

impl Case {
    /// Adds a failure or a restart, which accounts for lost connections and elections, and not for a slow disk.
    pub(super) fn add_outage(&mut self, observation: Observation) {
        observation.spans().for_each(|span| self.account_for_outage(span));
        self.observations.push(observation);
    }

    pub(super) fn account_for_outage(&mut self, span: Span) {
        insert(&mut self.attributed, span);
        insert(&mut self.outages, span);
    }

    pub(super) fn has_outage(&self, span: Span) -> bool {
        overlaps(&self.outages, span)
    }

    pub(super) fn has_failure(&self, failure: Failure) -> bool {
        self.observations.iter().any(|known| known.cause == Cause::Failure(failure))
    }

    /// Adds evidence to the observation of a failure, which is created if necessary.
    pub(super) fn add_evidence(
        &mut self,
        failure: Failure,
        member: Option<usize>,
        evidence: (String, Location),
    ) -> &mut Observation {
        let cause = Cause::Failure(failure);
        let known = self.observations.iter().position(|known| (known.cause, known.member) == (cause, member));
        let index = known.unwrap_or(self.observations.len());
        self.observations.extend(known.is_none().then(|| Observation::new(member, cause, None, 1.0)));
        self.observations[index].evidence.push(evidence);
        &mut self.observations[index]
    }

    /// Does the same for evidence of the state at the end of the input.
    pub(super) fn add_state(
        &mut self,
        failure: Failure,
        member: Option<usize>,
        evidence: (String, Location),
    ) -> &mut Observation {
        let observation = self.add_evidence(failure, member, evidence);
        observation.is_current = true;
        observation
    }

    pub(super) fn add(&mut self, observation: Observation) {
        if let Some(span) = observation.span {
            insert(&mut self.attributed, span);
        }
        if let Some((member, span)) = observation.member.zip(observation.span) {
            let latest = self.index.range((member, i64::MIN)..=(member, span.end_ns)).next_back();
            let known = latest.map(|(_, position)| &mut self.observations[*position]);
            if let Some(known) = known.filter(|known| known.span.is_some_and(|known| known.overlaps(span))) {
                return known.merge(observation);
            }
            self.index.insert((member, span.start_ns), self.observations.len());
        }
        self.observations.push(observation);
    }

    /// Notes that a cause also slows the disk and the responses of a member, or of all, so that later rules pass over
    /// those.
    pub(super) fn explain(&mut self, member: Option<usize>, span: Span) {
        insert(self.explained.entry(member).or_default(), span);
    }

    /// Whether a cause on this member accounts for a time.
    pub(super) fn explains_on(&self, member: usize, span: Span) -> bool {
        self.explained.get(&Some(member)).is_some_and(|spans| overlaps(spans, span))
    }

    /// Whether a cause on this member or on all accounts for a time.
    pub(super) fn explains(&self, member: usize, span: Span) -> bool {
        self.explains_on(member, span) || self.explains_all(span)
    }

    /// Whether load or maintenance accounts for a time on all members.
    pub(super) fn explains_all(&self, span: Span) -> bool {
        self.explained.get(&None).is_some_and(|spans| overlaps(spans, span))
    }

    pub(super) fn is_attributed(&self, span: Span) -> bool {
        overlaps(&self.attributed, span)
    }
}

fn insert(spans: &mut BTreeMap<i64, i64>, mut span: Span) {
    while let Some((&start_ns, &end_ns)) =
        spans.range(..=span.end_ns).next_back().filter(|(_, end)| **end >= span.start_ns)
    {
        span = span.hull(Span::new(start_ns, end_ns));
        spans.remove(&start_ns);
    }
    spans.insert(span.start_ns, span.end_ns);
}

fn overlaps(spans: &BTreeMap<i64, i64>, span: Span) -> bool {
    spans.range(..=span.end_ns).next_back().is_some_and(|(_, end_ns)| *end_ns >= span.start_ns)
}
