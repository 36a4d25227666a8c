//! Measures the text that a function would build, and refuses too much. A failed allocation would abort the process, which
//! may be a notebook.

use polars::prelude::*;

use super::join_size::memory_bytes;

/// Limit on a single value that is padded, concatenated or has parts replaced.
const VALUE_BYTES_MAX: f64 = 1e6;
/// Later steps and the output make about this many copies of a column.
const COPIES: f64 = 4.0;

/// Adds a check to an operation that makes text longer.
pub(super) fn limit(node: Expr, schema: &Schema) -> PolarsResult<Expr> {
    let (function, inputs) = match &node {
        Expr::BinaryExpr { left, op: Operator::Plus, right } if node.to_field(schema)?.dtype.is_string() => {
            let function = StringFunction::ConcatHorizontal { delimiter: PlSmallStr::EMPTY, ignore_nulls: false };
            (function, vec![left.as_ref().clone(), right.as_ref().clone()])
        }
        Expr::Function { input, function: FunctionExpr::StringExpr(function) } => (function.clone(), input.clone()),
        _ => return Ok(node),
    };
    let arguments: Vec<Expr> = (0..inputs.len()).map(|index| col(argument_name(index))).collect();
    let Some(bytes) = predict_bytes(&function, &arguments) else { return Ok(node) };
    let call = Expr::Function { input: arguments, function: function.into() };
    Ok(map_multiple(
        move |columns| call_within_limits(&call, &bytes, columns),
        inputs,
        |_, fields| Ok(Field::new(fields[0].name.clone(), DataType::String)),
    ))
}

/// Returns the size of each result of a function; `None` if it does not grow beyond a small multiple of its input.
fn predict_bytes(function: &StringFunction, arguments: &[Expr]) -> Option<Expr> {
    match function {
        StringFunction::PadStart { .. } | StringFunction::PadEnd { .. } => {
            Some(arguments[1].clone().cast(DataType::Float64))
        }
        StringFunction::ConcatHorizontal { delimiter, .. } => {
            arguments.iter().map(|part| count_bytes(part) + lit(delimiter.len() as f64)).reduce(|sum, part| sum + part)
        }
        StringFunction::Replace { literal, .. } => {
            let [text, old, new] = arguments else { return None };
            let matches = text.clone().str().count_matches(old.clone(), *literal).cast(DataType::Float64);
            Some(count_bytes(text) + matches * (count_bytes(new) - count_bytes(old)))
        }
        _ => None,
    }
}

fn count_bytes(text: &Expr) -> Expr {
    text.clone().cast(DataType::String).str().len_bytes().cast(DataType::Float64).fill_null(0.0)
}

fn argument_name(index: usize) -> String {
    format!("argument{index}")
}

fn call_within_limits(call: &Expr, bytes: &Expr, columns: &[Column]) -> PolarsResult<Column> {
    let height = columns.iter().map(Column::len).find(|&rows| rows != 1).unwrap_or(1);
    let arguments = columns.iter().enumerate().map(|(index, column)| {
        let column = if column.len() == height { column.clone() } else { column.new_from_index(0, height) };
        column.with_name(argument_name(index).into())
    });
    let arguments = DataFrame::new(height, arguments.collect())?.lazy();

    let sizes = arguments.clone().select([bytes.clone()]).collect()?;
    let sizes = sizes[0].f64()?;
    polars_ensure!(
        sizes.max().is_none_or(|longest| longest <= VALUE_BYTES_MAX),
        SQLInterface: "a text would be longer than {} MB\nhint: build shorter texts", VALUE_BYTES_MAX / 1e6
    );
    check_total(sizes.sum().unwrap_or(0.0))?;
    Ok(arguments.select([call.clone()]).collect()?[0].clone().with_name(columns[0].name().clone()))
}

/// Refuses an amount of text that would not fit into memory.
fn check_total(bytes: f64) -> PolarsResult<()> {
    let memory = memory_bytes() as f64;
    polars_ensure!(
        COPIES * bytes <= memory,
        SQLInterface: "the query's text would need {:.0} GB, but the memory limit is {:.0} GB\n\
            hint: build shorter texts, or filter the rows first",
        COPIES * bytes / 1e9, memory / 1e9
    );
    Ok(())
}

/// Refuses a result with a column that is too large to write. Its rows may share one long constant until then.
pub(super) fn check_result(frame: &DataFrame) -> PolarsResult<()> {
    for texts in frame.columns().iter().filter_map(Column::try_str) {
        check_total(texts.downcast_iter().map(|chunk| chunk.total_bytes_len() as f64).sum())?;
    }
    Ok(())
}
