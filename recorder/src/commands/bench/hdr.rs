//! Writes HdrHistogram logs, in the format of the reference implementation's `HistogramLogReader` and of its plotters.

use std::time::{Duration, SystemTime};

use hdrhistogram::Histogram;
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, Tag};
use recorder_system::error::Result;
use run_folder::output::OutputFile;

use super::results::Measured;
use crate::commands::{write_error, write_output};
use crate::plan::bench::BenchKind;

/// Significant decimal digits of each value.
const DIGITS: u8 = 3;
/// Divisor for the maxima in a log: converts nanoseconds to milliseconds.
const MAX_VALUE_DIVISOR: f64 = 1e6;

/// Writes the log of a benchmark: an interval for each kind, tagged with its name. The file is replaced at once, so
/// that readers never see a part of it.
pub(super) fn write(file: &OutputFile, measured: &[Measured]) -> Result<()> {
    let intervals: Vec<_> = measured.iter().map(Interval::of).collect();
    let log = log(&intervals).map_err(|error| write_error("--hdr", file.path(), &error))?;
    write_output("--hdr", file, &log)
}

/// The log's entry for one kind.
#[derive(Debug)]
struct Interval<'a> {
    kind: BenchKind,
    /// Start of its measurement, after the Unix epoch.
    start: Duration,
    length: Duration,
    response_ns: &'a [i64],
}

impl<'a> Interval<'a> {
    fn of(measured: &'a Measured) -> Self {
        let clock = &measured.manifest.clock;
        let duration = |ns: i64| Duration::from_nanos(ns.max(0).unsigned_abs());
        Self {
            kind: measured.kind,
            start: duration(clock.origin_unix_ns),
            length: duration(clock.workload_end_ns),
            response_ns: &measured.response_ns,
        }
    }
}

fn log(intervals: &[Interval<'_>]) -> std::result::Result<Vec<u8>, Box<dyn std::error::Error>> {
    let base = intervals.first().map_or(Duration::ZERO, |first| first.start);
    let (mut log, mut serializer) = (Vec::new(), V2DeflateSerializer::new());
    let mut writer = IntervalLogWriterBuilder::new()
        .add_comment("[Histogram log format version 1.3]")
        .add_comment("Values are nanoseconds from the scheduled start of each request to its response, or to its deadline if it failed.")
        .with_start_time(SystemTime::UNIX_EPOCH + base)
        .with_base_time(SystemTime::UNIX_EPOCH + base)
        .with_max_value_divisor(MAX_VALUE_DIVISOR)
        .begin_log_with(&mut log, &mut serializer)?;
    for interval in intervals {
        let histogram = histogram(interval.response_ns)?;
        let since_base = interval.start.saturating_sub(base);
        writer.write_histogram(&histogram, since_base, interval.length, Tag::new(interval.kind.as_str()))?;
    }
    Ok(log)
}

fn histogram(times_ns: &[i64]) -> std::result::Result<Histogram<u64>, Box<dyn std::error::Error>> {
    let value = |ns: &i64| ns.max(&0).unsigned_abs();
    // 2 is the smallest upper limit that a histogram can have.
    let highest = times_ns.iter().map(value).max().unwrap_or(0).max(2);
    let mut histogram = Histogram::new_with_bounds(1, highest, DIGITS)?;
    for ns in times_ns {
        histogram.record(value(ns))?;
    }
    Ok(histogram)
}

#[cfg(test)]
mod tests {
    use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};

    use super::*;

    #[test]
    fn a_log_has_a_tagged_interval_for_each_kind() {
        let times = [1_000_000, 2_000_000, 5_000_000];
        let start = Duration::from_secs(1_800_000_000);
        let interval = |kind, at_ms, response_ns| Interval {
            kind,
            start: start + Duration::from_millis(at_ms),
            length: Duration::from_millis(250),
            response_ns,
        };
        // The second kind has no acknowledged operation.
        let log =
            log(&[interval(BenchKind::Put, 0, &times[..]), interval(BenchKind::Transaction, 1_500, &[])]).unwrap();
        assert!(log.starts_with(b"#[Histogram log format version 1.3]\n#Values are nanoseconds"));
        let mut entries = Vec::new();
        for entry in IntervalLogIterator::new(&log) {
            match entry.expect("it is a log") {
                LogEntry::StartTime(time) | LogEntry::BaseTime(time) => assert_eq!(time, start),
                LogEntry::Interval(interval) => {
                    assert_eq!(interval.duration(), Duration::from_millis(250));
                    entries.push((interval.tag().map(|tag| tag.as_str()), interval.start_timestamp(), interval.max()));
                }
            }
        }
        let expected_max = histogram(&times).unwrap().max() as f64 / MAX_VALUE_DIVISOR;
        assert!((expected_max - 5.0).abs() < 0.005, "three digits");
        assert_eq!(entries.len(), 2);
        assert_eq!((entries[0].0, entries[0].1), (Some("put"), Duration::ZERO));
        assert!((entries[0].2 - expected_max).abs() < 0.001, "{}", entries[0].2);
        assert_eq!(entries[1], (Some("transaction"), Duration::from_millis(1_500), 0.0));
    }
}
