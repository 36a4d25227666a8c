//! Draws latency over time: bands of quantiles for each run, on a logarithmic scale.

mod repeated;
#[cfg(test)]
mod tests;

use plotters::style::RGBColor;

use super::axis::{extent, linear_ticks, log_ms, log_ticks, milliseconds, spread};
use super::canvas::{Anchor, BLUE, Canvas, Font, GREY, INK, LineStyle, Stroke, VERMILLION, text_width};
use super::panels::{Heading, LABEL, Labelled, MARGIN, NOTE, Panel, SUBTITLE, TICK, WIDTH};
use super::sections::{Sections, Shape, left_of};
use super::{MANY_REPEATS, PlottedRun, by_label, compact_count, counted, grouped};
use crate::Result;
use crate::load::Factors;
use crate::tables::latency::{LatencyRow, Quantiles, RepeatsRow};
use crate::tables::summary::SummaryRow;

const PLOT_HEIGHT: f64 = 400.0;
const Y_TITLE: &str = "latency (ms, logarithmic)";
const X_TITLE: &str = "time at which operations were due, after the start of the measurement (s)";
/// Service time is drawn apart where its p50 or p99 lies this much below that of response time, in log10: 10 %.
const APART: f64 = 0.0414;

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
    subject: &str,
) -> Result<String> {
    let bands: Vec<Bands> = runs.iter().map(|run| Bands::new(&run.table, run.deadline_ms)).collect();
    let mut description = format!("Response time over time of {subject}.");
    for (run, summary) in runs.iter().zip(summaries) {
        description += &format!(" {}{}", run.described(), described(summary));
    }
    let heading = Heading::of_runs("Latency", runs, subject, description);
    let most = by_label(runs).iter().map(|(_, group)| group.len()).max().unwrap_or(0);
    if runs.len() > PANELS_OF_REPEATS && most >= MANY_REPEATS {
        let heading = heading.line("shown: response time, from when an operation was due");
        return repeated::draw_svg(runs, across, &heading);
    }
    let heading = heading.line(match bands.iter().any(|bands| bands.service_is_apart) {
        true => "bands: response time, from when an operation was due; lines: service time, from when it was sent",
        false => {
            "shown: response time, from when an operation was due; service time, from when it was sent, is less than 10 % away"
        }
    });
    if runs.len() == 1 { one_panel(&runs[0], &bands[0], &heading) } else { small_multiples(runs, &bands, &heading) }
}

/// The quantiles in words.
fn described(summary: &[SummaryRow]) -> String {
    let of_row = |row: &SummaryRow| {
        let response = row.response();
        let (p50, p99, max) = (response.p50_ms?, response.p99_ms?, response.max_ms?);
        let (kind, phase) = (&row.kind, row.phase.as_str());
        Some(format!(" {kind} {phase}: response p50 {p50:.3} ms, p99 {p99:.3} ms, max {max:.3} ms."))
    };
    summary.iter().filter_map(of_row).collect()
}

