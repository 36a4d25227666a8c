//! Detects how a latency log writes its values, from its first rows, and parses its rows.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::path::Path;

use run_folder::operation::Kind;

use super::Options;
use super::cells::Row;
use super::columns::{Column, Columns, is_number, propose};
use super::layout::{COLUMNS_HINT, Layout, shortened};
use super::number::{DecimalMark, Time, Unit, parse_iso};
use super::operations::{Request, Status};
use super::questions::{Answer, Question};
use super::units::{ROWS_MIN, Sample};
use super::words::{self, StatusColumn};

/// Number of rows that the detection reads.
const SAMPLE_ROWS: usize = 1000;
const DECIMAL_HINT: &str = "hint: name the log's decimal mark with either --decimal point or --decimal comma";

/// What other files, or the log's name, say about it. Its header takes precedence.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Conventions {
    /// Whether times are ends.
    pub(super) is_end: Option<bool>,
    pub(super) latency_unit: Option<Unit>,
    pub(super) has_script_name: bool,
}

/// Why a row cannot be read. The text follows `line N`.
#[derive(Debug)]
pub(super) enum RowError {
    /// `--lenient` may skip it.
    Malformed(String),
    /// Skipping it could hide all failures, or the slowest requests.
    Ambiguous(Question),
}

#[derive(Debug)]
pub(super) struct LogFormat {
    pub(super) layout: Layout,
    pub(super) columns: Columns,
    /// The value of `--decimal`.
    stated_mark: Option<DecimalMark>,
    /// How many numbers in a row are split by a decimal comma: none, the latency as in `1700000000000,7,93`, or both.
    split_numbers: usize,
    time_mark: DecimalMark,
    /// `None` if no cell of the sample shows it.
    latency_mark: Option<DecimalMark>,
    pub(super) time_unit: Unit,
    /// `None` if each cell must have its own.
    latency_unit: Option<Unit>,
    is_end: bool,
}

impl LogFormat {
    /// Detects the format, and adds notes on what was assumed; `None` for a file without rows.
    pub(super) fn detect(
        path: &Path,
        conventions: Conventions,
        options: &Options,
        notes: &mut Vec<String>,
    ) -> Result<Option<Self>, Question> {
        let Some(layout) = Layout::detect(path, &options.columns, notes)? else { return Ok(None) };
        let mut rows = layout.rows(path)?;
        let mut sample = Vec::new();
        while sample.len() < SAMPLE_ROWS
            && let Some(row) = rows.next()?
        {
            sample.push(row);
        }
        if sample.is_empty() {
            return Ok(None);
        }
        Self::new(layout, &sample, conventions, options, notes).map(Some)
    }

    fn new(
        layout: Layout,
        rows: &[Row],
        conventions: Conventions,
        options: &Options,
        notes: &mut Vec<String>,
    ) -> Result<Self, Question> {
        let mut columns = Columns::new(&layout.header, rows, &options.columns, notes)?;
        columns.latency.unit = columns.latency.unit.or(conventions.latency_unit);
        let mut format = Self {
            layout,
            columns,
            stated_mark: options.decimal,
            split_numbers: 0,
            time_mark: DecimalMark::Point,
            latency_mark: None,
            time_unit: Unit::Milliseconds,
            latency_unit: Some(Unit::Milliseconds),
            is_end: true,
        };
        format.split_numbers = format.count_split_numbers(rows)?;
        format.check_error_codes(rows)?;
        format.find_decimal_marks(rows, notes);
        format.find_units(rows, conventions, notes)?;
        format.find_is_end(rows, conventions, notes);
        Ok(format)
    }

    fn count_split_numbers(&self, rows: &[Row]) -> Result<usize, Question> {
        let count = self.layout.count();
        let longer: Vec<usize> = rows.iter().map(|row| row.cells.len()).filter(|cells| *cells > count).collect();
        let has_commas = self.layout.delimiter == ',';
        let is_stated = has_commas && self.stated_mark == Some(DecimalMark::Comma);
        let may_be_decimal =
            has_commas && count == 2 && self.columns.time.is_some() && self.stated_mark != Some(DecimalMark::Point);
        if !self.layout.has_header() && !is_stated && 2 * longer.len() > rows.len() {
            // A status would be in every row, and have few values.
            let values: BTreeSet<_> = rows.iter().filter_map(|row| row.cells.last()).collect();
            if !may_be_decimal || (100 * longer.len() > 95 * rows.len() && values.len() < 10) {
                let decimals = if may_be_decimal { ", or use --decimal comma" } else { "" };
                let text = format!("has {} columns, but no header\n{COLUMNS_HINT}{decimals}", longer[0]);
                return Err(Question::new(text, propose(&[], &rows[0].cells)));
            }
        }
        let usual = [1, 2].into_iter().find(|extra| {
            may_be_decimal && 2 * longer.iter().filter(|cells| **cells == count + extra).count() > rows.len()
        });
        Ok(usual.unwrap_or(usize::from(is_stated)))
    }

