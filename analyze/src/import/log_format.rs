//! Detects the format of a latency log from its first lines, and parses its rows. People edit such files with other
//! programs, and write them with their own scripts.

use std::collections::BTreeSet;
use std::path::Path;

use run_folder::operation::Kind;

use super::cells::{DELIMITERS, Row, Rows, Splitter, is_separator};
use super::columns::{Columns, is_number};
use super::lines::{Line, Lines};
use super::number::{Number, PLAIN, Style, Unit};
use super::operations::{Request, Status};
use super::timing::Sample;
use super::words;
use crate::{Error, Result};

/// Number of rows that the detection reads.
const SAMPLE_ROWS: usize = 1000;
/// Limit on the lines above the header.
const TITLE_LINES_MAX: usize = 20;
const HEADER_HINT: &str = "hint: use a header such as end_ms,latency_ms or start_s,latency_us,status,operation,phase";

/// What other files, or the log's name, say about it. Its header takes precedence.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Conventions {
    /// Whether times are ends.
    pub(super) is_end: Option<bool>,
    pub(super) latency_unit: Option<Unit>,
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

/// Why a row cannot be read. The text follows `line N`.
#[derive(Debug)]
pub(super) enum RowError {
    /// `--lenient` may skip it.
    Malformed(String),
    /// Skipping it could hide all failures.
    UnknownWord(String),
}

#[derive(Debug, Clone)]
pub(super) struct LogFormat {
    delimiter: char,
    pub(super) columns: Columns,
    commas: Commas,
    style: Style,
    pub(super) time_unit: Unit,
    latency_unit: Unit,
    is_end: bool,
    /// Number of the last line before the requests.
    above: usize,
}

impl LogFormat {
    /// Detects the format, and adds notes on what was assumed; `None` for a file without lines.
    pub(super) fn detect(path: &Path, conventions: Conventions, notes: &mut Vec<String>) -> Result<Option<Self>> {
        let mut lines = Lines::open(path)?;
        let mut head = Vec::new();
        while head.len() < TITLE_LINES_MAX
            && let Some(line) = lines.next()?
        {
            head.extend(Some(line).filter(|line| !is_separator(&line.text)));
        }
        if head.is_empty() {
            return Ok(None);
        }
        let mut format = Self::from_head(&head, notes).map_err(|line| {
            let problem = format!("line {} is not a recognized header: {:?}", line.number, shortened(&line.text));
            Error::import(path, format!("{problem}\n{HEADER_HINT}"))
        })?;
        let mut rows = format.rows(path)?;
        let mut sample = Vec::new();
        while sample.len() < SAMPLE_ROWS
            && let Some(row) = rows.next()?
        {
            sample.push(row);
        }
        format.refine(&sample, conventions, notes).map_err(|problem| Error::import(path, problem))?;
        Ok(Some(format))
    }

    pub(super) fn rows(&self, path: &Path) -> Result<Rows> {
        Rows::open(path, self.delimiter, self.above)
    }

