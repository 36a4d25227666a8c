//! Picks fields out of a JSON object. Unlike a JSON parser, it keeps the complete fields of a line that was cut off.

/// Declares the fields that are read.
macro_rules! fields {
    ($($name:ident = $($key:literal)|+,)*) => {
        /// The values of a line's fields, with their escapes. An array is the text between its brackets.
        #[derive(Debug, Default)]
        pub(super) struct Fields<'a> {
            $(pub(super) $name: Option<&'a str>,)*
        }

        impl<'a> Fields<'a> {
            fn set(&mut self, key: &str, value: &'a str) {
                match key {
                    $($($key)|+ => self.$name = Some(value),)*
                    _ => {}
                }
            }
        }
    };
}

fields! {
    level = "level",
    ts = "ts",
    logger = "logger",
    caller = "caller",
    msg = "msg",
    took = "took" | "duration" | "time spent",
    exceeded = "exceeded-duration",
    expected = "expected-duration",
    prefix = "prefix",
    request = "request",
    response = "response",
    response_size = "response size",
    method = "response type",
    operation = "operation",
    steps = "steps",
    error = "error" | "alarm" | "reason" | "output",
    remote = "remote-addr",
    drift = "clock-drift",
    round_trip = "rtt",
    name = "name",
    data_dir = "data-dir",
    initial_cluster = "initial-cluster",
    version = "etcd-version",
    heartbeat = "heartbeat-interval",
    election = "election-timeout",
    attributes = "local-member-attributes",
    member = "local-member-id",
    cluster = "cluster-id" | "local-member-cluster-id",
    peer = "remote-peer-id" | "remote-member-id" | "peer-id" | "to" | "added-peer-id" | "remote-snapshot-sender-id"
        | "remote-peer-server-name" | "removed-remote-peer-id" | "recovered-remote-peer-id",
    peer_urls = "remote-peer-urls" | "added-peer-peer-urls" | "recovered-remote-peer-urls",
}

impl<'a> Fields<'a> {
    pub(super) fn parse(text: &'a str) -> Self {
        let mut fields = Self::default();
        let mut rest = text;
        while let Some((key, value, tail)) = split_field(rest) {
            fields.set(key, value);
            rest = tail;
        }
        fields
    }

    /// Parses `key=value key="quoted value"`.
    pub(super) fn parse_logfmt(text: &'a str) -> Self {
        let mut fields = Self::default();
        let mut rest = text;
        while let Some((head, tail)) = rest.split_once('=') {
            let pair = match tail.strip_prefix('"') {
                Some(quoted) => split_string(quoted),
                None => Some(tail.split_once(' ').unwrap_or((tail, ""))),
            };
            let Some((value, tail)) = pair else { break };
            let key = head.rsplit(' ').next().unwrap_or_default();
            fields.set(if key == "time" { "ts" } else { key }, value);
            rest = tail;
        }
        fields
    }
}

/// Returns the next key, its value, and the text after it.
fn split_field(text: &str) -> Option<(&str, &str, &str)> {
    let (key, rest) = split_string(&text[text.bytes().position(|byte| byte == b'"')? + 1..])?;
    let rest = rest.strip_prefix(':')?.trim_ascii_start();
    let (value, rest) = match rest.as_bytes().first()? {
        b'"' => split_string(&rest[1..])?,
        b'[' | b'{' => split_nested(&rest[1..])?,
        _ => rest.split_at(rest.bytes().position(|byte| byte == b',' || byte == b'}')?),
    };
    Some((key, value, rest))
}

/// Splits the text after an opening quote at the closing one.
fn split_string(text: &str) -> Option<(&str, &str)> {
    closing_quote(text).map(|end| (&text[..end], &text[end + 1..]))
}

/// Returns the position of the first quote that no backslash escapes.
pub(crate) fn closing_quote(text: &str) -> Option<usize> {
    let mut position = 0;
    loop {
        position += memchr::memchr2(b'"', b'\\', text.as_bytes().get(position..)?)?;
        if text.as_bytes()[position] == b'"' {
            return Some(position);
        }
        position += 2;
    }
}

/// Splits the text after an opening bracket or brace at the matching one.
fn split_nested(text: &str) -> Option<(&str, &str)> {
    let mut depth = 0;
    let mut position = 0;
    loop {
        match text.as_bytes().get(position)? {
            b'"' => position += closing_quote(&text[position + 1..])? + 1,
            b'[' | b'{' => depth += 1,
            b']' | b'}' if depth == 0 => return Some((&text[..position], &text[position + 1..])),
            b']' | b'}' => depth -= 1,
            _ => {}
        }
        position += 1;
    }
}
