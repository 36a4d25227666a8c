//! Parses `latency.log`, `anomaly.log` and `throughput.csv`.

use std::path::Path;

use run_folder::operation::Kind;

use super::lines::{Lines, name};
use super::log_format::Form;
use super::number::{Number, PLAIN, Unit};
use crate::{Error, Result};

const NS_PER_S: f64 = 1e9;
/// Number of invalid lines that are named.
const NAMED_MAX: usize = 3;
/// Whole milliseconds are often the same by chance.
const DOUBLED_SHARE: usize = 20;

/// An acknowledged operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Answer {
    pub(super) start_ns: i64,
    pub(super) end_ns: i64,
}

/// An operation that was not acknowledged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Failure {
    /// Number of its line.
    pub(super) line: usize,
    pub(super) kind: Kind,
    pub(super) end_ns: i64,
}

/// Collects invalid lines: they refuse the file, or are only counted if the user allows it.
#[derive(Debug)]
pub(super) struct Unusable<'a> {
    path: &'a Path,
    is_lenient: bool,
    count: usize,
    named: Vec<String>,
}

impl<'a> Unusable<'a> {
    pub(super) fn new(path: &'a Path, is_lenient: bool) -> Self {
        Self { path, is_lenient, count: 0, named: Vec::new() }
    }

    /// Adds an invalid line.
    pub(super) fn push(&mut self, line: usize, problem: &str) -> Result<()> {
        if !self.is_lenient {
            let problem = format!("line {line} {problem}\nhint: fix the line, or use --lenient to skip invalid lines");
            return Err(Error::import(self.path, problem));
        }
        self.count += 1;
        if self.named.len() < NAMED_MAX {
            self.named.push(format!("line {line} {problem}"));
        }
        Ok(())
    }

    pub(super) fn note(self) -> Option<String> {
        let lines = if self.count == 1 { "line" } else { "lines" };
        let more = if self.count > self.named.len() { "; ..." } else { "" };
        (self.count > 0)
            .then(|| format!("{}: skipped {} {lines}: {}{more}", name(self.path), self.count, self.named.join("; ")))
    }
}

/// Content of `latency.log`.
#[derive(Debug, Default)]
pub(super) struct Latencies {
    /// In the order of their start.
    pub(super) answers: Vec<Answer>,
    /// Unit of the times; absent if the file has none, so that every answer begins at 0.
    pub(super) time_unit: Option<Unit>,
    pub(super) notes: Vec<String>,
}

/// Reads `latency.log`. Without a header, `is_end` has the meaning of its first column if other files contain it.
pub(super) fn latency(path: &Path, is_end: Option<bool>, is_lenient: bool) -> Result<Latencies> {
    let mut notes = Vec::new();
    let Some(form) = Form::of(path, is_end, &mut notes)? else { return Ok(Latencies::default()) };
    let mut unusable = Unusable::new(path, is_lenient);
    let mut answers = Vec::new();
    let mut lines = Lines::open(path)?;
    while let Some(line) = lines.next()? {
        if form.skips(&line) {
            continue;
        }
        match form.answer(&line.text) {
            Ok(answer) => {
                if !line.is_ended {
                    notes.push(format!(
                        "{}: line {} has no trailing newline and may be truncated",
                        name(path),
                        line.number
                    ));
                }
                answers.push(answer);
            }
            // The script was killed while it wrote the line.
            Err(_) if !line.is_ended => {
                notes.push(format!("{}: skipped line {}, which is truncated", name(path), line.number));
            }
            Err(problem) => unusable.push(line.number, &problem)?,
        }
    }
    notes.extend(unusable.note());
    answers.sort_unstable();
    let doubled = answers.windows(2).filter(|pair| pair[0] == pair[1]).count();
    if doubled > 0 && form.is_timed() && answers.len() / doubled < DOUBLED_SHARE {
        notes.push(format!(
            "{}: found duplicate lines ({doubled}); each is imported as a separate operation",
            name(path)
        ));
    }
    Ok(Latencies { answers, time_unit: form.is_timed().then_some(form.time_unit), notes })
}

