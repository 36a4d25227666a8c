//! Draws the timeline of a diagnosis: a lane for each member, with a track for each kind of event.

use analyze_read::Result;
use diagnosis::timeline::{Bar, Lane, Timeline, Track};
use diagnosis::words::TimeFormat;
use diagnosis::{Cause, Diagnosis, Span};
use terminal_text::duration;

use super::Picture;
use super::axis::Axis;
use super::canvas::{Anchor, BLUE, Canvas, FAULT, GREEN, GREY, GRID, INK, Stroke, VERMILLION};
use super::heading::{Heading, Swatch};
use super::panels::{LABEL, MARGIN, NOTE, TICK, WIDTH};

const LEFT: f64 = MARGIN + 104.0;
const RIGHT: f64 = WIDTH - MARGIN - 84.0;
const ROW: f64 = 25.0;
const BAR: f64 = 20.0;
const LANE_GAP: f64 = 10.0;
const SECOND: i64 = 1_000_000_000;
/// Distances between ticks, in seconds.
const TICK_STEPS: [i64; 16] = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 1_800, 3_600, 10_800, 21_600, 86_400, 604_800];
const TICKS_MAX: i64 = 9;
const NOTES: &str = "Bar height: duration (log scale, 1 ms to 10 s). Pale bars: duration unknown. Periods without logs or metrics may \
     hide events.";

/// Draws the timeline of a diagnosis.
pub fn draw(diagnosis: &Diagnosis) -> Result<Picture> {
    let first = &diagnosis.findings[0];
    let summaries: Vec<_> = diagnosis.findings.iter().map(|finding| finding.summary.as_str()).collect();
    let heading = Heading::new("Timeline by member", summaries.join(". "), WIDTH).context(&first.summary);
    let Some(timeline) = &diagnosis.timeline else {
        let caption = "No timeline: the input has no timestamps.";
        return heading.draw(heading.bottom() + 2.0 * MARGIN, caption, |_| Ok(()));
    };
    let heading = heading.key(Swatch::Line((GREY, Stroke::Solid), 1.2), "time covered by logs or metrics").key_if(
        first.cause != Cause::None && !first.episodes.is_empty(),
        Swatch::FAULT,
        "when the main problem occurred",
    );
    let top = heading.bottom() + LANE_GAP;
    let bottom = top + timeline.lanes.iter().map(lane_height).sum::<f64>();
    let painter = Painter { range: timeline.range };
    heading.draw(bottom + 52.0, NOTES, |canvas| {
        let episodes = first.episodes.iter().filter(|_| first.cause != Cause::None);
        let visible = episodes.filter(|episode| episode.span.overlaps(timeline.range));
        let mut shaded: Vec<_> = visible.map(|episode| painter.pixels(episode.span)).collect();
        shaded.dedup_by(|later, earlier| later.1 < earlier.1 + 1.0);
        for (start, end) in shaded {
            canvas.rectangle((start, top), (end, bottom), FAULT, 1.0)?;
        }
        painter.axis(canvas, timeline, top, bottom)?;
        let mut y = top;
        for lane in &timeline.lanes {
            painter.lane(canvas, lane, y)?;
            y += lane_height(lane);
        }
        Ok(())
    })
}

fn lane_height(lane: &Lane) -> f64 {
    (lane.tracks.len() + 1) as f64 * ROW + LANE_GAP
}

struct Painter {
    range: Span,
}

impl Painter {
    fn x(&self, time_ns: i64) -> f64 {
        Axis::new((0.0, self.range.length_ns() as f64), (LEFT, RIGHT)).at((time_ns - self.range.start_ns) as f64)
    }

    /// Returns the ends of a span, far enough apart to be seen.
    fn pixels(&self, span: Span) -> (f64, f64) {
        let start = self.x(span.start_ns);
        (start, self.x(span.end_ns).max(start + 2.0))
    }

    fn axis(&self, canvas: &Canvas<'_>, timeline: &Timeline, top: f64, bottom: f64) -> Result<()> {
        let step_min_s = self.range.length_ns() / SECOND / TICKS_MAX + 1;
        let step_s = TICK_STEPS.into_iter().find(|step| *step >= step_min_s).unwrap_or(step_min_s / 86_400 * 86_400);
        let step_ns = step_s * SECOND;
        for time_ns in (self.range.start_ns / step_ns + 1..=self.range.end_ns / step_ns).map(|tick| tick * step_ns) {
            let x = self.x(time_ns);
            let label = if step_s < 86_400 { TimeFormat::time_of_day(time_ns) } else { TimeFormat::date(time_ns) };
            canvas.line(&[(x, top), (x, bottom + 5.0)], GRID, 1.0, 0.8)?;
            canvas.text((x, bottom + 16.0), Anchor::Middle, TICK, &label)?;
        }
        canvas.line(&[(LEFT, bottom), (RIGHT, bottom)], INK, 1.0, 1.0)?;
        canvas.text(
            (f64::midpoint(LEFT, RIGHT), bottom + 34.0),
            Anchor::Middle,
            TICK,
            &timeline.format.span(self.range),
        )
    }

    fn lane(&self, canvas: &Canvas<'_>, lane: &Lane, top: f64) -> Result<()> {
        let end = canvas.text_until((MARGIN, top + ROW / 2.0 - 2.0), LABEL, &lane.label)?;
        if lane.covered.is_empty() {
            canvas.text(
                (end + 12.0, top + ROW / 2.0 - 2.0),
                Anchor::Left,
                NOTE,
                "no logs or metrics for this period",
            )?;
        }
        for covered in &lane.covered {
            let (start, end) = self.pixels(*covered);
            canvas.line(&[(start, top + ROW - 2.0), (end, top + ROW - 2.0)], GREY, 1.0, 1.2)?;
        }
        for (row, (track, bars)) in lane.tracks.iter().enumerate() {
            let base = top + (row + 2) as f64 * ROW - 2.0;
            canvas.text((LEFT - 8.0, base - BAR / 2.0), Anchor::Right, TICK, &track.to_string())?;
            bars.iter().try_for_each(|bar| self.bar(canvas, *track, bar, base))?;
            if let Some(longest) = bars.iter().filter_map(|bar| bar.seconds).reduce(f64::max) {
                canvas.text(
                    (RIGHT + 8.0, base - BAR / 2.0),
                    Anchor::Left,
                    NOTE,
                    &format!("up to {}", duration(longest)),
                )?;
            }
        }
        Ok(())
    }

    fn bar(&self, canvas: &Canvas<'_>, track: Track, bar: &Bar, base: f64) -> Result<()> {
        let (start, end) = self.pixels(bar.span);
        let colour = match track {
            Track::Leader | Track::Syncs | Track::RoundTrips => BLUE,
            Track::Maintenance => GREEN,
            _ => VERMILLION,
        };
        let (height, alpha) = match bar.seconds {
            Some(seconds) => (Axis::new((-3.0, 1.0), (1.5, BAR)).at(seconds.max(1e-3).log10()), 1.0),
            None => (BAR * 0.6, 0.45),
        };
        canvas.rectangle((start, base - height), (end, base), colour, alpha)?;
        if let Some(seconds) = bar.seconds {
            canvas.hint((start, base - BAR), (end, base), &format!("{track}: {}", duration(seconds)));
        }
        Ok(())
    }
}
