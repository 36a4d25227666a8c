//! Rewrites a query into simple nested `SELECT`s, in which no name is ambiguous and each level has one job.

use std::ops::ControlFlow;

use polars::prelude::{Arc, LazyFrame, PolarsError, PolarsResult, SchemaRef, polars_bail, polars_ensure, polars_err};
use polars::sql::SQLContext;
use sqlparser::ast::{
    self, BinaryOperator, Distinct, Expr, Ident, OrderByKind, Select, SelectItem, SetExpr, TableFactor, VisitorMut,
};

use super::plan::{depth, uncache};
use super::syntax::SQL_BYTES_MAX;
use super::tree::{column_name, expression, function_call, replace, select_statement};
use super::walk::{flow, walk};
use super::{grouping, joins, window};

/// Limit on the mentions of tables, where each mention of a `WITH` table also counts those in its definition. polars copies
/// the definition each time.
const TABLE_USES_MAX: usize = 200;
/// Limit on the steps of a plan that depend on each other, which keeps the recursion of polars within the stack.
const STEPS_MAX: usize = 120;
/// Limit on the operations of an expression. polars copies the arguments of functions such as `NULLIF`.
const OPERATIONS_MAX: usize = 20_000;

/// Returns the plan of a query over `tables`.
pub(super) fn plan(mut query: ast::Query, tables: &[(&str, LazyFrame)]) -> PolarsResult<LazyFrame> {
    let context = SQLContext::new().with_function_registry(Arc::new(window::Registry::default()));
    for (name, table) in tables {
        context.register(name, table.clone());
    }
    let mut rewriter = Rewriter { context, scopes: Vec::new(), defined: 0, table_uses: 0, has_union: false };
    rewriter.plan(&mut query)
}

struct Rewriter {
    context: SQLContext,
    /// For each enclosing query, the tables of its `WITH`.
    scopes: Vec<Vec<WithTable>>,
    /// Counts the tables that were given unique names.
    defined: usize,
    /// See [`TABLE_USES_MAX`].
    table_uses: usize,
    has_union: bool,
}

/// A table that `WITH` defines.
struct WithTable {
    name: String,
    /// The name under which it is registered.
    unique_name: String,
    /// The uses of tables in its definition.
    table_uses: usize,
}

impl VisitorMut for Rewriter {
    type Break = PolarsError;

    fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<PolarsError> {
        self.scopes.push(Vec::new());
        flow(query.with.take().map_or(Ok(()), |with| self.register_with(with)))
    }

    fn post_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<PolarsError> {
        self.scopes.pop();
        let order = match query.order_by.as_mut().map(|order| &mut order.kind) {
            Some(OrderByKind::Expressions(order)) => &mut order[..],
            _ => &mut [],
        };
        for key in order.iter_mut() {
            key.options.nulls_first.get_or_insert(false);
        }
        flow(self.rewrite_body(&mut query.body, order))
    }

    fn pre_visit_table_factor(&mut self, table: &mut TableFactor) -> ControlFlow<PolarsError> {
        self.table_uses += 1;
        if let TableFactor::Table { name, alias, .. } = table
            && let Some(written) = name.0[0].as_ident().cloned()
            && let Some(defined) = self.scopes.iter().flatten().rfind(|defined| defined.name == written.value)
        {
            self.table_uses += defined.table_uses;
            *name = Ident::new(&defined.unique_name).into();
            alias.get_or_insert(ast::TableAlias { explicit: true, name: written, columns: Vec::new(), at: None });
        }
        if self.table_uses > TABLE_USES_MAX {
            return ControlFlow::Break(polars_err!(
                SQLInterface: "the query uses tables more than {TABLE_USES_MAX} times, counting those in a WITH table for each \
                    of its uses\nhint: use each WITH table less often"
            ));
        }
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<PolarsError> {
        flow(rewrite_expression(expr))
    }
}

impl Rewriter {
    fn plan(&mut self, query: &mut ast::Query) -> PolarsResult<LazyFrame> {
        walk(query, self)?;
        self.execute(&query.to_string())
    }

