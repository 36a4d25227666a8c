//! Rewrites a query's plan so that whatever can be computed from one run at a time is: filters, expressions, joins with
//! other tables, and groups that include the run. Memory then depends on the result, not on the number of runs.

use std::any::Any;

use polars::prelude::*;
use polars_plan::dsl::{DslPlan, FileScanDsl};

use super::join_size;
use super::plan::{depth, inputs, is_row_wise, schema};
use super::scan::{TableScan, lazy_frame, projected_schema};
use super::text_keys::group_by_text;

const RUN: &str = "run";
/// Limit on the consecutive steps that are computed run by run. Those threads have 2 MB of stack, and a step takes 27 kB.
const STEPS_MAX: usize = 40;

/// Moves row-wise filters into the scans below them, so that the rejected rows are never held together.
pub(super) fn filter_while_reading(plan: &mut DslPlan) -> PolarsResult<()> {
    inputs(plan).into_iter().try_for_each(filter_while_reading)?;
    if let DslPlan::Filter { input, predicate } = plan
        && let Some(scan) = table_scan(input).filter(|scan| scan.filter.is_none())
        && predicate.to_field(&scan.schema).is_ok_and(|field| field.dtype.is_bool())
        && is_row_wise(predicate, &scan.schema)
    {
        *plan = TableScan { filter: Some(predicate.clone()), ..scan.clone() }.lazy()?.logical_plan;
    }
    Ok(())
}

/// Replaces the largest parts of a plan that are separable by run with a scan that computes them run by run.
pub(super) fn split(plan: &mut DslPlan) -> PolarsResult<()> {
    if depth(plan) <= STEPS_MAX
        && let Some(Separable { scan, .. }) = separable(plan)?
    {
        let schema = schema(plan)?;
        *plan = lazy_frame(PerRunScan { plan: with_fast_groups(plan.clone())?, scan }, schema)?.logical_plan;
        return Ok(());
    }
    inputs(plan).into_iter().try_for_each(split)
}

/// Replaces each `GROUP BY` of a separable plan that has columns of text among its keys by [`group_by_text`].
fn with_fast_groups(mut plan: DslPlan) -> PolarsResult<DslPlan> {
    if let Some(input) = inputs(&mut plan).into_iter().next() {
        *input = with_fast_groups(input.clone())?;
    }
    let DslPlan::GroupBy { input, keys, aggs, predicates, .. } = &plan else { return Ok(plan) };
    let input_schema = schema(input)?;
    let mut texts = Vec::new();
    let mut others = Vec::new();
    for key in keys {
        match key {
            Expr::Column(name) if input_schema.get(name) == Some(&DataType::String) => texts.push(name.as_str()),
            other => others.push(other.clone()),
        }
    }
    // HAVING may refer to the keys, which would no longer be keys.
    if texts.is_empty() || !predicates.is_empty() {
        return Ok(plan);
    }
    let columns: Vec<Expr> = schema(&plan)?.iter_names_cloned().map(col).collect();
    Ok(group_by_text(input.as_ref().clone().into(), &texts, &others, aggs).select(columns).logical_plan)
}

/// A plan whose result for all runs is the concatenation of its results for each run.
struct Separable {
    /// Its only scan of a recorded table.
    scan: TableScan,
    /// Whether its column `run` is still the scan's.
    has_run: bool,
}

fn separable(plan: &DslPlan) -> PolarsResult<Option<Separable>> {
    let (input, row_wise) = match plan {
        DslPlan::Filter { input, predicate } => (input, std::slice::from_ref(predicate)),
        DslPlan::Select { input, expr, .. } => (input, expr.as_slice()),
        DslPlan::HStack { input, exprs, .. } => (input, exprs.as_slice()),
        DslPlan::GroupBy { input, keys, .. } => (input, keys.as_slice()),
        DslPlan::Join { input_left, input_right, left_on, options, .. }
            if matches!(options.args.how, JoinType::Inner | JoinType::Left | JoinType::Semi | JoinType::Anti)
                && input_right.into_iter().all(|step| table_scan(step).is_none()) =>
        {
            (input_left, left_on.as_slice())
        }
        _ => return Ok(table_scan(plan).map(|scan| Separable { scan: scan.clone(), has_run: true })),
    };
    let Some(Separable { scan, has_run }) = separable(input)? else { return Ok(None) };
    let input_schema = schema(input)?;
    if !row_wise.iter().all(|expr| is_row_wise(expr, &input_schema)) {
        return Ok(None);
    }
    let keeps_run = has_run && row_wise.iter().any(is_run);
    let has_run = match plan {
        DslPlan::GroupBy { .. } if !keeps_run => return Ok(None),
        // Constants alone make one row, whatever the input.
        DslPlan::Select { .. } if row_wise.iter().all(|expr| expr.clone().meta().root_names().is_empty()) => {
            return Ok(None);
        }
        DslPlan::Select { .. } => keeps_run,
        DslPlan::HStack { .. } => keeps_run || (has_run && row_wise.iter().all(has_other_name)),
        _ => has_run,
    };
    Ok(Some(Separable { scan, has_run }))
}

fn is_run(expr: &Expr) -> bool {
    match expr {
        Expr::Alias(inner, name) => name == RUN && is_run(inner),
        Expr::Column(name) => name == RUN,
        _ => false,
    }
}

fn has_other_name(expr: &Expr) -> bool {
    expr.clone().meta().output_name().is_ok_and(|name| name != RUN)
}

fn table_scan(plan: &DslPlan) -> Option<&TableScan> {
    let DslPlan::Scan { scan_type, .. } = plan else { return None };
    let FileScanDsl::Anonymous { function, .. } = scan_type.as_ref() else { return None };
    function.as_any().downcast_ref()
}

/// Computes a separable plan for each run.
struct PerRunScan {
    plan: DslPlan,
    scan: TableScan,
}

impl AnonymousScan for PerRunScan {
    fn as_any(&self) -> &dyn Any {
        self
    }

    fn allows_projection_pushdown(&self) -> bool {
        true
    }

    fn scan(&self, args: AnonymousScanArgs) -> PolarsResult<DataFrame> {
        let columns: Vec<Expr> = projected_schema(&args)?.iter_names_cloned().map(col).collect();
        self.scan.set.concat(self.scan.runs.clone(), &args, |run| {
            let mut plan = self.plan.clone();
            replace_scan(&mut plan, TableScan { runs: run..run + 1, ..self.scan.clone() }.lazy()?.logical_plan);
            let rows = LazyFrame::from(plan);
            if columns.is_empty() {
                // Selecting no column would lose the number of rows, which is what COUNT(*) needs.
                return Ok(DataFrame::empty_with_height(
                    join_size::collect(rows.select([len()]))?[0].get(0)?.try_extract()?,
                ));
            }
            Ok(join_size::collect(rows.select(&columns))?)
        })
    }
}

/// Replaces the scan of a separable plan, which is the first input of each step.
fn replace_scan(plan: &mut DslPlan, scan: DslPlan) {
    match inputs(plan).into_iter().next() {
        Some(input) => replace_scan(input, scan),
        None => *plan = scan,
    }
}
