//! Finds out what the columns of a latency log mean: by `--column`, or else by the header.

use std::sync::LazyLock;

use regex::Regex;

use super::cells::Row;
use super::number::{DecimalMark, Time, Unit};
use super::questions::{Answer, Question};
use super::words::{self, StatusColumn, is_among};

/// Names without their unit.
const LATENCY: &str = "latency duration elapsed lat response_time";
const END: &str = "end end_time";
const START: &str = "start start_time";
const TIME: &str = "timestamp ts time";
const KIND: &str = "kind op op_type operation";
const VAGUE_KIND: &str = "method type";
const ROW_NUMBER: &str = "i id index n op op_id operation seq unused";
/// A time of day, also in a format that cannot be read.
static CLOCK_TIME: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[0-9]:[0-9]{2}[:.][0-9]").expect("the pattern is valid"));

/// A value of `--column`.
#[derive(Debug, Clone)]
pub(super) struct ColumnMeaning {
    /// A name, or a position from 1.
    pub(super) column: String,
    meaning: String,
}

impl std::str::FromStr for ColumnMeaning {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (column, meaning) = text.rsplit_once('=').ok_or("expected COLUMN=MEANING, such as took=latency_ms")?;
        let parsed = Column::new(0, column, meaning);
        let is_time = is_among(&parsed.stem, "latency start end time timestamp");
        if !is_time && !is_among(meaning, "operation phase unused") && parsed.status().is_none() {
            return Err(
                "the meaning must be latency, start or end (each also with _s, _ms, _us or _ns), status, success, \
                        exit_code, error, operation, phase or unused",
            );
        }
        Ok(Self { column: column.to_owned(), meaning: meaning.to_owned() })
    }
}

impl std::fmt::Display for ColumnMeaning {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}={}", self.column, self.meaning)
    }
}

impl ColumnMeaning {
    fn matches(&self, column: &Column) -> bool {
        self.column.eq_ignore_ascii_case(&column.name) || self.column.parse() == Ok(column.index + 1)
    }
}

#[derive(Debug, Clone)]
pub(super) struct Column {
    pub(super) index: usize,
    /// As in the header, or else its position.
    pub(super) name: String,
    /// Its meaning in snake case, without the unit.
    stem: String,
    pub(super) unit: Option<Unit>,
    /// Whether `--column` gave its meaning.
    pub(super) is_stated: bool,
}

impl Column {
    fn new(index: usize, name: &str, meaning: &str) -> Self {
        let meaning = words::snake_case(meaning);
        let (stem, last) = meaning.rsplit_once('_').unwrap_or(("", &meaning));
        let unit = Unit::of_symbol(last);
        let stem = if unit.is_some() { stem } else { &meaning };
        let name = if name.is_empty() { (index + 1).to_string() } else { name.to_owned() };
        Self { index, name, stem: stem.to_owned(), unit, is_stated: false }
    }

    /// A row may end before its last cells if they are empty.
    pub(super) fn cell<'a>(&self, cells: &'a [String]) -> &'a str {
        cells.get(self.index).map_or("", String::as_str)
    }

    /// Returns the option that gives the column a meaning.
    pub(super) fn option(&self, meaning: &str) -> Answer {
        Answer::Column(ColumnMeaning { column: self.name.clone(), meaning: meaning.to_owned() })
    }

    /// Returns the option that gives a column of times or latencies a unit.
    pub(super) fn unit_option(&self, unit: Unit) -> Answer {
        let meanings = [(LATENCY, "latency"), (END, "end"), (START, "start")];
        let meaning =
            meanings.iter().find(|(names, _)| is_among(&self.stem, names)).map_or("time", |(_, meaning)| meaning);
        self.option(&format!("{meaning}_{}", unit.symbol()))
    }

    /// Whether a column of times has the ends of requests; `None` if its name does not say.
    pub(super) fn is_end(&self) -> Option<bool> {
        (!is_among(&self.stem, TIME)).then(|| is_among(&self.stem, END))
    }

    pub(super) fn status(&self) -> Option<StatusColumn> {
        if self.unit.is_some() { None } else { StatusColumn::from_name(&self.stem) }
    }
}

