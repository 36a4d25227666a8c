//! Plots with `--by` or `--where`: a line for each group.

use findings::text::fault::describe_faults;
use polars::prelude::*;

use super::{Data, Drawn, PlotKind, PlotOptions};
use crate::commands::grouped;
use crate::grouped::{Grouping, cdf, latency, throughput};
use crate::load::{CapacityRuns, Run, Selection};
use crate::numbers::counted;
use crate::plots::grouped::{Chart, Layout, draw_svg};
use crate::plots::{Figure, shared};
use crate::tables::time_bins::longest_ns;
use crate::tables::{ALL_KINDS, latency::bin_ns, runs, seconds};
use crate::{Error, Messages, Result};

/// Fewer bins than for a whole run, since each group has only a share of the operations.
const BINS: usize = 60;

pub(super) fn draw(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let requested = &options.grouping;
    let (mut runs, grouping) = grouped::select_runs(selection, CapacityRuns::LeaveOut, requested, messages)?;
    runs.runs.sort_by(|a, b| a.factors.reading_order(&b.factors));
    let grouping = &grouping.with_experiments_apart(&runs);
    let end_ns = longest_ns(runs.iter()).max(1);
    let time_axis = figure.time_axis(seconds(end_ns))?;
    let (chart, name, table) = match options.kind {
        Some(PlotKind::Latency) => {
            let bins = figure.range.latency_bins(bin_ns(end_ns, BINS), &runs);
            let table =
                grouped::table(&runs, grouping, messages, |runs, grouping| latency::table(runs, grouping, bins))?;
            (Chart::Latency, "bins", table)
        }
        Some(PlotKind::Cdf) => (
            Chart::Cdf(options.scale.unwrap_or_default()),
            "runs",
            grouped::table(&runs, grouping, messages, cdf::table)?,
        ),
        _ => {
            let bins = figure.range.throughput_bins(&runs);
            let table =
                grouped::table(&runs, grouping, messages, |runs, grouping| throughput::table(runs, grouping, bins))?;
            (Chart::Throughput(bins.length_s()), "seconds", table)
        }
    };
    let drawn = if let Chart::Cdf(_) = chart { drawn_distributions(&table, grouping)? } else { table.clone() };
    let explanations = grouped::notes(requested, &runs, drawn.height() == 0, grouping.pools_runs());
    if drawn.height() == 0 {
        return Err(Error::nothing(format!("nothing to plot: {}", explanations.join("; "))));
    }
    let pool_keys: Vec<&str> = grouping.pool_factors().iter().map(|factor| factor.name).collect();
    let pool_keys = if grouping.pools_runs() { pool_keys } else { vec!["run"] };
    let operation_keys = grouping.key_columns(&[]);
    // Without a key that splits runs, the pools themselves are the lines to compare.
    let (row_keys, line_keys) = if operation_keys.is_empty() && !grouping.by.is_empty() {
        (Vec::new(), pool_keys)
    } else {
        (pool_keys, operation_keys)
    };
    let pools = grouping.pools(&runs)?;
    let layout = Layout {
        row_keys: &row_keys,
        time_axis,
        line_keys: &line_keys,
        windows_s: &|rows| {
            let shown = pools.iter().filter(|pool| row_keys.is_empty() || pool.names(rows));
            common_windows(shown.flat_map(|pool| pool.runs.iter().copied()))
        },
        fault: &|rows: &DataFrame| {
            let shown = pools.iter().filter(|pool| row_keys.is_empty() || pool.names(rows));
            let faults = shown.flat_map(|pool| &pool.runs).map(|run| describe_faults(&run.listed.manifest, &[]));
            shared(faults).filter(|fault| !fault.is_empty())
        },
    };
    let count = counted(runs.len(), if grouping.pools_runs() && runs.len() > 1 { "pooled run" } else { "run" });
    let workload = shared(runs.iter().map(|run| runs::workload_in_words(&run.listed.manifest.spec.workload)));
    let context =
        format!("{count}; {}{}", condition_clause(requested), workload.as_deref().unwrap_or("workloads differ"));
    let figure = Figure { filter: condition_clause(requested), ..figure.clone() };
    let svg = figure.fit(|figure| draw_svg(&drawn, chart, &layout, &context, figure))?;
    messages.note_all(explanations);
    Ok(Drawn { svg, run: None, tables: vec![Data::new(name, table)] })
}

/// Returns what a subtitle must say about the condition.
pub(super) fn condition_clause(grouping: &Grouping) -> String {
    grouping.condition.iter().map(|condition| format!("only operations where {}; ", condition.as_str())).collect()
}

/// Returns the distributions that are drawn: over all operations due, by phase, and of all kinds together unless the kind
/// is a key.
fn drawn_distributions(table: &DataFrame, grouping: &Grouping) -> PolarsResult<DataFrame> {
    let pool: Vec<Expr> = grouping.pool_factors().iter().map(|factor| col(factor.name)).collect();
    let is_total = col("kind").eq(lit(ALL_KINDS));
    let is_kind =
        if grouping.has("kind") { is_total.not() } else { is_total.clone().or(is_total.any(true).over(&pool)?.not()) };
    let [before, during, after, all] = ["before", "during", "after", "all"].map(|phase| col("phase").eq(lit(phase)));
    let is_part = before.or(during).or(after);
    let is_phase = is_part.clone().or(all.and(is_part.any(true).over(&pool)?.not()));
    table.clone().lazy().filter(col("time").eq(lit("response_due")).and(is_kind).and(is_phase)).collect()
}

/// Returns the windows of the fault if all runs have the same ones.
fn common_windows<'a>(runs: impl Iterator<Item = &'a Run>) -> Vec<(f64, f64)> {
    crate::plots::shared_windows(runs.map(|run| runs::windows_s(&run.listed, &runs::phases(&run.listed))))
}
