//! Reads the host, the program and the time from the prefixes of a line.

use super::Record;
use crate::time::Timestamp;

/// Limit on the name of a host or a pod, as in DNS.
const NAME_BYTES_MAX: usize = 253;

/// What the prefixes of a line say.
#[derive(Debug, Default)]
pub(super) struct Wrapper<'a> {
    pub(super) origin: Option<&'a str>,
    pub(super) time: Option<Timestamp>,
    pub(super) program: &'a str,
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
                None if !wrapper.program.is_empty() => None,
                None => wrapper
                    .strip_pod(rest)
                    .or_else(|| wrapper.strip_source(rest))
                    .or_else(|| wrapper.strip_to_etcd(rest)),
            };
            let Some(tail) = stripped else { break };
            rest = tail.trim_start();
        }
        (wrapper, rest)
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

    /// Takes everything up to `HOST etcd[PID]:`, such as a date in another language.
    fn strip_to_etcd(&mut self, text: &'a str) -> Option<&'a str> {
        let prefix = text.split_once(" etcd[").map(|(prefix, _)| prefix).filter(|prefix| !prefix.contains('"'))?;
        self.strip_source(&text[prefix.rfind(' ')? + 1..])
    }

    /// Takes `HOST PROGRAM[PID]:`, `PROGRAM[PID]:`, Talos' `HOST:`, or Docker Compose's `CONTAINER |`.
    fn strip_source(&mut self, text: &'a str) -> Option<&'a str> {
        let (first, rest) = text.split_once(' ')?;
        let (host, program, rest) = match first.strip_suffix(':') {
            Some(program) if program.ends_with(']') || program == "etcd" => (None, program, rest),
            // A bare message can begin with `word:` too.
            Some(host) if Record::parse(rest).is_some() || host.contains(|c: char| c.is_ascii_digit()) => {
                (Some(host), "", rest)
            }
            Some(_) => return None,
            None => match rest.trim_start().split_once(' ')? {
                ("|", rest) if first.len() > 1 => (Some(first), "", rest),
                ("error:", _) => return None,
                (program, rest) => (Some(first), program.strip_suffix(':')?, rest),
            },
        };
        let program_name = program.split('[').next().unwrap_or_default();
        // People blank the host before they share a log, as in `<host>` or `***`.
        let is_syslog = program.ends_with(']') || (program_name == "etcd" && self.time.is_some());
        if host.is_some_and(|host| !is_name(host)) && !is_syslog {
            return None;
        }
        self.origin = self.origin.or(host.filter(|host| is_name(host)));
        self.program = program_name;
        // YAML has `etcd: "true"`.
        self.is_etcd = self.program == "etcd" && (program.ends_with(']') || host.is_some() && self.time.is_some());
        Some(rest)
    }
}

/// Whether a text can be the name or the address of a host, a pod or a member.
pub(super) fn is_name(text: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-:".contains(&byte))
}