/// The columns of a log, before their roles are assigned.
#[derive(Debug)]
pub(super) struct Header {
    /// Empty if the file has no header.
    pub(super) cells: Vec<String>,
    pub(super) columns: Vec<Column>,
    conflicts: Vec<String>,
}

impl Header {
    /// Reads a line as a header or as the first row; `None` if it has no latency either way.
    pub(super) fn new(cells: &[String], meanings: &[ColumnMeaning]) -> Option<Self> {
        let is_row = cells.iter().any(|cell| is_number(cell));
        let mut header = Self { cells: Vec::new(), columns: Vec::new(), conflicts: Vec::new() };
        if is_row {
            let defaults = default_meanings(cells);
            let positions = meanings.iter().flat_map(|meaning| meaning.column.parse::<usize>());
            let count = if defaults.is_empty() { cells.len() } else { defaults.len() };
            // The last cell of this row may be empty.
            let count = count.max(positions.max().unwrap_or(0).min(cells.len() + 1));
            header.columns =
                (0..count).map(|index| Column::new(index, "", defaults.get(index).unwrap_or(&""))).collect();
        } else {
            header.cells = cells.to_vec();
            header.columns = cells.iter().enumerate().map(|(index, name)| Column::new(index, name, name)).collect();
        }
        // The header `op,seconds` of the script for disk delays.
        if let [first, second] = &mut header.columns[..]
            && first.stem == "op"
            && second.stem.is_empty()
            && second.unit.is_some()
        {
            second.stem = "latency".to_owned();
        }
        for meaning in meanings {
            header.apply(meaning);
        }
        header.find(LATENCY).next()?;
        // Otherwise it is a title such as `duration,60`, or was split at the wrong delimiter.
        let has_numbers = header.times().chain(header.find(LATENCY)).all(|column| is_number(column.cell(cells)));
        (!is_row || has_numbers).then_some(header)
    }

    fn apply(&mut self, meaning: &ColumnMeaning) {
        for column in self.columns.iter_mut().filter(|column| meaning.matches(column)) {
            let mut stated = Column::new(column.index, &column.name, &meaning.meaning);
            // `time` leaves open what the header may say.
            if stated.stem == "time" && (is_among(&column.stem, START) || is_among(&column.stem, END)) {
                stated.stem.clone_from(&column.stem);
            }
            if let Some((named, unit)) = column.unit.zip(stated.unit).filter(|(named, unit)| named != unit) {
                self.conflicts
                    .push(format!("reading {:?} in {unit} instead of {named}, as --column says", column.name));
            }
            *column = Column { unit: stated.unit.or(column.unit), is_stated: true, ..stated };
        }
    }

    fn find(&self, names: &str) -> impl Iterator<Item = &Column> {
        self.columns.iter().filter(move |column| is_among(&column.stem, names))
    }

    pub(super) fn times(&self) -> impl Iterator<Item = &Column> {
        [END, START, TIME].into_iter().flat_map(|names| self.find(names))
    }

    /// Returns the column for a role: a stated one, or else the only one with a name of the first group that occurs.
    fn choose(&self, role: &str, groups: &[&str], fits: impl Fn(&Column) -> bool) -> Result<Option<Column>, Question> {
        let has_stated = groups.iter().flat_map(|names| self.find(names)).any(|column| column.is_stated);
        for names in groups {
            let candidates: Vec<&Column> =
                self.find(names).filter(|column| if has_stated { column.is_stated } else { fits(column) }).collect();
            match candidates[..] {
                [] => {}
                [only] => return Ok(Some(only.clone())),
                [first, second, ..] => return Err(ask_which(role, first, second)),
            }
        }
        Ok(None)
    }
}

