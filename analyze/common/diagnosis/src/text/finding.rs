//! The findings of a diagnosis, as they are printed.

use std::collections::BTreeSet;
use std::path::PathBuf;

use itertools::Itertools;
use serde::Serialize;
use telemetry::failure::Failure;
use telemetry::time::SECOND;

use super::{advice, reproduction};
use crate::cluster::Cluster;
use crate::observations::{Cause, Confidence, Observation, Wanted};
use crate::span::{self, Span};
use crate::weighing::{Stage, Weighed};
use crate::words::{TimeFormat, counted, duration};

/// Of more episodes, a sentence gives the number and the longest.
const EPISODES_NAMED_MAX: usize = 3;

/// A measurement, and where it stands.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Evidence {
    /// What was measured.
    pub text: String,
    /// The file with the largest value.
    pub file: String,
    /// Its line; absent in a JSON document.
    pub line: Option<u64>,
}

impl Evidence {
    /// Returns `file:line`.
    pub fn place(&self) -> String {
        self.line.map_or_else(|| self.file.clone(), |line| format!("{}:{line}", self.file))
    }
}

/// A time in which a cause was at work. Metrics give it only to their interval.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Episode {
    /// As in ISO 8601, without the zone or the year if the input has none.
    pub start: String,
    /// Likewise.
    pub end: String,
    /// Both as numbers.
    #[serde(skip)]
    pub span: Span,
}

/// One answer of a diagnosis.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The member's name, else its id or address; absent for the whole cluster, or if it is not known.
    pub member: Option<String>,
    /// The cause.
    pub cause: Cause,
    /// How certain that is.
    pub confidence: Confidence,
    /// Whether the input shows that a failure has ended.
    pub is_over: bool,
    /// Member, cause and confidence in a sentence.
    pub summary: String,
    /// The episodes in words.
    pub time: String,
    /// Empty if the input has no times.
    pub episodes: Vec<Episode>,
    /// The evidence of the worst episode.
    pub evidence: Vec<Evidence>,
    /// What speaks against other causes.
    pub against: Vec<String>,
    /// What the input leaves open.
    pub open: Vec<String>,
    /// What to do next.
    pub next_step: String,
    /// The command that injects this cause into a sandbox like the cluster, with an estimated strength.
    pub reproduce: Option<String>,
}

pub(crate) fn findings(cluster: &Cluster, weighed: &[Weighed], paths: &[PathBuf]) -> Vec<Finding> {
    let mut requested = BTreeSet::new();
    let mut findings = weighed.iter().map(|one| finding(cluster, one, paths, &mut requested)).collect_vec();
    let mut unread = cluster.files.iter().filter(|file| file.is_not_understood());
    if let Some(file) = unread.next() {
        let others = Some(unread.count())
            .filter(|count| *count > 0)
            .map(|count| format!(" and {}", counted(count, "other file")));
        findings[0].summary += &format!(". Could not fully parse {}{}", file.path, others.unwrap_or_default());
    }
    findings
}

fn finding(cluster: &Cluster, weighed: &Weighed, paths: &[PathBuf], requested: &mut BTreeSet<Wanted>) -> Finding {
    let worst = &weighed.observation;
    let is_over = weighed.stage >= Stage::Over;
    let format = TimeFormat::new(&cluster.clocks);
    let spans = span::group(worst.spans(), |span| *span, SECOND);
    let spans: Vec<_> = spans.into_iter().map(|(span, _)| span).collect();
    let member = worst.member.map(|member| &cluster.members[member]);
    let evidence = worst.evidence.iter().map(|(text, location)| Evidence {
        text: text.clone(),
        file: cluster.path(*location).to_owned(),
        line: Some(location.line).filter(|line| *line > 0),
    });
    let episodes =
        spans.iter().map(|&span| Episode { start: format.iso(span.start_ns), end: format.iso(span.end_ns), span });
    Finding {
        member: member.and_then(|member| member.name.clone()),
        cause: worst.cause,
        confidence: worst.confidence,
        is_over,
        summary: summary(worst, member.map(|member| member.label.as_str()))
            + if is_over && worst.cause != Cause::Restart { " (now over)" } else { "" },
        time: describe_episodes(&spans, worst, format),
        episodes: episodes.collect(),
        evidence: evidence.collect(),
        against: worst.against.clone(),
        open: worst.open.clone(),
        next_step: advice::next_step(cluster, weighed, requested),
        reproduce: reproduction::command(cluster, worst, paths),
    }
}

fn summary(observation: &Observation, member: Option<&str>) -> String {
    if let Some(headline) = &observation.headline {
        return headline.clone();
    }
    let cause = match observation.cause {
        Cause::Failure(failure) => failure.title(),
        Cause::Restart => "a restart",
        Cause::Disk => "a slow disk",
        Cause::Network => "network trouble",
        Cause::CpuOrPause => "a pause or a lack of CPU time",
        Cause::Overload => "more requests than the cluster can handle",
        Cause::ExpensiveRequests => "expensive requests",
        Cause::Defragmentation => "a defragmentation",
        Cause::Compaction => "a compaction",
        Cause::Unknown => {
            let trouble = member.map_or("there was trouble".to_owned(), |member| format!("{member} stalled"));
            return format!("Cannot tell: {trouble}, but this input does not show why");
        }
        Cause::None => return "Nothing wrong in this input".to_owned(),
    };
    let confidence = if observation.confidence == Confidence::Likely { "Likely" } else { "Possible" };
    let preposition = match observation.cause {
        Cause::ExpensiveRequests => " to",
        Cause::Failure(Failure::MemberDown | Failure::MemberUnreachable) => ":",
        _ => " on",
    };
    let place = member.map(|member| format!("{preposition} {member}")).unwrap_or_default();
    format!("{confidence} cause: {cause}{place}")
}

fn describe_episodes(spans: &[Span], worst: &Observation, format: TimeFormat) -> String {
    let describe = |span: &Span| match span.seconds() {
        ..0.1 => format.span(*span),
        seconds => format!("{} ({})", format.span(*span), duration(seconds)),
    };
    match (spans, worst.span) {
        ([], _) if worst.cause == Cause::None || worst.evidence.is_empty() => String::new(),
        ([], _) => "not known".to_owned(),
        ([first, .., last], Some(worst)) if spans.len() > EPISODES_NAMED_MAX => format!(
            "{} from {}; the worst was {}",
            counted(spans.len(), "episode"),
            format.span(first.hull(*last)),
            describe(&worst)
        ),
        _ => spans.iter().map(describe).join("; "),
    }
}
