//! Formats times, durations and counts.

use chrono::{DateTime, Datelike};
use telemetry::time::Clock;
pub(crate) use terminal_text::{counted, duration, printable};

use crate::span::Span;

/// Times before this year had none in the input.
const FIRST_REAL_YEAR: i32 = 1990;

pub(crate) fn bytes(bytes: f64) -> String {
    terminal_text::bytes_in_words(bytes.round() as u64)
}

/// Returns `before` and a duration, or nothing if the input did not give the duration.
pub(crate) fn if_timed(before: &str, span: Span) -> String {
    if span.length_ns() > 0 { format!("{before}{}", duration(span.seconds())) } else { String::new() }
}

/// Formats times without claiming a year or a zone that the input lacks.
#[derive(Debug, Clone, Copy)]
pub struct TimeFormat {
    is_utc: bool,
}

impl TimeFormat {
    pub(crate) fn new<'a>(clocks: impl IntoIterator<Item = &'a Clock>) -> Self {
        Self { is_utc: clocks.into_iter().all(|clock| *clock == Clock::Utc) }
    }

    fn format(time_ns: i64, with_year: &str, without_year: &str) -> String {
        let time = DateTime::from_timestamp_nanos(time_ns);
        time.format(if time.year() < FIRST_REAL_YEAR { without_year } else { with_year }).to_string()
    }

    /// Formats a time as in ISO 8601, with `Z` if its zone is known.
    pub(crate) fn iso(self, time_ns: i64) -> String {
        Self::format(time_ns, "%Y-%m-%dT%H:%M:%S%.3f", "--%m-%dT%H:%M:%S%.3f") + if self.is_utc { "Z" } else { "" }
    }

    /// Formats the date of a time.
    pub fn date(time_ns: i64) -> String {
        Self::format(time_ns, "%Y-%m-%d", "%b %d")
    }

    /// Formats the time of day.
    pub fn time_of_day(time_ns: i64) -> String {
        Self::format(time_ns, "%H:%M:%S", "%H:%M:%S")
    }

    /// Names the zone.
    pub fn zone(self) -> &'static str {
        if self.is_utc { "UTC" } else { "(zone unknown)" }
    }

    /// Formats a span, as in `2026-03-02 01:02:03 to 01:02:11 UTC`.
    pub fn span(self, span: Span) -> String {
        let [start_date, end_date] = [span.start_ns, span.end_ns].map(Self::date);
        let [start, end] = [span.start_ns, span.end_ns].map(Self::time_of_day);
        let until = if start_date != end_date {
            format!(" to {end_date} {end}")
        } else if start != end {
            format!(" to {end}")
        } else {
            String::new()
        };
        format!("{start_date} {start}{until} {}", self.zone())
    }
}

/// Adds the count in a whole log to that of an episode, if they differ.
pub(crate) fn of_total(count: u64, total: u64) -> String {
    if total > count { format!(" ({total} in its whole log)") } else { String::new() }
}
