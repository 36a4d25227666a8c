//! Draws latency over time separately for the requests that were hurt and for the others.

use super::canvas::{Canvas, GREY, LineStyle, SERIES, Stroke};
use super::fixed_rate::{THICK, THIN, latency_steps};
use super::heading::{Heading, Swatch};
use super::panels::Panel;
use crate::Result;
use crate::numbers::number;
use crate::tables::latency::SplitLatency;

/// The requests that were hurt, and the others. Their colours differ from the median's and the p99's of all requests.
const SIDES: [LineStyle; 2] = [(SERIES[3], Stroke::Solid), (SERIES[4], Stroke::Dashed)];

/// Adds the two sides to a legend.
pub(super) fn add_keys(heading: Heading, names: &[String; 2]) -> Heading {
    let heading = SIDES
        .into_iter()
        .zip(names)
        .fold(heading, |heading, (style, name)| heading.key(Swatch::Line(style, THICK), &format!("{name}: median")));
    heading.key(Swatch::Line((GREY, Stroke::Solid), THIN), "their p99")
}

pub(super) fn draw(canvas: &Canvas<'_>, panel: &Panel, split: &SplitLatency, alpha: f64) -> Result<()> {
    for (side, style) in split.bins.iter().zip(SIDES) {
        // A bin without a request breaks the lines.
        for bins in side.split(|bin| bin.response_due().p50_ms.is_none()) {
            panel.line(
                canvas,
                &latency_steps(bins, |times| times.p99_ms),
                (style.0, Stroke::Solid),
                0.6 * alpha,
                0.7 * THIN,
            )?;
            panel.line(canvas, &latency_steps(bins, |times| times.p50_ms), style, alpha, THICK)?;
        }
    }
    Ok(())
}

/// Returns the values of each bin, to be shown under the pointer.
pub(super) fn hints(split: &SplitLatency) -> impl Iterator<Item = ((f64, f64), String)> {
    let bins = split.names.iter().zip(&split.bins).flat_map(|(name, bins)| bins.iter().map(move |bin| (name, bin)));
    bins.filter_map(|(name, bin)| {
        let times = bin.response_due();
        let text = format!("{name}: median {} ms, p99 {} ms", number(times.p50_ms?), number(times.p99_ms?));
        Some(((bin.from_s, bin.from_s + bin.length_s), text))
    })
}
