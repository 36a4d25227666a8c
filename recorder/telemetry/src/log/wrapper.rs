//! Removes what journald, syslog, kubectl, container runtimes, Talos and exports put around a line.

use std::borrow::Cow;

use serde::Deserialize;

use crate::time::Timestamp;

/// Limit on the name of a host or a pod, as in DNS.
const NAME_BYTES_MAX: usize = 253;
const SEPARATORS: [char; 3] = [',', ';', '\t'];

/// A line of Docker's log files, or of `journalctl -o json`.
#[derive(Deserialize)]
struct Envelope {
    #[serde(alias = "MESSAGE")]
    log: String,
    #[serde(rename = "_HOSTNAME")]
    host: Option<String>,
}

/// Returns a line without the quoting of a JSON envelope or a CSV field, and without space around it.
pub fn unquote(line: &str) -> Cow<'_, str> {
    let line = line.trim();
    if line.starts_with('{') {
        let may_be_envelope =
            !line.starts_with("{\"level\"") && (line.contains("\"log\":") || line.contains("\"MESSAGE\":"));
        return match may_be_envelope.then(|| serde_json::from_str(line)) {
            Some(Ok(Envelope { log, host: Some(host) })) => format!("{host}: {}", log.trim()).into(),
            Some(Ok(Envelope { log, host: None })) => log.trim().to_owned().into(),
            _ => line.into(),
        };
    }
    longest_quoted_field(line).map_or(line.into(), |field| field.replace("\"\"", "\"").into())
}

/// Returns the longest quoted field of a CSV record, which is the message. `None` for other lines.
fn longest_quoted_field(line: &str) -> Option<&str> {
    let mut longest = "";
    let mut rest = line;
    while let Some((unquoted, quoted)) = rest.split_once('"') {
        if !unquoted.is_empty() && !unquoted.ends_with(SEPARATORS) {
            return None;
        }
        let mut end = quoted.find('"')?;
        while quoted[end + 1..].starts_with('"') {
            end += 2 + quoted[end + 2..].find('"')?;
        }
        longest = std::cmp::max_by_key(longest, &quoted[..end], |field| field.len());
        rest = &quoted[end + 1..];
        if !rest.is_empty() && !rest.starts_with(SEPARATORS) {
            return None;
        }
    }
    (!longest.is_empty()).then_some(longest)
}

/// What the prefixes of a line say.
#[derive(Debug, Default)]
pub(super) struct Wrapper<'a> {
    pub(super) origin: Option<&'a str>,
    pub(super) time: Option<Timestamp>,
    /// Whether it names etcd as the program.
    pub(super) is_etcd: bool,
}

impl<'a> Wrapper<'a> {
    /// Removes all prefixes.
    pub(super) fn strip(line: &'a str) -> (Self, &'a str) {
        let mut wrapper = Self::default();
        let mut rest = line;
        while !rest.starts_with('{') && !rest.starts_with("raft2") {
            let stripped = match Timestamp::parse_prefix(rest).or_else(|| Timestamp::parse_syslog_prefix(rest)) {
                Some((time, tail)) => wrapper.strip_time(time, tail),
                // Messages can look like prefixes.
                None if wrapper.is_etcd => None,
                None => wrapper.strip_pod(rest).or_else(|| wrapper.strip_source(rest)),
            };
            let Some(tail) = stripped else { break };
            rest = tail.trim_start();
        }
        // After an unknown prefix, JSON can still be found.
        let is_record = rest.starts_with(['{', '2']) || wrapper.is_etcd;
        let json = if is_record { None } else { rest.find("{\"level\":") };
        (wrapper, &rest[json.unwrap_or(0)..])
    }

    /// Takes a timestamp, and the stream and tag that CRI writes after it, unless the timestamp is etcd's.
    fn strip_time(&mut self, time: Timestamp, rest: &'a str) -> Option<&'a str> {
        let rest = rest.strip_prefix(' ').filter(|rest| rest.get(1..4) != Some(" | "))?;
        self.time = Some(time);
        let tagged = rest.strip_prefix("stderr ").or(rest.strip_prefix("stdout "));
        Some(tagged.and_then(|tagged| tagged.strip_prefix(['F', 'P'])).unwrap_or(rest))
    }

    /// Takes kubectl's `[pod/NAME/CONTAINER]`.
    fn strip_pod(&mut self, text: &'a str) -> Option<&'a str> {
        let (source, rest) = text.strip_prefix("[pod/")?.split_once(']')?;
        self.origin = source.split('/').next().filter(|pod| is_name(pod));
        Some(rest)
    }

    /// Takes `HOST PROGRAM[PID]:`, `PROGRAM[PID]:`, Talos' `HOST:`, or Docker Compose's `CONTAINER |`.
    fn strip_source(&mut self, text: &'a str) -> Option<&'a str> {
        let (first, rest) = text.split_once(' ')?;
        let (host, program, rest) = match first.strip_suffix(':') {
            Some(program) if program.ends_with(']') || program == "etcd" => (None, program, rest),
            Some(host) => (Some(host), "", rest),
            None => match rest.trim_start().split_once(' ')? {
                ("|", rest) => (Some(first), "", rest),
                (program, rest) => (Some(first), program.strip_suffix(':')?, rest),
            },
        };
        if host.is_some_and(|host| !is_name(host)) {
            return None;
        }
        self.origin = self.origin.or(host);
        self.is_etcd = program.split('[').next() == Some("etcd");
        Some(rest)
    }
}

/// Whether a text can be the name or the address of a host, a pod or a member.
pub(super) fn is_name(text: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-:".contains(&byte))
}
