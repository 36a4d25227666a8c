//! What a rule has seen, before it is weighed against the other observations.

use std::collections::BTreeSet;

use serde::Serialize;
use strum::Display;
use telemetry::failure::Failure;

use crate::cluster::Cluster;
use crate::input::Location;
use crate::span::Span;

/// What made a cluster slow, or broke it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// Slow storage.
    Disk,
    /// Delay, loss or a partition.
    Network,
    /// The process did not get to run.
    CpuOrPause,
    /// More requests than the cluster can handle.
    Overload,
    /// Large reads, or logins.
    ExpensiveRequests,
    /// A defragmentation.
    Defragmentation,
    /// A compaction.
    Compaction,
    /// A member was restarted or shut down.
    Restart,
    /// The input does not show the cause, or is too little to judge.
    Unknown,
    /// The input shows nothing wrong.
    None,
    /// A failure, which has its name as the cause.
    #[serde(untagged)]
    Failure(Failure),
}

/// How well the evidence excludes other causes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Confidence {
    /// The input has evidence against the causes that look alike.
    Likely,
    /// Another cause could look the same.
    Possible,
}

impl Cause {
    pub(crate) fn failure(self) -> Option<Failure> {
        if let Self::Failure(failure) = self { Some(failure) } else { None }
    }
}

/// Input that would settle an observation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Wanted {
    /// The logs that are missing.
    Logs,
    /// Metrics over time, of the members that have none.
    Metrics,
}

/// A cause that a rule sees in one episode.
#[derive(Debug, Clone)]
pub(crate) struct Observation {
    pub(crate) member: Option<usize>,
    pub(crate) cause: Cause,
    pub(crate) confidence: Confidence,
    pub(crate) span: Option<Span>,
    /// Replaces the usual summary of the cause.
    pub(crate) headline: Option<String>,
    /// Further episodes, whose evidence is not kept.
    pub(crate) recurrences: Vec<Span>,
    /// Roughly the seconds that were affected, to order findings.
    pub(crate) weight: f64,
    pub(crate) evidence: Vec<(String, Location)>,
    pub(crate) against: Vec<String>,
    pub(crate) open: Vec<String>,
    /// Replaces the usual advice for the cause, and its repair.
    pub(crate) advice: Option<String>,
    /// A step that comes before the advice.
    pub(crate) first_step: Option<String>,
    pub(crate) wanted: BTreeSet<Wanted>,
    /// The members whose logs, metrics or status show it.
    pub(crate) reporters: BTreeSet<usize>,
    /// Whether the member's process ended with it.
    pub(crate) is_fatal: bool,
    /// Whether etcd only warned of something that can prevent a start.
    pub(crate) is_warning: bool,
    /// Whether it describes the state at the end of the input, or at an unknown time.
    pub(crate) is_current: bool,
    /// Whether it is so vague that it matters only if no cause is known.
    pub(crate) is_fallback: bool,
    /// For a missing leader: whether another member had one.
    pub(crate) is_isolation: bool,
}

impl Observation {
    /// Returns a possible cause without evidence.
    pub(super) fn new(member: Option<usize>, cause: Cause, span: Option<Span>, weight: f64) -> Self {
        Self {
            member,
            cause,
            confidence: Confidence::Possible,
            span,
            headline: None,
            recurrences: Vec::new(),
            weight,
            evidence: Vec::new(),
            against: Vec::new(),
            open: Vec::new(),
            advice: None,
            first_step: None,
            wanted: BTreeSet::new(),
            reporters: BTreeSet::new(),
            is_fatal: false,
            is_warning: false,
            is_current: false,
            is_fallback: false,
            is_isolation: false,
        }
    }

    /// Combines two rules' views of one episode. Of two causes, the more certain one stays, or else the first.
    pub(super) fn merge(&mut self, mut other: Self) {
        if other.confidence < self.confidence {
            std::mem::swap(self, &mut other);
        }
        if other.cause == self.cause {
            self.weight = self.weight.max(other.weight);
            let mut new = other.evidence;
            new.retain(|(_, location)| self.evidence.iter().all(|(_, known)| known != location || known.line == 0));
            self.evidence.extend(new);
        }
    }

    /// Says that the evidence covers one of several episodes, so that its counts are not read as totals.
    pub(crate) fn limit_evidence_to_worst_episode(&mut self, cluster: &Cluster) {
        let has_scrapes = cluster.members.iter().any(|member| member.metrics.covered.is_some());
        // A single page of metrics has only totals.
        for (text, _) in
            self.evidence.iter_mut().filter(|(_, location)| has_scrapes || cluster.files[location.file].log_lines > 0)
        {
            text.insert_str(0, "Worst episode: ");
        }
    }

    pub(crate) fn spans(&self) -> impl Iterator<Item = Span> {
        self.span.iter().chain(&self.recurrences).copied()
    }

    pub(crate) fn end_ns(&self) -> Option<i64> {
        self.spans().map(|span| span.end_ns).max()
    }

    pub(crate) fn set_likely(&mut self, is_likely: bool) {
        self.confidence = if is_likely { Confidence::Likely } else { Confidence::Possible };
    }
}
