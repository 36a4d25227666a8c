//! Parses `latency.log`, `anomaly.log` and `throughput.csv`.

use std::ops::RangeInclusive;
use std::path::Path;

use itertools::Itertools;
use run_folder::operation::Kind;

use super::cells::{Row, Rows, UNCLOSED_QUOTE};
use super::choice::Candidates;
use super::layout::Layout;
use super::lines::name;
use super::number::{DecimalMark, Time, Unit};
use super::operations::{Request, Status};
use super::reading::Conventions;
use super::row_parser::RowParser;
use super::survey::{self, Profile};
use super::table::{RowError, Table};
use super::{Options, duplicates, question};
use crate::numbers::counted;
use crate::{Error, Result};

const NS_PER_S: f64 = 1e9;
/// Number of invalid lines that are named.
const NAMED_MAX: usize = 3;
/// Number of rows that show how a log writes its numbers.
const HEAD_ROWS: usize = 1000;
/// A finer clock hides nothing that an analysis looks at.
const COARSE_STEP_S_MIN: f64 = 0.05;

/// The content of `latency.log` or `anomaly.log`.
#[derive(Debug, Default)]
pub(super) struct Log {
    /// In the order of their start, or of the file if it has no times.
    pub(super) requests: Vec<Request>,
    /// Unit of the times; absent if the file has none, so that every request begins at 0.
    pub(super) time_unit: Option<Unit>,
    /// Whether its rows say which requests failed.
    pub(super) has_statuses: bool,
    pub(super) has_kinds: bool,
    /// Whether a line was skipped that may have been a failure.
    pub(super) may_lack_failures: bool,
    /// See [`run_folder::manifest::Imported::may_be_starts`].
    pub(super) may_be_starts: Option<String>,
    /// See [`run_folder::manifest::Imported::clock_step_ms`].
    pub(super) clock_step_ms: Option<u64>,
    invalid_lines: usize,
    first_problems: Vec<String>,
    pub(super) notes: Vec<String>,
}

impl Log {
    /// Adds a row, or returns why the file is refused.
    fn add(&mut self, row: &Row, request: Result<Request, RowError>) -> Result<(), String> {
        let number = row.number;
        match request {
            Ok(request) => self.requests.push(request),
            // The script was killed while it wrote the line.
            Err(_) if !row.is_ended => {
                self.notes.push(format!("skipped line {number}, which is truncated"));
                self.may_lack_failures = self.has_statuses;
            }
            Err(RowError::Ambiguous(problem)) => return Err(format!("line {number} {problem}")),
            Err(RowError::Malformed(problem)) => {
                self.may_lack_failures = true;
                self.invalid_lines += 1;
                self.first_problems
                    .extend((self.invalid_lines <= NAMED_MAX).then(|| format!("line {number} {problem}")));
            }
        }
        Ok(())
    }

    /// Refuses invalid lines unless they may be skipped, and puts the file's name before the notes.
    fn finish(mut self, path: &Path, is_lenient: bool) -> Result<Self> {
        if let Some(first) = self.first_problems.first() {
            let invalid = self.invalid_lines;
            if invalid > self.requests.len() {
                let total = invalid + self.requests.len();
                let hint = format!(
                    "fix or remove the file; with {invalid} of {total} lines invalid, --lenient does not apply"
                );
                return Err(Error::import(path, format!("{first}\nhint: {hint}")));
            }
            if !is_lenient {
                return Err(Error::import(
                    path,
                    format!("{first}\nhint: fix the line, or use --lenient to skip invalid lines"),
                ));
            }
            let more = if invalid > NAMED_MAX { "; ..." } else { "" };
            self.notes.push(format!("skipped {}: {}{more}", counted(invalid, "line"), self.first_problems.join("; ")));
        }
        self.notes = self.notes.iter().map(|note| format!("{}: {note}", name(path))).collect();
        Ok(self)
    }
}

