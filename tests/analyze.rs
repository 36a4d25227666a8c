//! Tests of `analyze` on real recordings.

mod analyze_check;
mod bad_runs;
mod bundle;
mod cases;
mod claims;
mod clients;
mod conclusions;
mod detection;
mod diagnose;
mod diagrams;
mod full_output;
mod gate;
mod grouping;
mod hidden_harm;
mod import;
mod import_own_logs;
mod import_round_trip;
mod interference;
mod known_bugs;
mod limits;
mod older_scripts;
mod one_screen;
mod overload;
mod plots;
mod recovery;
mod relay;
