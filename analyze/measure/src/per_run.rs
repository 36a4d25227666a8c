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
pub mod latency;
pub mod percentiles;
pub(crate) mod phase_groups;
mod ranks;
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
    let mut intended_ns = integers(frame, "intended_ns")?.data_views().flatten();
    let mut ends_ns = integers(frame, "end_ns")?.data_views().flatten();
    let mut starts_ns =
        frame.column("start_ns").ok().map(Column::i64).transpose()?.map(|column| column.downcast_iter().flatten());
    let mut endpoints =
        frame.column("endpoint").ok().map(Column::i8).transpose()?.map(|column| column.downcast_iter().flatten());
    // Zipping all six columns is several times slower, because the compiler stops inlining.
    Ok(kind_indices.into_iter().zip(outcomes(frame)?).map_while(move |(kind_index, outcome)| {
        Some(Operation {
            kind: kinds[kind_index as usize],
            kind_index: kind_index as usize,
            intended_ns: *intended_ns.next()?,
            start_ns: starts_ns.as_mut().and_then(|cells| cells.next()?.copied()),
            end_ns: *ends_ns.next()?,
            endpoint: endpoints.as_mut().and_then(|cells| cells.next()?.copied()),
            outcome,
        })
    }))
}

/// Which kinds of operation get a costly result.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum KindDetail {
    /// Each kind, and their total.
    #[default]
    Each,
    /// Each kind, without their total.
    Parts,
    /// Only the total, or the only kind.
    Total,
}

/// Folds operations into one value for each kind, in the order of tables. The total comes last, and is named after the
/// only kind if there is just one.
fn fold_by_kind<T: Clone>(
    frame: &DataFrame,
    detail: KindDetail,
    empty: &T,
    add: impl Fn(&mut T, &Operation<'_>),
) -> PolarsResult<Vec<(String, T)>> {
    let mut names = PlIndexSet::default();
    if let Ok(column) = frame.column("kind") {
        codes(column.str()?, |kind| Ok(names.insert(kind)))?;
    }
    let has_parts = names.len() > 1 && detail != KindDetail::Total;
    let mut parts: Vec<_> = names.iter().filter(|_| has_parts).map(|&kind| (kind.to_owned(), empty.clone())).collect();
    let name = if names.len() == 1 { names[0] } else { ALL_KINDS };
    let mut total = (!has_parts || detail == KindDetail::Each).then(|| (name.to_owned(), empty.clone()));
    for operation in operations(frame)? {
        for (_, value) in parts.get_mut(operation.kind_index).into_iter().chain(&mut total) {
            add(value, &operation);
        }
    }
    parts.sort_by_key(|(kind, _)| place_of_kind(kind));
    parts.extend(total);
    Ok(parts)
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
