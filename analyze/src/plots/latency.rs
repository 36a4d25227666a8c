//! Draws latency over time: bands of quantiles for each run, on a logarithmic scale.

mod repeated;
#[cfg(test)]
mod tests;

use super::axis::{extent, log_ms, log_ticks, milliseconds};
use super::canvas::{Anchor, BLUE, Canvas, INK, LineStyle, Stroke, VERMILLION, text_width};
use super::heading::{Heading, Swatch};
use super::panels::{Labelled, MARGIN, NOTE, Panel, join_notes};
use super::scale::Domain;
use super::sections::{PanelTitle, Sections, Shape, left_of};
use super::{Figure, Picture};
use super::{MANY_REPEATS, PlottedRun, by_experiment, compact_count, counted, grouped};
use crate::Result;
use crate::tables::latency::{LatencyRow, Quantiles, RepeatsRow};
use crate::tables::metric::{Metric, Statistic, Time};
use crate::tables::summary::SummaryRow;

const PLOT_HEIGHT: f64 = 400.0;
const Y_TITLE: &str = "response time (ms)";
const X_TITLE: &str = "scheduled time (s)";
/// Service time is drawn where response time exceeds it by this much, in log10: a factor of 1.5.
const APART: f64 = 0.176;

/// With more runs than this, repeats share a panel.
const PANELS_OF_REPEATS: usize = 12;

/// Number of bins that a plot of this many runs has room for.
pub(crate) fn bins(runs: usize) -> usize {
    if runs <= 1 { 240 } else { 100 }
}

type Run = PlottedRun<Vec<LatencyRow>>;

/// Draws a panel for each run as SVG, with the same scales. Of many runs with repeats there is a panel for each label,
/// with the middle run of each bin and the band between the outermost: `across`, for each label, see
/// [`super::combine_repeats`].
///
/// Response time is drawn as bands between quantiles, out to the slowest and the fastest operation of each bin, so that
/// no outlier is lost; service time as lines, where it differs. `summaries` are those of the runs, for the description.
pub(crate) fn draw_svg(
    runs: &[Run],
    summaries: &[Vec<SummaryRow>],
    across: &[Vec<RepeatsRow>],
    figure: &Figure,
) -> Result<Picture> {
    let subject = &figure.subject;
    let bands: Vec<Bands> = runs.iter().map(|run| Bands::new(&run.table, run.deadline_ms)).collect();
    let mut description = format!("Response times for {subject}.");
    for (run, summary) in runs.iter().zip(summaries) {
        description += &format!(" {}{}", run.described(), described(summary));
    }
    let heading = Heading::from_runs("Latency", runs, description, figure);
    let most = by_experiment(runs).iter().map(|(_, group)| group.len()).max().unwrap_or(0);
    if runs.len() > PANELS_OF_REPEATS && most >= MANY_REPEATS {
        return repeated::draw_svg(runs, across, heading);
    }
    let heading = heading
        .key(Swatch::Line((BLUE, Stroke::Solid), 1.8), "p50")
        .key(Swatch::Area(BLUE, 0.55), "p50–p90")
        .key(Swatch::Area(BLUE, 0.35), "p90–p99")
        .key(Swatch::Area(BLUE, 0.16), "min–max")
        .key_if(bands.iter().any(|bands| bands.service_is_apart), Swatch::Line(SERVICE, 1.8), "service time (p50, p99)")
        .key_if(bands.iter().any(|bands| bands.not_ok > 0), Swatch::Symbol("×", INK), "failed")
        .event_keys(runs);
    let y = figure.latency_domain(latency_range(&bands))?;
    let heading = heading.clip_keys(y.range, bands.iter().flat_map(Bands::logs));
    if runs.len() == 1 && !figure.is_narrow() {
        one_panel(&runs[0], &bands[0], y, &heading)
    } else {
        small_multiples(runs, &bands, y, &heading)
    }
}