    /// Refuses a column of errors that seems to have the decimals of the latency before it, in rows of the right width.
    fn check_error_codes(&self, rows: &[Row]) -> Result<(), Question> {
        let next = self.columns.statuses.iter().find(|(column, _)| column.index == self.columns.latency.index + 1);
        let Some((column, StatusColumn::Error | StatusColumn::ExitCode)) = next else { return Ok(()) };
        let whole = rows.iter().filter(|row| {
            row.width <= self.layout.width && self.columns.latency.cell(&row.cells).parse::<u64>().is_ok()
        });
        let codes: Vec<u64> = whole.flat_map(|row| column.cell(&row.cells).parse()).filter(|code| *code > 0).collect();
        let look_like_decimals = 2 * codes.len() > rows.len() && codes.iter().collect::<BTreeSet<_>>().len() > 5;
        if look_like_decimals && self.layout.delimiter == ',' && self.stated_mark != Some(DecimalMark::Point) {
            return Err(format!(
                "the column {:?} seems to have the decimals of the latencies\n\
                 hint: save the file with decimal points, or use --decimal point if these are error codes",
                column.name
            )
            .into());
        }
        Ok(())
    }

    fn find_decimal_marks(&mut self, rows: &[Row], notes: &mut Vec<String>) {
        let rows: Vec<_> = rows.iter().flat_map(|row| self.align(row)).collect();
        let times: Vec<&str> = rows.iter().filter_map(|cells| Some(self.columns.time.as_ref()?.cell(cells))).collect();
        let latencies: Vec<&str> =
            rows.iter().map(|cells| self.columns.latency.cell(cells)).filter(|cell| is_number(cell)).collect();
        // A program that separates the thousands of timestamps does so for latencies too.
        let grouped_time = times.iter().find(|time| time.matches(['.', ',']).count() > 1);
        self.latency_mark =
            self.stated_mark.or_else(|| decimal_mark(&latencies)).or_else(|| DecimalMark::proven_by(grouped_time?));
        self.time_mark = decimal_mark(&times).or(self.latency_mark).unwrap_or(DecimalMark::Point);
        if self.latency_mark.unwrap_or(self.time_mark) == DecimalMark::Comma {
            notes.push("uses decimal commas".to_owned());
        }
        if times.iter().any(|time| parse_iso(time, false).is_some()) {
            notes.push("assuming that timestamps without a time zone are in UTC".to_owned());
        }
    }

    fn find_units(&mut self, rows: &[Row], conventions: Conventions, notes: &mut Vec<String>) -> Result<(), Question> {
        let mut sample = Sample {
            has_header: self.layout.has_header(),
            has_script_name: conventions.has_script_name,
            ..Sample::default()
        };
        for row in rows {
            match self.align(row).and_then(|cells| Ok((self.time(&cells)?, self.latency(&cells)?))) {
                Ok((time, latency)) => {
                    sample.times.extend(time);
                    sample.latencies.extend(latency);
                }
                Err(RowError::Ambiguous(question)) => return Err(question.at_line(row.line.number)),
                Err(RowError::Malformed(_)) => {}
            }
        }
        if sample.latencies.is_empty()
            && rows.iter().all(|row| self.parse(row).is_err())
            && let Err(RowError::Malformed(problem)) = self.parse(&rows[0])
        {
            return Err(format!("line {} {problem}, and no other line is valid", rows[0].line.number).into());
        }
        if let Some(column) = &self.columns.time {
            self.time_unit = sample.time_unit(column, notes)?;
        }
        let unit = sample.latency_unit(&self.columns.latency, self.time_unit, notes)?;
        let has_own_units = sample.latencies.iter().any(|latency| latency.unit.is_some());
        self.latency_unit = if has_own_units { self.columns.latency.unit } else { Some(unit) };
        Ok(())
    }

