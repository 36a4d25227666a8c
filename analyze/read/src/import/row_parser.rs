//! Parses the rows of a latency log by the chosen reading.

use run_folder::operation::Kind;

use super::cells::Row;
use super::choice::{Candidates, Choice};
use super::header::{self, Anchor, Column, Role};
use super::layout::shortened;
use super::number::{DecimalMark, Time, Unit, parse_iso};
use super::operations::{Request, Status};
use super::reading::{Measure, Reading, keep_best};
use super::survey::Profile;
use super::table::{RowError, Table};
use super::words::{self, StatusColumn};

/// Starts and ends agree if they place each request within this time of each other, counted from the first request.
/// The edges of an imported fault are no more exact.
const TOLERANCE_S: f64 = 0.5;

pub(super) struct RowParser<'a> {
    table: &'a Table,
    profiles: &'a [Profile<'a>],
    choice: Choice<'a>,
    /// A request failed if any of these says so.
    pub(super) statuses: Vec<(&'a Column, StatusColumn)>,
    pub(super) kind: Option<&'a Column>,
    phase: Option<&'a Column>,
    ignored: Vec<&'a Column>,
}

impl<'a> RowParser<'a> {
    /// Takes the first reading of the candidates.
    pub(super) fn new(candidates: &Candidates<'a>) -> Result<Self, String> {
        let Candidates { table, profiles, .. } = *candidates;
        let choice = candidates.choices[0].clone();
        let statuses = &candidates.statuses[0];
        let kind = find_only(table, Role::Operation, "operation")?;
        let phase = find_only(table, Role::Phase, "phase")?;
        let ignored = table.columns.iter().filter(|column| {
            let is_used = choice.reading.uses(column)
                || statuses.type_of(column).is_some()
                || kind.iter().chain(&phase).any(|used| used.index == column.index);
            !is_used && column.role != Role::Unused
        });
        let ignored = ignored.collect();
        let statuses = statuses.columns.iter().map(|(profile, status)| (profile.column, *status)).collect();
        Ok(Self { table, profiles, choice, statuses, kind, phase, ignored })
    }

    /// Returns what the reading assumes.
    pub(super) fn notes(&self, first: &Row) -> Vec<String> {
        let Choice { reading, sign_of_starts, has_script_form, .. } = &self.choice;
        let mut notes = Vec::new();
        if !self.ignored.is_empty() {
            notes.push(format!("ignored columns: {}", header::list(self.ignored.iter().copied())));
        }
        let measures = [("timestamps", reading.time.as_ref()), ("latencies", Some(&reading.latency))];
        if measures.iter().flat_map(|(_, measure)| measure).any(|measure| self.mark(measure) == DecimalMark::Comma) {
            notes.push("uses decimal commas".to_owned());
        }
        for (subject, measure) in measures {
            let Some(Measure { column, series, unit, is_inferred }) = measure else { continue };
            if parse_iso(column.cell(&first.cells), false).is_some() {
                notes.push("assuming that timestamps without a time zone are in UTC".to_owned());
            }
            let own_unit =
                Time::parse_duration(column.cell(&first.cells), DecimalMark::Point).and_then(|cell| cell.unit);
            if series.has_units && column.unit.is_some() && own_unit != column.unit {
                notes.push(format!("cells of {:?} have their own units, which count instead of {unit}", column.name));
            }
            if *is_inferred && !has_script_form {
                let role = if column.is_time() { "time" } else { "latency" };
                let conflict = column.unit.map_or(String::new(), |named| {
                    format!("; if they are in {named}, use {}", column.option(&format!("{role}_{}", named.symbol())))
                });
                notes.push(format!("assuming {subject} are in {unit}, based on their magnitude{conflict}"));
            }
        }
        if reading.latency.column.role != Role::Latency && !reading.is_difference {
            notes.push(format!("assuming the column {:?} has the latencies", reading.latency.column.name));
        }
        for (column, _) in self.statuses.iter().filter(|(column, _)| column.is_unknown()) {
            notes.push(format!("assuming the column {:?} says which requests failed", column.name));
        }
        if let Some(Measure { column, unit, .. }) = &reading.time
            && !matches!(column.role, Role::Time(Some(_)))
        {
            let meaning = if reading.anchor == Anchor::End { "end" } else { "start" };
            let reason = sign_of_starts.map_or(String::new(), |sign| format!(", because {sign}"));
            notes.push(if self.table.layout.has_header() || column.is_stated || column.index > 0 {
                format!("assuming the column {:?} has the {meaning} of each request{reason}", column.name)
            } else {
                format!("has no header; assuming the first column is {meaning}_{}{reason}", unit.symbol())
            });
        }
        notes
    }

