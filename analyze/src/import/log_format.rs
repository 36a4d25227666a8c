//! Detects the format of a latency log from its first lines: header, delimiter, decimal separator and units. People
//! edit such files with other programs, and write them with their own scripts.

use std::path::Path;

use super::lines::{Line, Lines, name};
use super::logs::Answer;
use super::number::{Number, PLAIN, Style, Unit};
use crate::{Error, Result};

/// Number of lines that the detection reads.
const SAMPLE_LINES: usize = 1000;
/// Limit on the lines above the header.
const TITLE_LINES_MAX: usize = 20;
const DELIMITERS: [char; 5] = [';', '\t', '|', ',', ' '];
/// Limit on the rate of a script: a loop in a shell starts a program for each operation, and reaches some hundred per
/// second.
pub(super) const SHELL_OPS_PER_S_MAX: f64 = 5000.0;
/// Plausible latencies in seconds: no answer comes over a network in less time, and no script waits longer.
const LATENCY_S: std::ops::Range<f64> = 20e-6..600.0;
/// Plausible average number of concurrent operations of a script; with a wrong unit it is wrong by a factor of a
/// thousand.
const UNDER_WAY: std::ops::Range<f64> = 0.002..64.0;
const KNOWN_HEADERS: &str = "end_ms,latency_ms or start_ms,latency_ms";

/// The columns of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Columns {
    count: usize,
    time: Option<usize>,
    /// Whether the time is that of the operation's end; `None` if it is not known.
    is_end: Option<bool>,
    latency: usize,
    /// Units in the header.
    units: [Option<Unit>; 2],
}

/// The meaning of commas in a file where they also separate cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Commas {
    Separators,
    /// Also in the last number of each line, as in `1700000000000,7,93`.
    InLatency,
    /// Also in both numbers.
    InBoth,
}

/// The format of a log.
#[derive(Debug, Clone)]
pub(super) struct Form {
    delimiter: char,
    columns: Columns,
    commas: Commas,
    style: Style,
    pub(super) time_unit: Unit,
    latency_unit: Unit,
    is_end: bool,
    header: Option<String>,
    /// Number of the last line before the operations.
    above: usize,
}

impl Columns {
    fn of_header(header: &str, delimiter: char) -> Option<Self> {
        let cells = cells(header, delimiter);
        if delimiter == ' ' && cells.len() > 2 {
            // A sentence.
            return None;
        }
        // `Latency (ms)` is `latency_ms`.
        let name = |cell: &String| {
            let words = cell.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
            words.collect::<Vec<_>>().join("_").to_ascii_lowercase()
        };
        let names: Vec<String> = cells.iter().map(name).collect();
        let at = |known: &str| {
            names.iter().enumerate().find_map(|(at, name)| {
                let unit = name.strip_prefix(known)?;
                if unit.is_empty() {
                    return Some((at, None));
                }
                Some((at, Some(Unit::of_symbol(unit.strip_prefix('_')?)?)))
            })
        };
        let (latency, latency_unit) = at("latency")?;
        let known = [("end", Some(true)), ("start", Some(false)), ("timestamp", None), ("time", None)];
        let time = known.into_iter().find_map(|(name, is_end)| Some((at(name)?, is_end)));
        if time.is_none() && names.len() > 1 {
            return None;
        }
        Some(Self {
            count: names.len(),
            time: time.map(|((at, _), _)| at),
            is_end: time.and_then(|(_, is_end)| is_end),
            latency,
            units: [time.and_then(|((_, unit), _)| unit), latency_unit],
        })
    }

    /// Of lines without a header, of which this is one.
    fn of_numbers(line: &str, delimiter: char) -> Option<Self> {
        let cells = cells(line, delimiter);
        let is_number = |cell: &String| {
            cell.starts_with(|c: char| c.is_ascii_digit() || c == '.')
                && cell.chars().all(|c| c.is_ascii_digit() || ".,eE+'".contains(c))
        };
        if !cells.iter().all(is_number) {
            return None;
        }
        let is_time = |at: usize| cells.get(at).is_some_and(|cell| cell.len() >= 9);
        let [time, latency] = match cells.len() {
            1 => [None, Some(0)],
            // `start,end,latency`, and not a latency with a decimal comma.
            3 if is_time(0) && is_time(1) => [Some(1), Some(2)],
            _ => [Some(0), Some(1)],
        };
        let count = if time == Some(1) { 3 } else { cells.len().min(2) };
        let is_end = (time == Some(1)).then_some(true);
        Some(Self { count, time, is_end, latency: latency?, units: [None; 2] })
    }
}