    fn find_is_end(&mut self, rows: &[Row], conventions: Conventions, notes: &mut Vec<String>) {
        let Some(column) = &self.columns.time else { return };
        if let Some(is_end) = column.is_end() {
            self.is_end = is_end;
            return;
        }
        let mut requests: Vec<Request> = rows.iter().flat_map(|row| self.parse(row)).collect();
        requests.retain(|request| request.status != Status::FailedWithoutLatency);
        let sign = if conventions.is_end.is_none() { sign_of_starts(&requests) } else { None };
        self.is_end = conventions.is_end.unwrap_or(sign.is_none());
        let meaning = if self.is_end { "end" } else { "start" };
        let reason = sign.map_or(String::new(), |sign| format!(", because {sign}"));
        notes.push(if self.layout.has_header() || column.is_stated {
            format!("assuming the column {:?} has the {meaning} of each request{reason}", column.name)
        } else {
            format!("has no header; assuming the first column is {meaning}_{}{reason}", self.time_unit.symbol())
        });
    }

    /// Parses a row. In a log without times, its request begins at 0.
    pub(super) fn parse(&self, row: &Row) -> Result<Request, RowError> {
        let cells = self.align(row)?;
        let time = self.time(&cells)?;
        let latency = self.latency(&cells)?;
        let kind = self.columns.kind.as_ref().map(|column| word(&cells, column, words::parse_kind));
        let (kind, is_failed_kind) = kind.transpose()?.unwrap_or((Kind::Put, false));
        // The script for disk delays writes NaN for a failure.
        let is_nan = self.columns.latency.cell(&cells).eq_ignore_ascii_case("nan") && self.columns.statuses.is_empty();
        let has_failed = is_failed_kind || is_nan || self.has_failed_status(&cells)?;
        let unit = self.latency_unit.unwrap_or(Unit::Milliseconds);
        let status = match (has_failed, latency) {
            (false, Some(_)) => Status::Acknowledged,
            (true, Some(_)) => Status::Failed,
            (true, None) => Status::FailedWithoutLatency,
            (false, None) => {
                return Err(RowError::Malformed(format!("has no valid latency (expected {unit}, such as 2.5)")));
            }
        };
        let latency_ns = to_ns(latency, unit)?;
        let start_ns = to_ns(time, self.time_unit)? - if self.is_end && time.is_some() { latency_ns } else { 0 };
        let phase = self.columns.phase.as_ref().map(|column| word(&cells, column, words::parse_phase)).transpose()?;
        Ok(Request { line: row.line.number as u32, start_ns, end_ns: start_ns + latency_ns, kind, status, phase })
    }

    /// Whether a row that could be read has more or fewer cells than the header, so that they may have shifted.
    pub(super) fn is_ragged(&self, row: &Row) -> bool {
        let count = self.layout.count();
        count > 2 && !(count..=self.layout.width + self.split_numbers).contains(&row.width)
    }

    /// Returns a row's cells in the positions of their columns.
    fn align<'a>(&self, row: &'a Row) -> Result<Cow<'a, [String]>, RowError> {
        let mut cells = Cow::from(&row.cells);
        let latency = self.columns.latency.index;
        let last_number = self.columns.time.as_ref().map_or(latency, |time| time.index.max(latency));
        // A delimiter within a cell pushes a number into the next column, and perhaps only an empty cell off the end.
        let is_wide = row.width > self.layout.width || cells.len() > self.layout.count();
        let may_be_shifted = is_wide && cells.get(last_number + 1).is_some_and(|cell| is_number(cell));
        if may_be_shifted && self.split_numbers == 1 {
            if cells[latency].len() > 1 && cells[latency].starts_with('0') {
                let problem = "seems to have a decimal comma in its timestamp\nhint: save the file with decimal points";
                return Err(RowError::Ambiguous(problem.to_owned().into()));
            }
            let decimals = cells.to_mut().remove(latency + 1);
            cells.to_mut()[latency] += &format!(",{decimals}");
        } else if self.split_numbers == 2 && cells.len() == 4 {
            cells = cells.chunks(2).map(|parts| parts.join(",")).collect();
        }
        if cells.len() > self.layout.count() {
            return Err(RowError::Malformed("has too many columns".to_owned()));
        }
        if may_be_shifted && self.split_numbers == 0 && self.stated_mark.is_none() && self.layout.delimiter == ',' {
            return Err(RowError::Ambiguous(String::from(
                "has more cells than the header, so a comma may have shifted them\n\
                 hint: quote cells with commas, or use --decimal comma; if the lines only end in a comma, use --decimal point",
            ).into()));
        }
        Ok(cells)
    }

    /// Returns the time if the log has times.
    fn time(&self, cells: &[String]) -> Result<Option<Time>, RowError> {
        let Some(column) = &self.columns.time else { return Ok(None) };
        let cell = column.cell(cells);
        let problem = match Time::parse_timestamp(cell, self.time_mark) {
            Some(time) if !time.number.is_rounded() => return Ok(Some(time)),
            Some(_) => format!("has a timestamp that was rounded by a spreadsheet ({cell})"),
            None => "has no valid timestamp (expected a number, or a time such as 2024-08-17T14:15:03.25Z)".to_owned(),
        };
        Err(RowError::Malformed(problem))
    }

    /// Returns the latency if it is valid.
    fn latency(&self, cells: &[String]) -> Result<Option<Time>, RowError> {
        let column = &self.columns.latency;
        let cell = column.cell(cells);
        let Some(latency) = Time::parse_duration(cell, self.latency_mark.unwrap_or(DecimalMark::Point)) else {
            return Ok(None);
        };
        // Spreadsheets that separate thousands with points separate cells with semicolons.
        let has_doubtful_mark = cell.contains(',') || (cell.contains('.') && self.layout.delimiter == ';');
        if self.latency_mark.is_none() && has_doubtful_mark && DecimalMark::proven_by(cell).is_none() {
            let text = format!("has the latency {cell}, which may have decimals or thousands\n{DECIMAL_HINT}");
            let mark = if cell.contains(',') { DecimalMark::Point } else { DecimalMark::Comma };
            return Err(RowError::Ambiguous(Question::new(text, [Answer::Decimal(mark)])));
        }
        if latency.unit.or(self.latency_unit).is_none() && latency.number.value() > 0.0 {
            let choices = [Unit::Seconds, Unit::Milliseconds].map(|unit| column.unit_option(unit));
            return Err(RowError::Ambiguous(Question::with_choices(
                "has a latency without a unit, unlike others",
                &choices,
            )));
        }
        Ok(Some(latency))
    }

    /// One column that reports a failure is enough, but all must report a success.
    fn has_failed_status(&self, cells: &[String]) -> Result<bool, RowError> {
        for column in &self.columns.possible_statuses {
            word(cells, column, words::check_ignored)?;
        }
        let mut result = Ok(false);
        for (column, status) in &self.columns.statuses {
            match word(cells, column, |cell| status.is_failure(cell)) {
                Ok(true) => return Ok(true),
                Ok(false) => {}
                Err(error) => result = Err(error),
            }
        }
        result
    }
}

