//! Draws severity: the remaining performance at each value of a fault, with the danger zone below.
//!
//! Crossings are interpolated linearly in the strength, so on a logarithmic x axis they lie slightly off the straight lines.

mod curves;
mod panel;
mod strengths;

use analyze_read::Result;
use analyze_tables::effects::delta::DeltaRow;
use analyze_tables::effects::severity::SeverityRow;
use analyze_tables::effects::severity::crossings::CrossingRow;
use curves::{Line, Plotted, panels};
use findings::Quantity;
use panel::{NAMES, NOISE_ALPHA, STRIP, Y_LABELS};
use run_folder::units::Unit;
use strengths::StrengthAxis;

use super::axis::ratio_range;
use super::canvas::{GREY, INK, Stroke};
use super::heading::{Heading, Swatch};
use super::marks::Mark;
use super::panels::MARGIN;
use super::scale::Domain;
use super::{AxisScale, Figure, Picture, counted, distinct, shared};

const WIDTH: f64 = 1080.0;

const CAPTION: &str = "Geometric means with 95 % confidence intervals. Danger zone: fault strengths between the \
                       two performance loss thresholds. Arrows: out of range.";

/// Draws [`analyze_tables::effects::severity::rows`] and [`analyze_tables::effects::severity::crossings::rows`] as SVG; the ratios of
/// single runs, from [`analyze_tables::effects::delta::rows`], stand behind as faint dots. Of several kinds of operation only
/// their total is drawn.
///
/// # Errors
/// [`analyze_read::Error`] when plotters fails.
pub fn draw_svg(
    severity: &[SeverityRow],
    crossings: &[CrossingRow],
    runs: &[DeltaRow],
    figure: &Figure,
) -> Result<Picture> {
    let subject = &figure.subject;
    let panels = panels(severity, crossings, runs);
    let curves = || panels.iter().flat_map(|panel| &panel.curves);
    let metrics = distinct(panels.iter().map(|panel| panel.of.metric));
    let kinds = distinct(panels.iter().map(|panel| panel.of.fault_kind));
    let columns = metrics.len().clamp(1, figure.columns_max);
    let words: Vec<String> = curves().map(Line::described).collect();
    let description = format!("Ratios by fault severity for {subject}. {}", words.join(" "));
    let title = "Performance by fault severity";
    let mut heading = Heading::for_figure(title, description, WIDTH, figure);
    let shared_load = shared(severity.iter().map(|row| &row.curve.load));
    let keys = curves().map(|curve| {
        let label = if shared_load.is_some() {
            curve.label()
        } else {
            format!("{}; {}", curve.label(), curve.rows[0].curve.load)
        };
        (curve.style, label, &curve.name)
    });
    for (style, label, name) in distinct(keys) {
        heading = heading.labelled_key(Swatch::Point(style), &label, name);
    }
    let of_first = panels.iter().filter(|panel| panel.of.metric == metrics[0]).flat_map(|panel| &panel.curves);
    let count = counted(of_first.map(Line::runs).sum::<usize>(), "run");
    let points: Vec<_> = curves().flat_map(|curve| &curve.points).collect();
    let has_single = points.iter().any(|point| point.row.runs == 1 && point.interval.is_some());
    let single = if has_single { "; intervals from a single run do not cover variation between runs" } else { "" };
    let axes = panels.iter().map(|panel| StrengthAxis::new(panel, figure)).collect::<Result<Vec<_>>>()?;
    let heading = heading
        .context(&format!("{count}; {}{single}", figure.workload))
        .mark_if(points.iter().any(|point| point.runs.len() > 1), Mark::SingleRun, "")
        .key_if(
            axes.iter().any(StrengthAxis::has_origin),
            Swatch::Line((INK, Stroke::Dashed), 1.6),
            "below the tested range",
        )
        .key_if(
            points.iter().any(|point| point.row.noise.is_some()),
            Swatch::Area(GREY, NOISE_ALPHA),
            "normal variation",
        )
        .mark_if(points.iter().any(|point| point.row.is_at_least), Mark::LowerBound, "")
        .mark_if(points.iter().any(|point| point.row.leader_changes > 0), Mark::ChangedRun, "(excluded from curve)")
        .mark_if(curves().any(|curve| curve.silent().next().is_some()), Mark::Failed, "(all requests of a run)");
    let plot_height = if figure.is_narrow() { 130.0 } else { 210.0 };
    let row_height = |kind: &&str| {
        let of_kind = panels.iter().filter(|panel| panel.of.fault_kind == *kind);
        let strips = of_kind.map(|panel| panel.curves.len()).max().unwrap_or(0);
        26.0 + plot_height + 46.0 + strips as f64 * STRIP + 12.0
    };
    let top = heading.bottom() + 14.0;
    let pitch = heading.room() / columns as f64;
    let rows_per_kind = metrics.len().div_ceil(columns) as f64;
    heading.draw(top + rows_per_kind * kinds.iter().map(row_height).sum::<f64>(), CAPTION, |canvas| {
        let mut y = top;
        for (kind, metrics) in kinds.iter().flat_map(|kind| metrics.chunks(columns).map(move |row| (kind, row))) {
            for (panel, x) in panels.iter().zip(&axes).filter(|(panel, _)| panel.of.fault_kind == *kind) {
                let Some(at) = metrics.iter().position(|metric| *metric == panel.of.metric) else { continue };
                let left_top = (MARGIN + at as f64 * pitch, y);
                let size = (pitch - Y_LABELS - NAMES, plot_height);
                panel.draw(canvas, left_top, size, x, y_domain(&panels, panel.of.metric, figure)?)?;
            }
            canvas.y_label((MARGIN, y + 26.0 + plot_height / 2.0), "relative to no fault")?;
            y += row_height(kind);
        }
        Ok(())
    })
}

/// Returns the range of a metric's ratios. Limits are in per cent for throughput, and factors for latency.
fn y_domain(panels: &[Plotted<'_>], metric: Quantity, figure: &Figure) -> Result<Domain> {
    let curves = || panels.iter().filter(|panel| panel.of.metric == metric).flat_map(|panel| &panel.curves);
    let points = || curves().flat_map(|curve| &curve.points);
    let ratios = points().flat_map(|point| std::iter::once(point.ratio).chain(point.runs.iter().copied()));
    let (low, high) = if figure.y_scale == Some(AxisScale::Linear) {
        // One wide interval would flatten the curves.
        ratio_range(ratios, std::iter::empty(), 1.1, 0.02)
    } else {
        ratio_range(ratios, points().filter_map(|point| point.interval), 1.3, 0.12)
    };
    let (unit, decades) = if metric == Quantity::THROUGHPUT { (Unit::PERCENT, 2.0) } else { (Unit::NONE, 0.0) };
    let domain = figure.y_axis(unit).for_logarithms((low + decades, high + decades))?;
    let (low, high) = domain.range;
    Ok(Domain { range: (low - decades, high - decades), ..domain })
}
