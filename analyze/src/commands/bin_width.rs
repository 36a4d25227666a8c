//! The option `--bin` of the tables over time.

use analyze_measure::per_run::seconds;
use analyze_measure::per_run::time_bins::{Bins, longest_ns};
use analyze_read::load::Run;
use analyze_read::{Error, OptionName, Result};
use clap::Args;

use super::options;

const WIDTH_S: std::ops::RangeInclusive<f64> = 0.001..=86_400.0;
/// The most bins in a run, unless they are at least a second wide.
const BINS_MAX: f64 = 100_000.0;

/// The time that a row covers.
#[derive(Debug, Clone, Copy, Args)]
pub struct BinWidth {
    /// Time that each row covers, such as 200ms or 5s
    #[arg(long = "bin", value_name = "SECONDS", default_value_t = Self::default().width_s, value_parser = options::seconds)]
    pub width_s: f64,
}

impl Default for BinWidth {
    fn default() -> Self {
        Self { width_s: 1.0 }
    }
}

impl BinWidth {
    /// Parses seconds, or a duration such as `200ms`.
    pub fn parse(text: &str) -> Result<Self> {
        let width_s = options::seconds(text).map_err(|problem| Error::invalid_value(OptionName::Bin, text, problem))?;
        Ok(Self { width_s })
    }

    /// Validates the width for these runs.
    pub(super) fn divide(self, runs: &[Run]) -> Result<Bins> {
        let Self { width_s } = self;
        if !WIDTH_S.contains(&width_s) {
            return Err(Error::invalid_value(
                OptionName::Bin,
                width_s,
                "expected a time from 1ms to 24h, such as 200ms",
            ));
        }
        if width_s < 1.0 && seconds(longest_ns(runs.iter())) / width_s > BINS_MAX {
            let problem = format!("a run would have more than {BINS_MAX} bins\nhint: use wider ones");
            return Err(Error::invalid_value(OptionName::Bin, width_s, problem));
        }
        Ok(Bins::new((width_s * 1e9).round() as i64))
    }
}