    /// Finds the delimiter and the columns, or returns the line that should have been a header.
    fn from_head<'a>(head: &'a [Line], notes: &mut Vec<String>) -> Result<Self, &'a Line> {
        let mut candidates = Vec::new();
        for mut splitter in DELIMITERS.map(Splitter::new) {
            for (position, line) in head.iter().enumerate() {
                let cells = splitter.split(&line.text).unwrap_or_default();
                // Words between blanks are a title, unless they also name a time.
                let header =
                    Columns::from_header(&cells).filter(|columns| splitter.delimiter != ' ' || columns.time.is_some());
                let columns = header.or_else(|| Columns::from_numbers(&cells));
                candidates.extend(columns.map(|columns| (position, splitter.delimiter, columns)));
            }
        }
        // A single column comes last, because `Latency` may be a title.
        let best = candidates.into_iter().min_by_key(|(position, _, columns)| (columns.count == 1, *position));
        let (position, delimiter, columns) = best.ok_or(&head[0])?;
        let has_header = !columns.names.is_empty();
        let mut titles = &head[..position];
        if !has_header {
            // Lines that begin like requests are invalid rows, which must not be skipped as titles.
            let mut splitter = Splitter::new(delimiter);
            let rows = Vec::from_iter(titles.iter().map(|line| splitter.split(&line.text).unwrap_or_default()));
            let count = rows.iter().take_while(|cells| !cells.first().is_some_and(|cell| is_number(cell))).count();
            titles = &titles[..count];
            let width = splitter.split(&head[position].text).map_or(0, |cells| cells.len());
            if let Some(last) = titles.last().filter(|_| [columns.count, width].contains(&rows[count - 1].len())) {
                return Err(last);
            }
        }
        notes.extend(titles.iter().map(|line| {
            format!("skipped line {}, which is not an operation: {:?}", line.number, shortened(&line.text))
        }));
        Ok(Self {
            delimiter,
            columns,
            commas: Commas::Separators,
            style: PLAIN,
            time_unit: Unit::Milliseconds,
            latency_unit: Unit::Milliseconds,
            is_end: true,
            above: if has_header { head[position].number } else { titles.last().map_or(0, |line| line.number) },
        })
    }

    /// Completes the format from the first rows.
    fn refine(&mut self, rows: &[Row], conventions: Conventions, notes: &mut Vec<String>) -> Result<(), String> {
        let Some(first) = rows.first() else { return Ok(()) };
        let ignored = self.columns.check(&first.cells)?;
        notes.extend((!ignored.is_empty()).then(|| format!("ignored columns: {}", ignored.join(", "))));
        self.commas = self.find_commas(rows)?;
        self.style = self.find_style(rows);
        notes.extend((self.style.decimal == ',').then(|| "uses decimal commas".to_owned()));
        let mut sample = Sample::default();
        for (time, latency) in rows.iter().flat_map(|row| self.numbers(&row.cells)) {
            sample.times.extend(latency.and(time).map(Number::value));
            sample.latencies.extend(latency.map(Number::value));
        }
        if rows.iter().all(|row| self.parse(&row.cells).is_err())
            && sample.latencies.is_empty()
            && let Err(RowError::Malformed(problem)) = self.parse(&first.cells)
        {
            return Err(format!("line {} {problem}, and no other line is valid", first.line.number));
        }
        self.find_units(&sample, conventions, notes)?;
        self.find_is_end(&sample, conventions, notes);
        Ok(())
    }

    fn find_commas(&self, rows: &[Row]) -> Result<Commas, String> {
        let longer = Vec::from_iter(rows.iter().map(|row| row.cells.len()).filter(|count| *count > self.columns.count));
        if 2 * longer.len() <= rows.len() {
            return Ok(Commas::Separators);
        }
        let may_be_decimal = self.delimiter == ',' && self.columns.count == 2 && self.columns.time.is_some();
        // A status would be in every row, and have few values.
        let values = BTreeSet::from_iter(rows.iter().filter_map(|row| row.cells.last()));
        let may_be_status = 100 * longer.len() > 95 * rows.len() && values.len() < 10;
        if self.columns.names.is_empty() && (!may_be_decimal || may_be_status) {
            let decimals = if may_be_decimal { "; if the commas are decimal, name only two columns" } else { "" };
            return Err(format!("has {} columns, but no header\n{HEADER_HINT}{decimals}", longer[0]));
        }
        let most = [(3, Commas::InLatency), (4, Commas::InBoth)].into_iter().find(|(count, _)| {
            may_be_decimal && 2 * longer.iter().filter(|other| *other == count).count() > rows.len()
        });
        Ok(most.map_or(Commas::Separators, |(_, commas)| commas))
    }

    fn find_style(&self, rows: &[Row]) -> Style {
        let times = rows.iter().filter_map(|row| row.cells.get(self.columns.time?.index));
        let latencies = rows.iter().filter_map(|row| row.cells.get(self.columns.latency.index));
        // An epoch time has so many digits that a separator of groups occurs several times.
        let grouping = ['.', ',', '\'', '\u{a0}', '\u{202f}']
            .into_iter()
            .find(|grouping| times.clone().any(|cell| cell.matches(*grouping).count() > 1));
        let has_commas = self.commas != Commas::Separators || times.chain(latencies).any(|cell| cell.contains(','));
        Style { decimal: if has_commas && grouping != Some(',') { ',' } else { '.' }, grouping }
    }

    fn find_units(&mut self, sample: &Sample, conventions: Conventions, notes: &mut Vec<String>) -> Result<(), String> {
        if let Some(time) = sample.constant_time() {
            return Err(format!(
                "every line has the same timestamp ({time}), probably because of an overflow in the program that wrote \
                 the file"
            ));
        }
        if self.columns.names.is_empty() && sample.counts_rows() {
            return Err("cannot tell whether the first column has times or row numbers\n\
                        hint: add a header such as end_s,latency_ms or id,latency_s"
                .to_owned());
        }
        // The scripts write milliseconds and no header.
        let default = self.columns.names.is_empty().then_some(Unit::Milliseconds);
        if let Some(time) = self.columns.time {
            self.time_unit = sample.time_unit(time.unit).map_err(|problem| self.ask_for_units(&problem))?;
            if Some(self.time_unit) != time.unit.or(default) {
                notes.push(format!("assuming timestamps are in {}, based on their magnitude", self.time_unit));
            }
        }
        let named = self.columns.latency.unit.or(conventions.latency_unit);
        self.latency_unit =
            sample.latency_unit(named, self.time_unit).map_err(|problem| self.ask_for_units(&problem))?;
        if Some(self.latency_unit) != named.or(default) {
            notes.push(format!("assuming latencies are in {}, based on their magnitude", self.latency_unit));
        }
        Ok(())
    }

    fn ask_for_units(&self, problem: &str) -> String {
        let time = self.columns.time.map(|_| format!("end_{}{}", self.time_unit.symbol(), self.delimiter));
        format!(
            "{problem}\nhint: give the file's units (s, ms, us or ns) in its header, as in `{}latency_ms`",
            time.unwrap_or_default()
        )
    }

    fn find_is_end(&mut self, sample: &Sample, conventions: Conventions, notes: &mut Vec<String>) {
        let known = self.columns.is_end.or(conventions.is_end);
        let scale = self.latency_unit.seconds() / self.time_unit.seconds();
        let sign = sample.sign_of_starts(scale).filter(|_| known.is_none());
        self.is_end = known.unwrap_or(sign.is_none());
        let Some(time) = self.columns.time.filter(|_| self.columns.is_end.is_none()) else { return };
        let assumption = match self.columns.names.get(time.index) {
            Some(name) => format!("assuming the column {name:?}"),
            None => "has no header; assuming the first column".to_owned(),
        };
        let meaning = if self.is_end { "end" } else { "start" };
        let reason = sign.map_or(String::new(), |sign| format!(", because {sign}"));
        notes.push(format!("{assumption} is {meaning}_{}{reason}", self.time_unit.symbol()));
    }

    /// Parses a row. In a log without times, its request begins at 0.
    pub(super) fn parse(&self, cells: &[String]) -> Result<Request, RowError> {
        let (time, latency) = self.numbers(cells).map_err(RowError::Malformed)?;
        let (kind, is_failed_kind) =
            self.word(cells, self.columns.kind, words::parse_kind)?.unwrap_or((Kind::Put, false));
        // The script for disk delays writes NaN for a failure.
        let is_nan =
            cell(cells, self.columns.latency.index).eq_ignore_ascii_case("nan") && self.columns.statuses.is_empty();
        let has_failed = is_failed_kind || is_nan || self.has_failed_status(cells)?;
        let status = match (has_failed, latency) {
            (false, Some(_)) => Status::Acknowledged,
            (true, Some(_)) => Status::Failed,
            (true, None) => Status::FailedWithoutLatency,
            (false, None) => {
                let problem = format!("has no valid latency (expected {}, such as 2.5)", self.latency_unit);
                return Err(RowError::Malformed(problem));
            }
        };
        let latency_ns = to_ns(latency, self.latency_unit)?;
        let start_ns = to_ns(time, self.time_unit)? - if self.is_end && time.is_some() { latency_ns } else { 0 };
        let is_under_fault = self.word(cells, self.columns.phase, words::is_fault_phase)?;
        Ok(Request { start_ns, end_ns: start_ns + latency_ns, kind, status, is_under_fault })
    }

    /// One column that reports a failure is enough, but all must report a success.
    fn has_failed_status(&self, cells: &[String]) -> Result<bool, RowError> {
        for index in &self.columns.possible_statuses {
            self.word(cells, Some(*index), words::check_ignored)?;
        }
        let mut result = Ok(false);
        for (index, column) in &self.columns.statuses {
            match self.word(cells, Some(*index), |cell| column.is_failure(cell)) {
                Ok(Some(true)) => return Ok(true),
                Ok(_) => {}
                Err(error) => result = Err(error),
            }
        }
        result
    }

    /// Parses the word in a column, if the log has that column.
    fn word<T>(
        &self,
        cells: &[String],
        index: Option<usize>,
        parse: impl Fn(&str) -> Result<T, &'static str>,
    ) -> Result<Option<T>, RowError> {
        let Some(index) = index else { return Ok(None) };
        parse(cell(cells, index)).map(Some).map_err(|advice| {
            RowError::UnknownWord(format!(
                "has {:?} in the column {:?}, whose meaning is unknown\nhint: {advice}, or rename it to `unused`",
                shortened(cell(cells, index)),
                self.columns.names[index]
            ))
        })
    }

    /// Returns the time if the log has times, and the latency if it is valid, in the units of the file.
    fn numbers(&self, cells: &[String]) -> Result<(Option<Number>, Option<Number>), String> {
        let cells = match (self.commas, cells.len()) {
            (Commas::Separators, _) | (_, 2) => cells,
            (Commas::InLatency, 3) => &[cells[0].clone(), cells[1..].join(",")],
            (Commas::InBoth, 4) => &[cells[..2].join(","), cells[2..].join(",")],
            _ => return Err("has decimal commas that cannot be distinguished from column separators".to_owned()),
        };
        if cells.len() > self.columns.count {
            return Err("has too many columns".to_owned());
        }
        let time =
            self.columns.time.map(|time| cell(cells, time.index)).map(|text| match Number::read(text, self.style) {
                Some(time) if time.is_rounded() => {
                    Err(format!("has a timestamp that was rounded by a spreadsheet ({text})"))
                }
                Some(time) => Ok(time),
                None => Err(format!("has no valid timestamp (expected {}, such as 1700000000000.5)", self.time_unit)),
            });
        Ok((time.transpose()?, Number::read(cell(cells, self.columns.latency.index), self.style)))
    }
}

/// A row may end before its last cells if they are empty.
fn cell(cells: &[String], index: usize) -> &str {
    cells.get(index).map_or("", String::as_str)
}

fn to_ns(number: Option<Number>, unit: Unit) -> Result<i64, RowError> {
    let ns = number.map_or(Some(0), |number| number.ns(unit));
    ns.ok_or_else(|| RowError::Malformed("has a time that is out of range".to_owned()))
}

fn shortened(text: &str) -> String {
    text.chars().take(60).collect()
}
