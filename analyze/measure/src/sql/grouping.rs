//! Splits a grouped `SELECT` in two: the inner one has only keys and aggregates, and the outer one everything that is
//! computed from them. polars would evaluate `HAVING`, windows and expressions of keys on the rows within each group.

use polars::prelude::{PolarsResult, Schema, polars_bail, polars_ensure};
use sqlparser::ast::{
    Expr, Function, FunctionArg, FunctionArgExpr, FunctionArguments, GroupByExpr, Ident, Select, SelectItem,
};

use super::rewrite::Aliases;
use super::tree::{column_name, contains, expression, function_call, replace, select_statement, without_parentheses};

/// The aggregates of polars that ignore nulls.
const AGGREGATES: &[&str] = &[
    "avg",
    "corr",
    "count",
    "covar",
    "covar_pop",
    "covar_samp",
    "group_concat",
    "listagg",
    "max",
    "median",
    "min",
    "quantile_cont",
    "quantile_disc",
    "stddev",
    "stddev_samp",
    "stdev",
    "stdev_samp",
    "string_agg",
    "sum",
    "total",
    "var",
    "var_samp",
    "variance",
];
const AGGREGATES_WITH_NULLS: &[&str] = &["array_agg", "first", "last"];

fn is_aggregate(expr: &Expr) -> bool {
    let Expr::Function(function) = expr else { return false };
    let name = function.name.to_string();
    function.over.is_none() && AGGREGATES.iter().chain(AGGREGATES_WITH_NULLS).any(|known| *known == name)
}

fn item_expression(item: &SelectItem) -> Option<&Expr> {
    match item {
        SelectItem::UnnamedExpr(expr) | SelectItem::ExprWithAlias { expr, .. } => Some(expr),
        _ => None,
    }
}

/// Returns the keys of `GROUP BY`, with positions, aliases and `ALL` resolved.
pub(super) fn keys(select: &Select, aliases: &Aliases) -> PolarsResult<Vec<Expr>> {
    let (GroupByExpr::All(modifiers) | GroupByExpr::Expressions(_, modifiers)) = &select.group_by;
    let items: Vec<&Expr> = select.projection.iter().filter_map(item_expression).collect();
    let mut keys: Vec<Expr> = Vec::new();
    let written: Vec<&Expr> = match &select.group_by {
        GroupByExpr::Expressions(keys, _) => keys.iter().collect(),
        GroupByExpr::All(_) => items
            .iter()
            .copied()
            .filter(|item| {
                has_column(item)
                    && !contains(item, |part| {
                        is_aggregate(part) || matches!(part, Expr::Function(call) if call.over.is_some())
                    })
            })
            .collect(),
    };
    for key in written {
        let has_subtotals =
            !modifiers.is_empty() || matches!(key, Expr::Rollup(_) | Expr::Cube(_) | Expr::GroupingSets(_));
        polars_ensure!(!has_subtotals, SQLInterface: "ROLLUP, CUBE and GROUPING SETS are not supported\nhint: combine queries with UNION ALL");
        let key = match key.to_string().parse::<usize>().map(|position| items.get(position.wrapping_sub(1))) {
            Ok(Some(&item)) => item.clone(),
            Ok(None) => polars_bail!(SQLSyntax: "GROUP BY {key}: there is no such column"),
            Err(_) => aliases.resolve(key.clone())?,
        };
        if !keys.iter().any(|known| is_same(known, &key)) {
            keys.push(without_parentheses(&key).clone());
        }
    }
    Ok(keys)
}

fn has_column(expr: &Expr) -> bool {
    contains(expr, |part| column_name(part).is_some())
}

/// Whether two expressions are equal, if a column may be written with or without its table.
fn is_same(a: &Expr, b: &Expr) -> bool {
    match (without_parentheses(a), without_parentheses(b)) {
        (Expr::Identifier(name), other) | (other, Expr::Identifier(name)) => column_name(other) == Some(&name.value),
        (a, b) => a == b,
    }
}

