//! Draws diagrams of Raft, as in a textbook or of a recorded run, in several diagram languages.
//!
//! A diagram is a [`Drawing`] of one of three forms. [`textbook`] and [`recorded`] create drawings; [`mermaid`],
//! [`graphviz`] and [`ascii`] write them as text. Diagrams compute nothing: their data come from tables, and show only
//! what was sampled. Drawings contain plain text, because names and labels of recordings may contain anything; each
//! language escapes all text that it writes.

pub mod ascii;
pub mod graphviz;
pub mod mermaid;
pub mod recorded;
pub mod textbook;

use analyze_read::numbers::round_values;
use analyze_tables::layout::break_lines;

/// The subject of a diagram.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subject {
    /// The states of a member and the transitions between them.
    StateMachine,
    /// The path of a write from the client to a majority and back.
    LogReplication,
    /// From the loss of a leader to the next one.
    LeaderElection,
    /// Terms, leaders and the times between them.
    Timeline,
}

impl Subject {
    /// The name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::StateMachine => "state-machine",
            Self::LogReplication => "log-replication",
            Self::LeaderElection => "leader-election",
            Self::Timeline => "timeline",
        }
    }
}

/// A diagram, independent of the language that it is written in.
pub struct Drawing {
    /// Its heading.
    pub title: String,
    /// Explanations that go with it.
    pub notes: Vec<String>,
    /// What is drawn.
    pub form: Form,
}

/// The kinds of diagrams.
pub enum Form {
    /// States and their transitions.
    States(States),
    /// Messages between participants.
    Sequence(Sequence),
    /// Lanes along a time axis.
    Timeline(Timeline),
}

/// States and the transitions between them.
#[derive(Default)]
pub struct States {
    states: Vec<State>,
    transitions: Vec<Transition>,
    /// The same as ASCII art, if a good one exists.
    sketch: Option<&'static str>,
}

struct State {
    name: String,
    lines: Vec<String>,
    /// Whether etcd has it in addition to textbook Raft.
    is_extra: bool,
}

#[derive(PartialEq)]
struct Transition {
    /// Index of the state that is left; `None` at the start.
    from: Option<usize>,
    /// Index of the state that is entered.
    to: usize,
    /// Its cause or time.
    lines: Vec<String>,
    /// Whether etcd has it in addition to textbook Raft.
    is_extra: bool,
}

/// Messages between members, from top to bottom.
#[derive(Default)]
pub struct Sequence {
    /// Names of the participants, from left to right.
    actors: Vec<String>,
    steps: Vec<Step>,
}

/// A step of a sequence diagram; numbers are indices of participants.
enum Step {
    /// A part begins.
    Part(String),
    Message {
        from: usize,
        to: usize,
        text: String,
        line: Line,
    },
    /// A note at one participant, or over all from the first to the last.
    Note {
        first: usize,
        last: usize,
        text: String,
    },
}

/// How a message is drawn.
#[derive(Clone, Copy, PartialEq)]
enum Line {
    /// A request.
    Solid,
    /// An answer.
    Dashed,
    /// A message that does not arrive.
    Lost,
}

/// Lanes along an axis of time.
#[derive(Default)]
pub struct Timeline {
    /// Where the axis begins and ends, in seconds.
    pub(crate) range_s: (f64, f64),
    pub(crate) lanes: Vec<Lane>,
    /// Times that are shaded over all lanes: those in which a fault was in force.
    pub(crate) windows_s: Vec<(f64, f64)>,
    /// The fault in words.
    pub(crate) fault: String,
    /// Marked times, with their labels.
    pub(crate) marks: Vec<(f64, String)>,
    /// The meaning of the kinds of spans in this diagram.
    pub(crate) legend: Vec<(Kind, &'static str)>,
}

pub(crate) struct Lane {
    pub(crate) name: String,
    /// In order of time.
    pub(crate) spans: Vec<Span>,
}

pub(crate) struct Span {
    /// Where it begins and ends, in seconds.
    pub(crate) range_s: (f64, f64),
    pub(crate) kind: Kind,
    /// Drawn if there is room.
    pub(crate) text: String,
}

/// The state of a member, or of the cluster, in a span.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Kind {
    /// It leads, or there is a leader.
    Leads,
    Follows,
    /// It has no leader, or is a candidate.
    Leaderless,
    /// It does not answer.
    Silent,
}

/// A text without line breaks and other control characters.
fn one_line(text: &str) -> String {
    text.replace(char::is_control, " ")
}

/// Breaks a text between words into lines of at most `chars` characters; a longer word gets its own line.
fn wrapped(text: &str, chars: usize) -> Vec<String> {
    break_lines(text.split_whitespace(), |line| line.chars().count() <= chars)
}

/// Returns round values within a range, at most `most` steps, with their labels.
pub(crate) fn ticks((from, to): (f64, f64), most: usize) -> Vec<(f64, String)> {
    // A run that failed at once has no length.
    let (values, decimals) = round_values((from, to.max(from + 1e-3)), most);
    let values = values.filter(|value| *value <= to + 1e-9);
    values.map(|value| (value, format!("{value:.decimals$}"))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_without_length_has_one_short_label() {
        assert_eq!(ticks((0.0, 0.0), 5), [(0.0, "0.0000".to_owned())]);
        assert_eq!(ticks((0.0, 1.0), 2).len(), 3);
    }
}
