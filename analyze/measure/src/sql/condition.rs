//! A condition on single operations, as `--where` takes it.

use std::ops::ControlFlow;
use std::str::FromStr;

use analyze_read::Error;
use analyze_read::load::Run;
use polars::prelude::*;
use sqlparser::ast::{self, VisitorMut};

use super::correct::correct;
use super::plan::is_row_wise;
use super::recorded::Recorded;
use super::rewrite::rewrite_expression;
use super::walk::{flow, walk};
use super::{factors, syntax};

/// A valid condition on the columns of the tables `operations` and `factors`.
#[derive(Debug, Clone, PartialEq)]
pub struct Condition {
    sql: String,
    predicate: Expr,
}

impl Condition {
    /// Returns the condition as it was written.
    pub fn as_str(&self) -> &str {
        &self.sql
    }

    pub(crate) fn predicate(&self) -> Expr {
        self.predicate.clone()
    }

    /// Returns the error for a condition that failed on recorded values.
    pub(crate) fn failure(&self, error: &PolarsError) -> Error {
        Error::Sql(format!("condition {}: {}", self.sql, syntax::first_paragraph(error)))
    }

    /// Returns the columns that it reads.
    pub fn columns(&self) -> Vec<PlSmallStr> {
        self.predicate().meta().root_names()
    }

    /// Returns the runs whose factors allow some operation to meet the condition.
    pub fn matching_runs(&self, runs: &[Run]) -> analyze_read::Result<Vec<Run>> {
        let factors: Vec<_> =
            PlIndexSet::from_iter(self.columns()).iter().filter_map(|name| Recorded::Operations.factor(name)).collect();
        if factors.is_empty() {
            return Ok(runs.to_vec());
        }
        let table = factors::table(factors, runs)?.lazy().with_row_index("__run", None);
        let matching =
            table.filter(best_case(&self.predicate, true)).collect().map_err(|error| self.failure(&error))?;
        Ok(matching["__run"].idx()?.into_no_null_iter().map(|index| runs[index as usize].clone()).collect())
    }

    /// Returns the condition without its terms that only select runs; `None` if it has no others.
    pub fn for_operations(&self) -> Option<Self> {
        Some(Self { sql: self.sql.clone(), predicate: without_factors(&self.predicate)? })
    }

    /// Whether it uses a column that grows with the time of an operation.
    pub(crate) fn is_about_time(&self) -> bool {
        const TIMES: [&str; 7] =
            ["intended_ns", "start_ns", "end_ns", "second", "since_fault_s", "intended_time", "op_id"];
        self.columns().iter().any(|name| TIMES.contains(&name.as_str()))
    }

    /// Whether it uses a factor.
    pub fn has_factors(&self) -> bool {
        self.columns().iter().any(|name| Recorded::Operations.factor(name).is_some())
    }
}

fn is_about_factors(term: &Expr) -> bool {
    let columns = term.clone().meta().root_names();
    !columns.is_empty() && columns.iter().all(|name| Recorded::Operations.factor(name).is_some())
}

/// Replaces each term about operations by the constant that helps the whole to become `wanted`.
fn best_case(term: &Expr, wanted: bool) -> Expr {
    match term {
        _ if is_about_factors(term) => term.clone(),
        Expr::BinaryExpr { left, op: op @ (Operator::And | Operator::Or), right } => {
            binary_expr(best_case(left, wanted), *op, best_case(right, wanted))
        }
        Expr::Function { input, function: FunctionExpr::Boolean(BooleanFunction::Not) } => {
            best_case(&input[0], !wanted).not()
        }
        // The operand of NOT.
        Expr::Cast { expr, .. } => best_case(expr, wanted),
        _ => lit(wanted),
    }
}

fn without_factors(term: &Expr) -> Option<Expr> {
    match term {
        _ if is_about_factors(term) => None,
        Expr::BinaryExpr { left, op: Operator::And, right } => {
            without_factors(left).into_iter().chain(without_factors(right)).reduce(Expr::and)
        }
        _ => Some(term.clone()),
    }
}

impl FromStr for Condition {
    type Err = String;

    fn from_str(sql: &str) -> Result<Self, String> {
        let (mut tree, names) = syntax::parse(sql, |parser| parser.parse_expr())?;
        if !names.tables.is_empty() {
            return Err("a condition cannot read other tables\nhint: use `analyze query`".to_owned());
        }
        let mut schema = Recorded::Operations.schema();
        schema.merge(factors::schema());
        let known: Vec<&str> = schema.iter_names().map(PlSmallStr::as_str).collect();
        if let Some(problem) = names.unknown_column(sql, &known, "operations and factors") {
            return Err(problem);
        }
        let predicate = walk(&mut tree, &mut ConditionRewriter)
            .and_then(|()| polars::sql::sql_expr(tree.to_string()))
            .and_then(|predicate| correct(predicate, &schema))
            .map_err(|error| syntax::first_paragraph(&error))?;
        if !is_row_wise(&predicate, &schema) {
            return Err(
                "a condition can only refer to one operation at a time\nhint: use `analyze query` for aggregates"
                    .to_owned(),
            );
        }
        // Evaluating it on a row of nulls finds wrong types before any run is read.
        let result = DataFrame::full_null(&schema, 1).lazy().select([predicate.clone()]).collect();
        match result.map_err(|error| syntax::first_paragraph(&error))?.columns() {
            [column] if column.dtype().is_bool() => Ok(Self { sql: sql.to_owned(), predicate }),
            _ => Err("the condition is not a boolean expression\nhint: compare it with a value, as in outcome = 'ok'"
                .to_owned()),
        }
    }
}

/// Rewrites each expression of a condition, the innermost first.
struct ConditionRewriter;

impl VisitorMut for ConditionRewriter {
    type Break = PolarsError;

    fn post_visit_expr(&mut self, expr: &mut ast::Expr) -> ControlFlow<PolarsError> {
        compare_member_by_name(expr);
        flow(rewrite_expression(expr))
    }
}

/// The recorded `member` is an index, but `--by member` shows names: a comparison with text means the name.
fn compare_member_by_name(expr: &mut ast::Expr) {
    let column = match expr {
        ast::Expr::BinaryOp { left, right, .. } if is_text(right) => left,
        ast::Expr::BinaryOp { left, right, .. } if is_text(left) => right,
        ast::Expr::InList { expr, list, .. } if list.iter().all(is_text) => expr,
        ast::Expr::Like { expr, .. } | ast::Expr::ILike { expr, .. } => expr,
        _ => return,
    };
    if let ast::Expr::Identifier(name) = column.as_mut()
        && name.value == "member"
    {
        "member_name".clone_into(&mut name.value);
    }
}

fn is_text(expr: &ast::Expr) -> bool {
    matches!(expr, ast::Expr::Value(literal) if matches!(literal.value, ast::Value::SingleQuotedString(_)))
}
