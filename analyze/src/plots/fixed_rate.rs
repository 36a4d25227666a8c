//! Draws the default plot of runs at a fixed rate: for each label, latency above throughput and failed requests.
//!
//! At a fixed rate, throughput alone stays flat until the cluster falls behind, however slow its responses get.

use findings::flow::Backlog;

use super::axis::{Axis, extent, linear_ticks, log_ms, log_ticks};
use super::canvas::{Anchor, BLUE, Canvas, Font, GREEN, INK, LineStyle, Stroke, VERMILLION, text_width, wrapped};
use super::heading::{Heading, Swatch};
use super::panels::{Labelled, NOTE, Panel, join_notes};
use super::sections::{PanelTitle, Sections, Shape, left_of};
use super::throughput::step;
use super::{Figure, Picture};
use super::{PlottedRun, by_experiment, counted, failure_counts, grouped, shared, split};
use crate::Result;
use crate::numbers::number;
use crate::tables::latency::{self, LatencyRow, Quantiles, SplitLatency};
use crate::tables::throughput::ThroughputRow;

const MEDIAN: LineStyle = (BLUE, Stroke::Solid);
const P99: LineStyle = (VERMILLION, Stroke::Solid);
const THROUGHPUT: LineStyle = (GREEN, Stroke::Solid);
/// The median is thicker than the other lines, for print in grey.
pub(super) const THICK: f64 = 2.4;
pub(super) const THIN: f64 = 1.3;
const FAILED_ALPHA: f64 = 0.3;
/// Share of a label's area that latency takes.
const LATENCY_SHARE: f64 = 0.58;
/// The axis of throughput ends at this multiple of the highest offered rate, so that a burst does not flatten a fall.
pub(super) const RATE_FACTOR_MAX: f64 = 1.6;
const PANEL_GAP: f64 = 18.0;

/// The plotted tables of a run.
#[derive(Debug)]
pub(crate) struct Series {
    pub(crate) latency: Vec<LatencyRow>,
    /// Drawn in place of `latency`, if not all requests fared alike.
    pub(crate) split: Option<SplitLatency>,
    pub(crate) throughput: Vec<ThroughputRow>,
}

impl Series {
    fn drawn_bins(&self) -> impl Iterator<Item = &LatencyRow> {
        self.split.as_ref().map_or(std::slice::from_ref(&self.latency), |split| &split.bins).iter().flatten()
    }
}

type Run = PlottedRun<Series>;

/// Returns the length of the latency bins. At 200 requests a second, a p99 needs half a second.
pub(crate) fn bin_ns(longest_run_ns: i64) -> i64 {
    latency::bin_ns(longest_run_ns, 125).max(500_000_000)
}

