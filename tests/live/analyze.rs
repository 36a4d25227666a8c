//! Tests of `analyze` that need etcd or a browser.

mod check;
mod recorded_runs;
mod repairs;
mod report;
