//! The tables `summary`, `cdf`, `throughput` and `latency` of a pool of runs.

use analyze_read::load::{Kinds, RunInfo};
use analyze_read::{Error, OptionName, Result};
use polars::prelude::*;

use super::{Grouping, OperationKey, PooledRun};
use crate::per_run::bin_groups::BinGroups;
use crate::per_run::cdf;
use crate::per_run::groups::{GroupKey, KeyValue};
use crate::per_run::latency::{self, LatencyRow, Onsets};
use crate::per_run::percentiles::Percentiles;
use crate::per_run::phase_groups::{PhaseGroup, PhaseGroups};
use crate::per_run::summary::{self, SummaryRow};
use crate::per_run::throughput::{self, ThroughputCounter, ThroughputRow};
use crate::per_run::time_bins::{Bins, RunBins, TimeRange};
use crate::table_row::TableRow;

/// The bins of each run of a pool.
type PoolBins<'a> = Vec<(&'a RunInfo, RunBins)>;

/// Which table is made.
#[derive(Debug, Clone, Copy)]
#[allow(missing_docs, reason = "named after their tables")]
pub enum TableKind {
    Summary(Percentiles),
    Cdf,
    Throughput(Bins),
    Latency(Bins),
    /// For a plot: no bin mixes the times with and without a fault.
    ThroughputLine(Bins),
    /// Likewise.
    LatencyLine(Bins),
}

impl TableKind {
    pub(super) fn compute(self, runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
        match self {
            Self::Summary(percentiles) => summary(runs, grouping, percentiles),
            Self::Cdf => cdf(runs, grouping),
            Self::Throughput(bins) => throughput(runs, grouping, divide(runs, bins, grouping.window)),
            Self::Latency(bins) => latency(runs, grouping, divide(runs, bins, grouping.window)),
            Self::ThroughputLine(bins) => throughput(runs, grouping, cut_at_faults(runs, bins)),
            Self::LatencyLine(bins) => latency(runs, grouping, cut_at_faults(runs, bins)),
        }
    }
}