/// One bin: its ends in seconds, and log10 of the quantiles in milliseconds.
struct Bin {
    from_s: f64,
    to_s: f64,
    response: [f64; 5],
    service: [f64; 5],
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

/// What is drawn of a run. Bins without an acknowledged operation break the bands.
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
                [Some(response), Some(service)] => {
                    bands.service_is_apart |= [P50, P99].into_iter().any(|at| response[at] - service[at] > APART);
                    let bin = Bin { from_s, to_s: from_s + length_s, response, service };
                    bands.pieces.last_mut().expect("there is always a piece").push(bin);
                }
                _ => bands.pieces.push(Vec::new()),
            }
        }
        bands.pieces.retain(|piece| !piece.is_empty());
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

    /// The bin that holds the slowest operation of all.
    fn slowest(&self) -> Option<&Bin> {
        self.bins().max_by(|a, b| a.response[MAX].total_cmp(&b.response[MAX]))
    }

    pub(super) fn draw(&self, canvas: &Canvas<'_>, panel: &Panel, weight: f64) -> Result<()> {
        for piece in &self.pieces {
            let [min, p50, p90, p99, max] = [MIN, P50, P90, P99, MAX].map(|at| curve(piece, |bin| bin.response[at]));
            for (lower, upper, alpha) in [(&min, &max, 0.16), (&p50, &p99, 0.22), (&p50, &p90, 0.30)] {
                panel.band(canvas, lower, upper, BLUE, alpha)?;
            }
            for (values, alpha, width) in [(&max, 0.8, 0.8), (&p99, 0.9, 0.8), (&p50, 1.0, 1.8)] {
                panel.line(canvas, values, (BLUE, Stroke::Solid), alpha, width * weight)?;
            }
            for (at, width) in [(P99, 0.8), (P50, 1.8)].into_iter().filter(|_| self.service_is_apart) {
                panel.line(canvas, &curve(piece, |bin| bin.service[at]), SERVICE, 1.0, width * weight)?;
            }
        }
        if let Some(bin) = self.slowest() {
            canvas.dot(panel.at((bin.middle_s(), bin.response[MAX])), 2.6 * weight, BLUE)?;
        }
        panel.hints(canvas, self.bins().map(|bin| ((bin.from_s, bin.to_s), bin.in_words())));
        self.not_ok_s.iter().try_for_each(|&at_s| canvas.cross(panel.at((at_s, self.deadline)), 3.4 * weight, INK))
    }

    /// The names of the lines, with their colours and ends.
    fn captions(&self) -> Vec<(&'static str, RGBColor, (f64, f64))> {
        let Some(last) = self.bins().last() else { return Vec::new() };
        let response = [("slowest", MAX), ("p99", P99), ("p90", P90), ("p50", P50), ("fastest", MIN)];
        let response = response.map(|(text, at)| (text, BLUE, (last.to_s, last.response[at])));
        let service = [("service p99", P99), ("service p50", P50)];
        let service = service.map(|(text, at)| (text, VERMILLION, (last.to_s, last.service[at])));
        response.into_iter().chain(service.into_iter().filter(|_| self.service_is_apart)).collect()
    }
}

/// A curve through the middles of the bins, out to the ends of the first and the last.
fn curve(bins: &[Bin], of: impl Fn(&Bin) -> f64) -> Vec<(f64, f64)> {
    let first = bins.first().map(|bin| (bin.from_s, of(bin)));
    let last = bins.last().map(|bin| (bin.to_s, of(bin)));
    first.into_iter().chain(bins.iter().map(|bin| (bin.middle_s(), of(bin)))).chain(last).collect()
}

fn ranges(end_s: impl Iterator<Item = f64>, bands: &[Bands]) -> ((f64, f64), (f64, f64)) {
    let (lowest, highest) = extent(bands.iter().flat_map(Bands::logs)).unwrap_or((0.0, 1.0));
    let room = 0.06 * (highest - lowest).max(0.5);
    ((0.0, end_s.fold(1e-3, f64::max)), (lowest - room / 2.0, highest + room))
}

fn not_acknowledged(bands: &[Bands]) -> String {
    match bands.iter().map(|bands| bands.not_ok).sum::<u64>() {
        0 => String::new(),
        count => format!(" ×, at the deadline: {} not acknowledged.", counted(count as usize, "operation")),
    }
}

