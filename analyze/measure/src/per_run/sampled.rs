//! Reads samples row by row, the basis of every table of members.

use findings::cluster::Sampled;
use polars::prelude::*;

/// Returns the samples of the wanted metrics, in the order of rows. A table without `label` has samples without labels.
pub fn rows(samples: &DataFrame, is_wanted: impl Fn(&str) -> bool) -> PolarsResult<impl Iterator<Item = Sampled<'_>>> {
    let labels = samples.column("label").ok().map(|labels| labels.str()).transpose()?;
    let times_ns = samples.column("time_ns")?.i64()?;
    let members = samples.column("member")?.i8()?;
    let metrics = samples.column("metric")?.str()?;
    let values = samples.column("value")?.f64()?;
    // Most callers want few rows, so the other columns are read only for these.
    Ok(metrics.iter().enumerate().filter_map(move |(row, metric)| {
        let metric = metric.filter(|metric| is_wanted(metric))?;
        let value = values.get(row).filter(|value| value.is_finite())?;
        let label = labels.and_then(|labels| labels.get(row)).unwrap_or_default();
        Some(Sampled { time_ns: times_ns.get(row)?, member: members.get(row), metric, label, value })
    }))
}
