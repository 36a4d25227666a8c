//! Plots with `--by` or `--where`: a line for each group.

use analyze_measure::grouped::{Grouping, Pool, TableKind};
use analyze_measure::model::select::all;
use analyze_measure::model::{Analysis, Need, Needs};
use analyze_measure::per_run::latency::bin_ns;
use analyze_measure::per_run::time_bins::{Bins, longest_ns};
use analyze_measure::per_run::{ALL_KINDS, NS_PER_S, seconds};
use analyze_read::load::{CapacityRuns, Run, Selection};
use analyze_read::{Error, Message, Messages, OptionName, Result};
use analyze_render::plots::context::annotate_runs;
use analyze_render::plots::grouped::{Chart, GroupedPlot};
use analyze_render::plots::legend::{LineKey, Series};
use analyze_render::plots::{Figure, PlottedRun, shared};
use findings::Quantity;
use polars::prelude::*;

use super::baselines::{has_whole_run_fault, open_missing_baselines};
use super::{Data, Drawn, PlotKind, PlotOptions};
use crate::commands::grouped::{notes, pool_tables, select_runs};

/// Fewer bins than for a whole run, since each group has only a share of the operations.
const BINS: usize = 60;
const PERCENTILES: [Quantity; 4] = [Quantity::MEDIAN, Quantity::P90, Quantity::P99, Quantity::MAX];

pub(super) fn draw(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let requested = &options.grouping;
    let (mut runs, grouping) = select_runs(selection, CapacityRuns::LeaveOut, requested, messages)?;
    runs.runs.sort_by(|a, b| a.factors.reading_order(&b.factors));
    let key = line_key(&grouping, &grouping.with_experiments_apart(&runs));
    let grouping = grouping.with_experiments_apart(&runs);
    let content = Content::new(options, key, &runs, figure)?;
    let selected = runs.len();
    if key.is_some_and(LineKey::is_experiment) || has_whole_run_fault(&runs) {
        let baselines = open_missing_baselines(&runs, requested, messages)?;
        runs.runs.extend(baselines);
    }
    let (selected, baselines) = runs.split_at(selected);

    let mut pools = pool_tables(selected, &grouping, content.table_kind(), messages)?;
    let mut tables = vec![Data::new(content.table_name, concatenate(&pools)?)];
    if !baselines.is_empty() {
        let added = pool_tables(baselines, &grouping.with_label(), content.table_kind(), messages)?;
        tables.push(Data::new("baselines", concatenate(&added)?));
        pools.extend(added);
    }

    let mut needs = Needs::new(&[Need::Settings]);
    needs.parts.extend((content.chart == Chart::Throughput).then_some(Need::Rates));
    let analysis = Analysis::from_runs(&runs, &needs, messages)?;
    let plotted = PlottedRun::all(&analysis, |_| ());
    let plot = content.arrange(pools, baselines, &plotted, &grouping, requested)?;
    let is_empty = plot.tables.iter().all(|rows| rows.height() == 0);
    let explanations = notes(requested, selected, is_empty, grouping.pools_runs());
    if is_empty {
        return Err(Error::nothing(format!("nothing to plot: {}", explanations.join("; "))));
    }
    let figure = Figure { filter: condition_clause(requested), ..figure.clone() };
    let figure = annotate_runs(&figure, &analysis.listed().collect::<Vec<_>>(), messages);
    let picture = figure.fit(|figure| plot.draw_svg(figure))?;
    if matches!(options.kind.unwrap_or_default(), PlotKind::Throughput)
        && analysis.selected().any(|run| run.is_open_loop())
    {
        let note = Message::from("this plot shows only throughput, which hides slow responses at a fixed rate; use ");
        messages.note(note + OptionName::Kind + " latency");
    }
    messages.note_all(explanations);
    Ok(Drawn { picture, run: None, tables })
}

/// Returns what a subtitle must say about the condition and the time window.
pub(super) fn condition_clause(grouping: &Grouping) -> String {
    let condition =
        grouping.condition.as_ref().map(|condition| format!("only operations where {}", condition.as_str()));
    let clauses = condition.into_iter().chain(crate::commands::time_window::describe(grouping.window));
    clauses.map(|clause| clause + "; ").collect()
}

/// Without a key that splits runs, the pools themselves are the lines to compare.
fn line_key(requested: &Grouping, grouping: &Grouping) -> Option<LineKey> {
    if grouping.by.is_empty() || !grouping.operation_keys().is_empty() {
        return None;
    }
    Some(if grouping.has("run") || grouping.has("repeat") {
        LineKey::Other
    } else if requested.has("label") || requested.has("experiment") {
        LineKey::Label
    } else if grouping.has("fault_value") {
        LineKey::Strength
    } else if let [factor] = grouping.factors()[..] {
        LineKey::Factor(factor.name)
    } else {
        LineKey::Other
    })
}