fn one_panel(run: &Run, bands: &Bands, heading: &Heading) -> Result<String> {
    const CAPTION_HEIGHT: f64 = 18.0;
    const NAME_GAP: f64 = 26.0;
    let bands_of_all = std::slice::from_ref(bands);
    let (x, y) = ranges(std::iter::once(run.end_s), bands_of_all);
    let y_ticks = log_ticks(y);
    let captions = bands.captions();
    let caption_width = captions.iter().map(|(text, ..)| text_width(text, LABEL)).fold(60.0, f64::max);
    let left = left_of(&y_ticks);
    let top = heading.bottom() + if run.has_changes() { 50.0 } else { 34.0 };
    let panel = Panel::new((left, top), (WIDTH - left - caption_width - NAME_GAP - MARGIN, PLOT_HEIGHT), x, y);
    let note = format!(
        "n = {} acknowledged of {} due. Each bin of {} s shows its fastest and slowest operation.{}",
        grouped(run.acknowledged()),
        grouped(run.due()),
        bands.bins().next().map_or(0.0, |bin| ((bin.to_s - bin.from_s) * 1e3).round() / 1e3),
        not_acknowledged(bands_of_all),
    );
    let height = panel.bottom() + 84.0;
    heading.draw(height, "", |canvas| {
        canvas.text((MARGIN, heading.bottom() + 14.0), Anchor::Left, TICK, Y_TITLE)?;
        if let Some(window) = run.window_s {
            panel.shade(canvas, window, 1.0)?;
            let middle = f64::midpoint(panel.x.at(window.0), panel.x.at(window.1));
            canvas.text((middle, panel.bottom() - 10.0), Anchor::Middle, NOTE, "fault on")?;
        }
        panel.axes(canvas, &linear_ticks(x, 10), &y_ticks, Labelled { x: true, y: true })?;
        bands.draw(canvas, &panel, 1.0)?;
        panel.leader_changes(canvas, &run.leader_changes)?;
        let wanted: Vec<f64> = captions.iter().map(|(.., end)| panel.at(*end).1).collect();
        let placed = spread(&wanted, CAPTION_HEIGHT, (panel.top() + 9.0, panel.bottom() - 9.0));
        for (&(text, colour, end), y) in captions.iter().zip(placed) {
            let (from, x) = (panel.at(end), panel.right() + NAME_GAP);
            canvas.line(&[from, (panel.right() + 6.0, from.1), (x - 5.0, y)], colour, 0.6, 0.8)?;
            canvas.text((x, y), Anchor::Left, Font { colour, ..LABEL }, text)?;
        }
        if let Some(slowest) = bands.slowest() {
            let (x, y) = panel.at((slowest.middle_s(), slowest.response[MAX]));
            let text = format!("slowest: {} ms", milliseconds(slowest.response[MAX]));
            let is_left = x + text_width(&text, NOTE) + 8.0 > panel.right();
            let (x, anchor) = if is_left { (x - 7.0, Anchor::Right) } else { (x + 7.0, Anchor::Left) };
            canvas.text((x, y - 11.0), anchor, NOTE, &text)?;
        }
        let middle = f64::midpoint(panel.left(), panel.right());
        canvas.text((middle, panel.bottom() + 38.0), Anchor::Middle, SUBTITLE, X_TITLE)?;
        canvas.text((MARGIN, height - 16.0), Anchor::Left, NOTE, &note)
    })
}

fn small_multiples(runs: &[Run], bands: &[Bands], heading: &Heading) -> Result<String> {
    let (x, y) = ranges(runs.iter().map(|run| run.end_s), bands);
    let y_ticks = log_ticks(y);
    let items: Vec<&Factors> = runs.iter().map(|run| &run.factors).collect();
    let left_top = (left_of(&y_ticks), heading.bottom() + 74.0);
    let layout = Sections::new(&items, left_top, Shape::Flat, (x, y)).with_numbers(&items);
    let y_ticks = layout.readable(y_ticks);
    let note = format!(
        "n: acknowledged operations. Dot: the slowest. Shaded: fault in force, measured edges. #: repeats in order of time.{}{}",
        not_acknowledged(bands),
        if runs.iter().any(PlottedRun::has_changes) { " ▼ leader changed." } else { "" }
    );
    let has_service = bands.iter().any(|bands| bands.service_is_apart);
    let key = |canvas: &Canvas<'_>, at| key(canvas, at, has_service);
    layout.draw(heading, (X_TITLE, Y_TITLE), &note, key, |canvas, at, panel, labelled| {
        let run = &runs[at];
        if let Some(window) = run.window_s {
            panel.shade(canvas, window, 1.0)?;
        }
        panel.axes(canvas, &linear_ticks(x, 4), &y_ticks, labelled)?;
        bands[at].draw(canvas, panel, 0.7)?;
        run.leader_changes.iter().try_for_each(|change| panel.marker(canvas, change.at_s, INK))?;
        let count = run.acknowledged();
        Ok([grouped(count), compact_count(count)].map(|count| format!("n = {count}")).into())
    })
}

/// What the bands and lines mean, in one line.
fn key(canvas: &Canvas<'_>, (mut x, y): (f64, f64), has_service: bool) -> Result<()> {
    let font = Font::new(12.0, GREY);
    for (text, alpha) in [("fastest to slowest", 0.16), ("p50 to p99", 0.35), ("p50 to p90", 0.55)] {
        canvas.rectangle((x, y - 6.0), (x + 22.0, y + 6.0), BLUE, alpha)?;
        x = canvas.text_until((x + 28.0, y), font, text)? + 16.0;
    }
    let lines = [("p50", (BLUE, Stroke::Solid), 1.8), ("service p50", SERVICE, 1.8), ("service p99", SERVICE, 0.8)];
    for (text, style, width) in lines.into_iter().take(if has_service { 3 } else { 1 }) {
        canvas.stroke(&[(x, y), (x + 22.0, y)], style, 1.0, width)?;
        x = canvas.text_until((x + 28.0, y), font, text)? + 16.0;
    }
    Ok(())
}
