//! Leaves only equal keys in `ON`, with the joined table on the right. polars may apply other conditions to the wrong table.

use polars::prelude::{PolarsResult, polars_bail, polars_ensure};
use sqlparser::ast::{BinaryOperator, Expr, JoinConstraint, JoinOperator, Select, SelectItem, TableFactor};

use super::tree::{column_name, contains, expression, replace, without_parentheses};

pub(super) fn rewrite(select: &mut Select) -> PolarsResult<()> {
    use JoinOperator::*;
    let written = select.clone();
    // A condition can move to `WHERE` only if no later join adds rows without a match.
    let mut can_filter_later = true;
    for join in select.from.iter_mut().flat_map(|table| &mut table.joins).rev() {
        let is_inner = matches!(join.join_operator, Join(_) | Inner(_));
        let constraint = match &mut join.join_operator {
            Right(constraint) | RightOuter(constraint) | FullOuter(constraint) => {
                polars_ensure!(
                    !uses_merged_key(&written, constraint)?,
                    SQLInterface: "NATURAL and USING are not supported in this RIGHT or FULL JOIN\n\
                         hint: write ON a.run = b.run, and select COALESCE(a.run, b.run)"
                );
                can_filter_later = false;
                constraint
            }
            Join(on) | Inner(on) | Left(on) | LeftOuter(on) | Semi(on) | LeftSemi(on) | RightSemi(on) | Anti(on)
            | LeftAnti(on) | RightAnti(on) => on,
            _ => continue,
        };
        let JoinConstraint::On(condition) = constraint else { continue };
        let joined = table_name(&join.relation);
        let mut keys = Vec::new();
        for term in terms(condition) {
            if let Some(equation) = key_equation(term, joined) {
                keys.push(equation);
            } else if is_inner && can_filter_later {
                select.selection = select.selection.take().into_iter().chain([term.clone()]).reduce(and);
            } else if let Some(equation) = key_equation(&expression(&format!("({term}) = true"))?, joined) {
                keys.push(equation);
            } else {
                polars_bail!(SQLInterface: "unsupported join condition {term}: an outer, semi or anti join can compare two tables only with =");
            }
        }
        match keys.into_iter().reduce(and) {
            Some(keys) => *condition = keys,
            None => join.join_operator = CrossJoin(JoinConstraint::None),
        }
    }
    Ok(())
}

fn and(left: Expr, right: Expr) -> Expr {
    let [left, right] = [left, right].map(|side| Expr::Nested(side.into()).into());
    Expr::BinaryOp { left, op: BinaryOperator::And, right }
}

/// Splits a condition at each `AND`.
fn terms(condition: &Expr) -> Vec<&Expr> {
    match without_parentheses(condition) {
        Expr::BinaryOp { left, op: BinaryOperator::And, right } => [terms(left), terms(right)].concat(),
        term => vec![term],
    }
}

fn table_name(table: &TableFactor) -> Option<&str> {
    match table {
        TableFactor::Table { alias: Some(alias), .. } | TableFactor::Derived { alias: Some(alias), .. } => {
            Some(&alias.name.value)
        }
        TableFactor::Table { name, .. } => Some(&name.0[0].as_ident()?.value),
        _ => None,
    }
}

/// Returns an equation with the `joined` table on the right and the others on the left, if it can be written so.
fn key_equation(term: &Expr, joined: Option<&str>) -> Option<Expr> {
    let Expr::BinaryOp { left, op: BinaryOperator::Eq, right } = term else { return None };
    let (left, right) = [(left, right), (right, left)].into_iter().find(|(left, right)| {
        !names_table(left, |table| Some(table) == joined) && !names_table(right, |table| Some(table) != joined)
    })?;
    Some(Expr::BinaryOp { left: left.clone(), op: BinaryOperator::Eq, right: right.clone() })
}

fn names_table(expr: &Expr, is_wanted: impl Fn(&str) -> bool) -> bool {
    contains(expr, |part| matches!(part, Expr::CompoundIdentifier(names) if is_wanted(&names[0].value)))
}

/// polars takes a key of `USING` from the left table, where it may be null.
fn uses_merged_key(select: &Select, constraint: &JoinConstraint) -> PolarsResult<bool> {
    let JoinConstraint::Using(keys) = constraint else { return Ok(*constraint == JoinConstraint::Natural) };
    let mut is_used = select.projection.iter().any(|item| matches!(item, SelectItem::Wildcard(_)))
        || select.from.iter().any(|table| table.joins.len() > 1);
    replace(&mut select.clone(), |expr| {
        is_used |= matches!(expr, Expr::Identifier(_))
            && keys.iter().any(|key| key.0[0].as_ident().map(|key| key.value.as_str()) == column_name(expr));
        Ok(None)
    })?;
    Ok(is_used)
}
