//! Computes the tables of a single run from its frames. The functions read no files, so that every table can be tested
//! with synthetic rows.
//!
//! Column names end in their unit. Missing is null, never zero and never NaN. Functions fail where a frame lacks a
//! column or holds what the format does not allow.

pub(crate) mod bin_groups;
pub mod causes;
pub mod cdf;
pub mod closed_loop;
pub mod detection;
pub mod disk_latency;
pub mod events;
pub mod factors;
pub mod group_by;
pub(crate) mod groups;
pub mod interrupted;
mod kind_fold;
pub mod latency;
pub mod percentiles;
pub(crate) mod phase_groups;
pub mod recovery;
pub mod repeats;
pub mod runs;
pub mod sample_series;
pub mod sampled;
pub mod samples;
pub mod split;
pub mod summary;
pub mod throughput;
pub mod time_bins;
pub mod timeouts;
pub mod undisturbed;
pub mod unusual;
pub mod writes;

pub use kind_fold::KindDetail;
pub use phase_groups::{ALL_KINDS, place_of_kind};
use polars::prelude::*;
use run_folder::operation::{Outcome, Timing};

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

/// Nanoseconds in a second.
pub const NS_PER_S: i64 = 1_000_000_000;

pub(crate) fn outcomes(operations: &DataFrame) -> PolarsResult<Vec<Outcome>> {
    codes(operations.column("outcome")?.str()?, |text| {
        Outcome::named(text).ok_or_else(
            || polars_err!(ComputeError: "unrecognized outcome {text:?} in the recording\nhint: update Laggard"),
        )
    })
}

/// An operation. Kind, start and endpoint are absent where a frame lacks their columns.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Operation<'a> {
    pub(crate) kind: &'a str,
    /// Numbers the kinds of a frame from 0, in the order in which they first occur.
    kind_index: usize,
    pub(crate) intended_ns: i64,
    start_ns: Option<i64>,
    pub(crate) end_ns: i64,
    endpoint: Option<i8>,
    outcome: Outcome,
}

impl Operation<'_> {
    fn timing(&self) -> Timing {
        let Self { intended_ns, end_ns, outcome, .. } = *self;
        Timing { intended_ns, start_ns: self.start_ns.unwrap_or(intended_ns), end_ns, outcome }
    }

    pub(crate) fn is_ok(&self) -> bool {
        self.outcome == Outcome::Ok
    }

    pub(crate) fn response_ns(&self) -> i64 {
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
pub(crate) fn operations(frame: &DataFrame) -> PolarsResult<impl Iterator<Item = Operation<'_>>> {
    let mut kinds = PlIndexSet::default();
    let kind_indices = match frame.column("kind") {
        Ok(column) => codes(column.str()?, |kind| Ok(kinds.insert_full(kind).0 as u32))?,
        Err(_) => vec![kinds.insert_full("").0 as u32; frame.height()],
    };
    let kinds: Arc<[&str]> = kinds.into_iter().collect();
    let mut chunks = Vec::new();
    let mut first_row = 0;
    for chunk in frame.clone().split_chunks() {
        let due_ns = integers(&chunk, "intended_ns")?.downcast_as_array().values().clone();
        let ends_ns = integers(&chunk, "end_ns")?.downcast_as_array().values().clone();
        let starts_ns = optional_array::<Int64Type>(&chunk, "start_ns")?;
        let endpoints = optional_array::<Int8Type>(&chunk, "endpoint")?;
        let outcomes = outcomes(&chunk)?;
        let kinds = Arc::clone(&kinds);
        let kind_indices = kind_indices[first_row..][..chunk.height()].to_vec();
        first_row += chunk.height();
        chunks.push((0..chunk.height()).map(move |row| Operation {
            kind: kinds[kind_indices[row] as usize],
            kind_index: kind_indices[row] as usize,
            intended_ns: due_ns[row],
            start_ns: starts_ns.as_ref().and_then(|cells| cells.get(row)),
            end_ns: ends_ns[row],
            endpoint: endpoints.as_ref().and_then(|cells| cells.get(row)),
            outcome: outcomes[row],
        }));
    }
    Ok(chunks.into_iter().flatten())
}

/// Returns the cells of a column, if a frame of one chunk has it.
fn optional_array<T: PolarsNumericType>(chunk: &DataFrame, name: &str) -> PolarsResult<Option<T::Array>> {
    let Ok(column) = chunk.column(name) else { return Ok(None) };
    Ok(Some(column.as_materialized_series().unpack::<T>()?.downcast_as_array().clone()))
}

/// Returns a code for each string of a column with few distinct ones. `code_of` is called only for strings that are not
/// among the most recent ones: strings are compared by their 16-byte views, without reading their text.
fn codes<'a, T: Copy>(
    column: &'a StringChunked,
    mut code_of: impl FnMut(&'a str) -> PolarsResult<T>,
) -> PolarsResult<Vec<T>> {
    const KEPT: usize = 8;
    // The view of a missing string may be that of another one.
    polars_ensure!(column.null_count() == 0, ComputeError: "column {} contains unexpected null values", column.name());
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
    polars_ensure!(column.null_count() == 0, ComputeError: "column {name} contains unexpected null values");
    Ok(column)
}

/// Converts nanoseconds to milliseconds.
pub fn ms(ns: i64) -> f64 {
    ns as f64 / 1e6
}

/// Converts nanoseconds to seconds.
pub fn seconds(ns: i64) -> f64 {
    ns as f64 / 1e9
}

/// Divides by a constant. polars would multiply by its reciprocal, which rounds differently from the recorder.
pub(crate) fn divide_exactly(dividends: &Column, divisor: f64) -> PolarsResult<Column> {
    Ok(dividends.cast(&DataType::Float64)?.f64()?.apply_values(|dividend| dividend / divisor).into_column())
}

/// Makes counts signed, so that their differences do not wrap around. A seed may be too large for that.
pub(crate) fn with_signed_integers(frame: &DataFrame) -> DataFrame {
    let columns = frame.columns().iter().map(|column| match column.dtype() {
        dtype if dtype.is_unsigned_integer() => column.strict_cast(&DataType::Int64).unwrap_or_else(|_| column.clone()),
        _ => column.clone(),
    });
    DataFrame::new(frame.height(), columns.collect()).expect("a cast keeps names and lengths")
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
        assert!(refused.contains("outcome contains unexpected null values"), "{refused}");
    }
}
