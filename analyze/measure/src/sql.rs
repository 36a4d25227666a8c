//! SQL over recordings: whole queries, and conditions on operations. polars plans and runs them.
//!
//! The SQL front end of polars gets some valid queries wrong without an error. `rewrite` reduces a query to forms that it
//! gets right, or refuses it, and `correct` mends the resulting plan. `pybindings/tests/test_sql.py` compares random queries
//! with DuckDB.

mod condition;
mod correct;
pub mod derived;
pub mod factors;
mod grouping;
mod integers;
mod join_size;
mod joins;
mod per_run;
mod plan;
mod query;
pub mod recorded;
mod response_due;
mod rewrite;
pub mod run_columns;
pub(crate) mod scan;
mod syntax;
pub(crate) mod text_keys;
mod text_size;
mod tree;
mod walk;
mod window;

pub use condition::Condition;
pub use query::Query;