fn ask_which(role: &str, first: &Column, second: &Column) -> Question {
    let choices = if first.name.eq_ignore_ascii_case(&second.name) {
        [first, second].map(|column| Column::new(column.index, "", "").option(role))
    } else {
        [first, second].map(|column| column.option(role))
    };
    Question::with_choices(&format!("both {:?} and {:?} could be the {role}", first.name, second.name), &choices)
}

/// Asks about a column that may have times. Words such as `user_7` cannot be any.
fn ask_if_time(column: &Column, rows: &[Row]) -> Option<Question> {
    let cells: Vec<&str> = rows.iter().map(|row| column.cell(&row.cells)).collect();
    let time_like = cells.iter().filter(|cell| is_number(cell) || CLOCK_TIME.is_match(cell)).count();
    // pandas saves its index without a name.
    let is_index = column.name == "1" && cells.starts_with(&["0", "1", "2"]);
    if is_index || is_among(&column.stem, ROW_NUMBER) || 2 * time_like < cells.len() {
        return None;
    }
    let values: Vec<f64> = cells.iter().filter_map(|cell| value(cell)).collect();
    // Concurrent requests are logged a little out of order.
    let later = &values[values.len().div_ceil(2)..];
    let rises = !later.is_empty() && values.iter().zip(later).all(|(earlier, later)| earlier < later);
    let meanings = if rises || is_epoch(cells[0]) { ["time", "unused"] } else { ["unused", "time"] };
    let problem = format!("cannot tell whether the column {:?} has the times of the requests", column.name);
    Some(Question::with_choices(&problem, &meanings.map(|meaning| column.option(meaning))))
}

/// Proposes a latency, and a status and a time if the cells show them. `names` is empty without a header.
pub(super) fn propose(names: &[String], cells: &[String]) -> Vec<Answer> {
    let mut proposal = Vec::new();
    let mut numbers = Vec::new();
    for (index, cell) in cells.iter().enumerate() {
        let name = names.get(index).map_or("", String::as_str);
        let column = Column::new(index, name, name);
        if column.status().is_some() || [END, START, TIME, ROW_NUMBER].iter().any(|names| is_among(&column.stem, names))
        {
            continue;
        }
        if is_epoch(cell) {
            proposal.extend(cells[..index].iter().all(|cell| !is_epoch(cell)).then(|| column.option("time")));
        } else if StatusColumn::Status.is_failure(cell).is_ok() && (!is_number(cell) || cell == "200") {
            proposal.push(column.option("status"));
        } else if is_number(cell) {
            numbers.push(column);
        }
    }
    // Without a timestamp, the first number may be the run's clock.
    if !cells.iter().any(|cell| is_epoch(cell)) {
        numbers.reverse();
    }
    let Some(latency) = numbers.iter().find(|column| column.unit.is_some()).or(numbers.first()) else {
        return Vec::new();
    };
    proposal.push(latency.option("latency"));
    // Without a header, only the options say how many columns there are.
    let last = numbers.iter().find(|column| names.is_empty() && column.index + 1 == cells.len());
    if let Some(last) = last.filter(|last| last.index != latency.index) {
        proposal.push(last.option(if is_among(last.cell(cells), "0 1") { "status" } else { "unused" }));
    }
    proposal
}

fn value(cell: &str) -> Option<f64> {
    let time =
        Time::parse_timestamp(cell, DecimalMark::Point).or_else(|| Time::parse_timestamp(cell, DecimalMark::Comma));
    time.map(|time| time.number.value())
}

fn is_epoch(cell: &str) -> bool {
    value(cell).and_then(Unit::of_epoch).is_some()
}

