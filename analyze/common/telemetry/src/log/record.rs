//! Splits a line in any of etcd's formats into time, level, message and fields.

use super::fields::Fields;
use crate::time::Timestamp;

/// The level of a line.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Debug, info or notice.
    Info,
    /// The line has none.
    #[default]
    Unknown,
    /// A warning.
    Warning,
    /// An error.
    Error,
    /// The process exits.
    Fatal,
}

impl Level {
    fn parse(text: &str) -> Self {
        match text.bytes().next().map(|letter| letter.to_ascii_lowercase()) {
            _ if text == "dpanic" => Self::Error,
            Some(b'd' | b'i' | b'n') => Self::Info,
            Some(b'w') => Self::Warning,
            Some(b'e') => Self::Error,
            Some(b'c' | b'f' | b'p') => Self::Fatal,
            _ => Self::Unknown,
        }
    }
}

/// The parts that all formats have.
#[derive(Debug, Default)]
pub(super) struct Record<'a> {
    pub(super) time: Option<Timestamp>,
    pub(super) level: Level,
    pub(super) package: &'a str,
    pub(super) message: &'a str,
    pub(super) fields: Fields<'a>,
}

impl<'a> Record<'a> {
    /// Finds a record after any prefix: at the first brace, at a timestamp, or at capnslog's level.
    pub(super) fn find(text: &'a str) -> Option<Self> {
        let json = text.find("{\"level\"").or_else(|| text.find("{\""));
        // A key inside JSON can look like a record.
        let prefix = &text[..json.unwrap_or(text.len())];
        let mut starts =
            prefix.match_indices("20").take(8).map(|(start, _)| start).chain(prefix.find("raft2")).chain(json);
        let mut levels = text.match_indices(" | ").take(2).filter_map(|(end, _)| text.get(end.checked_sub(1)?..));
        starts
            .find_map(|start| Self::parse(&text[start..]))
            .or_else(|| levels.find_map(Self::from_capnslog))
            .or_else(|| Self::from_clipped_json(text))
            .or_else(|| text.contains(" msg=\"").then(|| Self::from_fields(Fields::parse_logfmt(text)))?)
    }

    /// Parses JSON whose beginning is missing, up to the value of `caller`.
    fn from_clipped_json(text: &'a str) -> Option<Self> {
        let (head, rest) = text.split_at(text.find("\",\"msg\":")?);
        Some(Self { package: first_segment(head.rsplit('"').next()?), ..Self::from_json(&rest[1..])? })
    }

    pub(super) fn parse(text: &'a str) -> Option<Self> {
        if text.starts_with('{') {
            return Self::from_json(text);
        }
        if let Some(text) = text.strip_prefix("raft") {
            // `raft2026/11/23 00:21:47 INFO: ...`
            let (time, rest) = Timestamp::parse_prefix(text)?;
            let (level, message) = rest.split_once(": ").unwrap_or(("", rest));
            let level = Level::parse(level.trim());
            return Some(Self { time: Some(time), level, package: "raft", ..Self::from_message(message) });
        }
        let (time, rest) = Timestamp::parse_prefix(text)?;
        let record = match rest.strip_prefix('\t') {
            Some(rest) => Self::from_console(rest)?,
            None => Self::from_capnslog(rest.strip_prefix(' ')?)?,
        };
        Some(Self { time: Some(time), ..record })
    }

    fn from_json(text: &'a str) -> Option<Self> {
        Self::from_fields(Fields::parse(text))
    }

    fn from_fields(fields: Fields<'a>) -> Option<Self> {
        let package =
            fields.logger.filter(|logger| ["raft", "bbolt"].contains(logger)).or(fields.caller.map(first_segment));
        let time = fields.ts.and_then(Timestamp::parse);
        // A message that is a record itself belongs to an envelope.
        fields.msg.filter(|message| !message.starts_with('{'))?;
        // etcd's own words have no escapes; what follows one is quoted.
        let message = fields.msg?.split('\\').next()?;
        let level = fields.level.map(Level::parse).unwrap_or_default();
        Some(Self { time, level, package: package.unwrap_or_default(), message, fields })
    }

    /// Parses the level, the logger if there is one, the caller, the message and the fields, with tabs between them.
    fn from_console(text: &'a str) -> Option<Self> {
        let mut parts = text.split('\t');
        let level = Some(Level::parse(parts.next()?)).filter(|level| *level != Level::Unknown)?;
        let source = parts.next()?;
        let logger = Some(source).filter(|source| !source.contains(".go:"));
        if logger.is_some() {
            parts.next();
        }
        let message = parts.next()?;
        let fields = Fields { logger, msg: Some(message), ..Fields::parse(parts.next().unwrap_or_default()) };
        Some(Self { time: None, level, package: first_segment(source), message, fields })
    }

    /// Parses `W | wal: sync duration of ...`.
    fn from_capnslog(text: &'a str) -> Option<Self> {
        let rest = text.strip_prefix(['C', 'E', 'W', 'N', 'I', 'D'])?.strip_prefix(" | ")?;
        // Go's HTTP server logs without a package.
        let (package, message) = if rest.starts_with("http: ") { ("", rest) } else { rest.split_once(": ")? };
        Some(Self { level: Level::parse(text), package: first_segment(package), ..Self::from_message(message) })
    }

    pub(super) fn from_message(message: &'a str) -> Self {
        Self { message, ..Self::default() }
    }
}

fn first_segment(path: &str) -> &str {
    path.split_once('/').map_or(path, |(first, _)| first)
}
