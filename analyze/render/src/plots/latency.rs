//! Describes the plot of latency over time, with a panel for each run, or for each experiment if there are many repeats.

pub(super) mod graphs;
#[cfg(test)]
mod tests;

use analyze_measure::per_run::latency::LatencyRow;
use analyze_measure::per_run::summary::SummaryRow;
use analyze_read::Result;
use findings::Quantity;

use self::graphs::{DASHED, MEDIAN, SLOWEST};
use super::canvas::BLUE;
use super::heading::{Heading, Swatch};
use super::legend::Pen;
use super::lines::{LinePlot, XAxis};
use super::panels::join_notes;
use super::titles::{Arrangement, PanelName};
use super::{
    Figure, MANY_REPEATS, PANELS_MAX, Picture, PlottedRun, by_experiment, compact_count, counted, counted_runs, counts,
    grouped, split_repeats,
};

/// With more runs than this, repeats share a panel.
const PANELS_OF_REPEATS: usize = 12;

type Run = PlottedRun<Vec<LatencyRow>>;

/// Number of bins that a plot of this many runs has room for.
pub fn bins(runs: usize) -> usize {
    if runs <= 1 { 240 } else { 100 }
}

/// `summaries` are those of the runs, for the description.
pub fn draw_svg(runs: &[Run], summaries: &[Vec<SummaryRow>], figure: &Figure) -> Result<Picture> {
    let mut description = format!("Response times for {}.", figure.subject);
    for (run, summary) in runs.iter().zip(summaries) {
        description += &format!(" {}", run.described());
        description.extend(summary.iter().filter_map(describe_phase));
    }
    let heading = Heading::from_runs("Latency", runs, description, figure).key(MEDIAN.swatch(), "p50");
    let x = XAxis::time("scheduled time", runs, figure)?;
    let has_many_repeats = by_experiment(runs).iter().any(|(_, repeats)| repeats.len() >= MANY_REPEATS);
    if runs.len() > PANELS_MAX || (runs.len() > PANELS_OF_REPEATS && has_many_repeats) {
        draw_experiments(runs, x, heading, figure)
    } else {
        draw_runs(runs, x, heading, figure)
    }
}

fn draw_runs(runs: &[Run], x: XAxis, heading: Heading, figure: &Figure) -> Result<Picture> {
    let heading = heading
        .key(Swatch::Area(BLUE, 0.55), "p50–p90")
        .key(Swatch::Area(BLUE, 0.35), "p90–p99")
        .key(Swatch::Area(BLUE, 0.16), "min–max")
        .key_if(
            runs.iter().any(|run| graphs::has_service_times(&run.table)),
            DASHED.swatch(),
            "service time (p50, p99)",
        )
        .key_if(
            runs.iter().any(|run| run.has_whole_run_fault && !run.baselines.is_empty()),
            Pen::BACKGROUND.swatch(),
            "baseline (p50, p99)",
        );
    let mut graphs: Vec<_> = runs.iter().map(|run| graphs::describe_run(run, &run.table)).collect();
    for (graph, run) in graphs.iter_mut().zip(runs).filter(|(_, run)| run.has_whole_run_fault) {
        graphs::add_baselines(graph, &[run]);
    }
    let (arrangement, note) = if let [run] = runs
        && !figure.is_narrow()
    {
        if let Some(slowest) = graphs::slowest_response(run.completed(&run.table)) {
            graphs[0].name_peak("slowest response", slowest);
        }
        let bin_s = run.table.first().map_or(0.0, |row| (row.bin.length_s * 1e3).round() / 1e3);
        let counts = format!("{} of {} operations acknowledged", grouped(run.acknowledged()), grouped(run.due()));
        (Arrangement::untitled(), format!("{counts}; {bin_s} s bins."))
    } else {
        let names: Vec<_> = (0..runs.len()).map(|index| name_run(runs, index)).collect();
        (Arrangement::by_family(&names, figure), "n: acknowledged operations. Dot: slowest response.".to_owned())
    };
    let failed: u64 = runs.iter().map(Run::failed).sum();
    let failures =
        format!("{} failed or timed out; percentiles count failures as the deadline.", counted(failed, "operation"));
    let notes = join_notes([Some(&note), (failed > 0).then_some(&failures), figure.zoom_note()]);
    LinePlot::new(arrangement, x, graphs, figure)?.draw(heading, &notes)
}

fn draw_experiments(runs: &[Run], x: XAxis, heading: Heading, figure: &Figure) -> Result<Picture> {
    let heading = heading.key(DASHED.swatch(), "p99").key(SLOWEST.swatch(), "max").key_if(
        runs.iter().any(|run| !run.baselines.is_empty()),
        Pen::BACKGROUND.swatch(),
        "baseline",
    );
    let experiments = by_experiment(runs);
    let mut names = Vec::new();
    for (_, runs) in &experiments {
        names.push(PanelName::new(runs, counts(counted_runs(runs), runs.iter().map(|run| run.acknowledged()).sum())));
    }
    let graphs = experiments.iter().map(|(_, runs)| graphs::describe_repeats(runs)).collect();
    let has_bands = experiments.iter().any(|(_, runs)| split_repeats(runs).len() < runs.len());
    let has_gaps = runs.iter().flat_map(|run| &run.table).any(|row| row.ok + row.failed == 0);
    let notes = join_notes([
        has_bands.then_some("Lines with bands: median and range across runs."),
        Some("n: acknowledged operations."),
        runs.iter().any(|run| run.failed() > 0).then_some("Others count as the deadline."),
        has_gaps.then_some("Gaps: a run had no requests."),
        figure.zoom_note(),
    ]);
    LinePlot::new(Arrangement::by_family(&names, figure), x, graphs, figure)?.draw(heading, &notes)
}

fn describe_phase(row: &SummaryRow) -> Option<String> {
    let [p50, p99, max] = [Quantity::MEDIAN, Quantity::P99, Quantity::MAX].map(|metric| {
        let time = row.estimate(metric)?;
        Some(format!("{}{:.3}", if time.is_lower_bound { "at least " } else { "" }, time.value))
    });
    Some(format!(" {} {}: response p50 {} ms, p99 {} ms, max {} ms.", row.kind, row.phase.as_str(), p50?, p99?, max?))
}

/// Names a run's panel, with the number of the repeat if its label has several.
fn name_run(runs: &[Run], index: usize) -> PanelName<'_> {
    let run = &runs[index];
    let counts = [grouped(run.acknowledged()), compact_count(run.acknowledged())];
    let mut name = PanelName::new(&[run], counts.map(|count| format!("n = {count}")).into());
    if runs.iter().filter(|other| other.experiment == run.experiment).count() > 1 {
        let number = runs[..=index].iter().filter(|other| other.experiment == run.experiment).count();
        name.label += &format!(" #{number}");
    }
    name
}