/// Draws the runs as SVG, all with the same scales.
pub(crate) fn draw_svg(runs: &[Run], figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let descriptions: Vec<String> = runs.iter().map(PlottedRun::described).collect();
    let description = format!(
        "Plot of response time and throughput over time for {subject}. In the following throughput figures, \
         operations at the very start or end of a fault count only toward the total. {}",
        descriptions.join(" ")
    );
    let has_failures = runs.iter().flat_map(|run| &run.table.latency).any(|bin| bin.not_ok > 0);
    let has_totals = runs.iter().any(|run| run.table.split.is_none());
    let mut heading = Heading::from_runs("Latency and throughput", runs, description, figure)
        .key_if(has_totals, Swatch::Line(P99, THIN), "p99")
        .key_if(has_totals, Swatch::Line(MEDIAN, THICK), "median");
    let names = Vec::from_iter(runs.iter().filter_map(|run| Some(&run.table.split.as_ref()?.names)));
    let shared_names = shared(names.iter().copied());
    if !names.is_empty() {
        let general = ["requests named in the panel".to_owned(), "the others".to_owned()];
        heading = split::add_keys(heading, shared_names.unwrap_or(&general));
    }
    let heading = heading
        .key(Swatch::Line(THROUGHPUT, THIN), "throughput")
        .key_if(has_failures, Swatch::Area(INK, FAILED_ALPHA), "failed or timed out")
        .event_keys(runs)
        .reelection_key(runs);
    let mut groups = by_experiment(runs);
    groups.sort_by(|(_, a), (_, b)| a[0].factors.order_across_sweeps(&b[0].factors));
    let titles: Vec<_> = groups.iter().map(|(_, group)| PanelTitle::new(group)).collect();

    let time_range = figure.time_axis(runs.iter().map(|run| run.end_s).fold(1.0, f64::max))?;
    let latency_range = latency_range(runs);
    let mut latency_ticks = log_ticks(latency_range);
    latency_ticks.retain(|tick| tick.is_decade());
    let rate_range = rate_range(runs);
    let rate_ticks = linear_ticks(rate_range, 3);
    let left = left_of(&latency_ticks).max(left_of(&rate_ticks));
    let layout = Sections::new(&titles, &heading, left, Shape::Stacked(180.0), (time_range, latency_range));

    // A mean over the whole fault would misdescribe a part of the run.
    let has_backlog = runs.iter().any(|run| run.backlog.is_some()) && !figure.range.is_zoomed();
    let is_clipped = runs.iter().flat_map(whole_bins).any(|bin| bin.ops_per_s > rate_range.1);
    // A line of text each for the backlog and the peak.
    let gap = PANEL_GAP + if is_clipped && has_backlog { 11.0 } else { 0.0 };
    let notes = join_notes([
        Some("Throughput counts responses when they arrive. Everything else is plotted when the request was due."),
        is_clipped.then_some("Bursts are clipped."),
        runs.iter()
            .flat_map(|run| run.table.drawn_bins())
            .any(|bin| bin.ok + bin.not_ok == 0)
            .then_some("Gaps: no request was due."),
        has_failures.then_some("Failed requests count as the deadline."),
        has_backlog.then_some("Text: mean throughput and offered rate during the fault, or the run."),
        (groups.len() < runs.len()).then_some("One line per run."),
        figure.zoom_note(),
    ]);
    layout.draw(&heading, ("time (s)", None), &notes, |canvas, index, area, labelled| {
        let (_, group) = &groups[index];
        let divide = area.top() + LATENCY_SHARE * (area.bottom() - area.top());
        let upper = Panel { y: Axis { values: latency_range, pixels: (divide, area.top()) }, ..*area };
        let lower = Panel { y: Axis { values: rate_range, pixels: (area.bottom(), divide + gap) }, ..*area };
        for run in group {
            upper.shade(canvas, &run.windows_s, 1.0)?;
            lower.shade(canvas, &run.windows_s, 1.0)?;
        }
        upper.axes(canvas, &[], &latency_ticks, Labelled { x: false, ..labelled })?;
        lower.axes(canvas, &lower.time_ticks(6), &rate_ticks, labelled)?;
        draw_latency(canvas, &upper, group)?;
        if let Some(split) = group.iter().find_map(|run| run.table.split.as_ref()).filter(|_| shared_names.is_none()) {
            let name = wrapped(&split.names[0], NOTE, upper.right() - upper.left() - 8.0);
            canvas.lines((upper.left() + 4.0, upper.top() + 9.0), NOTE, &name)?;
        }
        draw_rates(canvas, &lower, group)?;
        let mut backlogs: Vec<Backlog> = group.iter().filter_map(|run| run.backlog).collect();
        if backlogs.iter().any(|backlog| backlog.have_waits_grown) {
            backlogs.retain(|backlog| backlog.have_waits_grown);
        }
        if has_backlog && let Some(backlog) = Backlog::mean(backlogs.iter().copied()) {
            let behind = backlogs.len();
            let runs = if behind < group.len() { format!(" in {}", counted(behind, "run")) } else { String::new() };
            let [long, short] = if backlog.have_waits_grown { ["fell behind", "behind"] } else { ["answered"; 2] };
            let long = format!("{long}{runs}: {backlog} a second");
            let fits = text_width(&long, NOTE) <= lower.right() - lower.left();
            let text = if fits { long } else { format!("{short}{runs}: {backlog}/s") };
            canvas.text((lower.left(), divide + PANEL_GAP / 2.0), Anchor::Left, Font { size: 10.0, ..NOTE }, &text)?;
        }
        if labelled.y {
            upper.y_title(canvas, "response time (ms)")?;
            lower.y_title(canvas, "requests/s")?;
        }
        let due = group.iter().map(|run| run.due()).sum();
        Ok(failure_counts(group.len(), due - group.iter().map(|run| run.acknowledged()).sum::<u64>(), due))
    })
}

/// Returns whole decades around all drawn times, as log10 of milliseconds.
fn latency_range(runs: &[Run]) -> (f64, f64) {
    let sides = runs.iter().flat_map(|run| &run.table.split).flat_map(|split| split.bins.iter().flatten());
    let bins = runs.iter().flat_map(|run| &run.table.latency).chain(sides).map(LatencyRow::response_due);
    let (low, high) = extent(bins.flat_map(|bin| [bin.p50_ms, bin.p99_ms]).flatten().map(log_ms)).unwrap_or((0.5, 0.5));
    ((low - 0.05).floor(), (high + 0.05).ceil())
}