/// Returns the meanings of a row's cells in a log without a header; none unless all are numbers.
fn default_meanings(cells: &[String]) -> &'static [&'static str] {
    match cells {
        _ if !cells.iter().all(|cell| is_number(cell)) => &[],
        [_] => &["latency"],
        // Not a latency with a decimal comma.
        [start, end, _] if start.len() >= 9 && end.len() >= 9 => &["start", "end", "latency"],
        _ => &["time", "latency"],
    }
}

/// The roles of a log's columns.
#[derive(Debug)]
pub(super) struct Columns {
    pub(super) time: Option<Column>,
    pub(super) latency: Column,
    /// A request failed if any of these says so.
    pub(super) statuses: Vec<(Column, StatusColumn)>,
    pub(super) kind: Option<Column>,
    pub(super) phase: Option<Column>,
    /// Ignored columns that could be a status under another name.
    pub(super) possible_statuses: Vec<Column>,
}

impl Columns {
    /// Assigns the roles, or returns what is ambiguous.
    pub(super) fn new(
        header: &Header,
        rows: &[Row],
        meanings: &[ColumnMeaning],
        notes: &mut Vec<String>,
    ) -> Result<Self, Question> {
        if let Some(absent) =
            meanings.iter().find(|meaning| !header.columns.iter().any(|column| meaning.matches(column)))
        {
            return Err(format!(
                "has no column {:?}\nhint: give --column one of {}",
                absent.column,
                list(&header.columns)
            )
            .into());
        }
        notes.extend_from_slice(&header.conflicts);
        let latency = header.choose("latency", &[LATENCY], |_| true)?.expect("a header has a latency");
        let time = header.choose("time", &[END, START, TIME], |_| true)?;
        let kind = header.choose("operation", &[KIND, VAGUE_KIND], |column| may_be_kind(column, &rows[0].cells))?;
        let phase = header.choose("phase", &["phase"], |_| true)?;
        let statuses: Vec<_> =
            header.columns.iter().filter_map(|column| Some((column.clone(), column.status()?))).collect();

        let used: Vec<usize> =
            [&time, &kind, &phase].into_iter().flatten().chain([&latency]).map(|column| column.index).collect();
        let mut ignored = header.columns.clone();
        ignored.retain(|column| !used.contains(&column.index) && column.status().is_none() && column.stem != "unused");
        let has_other_time = header.find("time").next().is_some() || ignored.iter().any(|column| column.unit.is_some());
        if latency.stem == "elapsed" && has_other_time {
            let text = format!(
                "cannot tell whether {:?} is a request's latency or the run's clock\n\
                 hint: use {}, or else {} and --column COLUMN=latency",
                latency.name,
                latency.option("latency"),
                latency.option("time")
            );
            return Err(Question::new(text, [latency.option("latency")]));
        }
        if time.is_none()
            && let Some(question) = ignored.iter().find_map(|column| ask_if_time(column, rows))
        {
            return Err(question);
        }
        if !ignored.is_empty() {
            notes.push(format!("ignored columns: {}", list(&ignored)));
        }
        let possible_statuses = if statuses.is_empty() { ignored } else { Vec::new() };
        Ok(Self { time, latency, statuses, kind, phase, possible_statuses })
    }
}

/// `op` may also number the rows, and `type` may be anything.
fn may_be_kind(column: &Column, first_row: &[String]) -> bool {
    let cell = column.cell(first_row);
    if is_among(&column.stem, VAGUE_KIND) { words::parse_kind(cell).is_ok() } else { !is_number(cell) }
}

fn list(columns: &[Column]) -> String {
    columns.iter().map(|column| format!("{:?}", column.name)).collect::<Vec<_>>().join(", ")
}

/// Whether a cell is a number, a duration or a timestamp.
pub(super) fn is_number(cell: &str) -> bool {
    cell.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && (cell.chars().all(|c| c.is_ascii_digit() || ".,eE+'".contains(c))
            || [DecimalMark::Point, DecimalMark::Comma]
                .into_iter()
                .any(|mark| Time::parse_timestamp(cell, mark).is_some()))
}
