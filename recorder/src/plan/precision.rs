//! The target of `recorder sweep --until`: how exactly the effects of the faults have to be known.

use std::fmt;

use findings::Quantity;
use recorder_system::error::{Error, OptionError};
use recorder_system::units::Percent;

use crate::cli::aim::{METRICS, find_metric, metric_name};

/// The largest allowed distance from an effect to the ends of its 95 % interval.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Precision {
    /// What the effect is on.
    pub metric: Quantity,
    percent: f64,
}

impl Precision {
    /// Parses the value of `--until`, as in `p99 ±10%`; `+-10%` and `10%` mean the same.
    pub(crate) fn parse(text: &str) -> Result<Self, OptionError> {
        Self::parse_value(text).map_err(|error| OptionError::invalid("--until", error).value(format_args!("{text:?}")))
    }

    fn parse_value(text: &str) -> Result<Self, Error> {
        let name_end = text.find(|c: char| !(c.is_ascii_alphanumeric() || c == '.')).unwrap_or(text.len());
        let (name, width) = text.split_at(name_end);
        let known = METRICS.map(metric_name).join(", ");
        let metric = find_metric(name).ok_or_else(|| {
            Error::new(format!("expected a metric ({known}) followed by a precision"))
                .hint("use a value such as --until 'p99 ±10%'")
        })?;
        let width = width.trim();
        let width = ["±", "+-"].iter().find_map(|sign| width.strip_prefix(sign)).unwrap_or(width).trim();
        let Percent(percent) = width.parse()?;
        if percent == 0.0 {
            return Err(
                Error::new("the precision must be greater than 0%").hint("use a value such as --until 'p99 ±10%'")
            );
        }
        Ok(Self { metric, percent })
    }

    /// Returns the distance between the logarithms of an effect and of the upper end of its interval. The lower end is
    /// as far away on this scale, and nearer in percent.
    pub(crate) fn half_width(self) -> f64 {
        (self.percent / 100.0).ln_1p()
    }
}

/// Shows the width, as in `±10%`.
impl fmt::Display for Precision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "±{}%", self.percent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_precision_has_a_name_and_a_width() {
        for (text, shown) in [
            ("p99 ±10%", ("p99", "±10%")),
            ("p99.9 +-2.5%", ("p99.9", "±2.5%")),
            ("p50 10%", ("p50", "±10%")),
            ("p90±5%", ("p90", "±5%")),
            ("throughput  ± 1 %", ("throughput", "±1%")),
        ] {
            let precision = Precision::parse(text).unwrap();
            assert_eq!((&*metric_name(precision.metric), &*precision.to_string()), shown);
        }
        assert!((Precision::parse("p99 10%").unwrap().half_width().exp() - 1.1).abs() < 1e-12);
        let cases = ["", "p98 10%", "10%", "p9910%", "p99", "p99 ±10", "p99 ±-10%", "p99 ±10ms", "p99 ±0%"];
        insta::assert_snapshot!(
            cases.map(|text| format!("{text}: {}", Precision::parse(text).expect_err(text))).join("\n")
        );
    }
}
