//! Groups and joins rows with polars, for results that are not aggregates: typed rows for the statistics, or parts of a frame.

use polars::prelude::*;

/// Builds a frame of keys with a row for each item, as in `keys!(runs, |run| { "label" => run.label.as_str() })`.
macro_rules! keys {
    ($items:expr, |$item:pat_param| { $($name:literal => $key:expr),+ $(,)? }) => {{
        let items = Vec::from_iter($items);
        #[allow(unused_variables, reason = "a key may use only a part of the pattern")]
        let frame = polars::df!($($name => items.iter().copied().map(|$item| $key).collect::<Vec<_>>()),+);
        frame
    }};
}
pub(crate) use keys;

/// Groups `items` by the corresponding rows of `keys`. Groups are in the order of their first items.
pub(crate) fn group_items<T: Clone>(items: &[T], keys: &DataFrame) -> PolarsResult<Vec<Vec<T>>> {
    let groups = row_indices(keys)?.into_iter();
    Ok(groups.map(|rows| rows.into_iter().map(|row| items[row as usize].clone()).collect()).collect())
}

/// Returns for each row of `left` the `items` whose rows of `keys` equal it, in their order. Nulls are equal.
pub(crate) fn join_items<T: Clone>(left: &DataFrame, items: &[T], keys: &DataFrame) -> PolarsResult<Vec<Vec<T>>> {
    let on = keys.get_column_names_owned();
    let args = JoinArgs { nulls_equal: true, ..JoinArgs::new(JoinType::Inner) };
    let pairs = left
        .with_row_index("__row".into(), None)?
        .join(&keys.with_row_index("__item".into(), None)?, &on, &on, args, None)?
        .select(["__row", "__item"])?
        .sort(["__item"], SortMultipleOptions::default())?;
    let mut matches = vec![Vec::new(); left.height()];
    for (row, item) in pairs["__row"].idx()?.into_no_null_iter().zip(pairs["__item"].idx()?.into_no_null_iter()) {
        matches[row as usize].push(items[item as usize].clone());
    }
    Ok(matches)
}

/// Splits a frame by the columns `keys`, in the order of their first rows. Without keys, all rows are one part.
pub(crate) fn split(frame: &DataFrame, keys: &[&str]) -> PolarsResult<Vec<DataFrame>> {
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
    let groups = keys.group_by_stable(keys.get_column_names_owned())?;
    let indices = groups.get_groups().iter().map(|group| match group {
        GroupsIndicator::Idx((_, rows)) => rows.to_vec(),
        GroupsIndicator::Slice([first, length]) => (first..first + length).collect(),
    });
    Ok(indices.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(names: &[Option<&str>]) -> DataFrame {
        df!("name" => names, "size" => vec![1; names.len()]).expect("a frame")
    }

    #[test]
    fn joins_each_item_once_and_in_order() {
        let keys = frame(&[Some("a"), Some("b"), None, Some("a")]);
        let matches = join_items(&frame(&[Some("a"), Some("c"), None]), &[0, 1, 2, 3], &keys).expect("a join");
        assert_eq!(matches, [vec![0, 3], vec![], vec![2]]);
    }

    #[test]
    fn joins_empty_sides() {
        assert_eq!(join_items::<u8>(&frame(&[None]), &[], &frame(&[])).expect("a join"), [[0_u8; 0]]);
        assert!(join_items(&frame(&[]), &[0], &frame(&[None])).expect("a join").is_empty());
    }
}