    /// Returns the uncached plan of a statement. Uses a copy of the context, because a failed statement leaves its aliases behind.
    fn execute(&self, sql: &str) -> PolarsResult<LazyFrame> {
        let mut steps = self.context.clone().execute(sql)?.logical_plan;
        uncache(&mut steps);
        polars_ensure!(
            depth(&mut steps) <= STEPS_MAX,
            SQLInterface: "the query has more than {STEPS_MAX} consecutive steps\nhint: chain fewer subqueries and WITH tables"
        );
        Ok(steps.into())
    }

    /// Registers a table under a unique name, and returns that.
    fn register(&mut self, table: LazyFrame) -> String {
        self.defined += 1;
        let name = format!("__table{}", self.defined);
        self.context.register(&name, table);
        name
    }

    /// polars would ignore a `WITH` that has the name of a table.
    fn register_with(&mut self, with: ast::With) -> PolarsResult<()> {
        polars_ensure!(!with.recursive, SQLInterface: "WITH RECURSIVE is not supported");
        for mut table in with.cte_tables {
            let outer_uses = std::mem::take(&mut self.table_uses);
            let mut frame = self.plan(&mut table.query)?;
            let table_uses = std::mem::replace(&mut self.table_uses, outer_uses);
            let names: Vec<&str> = table.alias.columns.iter().map(|column| column.name.value.as_str()).collect();
            if !names.is_empty() {
                let schema = frame.clone().collect_schema()?;
                frame = frame.rename(schema.iter_names().take(names.len()), names, true);
            }
            let defined = WithTable { name: table.alias.name.value, unique_name: self.register(frame), table_uses };
            self.scopes.last_mut().expect("a query is open").push(defined);
        }
        Ok(())
    }

    fn rewrite_body(&mut self, body: &mut SetExpr, order: &mut [ast::OrderByExpr]) -> PolarsResult<()> {
        match body {
            SetExpr::Select(select) => return self.rewrite_select(select, order),
            SetExpr::SetOperation { left, right, .. } => {
                self.has_union = true;
                self.rewrite_body(left, &mut [])?;
                self.rewrite_body(right, &mut [])?;
            }
            _ => {}
        }
        // polars would sort each side of a set operation, and ignore the order of a query in parentheses.
        if !order.is_empty() {
            *body = SetExpr::Select(select_statement(&format!("SELECT * FROM ({body}) AS __set"))?.into());
        }
        Ok(())
    }

    fn rewrite_select(&mut self, select: &mut Select, order: &mut [ast::OrderByExpr]) -> PolarsResult<()> {
        joins::rewrite(select)?;
        let input = self.schema("*", select)?;
        let aliases = Aliases::new(select, &input);
        let keys = grouping::keys(select, &aliases)?;
        let written = select.projection.clone();
        self.name_columns(select, &input);

        // Sort keys and QUALIFY become hidden columns, so that they can use aggregates, windows and shadowed columns.
        let mut hidden = Vec::new();
        let sorts_outside = !matches!(select.distinct, Some(Distinct::On(_)));
        let mut qualify = select.qualify.take();
        let sort_keys =
            order.iter_mut().map(|key| &mut key.expr).filter(|key| sorts_outside && !is_output(key, &written, &input));
        for expr in sort_keys.chain(&mut qualify) {
            let alias = Ident::new(format!("__hidden{}", hidden.len()));
            hidden.push(alias.value.clone());
            let expr = aliases.resolve(std::mem::replace(expr, Expr::Identifier(alias.clone())))?;
            select.projection.push(SelectItem::ExprWithAlias { expr, alias });
        }

        window::inline_named(select)?;
        grouping::split(select, keys, &aliases, self.has_union)?;
        let with_windows = select.projection.clone();
        replace(&mut select.projection, |expr| window::rewrite(expr, self.context.registry_mut()))?;
        if select.projection != with_windows && sorts_outside {
            // polars does not find registered functions in a subquery.
            let table = self.register(self.execute(&select.to_string())?);
            *select = select_statement(&format!("SELECT * FROM {table}"))?;
        }

        if qualify.is_some() || (sorts_outside && !order.is_empty()) {
            let distinct = select.distinct.take();
            let exclude = if hidden.is_empty() { String::new() } else { format!("EXCLUDE ({})", hidden.join(", ")) };
            let outer = select_statement(&format!("SELECT * {exclude} FROM ({select}) AS __rows"))?;
            *select = Select { distinct, selection: qualify, ..outer };
        }
        Ok(())
    }