    /// Returns a warning if the times may be starts.
    pub(super) fn may_be_starts(&self) -> Option<String> {
        let Reading { time: Some(time), latency, has_open_anchor: true, .. } = &self.choice.reading else {
            return None;
        };
        let shift_s = latency.series.max * latency.unit.seconds();
        if shift_s - latency.series.min * latency.unit.seconds() <= TOLERANCE_S {
            return None;
        }
        let slowest = latency.series.values.iter().position(|value| *value == latency.series.max)?;
        let time_s = (time.series.values[slowest] - time.series.min) * time.unit.seconds();
        let [starts, ends] = ["start", "end"].map(|role| time.column.option(&format!("{role}_{}", time.unit.symbol())));
        Some(format!(
            "the log's times were read as ends, but may be starts, which would move requests by up to {shift_s:.1} s: \
             the slowest one ended at {time_s:.1} s, or else began then; delete the run and import it again with {starts}, or with {ends} to confirm ends"
        ))
    }

    pub(super) fn time_unit(&self) -> Option<Unit> {
        self.choice.reading.time.as_ref().map(|time| time.unit)
    }

    /// Returns the smallest difference that the log's times can show, up to a second.
    pub(super) fn clock_step_s(&self) -> Option<f64> {
        let time = self.choice.reading.time.as_ref()?;
        Some((time.series.resolution * time.unit.seconds()).min(1.0))
    }

    /// Whether a quoted cell has a line that is a request itself, as between two stray quotes.
    pub(super) fn has_swallowed_rows(&self, row: &Row) -> bool {
        let Some(delimiter) = self.table.layout.delimiter else { return false };
        let mut lines = row.cells.iter().flat_map(|cell| cell.lines().skip(1));
        lines.any(|line| {
            let inner = Row::split(line, delimiter);
            inner.width == row.width && self.parse(&inner).is_ok()
        })
    }

    /// Parses a row. In a log without times, its request begins at 0.
    pub(super) fn parse(&self, row: &Row) -> Result<Request, RowError> {
        let reading = &self.choice.reading;
        let cells = self.table.align(row)?;
        let time_ns = reading.time.as_ref().map(|time| self.time_ns(time, &cells)).transpose()?.unwrap_or(0);
        let latency_ns = if reading.is_difference {
            self.time_ns(&reading.latency, &cells).ok().map(|end_ns| end_ns - time_ns).filter(|ns| *ns >= 0)
        } else {
            self.latency_ns(&cells)?
        };
        let kind = self.kind.map(|column| self.word(&cells, column, words::parse_kind));
        let (kind, is_failed_kind) = kind.transpose()?.unwrap_or((Kind::Put, false));
        let is_marked = self.statuses.is_empty() && words::replaces_latency(reading.latency.column.cell(&cells));
        let has_failed = is_failed_kind || is_marked || self.has_failed_status(&cells)?;
        let status = match (has_failed, latency_ns) {
            (false, Some(_)) => Status::Acknowledged,
            (true, Some(_)) => Status::Failed,
            (true, None) => Status::FailedWithoutLatency,
            (false, None) if reading.is_difference => {
                return Err(RowError::Malformed("has no valid end at or after its start".to_owned()));
            }
            (false, None) => {
                let unit = reading.latency.unit;
                return Err(RowError::Malformed(format!("has no valid latency (expected {unit}, such as 2.5)")));
            }
        };
        let latency_ns = latency_ns.unwrap_or(0);
        let start_ns = if reading.anchor == Anchor::End { time_ns - latency_ns } else { time_ns };
        let phase = self.phase.map(|column| self.word(&cells, column, words::parse_phase)).transpose()?;
        Ok(Request { line: row.number as u32, start_ns, end_ns: start_ns + latency_ns, kind, status, phase })
    }

