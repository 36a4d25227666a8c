//! Computes tables from frames. The functions read no files, so that every table can be tested with made-up rows.
//! Only the methods of `Run` in `leadership` request their samples from [`crate::load`].
//!
//! Column names end in their unit. Missing is null, never zero and never NaN. Functions fail where a frame lacks a
//! column or holds what the format does not allow.

pub(crate) mod app;
pub mod causes;
pub mod cdf;
pub mod compare;
pub mod delta;
pub mod detection;
pub mod disk_latency;
pub(crate) mod factors;
pub(crate) mod group_by;
mod groups;
pub mod latency;
pub mod leader_periods;
mod leadership;
pub mod levels;
pub mod outside_leaders;
pub mod placement;
pub mod recovery;
pub mod repeats;
pub mod replication;
pub mod reported_leaders;
pub mod runs;
pub(crate) mod sample_series;
mod sampled;
pub mod samples;
pub mod severity;
mod spread;
pub mod status_replies;
pub mod summary;
pub mod table_row;
pub mod throughput;
pub mod timeouts;
pub mod writes;

use findings::summary::{Counts, Timing};
use polars::prelude::*;
use run_folder::operation::Outcome;

pub(crate) use groups::{ALL_KINDS, partition};

/// Concatenates frames with equal columns, in order; `None` without frames.
pub fn stack(frames: impl IntoIterator<Item = DataFrame>) -> PolarsResult<Option<DataFrame>> {
    let mut frames = frames.into_iter();
    let Some(mut all) = frames.next() else { return Ok(None) };
    for frame in frames {
        all.vstack_mut_owned(frame)?;
    }
    // With one chunk per frame, looking up a row would take time linear in the number of frames.
    all.rechunk_mut();
    Ok(Some(all))
}

pub(crate) const NS_PER_S: i64 = 1_000_000_000;

pub(crate) fn outcomes(operations: &DataFrame) -> PolarsResult<Vec<Outcome>> {
    codes(operations.column("outcome")?.str()?, |text| {
        Outcome::ALL.iter().copied().find(|outcome| outcome.as_str() == text).ok_or_else(
            || polars_err!(ComputeError: "outcome {text:?} is not one that this program knows; update Laggard"),
        )
    })
}

/// An operation. Kind, start and endpoint are absent where a frame lacks their columns.
#[derive(Debug, Clone, Copy)]
struct Operation<'a> {
    kind: &'a str,
    intended_ns: i64,
    start_ns: Option<i64>,
    end_ns: i64,
    endpoint: Option<i8>,
    outcome: Outcome,
}

impl Operation<'_> {
    fn timing(&self) -> Timing {
        let Self { intended_ns, end_ns, outcome, .. } = *self;
        Timing { intended_ns, start_ns: self.start_ns.unwrap_or(intended_ns), end_ns, outcome }
    }

    fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }

    fn response_ns(&self) -> i64 {
        self.end_ns.saturating_sub(self.intended_ns)
    }

    /// Returns the response time where the start is not known: callers that need it read `start_ns`.
    fn service_ns(&self) -> i64 {
        self.end_ns.saturating_sub(self.start_ns.unwrap_or(self.intended_ns))
    }

    /// Returns the member that it was sent to, where that is one of so many.
    fn asked(&self, members: usize) -> Option<usize> {
        self.endpoint.and_then(|index| usize::try_from(index).ok()).filter(|&index| index < members)
    }
}

/// Returns the operations, row by row.
fn operations(frame: &DataFrame) -> PolarsResult<impl Iterator<Item = Operation<'_>>> {
    let column = |name: &str| frame.column(name).ok();
    let kinds = column("kind").map(Column::str).transpose()?.map(|kinds| kinds.iter());
    let starts_ns = column("start_ns").map(Column::i64).transpose()?.map(|starts_ns| starts_ns.iter());
    let endpoints = column("endpoint").map(Column::i8).transpose()?.map(|endpoints| endpoints.iter());
    let rows = or_none(kinds)
        .zip(or_none(starts_ns))
        .zip(or_none(endpoints))
        .zip(integers(frame, "intended_ns")?.into_no_null_iter())
        .zip(integers(frame, "end_ns")?.into_no_null_iter())
        .zip(outcomes(frame)?);
    Ok(rows.map(|(((((kind, start_ns), endpoint), intended_ns), end_ns), outcome)| {
        let kind = kind.unwrap_or_default();
        Operation { kind, intended_ns, start_ns, end_ns, endpoint, outcome }
    }))
}

/// Returns the cells of a column, or endless missing ones.
fn or_none<T>(cells: Option<impl Iterator<Item = Option<T>>>) -> impl Iterator<Item = Option<T>> {
    cells.into_iter().flatten().chain(std::iter::repeat_with(|| None))
}

/// Returns a code for each string of a column with few distinct ones. `code_of` is called only for strings that are not
/// among the most recent ones: strings are compared by their 16-byte views, without reading their text.
fn codes<T: Copy>(column: &StringChunked, mut code_of: impl FnMut(&str) -> PolarsResult<T>) -> PolarsResult<Vec<T>> {
    const KEPT: usize = 8;
    // The view of a missing string may be that of another one.
    polars_ensure!(column.null_count() == 0, ComputeError: "column {} has rows without a value", column.name());
    let mut codes = Vec::with_capacity(column.len());
    for array in column.downcast_iter() {
        // Views of long strings are comparable within one array only.
        let mut kept: Vec<(u128, T)> = Vec::with_capacity(KEPT);
        let first = codes.len();
        for equal in array.views().chunk_by(|one, next| one.as_u128() == next.as_u128()) {
            let view = equal[0].as_u128();
            let code = match kept.iter().find(|(known, _)| *known == view) {
                Some(&(_, code)) => code,
                None => {
                    let code = code_of(array.get(codes.len() - first).unwrap_or_default())?;
                    kept.truncate(KEPT - 1);
                    kept.insert(0, (view, code));
                    code
                }
            };
            codes.resize(codes.len() + equal.len(), code);
        }
    }
    Ok(codes)
}

/// Returns an integer column that the format does not allow to be null.
pub(crate) fn integers<'a>(operations: &'a DataFrame, name: &str) -> PolarsResult<&'a Int64Chunked> {
    let column = operations.column(name)?.i64()?;
    polars_ensure!(column.null_count() == 0, ComputeError: "column {name} has rows without a value");
    Ok(column)
}

fn ms(ns: i64) -> f64 {
    ns as f64 / 1e6
}

pub(crate) fn seconds(ns: i64) -> f64 {
    ns as f64 / 1e9
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_string_gets_its_code_in_every_chunk() {
        let texts = ["a", "a", "bb", "a", "longer than a view holds", "longer than a view holds", "bb", "bb"];
        let mut column = StringChunked::new("text".into(), &texts[..3]);
        column.append(&StringChunked::new("text".into(), &texts[3..])).expect("both are texts");
        assert_eq!(codes(&column, |text| Ok(text.len())).expect("all have a code"), texts.map(str::len));
    }

    #[test]
    fn a_row_without_an_outcome_is_refused() {
        let of = |cells: &[Option<&str>]| outcomes(&df!("outcome" => cells).expect("a frame"));
        assert_eq!(of(&[Some("ok"), Some("failed")]).expect("both are known"), [Outcome::Ok, Outcome::Failed]);
        let refused = of(&[Some("ok"), None]).expect_err("there is none").to_string();
        assert!(refused.contains("outcome has rows without a value"), "{refused}");
    }
}
