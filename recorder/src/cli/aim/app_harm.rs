//! The targets of `--find` that are about the application. Each either happens in a run or does not.

use std::fmt;
use std::str::FromStr;

use findings::app::AppTotals;
use recorder_system::error::Error;
use recorder_system::units::{Millis, Percent};

/// Harm to an application, from the start of the fault to the end of the run. Gates use the same names.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum AppHarm {
    /// A program exits.
    Exits,
    /// Another copy becomes active.
    Failovers,
    /// An event is logged.
    Events,
    /// No copy is active for this long.
    Inactive(Millis),
    /// Several copies claim to be active for this long.
    Overlap(Millis),
    /// This share of the requests during the fault fails, or is too slow.
    Failed(Percent),
}

impl FromStr for AppHarm {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let harm = match text.split_once('=').unwrap_or((text, "")) {
            ("app.exits", "") => Self::Exits,
            ("app.failovers", "") => Self::Failovers,
            ("app.events", "") => Self::Events,
            ("app.inactive", time) if !time.is_empty() => Self::Inactive(time.parse()?),
            ("app.overlap", time) if !time.is_empty() => Self::Overlap(time.parse()?),
            ("app.failed", share) if !share.is_empty() => Self::Failed(share.parse()?),
            _ => {
                return Err(Error::new(format!("invalid search target {text:?}")).hint(
                    "use app.exits, app.failovers, app.events, app.inactive=5s, app.overlap=1s or app.failed=10%",
                ));
            }
        };
        if matches!(harm, Self::Inactive(Millis(0)) | Self::Overlap(Millis(0))) || harm == Self::Failed(Percent(0.0)) {
            return Err(Error::new("the limit must be above 0"));
        }
        Ok(harm)
    }
}

impl AppHarm {
    /// Returns whether it happened; `None` if the run did not measure it.
    pub fn happened(self, since_fault: &AppTotals, during_fault: &AppTotals) -> Option<bool> {
        Some(match self {
            Self::Exits => since_fault.exits > 0,
            Self::Failovers => since_fault.failovers? > 0,
            Self::Events => since_fault.events? > 0,
            Self::Inactive(Millis(ms)) => since_fault.inactive_ns? as f64 >= ms as f64 * 1e6,
            Self::Overlap(Millis(ms)) => since_fault.overlap_ns? as f64 >= ms as f64 * 1e6,
            Self::Failed(Percent(percent)) => during_fault.requests.failed_share()? * 100.0 >= percent,
        })
    }
}

impl fmt::Display for AppHarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exits => f.write_str("an application process exits"),
            Self::Failovers => f.write_str("the application fails over"),
            Self::Events => f.write_str("the application logs an event"),
            Self::Inactive(time) => write!(f, "no instance of the application is active for {time}"),
            Self::Overlap(time) => write!(f, "several instances of the application claim to be active for {time}"),
            Self::Failed(Percent(percent)) => write!(f, "{percent}% of the application's requests fail"),
        }
    }
}
