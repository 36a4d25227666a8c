//! Window functions as polars expressions over sorted rows. The SQL front end of polars ignores ties and the order of nulls,
//! and for some functions the whole window.

use polars::prelude::*;
use polars_plan::dsl::udf::UserDefinedFunction;
use polars_sql::function_registry::{FunctionOptions, FunctionRegistry};
use sqlparser::ast::{self, NamedWindowExpr, WindowFrameBound, WindowFrameUnits, WindowType};

use super::correct::correct;
use super::grouping::move_filter;
use super::integers::to_int64;
use super::tree::{expression, function_call, replace};

/// The functions that stand for the windows of a query.
#[derive(Default)]
pub(super) struct Registry(PlHashMap<String, UserDefinedFunction>);

impl FunctionRegistry for Registry {
    fn register(&mut self, name: &str, function: UserDefinedFunction) -> PolarsResult<()> {
        self.0.insert(name.to_owned(), function);
        Ok(())
    }

    fn get_udf(&self, name: &str) -> PolarsResult<Option<UserDefinedFunction>> {
        Ok(self.0.get(name).cloned())
    }

    fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }
}

/// Replaces `OVER w` by the definition of `w`.
pub(super) fn inline_named(select: &mut ast::Select) -> PolarsResult<()> {
    let definitions = std::mem::take(&mut select.named_window);
    replace(&mut select.projection, |expr| {
        let ast::Expr::Function(call @ ast::Function { over: Some(WindowType::NamedWindow(name)), .. }) = expr else {
            return Ok(None);
        };
        let mut name = name;
        for definition in definitions.iter().rev() {
            match &definition.1 {
                _ if definition.0 != *name => {}
                NamedWindowExpr::NamedWindow(other) => name = other,
                NamedWindowExpr::WindowSpec(window) => {
                    return Ok(Some(ast::Expr::Function(ast::Function {
                        over: Some(WindowType::WindowSpec(window.clone())),
                        ..call.clone()
                    })));
                }
            }
        }
        polars_bail!(SQLSyntax: "the window {name} is not defined")
    })
}

/// How far a window reaches from the start of its partition.
#[derive(Clone, Copy, PartialEq)]
enum Reach {
    Row,
    /// To the last row with the same sort keys, which is the default.
    Ties,
    Partition,
}

/// If `expr` is a window function, registers a function that computes it, and returns the call.
pub(super) fn rewrite(expr: &ast::Expr, registry: &mut dyn FunctionRegistry) -> PolarsResult<Option<ast::Expr>> {
    let ast::Expr::Function(ast::Function { over: Some(WindowType::WindowSpec(spec)), .. }) = expr else {
        return Ok(None);
    };
    let mut call = expr.clone();
    move_filter(&mut call)?;
    let mut window = Window { inputs: vec!["row_number() OVER ()".to_owned()], ..Window::default() };
    window.partition = spec.partition_by.iter().map(|key| window.input(key)).collect();
    window.order = spec.order_by.iter().map(|key| window.input(&key.expr)).collect();
    window.sorting = SortMultipleOptions::default()
        .with_maintain_order(true)
        .with_order_descending_multi(spec.order_by.iter().map(|key| key.options.asc == Some(false)))
        .with_nulls_last_multi(spec.order_by.iter().map(|key| key.options.nulls_first != Some(true)));
    let steps = reach(spec).and_then(|reach| window.steps(&call, reach));
    window.steps = steps.ok_or_else(|| polars_err!(SQLInterface: "the window function {expr} is not supported"))?;

    let name = (0..usize::MAX)
        .map(|number| format!("__window{number}"))
        .find(|name| !registry.contains(name))
        .expect("a free name");
    let call = expression(&format!("{name}({})", window.inputs.join(", ")))?;
    registry.register(&name, window.into_function(&name))?;
    Ok(Some(call))
}

/// Returns `None` for a window that slides, or extends another.
fn reach(spec: &ast::WindowSpec) -> Option<Reach> {
    let frame = spec.window_frame.clone().unwrap_or_default();
    match frame.end_bound.unwrap_or(WindowFrameBound::CurrentRow) {
        _ if frame.start_bound != WindowFrameBound::Preceding(None) || spec.window_name.is_some() => None,
        WindowFrameBound::CurrentRow if frame.units == WindowFrameUnits::Rows => Some(Reach::Row),
        WindowFrameBound::CurrentRow if !spec.order_by.is_empty() => Some(Reach::Ties),
        WindowFrameBound::CurrentRow | WindowFrameBound::Following(None) => Some(Reach::Partition),
        _ => None,
    }
}

/// The first input, which has the original position of each row.
const POSITION: &str = "input0";
const RESULT: &str = "result";

#[derive(Clone, Default)]
struct Window {
    /// The arguments of the registered function, as SQL.
    inputs: Vec<String>,
    partition: Vec<Expr>,
    order: Vec<Expr>,
    sorting: SortMultipleOptions,
    /// Each step computes [`RESULT`] for every partition or, if its flag is set, for every group of ties.
    steps: Vec<(Expr, bool)>,
}

