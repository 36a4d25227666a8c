//! Groups and counts operations with polars. `summary`, `throughput`, `latency` and `cdf` are built on it.
//!
//! It uses the eager functions of polars, because planning a lazy query takes longer than a small run's rows.

use std::collections::BTreeMap;

use findings::summary::Counts;
use polars::prelude::*;
use polars_arrow::array::PrimitiveArray;
use run_folder::operation::Outcome;
use stats::ranked::{Ranked, Values};

use super::group_by::group_rows;
use super::{integers, outcomes};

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
    pub(super) requests: BTreeMap<(GroupKey, Slot), Requests<Values>>,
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
                match rows {
                    GroupsIndicator::Slice([first, length]) => {
                        requests.add_times(times, first..first + length, outcome)?
                    }
                    GroupsIndicator::Idx((_, rows)) => requests.add_times(times, rows.iter().copied(), outcome)?,
                }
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
struct Times<'a> {
    due_ns: &'a [i64],
    starts_ns: &'a PrimitiveArray<i64>,
    ends_ns: &'a [i64],
}

impl<'a> Times<'a> {
    fn new(operations: &'a DataFrame) -> PolarsResult<Self> {
        Ok(Self {
            due_ns: integers(operations, "intended_ns")?.cont_slice()?,
            starts_ns: operations.column("start_ns")?.i64()?.downcast_as_array(),
            ends_ns: integers(operations, "end_ns")?.cont_slice()?,
        })
    }
}

/// The operations of a group. Their times are [`Values`] while they are collected.
#[derive(Clone, Default)]
pub(super) struct Requests<T = Ranked> {
    pub(super) counts: Counts,
    /// From the intended start.
    pub(super) response_ns: T,
    /// From sending.
    pub(super) service_ns: T,
    /// How long those waited that were not acknowledged. The other times are of the acknowledged ones.
    pub(super) failed_ns: T,
}

impl Requests<Values> {
    fn add_times(
        &mut self,
        times: &Times<'_>,
        rows: impl Iterator<Item = IdxSize>,
        outcome: Outcome,
    ) -> PolarsResult<()> {
        for row in rows.map(|row| row as usize) {
            let end_ns = times.ends_ns[row];
            let response_ns = end_ns.saturating_sub(times.due_ns[row]);
            if outcome != Outcome::Ok {
                self.failed_ns.push(response_ns);
                continue;
            }
            let Some(start_ns) = times.starts_ns.get(row) else {
                polars_bail!(ComputeError: "invalid recording: a successful operation has no start_ns");
            };
            self.response_ns.push(response_ns);
            self.service_ns.push(end_ns.saturating_sub(start_ns));
        }
        Ok(())
    }

    pub(super) fn rank(self) -> Requests {
        Requests {
            counts: self.counts,
            response_ns: Ranked::new(self.response_ns),
            service_ns: Ranked::new(self.service_ns),
            failed_ns: Ranked::new(self.failed_ns),
        }
    }
}

impl Requests {
    pub(super) fn merge(&mut self, other: &Self) {
        self.counts.merge(other.counts);
        self.response_ns.add(&other.response_ns);
        self.service_ns.add(&other.service_ns);
        self.failed_ns.add(&other.failed_ns);
    }
}