/// The quantiles in words.
fn described(summary: &[SummaryRow]) -> String {
    let of_row = |row: &SummaryRow| {
        let [p50, p99, max] =
            [Metric::P50, Metric::P99, Metric::Latency(Time::ResponseDue, Statistic::Max)].map(|metric| {
                row.estimate(metric)
                    .map(|time| format!("{}{:.3}", if time.is_lower_bound { "at least " } else { "" }, time.value))
            });
        let (kind, phase) = (&row.kind, row.phase.as_str());
        Some(format!(" {kind} {phase}: response p50 {} ms, p99 {} ms, max {} ms.", p50?, p99?, max?))
    };
    summary.iter().filter_map(of_row).collect()
}

/// One bin: its ends in seconds, and log10 of the quantiles in milliseconds.
struct Bin {
    from_s: f64,
    to_s: f64,
    response: [f64; 5],
    service: [f64; 5],
    /// The slowest acknowledged operation.
    slowest: Option<f64>,
}

impl Bin {
    fn in_words(&self) -> String {
        let [p50, p99, slowest] = [P50, P99, MAX].map(|at| milliseconds(self.response[at]));
        format!("p50 {p50} ms, p99 {p99} ms, slowest {slowest} ms")
    }

    fn middle_s(&self) -> f64 {
        f64::midpoint(self.from_s, self.to_s)
    }
}

/// Service time is broken, so that it stays apart from response time in grey.
const SERVICE: LineStyle = (VERMILLION, Stroke::Dashed);

const MIN: usize = 0;
const P50: usize = 1;
const P90: usize = 2;
const P99: usize = 3;
const MAX: usize = 4;

/// What is drawn of a run. Bins without an operation break the bands.
pub(super) struct Bands {
    pieces: Vec<Vec<Bin>>,
    /// Middle of each bin with operations that were not acknowledged.
    not_ok_s: Vec<f64>,
    not_ok: u64,
    /// log10 of milliseconds.
    deadline: f64,
    /// Whether service time has lines of its own.
    pub(super) service_is_apart: bool,
}

impl Bands {
    pub(super) fn new(rows: &[LatencyRow], deadline_ms: f64) -> Self {
        let logs = |Quantiles { min_ms, p50_ms, p90_ms, p99_ms, max_ms }: Quantiles| {
            Some([min_ms?, p50_ms?, p90_ms?, p99_ms?, max_ms?].map(log_ms))
        };
        let (pieces, not_ok_s, deadline) = (vec![Vec::new()], Vec::new(), log_ms(deadline_ms));
        let mut bands = Self { pieces, not_ok_s, not_ok: 0, deadline, service_is_apart: false };
        for &LatencyRow { from_s, length_s, not_ok, times, .. } in rows {
            if not_ok > 0 {
                bands.not_ok_s.push(from_s + length_s / 2.0);
                bands.not_ok += not_ok;
            }
            match times.map(logs) {
                [acknowledged, service, Some(response)] => {
                    // Failures alone must not set the service time apart.
                    let service = service.zip(acknowledged).map_or(response, |(service, acknowledged)| {
                        std::array::from_fn(|index| {
                            if acknowledged[index] - service[index] > APART { service[index] } else { response[index] }
                        })
                    });
                    let slowest = acknowledged.map(|times| times[MAX]);
                    let bin = Bin { from_s, to_s: from_s + length_s, response, service, slowest };
                    bands.pieces.last_mut().expect("there is always a piece").push(bin);
                }
                _ => bands.pieces.push(Vec::new()),
            }
        }
        bands.pieces.retain(|piece| !piece.is_empty());
        bands.service_is_apart = bands
            .pieces
            .iter()
            .any(|piece| [P50, P99].into_iter().any(|at| service_stretches(piece, at).next().is_some()));
        bands
    }

    fn bins(&self) -> impl Iterator<Item = &Bin> {
        self.pieces.iter().flatten()
    }

