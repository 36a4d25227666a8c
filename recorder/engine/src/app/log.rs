//! Reads the output of a program: keeps a limited part of it in a file, and finds events and operations in its lines.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock, Mutex};

use itertools::Itertools;
use recorder_system::clock::{monotonic_ns, unix_ns};
use recorder_system::error::{Error, Result};
use recorder_system::{lock, log_tail};
use regex::bytes::{Regex, RegexBuilder};
use run_folder::spec::Election;
use serde::Deserialize;

use super::reporter::{InstanceName, Reporter};
use super::secrets::{self, Ending};

/// Limit on the beginning of a log that is kept. Writing more would slow down the disk that etcd uses.
const FILE_MIB_MAX: u64 = 16;
/// The rest of a longer line is dropped.
const LINE_BYTES_MAX: u64 = 16 << 10;
/// Number of lines that are kept from the end of a log.
const LAST_LINES: usize = 100;

/// Limit on texts of a program in rows.
const TEXT_CHARS_MAX: usize = 200;
/// Limit on a line in messages.
const LINE_CHARS_MAX: usize = 2000;
/// Limit on how far from the present an operation's times may be, in seconds.
const OPERATION_AGE_S_MAX: f64 = 86_400.0;

static OPERATION_KEY: LazyLock<Regex> =
    LazyLock::new(|| compile(r#""laggard_operation""#).expect("a literal is a valid pattern"));
static ALERT_KEY: LazyLock<Regex> =
    LazyLock::new(|| compile(r#""laggard_(alert|rule)""#).expect("the pattern is valid"));

/// Compiles a pattern for log lines, which need not be UTF-8. The error is one line.
pub(super) fn compile(pattern: &str) -> Result<Regex> {
    RegexBuilder::new(pattern).unicode(false).build().map_err(|error| {
        let error = error.to_string();
        let cause = error.lines().last().unwrap_or_default().trim_start_matches("error: ");
        Error::new(format!("invalid regular expression {pattern:?}: {cause}"))
    })
}

/// Returns a program's text for a row: without secrets, omitted values and control characters, and shortened.
pub(super) fn excerpt(text: &[u8]) -> String {
    printable(&secrets::mask(text, Ending::Complete)).chars().take(TEXT_CHARS_MAX).collect()
}

/// As [`excerpt`], for a name that a program reports. It may come from a variable, and must stay distinct from others.
pub(super) fn reported_name(name: &str) -> String {
    to_line(&secrets::mask_text(name), TEXT_CHARS_MAX)
}

/// Returns masked text as one line of a message, without omitted values.
pub(super) fn printable(text: &[u8]) -> String {
    to_line(&secrets::mask_omitted(&String::from_utf8_lossy(text)), LINE_CHARS_MAX)
}

fn to_line(text: &str, chars_max: usize) -> String {
    text.trim().chars().take(chars_max).map(|c| if c.is_control() { ' ' } else { c }).collect()
}

/// What is searched for in the log of a program.
#[derive(Debug)]
pub(super) struct Patterns {
    events: Vec<(String, Regex)>,
    active: Option<Regex>,
    inactive: Option<Regex>,
}

impl Patterns {
    pub(super) fn new(events: &BTreeMap<String, String>, election: Option<&Election>) -> Result<Self> {
        Ok(Self {
            events: events
                .iter()
                .map(|(name, pattern)| Ok((name.clone(), compile(pattern)?)))
                .collect::<Result<_>>()?,
            active: election.map(|election| compile(&election.active)).transpose()?,
            inactive: election.and_then(|election| election.inactive.as_deref()).map(compile).transpose()?,
        })
    }

    /// Returns whether a line says that its copy is active; `None` if it says nothing about that.
    fn activity(&self, line: &[u8]) -> Option<bool> {
        let mut patterns = [(&self.inactive, false), (&self.active, true)].into_iter();
        patterns.find_map(|(pattern, is_active)| pattern.as_ref()?.is_match(line).then_some(is_active))
    }
}

/// An operation that a program has printed as a line of JSON.
#[derive(Debug, Deserialize, PartialEq)]
pub(super) struct ReportedOperation {
    #[serde(rename = "laggard_operation")]
    pub(super) name: String,
    start_unix_s: f64,
    duration_s: f64,
    /// Absent if it succeeded.
    pub(super) error: Option<String>,
}

impl ReportedOperation {
    fn parse(line: &[u8], now_unix_s: f64) -> Result<Self> {
        let operation: Self = serde_json::from_slice(line).map_err(|error| error.to_string())?;
        if (operation.start_unix_s - now_unix_s).abs() > OPERATION_AGE_S_MAX {
            return Err("start_unix_s must be a recent Unix timestamp in seconds".into());
        }
        if !(0.0..=OPERATION_AGE_S_MAX).contains(&operation.duration_s) {
            return Err("duration_s must be between 0 and 86400 seconds".into());
        }
        let error = operation.error.filter(|error| !error.is_empty()).map(|error| excerpt(error.as_bytes()));
        Ok(Self { name: reported_name(&operation.name), error, ..operation })
    }

    pub(super) fn start_unix_ns(&self) -> i64 {
        (self.start_unix_s * 1e9) as i64
    }

    pub(super) fn duration_ns(&self) -> i64 {
        (self.duration_s * 1e9) as i64
    }
}

/// The log of one copy of a program, over all its restarts.
#[derive(Debug)]
pub(super) struct Log {
    name: InstanceName,
    path: PathBuf,
    patterns: Arc<Patterns>,
    reporter: Arc<Reporter>,
    content: Mutex<Content>,
}

#[derive(Debug)]
struct Content {
    file: File,
    written_bytes: u64,
    /// Number of lines that did not fit into the file.
    omitted_lines: u64,
    last_lines: VecDeque<Vec<u8>>,
    /// The latest fatal line that `last_lines` no longer has.
    fatal_line: Option<Vec<u8>>,
}

impl Log {
    pub(super) fn create(
        folder: &Path,
        name: InstanceName,
        patterns: Arc<Patterns>,
        reporter: Arc<Reporter>,
    ) -> Result<Self> {
        let path = folder.join(format!("{}-{}.log", name.program, name.copy));
        let file = File::create(&path).map_err(|error| format!("cannot write {}: {error}", path.display()))?;
        let content =
            Content { file, written_bytes: 0, omitted_lines: 0, last_lines: VecDeque::new(), fatal_line: None };
        Ok(Self { name, path, patterns, reporter, content: Mutex::new(content) })
    }

    /// Reads the output of one process to its end. Blocks.
    pub(super) fn read(&self, output: impl Read) {
        if let Err(error) = self.read_lines(BufReader::new(output)) {
            self.reporter.fail(format!("cannot write {}: {error}", self.path.display()));
        }
    }

    fn read_lines(&self, mut output: impl BufRead) -> io::Result<()> {
        loop {
            let mut line = Vec::new();
            if output.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? == 0 {
                return Ok(());
            }
            let has_newline = line.pop_if(|last| *last == b'\n').is_some();
            let ending = match line.len() as u64 {
                _ if has_newline => Ending::Complete,
                LINE_BYTES_MAX => Ending::Cut,
                _ => Ending::Unterminated,
            };
            let is_complete = has_newline || output.skip_until(b'\n')? > 0;
            // Programs add colours on a terminal, which would break patterns.
            let line = anstream::adapter::strip_bytes(&line).into_vec();
            let problem = self.inspect(&line).err();
            lock(&self.content).push(secrets::mask(&line, ending))?;
            // A program that is killed may leave half a line.
            if let Some(problem) = problem.filter(|_| is_complete) {
                self.reporter.fail(
                    problem.map_message(|problem| format!("{} printed {problem}{}", self.name, self.quote_end())),
                );
            }
        }
    }

    /// Reports what a line means. Fails for a malformed record.
    fn inspect(&self, line: &[u8]) -> Result<()> {
        if OPERATION_KEY.is_match(line) {
            let operation = ReportedOperation::parse(line, unix_ns() as f64 / 1e9).map_err(|error| {
                error.map_message(|problem| format!("an invalid operation record ({problem})")).hint(
                    "print one JSON object per line, with the keys laggard_operation, start_unix_s, duration_s and \
                     (on failure) error",
                )
            })?;
            self.reporter.operation(&self.name, operation);
            return Ok(());
        }
        if ALERT_KEY.is_match(line) {
            return self.reporter.alert(&self.name, line).map_err(|error| {
                error
                    .map_message(|problem| format!("an invalid alert record ({problem})"))
                    .hint("see \"Alerts\" in docs/applications.md for the keys")
            });
        }
        for (event, _) in self.patterns.events.iter().filter(|(_, pattern)| pattern.is_match(line)) {
            self.reporter.event(&self.name, event);
        }
        if let Some(is_active) = self.patterns.activity(line) {
            self.reporter.set_active(&self.name, is_active, monotonic_ns());
        }
        Ok(())
    }

    pub(super) fn is_empty(&self) -> bool {
        lock(&self.content).written_bytes == 0
    }

    /// Returns the last lines, for the end of a message.
    pub(super) fn quote_end(&self) -> String {
        let content = lock(&self.content);
        let lines = content.fatal_line.iter().chain(&content.last_lines).map(|line| printable(line)).collect_vec();
        let lines = lines.iter().map(String::as_str).filter(|line| !line.is_empty()).collect_vec();
        if lines.is_empty() {
            return format!("; {} produced no output", self.name);
        }
        format!("; last log lines of {}:{}", self.name, log_tail::quote(&lines))
    }

    /// Appends the last lines to a file that was cut short, and returns a warning about it.
    pub(super) fn finish(&self) -> Option<String> {
        let mut content = lock(&self.content);
        if content.omitted_lines == 0 {
            return None;
        }
        let kept = match content.append_last_lines() {
            Ok(()) => format!("and the last {LAST_LINES} lines"),
            Err(error) => format!("(cannot append the last lines: {error})"),
        };
        Some(format!(
            "{} produced too much output, so its log was truncated to the first {FILE_MIB_MAX} MiB {kept}",
            self.name
        ))
    }
}

impl Content {
    fn push(&mut self, mut line: Vec<u8>) -> io::Result<()> {
        line.push(b'\n');
        if self.written_bytes < FILE_MIB_MAX << 20 {
            self.file.write_all(&line)?;
            self.written_bytes += line.len() as u64;
        } else {
            self.omitted_lines += 1;
        }
        if self.last_lines.len() == LAST_LINES {
            self.fatal_line =
                self.last_lines.pop_front().filter(|line| log_tail::is_fatal(line)).or(self.fatal_line.take());
        }
        self.last_lines.push_back(line);
        Ok(())
    }

    fn append_last_lines(&mut self) -> io::Result<()> {
        let appended = self.omitted_lines.min(self.last_lines.len() as u64);
        writeln!(self.file, "[the recorder omitted {} lines]", self.omitted_lines - appended)?;
        let mut lines = self.last_lines.iter().skip(self.last_lines.len() - appended as usize);
        lines.try_for_each(|line| self.file.write_all(line))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    const NOW_S: f64 = 1.8e9;

    fn parse(line: &str) -> Result<ReportedOperation> {
        ReportedOperation::parse(line.as_bytes(), NOW_S)
    }

    #[test]
    fn times_in_other_units_are_refused() {
        let in_ms = parse(r#"{"laggard_operation":"put","start_unix_s":1800000000000,"duration_s":0.1}"#);
        assert_eq!(in_ms.unwrap_err().message(), "start_unix_s must be a recent Unix timestamp in seconds");
        let in_ns = parse(r#"{"laggard_operation":"put","start_unix_s":1800000000,"duration_s":2000000}"#);
        assert_eq!(in_ns.unwrap_err().message(), "duration_s must be between 0 and 86400 seconds");
    }

    #[test]
    fn inactive_pattern_wins_over_active_pattern() {
        let election =
            Election { role: "leader".into(), active: "leader".into(), inactive: Some(r"not\s+leader".into()) };
        let patterns = Patterns::new(&BTreeMap::new(), Some(&election)).unwrap();
        let lines: [&[u8]; 3] = [b"I am leader \xff", b"I am not  leader", b"idle"];
        assert_eq!(lines.map(|line| patterns.activity(line)), [Some(true), Some(false), None]);
    }

    #[test]
    fn patroni_is_active_until_a_scheduled_demotion_begins() {
        let (patroni, _) = crate::app::definition::load("patroni").unwrap();
        let patterns = Patterns::new(&BTreeMap::new(), patroni.programs[0].election.as_ref()).unwrap();
        let lines: [&[u8]; 3] = [
            b"INFO: demoting self because DCS is not accessible and I was a leader",
            b"INFO: Demoting self (offline)",
            b"INFO: demoted self because failed to update leader lock in DCS",
        ];
        assert_eq!(lines.map(|line| patterns.activity(line)), [None, Some(false), Some(false)]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), failure_persistence: None, ..Default::default() })]

        #[test]
        fn operations_keep_their_times(age_ms in 0..60_000_i64, duration_us in 0..70_000_000_i64, error in "\\PC{0,300}") {
            let line = json!({
                "laggard_operation": "put",
                "start_unix_s": NOW_S - age_ms as f64 / 1e3,
                "duration_s": duration_us as f64 / 1e6,
                "error": error,
            });
            let operation = parse(&line.to_string()).unwrap();
            prop_assert!((operation.start_unix_ns() - (1_800_000_000_000 - age_ms) * 1_000_000).abs() < 1_000);
            prop_assert!((operation.duration_ns() - duration_us * 1_000).abs() <= 1);
            prop_assert_eq!(operation.error.is_some(), !error.is_empty());
        }

        #[test]
        fn excerpt_is_short_and_has_no_control_characters(bytes in prop::collection::vec(any::<u8>(), 0..500)) {
            let text = excerpt(&[b"failed: ", bytes.as_slice()].concat());
            prop_assert!(text.starts_with("failed:"));
            prop_assert!(text.chars().count() <= TEXT_CHARS_MAX && !text.contains(char::is_control));
        }
    }
}