    /// Returns the columns that `projection` has over the tables of a `SELECT`.
    fn schema(&self, projection: &str, select: &Select) -> PolarsResult<SchemaRef> {
        let tables: Vec<String> = select.from.iter().map(ToString::to_string).collect();
        let from = if tables.is_empty() { String::new() } else { format!("FROM {}", tables.join(", ")) };
        self.execute(&format!("SELECT {projection} {from}"))?.collect_schema()
    }

    /// Gives each unnamed expression the name that polars would choose or, if that is taken, its own text.
    fn name_columns(&self, select: &mut Select, input: &SchemaRef) {
        let names: Vec<Vec<String>> = Vec::from_iter(select.projection.iter().map(|item| {
            match item {
                SelectItem::ExprWithAlias { alias, .. } => vec![alias.value.clone()],
                SelectItem::UnnamedExpr(expr) => match column_name(expr) {
                    Some(name) => vec![name.to_owned()],
                    None => self
                        .schema(&expr.to_string(), select)
                        .unwrap_or_default()
                        .iter_names()
                        .map(ToString::to_string)
                        .collect(),
                },
                _ => input.iter_names().map(ToString::to_string).collect(),
            }
        }));
        for (item, own) in select.projection.iter_mut().zip(&names) {
            let SelectItem::UnnamedExpr(expr) = item else { continue };
            let name = match &own[..] {
                _ if column_name(expr).is_some() || own.len() > 1 => continue,
                [name] if names.iter().filter(|others| others.contains(name)).count() == 1 => name.clone(),
                _ => expr.to_string(),
            };
            *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias: Ident::with_quote('"', name) };
        }
    }
}

/// Whether a sort key is the position or the name of a column of the result.
fn is_output(key: &Expr, projection: &[SelectItem], input: &SchemaRef) -> bool {
    let Expr::Identifier(name) = key else { return matches!(key, Expr::Value(_)) };
    !input.contains(&name.value)
        || projection.iter().any(|item| match item {
            SelectItem::ExprWithAlias { alias, .. } => alias.value == name.value,
            SelectItem::UnnamedExpr(expr) => column_name(expr) == Some(&name.value),
            wildcard => wildcard.to_string() == "*",
        })
}

/// The names that a `SELECT` defines with `AS`, and the columns of its tables, which take precedence.
pub(super) struct Aliases {
    defined: Vec<(String, Expr)>,
    pub(super) input: SchemaRef,
}

impl Aliases {
    pub(super) fn new(select: &Select, input: &SchemaRef) -> Self {
        let defined = select.projection.iter().filter_map(|item| match item {
            SelectItem::ExprWithAlias { expr, alias } => Some((alias.value.clone(), expr.clone())),
            _ => None,
        });
        Self { defined: defined.collect(), input: input.clone() }
    }

    /// Replaces aliases by what they stand for.
    pub(super) fn resolve(&self, mut expr: Expr) -> PolarsResult<Expr> {
        replace(&mut expr, |part| {
            let Expr::Identifier(name) = part else { return Ok(None) };
            let found = self.defined.iter().find(|(alias, _)| *alias == name.value && !self.input.contains(alias));
            Ok(found.map(|(_, definition)| Expr::Nested(definition.clone().into())))
        })?;
        Ok(expr)
    }
}

