//! Parses the timestamps of logs, and Go's durations.

use chrono::NaiveDate;

/// Nanoseconds in a second.
pub const SECOND: i64 = 1_000_000_000;
/// The year that is assumed for a timestamp without one: a leap year in which no log was written.
pub const UNKNOWN_YEAR: i32 = 1972;

const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
/// Longer durations are damaged; the limit also keeps sums of times far from overflow.
const DURATION_MAX_NS: f64 = 30.0 * 86_400.0 * 1e9;

/// What a timestamp says about its time, from the least to the most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Clock {
    /// Neither year nor zone, as in syslog. It is read as UTC in [`UNKNOWN_YEAR`].
    WithoutYear,
    /// No zone. It is read as UTC.
    WithoutZone,
    /// An unambiguous time.
    Utc,
}

/// The time of a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timestamp {
    /// Nanoseconds of the Unix epoch.
    pub unix_ns: i64,
    /// What had to be assumed.
    pub clock: Clock,
    /// Whether it has fractions of a second.
    pub is_precise: bool,
}

impl Timestamp {
    /// Parses a whole text as [`Self::parse_prefix`] does.
    pub fn parse(text: &str) -> Option<Self> {
        Self::parse_prefix(text).filter(|(_, rest)| rest.is_empty()).map(|(time, _)| time)
    }

    /// Parses `2026-03-02T01:02:03.456+0800` at the start of a text, and returns the rest. Fraction and zone are
    /// optional; the date may have slashes, and a space may follow it.
    pub fn parse_prefix(text: &str) -> Option<(Self, &str)> {
        let [_, _, _, _, b'-' | b'/', _, _, b'-' | b'/', _, _, b'T' | b' ', ..] = text.as_bytes() else { return None };
        let year = digits(text.get(..4)?).filter(|year| (1970..2200).contains(year))?;
        let date = NaiveDate::from_ymd_opt(year as i32, digits(text.get(5..7)?)?, digits(text.get(8..10)?)?)?;
        let (time, rest) = Self::on_date(date, text.get(11..)?, Clock::WithoutZone)?;
        Some(match parse_zone(rest) {
            Some((offset_ns, rest)) => (Self { unix_ns: time.unix_ns - offset_ns, clock: Clock::Utc, ..time }, rest),
            None => (time, rest),
        })
    }

    /// Parses syslog's `Mar  2 01:02:03` at the start of a text, and returns the rest.
    pub fn parse_syslog_prefix(text: &str) -> Option<(Self, &str)> {
        let month = MONTHS.iter().position(|month| text.starts_with(month))?;
        let (day, rest) = text[3..].strip_prefix(' ')?.trim_start().split_once(' ')?;
        let date = NaiveDate::from_ymd_opt(UNKNOWN_YEAR, month as u32 + 1, digits(day)?)?;
        Self::on_date(date, rest, Clock::WithoutYear)
    }

