//! The plot of throughput over time, and the default plot, which adds latency to it.

use std::collections::HashMap;
use std::sync::Arc;

use findings::Split;
use polars::prelude::{Column, DataFrame};
use run_folder::spec::Pacing;

use super::options::DIFFERENT_UNITS;
use super::warnings::{References, select_warnings};
use super::{Data, Drawn, find_run, render};
use crate::conclusions::observed::find_split;
use crate::load::CapacityRuns;
use crate::load::{Run, Selection};
use crate::model::select::{all, map, select};
use crate::model::{Analysis, Need, Needs, Pooling, RunAnalysis};
use crate::plots::Figure;
use crate::plots::PlottedRun;
use crate::plots::fixed_rate::{self, Series};
use crate::tables::latency::{self, LatencyRow, SplitLatency};
use crate::tables::table_row::TableRow;
use crate::tables::throughput::{self, ThroughputRow};
use crate::tables::time_bins::{Bins, longest_ns};
use crate::{Message, Messages, OptionName, Result, plots};

/// Draws throughput. If `is_default` and any run has a fixed rate, or hurt only some of its requests, it draws latency too.
pub(super) fn draw(selection: &Selection, is_default: bool, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let opened = select(selection, CapacityRuns::LeaveOut, messages)?;
    let has_fixed_rate = is_default && opened.iter().any(has_fixed_rate);
    let mut needs = Needs {
        bin_ns: |_, runs| fixed_rate::bin_ns(longest_ns(runs.iter())),
        range: figure.range,
        ..Needs::new(&[Need::Rates, Need::Settings, Need::Throughput])
    };
    needs.parts.extend(has_fixed_rate.then_some(Need::Latency));
    if is_default {
        needs.parts.extend([Need::References, Need::RequestDetails, Need::Summary]);
    }
    let analysis = Analysis::from_runs(&opened, &needs, messages)?;
    let runs = PlottedRun::all(&analysis, |results| results.throughput.to_vec());

    let across = plots::combine_repeats(&runs, throughput::across);
    let seconds: Vec<ThroughputRow> = runs.iter().flat_map(|run| run.table.clone()).collect();
    let mut labels = throughput::RepeatsRow::frame(&across.concat())?;
    if figure.range.is_zoomed() {
        labels.rename("second", "from_s".into())?;
    }
    let mut tables =
        vec![Data::new("seconds", throughput::plotted_frame(&seconds, figure.range)?), Data::new("labels", labels)];
    let splits = if is_default { find_splits(&analysis) } else { HashMap::new() };
    if !has_fixed_rate && splits.is_empty() {
        let warnings = select_warnings(&analysis, |_| true, References::None, messages);
        let picture = render(figure, warnings, |figure| plots::throughput::draw_svg(&runs, &across, figure))?;
        return Ok(Drawn { picture, run: None, tables });
    }
    figure
        .y_limits
        .refuse(DIFFERENT_UNITS, Message::from("select one with ") + OptionName::Kind + " throughput or latency")?;
    let bins = figure.range.latency_bins(fixed_rate::bin_ns(longest_ns(opened.iter())), &opened);
    let series = map(&Vec::from_iter(analysis.selected()), messages, |run| {
        Ok(PlottedRun::new(run, series(run, &opened, splits.get(run.name()), bins)?))
    })?;
    let bins: Vec<LatencyRow> = series.iter().flat_map(|run| run.table.latency.clone()).collect();
    tables.push(Data::new("latency", LatencyRow::frame(&bins)?));
    if !splits.is_empty() {
        tables.push(Data::new("split", split_frame(series.iter().filter_map(|run| run.table.split.as_ref()))?));
    }
    let warnings = select_warnings(&analysis, |_| true, References::None, messages);
    Ok(Drawn { picture: render(figure, warnings, |figure| fixed_rate::draw_svg(&series, figure))?, run: None, tables })
}

/// Returns the split of each run that has one, with the run's index among its repeats.
fn find_splits(analysis: &Analysis) -> HashMap<&str, (Arc<Split>, usize)> {
    let mut splits = HashMap::new();
    for runs in analysis.repeats(Pooling::Repeats) {
        if let Some(split) = find_split(analysis, &runs).map(Arc::new) {
            splits.extend(runs.iter().enumerate().map(|(repeat, run)| (run.name(), (split.clone(), repeat))));
        }
    }
    splits
}

/// Reads the operations again for whatever the model lacks, because a split is known only once all repeats are loaded.
fn series(run: &RunAnalysis, opened: &[Run], split: Option<&(Arc<Split>, usize)>, bins: Bins) -> Result<Series> {
    let latency = match run.results.latency.if_requested() {
        Some(bins) => bins.clone(),
        None => latency::rows(&find_run(opened, run).operations(&latency::COLUMNS_NEEDED)?, &run.info, bins)?,
    };
    let split = split.map(|(split, repeat)| read_split(opened, run, split, *repeat, bins)).transpose()?;
    Ok(Series { latency, split, throughput: run.results.throughput.to_vec() })
}

/// Reads latency over time for both sides of a split. `run` is its repeat with the index `repeat`.
pub(in crate::commands) fn read_split(
    opened: &[Run],
    run: &RunAnalysis,
    split: &Split,
    repeat: usize,
    bins: Bins,
) -> Result<SplitLatency> {
    let operations = find_run(opened, run).operations(&SplitLatency::COLUMNS_NEEDED)?;
    Ok(SplitLatency::new(&operations, &run.info, bins, split, repeat)?)
}

/// Returns the bins of all sides, with their names in the column `requests`.
fn split_frame<'a>(splits: impl Iterator<Item = &'a SplitLatency>) -> Result<DataFrame> {
    let frames = splits.flat_map(|split| split.names.iter().zip(&split.bins)).map(|(name, bins)| {
        let mut frame = LatencyRow::frame(bins)?;
        frame.insert_column(2, Column::new("requests".into(), vec![name.as_str(); bins.len()]))?;
        Ok(frame)
    });
    all(frames.collect::<Result<_>>()?)
}

fn has_fixed_rate(run: &Run) -> bool {
    run.listed.manifest.spec.workload.pacing != Pacing::Closed
}
