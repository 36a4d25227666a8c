//! Makes the arithmetic of a query use 64 bits. polars counts in unsigned 32 bits and wraps around in silence, so that
//! `COUNT(error) - COUNT(*)` would be four billion.

use std::sync::Arc;

use polars::prelude::*;
use polars_plan::dsl::DslPlan;

use super::plan::{inputs, schema};

/// Widens the operands of sums, differences and products in every step of a plan.
pub(super) fn widen(plan: &mut DslPlan) -> PolarsResult<()> {
    inputs(plan).into_iter().try_for_each(widen)?;
    let (input, expressions): (_, Vec<&mut Expr>) = match plan {
        DslPlan::Filter { input, predicate } => (input, vec![predicate]),
        DslPlan::Select { input, expr: exprs, .. }
        | DslPlan::HStack { input, exprs, .. }
        | DslPlan::Sort { input, by_column: exprs, .. } => (input, exprs.iter_mut().collect()),
        DslPlan::GroupBy { input, keys, predicates, aggs, .. } => {
            (input, keys.iter_mut().chain(predicates).chain(aggs).collect())
        }
        _ => return Ok(()),
    };
    let schema = schema(input)?;
    for expression in expressions {
        *expression = correct(expression.clone(), &schema);
    }
    Ok(())
}

/// Widens operands, and rounds halves away from zero as SQL does.
pub(super) fn correct(expression: Expr, schema: &Schema) -> Expr {
    expression.map_expr(|node| match node {
        Expr::BinaryExpr { left, op: op @ (Operator::Plus | Operator::Minus | Operator::Multiply), right } => {
            Expr::BinaryExpr { left: widened(left, schema), op, right: widened(right, schema) }
        }
        Expr::Agg(AggExpr::Sum(operand)) => Expr::Agg(AggExpr::Sum(widened(operand, schema))),
        Expr::Function { input, function: FunctionExpr::Round { decimals, .. } } => {
            Expr::Function { input, function: FunctionExpr::Round { decimals, mode: RoundMode::HalfAwayFromZero } }
        }
        other => other,
    })
}

pub(super) fn is_narrow_integer(dtype: &DataType) -> bool {
    dtype.is_integer() && !matches!(dtype, DataType::Int64 | DataType::UInt64)
}

fn widened(operand: Arc<Expr>, schema: &Schema) -> Arc<Expr> {
    // An operand without a type is an error that polars reports later.
    let dtype = operand.to_field(schema).map(|field| field.dtype);
    if dtype.is_ok_and(|dtype| is_narrow_integer(&dtype)) {
        Arc::new(Arc::unwrap_or_clone(operand).cast(DataType::Int64))
    } else {
        operand
    }
}
