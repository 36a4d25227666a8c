//! The plot of throughput over time, and the default plot, which adds latency to it.

use std::collections::HashMap;
use std::sync::Arc;

use analyze_measure::model::select::all;
use analyze_measure::model::{Analysis, Need, Needs, Pooling, RunAnalysis, ids};
use analyze_measure::per_run::latency::LatencyRow;
use analyze_measure::per_run::split::{SideSeries, SplitSeries, Splitter};
use analyze_measure::per_run::throughput;
use analyze_measure::per_run::time_bins::TimeRange;
use analyze_measure::table_row::TableRow;
use analyze_read::load::{Run, Selection};
use analyze_read::{Messages, OptionName, Result, load};
use analyze_render::plots;
use analyze_render::plots::over_time::Series;
use analyze_render::plots::{Figure, PlottedRun, Plotter};
use analyze_tables::conclusions::overview;
use analyze_tables::text::workload::describe_clients;
use findings::text::enumerate;
use findings::{Level, Quantity};
use polars::prelude::{Column, DataFrame, PolarsResult};
use run_folder::interference::Interference;
use run_folder::phases::Phase;
use run_folder::spec::Pacing;

use super::baselines::has_whole_run_fault;
use super::kinds::draw_distributions;
use super::size::select_panels;
use super::{Data, Drawn, PlotOptions, find_run};

#[derive(Clone, Copy)]
enum View {
    Throughput,
    LatencyAndThroughput,
    Distributions,
}

impl View {
    fn choose(options: &PlotOptions, runs: &[Run], messages: &mut Messages) -> Result<Self> {
        if options.kind.is_some() {
            return Ok(Self::Throughput);
        }
        // In a closed loop, bare limits apply to throughput, which reflects latency there.
        if options.find_bare_limit().is_some()
            && runs.iter().all(|run| run.listed.manifest.spec.workload.pacing == Pacing::Closed)
        {
            return Ok(Self::Throughput);
        }
        options.require_units(OptionName::Kind + " throughput or latency, or with a unit, as in 100ms or 500/s")?;
        let untimed = runs.iter().filter(|run| !run.listed.manifest.knows("operations.end_ns"));
        let untimed: Vec<&str> = untimed.map(|run| run.listed.run.as_str()).collect();
        if untimed.is_empty() || options.range().is_zoomed() {
            return Ok(Self::LatencyAndThroughput);
        }
        messages.note(format!(
            "this plot shows distributions, because there are no timestamps in {}",
            enumerate(&untimed, 2)
        ));
        Ok(Self::Distributions)
    }

    fn needs(self) -> &'static [Need] {
        use Need::{Cdf, LatencyLine, Recording, References, Settings, ThroughputLine};
        match self {
            Self::Throughput => &[Settings, ThroughputLine],
            Self::LatencyAndThroughput => &[LatencyLine, ThroughputLine, References, Recording],
            Self::Distributions => &[References, Cdf],
        }
    }
}

pub(super) fn draw(
    selection: &Selection,
    options: &PlotOptions,
    figure: &Figure,
    messages: &mut Messages,
) -> Result<Drawn> {
    let opened = select_panels(selection, options, messages)?;
    let view = View::choose(options, &opened, messages)?;
    let mut needs = Needs { range: figure.range, ..Needs::new(&[Need::Rates, Need::Throughput]) };
    needs.parts.extend(view.needs());
    needs.parts.extend(has_whole_run_fault(&opened).then_some(Need::References));
    let analysis = Analysis::from_runs(&opened, &needs, messages)?;
    let mut drawn = match view {
        View::Throughput => draw_throughput(&analysis, figure, messages),
        View::LatencyAndThroughput => draw_default(&analysis, &opened, figure, messages),
        View::Distributions => draw_distributions(&analysis, options.cdf_scale(), figure, messages),
    }?;
    // Programs get these first, whatever is drawn.
    drawn.tables.splice(0..0, tables_by_second(&analysis, figure.range)?);
    Ok(drawn)
}

fn tables_by_second(analysis: &Analysis, range: TimeRange) -> Result<[Data; 2]> {
    let runs = PlottedRun::all(analysis, |results| results.throughput.to_vec());
    let mut labels = throughput::RepeatsRow::frame(&plots::combine_repeats(&runs, throughput::across).concat())?;
    if range.is_zoomed() {
        labels.rename("second", "from_s".into())?;
    }
    let seconds: Vec<_> = runs.into_iter().flat_map(|run| run.table).collect();
    Ok([Data::new("seconds", throughput::ThroughputRow::frame(&seconds)?), Data::new("labels", labels)])
}

fn drawn_throughput(analysis: &Analysis) -> Result<Data> {
    let bins: Vec<_> = analysis.selected().flat_map(|run| run.results.throughput_line.to_vec()).collect();
    Ok(Data::new("throughput", throughput::ThroughputRow::frame(&bins)?))
}

fn draw_throughput(analysis: &Analysis, figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let runs = PlottedRun::all_with_baselines(analysis, |run| run.results.throughput_line.to_vec());
    let picture = Plotter::new(analysis, figure, messages).throughput(&runs)?;
    let mut tables = vec![drawn_throughput(analysis)?];
    let baselines: Vec<_> = plots::added_baselines(&runs).iter().flat_map(|run| run.table.clone()).collect();
    if !baselines.is_empty() {
        tables.push(Data::new("baselines", throughput::ThroughputRow::frame(&baselines)?));
    }
    Ok(Drawn { picture, run: None, tables })
}

