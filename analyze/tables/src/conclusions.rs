//! Draws conclusions from tables and checks: verdicts, and comparisons of variants. [`findings`] judges and words them.

pub mod check;
pub mod compare;
pub mod etcd;
pub mod finding_rows;
pub mod overview;
pub mod summary;
pub mod trends;
pub mod variant_rows;
pub mod variants;
pub mod verdict;