impl Form {
    /// Detects the format and adds notes about it; `None` for a file without lines. Without a header, `is_end` has the
    /// meaning of the first column if other files contain it.
    pub(super) fn of(path: &Path, is_end: Option<bool>, notes: &mut Vec<String>) -> Result<Option<Self>> {
        let mut lines = Lines::open(path)?;
        let mut sample = Vec::new();
        while sample.len() < SAMPLE_LINES
            && let Some(line) = lines.next()?
        {
            if !is_rule(&line.text) {
                sample.push(line);
            }
        }
        let Some(first) = sample.first() else { return Ok(None) };
        // A format with one column is only tried when no line has several: `Latency` may be a title.
        let found = [false, true].into_iter().find_map(|is_single| {
            sample.iter().take(TITLE_LINES_MAX).enumerate().find_map(|(at, line)| {
                let columns = |of: fn(&str, char) -> Option<Columns>| {
                    DELIMITERS.into_iter().find_map(|delimiter| {
                        let columns = of(&line.text, delimiter)?;
                        ((columns.count == 1) == is_single).then_some((delimiter, columns))
                    })
                };
                let header = columns(Columns::of_header).map(|found| (at + 1, Some(line.text.clone()), found));
                header.or_else(|| columns(Columns::of_numbers).map(|found| (at, None, found)))
            })
        });
        let unknown = |line: &Line| {
            let problem = format!("line {} is not a recognized header", line.number);
            Error::import(path, format!("{problem}: {:?}\nhint: use the header {KNOWN_HEADERS}", shortened(&line.text)))
        };
        let Some((from, header, (delimiter, columns))) = found else { return Err(unknown(first)) };
        let titles = &sample[..from - usize::from(header.is_some())];
        if let (None, Some(above)) = (&header, titles.last())
            && cells(&above.text, delimiter).len() == columns.count
        {
            return Err(unknown(above));
        }
        let name = name(path);
        notes.extend(titles.iter().map(|line| {
            format!("{name}: skipped line {}, which is not an operation: {:?}", line.number, shortened(&line.text))
        }));

        let above = from.checked_sub(1).map_or(0, |above| sample[above].number);
        let mut form = Self {
            delimiter,
            columns,
            commas: Commas::Separators,
            style: PLAIN,
            time_unit: Unit::Milliseconds,
            latency_unit: Unit::Milliseconds,
            is_end: true,
            header,
            above,
        };
        let rows: Vec<Vec<String>> = sample[from..].iter().map(|line| cells(&line.text, delimiter)).collect();
        form.find_commas(&rows);
        form.find_style(&rows);
        if form.style.decimal == ',' {
            notes.push(format!("{name}: uses decimal commas"));
        }
        let numbers = sample[from..].iter().filter_map(|line| form.numbers(&line.text).ok());
        let numbers: Vec<_> = numbers.map(|(time, latency)| (time.map(Number::value), latency.value())).collect();
        if numbers.is_empty()
            && let Some(line) = sample.get(from)
            && let Err(problem) = form.numbers(&line.text)
        {
            return Err(Error::import(path, format!("line {} {problem}, and no other line is valid", line.number)));
        }
        form.find_units(&numbers, &name, notes).map_err(|problem| Error::import(path, problem))?;
        form.find_is_end(&numbers, is_end, &name, notes);
        Ok(Some(form))
    }

    /// Whether lines have the time of their operation.
    pub(super) fn is_timed(&self) -> bool {
        self.columns.time.is_some()
    }

    /// Whether a line is skipped without a note: a line above the header, a separator, or a repeated header.
    pub(super) fn skips(&self, line: &Line) -> bool {
        line.number <= self.above || is_rule(&line.text) || self.header.as_ref() == Some(&line.text)
    }

    /// Parses the operation of a line. Without a time it begins at 0.
    pub(super) fn answer(&self, line: &str) -> Result<Answer, String> {
        let (time, latency) = self.numbers(line)?;
        let impossible = || "has a time that is out of range".to_owned();
        let latency_ns = latency.ns(self.latency_unit).ok_or_else(impossible)?;
        let Some(time) = time else { return Ok(Answer { start_ns: 0, end_ns: latency_ns }) };
        let time_ns = time.ns(self.time_unit).ok_or_else(impossible)?;
        let start_ns = if self.is_end { time_ns - latency_ns } else { time_ns };
        let end_ns = start_ns + latency_ns;
        Ok(Answer { start_ns, end_ns })
    }