fn draw_default(analysis: &Analysis, opened: &[Run], figure: &Figure, messages: &mut Messages) -> Result<Drawn> {
    let runs = read_series(analysis, opened, figure.range)?;
    let bins: Vec<LatencyRow> = runs.iter().flat_map(|run| run.table.latency.clone()).collect();
    let mut tables = vec![Data::new("latency", LatencyRow::frame(&bins)?)];
    let sides: Vec<_> = runs.iter().flat_map(|run| &run.table.split).flat_map(|split| &split.sides).collect();
    if !sides.is_empty() {
        tables.push(Data::new("split", split_frame(&sides, |side| LatencyRow::frame(&side.latency))?));
    }
    tables.push(drawn_throughput(analysis)?);
    let baselines = plots::added_baselines(&runs);
    if !baselines.is_empty() {
        let rates: Vec<_> = baselines.iter().flat_map(|run| run.table.throughput.clone()).collect();
        let times: Vec<_> = baselines.iter().flat_map(|run| run.table.latency.clone()).collect();
        tables.push(Data::new("baselines", throughput::ThroughputRow::frame(&rates)?));
        tables.push(Data::new("baseline_latency", LatencyRow::frame(&times)?));
    }
    if sides.iter().any(|side| !side.throughput.is_empty()) {
        let rates = split_frame(&sides, |side| throughput::ThroughputRow::frame(&side.throughput))?;
        tables.push(Data::new("split_throughput", rates));
    }
    Ok(Drawn { picture: Plotter::new(analysis, figure, messages).over_time(&runs)?, run: None, tables })
}

/// Returns what the default plot draws of each selected run.
pub(in crate::commands) fn read_series(
    analysis: &Analysis,
    opened: &[Run],
    range: TimeRange,
) -> Result<Vec<PlottedRun<Series>>> {
    let splits = read_splits(analysis, opened, range)?;
    let levels: Vec<_> = overview::experiments(analysis)
        .into_iter()
        .map(|(experiment, first)| {
            let [p99, failed_share, achieved_rate] = [Quantity::P99, Quantity::FAILED, Quantity::ACHIEVED_RATE]
                .map(|quantity| experiment.level(Phase::During, quantity).map(Arc::new));
            let other_harms = experiment.harms_to_other_clients().collect();
            (first, Levels { p99, failed_share, achieved_rate, other_harms })
        })
        .collect();
    Ok(PlottedRun::all_with_baselines(analysis, |run| {
        let Levels { p99, failed_share, achieved_rate, other_harms } = find_levels(&levels, run);
        Series {
            latency: run.results.latency_line.to_vec(),
            split: splits.get(run.name()).cloned(),
            throughput: run.results.throughput_line.to_vec(),
            clients: describe_clients(&run.listed.manifest),
            p99,
            failed_share,
            achieved_rate,
            other_harms,
            is_disturbed: run.listed.manifest.interference.as_ref().is_some_and(Interference::is_disturbed),
        }
    }))
}

/// Repeats share them, because each has an observation for every repeat.
#[derive(Clone, Default)]
struct Levels {
    p99: Option<Arc<Level>>,
    failed_share: Option<Arc<Level>>,
    achieved_rate: Option<Arc<Level>>,
    other_harms: Arc<[(Quantity, Level)]>,
}

/// Returns the overview's values in the row of this run, given the first run of each row.
fn find_levels(rows: &[(&RunAnalysis, Levels)], run: &RunAnalysis) -> Levels {
    let row = rows
        .iter()
        .find(|(first, _)| first.experiment == run.experiment && first.has_leader_change() == run.has_leader_change());
    row.map(|(_, levels)| levels.clone()).unwrap_or_default()
}

/// Reads the operations again, because a split is known only once all repeats are loaded.
fn read_splits<'a>(analysis: &'a Analysis, opened: &[Run], range: TimeRange) -> Result<HashMap<&'a str, SplitSeries>> {
    let latency_bins = range.latency_line_bins(opened);
    let throughput_bins = range.throughput_line_bins(opened);
    let mut splits = HashMap::new();
    for runs in analysis.repeats(Pooling::Repeats) {
        let split = analysis.study().find_split(&ids(&runs));
        let repeats: Vec<_> = runs.iter().enumerate().collect();
        let series = load::each(&repeats, |&(repeat, run)| {
            let splitter = match &split {
                Some(split) => Some(Splitter::from_split(split, repeat, run.has_leader_change())),
                None if run.factors.has_real_fault => {
                    Splitter::from_pinned_targets(&run.listed, run.has_leader_change())
                }
                None => None,
            };
            splitter.map(|splitter| splitter.read(find_run(opened, run), latency_bins, throughput_bins)).transpose()
        });
        for (run, series) in runs.iter().zip(series) {
            splits.extend(series?.map(|series| (run.name(), series)));
        }
    }
    Ok(splits)
}

/// Returns the bins of all sides, with their names in the column `requests`.
fn split_frame(sides: &[&SideSeries], bins: fn(&SideSeries) -> PolarsResult<DataFrame>) -> Result<DataFrame> {
    let frames = sides.iter().map(|side| {
        let mut frame = bins(side)?;
        frame.insert_column(2, Column::new("requests".into(), vec![side.name.as_str(); frame.height()]))?;
        Ok(frame)
    });
    all(frames.collect::<Result<_>>()?)
}
