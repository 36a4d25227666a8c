//! Draws several lines on one axis: the overlay of throughput, and the plots of `--by` and `--where`.

mod chart;
mod lanes;
pub(crate) mod legend;
mod line;

pub(crate) use chart::Chart;
pub(super) use line::{Bin, Line, Trace};

use self::lanes::Lanes;
use self::line::distinct_windows;
use super::canvas::{Anchor, Canvas, GRID, INK, text_width, wrapped_anywhere};
use super::heading::{Heading, Swatch};
use super::panels::{AXIS_TITLE, Labelled, MARGIN, NOTE_LINE, Panel, TICK};
use super::scale::Domain;
use super::sections::left_of;
use super::{Picture, shared};
use crate::Result;

/// The opacity of the range of repeats.
pub(super) const RANGE_ALPHA: f64 = 0.25;
const COLUMN_WIDTH_MIN: f64 = 200.0;
const PANEL_HEIGHT_MIN: f64 = 80.0;
/// Room below a panel for the labels of its ticks, and below the last one for the title of the axis.
const BELOW: f64 = 23.0;
const X_TITLE_HEIGHT: f64 = 18.0;
/// Faults whose edges differ by less are shaded as one.
const SHADE_TOLERANCE_S: f64 = 0.25;

/// A row of panels.
#[derive(Default)]
pub(super) struct Row {
    /// What tells it from the other rows.
    pub(super) title: String,
    pub(super) subtitle: String,
    pub(super) facets: Vec<Facet>,
}

/// The content of a panel.
pub(super) struct Facet {
    pub(super) title: String,
    pub(super) lines: Vec<Line>,
}

/// Rows of panels that share their axes.
pub(super) struct LinePlot {
    pub(super) chart: Chart,
    pub(super) y_title: String,
    pub(super) rows: Vec<Row>,
}

/// What all panels have in common.
struct Grid {
    x: Domain,
    y: Domain,
    /// The width of all columns.
    room: f64,
    columns: usize,
    /// Room to the left of a panel.
    left: f64,
    panel_height: f64,
    lane_height: f64,
    /// Whether leader changes are labelled with the members' names.
    names_leaders: bool,
}

impl LinePlot {
    fn facets(&self) -> impl Iterator<Item = &Facet> {
        self.rows.iter().flat_map(|row| &row.facets)
    }

    /// Draws the plot below a heading that has the keys of the lines.
    pub(super) fn draw(mut self, heading: Heading, notes: &str) -> Result<Picture> {
        for text in self.rows.iter_mut().flat_map(|row| [&mut row.title, &mut row.subtitle]) {
            *text = heading.figure.wording.name(text);
        }
        let lines: Vec<&Line> = self.facets().flat_map(|facet| &facet.lines).collect();
        let mut grid = self.grid(&lines, &heading)?;
        let heading = self.chart.clip_keys(self.add_keys(heading, &lines), &lines, grid.y.range);
        if let [row] = &self.rows[..]
            && row.facets.len() == 1
        {
            grid.shrink(row, heading.free_height(notes) - X_TITLE_HEIGHT);
        }
        let bottom = heading.content_top() + self.rows.iter().map(|row| grid.row_height(row)).sum::<f64>();
        heading.draw(bottom + X_TITLE_HEIGHT, notes, |canvas| {
            let mut top = heading.content_top();
            for row in &self.rows {
                self.draw_row(canvas, row, &grid, top)?;
                top += grid.row_height(row);
            }
            let middle = f64::midpoint(grid.left, heading.width);
            canvas.x_label((middle, bottom + 8.0), &self.chart.x_title(grid.x))
        })
    }

    fn grid(&self, lines: &[&Line], heading: &Heading) -> Result<Grid> {
        let figure = &heading.figure;
        let y = self.chart.y_domain(lines, figure)?;
        let room = heading.room();
        let facets = self.rows.iter().map(|row| row.facets.len()).max().unwrap_or(1);
        let columns = facets.min((room / COLUMN_WIDTH_MIN) as usize).clamp(1, figure.columns_max);
        let lanes = self.facets().flat_map(|facet| Lanes::for_lines(&facet.lines));
        let names_widths = lanes.map(|lanes| lanes.names_width()).filter(|&width| width < 0.18 * room / columns as f64);
        let panel_height = match self.facets().count() {
            1 => (0.4 * room).clamp(230.0, 380.0),
            _ if figure.is_narrow() => 140.0,
            _ => 210.0,
        };
        Ok(Grid {
            x: self.chart.x_domain(lines, figure)?,
            y,
            room,
            columns,
            left: names_widths.fold(left_of(&self.chart.y_ticks(y)) - MARGIN - 3.0, f64::max),
            panel_height,
            lane_height: lanes::NAMED_HEIGHT * if figure.is_narrow() { 1.0 } else { 1.4 },
            names_leaders: !figure.is_narrow()
                && matches!(lines, [line] if line.runs == 1 && !line.leader_changes.is_empty()),
        })
    }

    fn add_keys(&self, heading: Heading, lines: &[&Line]) -> Heading {
        if !self.chart.is_over_time() {
            return heading.key_if(
                lines.iter().any(|line| line.ends_in_failures()),
                Swatch::Symbol("×", INK),
                "the rest failed",
            );
        }
        let range = heading.figure.range;
        let has_fault =
            lines.iter().flat_map(|line| line.windows_s.iter().flatten()).any(|&window_s| range.overlaps(window_s));
        let times_differ = self.facets().any(|facet| distinct_windows(&facet.lines, SHADE_TOLERANCE_S).len() > 1);
        let has_changes =
            lines.iter().flat_map(|line| &line.leader_changes).any(|change| range.overlaps((change.at_s, change.at_s)));
        heading
            .key_if(has_fault, Swatch::FAULT, if times_differ { "fault (times differ)" } else { "fault" })
            .fault_edge_key(lines.iter().any(|line| !line.faults.is_empty()))
            .key_if(has_changes, Swatch::Symbol("▼", INK), "leader change")
    }

