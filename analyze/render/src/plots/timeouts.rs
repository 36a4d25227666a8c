//! Draws elections without a crash, and below them the time that writes wait after a leader's death, over the election timeout.

use analyze_measure::per_run::timeouts::TimeoutsRow;
use analyze_read::Result;
use run_folder::units::Unit;

use super::axis::{Axis, linear_ticks};
use super::canvas::{Anchor, Canvas, SERIES};
use super::heading::{Heading, Swatch};
use super::legend::Pen;
use super::marks::{Mark, PointShape, PointStyle, Side};
use super::panels::{LABEL, Labelled, MARGIN, Panel, WIDTH, join_notes};
use super::{Figure, Picture, counted, group_by_key, shared};

const PANEL_HEIGHT: f64 = 190.0;
const LEFT: f64 = 74.0;
/// Between the panels, for a title.
const GAP: f64 = 46.0;

/// A value with the ends of its bar.
type Estimate = (f64, f64, Option<(f64, f64)>);

/// Rows that make one line.
struct Line<'a> {
    name: String,
    style: PointStyle,
    rows: Vec<&'a TimeoutsRow>,
}

/// Draws the rows as SVG, with a line for each heartbeat interval, fault and sweep.
pub fn draw_svg(rows: &[TimeoutsRow], figure: &Figure) -> Result<Picture> {
    let subject = &figure.subject;
    let lines = lines(rows);
    let words: Vec<String> = rows.iter().map(described).collect();
    let description =
        format!("Elections without a crash, and failover, by election timeout for {subject}. {}", words.join(" "));
    let heading = Heading::for_figure("Elections and failover time by election timeout", description, WIDTH, figure);
    let runs = rows.iter().map(|row| row.runs as usize).sum::<usize>();
    let fault =
        shared(rows.iter().map(|row| row.fault.as_str())).map_or(String::new(), |fault| format!("; faults: {fault}"));
    let mut heading = heading.context(&format!("{}{fault}; {}", counted(runs, "run"), figure.workload));
    for line in &lines {
        heading = heading.key(Swatch::Point(line.style), &line.name);
    }
    let width = heading.width - LEFT - MARGIN;
    let timeouts_ms = rows.iter().map(|row| row.election_timeout_ms as f64);
    let x = figure.x_axis().for_values(timeouts_ms.clone(), 1.05 * timeouts_ms.fold(0.0, f64::max))?;
    let percents = values(rows, needless);
    let waits_s = values(rows, failover);
    let upper = figure.y_axis(Unit::PERCENT).for_values(percents.clone(), 100.0)?;
    let most_s = waits_s.clone().reduce(f64::max).unwrap_or(1.0);
    let lower = figure.y_axis(Unit::SECOND).for_values(waits_s.clone(), 1.05 * most_s)?;
    let sides = percents.map(|y| Side::find(y, upper.range)).chain(waits_s.map(|y| Side::find(y, lower.range)));
    let heading = heading.marks(sides.flatten().min().map(Mark::Outside));
    let top = heading.bottom() + 30.0;
    let above = Panel::new((LEFT, top), (width, PANEL_HEIGHT), x, upper);
    let below = Panel::new((LEFT, top + PANEL_HEIGHT + GAP), (width, PANEL_HEIGHT), x, lower);
    let has_failovers = rows.iter().any(|row| row.failover_s.is_some());
    let lowest = if has_failovers { below } else { above };
    let notes = join_notes([
        Some("Replacing a slow leader can help."),
        Some(if has_failovers {
            "Bars: 90 % confidence interval (top), 95 % (bottom)."
        } else {
            "Bars: 90 % confidence interval. Failover was not measured: no leader crashed and was replaced."
        }),
        (lines.len() > 1).then_some("Marks at one timeout are set side by side."),
    ]);
    heading.draw(lowest.bottom() + 50.0, &notes, |canvas| {
        for (panel, title, y_title, is_last) in [
            (&above, "Elections although the leader had not crashed", "% of terms with a fault", !has_failovers),
            (&below, "Wait for writes after the leader dies", "median (s)", true),
        ] {
            canvas.name((panel.left(), panel.top() - 14.0), Anchor::Left, LABEL, title)?;
            panel.y_title(canvas, y_title)?;
            let y_ticks = panel.y.domain().ticks(|range| linear_ticks(range, 5));
            panel.axes(canvas, &panel.x.time_ticks(), &y_ticks, Labelled { x: is_last, y: true })?;
            if is_last {
                break;
            }
        }
        lowest.x_title(canvas, "election timeout (ms)")?;
        for (at, line) in lines.iter().enumerate() {
            // Equal results would hide each other.
            let shift = (at as f64 - (lines.len() - 1) as f64 / 2.0) * (0.09 * width / lines.len() as f64).min(6.0);
            let [above, below] = [above, below].map(|panel| Panel {
                x: Axis { pixels: (panel.left() + shift, panel.right() + shift), ..panel.x },
                ..panel
            });
            line.draw(canvas, &above, needless)?;
            line.draw(canvas, &below, failover)?;
        }
        for row in rows {
            canvas.hint_at(above.at((row.election_timeout_ms as f64, 100.0 * share(row))), &described(row));
        }
        Ok(())
    })
}