/// Reads `anomaly.log`, whose times are of the same unit as those of `latency.log`.
pub(super) fn anomalies(path: &Path, unit: Unit, is_lenient: bool, notes: &mut Vec<String>) -> Result<Vec<Failure>> {
    let mut unusable = Unusable::new(path, is_lenient);
    let mut rows = Vec::new();
    let mut lines = Lines::open(path)?;
    while let Some(line) = lines.next()? {
        if line.number == 1 && line.text.to_ascii_lowercase().starts_with("end_ms") {
            continue;
        }
        let failure = line.text.split_once([',', ';', '\t']).and_then(|(time, what)| {
            let [time, kind] = [time, what].map(|cell| cell.trim().trim_matches('"').to_ascii_lowercase());
            let kind = Kind::ALL.iter().copied().find(|known| kind.strip_suffix("_failed") == Some(known.as_str()))?;
            Some(Failure { line: line.number, kind, end_ns: Number::read(&time, PLAIN)?.ns(unit)? })
        });
        match failure {
            Some(failure) => rows.push(failure),
            None if !line.is_ended => {
                notes.push(format!("{}: skipped line {}, which is truncated", name(path), line.number));
            }
            None => unusable.push(line.number, "is malformed (expected a line such as 1700000000000.5,PUT_FAILED)")?,
        }
    }
    notes.extend(unusable.note());
    Ok(rows)
}

