//! SQL over recordings: whole queries, and conditions on operations. polars plans and runs them.

mod condition;
pub mod factors;
mod per_run;
mod plan;
mod query;
pub mod recorded;
mod scan;
mod syntax;
pub(crate) mod text_keys;
mod widen;

pub use condition::Condition;
pub use query::Query;
