//! The options `--from` and `--to` of tables.

use analyze_measure::grouped::Grouping;
use analyze_measure::per_run::seconds;
use analyze_measure::per_run::time_bins::{TimeRange, longest_ns};
use analyze_read::load::Run;
use analyze_read::{Error, OptionName, Result};
use clap::Args;

use super::parse_time_ns;

/// The time that a table is cut to.
#[derive(Debug, Clone, Copy, Default, Args)]
pub struct TimeWindow {
    /// Count only from this time after the warm-up, in seconds or as in 1m30s
    ///
    /// Requests count if they were due in the window, and responses if they arrived in it. Rates are divided by the time
    /// that remains.
    #[arg(long = "from", value_name = "TIME", value_parser = parse_time_ns, allow_hyphen_values = true)]
    pub from_ns: Option<i64>,
    /// Count only until this time after the warm-up
    #[arg(long = "to", value_name = "TIME", value_parser = parse_time_ns, allow_hyphen_values = true)]
    pub to_ns: Option<i64>,
}

impl TimeWindow {
    pub(super) fn range(self) -> TimeRange {
        TimeRange { from_ns: self.from_ns, to_ns: self.to_ns }
    }

    /// Returns a grouping of the operations in this window.
    pub(super) fn cut(self, grouping: &Grouping) -> Grouping {
        Grouping { window: self.range(), ..grouping.clone() }
    }
}

/// Refuses a window that has no time of these runs.
pub(super) fn check(window: TimeRange, runs: &[Run]) -> Result<()> {
    const HINT: &str = "\nhint: times count from the end of the warm-up, as on the time axis of a plot";
    if !window.is_zoomed() {
        return Ok(());
    }
    let from_ns = window.from_ns.unwrap_or(0);
    let end_ns = longest_ns(runs.iter());
    let problem = if from_ns < 0 {
        OptionName::From + " must be 0 or more"
    } else if window.to_ns.is_some_and(|to_ns| to_ns <= from_ns) {
        OptionName::To + " must be later than 0, and than " + OptionName::From
    } else if from_ns >= end_ns {
        OptionName::From + format!(" is after the end of the longest run, at {:.1} s", seconds(end_ns))
    } else {
        return Ok(());
    };
    Err(Error::usage(problem + HINT))
}

/// Says which time a table covers, unless that is all.
pub(super) fn describe(window: TimeRange) -> Option<String> {
    let from_s = seconds(window.from_ns.unwrap_or(0));
    let end = window.to_ns.map_or("its end".to_owned(), |to_ns| format!("{} s", seconds(to_ns)));
    window.is_zoomed().then(|| format!("each run is cut to the time from {from_s} s after its warm-up to {end}"))
}