/// Splits a `SELECT` that has keys or aggregates. polars cannot count the rows of a union directly, hence `has_union`.
pub(super) fn split(select: &mut Select, keys: Vec<Expr>, aliases: &Aliases, has_union: bool) -> PolarsResult<()> {
    let Some(items) = select.projection.iter().map(item_expression).collect::<Option<Vec<_>>>() else { return Ok(()) };
    if keys.is_empty() && !items.into_iter().chain(&select.having).any(|item| contains(item, is_aggregate)) {
        return Ok(());
    }
    name_plain_columns(&mut select.projection);

    let mut columns = keys.clone();
    let mut outer = select_statement("SELECT 1")?;
    outer.projection = std::mem::take(&mut select.projection);
    outer.selection = select.having.take();
    replace(&mut outer, |expr| {
        let mut index = columns.iter().position(|column| is_same(column, expr) && !matches!(expr, Expr::Value(_)));
        if index.is_none() && is_aggregate(expr) {
            index = Some(columns.len());
            columns.push(expr.clone());
        }
        Ok(index.map(|index| Expr::Identifier(inner_name(index))))
    })?;
    let outer_aliases = Aliases::new(&outer, &Default::default());
    replace(&mut outer, |expr| {
        if let Expr::Function(call @ Function { over: None, .. }) = expr
            && let Err(error) = polars::sql::sql_expr(format!("{}()", call.name))
            && error.to_string().contains("unsupported function")
        {
            // It may be an aggregate, whose arguments need not be keys.
            return Err(error);
        }
        if !is_ungrouped(expr) {
            return Ok(None);
        }
        let resolved = outer_aliases.resolve(expr.clone())?;
        polars_ensure!(!contains(&resolved, is_ungrouped), SQLSyntax: "{expr} must be in GROUP BY or inside an aggregate\n\
             hint: to keep all rows, write OVER () after each aggregate");
        Ok(Some(resolved))
    })?;

    for (index, mut expr) in columns.iter().cloned().enumerate() {
        if index >= keys.len() {
            spread_constant(&mut expr, &aliases.input, has_union)?;
            move_filter(&mut expr)?;
        }
        select.projection.push(SelectItem::ExprWithAlias { expr, alias: inner_name(index) });
    }
    // Columns of text keep their names, by which `per_run` recognises them, unless they are also aggregated, which
    // polars may get wrong.
    let aggregates = &columns[keys.len()..];
    let keys = keys.into_iter().enumerate().map(|(index, key)| {
        let is_aggregated = aggregates.iter().any(|call| contains(call, |part| is_same(part, &key)));
        if is_text_column(&key, &aliases.input) && !is_aggregated { key } else { Expr::Identifier(inner_name(index)) }
    });
    select.group_by = GroupByExpr::Expressions(keys.collect(), Vec::new());
    outer.distinct = select.distinct.take();
    outer.from = select_statement(&format!("SELECT 1 FROM ({select}) AS __groups"))?.from;
    *select = outer;
    Ok(())
}

/// Whether a key is a column of text that no join has renamed.
fn is_text_column(key: &Expr, input: &Schema) -> bool {
    let Some(name) = column_name(key) else { return false };
    let is_renamed =
        matches!(key, Expr::CompoundIdentifier(parts) if input.contains(&format!("{name}:{}", parts[0].value)));
    !is_renamed && input.get(name).is_some_and(|dtype| dtype.is_string())
}

fn inner_name(index: usize) -> Ident {
    Ident::new(format!("__column{index}"))
}

fn is_ungrouped(expr: &Expr) -> bool {
    column_name(expr).is_some_and(|name| !name.starts_with("__column"))
}

/// Names columns as polars does: a second `run`, from the table `b`, is `run:b`.
fn name_plain_columns(projection: &mut [SelectItem]) {
    let mut names = Vec::new();
    for item in projection {
        let SelectItem::UnnamedExpr(expr) = item else { continue };
        let mut name = column_name(expr).map_or_else(|| expr.to_string(), str::to_owned);
        if let (Expr::CompoundIdentifier(parts), true) = (&*expr, names.contains(&name)) {
            name = format!("{name}:{}", parts[0].value);
        }
        names.push(name.clone());
        *item = SelectItem::ExprWithAlias { expr: expr.clone(), alias: Ident::with_quote('"', name) };
    }
}

/// Repeats the constant of `SUM(1)` for each row; polars would aggregate it once.
fn spread_constant(call: &mut Expr, input: &Schema, has_union: bool) -> PolarsResult<()> {
    let is_constant =
        function_call(call).is_some_and(|(_, args)| args.first().map_or(has_union, |arg| !has_column(arg)));
    // After a join, `run` is ambiguous if there is a `run:b`.
    let column =
        input.iter_names().find(|name| !input.iter_names().any(|other| other.starts_with(&format!("{name}:"))));
    let Some(column) = column.filter(|_| is_constant).map(|name| Ident::with_quote('"', name.as_str())) else {
        return Ok(());
    };
    map_first_argument(call, |constant| format!("CASE WHEN {column} IS NULL THEN {constant} ELSE {constant} END"))
}

/// Moves `FILTER (WHERE …)` into the argument of an aggregate that ignores nulls.
pub(super) fn move_filter(call: &mut Expr) -> PolarsResult<()> {
    let Expr::Function(function) = call else { return Ok(()) };
    let ignores_nulls = AGGREGATES.contains(&function.name.to_string().as_str());
    let Some(condition) = function.filter.take_if(|_| ignores_nulls) else { return Ok(()) };
    map_first_argument(call, |value| format!("CASE WHEN {condition} THEN {value} END"))
}

/// Replaces the first argument of a call, taking `*` as 1.
fn map_first_argument(call: &mut Expr, map: impl FnOnce(String) -> String) -> PolarsResult<()> {
    let first = function_call(call).and_then(|(_, args)| Some(args.first()?.to_string())).unwrap_or("1".to_owned());
    if let Expr::Function(function) = call
        && let FunctionArguments::List(list) = &mut function.args
    {
        list.args
            .splice(..list.args.len().min(1), [FunctionArg::Unnamed(FunctionArgExpr::Expr(expression(&map(first))?))]);
    }
    Ok(())
}