    /// Every value at the edge of what is drawn; that of the deadline where there are marks at it.
    pub(super) fn logs(&self) -> impl Iterator<Item = f64> {
        let ends = self.bins().flat_map(|bin| [bin.response[MIN].min(bin.service[P50]), bin.response[MAX]]);
        ends.chain((self.not_ok > 0).then_some(self.deadline))
    }

    /// The position of the slowest response.
    fn slowest(&self) -> Option<(f64, f64)> {
        self.bins().filter_map(|bin| Some((bin.middle_s(), bin.slowest?))).max_by(|a, b| a.1.total_cmp(&b.1))
    }

    pub(super) fn draw(&self, canvas: &Canvas<'_>, panel: &Panel, weight: f64) -> Result<()> {
        for piece in &self.pieces {
            let [min, p50, p90, p99, max] = [MIN, P50, P90, P99, MAX].map(|at| curve(piece, |bin| bin.response[at]));
            for (lower, upper, alpha) in [(&min, &max, 0.16), (&p50, &p99, 0.22), (&p50, &p90, 0.30)] {
                panel.band(canvas, lower, upper, BLUE, alpha)?;
            }
            panel.mark_stretches_outside(canvas, &min, BLUE)?;
            for (values, alpha, width) in [(&max, 0.8, 0.8), (&p99, 0.9, 0.8), (&p50, 1.0, 1.8)] {
                panel.clipped_line(canvas, values, (BLUE, Stroke::Solid), alpha, width * weight)?;
            }
            for (at, width) in [(P99, 0.8), (P50, 1.8)].into_iter().filter(|_| self.service_is_apart) {
                for bins in service_stretches(piece, at) {
                    panel.clipped_line(canvas, &curve(bins, |bin| bin.service[at]), SERVICE, 1.0, width * weight)?;
                }
            }
        }
        if let Some(slowest) = self.slowest().filter(|slowest| panel.shows(slowest.1)) {
            canvas.dot(panel.at(slowest), 2.6 * weight, BLUE)?;
        }
        panel.hints(canvas, self.bins().map(|bin| ((bin.from_s, bin.to_s), bin.in_words())));
        self.draw_failures(canvas, panel, weight)
    }

    fn draw_failures(&self, canvas: &Canvas<'_>, panel: &Panel, weight: f64) -> Result<()> {
        self.not_ok_s.iter().try_for_each(|&at_s| canvas.cross(panel.at((at_s, self.deadline)), 3.4 * weight, INK))
    }
}

/// Returns the stretches in which a quantile of service time differs visibly from response time. A single bin is too
/// narrow for a line.
fn service_stretches(bins: &[Bin], quantile: usize) -> impl Iterator<Item = &[Bin]> {
    bins.split(move |bin| bin.response[quantile] - bin.service[quantile] < APART).filter(|bins| bins.len() > 1)
}

/// A curve through the middles of the bins, out to the ends of the first and the last.
fn curve(bins: &[Bin], of: impl Fn(&Bin) -> f64) -> Vec<(f64, f64)> {
    let first = bins.first().map(|bin| (bin.from_s, of(bin)));
    let last = bins.last().map(|bin| (bin.to_s, of(bin)));
    first.into_iter().chain(bins.iter().map(|bin| (bin.middle_s(), of(bin)))).chain(last).collect()
}

fn latency_range(bands: &[Bands]) -> (f64, f64) {
    let (lowest, highest) = extent(bands.iter().flat_map(Bands::logs)).unwrap_or((0.0, 1.0));
    let room = 0.06 * (highest - lowest).max(0.5);
    (lowest - room / 2.0, highest + room)
}

fn not_acknowledged(runs: &[Run]) -> String {
    match runs.iter().map(|run| run.due() - run.acknowledged()).sum::<u64>() {
        0 => String::new(),
        count => format!(
            " ×: {} failed or timed out; percentiles count failures as the deadline.",
            counted(count as usize, "operation")
        ),
    }
}

