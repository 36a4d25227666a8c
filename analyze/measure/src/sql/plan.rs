//! Inspects the plans and expressions that polars makes of SQL.

use std::sync::Arc;

use polars::prelude::*;
use polars_plan::dsl::DslPlan;
use polars_plan::plans::{ExprToIRContext, is_elementwise_rec, to_expr_ir};

/// Removes what polars has cached about a plan, which would hide changes to it.
pub(super) fn uncache(plan: &mut DslPlan) {
    while let DslPlan::IR { dsl, .. } = plan {
        *plan = dsl.as_ref().clone();
    }
    inputs(plan).into_iter().for_each(uncache);
}

/// Returns the length of the longest chain of steps.
pub(super) fn depth(plan: &mut DslPlan) -> usize {
    1 + inputs(plan).into_iter().map(depth).max().unwrap_or(0)
}

/// Returns the inputs of a step. Other kinds of steps stay as they are, which costs memory but is correct.
pub(super) fn inputs(plan: &mut DslPlan) -> Vec<&mut DslPlan> {
    match plan {
        DslPlan::Filter { input, .. }
        | DslPlan::Select { input, .. }
        | DslPlan::HStack { input, .. }
        | DslPlan::GroupBy { input, .. }
        | DslPlan::Distinct { input, .. }
        | DslPlan::Sort { input, .. }
        | DslPlan::Slice { input, .. }
        | DslPlan::MapFunction { input, .. } => vec![Arc::make_mut(input)],
        DslPlan::Join { input_left, input_right, .. } => vec![Arc::make_mut(input_left), Arc::make_mut(input_right)],
        DslPlan::Union { inputs, .. } | DslPlan::HConcat { inputs, .. } => inputs.iter_mut().collect(),
        _ => Vec::new(),
    }
}

/// Whether each row of an expression's result depends only on the same row of its input.
pub(super) fn is_row_wise(expr: &Expr, schema: &Schema) -> bool {
    // polars takes the constants of `IN (...)` for an aggregate, because it collects them into a list.
    let expr = expr.clone().map_expr(|node| match node {
        Expr::Agg(AggExpr::Implode { input, .. }) if matches!(*input, Expr::Literal(_)) => lit(NULL),
        other => other,
    });
    let mut arena = Default::default();
    let converted = to_expr_ir(expr, &mut ExprToIRContext::new(&mut arena, schema));
    converted.is_ok_and(|expr| is_elementwise_rec(expr.node(), &arena))
}

pub(super) fn schema(plan: &DslPlan) -> PolarsResult<SchemaRef> {
    LazyFrame::from(plan.clone()).collect_schema()
}