    fn draw_row(&self, canvas: &Canvas<'_>, row: &Row, grid: &Grid, mut top: f64) -> Result<()> {
        let [title, subtitle] = grid.title_lines(row);
        canvas.lines((MARGIN, top + 16.0), AXIS_TITLE.bold(), &title)?;
        canvas.lines((MARGIN, top + 16.0 + title.len() as f64 * NOTE_LINE), TICK, &subtitle)?;
        top += grid.title_height(row);
        let width = grid.room / grid.columns as f64;
        for facets in row.facets.chunks(grid.columns) {
            let panel_top = top + grid.above(facets);
            for (column, facet) in facets.iter().enumerate() {
                let left = MARGIN + column as f64 * width + grid.left;
                let panel = Panel::new((left, panel_top), (width - grid.left, grid.panel_height), grid.x, grid.y);
                if !facet.title.is_empty() {
                    canvas.name((left, top + 10.0), Anchor::Left, AXIS_TITLE, &facet.title)?;
                }
                let mut lanes_top = top + facet.title_height();
                for lanes in Lanes::for_lines(&facet.lines) {
                    lanes.draw(canvas, &panel, lanes_top, grid.lane_height, grid.left)?;
                    lanes_top += lanes.height(grid.lane_height);
                }
                if column == 0 {
                    // A title that is longer than its axis overhangs at the bottom, where there is room.
                    let length = text_width(&canvas.wording.y_label(&self.y_title), AXIS_TITLE).max(grid.panel_height);
                    canvas.y_label((MARGIN, panel_top + length / 2.0), &self.y_title)?;
                }
                self.draw_panel(canvas, &panel, &facet.lines, grid)?;
            }
            top = panel_top + grid.panel_height + BELOW;
        }
        Ok(())
    }

    fn draw_panel(&self, canvas: &Canvas<'_>, panel: &Panel, lines: &[Line], grid: &Grid) -> Result<()> {
        let windows = distinct_windows(lines, SHADE_TOLERANCE_S);
        for windows_s in &windows {
            panel.shade(canvas, windows_s, if windows.len() > 1 { 0.5 } else { 1.0 })?;
        }
        let y_ticks = panel.y.stacked(self.chart.y_ticks(grid.y));
        let x_ticks = self.chart.x_ticks(panel);
        if !self.chart.is_over_time() {
            x_ticks.iter().try_for_each(|tick| panel.vertical(canvas, panel.x.at(tick.value), GRID, 1.0, 0.8))?;
        }
        panel.axes(canvas, &x_ticks, &y_ticks, Labelled { x: true, y: true })?;
        lines.iter().try_for_each(|line| panel.mark_faults(canvas, &line.faults))?;
        let alpha = if lines.len() == 1 { RANGE_ALPHA } else { RANGE_ALPHA / 2.0 };
        lines.iter().try_for_each(|line| line.draw_range(canvas, panel, alpha))?;
        lines.iter().try_for_each(|line| line.draw(canvas, panel))?;
        panel.hints(canvas, lines.iter().flat_map(|line| line.hints(self.chart)));
        match shared(lines.iter().map(|line| &line.leader_changes)) {
            Some(changes) if grid.names_leaders => panel.leader_changes(canvas, changes),
            Some(changes) => changes.iter().try_for_each(|change| panel.marker(canvas, change.at_s, INK)),
            None => lines.iter().try_for_each(|line| {
                line.leader_changes.iter().try_for_each(|change| panel.marker(canvas, change.at_s, line.pen.colour))
            }),
        }
    }
}

impl Facet {
    fn title_height(&self) -> f64 {
        if self.title.is_empty() { 0.0 } else { NOTE_LINE + 2.0 }
    }
}

impl Grid {
    fn title_lines(&self, row: &Row) -> [Vec<String>; 2] {
        [(&row.title, AXIS_TITLE.bold()), (&row.subtitle, TICK)]
            .map(|(text, font)| wrapped_anywhere(text, font, self.room))
    }

    fn title_height(&self, row: &Row) -> f64 {
        match self.title_lines(row).concat().len() {
            0 => 0.0,
            lines => 9.0 + lines as f64 * NOTE_LINE,
        }
    }

    /// Returns the room that neighbouring panels need above them.
    fn above(&self, facets: &[Facet]) -> f64 {
        let heights = facets.iter().map(|facet| {
            let lanes = Lanes::for_lines(&facet.lines);
            facet.title_height() + lanes.iter().map(|lanes| lanes.height(self.lane_height)).sum::<f64>()
        });
        heights.fold(0.0, f64::max) + if self.names_leaders { 22.0 } else { 7.0 }
    }

    fn row_height(&self, row: &Row) -> f64 {
        let panels = row.facets.chunks(self.columns).map(|facets| self.above(facets) + self.panel_height + BELOW);
        self.title_height(row) + panels.sum::<f64>()
    }

    /// Fits a single panel into a height. Its lanes lose their names before it gets too flat.
    fn shrink(&mut self, row: &Row, height: f64) {
        if self.panel_height - (self.row_height(row) - height) < 1.6 * PANEL_HEIGHT_MIN {
            self.lane_height = lanes::THIN_HEIGHT;
        }
        let excess = (self.row_height(row) - height).max(0.0);
        self.panel_height = (self.panel_height - excess).max(PANEL_HEIGHT_MIN);
    }
}
