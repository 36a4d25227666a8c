//! Groups rows with polars, for results that are not aggregates: typed rows for the statistics, or parts of a frame.

use polars::prelude::*;
use polars::series::IsSorted;

use crate::sql::text_keys::refine;

/// Builds a frame of keys with a row for each item, as in `keys!(runs, |run| { "label" => run.label.as_str() })`.
#[macro_export]
macro_rules! keys {
    ($items:expr, |$item:pat_param| { $($name:literal => $key:expr),+ $(,)? }) => {{
        let items = Vec::from_iter($items);
        #[allow(unused_variables, reason = "a key may use only a part of the pattern")]
        let frame = polars::df!($($name => items.iter().copied().map(|$item| $key).collect::<Vec<_>>()),+);
        frame
    }};
}
pub use keys;

/// Groups `items` by the corresponding rows of `keys`. Groups are in the order of their first items.
pub fn group_items<T: Clone>(items: &[T], keys: &DataFrame) -> PolarsResult<Vec<Vec<T>>> {
    let groups = row_indices(keys)?.into_iter();
    Ok(groups.map(|rows| rows.into_iter().map(|row| items[row as usize].clone()).collect()).collect())
}

/// Splits a frame by the columns `keys`, in the order of their first rows. Without keys, all rows are one part.
pub fn split(frame: &DataFrame, keys: &[&str]) -> PolarsResult<Vec<DataFrame>> {
    if keys.is_empty() {
        return Ok(Vec::from_iter((frame.height() > 0).then(|| frame.clone())));
    }
    let groups = row_indices(&frame.select(keys.iter().copied())?)?.into_iter();
    groups.map(|rows| frame.take(&IdxCa::from_vec(PlSmallStr::EMPTY, rows))).collect()
}

fn row_indices(keys: &DataFrame) -> PolarsResult<Vec<Vec<IdxSize>>> {
    if keys.height() == 0 {
        return Ok(Vec::new());
    }
    let groups = group_rows(keys, vec![0; keys.height()])?;
    let indices = groups.iter().map(|group| match group {
        GroupsIndicator::Idx((_, rows)) => rows.to_vec(),
        GroupsIndicator::Slice([first, length]) => (first..first + length).collect(),
    });
    Ok(indices.collect())
}

/// Groups rows by `keys` and `ids`, in the order of their first rows. Keys of text become part of the ids, because polars
/// hashes integers much faster.
pub(super) fn group_rows(keys: &DataFrame, mut ids: Vec<u32>) -> PolarsResult<GroupPositions> {
    let mut by = Vec::new();
    for key in keys.columns() {
        match key.str() {
            Ok(texts) => refine(&mut ids, texts),
            Err(_) => by.push(key.clone()),
        }
    }
    // Then the groups are slices, which need neither hashing nor copying.
    let order = if ids.is_sorted() { IsSorted::Ascending } else { IsSorted::Not };
    by.push(UInt32Chunked::from_vec("__id".into(), ids).with_sorted_flag(order).into_column());
    Ok(keys.group_by_with_series(by, false, true)?.into_groups())
}
