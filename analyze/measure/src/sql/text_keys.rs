//! Groups many rows by columns of text, such as phase and member, which have few different values.
//!
//! polars would encode and hash the keys of every row. Here each row gets one
//! integer instead, mostly without reading its texts.

use polars::prelude::*;

use crate::per_run::group_by::refine;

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
