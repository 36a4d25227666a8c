//! Adds the percentiles that a user chose to the summary.

use findings::Estimate;
use polars::prelude::*;

use super::phase_groups::PhaseGroup;

const BOUND_FROM: &str = "response_due_bound_from";

/// Percentages above 0 and up to 100, in ascending order.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Percentiles([Option<f64>; Self::COUNT_MAX]);

impl Percentiles {
    /// More would not fit a printed table.
    pub const COUNT_MAX: usize = 12;

    /// Returns `None` if there are too many, or if one is out of range.
    pub fn new(percents: &[f64]) -> Option<Self> {
        let mut percents = percents.to_vec();
        percents.sort_by(f64::total_cmp);
        percents.dedup();
        let is_valid =
            percents.len() <= Self::COUNT_MAX && percents.iter().all(|&percent| percent > 0.0 && percent <= 100.0);
        is_valid.then(|| Self(std::array::from_fn(|index| percents.get(index).copied())))
    }

    /// Returns the percentages.
    pub fn iter(self) -> impl Iterator<Item = f64> {
        self.0.into_iter().flatten()
    }

    /// Adds the columns that the summary lacks. It has a row for each of the groups.
    pub(crate) fn add_to(
        self,
        mut summary: DataFrame,
        groups: &[&PhaseGroup],
        deadline_ms: f64,
    ) -> PolarsResult<DataFrame> {
        let added: Vec<f64> = self.iter().filter(|&percent| summary.column(&column(percent)).is_err()).collect();
        if added.is_empty() {
            return Ok(summary);
        }
        let mut bounds_from: Vec<_> =
            summary.column(BOUND_FROM)?.str()?.iter().map(|name| name.map(str::to_owned)).collect();
        for percent in added {
            let mut values_ms = Vec::new();
            for (group, bound_from) in groups.iter().zip(&mut bounds_from) {
                let due = group.requests.counts.due() as usize;
                let estimate = Estimate::percentile(&group.requests.response_ns, due, percent / 100.0, deadline_ms);
                if estimate.is_some_and(|estimate| estimate.is_lower_bound) && !is_bound(percent, bound_from.as_deref())
                {
                    *bound_from = Some(name(percent));
                }
                values_ms.push(estimate.map(|estimate| estimate.value));
            }
            let position = summary.try_get_column_index("response_due_max_ms")?;
            summary.insert_column(position, Column::new(column(percent).into(), values_ms))?;
        }
        summary.with_column(Column::new(BOUND_FROM.into(), bounds_from))?;
        Ok(summary)
    }
}

/// Returns the name of a percentile, as in `p99.9`.
pub fn name(percent: f64) -> String {
    if percent < 100.0 { format!("p{percent}") } else { "max".to_owned() }
}

/// Returns the column with a percentile of response times.
pub fn column(percent: f64) -> String {
    format!("response_due_{}_ms", name(percent).replace('.', "_"))
}

/// Returns the percentage of a statistic such as `p99_9`. The maximum and the mean depend on all requests, and so have 100.
pub fn parse(name: &str) -> f64 {
    name.strip_prefix('p').and_then(|percent| percent.replace('_', ".").parse().ok()).unwrap_or(100.0)
}

/// Whether a percentile is a lower bound, given the name of the lowest one that is.
pub fn is_bound(percent: f64, bound_from: Option<&str>) -> bool {
    bound_from.is_some_and(|lowest| parse(lowest) <= percent)
}
