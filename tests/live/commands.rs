//! Commands other than `recorder run`.

mod bench;
mod collect;
mod find;
mod jobs;
pub(crate) mod parts;
mod recorder_test;
mod resume;
mod spoilt_runs;
mod sweep;
mod torture;
mod tune;
mod tune_round_trip;
mod until;