fn rate_range(runs: &[Run]) -> (f64, f64) {
    let acknowledged = runs.iter().flat_map(whole_bins).map(|second| second.ops_per_s);
    let failed = runs.iter().flat_map(|run| &run.table.latency).map(failed_per_s);
    let offered = runs.iter().flat_map(|run| &run.table.latency).map(|bin| (bin.ok + bin.not_ok) as f64 / bin.length_s);
    (0.0, (1.25 * acknowledged.chain(failed).fold(1.0, f64::max)).min(RATE_FACTOR_MAX * offered.fold(1.0, f64::max)))
}

fn whole_bins(run: &Run) -> impl Iterator<Item = &ThroughputRow> {
    run.table.throughput.iter().filter(|bin| bin.is_whole)
}

fn failed_per_s(bin: &LatencyRow) -> f64 {
    bin.not_ok as f64 / bin.length_s
}

fn span_s(bin: &LatencyRow) -> (f64, f64) {
    (bin.from_s, bin.from_s + bin.length_s)
}

/// Repeats are drawn over each other, so their lines are translucent.
fn alpha(group: &[&Run]) -> f64 {
    if group.len() > 1 { 0.7 } else { 1.0 }
}

fn draw_latency(canvas: &Canvas<'_>, panel: &Panel, group: &[&Run]) -> Result<()> {
    for run in group {
        if let Some(sides) = &run.table.split {
            split::draw(canvas, panel, sides, alpha(group))?;
        }
        // A bin without a request breaks the lines.
        for bins in
            run.table.latency.split(|bin| bin.response_due().p50_ms.is_none()).filter(|_| run.table.split.is_none())
        {
            panel.line(canvas, &latency_steps(bins, |times| times.p50_ms), MEDIAN, alpha(group), THICK)?;
            panel.line(canvas, &latency_steps(bins, |times| times.p99_ms), P99, alpha(group), THIN)?;
        }
        for &at_s in &run.reelections_s {
            panel.marker(canvas, at_s, GREEN)?;
        }
        for change in &run.leader_changes {
            panel.marker(canvas, change.at_s, INK)?;
        }
    }
    let totals = group.iter().filter(|run| run.table.split.is_none());
    let hints = totals.flat_map(|run| &run.table.latency).filter_map(|bin| {
        let times = bin.response_due();
        Some((span_s(bin), format!("median {} ms, p99 {} ms", number(times.p50_ms?), number(times.p99_ms?))))
    });
    panel.hints(canvas, hints.chain(group.iter().flat_map(|run| &run.table.split).flat_map(split::hints)));
    Ok(())
}

pub(super) fn latency_steps(bins: &[LatencyRow], quantile: fn(&Quantiles) -> Option<f64>) -> Vec<(f64, f64)> {
    let values = bins.iter().filter_map(|bin| Some((span_s(bin), log_ms(quantile(bin.response_due())?))));
    values.flat_map(|((from_s, to_s), value)| [(from_s, value), (to_s, value)]).collect()
}

fn draw_rates(canvas: &Canvas<'_>, panel: &Panel, group: &[&Run]) -> Result<()> {
    /// Even a single failed request must be visible.
    const BAR_HEIGHT_MIN: f64 = 3.0;
    for bin in group.iter().flat_map(|run| &run.table.latency).filter(|bin| bin.not_ok > 0) {
        let (from_s, to_s) = span_s(bin);
        let top = panel.y.at(failed_per_s(bin)).min(panel.bottom() - BAR_HEIGHT_MIN);
        canvas.rectangle((panel.x.at(from_s), top), (panel.x.at(to_s), panel.bottom()), INK, FAILED_ALPHA)?;
    }
    let mut hints = Vec::new();
    for run in group {
        let mut steps = Vec::new();
        for row in whole_bins(run) {
            steps.extend(step(row.span_s(), row.ops_per_s));
            hints.push((row.span_s(), format!("{} acknowledged", grouped(row.ok))));
        }
        panel.line(canvas, &steps, THROUGHPUT, alpha(group), THIN)?;
    }
    panel.hints(canvas, hints);
    let clipped = group.iter().flat_map(|run| whole_bins(run)).filter(|bin| bin.ops_per_s > panel.y.values.1);
    clipped.max_by(|a, b| a.ops_per_s.total_cmp(&b.ops_per_s)).map_or(Ok(()), |peak| label_peak(canvas, panel, peak))
}

/// Writes a clipped rate above its bin.
fn label_peak(canvas: &Canvas<'_>, panel: &Panel, peak: &ThroughputRow) -> Result<()> {
    let text = format!("peak {}", grouped(peak.ops_per_s.round() as u64));
    let reach = text_width(&text, NOTE) / 2.0;
    let x = panel.x.at(peak.from_s + peak.length_s / 2.0).max(panel.left() + reach).min(panel.right() - reach);
    canvas.text((x, panel.top() - 7.0), Anchor::Middle, Font { colour: INK, ..NOTE }, &text)
}