    fn mark(&self, measure: &Measure<'_>) -> DecimalMark {
        self.table.marks[measure.column.index].unwrap_or(DecimalMark::Point)
    }

    fn time_ns(&self, measure: &Measure<'_>, cells: &[String]) -> Result<i64, RowError> {
        let cell = measure.column.cell(cells);
        let problem = match Time::parse_timestamp(cell, self.mark(measure)) {
            Some(time) if !time.number.is_rounded() => return to_ns(time, measure.unit),
            Some(_) => format!("has a timestamp that was rounded by a spreadsheet ({cell})"),
            None => "has no valid timestamp (expected a number, or a time such as 2024-08-17T14:15:03.25Z)".to_owned(),
        };
        Err(RowError::Malformed(problem))
    }

    /// Returns the latency if it is valid.
    fn latency_ns(&self, cells: &[String]) -> Result<Option<i64>, RowError> {
        let measure = &self.choice.reading.latency;
        let column = measure.column;
        let cell = column.cell(cells);
        let Some(latency) = Time::parse_duration(cell, self.mark(measure)) else { return Ok(None) };
        // Spreadsheets that separate thousands with points separate cells with semicolons.
        let has_doubtful_mark = self.table.marks[column.index].is_none()
            && (cell.contains(',') || (cell.contains('.') && self.table.layout.delimiter == Some(';')));
        if has_doubtful_mark && DecimalMark::proven_by(cell).is_none() {
            return Err(RowError::Ambiguous(format!(
                "has the latency {cell}, which may have decimals or thousands\n\
                 hint: name the log's decimal mark with either --decimal point or --decimal comma"
            )));
        }
        if measure.series.has_units && latency.unit.or(column.unit).is_none() && latency.number.value() > 0.0 {
            let [seconds, milliseconds] = ["latency_s", "latency_ms"].map(|meaning| column.option(meaning));
            let problem =
                format!("has a latency without a unit, unlike others\nhint: use either {seconds} or {milliseconds}");
            return Err(RowError::Ambiguous(problem));
        }
        to_ns(latency, measure.unit).map(Some)
    }

    fn has_failed_status(&self, cells: &[String]) -> Result<bool, RowError> {
        let deciding = self.statuses.iter().max_by_key(|(column, status)| status.report(column.cell(cells)));
        if let Some((column, status)) = deciding {
            return self.word(cells, column, |cell| status.is_failure(cell));
        }
        for column in &self.ignored {
            self.word(cells, column, words::check_ignored)?;
        }
        Ok(false)
    }

    fn word<T>(
        &self,
        cells: &[String],
        column: &Column,
        parse: impl Fn(&str) -> Result<T, &'static str>,
    ) -> Result<T, RowError> {
        parse(column.cell(cells)).map_err(|advice| {
            let cell = shortened(column.cell(cells));
            let mut text =
                format!("has {cell:?} in the column {:?}, whose meaning is unknown\nhint: {advice}", column.name);
            // Ignoring a column must not turn its failures into successes.
            if matches!(column.role, Role::Operation | Role::Phase) && !self.profiles[column.index].has_outcomes() {
                text += &format!(", or ignore it with {}", column.option("unused"));
            }
            RowError::Ambiguous(text)
        })
    }
}

/// Returns the column with a role, of which a log can have only one.
fn find_only<'a>(table: &'a Table, role: Role, meaning: &str) -> Result<Option<&'a Column>, String> {
    let mut columns: Vec<&Column> = table.columns.iter().filter(|column| column.role == role).collect();
    keep_best(&mut columns, |column| column.is_stated);
    let [first, second, ..] = columns[..] else { return Ok(columns.pop()) };
    Err(format!(
        "both {:?} and {:?} could be the {meaning}\nhint: use either {} or {}",
        first.name,
        second.name,
        first.option(meaning),
        second.option(meaning)
    ))
}

fn to_ns(time: Time, unit: Unit) -> Result<i64, RowError> {
    time.ns(unit).ok_or_else(|| RowError::Malformed("has a time that is out of range".to_owned()))
}