fn concatenate(pools: &[(Pool<'_>, DataFrame)]) -> Result<DataFrame> {
    all(pools.iter().map(|(_, table)| table.clone()).collect())
}

/// What is computed and drawn for each pool.
struct Content {
    chart: Chart,
    key: Option<LineKey>,
    table_name: &'static str,
    bins: Bins,
    metrics: Vec<Quantity>,
}

impl Content {
    fn new(options: &PlotOptions, key: Option<LineKey>, runs: &[Run], figure: &Figure) -> Result<Self> {
        let end_ns = longest_ns(runs.iter()).max(1);
        // Refuses a range beyond the runs before they are read.
        figure.time_axis(seconds(end_ns))?;
        let throughput = Self {
            chart: Chart::Throughput,
            key,
            table_name: "seconds",
            bins: figure.range.throughput_bins(runs),
            metrics: Vec::new(),
        };
        Ok(match options.kind {
            Some(PlotKind::Latency) => {
                // Alone, the median would hide a fault that hurts only some requests.
                let default: &[Quantity] =
                    if key.is_some() { &[Quantity::P99] } else { &[Quantity::MEDIAN, Quantity::P99] };
                // In shorter bins, the lines of many levels jump across each other.
                let bin_min_ns = if key.is_some_and(LineKey::is_experiment) { NS_PER_S } else { 0 };
                let bins = figure.range.latency_bins(bin_ns(end_ns, BINS).max(bin_min_ns), runs);
                Self {
                    chart: Chart::Latency,
                    key,
                    table_name: "bins",
                    bins,
                    metrics: options.choose_metrics(&PERCENTILES, default)?,
                }
            }
            Some(PlotKind::Cdf) => Self { chart: Chart::Cdf(options.cdf_scale()), table_name: "runs", ..throughput },
            _ => throughput,
        })
    }

    fn table_kind(&self) -> TableKind {
        match self.chart {
            Chart::Latency => TableKind::LatencyLine(self.bins),
            Chart::Throughput => TableKind::ThroughputLine(self.bins),
            Chart::Cdf(_) => TableKind::Cdf,
        }
    }

    /// Names the pools, and selects the rows that are drawn.
    fn arrange<'a>(
        &'a self,
        mut pools: Vec<(Pool<'_>, DataFrame)>,
        added: &[Run],
        plotted: &'a [PlottedRun],
        grouping: &Grouping,
        requested: &'a Grouping,
    ) -> Result<GroupedPlot<'a>> {
        let mut plot = GroupedPlot {
            chart: self.chart,
            grouping: requested,
            key: self.key,
            pools: Vec::new(),
            tables: Vec::new(),
            metrics: &self.metrics,
            bin_s: self.bins.length_s(),
        };
        let is_by_experiment = self.key.is_some_and(LineKey::is_experiment);
        if is_by_experiment {
            pools.sort_by(|(a, _), (b, _)| a.runs[0].factors.reading_order(&b.runs[0].factors));
        }
        for (pool, table) in pools {
            let runs: Vec<_> =
                plotted.iter().filter(|plotted| pool.runs.iter().any(|run| run.listed.run == plotted.run)).collect();
            // Runs that could not be read have been reported.
            let Some(first) = runs.first() else { continue };
            let is_added = added.iter().any(|run| run.listed.run == first.run);
            let name = if is_by_experiment || is_added {
                first.experiment.to_string()
            } else {
                name_pool(pool.runs[0], &runs, grouping)
            };
            plot.pools.push(Series { name, runs });
            plot.tables.push(if let Chart::Cdf(_) = self.chart {
                self.drawn_distributions(table, grouping)?
            } else {
                table
            });
        }
        Ok(plot)
    }

    /// Returns the distributions over all operations due, by phase, and of all kinds together unless the kind is a key.
    fn drawn_distributions(&self, table: DataFrame, grouping: &Grouping) -> PolarsResult<DataFrame> {
        let is_total = col("kind").eq(lit(ALL_KINDS));
        let is_kind = if grouping.has("kind") { is_total.not() } else { is_total.clone().or(is_total.any(true).not()) };
        let [before, during, after, all] =
            ["before", "during", "after", "all"].map(|phase| col("phase").eq(lit(phase)));
        let is_part = before.or(during).or(after);
        let is_whole = if self.key.is_some() { all } else { all.and(is_part.clone().any(true).not()) };
        table.lazy().filter(is_kind.and(is_part.or(is_whole))).collect()
    }
}

/// Joins the values of a pool's keys, with their units.
fn name_pool(first: &Run, runs: &[&PlottedRun], grouping: &Grouping) -> String {
    let strength = shared(runs.iter().map(|run| run.strength.as_ref().map(ToString::to_string))).flatten();
    let factors = grouping.pool_factors().into_iter().filter(|factor| grouping.pools_runs() || factor.name == "run");
    let values = factors.map(|factor| match &strength {
        Some(strength) if factor.name == "fault_value" => strength.clone(),
        _ => factor.describe(first),
    });
    let mut values: Vec<String> = values.collect();
    values.dedup();
    values.join(", ")
}
