//! Groups many rows by columns of text, such as phase and member, which have few different values.
//!
//! polars would encode and hash the keys of every row, which takes half of a query's time. Here each row gets one
//! integer instead, mostly without reading its texts.

use polars::prelude::*;
use polars_arrow::array::Array;

/// As `rows.group_by(texts and others).agg(aggregates)`, with the columns in no particular order.
pub(crate) fn group_by_text(rows: LazyFrame, texts: &[&str], others: &[Expr], aggregates: &[Expr]) -> LazyFrame {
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
fn refine(ids: &mut [u32], texts: &StringChunked) {
    let mut by_text: PlHashMap<(u32, Option<&str>), u32> = PlHashMap::default();
    let mut ids = ids.iter_mut();
    for array in texts.downcast_iter() {
        // A view is a short text itself, or the place of a long one in this array.
        let mut by_view: PlHashMap<(u32, Option<u128>), u32> = PlHashMap::default();
        let mut previous = None;
        for ((row, view), id) in array.views().iter().enumerate().zip(&mut ids) {
            let is_valid = array.validity().is_none_or(|validity| validity.get_bit(row));
            let key = (*id, is_valid.then(|| view.as_u128()));
            *id = match previous {
                Some((previous_key, new_id)) if previous_key == key => new_id,
                _ => *by_view.entry(key).or_insert_with(|| {
                    let next_id = by_text.len() as u32;
                    *by_text.entry((key.0, is_valid.then(|| array.value(row)))).or_insert(next_id)
                }),
            };
            previous = Some((key, *id));
        }
    }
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
