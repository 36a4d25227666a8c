//! Parses the log lines of etcd 3.3 to 3.7: zap's JSON and console formats, and capnslog, inside the wrappers that
//! collectors put around them.

mod envelope;
mod event;
mod fields;
mod identity;
mod problem;
mod quote;
mod record;
mod settings;
#[cfg(test)]
mod tests;
mod wrapper;

pub use self::envelope::{is_record_start, unpack, unquote};
pub use self::event::{Event, EventKind, Step};
pub(crate) use self::fields::closing_quote;
pub use self::identity::Identity;
pub use self::problem::{Problem, ProblemKind, Subject};
pub use self::record::Level;
use self::record::Record;
pub use self::settings::Settings;
use self::wrapper::Wrapper;
use crate::failure::Failure;
use crate::time::{Clock, Timestamp};

/// Packages that identify a line as etcd's. Other programs log with the same libraries.
const PACKAGES: [&str; 15] = [
    "bbolt",
    "embed",
    "etcdhttp",
    "etcdmain",
    "etcdserver",
    "fileutil",
    "membership",
    "mvcc",
    "pkg",
    "raft",
    "rafthttp",
    "traceutil",
    "v3compactor",
    "v3rpc",
    "wal",
];

/// How systemd's lines name the usual units of etcd.
const UNITS: [&str; 4] = [": etcd.service: ", ": etcd2.service: ", ": etcd3.service: ", ": etcd-member.service: "];
/// How Go's runtime and flag parser begin their last words.
const LAST_WORDS: [&str; 4] = ["panic: ", "fatal error: ", "flag provided but not defined", "invalid value \""];
/// Parts of the stack traces and the usage text of an etcd server.
const SERVER_TRACES: [&str; 7] =
    ["etcd/server/", "etcd/etcdserver.", "etcd/etcdmain.", "etcd/mvcc", "etcd/raft", "etcd.io/raft", "etcd [flags]"];
/// Parts of the lines in which clients report errors of etcd.
const CLIENT_MARKERS: &[&str] = &[
    "etcdserver: ",
    "etcd-endpoints://",
    "clientv3",
    "etcd-client",
    ":2379",
    "etcd cluster",
    "etcd is waiting",
    "RaftAppliedIndex=",
    "duplicate node name",
];