    fn on_date(date: NaiveDate, text: &str, clock: Clock) -> Option<(Self, &str)> {
        let [_, _, b':', _, _, b':', ..] = text.as_bytes() else { return None };
        let time = date.and_hms_opt(digits(text.get(..2)?)?, digits(text.get(3..5)?)?, digits(text.get(6..8)?)?)?;
        let mut unix_ns = time.and_utc().timestamp() * SECOND;
        let Some(rest) = text[8..].strip_prefix('.') else {
            return Some((Self { unix_ns, clock, is_precise: false }, &text[8..]));
        };
        let (fraction, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        let fraction = &fraction[..fraction.len().min(9)];
        unix_ns += i64::from(digits(fraction)?) * 10_i64.pow(9 - fraction.len() as u32);
        Some((Self { unix_ns, clock, is_precise: true }, rest))
    }
}

fn digits(text: &str) -> Option<u32> {
    text.parse().ok().filter(|_| !text.starts_with('+'))
}

fn parse_zone(text: &str) -> Option<(i64, &str)> {
    if let Some(rest) = text.strip_prefix('Z') {
        return Some((0, rest));
    }
    let sign = if text.starts_with('-') { -1 } else { 1 };
    let (hours, rest) = text.strip_prefix(['+', '-'])?.split_at_checked(2)?;
    let (minutes, rest) = rest.strip_prefix(':').unwrap_or(rest).split_at_checked(2)?;
    Some((sign * i64::from(digits(hours)? * 60 + digits(minutes)?) * 60 * SECOND, rest))
}

/// Converts seconds of the Unix epoch, to the microsecond; `None` outside the years that timestamps may have.
pub fn from_unix_seconds(seconds: f64) -> Option<i64> {
    (0.0..7e9).contains(&seconds).then(|| (seconds * 1e6).round() as i64 * 1000)
}

/// Parses a duration as Go writes it, as in `2m12.19s` or `19.5µs`, into nanoseconds.
pub fn parse_duration(text: &str) -> Option<i64> {
    let mut total_ns = 0.0;
    let mut rest = text;
    loop {
        let (number, tail) = rest.split_at(rest.find(|c: char| !c.is_ascii_digit() && c != '.')?);
        let (unit, tail) = tail.split_at(tail.find(|c: char| c.is_ascii_digit()).unwrap_or(tail.len()));
        let unit_ns = match unit {
            "ns" => 1.0,
            "µs" | "μs" | "us" => 1e3,
            "ms" => 1e6,
            "s" => 1e9,
            "m" => 60e9,
            "h" => 3600e9,
            _ => return None,
        };
        total_ns += number.parse::<f64>().ok()? * unit_ns;
        if tail.is_empty() {
            return (total_ns <= DURATION_MAX_NS).then_some(total_ns.round() as i64);
        }
        rest = tail;
    }
}

#[cfg(test)]
mod tests {
    use chrono::{DateTime, FixedOffset};
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn parses_go_durations() {
        let parsed = ["2m12.19s", "19.5µs", "1h0m0.5s", "0s", "713.032383ms"].map(parse_duration);
        assert_eq!(parsed, [132_190_000_000, 19_500, 3_600_500_000_000, 0, 713_032_383].map(Some));
        for text in ["", "5", "s", "1.5", "1s5", "-1s", "1..2s", "9999999h"] {
            assert_eq!(parse_duration(text), None, "{text}");
        }
    }

    #[test]
    fn says_what_a_timestamp_lacks() {
        let (syslog, rest) = Timestamp::parse_syslog_prefix("Feb 29 00:00:01 host").unwrap();
        assert_eq!((syslog.unix_ns / SECOND, syslog.clock, rest), (68_169_601, Clock::WithoutYear, " host"));
        assert!(Timestamp::parse_syslog_prefix("Mar  2 01:02:03.5").unwrap().0.is_precise);
        let raft = Timestamp::parse("2026/11/23 00:21:41").unwrap();
        assert_eq!((raft.clock, raft.is_precise), (Clock::WithoutZone, false));
        assert_eq!(Timestamp::parse("2026-02-30T00:00:00Z"), None);
    }

    proptest! {
        #![proptest_config(crate::seeded())]

        #[test]
        fn agrees_with_chrono(unix_ns in 86_400 * SECOND..4_000_000_000 * SECOND, quarters in -48..56, colon: bool) {
            let zone = FixedOffset::east_opt(quarters * 900).unwrap();
            let format = if colon { "%Y-%m-%dT%H:%M:%S%.f%:z" } else { "%Y-%m-%dT%H:%M:%S%.9f%z" };
            let text = DateTime::from_timestamp_nanos(unix_ns).with_timezone(&zone).format(format).to_string();
            let parsed = Timestamp::parse(&text).unwrap();
            prop_assert_eq!((parsed.unix_ns, parsed.clock), (unix_ns, Clock::Utc));
        }

        #[test]
        fn damaged_text_does_not_panic(text in "(2026-03-02T01:02:03|Mar  2 01:0|2026-0)?[0-9:.+Zéµsm -]{0,16}") {
            Timestamp::parse_prefix(&text);
            Timestamp::parse_syslog_prefix(&text);
            parse_duration(&text);
        }
    }
}
