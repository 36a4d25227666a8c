//! Finds out what the columns of a latency log mean.

use super::number::Unit;
use super::words::{self, StatusColumn};

/// Names without their unit. Of several groups, the first that a header has counts.
const LATENCY: [&str; 2] = ["latency", "duration elapsed lat response_time"];
const TIME: [(&str, Option<bool>); 4] =
    [("end end_time", Some(true)), ("start start_time", Some(false)), ("timestamp ts", None), ("time", None)];
const KIND: [&str; 2] = ["kind op op_type operation", "method type"];
const ROW_NUMBER: &str = "i id index n op op_id operation seq unused";

#[derive(Debug, Clone, Copy)]
pub(super) struct TimeColumn {
    pub(super) index: usize,
    /// The unit in its name.
    pub(super) unit: Option<Unit>,
}

/// The positions of a log's columns.
#[derive(Debug, Clone)]
pub(super) struct Columns {
    /// Empty without a header.
    pub(super) names: Vec<String>,
    pub(super) count: usize,
    pub(super) time: Option<TimeColumn>,
    /// Whether the time is the end of a request; `None` if the header does not say.
    pub(super) is_end: Option<bool>,
    pub(super) latency: TimeColumn,
    /// A request failed if any of these says so.
    pub(super) statuses: Vec<(usize, StatusColumn)>,
    pub(super) kind: Option<usize>,
    pub(super) phase: Option<usize>,
    /// Ignored columns that could be a status under another name.
    pub(super) possible_statuses: Vec<usize>,
}

/// The names of a header in snake case, with their units apart.
struct Header(Vec<(String, Option<Unit>)>);

impl Header {
    fn new(cells: &[String]) -> Self {
        let names = cells.iter().map(|cell| {
            let name = words::snake_case(cell);
            let (stem, last) = name.rsplit_once('_').unwrap_or(("", &name));
            Unit::of_symbol(last).map_or((name.clone(), None), |unit| (stem.to_owned(), Some(unit)))
        });
        Self(names.collect())
    }

    fn find_all(&self, names: &str) -> Vec<TimeColumn> {
        let matching = self.0.iter().enumerate().filter(|(_, (name, _))| words::is_among(name, names));
        matching.map(|(index, (_, unit))| TimeColumn { index, unit: *unit }).collect()
    }

    fn find(&self, names: &str) -> Option<TimeColumn> {
        self.find_all(names).first().copied()
    }

    fn latencies(&self) -> Vec<TimeColumn> {
        match &self.0[..] {
            // The header `op,seconds` of the script for disk delays.
            [(first, _), (second, unit @ Some(_))] if first == "op" && second.is_empty() => {
                vec![TimeColumn { index: 1, unit: *unit }]
            }
            _ => LATENCY.iter().map(|names| self.find_all(names)).find(|found| !found.is_empty()).unwrap_or_default(),
        }
    }
}

impl Columns {
    /// Returns `None` if the cells name no latency, and so are no header.
    pub(super) fn from_header(cells: &[String]) -> Option<Self> {
        // A line such as `duration,60` is a title.
        if cells.iter().any(|cell| is_number(cell)) {
            return None;
        }
        let header = Header::new(cells);
        let (time, is_end) = TIME.into_iter().find_map(|(names, is_end)| Some((header.find(names)?, is_end))).unzip();
        let statuses = header.0.iter().enumerate().filter(|(_, (_, unit))| unit.is_none());
        Some(Self {
            names: cells.to_vec(),
            count: cells.len(),
            time,
            is_end: is_end.flatten(),
            latency: *header.latencies().first()?,
            statuses: statuses.filter_map(|(index, (name, _))| Some((index, StatusColumn::from_name(name)?))).collect(),
            kind: KIND.into_iter().find_map(|names| header.find(names)).map(|column| column.index),
            phase: header.find("phase").map(|column| column.index),
            possible_statuses: Vec::new(),
        })
    }

    /// Returns the columns of a log without a header; `None` unless all cells are numbers.
    pub(super) fn from_numbers(cells: &[String]) -> Option<Self> {
        if cells.is_empty() || !cells.iter().all(|cell| is_number(cell)) {
            return None;
        }
        let count = match cells {
            // `start,end,latency`, and not a latency with a decimal comma.
            [start, end, _] if start.len() >= 9 && end.len() >= 9 => 3,
            _ => cells.len().min(2),
        };
        Some(Self {
            names: Vec::new(),
            count,
            time: count.checked_sub(2).map(|index| TimeColumn { index, unit: None }),
            is_end: (count == 3).then_some(true),
            latency: TimeColumn { index: count - 1, unit: None },
            statuses: Vec::new(),
            kind: None,
            phase: None,
            possible_statuses: Vec::new(),
        })
    }

    /// Completes a header's meaning with its first row. Returns the names of unused columns, or what is ambiguous.
    pub(super) fn check(&mut self, first_row: &[String]) -> Result<Vec<String>, String> {
        if self.names.is_empty() {
            return Ok(Vec::new());
        }
        let header = Header::new(&self.names);
        if let [one, other, ..] = header.latencies()[..] {
            let [one, other] = [one, other].map(|column| &self.names[column.index]);
            return Err(format!(
                "both {one:?} and {other:?} could be the latency\nhint: rename the other column, for example to `unused`"
            ));
        }
        // `op` may also number the rows, and `type` may be anything.
        self.kind.take_if(|kind| {
            let is_vague = words::is_among(&header.0[*kind].0, KIND[1]);
            first_row.get(*kind).is_some_and(|cell| is_number(cell) || is_vague && words::parse_kind(cell).is_err())
        });
        let mut used = vec![self.latency.index];
        used.extend([self.time.map(|time| time.index), self.kind, self.phase].into_iter().flatten());
        used.extend(self.statuses.iter().map(|(index, _)| index));
        let unused = Vec::from_iter((0..self.names.len()).filter(|index| !used.contains(index)));
        let has_other_time = header.find("time").is_some() || unused.iter().any(|index| header.0[*index].1.is_some());
        if header.0[self.latency.index].0 == "elapsed" && has_other_time {
            return Err(format!(
                "cannot tell whether {:?} is a request's latency or the run's clock\n\
                 hint: name the columns latency_ms and end_ms (or _s, _us, _ns)",
                self.names[self.latency.index]
            ));
        }
        if self.statuses.is_empty() {
            self.possible_statuses = unused.iter().copied().filter(|index| header.0[*index].0 != "unused").collect();
        }
        let unknown = unused.iter().find(|index| !words::is_among(&header.0[**index].0, ROW_NUMBER));
        if let Some(index) = unknown.filter(|_| self.time.is_none()) {
            return Err(format!(
                "cannot tell whether the column {:?} has the times of the requests\n\
                 hint: if it has, name it end_ms or start_ms (or _s, _us, _ns); otherwise name it `unused`",
                self.names[*index]
            ));
        }
        Ok(unused.into_iter().map(|index| format!("{:?}", self.names[index])).collect())
    }
}

pub(super) fn is_number(cell: &str) -> bool {
    cell.starts_with(|c: char| c.is_ascii_digit() || c == '.')
        && cell.chars().all(|c| c.is_ascii_digit() || ".,eE+'".contains(c))
}
