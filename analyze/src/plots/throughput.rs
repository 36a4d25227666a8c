//! Draws throughput over time: acknowledged operations in each second, with a line for each experiment.

mod by_label;

use super::canvas::{GREY, SERIES};
use super::heading::{Heading, Swatch};
use super::lines::legend::{Legend, LineKey, Pen, Series};
use super::lines::{Bin, Chart, Facet, Line, LinePlot, Row, Trace};
use super::panels::join_notes;
use super::{DAGGER_NOTE, Figure, Picture, PlottedRun, by_experiment, counted_repeats, grouped, is_pooled, steady};
use crate::Result;
use crate::tables::repeats::{AlignedBin, align};
use crate::tables::throughput::ThroughputRow;

/// The most levels that share a panel.
const LEVELS_MAX: usize = 12;
/// The ranges of more lines would merge into a haze.
const BANDS_MAX: usize = 4;

type Run = PlottedRun<Vec<ThroughputRow>>;

/// Draws the experiments in one panel, or each in a separate one if their lines could not be told apart.
pub(crate) fn draw_svg(runs: &[Run], figure: &Figure) -> Result<Picture> {
    let words: Vec<String> = runs.iter().map(PlottedRun::described).collect();
    let description = format!("Acknowledged operations per second for {}. {}", figure.subject, words.join(" "));
    let series: Vec<_> =
        by_experiment(runs).into_iter().map(|(name, runs)| Series { name: name.to_string(), runs }).collect();
    let legend = Legend::new(&series, LineKey::Label, figure);
    let on_one_scale = if legend.curves == 1 && legend.levels <= LEVELS_MAX { legend.levels } else { 0 };
    if series.len() - on_one_scale > SERIES.len() {
        return by_label::draw_svg(runs, Heading::from_runs("Throughput", runs, description, figure));
    }
    let mut lines: Vec<Line> =
        legend.entries.iter().map(|entry| line(&entry.name, entry.pen, &series[entry.index].runs)).collect();

    let has_bands = lines.len() <= BANDS_MAX;
    if !has_bands {
        lines.iter_mut().for_each(|line| line.range = Default::default());
    }
    let (pooled, others): (Vec<_>, Vec<_>) = series.iter().partition(|line| is_pooled(&line.runs));
    let repeats: Vec<usize> = pooled.iter().map(|line| steady(&line.runs).count()).collect();
    let has_runs_apart = lines.iter().flat_map(|line| &line.traces).any(|trace| matches!(trace, Trace::Apart(_)));
    let notes = join_notes([
        (!pooled.is_empty()).then_some(&format!(
            "Lines{}: median of {}.",
            if has_bands { " in bands" } else { "" },
            counted_repeats(&repeats)
        )),
        others.iter().any(|line| line.runs.len() > 1).then_some(if pooled.is_empty() {
            "One line per run."
        } else {
            "Other lines: single runs."
        }),
        has_runs_apart.then_some(DAGGER_NOTE),
        (series.len() < runs.len() && lines.iter().any(|line| !line.failures.is_empty()))
            .then_some("Bars: the worst run."),
        describe_failures(runs.iter(), figure).as_deref(),
    ]);
    let band_colour = if let [line] = &lines[..] { line.pen.colour } else { GREY };
    let heading = legend.add_keys(Heading::from_runs("Throughput", runs, description, &figure.compact())).key_if(
        has_bands && !pooled.is_empty(),
        Swatch::Area(band_colour, 0.3),
        "range of runs",
    );
    let rows = vec![Row { facets: vec![Facet { title: String::new(), lines }], ..Row::default() }];
    LinePlot { chart: Chart::Throughput, y_title: Chart::Throughput.y_title().to_owned(), rows }.draw(heading, &notes)
}

/// Counts the failures, including those that are in no bin because they timed out after their run.
pub(super) fn describe_failures<'a, T: 'a>(
    runs: impl Iterator<Item = &'a PlottedRun<T>> + Clone,
    figure: &Figure,
) -> Option<String> {
    let due: u64 = runs.clone().map(PlottedRun::due).sum();
    let failed = due - runs.map(PlottedRun::acknowledged).sum::<u64>();
    let scope = if figure.range.is_zoomed() { " in the whole runs" } else { "" };
    (failed > 0).then(|| format!("{} of {} requests failed{scope}.", grouped(failed), grouped(due)))
}

/// Returns the median and the range of many repeats, and otherwise each run.
fn line(name: &str, pen: Pen, runs: &[&Run]) -> Line {
    let mut line = Line::new(name, pen, runs);
    let rows = runs.iter().flat_map(|run| &run.table);
    if is_pooled(runs) {
        line = line.with_repeats(align_rates(steady(runs).flat_map(|run| &run.table)));
    }
    for run in runs.iter().filter(|run| !is_pooled(runs) || run.has_changes()) {
        // A last bin that the workload did not fill would look like a drop.
        let whole = run.table.iter().filter(|row| row.is_whole);
        let bins = whole.map(|row| Bin { span_s: row.span_s(), value: row.ops_per_s }).collect();
        line.traces.push(if run.has_changes() && runs.len() > 1 { Trace::Apart(bins) } else { Trace::OverTime(bins) });
    }
    line.failures = rows
        .filter_map(|row| Some(Bin { span_s: row.span_s(), value: row.not_ok_share? }))
        .filter(|bin| bin.value > 0.0)
        .collect();
    // Each bin shows its worst run.
    line.failures.sort_by(|a, b| a.span_s.0.total_cmp(&b.span_s.0).then(b.value.total_cmp(&a.value)));
    line.failures.dedup_by_key(|bin| bin.span_s);
    line
}

/// Lines up the throughput of repeats.
pub(super) fn align_rates<'a>(rows: impl Iterator<Item = &'a ThroughputRow>) -> Vec<AlignedBin> {
    align(rows.filter(|row| row.is_whole).map(|row| (row.span_s(), Some(row.ops_per_s))))
}

/// The start and the end of a bin, at its rate.
pub(super) fn step((from_s, to_s): (f64, f64), rate: f64) -> [(f64, f64); 2] {
    [(from_s, rate), (to_s, rate)]
}