/// Rewrites an expression whose parts are rewritten already, and refuses one that is too large.
pub(super) fn rewrite_expression(expr: &mut Expr) -> PolarsResult<()> {
    rewrite_operation(expr)?;
    check_size(expr)
}

/// Counts the operations that polars makes of an expression. Its parts have passed, so that takes little time.
fn check_size(expr: &Expr) -> PolarsResult<()> {
    let mut standalone = expr.clone();
    replace(&mut standalone, |part| {
        let needs_tables = match part {
            Expr::Function(call) => call.over.is_some(),
            Expr::CompoundIdentifier(_) | Expr::Subquery(_) | Expr::InSubquery { .. } | Expr::Exists { .. } => true,
            _ => false,
        };
        Ok(needs_tables.then(|| Expr::Identifier(Ident::new("__value"))))
    })?;
    // An invalid expression is reported later, with its tables.
    let operations = polars::sql::sql_expr(standalone.to_string()).map_or(0, |planned| planned.into_iter().count());
    polars_ensure!(
        operations <= OPERATIONS_MAX,
        SQLInterface: "an expression expands to more than {OPERATIONS_MAX} operations\nhint: compute its inner parts in a subquery"
    );
    Ok(())
}

/// Rewrites one operator or function that polars lacks, or defines in another way than SQL does.
fn rewrite_operation(expr: &mut Expr) -> PolarsResult<()> {
    let call = function_call(expr);
    let call = call.as_ref().map(|(name, args)| (name.as_str(), &args[..]));
    let sql = match (&*expr, call) {
        (Expr::BinaryOp { left, op: BinaryOperator::Modulo, right }, _) => remainder(left, right),
        (Expr::IsTrue(value), _) => format!("coalesce({value}, false)"),
        (Expr::IsNotTrue(value), _) => format!("coalesce(NOT ({value}), true)"),
        (Expr::IsFalse(value), _) => format!("coalesce(NOT ({value}), false)"),
        (Expr::IsNotFalse(value), _) => format!("coalesce({value}, true)"),
        // Printed without parentheses, `- -1` would start a comment.
        (Expr::UnaryOp { op, expr }, _) if matches!(**expr, Expr::UnaryOp { .. }) => format!("{op}({expr})"),
        (_, Some(("mod", [left, right]))) => remainder(left, right),
        // polars would take only the lowest 32 bits.
        (_, Some(("round" | "trunc" | "truncate", [_, digits])))
            if digits.to_string().parse::<u64>().is_ok_and(|digits| digits > u32::MAX.into()) =>
        {
            polars_bail!(SQLSyntax: "{expr} has too many digits")
        }
        (Expr::Function(function), Some((name @ ("percentile_cont" | "percentile_disc"), [fraction]))) => {
            let [key] = &function.within_group[..] else { return Ok(()) };
            let sign = if key.options.asc == Some(false) { "-" } else { "" };
            let filter = function.filter.iter().map(|condition| format!("FILTER (WHERE {condition})"));
            let clauses: String = filter.chain(function.over.iter().map(|window| format!(" OVER {window}"))).collect();
            format!("({sign}{}({sign}({}), {fraction}) {clauses})", name.replace("percentile", "quantile"), key.expr)
        }
        _ => return Ok(()),
    };
    polars_ensure!(sql.len() <= SQL_BYTES_MAX, SQLInterface: "too many nested modulo operations (%)");
    *expr = expression(&sql)?;
    Ok(())
}

/// The remainder has the sign of the dividend in SQL, but of the divisor in polars.
fn remainder(dividend: &Expr, divisor: &Expr) -> String {
    format!("(sign({dividend}) * (abs({dividend}) % abs({divisor})))")
}
