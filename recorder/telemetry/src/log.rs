//! Parses the log lines of etcd 3.3 to 3.7: zap's JSON and console formats, and capnslog, inside the wrappers that
//! collectors put around them.

mod event;
mod fields;
mod identity;
mod settings;
#[cfg(test)]
mod tests;
mod wrapper;

pub use self::event::{Event, EventKind, Step};
use self::fields::Fields;
pub(crate) use self::fields::closing_quote;
pub use self::identity::Identity;
pub use self::settings::Settings;
use self::wrapper::Wrapper;
pub use self::wrapper::unquote;
use crate::time::{Clock, Timestamp};

/// Packages that identify a line as etcd's. Other programs log with the same libraries.
const PACKAGES: [&str; 14] = [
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

/// A line that an etcd member wrote.
#[derive(Debug, Clone, PartialEq)]
pub struct Line<'a> {
    /// The host, pod or container that the wrapper names.
    pub origin: Option<&'a str>,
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
        let (wrapper, text) = Wrapper::strip(text);
        let record = Record::parse(text).or_else(|| wrapper.is_etcd.then(|| Record::from_message(text)))?;
        // Programs such as k3s log the warnings of etcd's client too.
        if record.fields.logger.is_some_and(|logger| logger.contains("client")) {
            return None;
        }
        let event = Event::recognize(record.message, &record.fields);
        let is_etcd = wrapper.is_etcd || event.is_some() || PACKAGES.contains(&record.package);
        let time = match (record.time, wrapper.time) {
            (Some(own), Some(wrapped)) if own.clock < Clock::Utc && wrapped.clock == Clock::Utc => Some(wrapped),
            (own, wrapped) => own.or(wrapped),
        };
        let identity = Identity::recognize(record.message, &record.fields, event.as_ref());
        let settings = Settings::recognize(record.message, &record.fields);
        is_etcd.then_some(Self { origin: wrapper.origin, time, event, identity, settings })
    }
}

/// The parts that all formats have.
#[derive(Debug, Default)]
struct Record<'a> {
    time: Option<Timestamp>,
    package: &'a str,
    message: &'a str,
    fields: Fields<'a>,
}

impl<'a> Record<'a> {
    fn parse(text: &'a str) -> Option<Self> {
        if text.starts_with('{') {
            return Self::from_json(text);
        }
        if let Some(text) = text.strip_prefix("raft") {
            // `raft2026/11/23 00:21:47 INFO: ...`
            let (time, rest) = Timestamp::parse_prefix(text)?;
            return Some(Self { time: Some(time), package: "raft", ..Self::from_message(rest.split_once(": ")?.1) });
        }
        let (time, rest) = Timestamp::parse_prefix(text)?;
        let record = match rest.strip_prefix('\t') {
            Some(rest) => Self::from_console(rest)?,
            None => Self::from_capnslog(rest)?,
        };
        Some(Self { time: Some(time), ..record })
    }

    fn from_json(text: &'a str) -> Option<Self> {
        let fields = Fields::parse(text);
        let package = fields.logger.filter(|logger| *logger == "raft").or(fields.caller.map(first_segment));
        let time = fields.ts.and_then(Timestamp::parse);
        // etcd's own words have no escapes; what follows one is quoted.
        let message = fields.msg?.split('\\').next()?;
        Some(Self { time, package: package.unwrap_or_default(), message, fields })
    }

    /// Parses the level, the logger if there is one, the caller, the message and the fields, with tabs between them.
    fn from_console(text: &'a str) -> Option<Self> {
        let mut parts = text.split('\t').skip(1);
        let source = parts.next()?;
        let logger = Some(source).filter(|source| !source.contains(".go:"));
        if logger.is_some() {
            parts.next();
        }
        let message = parts.next()?;
        let fields = Fields { logger, ..Fields::parse(parts.next().unwrap_or_default()) };
        Some(Self { time: None, package: first_segment(source), message, fields })
    }

    /// Parses ` W | wal: sync duration of ...`.
    fn from_capnslog(text: &'a str) -> Option<Self> {
        let (package, message) = text.get(2..)?.strip_prefix(" | ")?.split_once(": ")?;
        Some(Self { package: first_segment(package), ..Self::from_message(message) })
    }

    fn from_message(message: &'a str) -> Self {
        Self { message, ..Self::default() }
    }
}

fn first_segment(path: &str) -> &str {
    path.split_once('/').map_or(path, |(first, _)| first)
}

/// Returns the text between `start` and the next `end`.
fn between<'a>(text: &'a str, start: &str, end: char) -> Option<&'a str> {
    Some(text.split_once(start)?.1.split_once(end)?.0)
}

/// Returns the word after `start`.
fn word_after<'a>(text: &'a str, start: &str) -> Option<&'a str> {
    text.split_once(start)?.1.split([' ', ',', ')']).next()
}