fn one_panel(run: &Run, bands: &Bands, y: Domain, heading: &Heading) -> Result<Picture> {
    let x = heading.figure.time_axis(run.end_s.max(1e-3))?;
    let y_ticks = y.ticks(log_ticks);
    let left = left_of(&y_ticks);
    let top = heading.bottom() + if run.has_changes() { 28.0 } else { 16.0 };
    let panel = Panel::new((left, top), (heading.width - left - MARGIN, PLOT_HEIGHT), x, y);
    let note = format!(
        "{} of {} operations acknowledged; {} s bins.{}",
        grouped(run.acknowledged()),
        grouped(run.due()),
        bands.bins().next().map_or(0.0, |bin| ((bin.to_s - bin.from_s) * 1e3).round() / 1e3),
        not_acknowledged(std::slice::from_ref(run)),
    );
    let note = join_notes([Some(note.as_str()), heading.figure.zoom_note()]);
    heading.draw(panel.bottom() + 56.0, &note, |canvas| {
        panel.shade(canvas, &run.windows_s, 1.0)?;
        panel.mark_faults(canvas, &run.faults)?;
        panel.axes(canvas, &panel.time_ticks(10), &y_ticks, Labelled { x: true, y: true })?;
        bands.draw(canvas, &panel, 1.0)?;
        panel.leader_changes(canvas, &run.leader_changes)?;
        if let Some(slowest) = bands.slowest().filter(|slowest| panel.shows(slowest.1)) {
            let (x, y) = panel.at(slowest);
            let text = format!("slowest response: {} ms", milliseconds(slowest.1));
            let is_left = x + text_width(&text, NOTE) + 8.0 > panel.right();
            let (x, anchor) = if is_left { (x - 7.0, Anchor::Right) } else { (x + 7.0, Anchor::Left) };
            canvas.text((x, y - 11.0), anchor, NOTE, &text)?;
        }
        panel.x_title(canvas, X_TITLE)?;
        panel.y_title(canvas, Y_TITLE)
    })
}

fn small_multiples(runs: &[Run], bands: &[Bands], y: Domain, heading: &Heading) -> Result<Picture> {
    let x = heading.figure.time_axis(runs.iter().map(|run| run.end_s).fold(1e-3, f64::max))?;
    let y_ticks = y.ticks(log_ticks);
    let titles: Vec<_> = (0..runs.len()).map(|index| numbered_title(runs, index)).collect();
    let layout = Sections::new(&titles, heading, left_of(&y_ticks), Shape::Flat, (x, y));
    let y_ticks = layout.readable(y_ticks);
    let note = format!("n: acknowledged operations. Dot: slowest response.{}", not_acknowledged(runs));
    let note = join_notes([Some(note.as_str()), heading.figure.zoom_note()]);
    layout.draw(heading, (X_TITLE, Some(Y_TITLE)), &note, |canvas, at, panel, labelled| {
        let run = &runs[at];
        panel.shade(canvas, &run.windows_s, 1.0)?;
        panel.mark_faults(canvas, &run.faults)?;
        panel.axes(canvas, &panel.time_ticks(6), &y_ticks, labelled)?;
        bands[at].draw(canvas, panel, 0.7)?;
        run.leader_changes.iter().try_for_each(|change| panel.marker(canvas, change.at_s, INK))?;
        let count = run.acknowledged();
        Ok([grouped(count), compact_count(count)].map(|count| format!("n = {count}")).into())
    })
}

/// Names a run's panel, with the number of the repeat if its label has several.
fn numbered_title(runs: &[Run], index: usize) -> PanelTitle<'_> {
    let mut title = PanelTitle::new(&[&runs[index]]);
    if runs.iter().filter(|run| run.experiment == runs[index].experiment).count() > 1 {
        let number = runs[..=index].iter().filter(|run| run.experiment == runs[index].experiment).count();
        title.label += &format!(" #{number}");
    }
    title
}
