//! Walks syntax trees. sqlparser's traversal is compiled for each type of visitor, with 2,000 functions each time, so
//! all visitors share one type here.

use std::ops::ControlFlow;

use polars::error::{PolarsError, PolarsResult};
use sqlparser::ast::{Expr, ObjectName, Query, Select, TableFactor, VisitMut, VisitorMut};

/// Calls `visitor` for the nodes of a tree, until it breaks. Only the methods that [`Forwarder`] has are called.
pub(super) fn walk(tree: &mut impl VisitMut, visitor: &mut dyn VisitorMut<Break = PolarsError>) -> PolarsResult<()> {
    tree.visit(&mut Forwarder(visitor)).break_value().map_or(Ok(()), Err)
}

/// Ends the walk if `result` is an error.
pub(super) fn flow(result: PolarsResult<()>) -> ControlFlow<PolarsError> {
    result.map_or_else(ControlFlow::Break, ControlFlow::Continue)
}

struct Forwarder<'a>(&'a mut dyn VisitorMut<Break = PolarsError>);

impl VisitorMut for Forwarder<'_> {
    type Break = PolarsError;

    fn pre_visit_query(&mut self, query: &mut Query) -> ControlFlow<PolarsError> {
        self.0.pre_visit_query(query)
    }

    fn post_visit_query(&mut self, query: &mut Query) -> ControlFlow<PolarsError> {
        self.0.post_visit_query(query)
    }

    fn pre_visit_select(&mut self, select: &mut Select) -> ControlFlow<PolarsError> {
        self.0.pre_visit_select(select)
    }

    fn pre_visit_relation(&mut self, relation: &mut ObjectName) -> ControlFlow<PolarsError> {
        self.0.pre_visit_relation(relation)
    }

    fn pre_visit_table_factor(&mut self, table: &mut TableFactor) -> ControlFlow<PolarsError> {
        self.0.pre_visit_table_factor(table)
    }

    fn pre_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<PolarsError> {
        self.0.pre_visit_expr(expr)
    }

    fn post_visit_expr(&mut self, expr: &mut Expr) -> ControlFlow<PolarsError> {
        self.0.post_visit_expr(expr)
    }
}
