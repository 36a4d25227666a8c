//! Single runs: what they record, and how they fail.

mod bad_input;
mod clock;
mod crashes;
mod debug_log;
mod recording;
mod sampling;
