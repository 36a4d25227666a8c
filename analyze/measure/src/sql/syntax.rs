//! Parses SQL before polars does, to find the names in it and to say where it is wrong.

use std::collections::HashMap;
use std::ops::ControlFlow;

use polars::error::PolarsError;
use sqlparser::ast::{self, Ident, SelectItem, VisitMut, VisitorMut};
use sqlparser::dialect::GenericDialect;
use sqlparser::parser::{Parser, ParserError, ParserOptions};
use sqlparser::tokenizer::{Location, Token, Tokenizer};

use super::tree::protect_quotes;
use super::walk::walk;

/// Limits that keep the recursion over a syntax tree within the stack.
pub(super) const SQL_BYTES_MAX: usize = 20_000;
const DEPTH_MAX: usize = 64;

/// Parses all of `sql` by one rule of the grammar, and collects the names in it.
pub(super) fn parse<T: VisitMut>(
    sql: &str,
    rule: impl FnOnce(&mut Parser<'_>) -> Result<T, ParserError>,
) -> Result<(T, Names), String> {
    if sql.len() > SQL_BYTES_MAX {
        return Err(format!("the SQL text is too long ({} bytes; the limit is {SQL_BYTES_MAX})", sql.len()));
    }
    let options = ParserOptions::new().with_trailing_commas(true);
    let mut names = Names::default();
    let parsed = Tokenizer::new(&GenericDialect, sql).tokenize_with_location().map_err(ParserError::from).and_then(
        |mut tokens| {
            for token in &mut tokens {
                if let Token::Word(word) = &token.token {
                    names.spellings.insert(token.span.start, word.value.clone());
                }
                normalise(&mut token.token);
            }
            let mut parser = Parser::new(&GenericDialect).with_options(options).with_tokens_with_locations(tokens);
            let tree = rule(&mut parser)?;
            while parser.consume_token(&Token::SemiColon) {}
            match parser.peek_token() {
                next if next.token == Token::EOF => Ok(tree),
                next => parser.expected("end of input", next),
            }
        },
    );
    let mut tree = parsed.map_err(|error| syntax_error(sql, error))?;
    walk(&mut tree, &mut names).map_err(|_| too_deep())?;
    Ok((tree, names))
}

/// Makes names case-insensitive, and writes `1e6` as `1.0e6`, because polars reads an exponent only after a decimal point.
fn normalise(token: &mut Token) {
    match token {
        Token::Word(word) => word.value.make_ascii_lowercase(),
        Token::Number(digits, _) if !digits.contains('.') => *digits = digits.to_lowercase().replace('e', ".0e"),
        _ => protect_quotes(token),
    }
}

fn too_deep() -> String {
    format!(
        "expressions are nested more than {DEPTH_MAX} levels deep\n\
         hint: simplify them, for example by using IN (...) instead of many ORs"
    )
}

fn syntax_error(sql: &str, error: ParserError) -> String {
    let (ParserError::ParserError(message) | ParserError::TokenizerError(message)) = error else { return too_deep() };
    // sqlparser has the position only in its message, and none at the end of the input.
    let located = message.rsplit_once(" at Line: ").and_then(|(problem, position)| {
        let (line, column) = position.split_once(", Column: ")?;
        Some((problem, Location::new(line.parse().ok()?, column.parse().ok()?)))
    });
    let (problem, location) = located.unwrap_or_else(|| (&message, end(sql)));
    let problem = problem.replace("Expected:", "expected").replace("found:", "found");
    point_at(sql, location, "syntax error", &format!(": {problem}"))
}

fn end(sql: &str) -> Location {
    let lines: Vec<&str> = sql.trim_end().lines().collect();
    let last_chars = lines.last().map_or(0, |line| line.chars().count());
    Location::new(lines.len().max(1) as u64, last_chars as u64 + 1)
}

/// Formats a problem with its position, followed by the line of `sql` and a caret below that position.
fn point_at(sql: &str, location: Location, problem: &str, detail: &str) -> String {
    const CONTEXT_CHARS: usize = 60;
    let Location { line, column } = location;
    let text = sql.lines().nth(line.saturating_sub(1) as usize).unwrap_or_default();
    let offset = column.saturating_sub(1) as usize;
    let skipped = offset.saturating_sub(CONTEXT_CHARS);
    let excerpt: String = text.chars().skip(skipped).take(2 * CONTEXT_CHARS).collect();
    let excerpt = excerpt.replace(char::is_control, " ");
    format!("{problem} at line {line}, column {column}{detail}\n  {excerpt}\n  {}^", " ".repeat(offset - skipped))
}

/// Describes a name that is not among the known ones, and suggests the nearest. `noun` is `column` or `table`.
pub(super) fn unknown_name(sql: &str, noun: &str, name: &Ident, known: &[&str], advice: &str) -> String {
    let nearest = cli_help::suggest(&name.value, known);
    let nearest = nearest.map(|nearest| format!("\nhint: the closest match is {nearest}")).unwrap_or_default();
    let problem = point_at(sql, name.span.start, &format!("unknown {noun} {name}"), "");
    format!("{problem}{nearest}\nhint: {advice}")
}

/// The names that a query or a condition uses and defines.
#[derive(Debug, Clone, Default)]
pub(super) struct Names {
    pub(super) tables: Vec<Ident>,
    pub(super) columns: Vec<Ident>,
    /// Tables that `WITH` defines.
    pub(super) defined_tables: Vec<String>,
    /// Columns that `AS` defines, as they were written.
    pub(super) defined_columns: Vec<String>,
    /// The words as they were written, by their position.
    spellings: HashMap<Location, String>,
    depth: usize,
}

impl Names {
    /// Returns how the query wrote a name that it defines.
    pub(super) fn spelling(&self, name: &str) -> Option<&String> {
        self.defined_columns.iter().find(|defined| defined.eq_ignore_ascii_case(name))
    }

    pub(super) fn uses_column(&self, name: &str) -> bool {
        self.columns.iter().any(|column| column.value == name)
    }

    /// Describes the first column that is neither known nor defined. `tables` are those that `known` are columns of.
    pub(super) fn unknown_column(&self, sql: &str, known: &[&str], tables: &str) -> Option<String> {
        let unknown = self
            .columns
            .iter()
            .find(|column| !known.contains(&column.value.as_str()) && self.spelling(&column.value).is_none())?;
        let advice = format!("put strings in single quotes; run `analyze columns` to list the columns of {tables}");
        Some(unknown_name(sql, "column", unknown, known, &advice))
    }

    fn descend(&mut self, levels: usize) -> ControlFlow<PolarsError> {
        self.depth += levels;
        if self.depth > DEPTH_MAX {
            ControlFlow::Break(PolarsError::SQLSyntax(too_deep().into()))
        } else {
            ControlFlow::Continue(())
        }
    }
}

/// Returns the length of a chain such as `a UNION b UNION c`, which the parser nests to the left.
fn chain_length(body: &ast::SetExpr) -> usize {
    let links = std::iter::successors(Some(body), |body| match body {
        ast::SetExpr::SetOperation { left, .. } => Some(left),
        _ => None,
    });
    links.count()
}

impl VisitorMut for Names {
    type Break = PolarsError;

    fn pre_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<PolarsError> {
        for table in query.with.iter().flat_map(|with| &with.cte_tables) {
            self.defined_tables.push(table.alias.name.value.clone());
            self.defined_columns.extend(
                table
                    .alias
                    .columns
                    .iter()
                    .map(|column| self.spellings.get(&column.name.span.start).unwrap_or(&column.name.value).clone()),
            );
        }
        self.descend(chain_length(&query.body))
    }

    fn post_visit_query(&mut self, query: &mut ast::Query) -> ControlFlow<PolarsError> {
        self.depth -= chain_length(&query.body);
        ControlFlow::Continue(())
    }

    fn pre_visit_select(&mut self, select: &mut ast::Select) -> ControlFlow<PolarsError> {
        for item in &select.projection {
            if let SelectItem::ExprWithAlias { alias, .. } = item {
                self.defined_columns.push(self.spellings.get(&alias.span.start).unwrap_or(&alias.value).clone());
            }
        }
        ControlFlow::Continue(())
    }

    fn pre_visit_relation(&mut self, relation: &mut ast::ObjectName) -> ControlFlow<PolarsError> {
        self.tables.extend(relation.0.first().and_then(|part| part.as_ident()).cloned());
        ControlFlow::Continue(())
    }

    fn pre_visit_expr(&mut self, expr: &mut ast::Expr) -> ControlFlow<PolarsError> {
        match expr {
            ast::Expr::Identifier(name) => self.columns.push(name.clone()),
            ast::Expr::CompoundIdentifier(parts) => self.columns.extend(parts.last().cloned()),
            _ => {}
        }
        self.descend(1)
    }

    fn post_visit_expr(&mut self, _: &mut ast::Expr) -> ControlFlow<PolarsError> {
        self.depth -= 1;
        ControlFlow::Continue(())
    }
}

/// Returns the sentence of an error of polars, without the plan that it prints below.
pub(super) fn first_paragraph(error: &PolarsError) -> String {
    let message = error.to_string();
    message.split("\n\n").next().unwrap_or_default().trim().replace('\n', " ").replace(" hint: ", "\nhint: ")
}