    /// Parses the time and the latency of a line, in the units of the file.
    fn numbers(&self, line: &str) -> Result<(Option<Number>, Number), String> {
        let mut cells = cells(line, self.delimiter);
        match (self.commas, cells.len()) {
            (Commas::Separators, _) | (_, 2) => {}
            (Commas::InLatency, 3) => cells = vec![cells[0].clone(), cells[1..].join(",")],
            (Commas::InBoth, 4) => cells = cells.chunks(2).map(|number| number.join(",")).collect(),
            _ => return Err("has decimal commas that cannot be distinguished from column separators".to_owned()),
        }
        if cells.len() != self.columns.count {
            return Err("has the wrong number of columns".to_owned());
        }
        let read = |at: usize| Number::read(&cells[at], self.style);
        let time = self.columns.time.map(|at| match read(at) {
            Some(time) if time.is_rounded() => {
                Err(format!("has a timestamp that was rounded by a spreadsheet ({})", cells[at]))
            }
            Some(time) => Ok(time),
            None => Err(format!("has no valid timestamp (expected {}, such as 1700000000000.5)", self.time_unit)),
        });
        let latency = read(self.columns.latency);
        Ok((
            time.transpose()?,
            latency.ok_or_else(|| format!("has no valid latency (expected {}, such as 2.5)", self.latency_unit))?,
        ))
    }

    fn find_commas(&mut self, rows: &[Vec<String>]) {
        let most_have = |count: usize| 2 * rows.iter().filter(|row| row.len() == count).count() > rows.len();
        if self.delimiter == ',' && self.columns.count == 2 {
            let found = [(3, Commas::InLatency), (4, Commas::InBoth)].into_iter().find(|(count, _)| most_have(*count));
            self.commas = found.map_or(Commas::Separators, |(_, commas)| commas);
        }
    }

    fn find_style(&mut self, rows: &[Vec<String>]) {
        let has = |wanted: char| rows.iter().flatten().any(|cell| cell.contains(wanted));
        // Milliseconds of the epoch have so many digits that something stands more than once between them, or nothing.
        let groups = |grouping: char| {
            let of_time = rows.iter().filter_map(|row| row.get(self.columns.time?));
            of_time.clone().any(|cell| cell.matches(grouping).count() > 1)
        };
        let grouping = ['.', ',', '\'', '\u{a0}', '\u{202f}'].into_iter().find(|grouping| groups(*grouping));
        let decimal = match grouping {
            Some(',') => '.',
            _ if self.commas != Commas::Separators || has(',') => ',',
            _ => '.',
        };
        self.style = Style { decimal, grouping };
    }

    /// Determines the units of both columns. The header is used unless its units are implausible.
    fn find_units(
        &mut self,
        numbers: &[(Option<f64>, f64)],
        name: &str,
        notes: &mut Vec<String>,
    ) -> Result<(), String> {
        let [named_time, named_latency] = self.columns.units;
        let times = || numbers.iter().filter_map(|(time, _)| *time);
        let (first, last) = (times().fold(f64::INFINITY, f64::min), times().fold(0.0, f64::max));
        // Two operations have no rate yet.
        let ops_per_s = |unit: Unit| match numbers.len() {
            0..20 => 0.0,
            many => many as f64 / ((last - first) * unit.seconds()),
        };
        let is_possible = |unit: Unit| ops_per_s(unit) <= SHELL_OPS_PER_S_MAX;
        if self.is_timed() && !numbers.is_empty() {
            let of_epoch = Unit::of_epoch(first);
            let usual = named_time.or(of_epoch).unwrap_or(Unit::Milliseconds);
            self.time_unit = match (is_possible(usual), of_epoch) {
                (true, _) => usual,
                // The size of an epoch time is more reliable than a header that may have been copied.
                (false, Some(unit)) => unit,
                (false, None) if named_time.is_some() => usual,
                (false, None) => Unit::ALL.into_iter().find(|unit| is_possible(*unit)).unwrap_or(usual),
            };
            if first == last && numbers.len() >= 20 {
                return Err(format!(
                    "every line has the same timestamp ({first}), probably because of an overflow in the program that \
                     wrote the file"
                ));
            }
            if named_time.is_none() && !is_possible(self.time_unit) {
                return Err(format!(
                    "{:.0} operations per second is implausibly high for the older benchmark scripts\n\
                     hint: if the timestamps are correct, add a header line with the units, as in {}",
                    ops_per_s(self.time_unit),
                    self.as_header(self.time_unit, self.time_unit)
                ));
            }
            if self.time_unit != named_time.unwrap_or(Unit::Milliseconds) {
                notes.push(format!("{name}: assuming timestamps are in {}, based on their magnitude", self.time_unit));
            }
        }

        let mut latencies: Vec<f64> = numbers.iter().map(|(_, latency)| *latency).collect();
        latencies.sort_by(f64::total_cmp);
        let median = latencies.get(latencies.len() / 2).copied().unwrap_or(0.0);
        // Whole milliseconds may be 0.
        let fits = |unit: Unit| median == 0.0 || LATENCY_S.contains(&(median * unit.seconds()));
        let under_way = |unit: Unit| ops_per_s(self.time_unit) * median * unit.seconds();
        let is_likely = |unit: Unit| fits(unit) && (numbers.len() < 20 || UNDER_WAY.contains(&under_way(unit)));
        let usual = named_latency.unwrap_or(self.time_unit);
        let is_right =
            if named_latency.is_some() || usual == Unit::Milliseconds { fits(usual) } else { is_likely(usual) };
        let likely: Vec<_> = Unit::ALL.into_iter().filter(|unit| is_likely(*unit)).collect();
        self.latency_unit = match likely[..] {
            _ if is_right => usual,
            [unit] => unit,
            _ => {
                return Err(format!(
                    "cannot determine the unit of the latencies (median: {median})\n\
                     hint: add a header line with the units, as in {}",
                    self.as_header(self.time_unit, Unit::Milliseconds)
                ));
            }
        };
        if self.latency_unit != named_latency.unwrap_or(Unit::Milliseconds) {
            notes.push(format!("{name}: assuming latencies are in {}, based on their magnitude", self.latency_unit));
        }
        Ok(())
    }

