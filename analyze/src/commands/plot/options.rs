//! The options that choose a plot, on the command line and in Python.

use clap::Args;

use super::PlotKind;
use crate::grouped::Grouping;
use crate::plots::Width;
use crate::plots::cdf::Scale;
use crate::tables::time_bins::TimeRange;
use crate::{Error, OptionName, Result};

/// What is plotted of the selected runs, and how.
#[derive(Debug, Clone, Default, Args)]
pub struct PlotOptions {
    /// Kind of plot: requests, histogram, throughput, latency, cdf, delta, ...
    ///
    /// The default is throughput, plus median and p99 latency for runs at a fixed rate, or if only some requests were hurt.
    #[arg(long, value_enum)]
    pub kind: Option<PlotKind>,
    /// Percentile axis scale for --kind cdf [default: nines]
    #[arg(long, value_enum)]
    pub scale: Option<Scale>,
    /// The requests and their groups.
    #[command(flatten)]
    pub grouping: Grouping,
    /// Plot the application's requests, with --kind requests or histogram
    ///
    /// In --by and --where, `kind` is then the name of a request. One that was too slow has failed.
    #[arg(long)]
    pub app: bool,
    /// Start of the time axis, in seconds or as in 1m30s
    #[arg(long = "from", value_name = "TIME", value_parser = parse_time_ns, allow_hyphen_values = true)]
    pub from_ns: Option<i64>,
    /// End of the time axis
    #[arg(long = "to", value_name = "TIME", value_parser = parse_time_ns, allow_hyphen_values = true)]
    pub to_ns: Option<i64>,
    /// Replace the heading; an empty text removes it
    #[arg(long, value_name = "TEXT")]
    pub title: Option<String>,
    /// Lay the plot out for a width, such as 85mm, 7in or 1200px
    #[arg(long)]
    pub width: Option<Width>,
}

/// Parses seconds, or a duration with units. Either may be negative.
pub fn parse_time_ns(text: &str) -> Result<i64, String> {
    let (sign, time) = text.strip_prefix('-').map_or((1, text), |time| (-1, time));
    let time = if time.parse::<f64>().is_ok() { format!("{time}s") } else { time.to_owned() };
    let time_ns = telemetry::time::parse_duration(&time).ok_or("expected a time such as 12.5, 800ms or 1m30s")?;
    Ok(sign * time_ns)
}

impl PlotOptions {
    pub(super) fn range(&self) -> TimeRange {
        TimeRange { from_ns: self.from_ns, to_ns: self.to_ns }
    }

    /// Refuses options that the kind would ignore, and impossible times.
    pub(super) fn check(&self) -> Result<()> {
        use PlotKind::{App, Cdf, Histogram, Latency, Members, Recovery, Requests, Throughput};
        const RANGE_MIN_NS: i64 = 1_000_000;
        const TITLE_CHARS_MAX: usize = 300;
        let kind = self.kind.unwrap_or_default();
        let over_time = [Requests, Histogram, Throughput, Latency, Members, Recovery, App];
        let restricted: [(bool, OptionName, &[PlotKind]); 4] = [
            (self.scale.is_some(), OptionName::Scale, &[Cdf]),
            (self.app, OptionName::App, &[Requests, Histogram]),
            (self.from_ns.is_some(), OptionName::From, &over_time),
            (self.to_ns.is_some(), OptionName::To, &over_time),
        ];
        if let Some(&(_, option, kinds)) =
            restricted.iter().find(|(is_given, _, kinds)| *is_given && !kinds.contains(&kind))
        {
            let kinds = Vec::from_iter(kinds.iter().map(PlotKind::to_string)).join(", ");
            let problem = option + " only applies to " + OptionName::Kind + format!(" {kinds}, not {kind}");
            return Err(Error::usage(problem + "\nhint: change the kind, or remove " + option));
        }
        if self.from_ns.is_some_and(i64::is_negative) && kind != Recovery {
            return Err(Error::usage(
                OptionName::From + " is in the warm-up, which is not plotted\nhint: use 0 or more",
            ));
        }
        let start_ns = if kind == Recovery { i64::MIN / 2 } else { 0 };
        if self.to_ns.is_some_and(|to_ns| to_ns - self.from_ns.unwrap_or(start_ns) < RANGE_MIN_NS) {
            let problem = OptionName::To + " must be at least 1 ms after " + OptionName::From;
            return Err(Error::usage(problem + "\nhint: both are positions on the time axis, such as 5 and 12"));
        }
        if self.title.as_ref().is_some_and(|title| title.chars().count() > TITLE_CHARS_MAX) {
            return Err(Error::usage(
                OptionName::Title + format!(" has over {TITLE_CHARS_MAX} characters\nhint: shorten it"),
            ));
        }
        Ok(())
    }
}
