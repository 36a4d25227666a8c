//! Groups many rows by columns of text, such as phase and member, which have few different values.
//!
//! polars would encode and hash the keys of every row. Here each row gets one
//! integer instead, mostly without reading its texts.

use polars::prelude::*;
use polars_arrow::array::Array;

/// As `rows.group_by(texts and others).agg(aggregates)`, with the columns in no particular order.
pub(super) fn group_by_text(rows: LazyFrame, texts: &[&str], others: &[Expr], aggregates: &[Expr]) -> LazyFrame {
    const GROUP: &str = "__group";
    let inputs: Vec<Expr> = texts.iter().copied().map(col).collect();
    let firsts: Vec<Expr> = inputs.iter().cloned().map(Expr::first).collect();
    let ids = apply_multiple(group_ids, inputs, |_, _| Ok(Field::new(GROUP.into(), DataType::UInt32)), false);
    rows.group_by([&[ids.alias(GROUP)], others].concat()).agg([&firsts, aggregates].concat()).drop(cols([GROUP]))
}

/// Returns numbers that are equal exactly for rows with equal texts.
fn group_ids(columns: &mut [Column]) -> PolarsResult<Column> {
    let mut ids = vec![0; columns.iter().map(Column::len).max().unwrap_or(0)];
    for column in columns.iter().filter(|column| column.as_scalar_column().is_none()) {
        refine(&mut ids, column.str()?);
    }
    Ok(UInt32Chunked::from_vec(PlSmallStr::EMPTY, ids).into_column())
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

#[cfg(test)]
mod tests {
    use stats::bootstrap::Random;

    use super::*;

    #[test]
    fn groups_are_those_of_polars() {
        let texts = [None, Some(""), Some("a"), Some("longer than a view holds"), Some("longer than a view, too")];
        let mut random = Random::new(1);
        let mut draw = |rows| (0..rows).map(|_| texts[random.below(5) as usize]).collect::<Vec<_>>();
        let mut frame = df!("a" => draw(200), "b" => draw(200)).unwrap();
        frame.vstack_mut_owned(df!("a" => draw(100), "b" => draw(100)).unwrap()).unwrap();
        let rows = frame.lazy().with_column(lit("same").alias("c")).with_row_index("row", None);
        let sorted = |groups: LazyFrame| groups.sort(["a", "b"], Default::default()).collect().unwrap();
        let expected = sorted(rows.clone().group_by(["a", "b", "c"]).agg([col("row").sum()]));
        assert_eq!(expected.height(), 25);
        assert!(sorted(group_by_text(rows, &["a", "b", "c"], &[], &[col("row").sum()])).equals_missing(&expected));
    }
}
