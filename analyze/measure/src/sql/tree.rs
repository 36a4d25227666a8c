//! Inspects, builds and changes syntax trees.

use std::ops::ControlFlow;

use polars::error::{PolarsError, PolarsResult, polars_err};
use sqlparser::ast::{Expr, FunctionArg, FunctionArgExpr, FunctionArguments, Query, Select, VisitMut, VisitorMut};
use sqlparser::dialect::GenericDialect;
use sqlparser::parser::{Parser, ParserError};
use sqlparser::tokenizer::{Token, Tokenizer};

use super::walk::walk;

pub(super) fn expression(sql: &str) -> PolarsResult<Expr> {
    parse(sql, |parser| parser.parse_expr())
}

pub(super) fn select_statement(sql: &str) -> PolarsResult<Select> {
    parse(sql, |parser| parser.parse_select())
}

fn parse<T>(sql: &str, rule: fn(&mut Parser<'_>) -> Result<T, ParserError>) -> PolarsResult<T> {
    let mut tokens =
        Tokenizer::new(&GenericDialect, sql).tokenize().map_err(|error| polars_err!(SQLSyntax: "{error}"))?;
    tokens.iter_mut().for_each(protect_quotes);
    rule(&mut Parser::new(&GenericDialect).with_tokens(tokens)).map_err(|error| polars_err!(SQLSyntax: "{error}"))
}

/// Makes a text print as it was written. sqlparser would guess which of its quotes are escaped already.
pub(super) fn protect_quotes(token: &mut Token) {
    if let Token::SingleQuotedString(text) = token
        && text.contains('\'')
    {
        *token = Token::Placeholder(format!("'{}'", text.replace('\'', "''")));
    }
}

pub(super) fn without_parentheses(expr: &Expr) -> &Expr {
    if let Expr::Nested(inner) = expr { without_parentheses(inner) } else { expr }
}

/// Returns the name of a column without its table; `None` for any other expression.
pub(super) fn column_name(expr: &Expr) -> Option<&str> {
    match expr {
        Expr::Identifier(name) => Some(&name.value),
        Expr::CompoundIdentifier(names) => Some(&names.last()?.value),
        _ => None,
    }
}

/// Returns the name of a called function, and its arguments other than `*`.
pub(super) fn function_call(expr: &Expr) -> Option<(String, Vec<&Expr>)> {
    let Expr::Function(function) = expr else { return None };
    let FunctionArguments::List(list) = &function.args else { return None };
    let args = list.args.iter().filter_map(|arg| match arg {
        FunctionArg::Unnamed(FunctionArgExpr::Expr(arg)) => Some(arg),
        _ => None,
    });
    Some((function.name.to_string(), args.collect()))
}

/// Whether any part of an expression outside its subqueries meets a condition.
pub(super) fn contains(expr: &Expr, condition: impl Fn(&Expr) -> bool) -> bool {
    let mut is_found = false;
    let _ = replace(&mut expr.clone(), |part| {
        is_found |= condition(part);
        Ok(None)
    });
    is_found
}

/// Replaces expressions, the outermost first. It enters neither subqueries nor replacements.
pub(super) fn replace(
    tree: &mut impl VisitMut,
    mut replacement: impl FnMut(&Expr) -> PolarsResult<Option<Expr>>,
) -> PolarsResult<()> {
    walk(tree, &mut Replacer { replacement: &mut replacement, skipped_depth: 0 })
}

struct Replacer<'a> {
    replacement: &'a mut dyn FnMut(&Expr) -> PolarsResult<Option<Expr>>,
    skipped_depth: usize,
}

impl VisitorMut for Replacer<'_> {
    type Break = PolarsError;

    fn pre_visit_query(&mut self, _: &mut Query) -> ControlFlow<PolarsError> {
        self.skipped_depth += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_query(&mut self, _: &mut Query) -> ControlFlow<PolarsError> {
        self.skipped_depth -= 1;
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<PolarsError> {
        if self.skipped_depth == 0 {
            match (self.replacement)(expr) {
                Ok(Some(replacement)) => *expr = replacement,
                Ok(None) => return ControlFlow::Continue(()),
                Err(error) => return ControlFlow::Break(error),
            }
        }
        self.skipped_depth += 1;
        ControlFlow::Continue(())
    }

    fn post_visit_expr(&mut self, _: &mut Expr) -> ControlFlow<PolarsError> {
        self.skipped_depth = self.skipped_depth.saturating_sub(1);
        ControlFlow::Continue(())
    }
}
