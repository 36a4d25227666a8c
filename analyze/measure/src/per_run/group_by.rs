//! Groups rows with polars, for results that are not aggregates: typed rows for the statistics, or parts of a frame.

use polars::prelude::*;
use polars::series::IsSorted;
use polars_arrow::array::Array;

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

/// Gives each pair of an id and a text a new id.
pub(crate) fn refine(ids: &mut [u32], texts: &StringChunked) {
    const SLOT_BITS: u32 = 8;
    /// No text has this view, because its length would be 4 GB.
    const NULL_VIEW: u128 = u128::MAX;
    if has_one_text(texts) {
        return;
    }
    let mut new_ids: PlHashMap<(u32, Option<&str>), u32> = PlHashMap::default();
    let mut remaining = ids;
    for array in texts.downcast_iter() {
        // A view is a short text itself, or the place of a long one in this array. Recent views spare reading the text.
        let mut recent = [None::<((u32, u128), u32)>; 1 << SLOT_BITS];
        let validity = array.validity();
        let (ids, rest) = remaining.split_at_mut(array.len());
        remaining = rest;
        for (row, (view, id)) in array.views().iter().zip(ids).enumerate() {
            let is_valid = validity.is_none_or(|validity| validity.get_bit(row));
            let key = (*id, if is_valid { view.as_u128() } else { NULL_VIEW });
            let hash = (key.1 as u64 ^ (key.1 >> 64) as u64 ^ u64::from(key.0)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
            let slot = &mut recent[(hash >> (u64::BITS - SLOT_BITS)) as usize];
            *id = match *slot {
                Some((recent_key, new_id)) if recent_key == key => new_id,
                _ => {
                    let next_id = new_ids.len() as u32;
                    let new_id = *new_ids.entry((key.0, is_valid.then(|| array.value(row)))).or_insert(next_id);
                    slot.insert((key, new_id)).1
                }
            };
        }
    }
}

/// Whether all rows are known to have the same text, as in most columns of kinds.
fn has_one_text(texts: &StringChunked) -> bool {
    texts.chunks().len() == 1
        && !texts.has_nulls()
        && texts.downcast_as_array().views().windows(2).all(|pair| pair[0].as_u128() == pair[1].as_u128())
}