/// Reads `latency.log`.
pub(super) fn latency(path: &Path, conventions: Conventions, options: &Options) -> Result<Log> {
    let mut log = Log::default();
    let Some(layout) = Layout::detect(path, &options.columns, &mut log.notes)? else { return Ok(log) };
    let mut rows = layout.rows(path)?;
    let head: Vec<Row> = std::iter::from_fn(|| rows.next().transpose()).take(HEAD_ROWS).collect::<Result<_>>()?;
    let Some(first) = head.first() else { return Ok(log) };
    let tables = Table::list(&layout, &head, options, &mut log.notes).map_err(refuse(path))?;
    let surveys =
        keep_possible(tables.iter().map(|table| survey::survey(table, path).map(|profiles| (table, profiles))))?;
    let candidates = choose(&surveys, conventions, &options.command).map_err(refuse(path))?;
    let table = candidates.table;
    let parser = RowParser::new(&candidates).map_err(refuse(path))?;
    log.notes.extend(parser.notes(first));
    // The script for disk delays has NaN for every failure.
    log.has_statuses = !parser.statuses.is_empty() || table.layout.names == ["op", "seconds"];
    let mut rows = table.layout.rows(path)?;
    let mut first_ragged = None;
    while let Some(row) = rows.next()? {
        // Concatenated files repeat their header.
        if row.cells == table.layout.names {
            continue;
        }
        if parser.has_swallowed_rows(&row) {
            return Err(Error::import(path, format!("line {} {UNCLOSED_QUOTE}\nhint: fix the line", row.number)));
        }
        let request = parser.parse(&row);
        if request.is_ok() && table.is_ragged(&row) {
            first_ragged.get_or_insert(row.number);
        }
        if request.is_ok() && !row.is_ended {
            log.notes.push(format!("line {} has no trailing newline and may be truncated", row.number));
        }
        log.add(&row, request).map_err(refuse(path))?;
    }
    if let (Some(problem), []) = (log.first_problems.first(), &log.requests[..]) {
        return Err(Error::import(path, format!("{problem}, and no other line is valid")));
    }
    if let Some(line) = first_ragged {
        log.notes.push(format!(
            "line {line} is the first with more or fewer cells than the header; assuming that none has shifted"
        ));
    }
    log.time_unit = parser.time_unit();
    log.may_be_starts = parser.may_be_starts();
    let coarse_step_s = parser.clock_step_s().filter(|step_s| *step_s >= COARSE_STEP_S_MIN);
    log.clock_step_ms = coarse_step_s.map(|step_s| (step_s * 1e3).round() as u64);
    log.has_statuses |= log.requests.iter().any(|request| request.status == Status::Failed);
    log.has_kinds = parser.kind.is_some();
    if log.time_unit.is_some() {
        log.requests.sort_unstable_by_key(|request| (request.start_ns, request.end_ns, request.line));
        duplicates::settle(&mut log.requests, options.duplicates, &options.command).map_err(refuse(path))?;
    }
    log.finish(path, options.is_lenient)
}

/// Returns the only reading that fits, or else the question which of them is right.
fn choose<'a>(
    surveys: &'a [(&'a Table, Vec<Profile<'a>>)],
    conventions: Conventions,
    command: &str,
) -> Result<Candidates<'a>, String> {
    let weighed = surveys.iter().map(|(table, profiles)| Candidates::weigh(table, profiles, conventions));
    let mut all = keep_possible(weighed)?;
    match &all[..] {
        [only] if only.are_settled() => Ok(all.remove(0)),
        _ => Err(question::ask(&all, command)),
    }
}

/// Returns the results that succeeded, or the first error if none did.
fn keep_possible<T, E>(results: impl Iterator<Item = Result<T, E>>) -> Result<Vec<T>, E> {
    let (possible, errors): (Vec<T>, Vec<E>) = results.partition_result();
    match errors.into_iter().next() {
        Some(error) if possible.is_empty() => Err(error),
        _ => Ok(possible),
    }
}

fn refuse(path: &Path) -> impl Fn(String) -> Error {
    move |problem| Error::import(path, problem)
}

