//! What the header of a latency log and `--column` say about its columns.

use std::fmt;

use run_folder::shell::quoted;

use super::number::Unit;
use super::words::{self, StatusColumn, is_among};

/// Words in the names of columns that count many requests, summarize their latencies, or mix several metrics.
const RATE_WORDS: &str = "count iops ops qps requests rps throughput tps";
const AVERAGE_WORDS: &str = "average avg mean median p50 p90 p95 p99 p999 percentile";

/// Which moment of a request a timestamp marks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Anchor {
    Start,
    End,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    Latency,
    Time(Option<Anchor>),
    Status(StatusColumn),
    Operation,
    Phase,
    Rate,
    Average,
    /// The number of a row or a client, or the size of a request.
    Attribute,
    Unused,
    Unknown,
}

impl Role {
    fn from_stem(stem: &str, unit: Option<Unit>) -> Self {
        match stem {
            "latency" | "duration" | "elapsed" | "lat" | "response_time" => Self::Latency,
            "end" | "end_time" => Self::Time(Some(Anchor::End)),
            "start" | "start_time" => Self::Time(Some(Anchor::Start)),
            "timestamp" | "ts" | "time" => Self::Time(None),
            "kind" | "op" | "op_type" | "operation" => Self::Operation,
            "phase" => Self::Phase,
            "unused" => Self::Unused,
            _ if is_among(stem, "client i id index op_id seq thread worker") => Self::Attribute,
            _ if stem.split('_').any(|word| is_among(word, "bytes size")) => Self::Attribute,
            _ if stem.split('_').any(|word| is_among(word, RATE_WORDS)) => Self::Rate,
            _ if stem.split('_').any(|word| is_among(word, AVERAGE_WORDS)) => Self::Average,
            _ if unit.is_some() => Self::Unknown,
            _ => StatusColumn::from_name(stem).map_or(Self::Unknown, Self::Status),
        }
    }
}

/// A value of `--column`.
#[derive(Debug, Clone)]
pub(super) struct ColumnMeaning {
    /// A name, or a position from 1.
    pub(super) column: String,
    meaning: String,
}

/// Separates a status from its word for a success, as in `status:info`.
const SUCCESS_PREFIX: &str = "status:";

impl std::str::FromStr for ColumnMeaning {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (column, meaning) = text.rsplit_once('=').ok_or("expected COLUMN=MEANING, such as took=latency_ms")?;
        let parsed = Column::stated(0, column, meaning);
        let is_time = is_among(&parsed.stem, "latency start end time timestamp");
        if !is_time && !is_among(meaning, "operation phase unused") && !matches!(parsed.role, Role::Status(_)) {
            return Err("the meaning must be latency, start or end (each also with _s, _ms, _us or _ns), status, \
                        status:WORD, success, exit_code, error, operation, phase or unused");
        }
        Ok(Self { column: column.to_owned(), meaning: meaning.to_owned() })
    }
}

impl fmt::Display for ColumnMeaning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "--column {}", quoted(&format!("{}={}", self.column, self.meaning)))
    }
}

impl ColumnMeaning {
    pub(super) fn matches(&self, column: &Column) -> bool {
        self.column.eq_ignore_ascii_case(&column.name) || self.column.parse() == Ok(column.index + 1)
    }
}

#[derive(Debug, Clone)]
pub(super) struct Column {
    pub(super) index: usize,
    /// As in the header, or else its position.
    pub(super) name: String,
    /// Its meaning in snake case, without the unit.
    pub(super) stem: String,
    pub(super) role: Role,
    pub(super) unit: Option<Unit>,
    /// Whether `--column` gave its role, and its unit.
    pub(super) is_stated: bool,
    pub(super) is_unit_stated: bool,
    has_unique_name: bool,
    /// The only cell that means a success, if `--column` names it.
    success_word: Option<String>,
}

