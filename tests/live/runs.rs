//! Single runs: what they record, and how they fail.

mod bad_input;
mod clock;
mod crashes;
mod debug_log;
mod early_checks;
mod full_output;
mod interference;
mod lab_machine;
mod recording;
mod sampling;