/// Returns the number of operations in `throughput.csv`, in total and in the busiest second, which are compared with
/// the lines of `latency.log`.
pub(super) fn throughput(path: &Path) -> Result<Option<(u64, u64)>> {
    let (mut sum, mut most) = (0_u64, 0);
    let mut lines = Lines::open(path)?;
    while let Some(line) = lines.next()? {
        let second = line.text.split_once([',', ';', '\t']);
        let ops = second.and_then(|(_, ops)| ops.trim().trim_matches('"').parse::<u64>().ok());
        match ops {
            Some(ops) => {
                sum = sum.saturating_add(ops);
                most = most.max(ops);
            }
            None if line.number == 1 => {}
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

    fn latency_of(text: &str, is_lenient: bool) -> Result<Latencies, String> {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("latency.log");
        fs::write(&path, text).expect("a file");
        latency(&path, None, is_lenient)
            .map_err(|error| error.to_string().replace(&*path.to_string_lossy(), "latency.log"))
    }

    #[test]
    fn every_header_that_there_was() {
        let expected = [Answer { start_ns: 98_000_000, end_ns: 100_000_000 }];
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
            "end_ms latency_ms\n100   2\n",
            "end_ms,latency_ms\n100,2\nend_ms,latency_ms\n",
        ] {
            assert_eq!(latency_of(text, false).expect(text).answers, expected, "{text:?}");
        }
        let texts = ["time,took\n1,2\n", "GET /index.html 200\nGET /a 200\n", "2024-08-17 14:15:03 12\n"];
        insta::assert_snapshot!(texts.map(|text| latency_of(text, false).unwrap_err()).join("\n"), @r#"
        latency.log: line 1 is not a recognized header: "time,took"
        hint: use the header end_ms,latency_ms or start_ms,latency_ms
        latency.log: line 1 is not a recognized header: "GET /index.html 200"
        hint: use the header end_ms,latency_ms or start_ms,latency_ms
        latency.log: line 1 is not a recognized header: "2024-08-17 14:15:03 12"
        hint: use the header end_ms,latency_ms or start_ms,latency_ms
        "#);
    }

    /// A log of puts, some 25 a second, that take 8.5 ms and more.
    fn log(line: impl Fn(i64, f64) -> String) -> String {
        (0..100).map(|at| line(1_723_995_000_000 + 40 * at, 7.5 + (at % 9) as f64 / 4.0) + "\n").collect()
    }

    #[test]
    fn the_same_log_as_other_programs_save_it() {
        let plain = latency_of(&log(|end, took| format!("{end},{took}")), false).unwrap();
        assert_eq!((plain.answers.len(), plain.notes.len()), (100, 1), "{:?}", plain.notes);
        let comma = |number: f64| number.to_string().replace('.', ",");
        let grouped = |ms: i64| {
            let digits = ms.to_string();
            [&digits[..1], &digits[1..4], &digits[4..7], &digits[7..10], &digits[10..]].join(".")
        };
        let mut notes = Vec::new();
        for text in [
            log(|end, took| format!("{end};{}", comma(took))),
            log(|end, took| format!("{end},{}", comma(took))),
            log(|end, took| format!("{}.0;{took}", end)),
            log(|end, took| format!("{};{}", grouped(end), comma(took))),
            log(|end, took| format!("{:e},{took:e}", end as f64)),
            log(|end, took| format!("{},{}", end as f64 / 1e3, took / 1e3)),
            log(|end, took| format!("{},{took}", end as f64 / 1e3)),
            log(|end, took| format!("{},{}", end * 1000, took * 1e3)),
            "end_ms,latency_ms\n".to_owned() + &log(|end, took| format!("{end},{}", took / 1e3)),
        ] {
            let found = latency_of(&text, false).unwrap_or_else(|error| panic!("{error}\n{}", &text[..80]));
            let differ = |(one, other): (&Answer, &Answer)| (one.start_ns - other.start_ns).abs() > 1000;
            assert!(!plain.answers.iter().zip(&found.answers).any(differ), "{}", &text[..80]);
            assert_eq!(found.answers.len(), 100);
            notes.push(found.notes.join("\n"));
        }
        insta::assert_snapshot!(notes.join("\n\n"));
    }

    #[test]
    fn what_cannot_be_is_refused_with_advice_that_works() {
        // All at once, as after a spreadsheet, or twenty thousand a second.
        let fast: String = (0..100).map(|at| format!("{},7\n", 1_723_995_000_000_i64 + at / 20)).collect();
        let error = latency_of(&fast, false).unwrap_err();
        let (_, header) = error.split_once("as in `").expect("an example");
        let header = header.trim_end_matches('`');
        assert_eq!(latency_of(&format!("{header}\n{fast}"), false).unwrap().answers.len(), 100);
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
        assert_eq!(starts.answers, ends.answers);
        insta::assert_snapshot!(starts.notes[0], @"latency.log: has no header; assuming the first column is start_ms, because the lines appear to be ordered by timestamp + latency (the end time)");
    }

    #[test]
    fn lines_that_cannot_be_read_are_named_or_counted() {
        let text = "end_ms,latency_ms\n100,2\n100,x\n1e5,2\n100\n100,2,3\n300,1\n";
        let error = latency_of(text, false).unwrap_err();
        insta::assert_snapshot!(error, @"
        latency.log: line 3 has no valid latency (expected milliseconds, such as 2.5)
        hint: fix the line, or use --lenient to skip invalid lines
        ");
        let parsed = latency_of(text, true).expect("lenient");
        assert_eq!(parsed.answers.len(), 2);
        assert_eq!(parsed.notes.len(), 1);
        insta::assert_snapshot!(parsed.notes[0], @"latency.log: skipped 4 lines: line 3 has no valid latency (expected milliseconds, such as 2.5); line 4 has a timestamp that was rounded by a spreadsheet (1e5); line 5 has the wrong number of columns; ...");
    }

    #[test]
    fn rows_are_sorted_and_doubled_ones_stay() {
        let parsed = latency_of("end_ms,latency_ms\n300,1\n100,2\n300,1\n", false).expect("lines");
        let ends: Vec<_> = parsed.answers.iter().map(|answer| answer.end_ns / NS_PER_MS).collect();
        assert_eq!(ends, [100, 300, 300]);
        insta::assert_snapshot!(parsed.notes[0], @"latency.log: found duplicate lines (1); each is imported as a separate operation");
    }

    #[test]
    fn a_line_that_was_being_written_when_the_script_died() {
        let parsed = latency_of("end_ms,latency_ms\n100,2\n30", false).expect("lines");
        assert_eq!((parsed.answers.len(), parsed.notes.len()), (1, 1), "{:?}", parsed.notes);
        let parsed = latency_of("end_ms,latency_ms\n100,2\n300,1", false).expect("lines");
        assert_eq!((parsed.answers.len(), parsed.notes.len()), (2, 1), "{:?}", parsed.notes);
    }

    #[test]
    fn numbers_alone_are_latencies() {
        let parsed = latency_of("52\n48\n", false).expect("lines");
        assert_eq!((parsed.answers[1].end_ns, parsed.time_unit), (52 * NS_PER_MS, None));
    }
}
