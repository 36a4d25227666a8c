//! Parses the values of options that have a unit. The commands check their ranges, also for callers from Python.

use run_folder::units::{self, Unit};

/// Parses a time into seconds, which is also the unit of a bare number.
pub(super) fn seconds(text: &str) -> Result<f64, &'static str> {
    units::parse_in(text, Unit::SECOND).map_err(|_| "expected seconds or a duration, such as 2, 500ms or 1m30s")
}

/// Parses a number with an optional percent sign.
pub(super) fn percent(text: &str) -> Result<f64, &'static str> {
    units::parse_in(text.trim_end_matches(['%', ' ']), Unit::PERCENT).map_err(|_| "expected a percentage, such as 10%")
}

/// Parses a percentile, as in `99.9` or `p99.9`.
pub(super) fn percentile(text: &str) -> Result<f64, &'static str> {
    percent(text.trim().trim_start_matches('p')).map_err(|_| "expected a percentile, such as 75 or p99.9")
}
