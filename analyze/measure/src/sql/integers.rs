//! Makes integer arithmetic exact. polars keeps the width of the operands and wraps around in silence, so that
//! `COUNT(error) - COUNT(*)` would be four billion, and the square of 4 s in nanoseconds negative.
//!
//! Here the results within an expression have 128 bits, and columns have 64, because polars cannot hash wider keys. A value
//! that does not fit is an error.

use std::sync::Arc;

use polars::chunked_array::ops::arity::broadcast_try_binary_elementwise;
use polars::prelude::*;

/// A table has fewer than 2^32 rows, so no sum of such numbers overflows 128 bits.
const DIGITS_MAX: u32 = 28;

const OVERFLOW_HINT: &str = "compute with floating point, as in CAST(x AS DOUBLE) * y";

/// Replaces one operation on integers that could wrap around. Its operands are exact already.
pub(super) fn make_exact(node: Expr, schema: &Schema) -> PolarsResult<Expr> {
    let is_integer = |expr: &Expr| expr.to_field(schema).map(|field| field.dtype.is_integer());
    Ok(match &node {
        Expr::BinaryExpr { left, op, right } => {
            let operation = match op {
                Operator::Plus => i128::checked_add,
                Operator::Minus => i128::checked_sub,
                Operator::Multiply => i128::checked_mul,
                // The optimiser may make them the keys of a join.
                Operator::Eq | Operator::EqValidity if has_column(left) && has_column(right) => {
                    let [left, right] = [left, right].map(|side| narrow(side.as_ref().clone(), schema));
                    return Ok(binary_expr(left, *op, right));
                }
                _ => return Ok(node),
            };
            if is_integer(&node)? { checked(left.as_ref().clone(), operation, right.as_ref().clone()) } else { node }
        }
        // polars casts the result of `//` to 64 bits, which would make a larger quotient null.
        Expr::Cast { expr: quotient, .. } => match quotient.as_ref() {
            Expr::BinaryExpr { left, op: Operator::FloorDivide, right } if is_integer(quotient)? => {
                widen(&widen(left).floor_div(widen(right)))
            }
            Expr::BinaryExpr { op: Operator::FloorDivide, .. } => {
                quotient.as_ref().clone().map(quotient_to_integer, int64_field)
            }
            _ => node,
        },
        Expr::Agg(AggExpr::Sum(value)) if is_integer(value)? => Expr::Agg(AggExpr::Sum(Arc::new(widen(value)))),
        Expr::Function { input, function } => match function {
            FunctionExpr::Abs | FunctionExpr::CumSum { .. } | FunctionExpr::Boolean(BooleanFunction::Not)
                if is_integer(&input[0])? =>
            {
                Expr::Function { input: vec![widen(&input[0])], function: function.clone() }
            }
            FunctionExpr::Unique(_) => {
                Expr::Function { input: vec![narrow(input[0].clone(), schema)], function: function.clone() }
            }
            FunctionExpr::ListExpr(ListFunction::Sum) if is_integer(&node)? => {
                input[0].clone().list().eval(widen(&element())).list().sum()
            }
            // As in other databases, a power is a floating-point number.
            FunctionExpr::Pow(PowFunction::Generic) => {
                input[0].clone().strict_cast(DataType::Float64).pow(input[1].clone())
            }
            _ => node,
        },
        _ => node,
    })
}

fn has_column(value: &Expr) -> bool {
    value.into_iter().any(|part| matches!(part, Expr::Column(_)))
}

/// Converts the result of an expression to 64 bits if it has 128.
pub(super) fn narrow(value: Expr, schema: &Schema) -> Expr {
    // A wildcard has no type.
    if value.to_field(schema).is_ok_and(|field| field.dtype == DataType::Int128) {
        value.map(|column| to_int64(&column), int64_field)
    } else {
        value
    }
}

/// Converts numbers to 64-bit integers, and refuses larger ones.
pub(super) fn to_int64(numbers: &Column) -> PolarsResult<Column> {
    numbers.strict_cast(&DataType::Int64).map_err(
        |_| polars_err!(SQLInterface: "an integer does not fit into a column of 64 bits\nhint: {OVERFLOW_HINT}"),
    )
}

/// A division by zero becomes null, as it does for integers.
fn quotient_to_integer(quotients: Column) -> PolarsResult<Column> {
    let quotients = quotients.cast(&DataType::Float64)?;
    to_int64(&quotients.f64()?.apply(|quotient| quotient.filter(|value| value.is_finite())).into_column())
}

fn int64_field(_: &Schema, input: &Field) -> PolarsResult<Field> {
    Ok(Field::new(input.name.clone(), DataType::Int64))
}

/// Converts to 128 bits, and refuses too many digits.
fn widen(value: &Expr) -> Expr {
    checked(value.clone(), i128::checked_add, lit(0))
}

fn checked(left: Expr, operation: fn(i128, i128) -> Option<i128>, right: Expr) -> Expr {
    map_multiple(
        move |operands| apply(&operands[0], operation, &operands[1]),
        [left, right],
        |_, operands| Ok(Field::new(operands[0].name.clone(), DataType::Int128)),
    )
}

fn apply(left: &Column, operation: fn(i128, i128) -> Option<i128>, right: &Column) -> PolarsResult<Column> {
    const BOUND: u128 = 10_u128.pow(DIGITS_MAX);
    let left = left.strict_cast(&DataType::Int128)?;
    let right = right.strict_cast(&DataType::Int128)?;
    let results: Int128Chunked = broadcast_try_binary_elementwise(left.i128()?, right.i128()?, |left, right| {
        let (Some(left), Some(right)) = (left, right) else { return Ok(None) };
        match operation(left, right) {
            Some(result) if result.unsigned_abs() < BOUND => Ok(Some(result)),
            _ => Err(polars_err!(SQLInterface: "an integer has more than {DIGITS_MAX} digits\nhint: {OVERFLOW_HINT}")),
        }
    })?;
    Ok(results.into_column())
}