impl Column {
    pub(super) fn new(index: usize, name: &str, meaning: &str) -> Self {
        let meaning = words::snake_case(meaning);
        let (stem, last) = meaning.rsplit_once('_').unwrap_or(("", &meaning));
        let unit = Unit::of_symbol(last);
        let stem = if unit.is_some() { stem } else { &meaning }.to_owned();
        let name = if name.is_empty() { (index + 1).to_string() } else { name.to_owned() };
        let role = Role::from_stem(&stem, unit);
        Self {
            index,
            name,
            stem,
            role,
            unit,
            is_stated: false,
            is_unit_stated: false,
            has_unique_name: true,
            success_word: None,
        }
    }

    fn stated(index: usize, name: &str, meaning: &str) -> Self {
        match meaning.strip_prefix(SUCCESS_PREFIX) {
            Some(word) => Self { success_word: Some(word.to_owned()), ..Self::new(index, name, "status") },
            None => Self::new(index, name, meaning),
        }
    }

    /// A row may end before its last cells if they are empty.
    pub(super) fn cell<'a>(&self, cells: &'a [String]) -> &'a str {
        let cell = cells.get(self.index).map_or("", String::as_str);
        match &self.success_word {
            Some(word) if word == cell => "ok",
            Some(_) => "failed",
            None => cell,
        }
    }

    /// Returns the unit to which cells with their own units are converted.
    pub(super) fn base_unit(&self) -> Unit {
        self.unit.unwrap_or(Unit::Milliseconds)
    }

    /// Whether neither its name nor an option says what it holds.
    pub(super) fn is_unknown(&self) -> bool {
        self.role == Role::Unknown
    }

    pub(super) fn is_time(&self) -> bool {
        matches!(self.role, Role::Time(_))
    }

    /// Returns the option by which only this word means a success.
    pub(super) fn success_option(&self, word: &str) -> ColumnMeaning {
        self.option(&format!("{SUCCESS_PREFIX}{word}"))
    }

    /// Returns the option that gives the column a meaning.
    pub(super) fn option(&self, meaning: &str) -> ColumnMeaning {
        let column = if self.has_unique_name { self.name.clone() } else { (self.index + 1).to_string() };
        ColumnMeaning { column, meaning: meaning.to_owned() }
    }
}

/// Returns the columns that a header names.
pub(super) fn parse(names: &[String]) -> Vec<Column> {
    let mut columns: Vec<Column> =
        names.iter().enumerate().map(|(index, name)| Column::new(index, name, name)).collect();
    for column in &mut columns {
        column.has_unique_name = names.iter().filter(|name| name.eq_ignore_ascii_case(&column.name)).count() <= 1;
    }
    // The header `op,seconds` of the script for disk delays.
    if let [first, second] = &mut columns[..]
        && first.stem == "op"
        && second.stem.is_empty()
        && second.unit.is_some()
    {
        second.role = Role::Latency;
    }
    columns
}

/// Applies `--column`, and returns notes on where it contradicts the header.
pub(super) fn apply(columns: &mut [Column], meanings: &[ColumnMeaning]) -> Vec<String> {
    let mut notes = Vec::new();
    for meaning in meanings {
        for column in columns.iter_mut().filter(|column| meaning.matches(column)) {
            let stated = Column::stated(column.index, &column.name, &meaning.meaning);
            if let Some((named, unit)) = column.unit.zip(stated.unit).filter(|(named, unit)| named != unit) {
                notes.push(format!("reading {:?} in {unit} instead of {named}, as --column says", column.name));
            }
            // `time` leaves open what the header may say.
            if stated.role != Role::Time(None) || !column.is_time() {
                column.role = stated.role;
            }
            column.unit = stated.unit.or(column.unit);
            column.success_word = stated.success_word;
            column.is_stated = true;
            column.is_unit_stated = column.unit.is_some();
        }
    }
    notes
}

/// Returns the columns' names for a message.
pub(super) fn list<'a>(columns: impl IntoIterator<Item = &'a Column>) -> String {
    columns.into_iter().map(|column| format!("{:?}", column.name)).collect::<Vec<_>>().join(", ")
}