    /// Returns a header that describes this file.
    fn as_header(&self, time: Unit, latency: Unit) -> String {
        match self.is_timed() {
            true => format!("`end_{}{}latency_{}`", time.symbol(), self.delimiter, latency.symbol()),
            false => format!("`latency_{}`", latency.symbol()),
        }
    }

    /// Determines whether the time is that of the end. Scripts add a line when an operation has ended, so ends are in
    /// order.
    fn find_is_end(&mut self, numbers: &[(Option<f64>, f64)], told: Option<bool>, name: &str, notes: &mut Vec<String>) {
        if !self.is_timed() {
            return;
        }
        if let Some(is_end) = self.columns.is_end {
            self.is_end = is_end;
            return;
        }
        let latency = self.latency_unit.seconds() / self.time_unit.seconds();
        let backward = |share: f64| {
            let ends = numbers.iter().filter_map(|(time, took)| Some((*time)? + share * took * latency));
            let ends: Vec<f64> = ends.collect();
            ends.windows(2).filter(|pair| pair[1] < pair[0]).count()
        };
        let is_end = told.unwrap_or_else(|| backward(0.0) <= 2 * backward(1.0));
        self.is_end = is_end;
        let what = if is_end { "end_ms" } else { "start_ms" };
        let why = if told.is_none() && !is_end {
            ", because the lines appear to be ordered by timestamp + latency (the end time)"
        } else {
            ""
        };
        let header =
            if self.header.is_some() { "the header does not specify start or end times" } else { "has no header" };
        notes.push(format!("{name}: {header}; assuming the first column is {what}{why}"));
    }
}

/// Splits a line into cells without quotes.
fn cells(line: &str, delimiter: char) -> Vec<String> {
    // Of a table in Markdown.
    let line = if delimiter == '|' { line.trim_matches('|') } else { line };
    let mut cells = vec![String::new()];
    let mut is_quoted = false;
    for c in line.chars() {
        match c {
            '"' => is_quoted = !is_quoted,
            _ if c == delimiter && !is_quoted => cells.push(String::new()),
            _ => cells.last_mut().expect("there is one").push(c),
        }
    }
    let is_blank = |cell: &String| cell.trim().is_empty();
    // Spreadsheets fill every row up to the longest one; several blanks are one delimiter.
    while cells.len() > 1 && cells.last().is_some_and(is_blank) {
        cells.pop();
    }
    if delimiter == ' ' {
        cells.retain(|cell| !is_blank(cell));
    }
    cells.iter().map(|cell| cell.trim().to_owned()).collect()
}

/// Whether a line is a separator, or metadata of Excel.
fn is_rule(line: &str) -> bool {
    line.chars().all(|c| "-=+|:_;, \t\"`".contains(c)) || line.starts_with("sep=")
}

fn shortened(text: &str) -> String {
    text.chars().take(60).collect()
}
