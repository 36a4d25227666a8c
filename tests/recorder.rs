//! Tests of `recorder` that start no cluster: refusals, dry runs and output.

mod bad_input;
mod commands;
mod dry_runs;
mod run_options;
