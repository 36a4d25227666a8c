//! Draws one quantity across experiments at any width, to open a report.

use analyze_read::Result;
use findings::text::numbers;
use findings::{Finding, Unit};

use super::Wording;
use super::axis::{Tick, extent, linear_ticks, log_ms, log_ticks};
use super::canvas::{self, Anchor, BLUE, Canvas, Font, GRID, INK, VERMILLION, text_width};
use super::marks::{PointShape, PointStyle};
use super::panels::{Labelled, Panel, TICK};

const NAME: Font = Font::new(12.0, INK);
const REFERENCE: PointStyle = PointShape::Circle.hollow(BLUE);
const TOP: f64 = 30.0;
const BOTTOM: f64 = 28.0;
const BOTH_AXES: Labelled = Labelled { x: true, y: true };
/// Below this width, the names of rows stand above their marks.
const NARROW: f64 = 500.0;

/// A named finding.
pub(crate) struct Row<'a> {
    pub(crate) name: String,
    pub(crate) finding: &'a Finding,
    /// A run of its experiment.
    pub(crate) run: Option<&'a str>,
}

/// Draws findings about one quantity, with a dot for each run and for each reference.
pub(crate) fn draw_rows(rows: &[Row<'_>], has_references: bool, width: f64, wording: &Wording) -> Result<String> {
    let Some(Row { finding: first, .. }) = rows.first() else { return Ok(String::new()) };
    let unit = first.quantity.unit();
    let scale = Scale { unit, is_logarithmic: first.ratio.is_some() };
    let levels = rows.iter().flat_map(|Row { finding, .. }| {
        finding.level.iter().chain(finding.reference.iter().filter(|_| has_references))
    });
    let (lowest, highest) =
        extent(levels.flat_map(|level| level.values()).map(|value| scale.at(value))).unwrap_or((0.0, 1.0));
    let x = if scale.is_logarithmic {
        (lowest - 0.15, highest + 0.15)
    } else {
        (-0.03 * highest.max(1.0), 1.05 * highest.max(1.0))
    };
    let names_width = rows.iter().map(|row| text_width(&row.name, NAME)).fold(0.0, f64::max) + 14.0;
    let is_stacked = width < NARROW || names_width > width / 2.0;
    let (left, row_height) =
        if is_stacked { (10.0, 32.0) } else { (names_width, (220.0 / rows.len() as f64).clamp(17.0, 44.0)) };
    let height = (row_height * rows.len() as f64).max(80.0);
    let panel = Panel::new((left, TOP), (width - left - 20.0, height), x, (0.0, rows.len() as f64));
    let title = format!("{}, {}", first.quantity.title(), if unit == Unit::Share { "%" } else { unit.as_str() });
    let description: Vec<String> = rows
        .iter()
        .map(|Row { name, finding, .. }| format!("{name}: {}.", findings::text::describe(finding)))
        .collect();
    canvas::draw((width, TOP + height + BOTTOM), &title, &description.join(" "), wording, |canvas| {
        let ticks = scale.ticks(x, width);
        for tick in ticks.iter().filter(|tick| tick.label.is_some()) {
            panel.vertical(canvas, panel.x.at(tick.value), GRID, 1.0, 0.8)?;
        }
        panel.axes(canvas, &ticks, &[], BOTH_AXES)?;
        draw_key(canvas, &title, has_references)?;
        for (row, Row { name, finding, run }) in rows.iter().enumerate() {
            if let Some(run) = run {
                let top = TOP + row as f64 * height / rows.len() as f64;
                canvas.link((0.0, top), (width, top + height / rows.len() as f64), run);
            }
            let y = panel.y.at((rows.len() - row) as f64 - if is_stacked { 0.72 } else { 0.5 });
            canvas.line(&[(panel.left(), y), (panel.right(), y)], GRID, 1.0, 0.5)?;
            if is_stacked {
                canvas.text((left, y - 13.0), Anchor::Left, NAME, name)?;
            } else {
                canvas.text((left - 10.0, y), Anchor::Right, NAME, name)?;
            }
            for value in finding.reference.iter().filter(|_| has_references).flat_map(|level| level.values()) {
                REFERENCE.draw(canvas, (panel.x.at(scale.at(value)), y), 3.4)?;
            }
            for (run, value) in finding.level.iter().flat_map(|level| level.values()).enumerate() {
                // Equal values would hide each other.
                let at = (panel.x.at(scale.at(value)), y + [0.0, -3.0, 3.0][run % 3]);
                canvas.dot(at, 3.4, VERMILLION)?;
                canvas.hint_at(at, &numbers::value(unit, value));
            }
        }
        Ok(())
    })
}

fn draw_key(canvas: &Canvas<'_>, title: &str, has_references: bool) -> Result<()> {
    let y = 12.0;
    let x = canvas.text_until((2.0, y), NAME.bold(), title)? + 18.0;
    canvas.dot((x, y), 3.4, VERMILLION)?;
    let x = canvas.text_until((x + 8.0, y), TICK, "one run")? + 16.0;
    if has_references {
        REFERENCE.draw(canvas, (x, y), 3.4)?;
        canvas.text((x + 8.0, y), Anchor::Left, TICK, "without the fault")?;
    }
    Ok(())
}

#[derive(Debug, Clone, Copy)]
struct Scale {
    unit: Unit,
    is_logarithmic: bool,
}

impl Scale {
    fn at(self, value: f64) -> f64 {
        match self.unit {
            _ if self.is_logarithmic => log_ms(value),
            Unit::Share => value * 100.0,
            _ => value,
        }
    }

    fn ticks(self, range: (f64, f64), width: f64) -> Vec<Tick> {
        if !self.is_logarithmic {
            return linear_ticks((0.0, range.1), (width / 90.0) as usize);
        }
        let mut ticks = log_ticks(range);
        if width < NARROW && range.1 - range.0 > 1.5 {
            ticks.iter_mut().filter(|tick| !tick.is_decade()).for_each(|tick| tick.label = None);
        }
        ticks
    }
}