/// Returns the decimal mark that a cell proves, or that all cells have.
fn decimal_mark(cells: &[&str]) -> Option<DecimalMark> {
    cells.first()?;
    let marks = [DecimalMark::Point, DecimalMark::Comma];
    let common = marks.into_iter().find(|mark| cells.iter().all(|cell| cell.contains(mark.character())));
    cells.iter().find_map(|cell| DecimalMark::proven_by(cell)).or(common)
}

/// Returns why the times must be starts, if they must. The requests were read as if they were ends.
fn sign_of_starts(requests: &[Request]) -> Option<&'static str> {
    let shifted: Vec<Request> = requests
        .iter()
        .map(|request| Request { start_ns: request.end_ns, end_ns: 2 * request.end_ns - request.start_ns, ..*request })
        .collect();
    // Scripts add a line when a request has ended, so ends are in order.
    if count_unordered(requests) > 2 * count_unordered(&shifted) {
        Some("the lines appear to be ordered by timestamp + latency (the end time)")
    } else if requests.len() > ROWS_MIN && count_overlaps(requests) > 1 && count_overlaps(&shifted) == 0 {
        Some("only then does each request begin after the previous one has ended")
    } else {
        None
    }
}

fn count_unordered(requests: &[Request]) -> usize {
    requests.windows(2).filter(|pair| pair[1].end_ns < pair[0].end_ns).count()
}

fn count_overlaps(requests: &[Request]) -> usize {
    requests.windows(2).filter(|pair| pair[1].start_ns < pair[0].end_ns).count()
}

fn word<T>(cells: &[String], column: &Column, parse: impl Fn(&str) -> Result<T, &'static str>) -> Result<T, RowError> {
    parse(column.cell(cells)).map_err(|advice| {
        let meaning = match column.cell(cells) {
            // The first request has probably succeeded.
            "0" if column.status().is_some() => "exit_code",
            "1" if column.status().is_some() => "success",
            cell if column.status().is_none() && words::check_ignored(cell).is_err() => "status",
            _ => "unused",
        };
        let text = format!(
            "has {:?} in the column {:?}, whose meaning is unknown\nhint: {advice}, or ignore it with {}",
            shortened(column.cell(cells)),
            column.name,
            column.option("unused")
        );
        RowError::Ambiguous(Question::new(text, [column.option(meaning)]))
    })
}

fn to_ns(time: Option<Time>, unit: Unit) -> Result<i64, RowError> {
    let ns = time.map_or(Some(0), |time| time.ns(unit));
    ns.ok_or_else(|| RowError::Malformed("has a time that is out of range".to_owned()))
}
