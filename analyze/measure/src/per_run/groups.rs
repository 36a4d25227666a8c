//! Groups and counts operations with polars. `summary`, `throughput`, `latency` and `cdf` are built on it.
//!
//! It uses the eager functions of polars, because planning a lazy query takes longer than a small run's rows.

use std::collections::BTreeMap;
use std::panic::resume_unwind;

use findings::summary::Counts;
use polars::prelude::*;
use run_folder::operation::Outcome;

use super::group_by::group_rows;
use super::{integers, outcomes};

/// How a latency is measured.
#[derive(Debug, Clone, Copy)]
pub(super) enum Time {
    /// From sending.
    Service,
    /// From the intended start.
    ResponseDue,
}

/// Ranking this many times takes some milliseconds.
const WORTH_A_THREAD: usize = 500_000;

/// The value of a key, in the order of tables.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum KeyValue {
    Number(i64),
    Text(String),
    Missing,
}

/// A value for each key.
pub(crate) type GroupKey = Vec<KeyValue>;

/// Operations by their keys, and by a slot that follows from their times, such as a phase or a bin.
pub(super) struct Groups<Slot> {
    keys: Vec<&'static str>,
    has_times: bool,
    pub(super) requests: BTreeMap<(GroupKey, Slot), Requests>,
}

impl<Slot: Copy + Ord + Into<u32>> Groups<Slot> {
    /// Starts without operations. Unless it `has_times`, it only counts them.
    pub(super) fn new(keys: &[&'static str], has_times: bool) -> Self {
        Self { keys: keys.to_vec(), has_times, requests: BTreeMap::new() }
    }

    /// Adds a frame of one chunk. `find_slot` gets the index of a row, and returns `None` to leave it out.
    pub(super) fn add(
        &mut self,
        operations: &DataFrame,
        mut find_slot: impl FnMut(usize, Outcome) -> Option<Slot>,
    ) -> PolarsResult<()> {
        if operations.height() == 0 {
            return Ok(());
        }
        let outcomes = outcomes(operations)?;
        let ids = outcomes.iter().enumerate().map(|(row, &outcome)| {
            find_slot(row, outcome).map_or(0, |slot| (slot.into() + 1) * Outcome::ALL.len() as u32 + outcome as u32)
        });
        let keys = DataFrame::new(operations.height(), operations.select_to_vec(self.keys.iter().copied())?)?;
        let times = if self.has_times { Some(Times::new(operations)?) } else { None };
        for rows in group_rows(&keys, ids.collect())?.iter() {
            let first = rows.first() as usize;
            let outcome = outcomes[first];
            let Some(slot) = find_slot(first, outcome) else { continue };
            let key = keys.columns().iter().map(|column| KeyValue::read(column, first)).collect::<PolarsResult<_>>()?;
            let requests = self.requests.entry((key, slot)).or_default();
            requests.counts.add_many(outcome, rows.len() as u64);
            if let Some(times) = &times {
                requests.add_times(times, &rows, outcome)?;
            }
        }
        Ok(())
    }
}

impl KeyValue {
    fn read(column: &Column, row: usize) -> PolarsResult<Self> {
        let value = column.get(row)?;
        Ok(match value.get_str() {
            Some(text) => Self::Text(text.to_owned()),
            None => value.extract().map_or(Self::Missing, Self::Number),
        })
    }

    pub(crate) fn as_value(&self) -> AnyValue<'_> {
        match self {
            Self::Number(number) => AnyValue::Int64(*number),
            Self::Text(text) => AnyValue::String(text),
            Self::Missing => AnyValue::Null,
        }
    }
}

/// The times of every row of a frame.
struct Times {
    pub(super) response_ns: Int64Chunked,
    service_ns: Int64Chunked,
}

impl Times {
    fn new(operations: &DataFrame) -> PolarsResult<Self> {
        let ends_ns = integers(operations, "end_ns")?;
        Ok(Self {
            response_ns: ends_ns - integers(operations, "intended_ns")?,
            service_ns: ends_ns - operations.column("start_ns")?.i64()?,
        })
    }
}

/// The operations of a group. A total shares the chunks of its parts.
#[derive(Clone, Default)]
pub(super) struct Requests {
    pub(super) counts: Counts,
    pub(super) response_ns: Int64Chunked,
    service_ns: Int64Chunked,
    /// How long those waited that were not acknowledged. The other times are of the acknowledged ones.
    pub(super) failed_ns: Int64Chunked,
}

impl Requests {
    fn add_times(&mut self, times: &Times, rows: &GroupsIndicator<'_>, outcome: Outcome) -> PolarsResult<()> {
        let response_ns = select(&times.response_ns, rows)?;
        if outcome != Outcome::Ok {
            return self.failed_ns.append_owned(response_ns);
        }
        let service_ns = select(&times.service_ns, rows)?;
        polars_ensure!(!service_ns.has_nulls(), ComputeError: "invalid recording: a successful operation has no start_ns");
        self.response_ns.append_owned(response_ns)?;
        self.service_ns.append_owned(service_ns)
    }

    pub(super) fn merge(&mut self, other: &Self) -> PolarsResult<()> {
        self.counts.merge(other.counts);
        self.response_ns.append(&other.response_ns)?;
        self.service_ns.append(&other.service_ns)?;
        self.failed_ns.append(&other.failed_ns)
    }

    /// Computes a result from the response times, and one from the service times.
    pub(super) fn map_times<T: Send>(&self, compute: impl Fn(Time, &Int64Chunked) -> T + Sync) -> [T; 2] {
        if self.response_ns.len() < WORTH_A_THREAD {
            return [compute(Time::ResponseDue, &self.response_ns), compute(Time::Service, &self.service_ns)];
        }
        // The runs of a sweep are handled in parallel. For a single long run, its two kinds of times are.
        std::thread::scope(|scope| {
            let service = scope.spawn(|| compute(Time::Service, &self.service_ns));
            [compute(Time::ResponseDue, &self.response_ns), service.join().unwrap_or_else(|panic| resume_unwind(panic))]
        })
    }
}

fn select(times_ns: &Int64Chunked, rows: &GroupsIndicator<'_>) -> PolarsResult<Int64Chunked> {
    match *rows {
        GroupsIndicator::Slice([first, length]) => Ok(times_ns.slice(first.into(), length as usize)),
        GroupsIndicator::Idx((_, indices)) => times_ns.take(indices.as_slice()),
    }
}