/// Reads `anomaly.log`, whose times have the unit of `latency.log`, and must lie in `run_ns`.
pub(super) fn anomalies(path: &Path, unit: Unit, run_ns: &RangeInclusive<i64>, is_lenient: bool) -> Result<Log> {
    let mut log = Log { has_statuses: true, ..Log::default() };
    let mut rows = Rows::open_simple(path)?;
    while let Some(row) = rows.next()? {
        if row.number == 1 && row.cells.first().is_some_and(|cell| cell.eq_ignore_ascii_case("end_ms")) {
            continue;
        }
        let failure = match parse_anomaly(&row.cells, unit) {
            Some(failure) if run_ns.contains(&failure.end_ns) => Ok(failure),
            Some(_) => Err("is outside the time range of latency.log, so it comes from another clock or run"),
            None => Err("is malformed (expected a line such as 1700000000000.5,PUT_FAILED)"),
        };
        let failure = failure.map_err(|problem| RowError::Malformed(problem.to_owned()));
        log.add(&row, failure).map_err(refuse(path))?;
    }
    log.finish(path, is_lenient)
}

fn parse_anomaly(cells: &[String], unit: Unit) -> Option<Request> {
    let [time, event] = cells else { return None };
    let kind = Kind::named(event.to_ascii_lowercase().strip_suffix("_failed")?)?;
    let end_ns = Time::parse_timestamp(time, DecimalMark::Point)?.ns(unit)?;
    Some(Request { start_ns: end_ns, end_ns, kind, status: Status::FailedWithoutLatency, phase: None, line: 0 })
}

/// Returns the number of operations in `throughput.csv`, in total and in the busiest second, which are compared with
/// the lines of `latency.log`.
pub(super) fn throughput(path: &Path) -> Result<Option<(u64, u64)>> {
    let (mut sum, mut most) = (0_u64, 0);
    let mut rows = Rows::open_simple(path)?;
    while let Some(Row { number, cells, .. }) = rows.next()? {
        match cells.get(1).and_then(|ops| ops.parse::<u64>().ok()) {
            Some(ops) => {
                sum = sum.saturating_add(ops);
                most = most.max(ops);
            }
            None if number == 1 => {}
            None => return Ok(None),
        }
    }
    Ok(Some((sum, most)))
}

