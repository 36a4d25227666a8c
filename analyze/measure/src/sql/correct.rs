//! Replaces the expressions of a plan that polars would compute wrongly, or without regard to memory.

use std::sync::Arc;

use polars::prelude::*;
use polars_plan::dsl::DslPlan;

use super::plan::{inputs, schema};
use super::{integers, text_size};

/// Corrects the expressions in every step of a plan.
pub(super) fn correct_plan(plan: &mut DslPlan) -> PolarsResult<()> {
    inputs(plan).into_iter().try_for_each(correct_plan)?;
    match plan {
        DslPlan::Filter { input, predicate } => correct_all([predicate], input),
        DslPlan::Select { input, expr: exprs, .. }
        | DslPlan::HStack { input, exprs, .. }
        | DslPlan::Sort { input, by_column: exprs, .. } => correct_all(exprs, input),
        DslPlan::GroupBy { input, keys, predicates, aggs, .. } => {
            correct_all(keys.iter_mut().chain(predicates).chain(aggs), input)
        }
        DslPlan::Join { input_left, input_right, left_on, right_on, predicates, options } => {
            correct_all(left_on, input_left)?;
            correct_all(right_on, input_right)?;
            if predicates.is_empty() {
                return Ok(());
            }
            let left = LazyFrame::from(input_left.as_ref().clone());
            let pairs = left.cross_join(input_right.as_ref().clone().into(), options.args.suffix.clone());
            correct_all(predicates, &pairs.logical_plan)
        }
        _ => Ok(()),
    }
}

fn correct_all<'a>(expressions: impl IntoIterator<Item = &'a mut Expr>, input: &DslPlan) -> PolarsResult<()> {
    let schema = schema(input)?;
    for expression in expressions {
        *expression = integers::narrow(correct(expression.clone(), &schema)?, &schema);
    }
    Ok(())
}

/// Corrects an expression over columns of `schema`, the innermost parts first.
pub(super) fn correct(expression: Expr, schema: &Schema) -> PolarsResult<Expr> {
    expression.try_map_expr(|node| {
        let node = integers::make_exact(node, schema)?;
        let node = follow_sql(node, schema)?;
        text_size::limit(node, schema)
    })
}

/// Rounds halves away from zero, picks the exact rank of a quantile, and keeps the fraction of a time in text.
fn follow_sql(node: Expr, schema: &Schema) -> PolarsResult<Expr> {
    Ok(match node {
        Expr::Function { input, function: FunctionExpr::Round { decimals, .. } } => {
            Expr::Function { input, function: FunctionExpr::Round { decimals, mode: RoundMode::HalfAwayFromZero } }
        }
        Expr::Function {
            mut input,
            function: function @ FunctionExpr::Quantile { method: QuantileMethod::Equiprobable },
        } => {
            input[1] = input[1].clone() * lit(stats::RANK_ROUNDING);
            Expr::Function { input, function }
        }
        Expr::Cast { expr, dtype, options } if dtype.as_literal() == Some(&DataType::String) => {
            Expr::Cast { expr: Arc::new(format_time(Arc::unwrap_or_clone(expr), schema)?), dtype, options }
        }
        Expr::Function {
            input,
            function: function @ FunctionExpr::StringExpr(StringFunction::ConcatHorizontal { .. }),
        } => {
            let input = input.into_iter().map(|part| format_time(part, schema)).collect::<PolarsResult<_>>()?;
            Expr::Function { input, function }
        }
        other => other,
    })
}

/// The format of a `TIME` as text. A cast would drop the fraction.
pub(super) const TIME_FORMAT: &str = "%T%.f";

fn format_time(value: Expr, schema: &Schema) -> PolarsResult<Expr> {
    let is_time = value.to_field(schema)?.dtype == DataType::Time;
    Ok(if is_time { value.dt().to_string(TIME_FORMAT) } else { value })
}
