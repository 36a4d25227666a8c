//! Counts the lines that report the same problem, with a fixed amount of memory.

use std::collections::BTreeMap;

use telemetry::failure::Failure;
use telemetry::log::{Level, Problem, ProblemKind, Subject};
use telemetry::time::SECOND;

use super::file::Location;
use crate::span::Span;

/// With more distinct problems, further ones are told apart only by their signature and level.
const PROBLEMS_MAX: usize = 2_000;
/// Further episodes extend the last one.
const EPISODES_MAX: usize = 100;
const EPISODE_GAP_NS: i64 = 60 * SECOND;

/// Who reported a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reporter {
    /// The index of a source; after [`crate::cluster`] has merged those, of a member.
    Member(usize),
    /// A status or a list of alarms.
    Status,
    Client,
}

/// The lines in which one reporter has the same problem.
#[derive(Debug, Clone)]
pub(crate) struct Tally {
    pub(crate) reporter: Reporter,
    /// The problem of the first line.
    pub(crate) problem: Problem,
    /// Its words, if it is unrecognized and they are safe to print.
    pub(crate) quote: Option<String>,
    pub(crate) location: Location,
    pub(crate) count: u64,
    /// Empty without timestamps.
    pub(crate) episodes: Vec<Span>,
    /// The value of the last line.
    pub(crate) last_value_ns: Option<i64>,
}

impl Tally {
    pub(crate) fn member(&self) -> Option<usize> {
        if let Reporter::Member(member) = self.reporter { Some(member) } else { None }
    }

    pub(crate) fn subject(&self) -> Subject {
        if let ProblemKind::Known(_, subject) = self.problem.kind { subject } else { Subject::Writer }
    }

    /// Whether a member rejected a caller from another cluster, which need not be one of the members.
    pub(crate) fn is_rejected_caller(&self) -> bool {
        matches!(self.problem.kind, ProblemKind::Known(signature, _)
            if signature.failure == Failure::ClusterIdMismatch && signature.text.starts_with("request"))
    }

    /// Returns the id of the member that it is about, unless that is the reporter.
    pub(crate) fn peer(&self) -> Option<u64> {
        if let Subject::Member(id) = self.subject() { Some(id) } else { None }
    }
}

/// The tallies of all files.
#[derive(Debug, Default)]
pub(crate) struct Problems(BTreeMap<(Reporter, ProblemKind, Level), Tally>);

impl Problems {
    pub(super) fn add(
        &mut self,
        reporter: Reporter,
        mut problem: Problem,
        quote: Option<&str>,
        time_ns: Option<i64>,
        location: Location,
    ) {
        if self.0.len() >= PROBLEMS_MAX && !self.0.contains_key(&(reporter, problem.kind, problem.level)) {
            problem.kind = match problem.kind {
                ProblemKind::Known(signature, Subject::Member(_) | Subject::Caller(_)) => {
                    ProblemKind::Known(signature, Subject::Unknown)
                }
                ProblemKind::Unrecognized(_) => ProblemKind::Unrecognized(0),
                kind => kind,
            };
        }
        let tally = self.0.entry((reporter, problem.kind, problem.level)).or_insert_with(|| Tally {
            reporter,
            problem,
            quote: quote.map(str::to_owned),
            location,
            count: 0,
            episodes: Vec::new(),
            last_value_ns: None,
        });
        tally.count += 1;
        tally.last_value_ns = problem.value_ns;
        let Some(instant) = time_ns.map(Span::instant) else { return };
        let is_full = tally.episodes.len() == EPISODES_MAX;
        match tally.episodes.last_mut().filter(|last| is_full || last.widened(EPISODE_GAP_NS).overlaps(instant)) {
            Some(last) => *last = last.hull(instant),
            None => tally.episodes.push(instant),
        }
    }

    pub(crate) fn into_tallies(self) -> Vec<Tally> {
        self.0.into_values().collect()
    }
}