/// Groups the rows by everything but the election timeout. Names tell what differs.
fn lines(rows: &[TimeoutsRow]) -> Vec<Line<'_>> {
    let is_one_fault = shared(rows.iter().map(|row| &row.fault)).is_some();
    let is_one_heartbeat = shared(rows.iter().map(|row| row.heartbeat_interval_ms)).is_some();
    let groups =
        group_by_key(rows.iter().map(|row| ((&row.sweep, &row.fault, &row.setting, row.heartbeat_interval_ms), row)));
    let mut lines = Vec::new();
    let keys: Vec<_> = groups.iter().map(|(key, _)| *key).collect();
    for ((sweep, fault, setting, heartbeat_ms), rows) in groups {
        let mut details: Vec<String> = (!is_one_fault).then_some(fault).into_iter().chain(setting).cloned().collect();
        if keys.iter().any(|key| key.0 != sweep && (key.1, key.2, key.3) == (fault, setting, heartbeat_ms)) {
            details.push(sweep.as_deref().unwrap_or("no sweep").to_owned());
        }
        if details.is_empty() || !is_one_heartbeat {
            details.insert(0, format!("heartbeat {heartbeat_ms} ms"));
        }
        let name = details.join(", ");
        let at = lines.len();
        lines.push(Line { name, style: PointShape::ALL[at % 2].filled(SERIES[at % SERIES.len()]), rows });
    }
    lines
}

/// Returns the estimates and the ends of their bars.
fn values(rows: &[TimeoutsRow], estimate: fn(&TimeoutsRow) -> Option<Estimate>) -> impl Iterator<Item = f64> + Clone {
    rows.iter().filter_map(estimate).flat_map(|(_, y, bar)| bar.map_or([y; 3], |(low, high)| [low, y, high]))
}

fn share(row: &TimeoutsRow) -> f64 {
    row.needless as f64 / row.disturbed.max(1) as f64
}

fn needless(row: &TimeoutsRow) -> Option<Estimate> {
    let bar = (100.0 * row.needless_at_least, 100.0 * row.needless_at_most);
    (row.disturbed > 0).then(|| (row.election_timeout_ms as f64, 100.0 * share(row), Some(bar)))
}

fn failover(row: &TimeoutsRow) -> Option<Estimate> {
    Some((row.election_timeout_ms as f64, row.failover_s?, row.failover_low_s.zip(row.failover_high_s)))
}

impl Line<'_> {
    fn draw(&self, canvas: &Canvas<'_>, panel: &Panel, mark: fn(&TimeoutsRow) -> Option<Estimate>) -> Result<()> {
        let marks: Vec<Estimate> = self.rows.iter().filter_map(|row| mark(row)).collect();
        let points: Vec<_> = marks.iter().map(|&(x, y, _)| (x, y)).collect();
        Pen::solid(self.style.colour, 1.8).draw(canvas, panel, &points)?;
        for (x, y, bar) in marks {
            if let Some((low, high)) = bar {
                Pen::solid(self.style.colour, 1.2).draw(canvas, panel, &[(x, low), (x, high)])?;
            }
            panel.point(canvas, (x, y), self.style, 4.2)?;
        }
        Ok(())
    }
}

/// Describes a row, for screen readers and under the pointer.
fn described(row: &TimeoutsRow) -> String {
    let wait = row.failover_s.map_or(String::new(), |wait_s| format!("; failover takes {wait_s:.2} s"));
    format!(
        "Election timeout {} ms, heartbeat {} ms: {} of {} Raft terms with a fault ended in an election without a crash{wait}.",
        row.election_timeout_ms, row.heartbeat_interval_ms, row.needless, row.disturbed
    )
}