/// A line that says something about etcd.
#[derive(Debug, Clone, PartialEq)]
pub enum Entry<'a> {
    /// A member wrote it, or its host did about it.
    Member(Line<'a>),
    /// Any Go program could have written it. The lines around it tell whether a member did.
    Unconfirmed(Line<'a>),
    /// A line of a member's stack trace or usage text.
    ServerTrace,
    /// An error of a client.
    Client(Problem, Option<Timestamp>),
}

impl<'a> Entry<'a> {
    /// Parses a line from [`unquote`], which may be cut off.
    pub fn parse(whole: &'a str) -> Option<Self> {
        let (wrapper, text) = Wrapper::strip(whole);
        let is_host_message = is_host_message(wrapper.program, whole);
        let record = if is_host_message {
            Some(Record::from_message(whole))
        } else if LAST_WORDS.iter().any(|start| text.starts_with(start)) {
            Some(Record { level: Level::Fatal, ..Record::from_message(text) })
        } else if wrapper.is_etcd {
            Record::parse(text).or(Some(Record::from_message(text)))
        } else {
            Record::parse(text).or_else(|| Record::find(whole))
        };
        let Some(record) = record else {
            let is_trace = SERVER_TRACES.iter().any(|part| text.contains(part));
            return if is_trace { Some(Self::ServerTrace) } else { Self::from_client(whole, wrapper.time) };
        };
        // Programs such as k3s log the warnings of etcd's client too.
        if record.package == "clientv3" || record.fields.logger.is_some_and(|logger| logger.contains("client")) {
            return Self::from_client(whole, record.time);
        }
        let line = Line::new(&wrapper, &record);
        let is_etcd = wrapper.is_etcd
            || is_host_message && line.problem.is_some()
            || line.event.is_some_and(|event| !matches!(event.kind, EventKind::RequestFailed | EventKind::PeerError))
            || line.identity.id.is_some()
            || PACKAGES.contains(&record.package)
            || record.level == Level::Fatal && is_server_error(&line, whole);
        if is_etcd {
            Some(Self::Member(line))
        } else {
            Self::from_client(whole, line.time).or(Some(Self::Unconfirmed(line)))
        }
    }

    fn from_client(text: &str, time: Option<Timestamp>) -> Option<Self> {
        CLIENT_MARKERS.iter().find(|marker| text.contains(**marker))?;
        Some(Self::Client(Problem::from_client_error(text)?, time))
    }
}

/// Whether the kernel or systemd reports the end of an etcd process.
fn is_host_message(program: &str, text: &str) -> bool {
    program == "systemd" && UNITS.iter().any(|unit| text.contains(unit))
        || !text.ends_with('}') && text.contains(" (etcd)") && text.contains("Kill")
}

fn is_server_error(line: &Line<'_>, text: &str) -> bool {
    SERVER_TRACES.iter().any(|part| text.contains(part))
        || line.program.is_empty() && line.problem.and_then(|problem| problem.failure()) == Some(Failure::DamagedData)
}

/// A line that an etcd member wrote.
#[derive(Debug, Clone, PartialEq)]
pub struct Line<'a> {
    /// The host, pod or container that the wrapper names.
    pub origin: Option<&'a str>,
    /// The program that the wrapper names, or nothing.
    pub program: &'a str,
    /// What went wrong, if the line needs an explanation.
    pub problem: Option<Problem>,
    /// Of an unrecognized problem, the words that are safe to print.
    pub quote: Option<String>,
    /// Whether it starts a temporary etcd on a copy of the data, as k3s and RKE2 do.
    pub starts_copy: bool,
    /// The line's time, or else the wrapper's.
    pub time: Option<Timestamp>,
    /// What happened, if it matters for performance.
    pub event: Option<Event>,
    /// What the line says about who is who.
    pub identity: Identity<'a>,
    /// What it says about the member's settings.
    pub settings: Settings,
}

impl<'a> Line<'a> {
    /// Parses a line from [`unquote`], which may be cut off. `None` if no etcd member wrote it.
    pub fn parse(text: &'a str) -> Option<Self> {
        if let Entry::Member(line) = Entry::parse(text)? { Some(line) } else { None }
    }

    fn new(wrapper: &Wrapper<'a>, record: &Record<'a>) -> Self {
        let event = Event::recognize(record.message, &record.fields).filter(|_| record.level != Level::Fatal);
        let problem = Problem::recognize(record, event.as_ref());
        let time = match (record.time, wrapper.time) {
            (Some(own), Some(wrapped)) if own.clock < Clock::Utc && wrapped.clock == Clock::Utc => Some(wrapped),
            (own, wrapped) => own.or(wrapped),
        };
        let identity = Identity::recognize(record.message, &record.fields, event.as_ref());
        let settings = Settings::recognize(record.message, &record.fields);
        let unrecognized = problem.filter(|problem| matches!(problem.kind, ProblemKind::Unrecognized(_)));
        let quote = unrecognized.and_then(|_| quote::safe_quote(record));
        let starts_copy = record.fields.data_dir.is_some_and(|folder| folder.ends_with("/etcd-tmp"));
        Self {
            origin: wrapper.origin,
            program: wrapper.program,
            quote,
            starts_copy,
            problem,
            time,
            event,
            identity,
            settings,
        }
    }
}

/// Returns the text between `start` and the next `end`.
fn between<'a>(text: &'a str, start: &str, end: char) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

/// Returns the word after `start`.
fn word_after<'a>(text: &'a str, start: &str) -> Option<&'a str> {
    text.split_once(start)?.1.split([' ', ',', ')']).next()
}