impl Window {
    fn input(&mut self, sql: &ast::Expr) -> Expr {
        self.inputs.push(sql.to_string());
        col(format!("input{}", self.inputs.len() - 1))
    }

    fn steps(&mut self, call: &ast::Expr, reach: Reach) -> Option<Vec<(Expr, bool)>> {
        let (name, args) = function_call(call)?;
        let ast::Expr::Function(function) = call else { return None };
        let ast::FunctionArguments::List(list) = &function.args else { return None };
        if function.filter.is_some() || function.null_treatment.is_some() || !list.clauses.is_empty() {
            return None;
        }
        let is_distinct = list.duplicate_treatment == Some(ast::DuplicateTreatment::Distinct);
        let first_input = self.inputs.len();
        let inputs: Vec<Expr> = args.iter().map(|arg| self.input(arg)).collect();
        let value = inputs.first().cloned().unwrap_or(col(POSITION));
        let number = col(POSITION).cum_count(false).cast(DataType::Int64);
        let running = match name.as_str() {
            "row_number" => return Some(vec![(number, false)]),
            "rank" => return Some(vec![(number, false), (col(RESULT).first(), true)]),
            "dense_rank" => return Some(vec![(number.eq(lit(1)), true), (col(RESULT).cum_sum(false), false)]),
            "first_value" | "first" => return Some(vec![(value.first(), false)]),
            "lag" | "lead" if (1..=2).contains(&args.len()) => {
                let rows = i64::from(args.get(1).map_or(Ok(1), |rows| rows.to_string().parse::<i32>()).ok()?);
                return Some(vec![(value.shift(lit(if name == "lag" { rows } else { -rows })), false)]);
            }
            "last_value" | "last" if reach == Reach::Partition => value.last(),
            _ if reach == Reach::Partition => {
                let columns = args.iter().enumerate().map(|(index, arg)| match arg {
                    ast::Expr::Value(_) if index > 0 => arg.to_string(),
                    _ => format!("input{}", first_input + index),
                });
                let distinct = if is_distinct { "DISTINCT" } else { "" };
                polars::sql::sql_expr(format!("{name}({distinct} {})", columns.collect::<Vec<_>>().join(", "))).ok()?
            }
            _ if is_distinct => return None,
            "last_value" | "last" => value,
            "count" => value.cum_count(false),
            "sum" | "total" => carry_forward(value.cum_sum(false)),
            "min" => carry_forward(value.cum_min(false)),
            "max" => carry_forward(value.cum_max(false)),
            "avg" => carry_forward(value.clone().cast(DataType::Float64).cum_sum(false)) / value.cum_count(false),
            _ => return None,
        };
        Some([(running, false)].into_iter().chain((reach == Reach::Ties).then(|| (col(RESULT).last(), true))).collect())
    }

    fn plan(&self, inputs: &[Column]) -> PolarsResult<LazyFrame> {
        let height = inputs[0].len();
        let mut columns = Vec::new();
        for (index, input) in inputs.iter().enumerate() {
            let input = if input.len() == height { input.clone() } else { input.new_from_index(0, height) };
            let needs_cast = input.dtype().is_integer() && *input.dtype() != DataType::UInt64;
            let input = if needs_cast { to_int64(&input)? } else { input };
            columns.push(input.take_materialized_series().with_name(format!("input{index}").into()).into());
        }
        let mut rows = DataFrame::new(height, columns)?.lazy();
        if !self.order.is_empty() {
            rows = rows.sort_by_exprs(&self.order, self.sorting.clone());
        }
        for (step, is_by_ties) in self.steps.iter().cloned() {
            let keys = [&self.partition[..], if is_by_ties { &self.order } else { &[] }].concat();
            let step = correct(step, rows.collect_schema()?.as_ref())?;
            rows = rows.with_column(if keys.is_empty() { step } else { step.over(keys)? }.alias(RESULT));
        }
        Ok(rows.sort([POSITION], SortMultipleOptions::default()))
    }

    fn into_function(self, name: &str) -> UserDefinedFunction {
        let copy = self.clone();
        let function = BaseColumnUdf::new(
            move |inputs: &mut [Column]| {
                Ok(self.plan(inputs)?.collect()?.drop_in_place(RESULT)?.with_name(inputs[0].name().clone()))
            },
            move |_: &Schema, fields: &[Field]| {
                let empty = fields.iter().map(|field| {
                    Ok(Column::new_empty(field.name.clone(), &field.dtype.clone().materialize_unknown(true)?))
                });
                let schema = copy.plan(&empty.collect::<PolarsResult<Vec<_>>>()?)?.collect_schema()?;
                Ok(Field::new(fields[0].name.clone(), schema.try_get(RESULT)?.clone()))
            },
        );
        UserDefinedFunction {
            options: FunctionOptions::length_preserving(),
            ..UserDefinedFunction::new(name.into(), function)
        }
    }
}

/// A running aggregate of polars is null wherever its input is.
fn carry_forward(running: Expr) -> Expr {
    running.fill_null_with_strategy(FillNullStrategy::Forward(None))
}