/// Converts nanoseconds to seconds, for messages.
pub(super) fn in_seconds(ns: i64) -> f64 {
    ns as f64 / NS_PER_S
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const NS_PER_MS: i64 = 1_000_000;

    fn latency_of(text: &str, is_lenient: bool) -> Result<Log, String> {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("latency.log");
        fs::write(&path, text).expect("a file");
        latency(
            &path,
            Conventions { has_script_name: true, ..Conventions::default() },
            &Options { is_lenient, command: "analyze import .".to_owned(), ..Options::default() },
        )
        .map_err(|error| error.to_string().replace(&*path.to_string_lossy(), "latency.log"))
    }

    #[test]
    fn every_header_that_there_was() {
        let expected = [Request {
            start_ns: 98_000_000,
            end_ns: 100_000_000,
            kind: Kind::Put,
            status: Status::Acknowledged,
            phase: None,
            line: 0,
        }];
        for text in [
            "end_ms,latency_ms\n100,2\n",
            "\u{feff}END_MS, LATENCY_MS\r\n100,2\r\n",
            "start_ms,latency_ms\n98,2\n",
            "100,2\n",
            "start_ms,end_ms,latency_ms\n98,100,2\n",
            "latency_ms,end_ms\n\n2.0,100.000000\n",
            "End (ms);Latency (ms)\n100;2\n",
            "| end_ms | latency_ms |\n|---|---|\n| 100 | 2 |\n",
            "Puts on Monday\nsep=;\n\nend_ms;latency_ms;;\n100;2;;\n;;;\n",
            "end_s\tlatency_us\n0.1\t2000\n",
            "\"end_ms\",\"latency_ms\"\n\"100\",\"2,0\"\n",
            "duration,60\nend_ms,latency_ms,method\n100,2,POST\n",
            "end_ms,latency_ms,status\n100,2,ok\n200,2",
            "end_ms latency_ms\n100   2\n",
            "end_ms,latency_ms\n100,2\nend_ms,latency_ms\n",
        ] {
            let requests = latency_of(text, false).expect(text).requests;
            assert!(
                requests.iter().map(|request| Request { line: 0, ..*request }).eq(expected),
                "{text:?}: {requests:?}"
            );
        }
        let texts = ["time,took\n1,2\n", "GET /index.html 200\nGET /a 200\n", "2024-08-17 14:15:03 12\n"];
        insta::assert_snapshot!(texts.map(|text| latency_of(text, false).unwrap_err()).join("\n"));
    }

    /// A log of puts, some 25 a second, that take 8.5 ms and more.
    fn log(line: impl Fn(i64, f64) -> String) -> String {
        (0..100).map(|at| line(1_723_995_000_000 + 40 * at, 7.5 + (at % 9) as f64 / 4.0) + "\n").collect()
    }

    #[test]
    fn the_same_log_as_other_programs_save_it() {
        let plain = latency_of(&log(|end, took| format!("{end},{took}")), false).unwrap();
        assert_eq!((plain.requests.len(), plain.notes.len()), (100, 1), "{:?}", plain.notes);
        let comma = |number: f64| number.to_string().replace('.', ",");
        let grouped = |ms: i64| {
            let digits = ms.to_string();
            [&digits[..1], &digits[1..4], &digits[4..7], &digits[7..10], &digits[10..]].join(".")
        };
        let mut notes = Vec::new();
        for text in [
            log(|end, took| format!("{end};{}", comma(took))),
            "end_ms,latency_ms\n".to_owned() + &log(|end, took| format!("{end},{}", comma(took))),
            log(|end, took| format!("{}.0;{took}", end)),
            log(|end, took| format!("{};{}", grouped(end), comma(took))),
            log(|end, took| format!("{:e},{took:e}", end as f64)),
            log(|end, took| format!("{},{}", end as f64 / 1e3, took / 1e3)),
            log(|end, took| format!("{},{took}", end as f64 / 1e3)),
            log(|end, took| format!("{},{}", end * 1000, took * 1e3)),
            log(|end, took| format!("{end},{}", took * 1e3)),
        ] {
            let found = latency_of(&text, false).unwrap_or_else(|error| panic!("{error}\n{}", &text[..80]));
            let differ = |(one, other): (&Request, &Request)| (one.start_ns - other.start_ns).abs() > 1000;
            assert!(!plain.requests.iter().zip(&found.requests).any(differ), "{}", &text[..80]);
            assert_eq!(found.requests.len(), 100);
            notes.push(found.notes.join("\n"));
        }
        insta::assert_snapshot!(notes.join("\n\n"));
        // As seconds, these requests would end within the log.
        let maybe_seconds = log(|end, took| format!("{},{}", end as f64 / 1e3, took / 4.0));
        assert!(latency_of(&maybe_seconds, false).unwrap_err().contains("--column 2=latency_s"));
    }

    #[test]
    fn what_cannot_be_is_refused_with_advice_that_works() {
        // All at once, as after a spreadsheet, or twenty thousand a second.
        let fast: String = (0..100).map(|at| format!("{},7\n", 1_723_995_000_000_i64 + at / 20)).collect();
        let error = latency_of(&fast, false).unwrap_err();
        assert!(error.contains("--column 1=time_ms"), "{error}");
        assert_eq!(latency_of(&format!("end_ms,latency_ms\n{fast}"), false).unwrap().requests.len(), 100);
        let error = latency_of(&log(|_, took| format!("2147483647,{took}")), true).unwrap_err();
        insta::assert_snapshot!(error, @"latency.log: every line has the same timestamp (2147483647), probably because of an overflow in the program that wrote the file");
        let rounded = log(|_, took| format!("1.72E+12,{took}"));
        let error = latency_of(&rounded, false).unwrap_err();
        assert_eq!(latency_of(&rounded, true).unwrap_err(), error);
        insta::assert_snapshot!(error, @"latency.log: line 1 has a timestamp that was rounded by a spreadsheet (1.72E+12), and no other line is valid");
    }

    #[test]
    fn starts_are_told_from_ends_by_their_order() {
        // Ten at once, of which each takes another time; a line is written at the end.
        let mut rows: Vec<(i64, i64)> = (0..500).map(|at| (1_723_995_000_000 + 7 * at, 50 + 37 * at % 90)).collect();
        rows.sort_by_key(|(start, took)| start + took);
        let starts: String = rows.iter().map(|(start, took)| format!("{start},{took}\n")).collect();
        let ends: String = rows.iter().map(|(start, took)| format!("{},{took}\n", start + took)).collect();
        let [starts, ends] = [starts, ends].map(|text| latency_of(&text, false).unwrap());
        assert_eq!(starts.requests, ends.requests);
        insta::assert_snapshot!(starts.notes[0], @"latency.log: has no header; assuming the first column is start_ms, because the lines appear to be ordered by timestamp + latency (the end time)");
    }

    #[test]
    fn lines_that_cannot_be_read_are_named_or_counted() {
        let text = "end_ms,latency_ms\n100,2\n100,x\n1e5,2\n100\n100,2,3\n300,1\n400,1\n500,1\n";
        let error = latency_of(text, false).unwrap_err();
        insta::assert_snapshot!(error, @"
        latency.log: line 3 has no valid latency (expected milliseconds, such as 2.5)
        hint: fix the line, or use --lenient to skip invalid lines
        ");
        let parsed = latency_of(text, true).expect("lenient");
        assert_eq!(parsed.requests.len(), 4);
        assert_eq!(parsed.notes.len(), 1);
        insta::assert_snapshot!(parsed.notes[0], @"latency.log: skipped 4 lines: line 3 has no valid latency (expected milliseconds, such as 2.5); line 4 has a timestamp that was rounded by a spreadsheet (1e5); line 5 has no valid latency (expected milliseconds, such as 2.5); ...");
    }

    #[test]
    fn rows_are_sorted_and_doubled_ones_stay() {
        let parsed = latency_of("end_ms,latency_ms\n300,1\n100,2\n300,1\n", false).expect("lines");
        let ends: Vec<_> = parsed.requests.iter().map(|answer| answer.end_ns / NS_PER_MS).collect();
        assert_eq!(ends, [100, 300, 300]);
    }

    #[test]
    fn a_line_that_was_being_written_when_the_script_died() {
        let parsed = latency_of("end_ms,latency_ms\n100,2\n30", false).expect("lines");
        assert_eq!((parsed.requests.len(), parsed.notes.len()), (1, 1), "{:?}", parsed.notes);
        let parsed = latency_of("end_ms,latency_ms\n100,2\n300,1", false).expect("lines");
        assert_eq!((parsed.requests.len(), parsed.notes.len()), (2, 1), "{:?}", parsed.notes);
    }

    #[test]
    fn ambiguous_and_mostly_invalid_logs_are_refused_even_if_lenient() {
        let logs = [
            log(|end, took| format!("{end},{took:.0},503")),
            log(|end, took| format!("{end},{}", took.to_string().replace('.', ","))),
            "end_ms,latency_ms\n".to_owned() + &log(|end, took| format!("{end},{}", took / 1e3)),
            log(|end, took| format!("{end};{took};0")),
            log(|end, took| format!("{end},{took},FAILED")),
            log(|end, took| format!("{end},{}", took / 20.0)),
            log(|end, took| format!("{},{took}", end % 10_000 / 20)),
            "1,400\n2,400\n3,400\n".to_owned(),
            "0.4\n0.5\n".to_owned(),
            log(|end, took| format!("{end},{}", 2000.0 + took)),
            "end_ms,elapsed_ms,duration_ms\n100,2,3\n".to_owned(),
            "elapsed_s,time_ms\n1,2\n".to_owned(),
            "end_ms,latency_ms,state\n100,2,done\n200,2,FAILED\n".to_owned(),
            "end_ms,latency_ms,failed\n100,2,0\n200,2,\n".to_owned(),
            "sec,latency_ms\n1,2\n".to_owned(),
            "end_ms,latency_ms,status\n100,2,0\n".to_owned(),
            "end_ms,latency_ms,status\n100,2,ok\n200,2,ok\n300,2,\n".to_owned(),
            "end_ms,latency_ms,operation\n100,2,compact\n".to_owned(),
            "end_ms,latency_ms,phase\n100,2,B\n".to_owned(),
            "end_ms,latency_ms,error\n100,2,\"lost\n200,2,\n".to_owned(),
            "end_ms,latency_ms\n100,2\n200,x\n300,x\n".to_owned(),
        ];
        insta::assert_snapshot!(logs.map(|text| latency_of(&text, true).expect_err(&text)).join("\n\n"));
    }

    #[test]
    fn numbers_alone_are_latencies() {
        for text in ["52\n48\n", "Run 3\nlatency_ms\n52\n48\n"] {
            let parsed = latency_of(text, false).expect("lines");
            assert_eq!((parsed.requests[0].end_ns, parsed.time_unit), (52 * NS_PER_MS, None));
        }
    }
}