/// Returns a row for each group, kind and phase. Rows without operations are left out, except for whole runs and members.
fn summary(runs: &[PooledRun<'_>], grouping: &Grouping, percentiles: Percentiles) -> Result<DataFrame> {
    let grouping = &grouping.without(&[OperationKey::Kind, OperationKey::Phase]);
    let keeps_empty = grouping.condition.is_none() && matches!(grouping.key_columns()[..], [] | ["member"]);
    let groups = group_by_phase(runs, grouping, Kinds::All)?;
    let deadline_ms = runs.iter().map(|run| run.info.deadline_ms).fold(f64::INFINITY, f64::min);
    let mut shown = Vec::new();
    let mut rows = Vec::new();
    for group in &groups {
        let mut row = SummaryRow::new(group, &runs[0].info, deadline_ms);
        grouping.remove_diluted_rate(&mut row);
        // With a condition, as on the phase, responses in another phase would make a row that was not asked for.
        let has_responses = grouping.condition.is_none() && row.ops_per_s > Some(0.0);
        let has_waiting = !grouping.selects_phases() && row.in_flight > Some(0);
        if keeps_empty || row.count > 0 || has_waiting || has_responses {
            shown.push(group);
            rows.push(row);
        }
    }
    let keys: Vec<_> = shown.iter().map(|group| &group.key).collect();
    with_keys(grouping, &keys, &percentiles.add_to(SummaryRow::frame(&rows)?, &shown, deadline_ms)?)
}

/// Returns a row for each group, kind, phase, and fraction that the number of operations supports.
fn cdf(runs: &[PooledRun<'_>], grouping: &Grouping) -> Result<DataFrame> {
    let grouping = &grouping.without(&[OperationKey::Kind, OperationKey::Phase]);
    let groups = group_by_phase(runs, grouping, Kinds::Mix)?;
    let keys: Vec<_> = groups.iter().map(|group| &group.key).collect();
    Ok(cdf::quantiles(&groups, key_frame(grouping, &keys)?)?)
}

/// Returns a row for each bin and group. In a pool of several runs, rates are means over the runs.
fn throughput(runs: &[PooledRun<'_>], grouping: &Grouping, bins: PoolBins<'_>) -> Result<DataFrame> {
    if grouping.has_time_condition() {
        let problem =
            OptionName::Where + " has a condition on time, which would make throughput look lower than it was";
        return Err(Error::usage(problem + "\nhint: use " + OptionName::From + " and " + OptionName::To));
    }
    let grouping = &grouping.without(&[OperationKey::Phase]);
    let mut counter = ThroughputCounter::new(&grouping.key_columns(), bins);
    for (index, run) in runs.iter().enumerate() {
        grouping.read(run, Kinds::Mix, &throughput::COLUMNS_NEEDED, |part| counter.add(index, &part))?;
    }
    // Whole runs and members have rows even if they got no request.
    let mut keys: PlIndexSet<GroupKey> = match (&grouping.condition, &grouping.key_columns()[..]) {
        (None, []) => [Vec::new()].into_iter().collect(),
        (None, ["member"]) => {
            runs.iter().flat_map(|run| &run.info.members).map(|name| vec![KeyValue::Text(name.clone())]).collect()
        }
        _ => PlIndexSet::default(),
    };
    keys.extend(counter.keys());
    let keys: Vec<_> = keys.into_iter().collect();
    with_keys_in_each_bin(grouping, &keys, &ThroughputRow::frame(&counter.rows(&keys))?)
}

/// Returns a row for each bin, and for each group that has operations at all.
fn latency(runs: &[PooledRun<'_>], grouping: &Grouping, bins: PoolBins<'_>) -> Result<DataFrame> {
    let grouping = &grouping.without(&[OperationKey::Phase]);
    let mut groups = BinGroups::new(&grouping.key_columns(), bins, true);
    for (index, pooled @ PooledRun { run, info }) in runs.iter().enumerate() {
        let onsets = Onsets::new(&run.listed, &run.operations(&Onsets::COLUMNS_NEEDED)?, info)?;
        grouping
            .read(pooled, Kinds::Mix, &latency::COLUMNS_NEEDED, |part| groups.add_by_start(index, &part, &onsets))?;
    }
    let keys = groups.keys();
    with_keys_in_each_bin(grouping, &keys, &LatencyRow::frame(&latency::group_rows(&groups, &keys))?)
}

fn group_by_phase(runs: &[PooledRun<'_>], grouping: &Grouping, kinds: Kinds) -> Result<Vec<PhaseGroup>> {
    let cut: Vec<RunInfo> = runs.iter().map(|run| grouping.window.cut(&run.info)).collect();
    let mut groups = PhaseGroups::new(&grouping.key_columns(), &cut, true);
    for (run, info) in runs.iter().zip(&cut) {
        grouping.read(run, kinds, &summary::COLUMNS_NEEDED, |part| groups.add(&part, &info.phases))?;
    }
    Ok(groups.finish()?)
}

fn divide<'a>(runs: &'a [PooledRun<'_>], bins: Bins, window: TimeRange) -> PoolBins<'a> {
    runs.iter().map(|run| (&run.info, bins.divide(&run.info).within(window))).collect()
}

fn cut_at_faults<'a>(runs: &'a [PooledRun<'_>], bins: Bins) -> PoolBins<'a> {
    let listed: Vec<_> = runs.iter().map(|pooled| (&pooled.run.listed, &pooled.info)).collect();
    runs.iter().map(|run| &run.info).zip(bins.cut_pool_at_faults(&listed)).collect()
}

fn key_frame(grouping: &Grouping, keys: &[&GroupKey]) -> PolarsResult<DataFrame> {
    let columns = grouping.operation_keys().into_iter().enumerate().map(|(index, key)| {
        let values: Vec<AnyValue<'_>> = keys.iter().map(|values| values[index].as_value()).collect();
        let dtype = if key == OperationKey::Worker { DataType::Int64 } else { DataType::String };
        Ok(Series::from_any_values_and_dtype(key.column().into(), &values, &dtype, true)?.into_column())
    });
    DataFrame::new(keys.len(), columns.collect::<PolarsResult<_>>()?)
}

/// Names each row by its keys, instead of by a run of the pool.
fn with_keys(grouping: &Grouping, keys: &[&GroupKey], rows: &DataFrame) -> Result<DataFrame> {
    Ok(key_frame(grouping, keys)?.hstack(rows.drop_many(["run", "label"]).columns())?)
}

fn with_keys_in_each_bin(grouping: &Grouping, keys: &[GroupKey], rows: &DataFrame) -> Result<DataFrame> {
    with_keys(grouping, &keys.iter().cycle().take(rows.height()).collect::<Vec<_>>(), rows)
}
