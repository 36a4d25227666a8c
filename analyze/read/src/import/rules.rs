//! Tests readings against all rows. Evidence compares them with each other; doubts count only where evidence is silent.

use super::header::{Anchor, Role};
use super::number::Unit;
use super::reading::{Reading, SHELL_OPS_PER_S_MAX};
use super::survey::ROWS_MIN;

/// Limit on the clients of a script.
pub(super) const CLIENTS_MAX: f64 = 64.0;
/// Limit on the clients of a closed loop, and on the requests that an overloaded cluster has in flight at its fastest.
const IN_FLIGHT_MAX: f64 = 2000.0;

/// Why only starts fit, for each rule of [`misfits`].
pub(super) const SIGNS_OF_STARTS: [&str; 4] = [
    "the lines appear to be ordered by timestamp + latency (the end time)",
    "only then do slow requests fill the gaps between the timestamps",
    "only then does each request follow the previous one at a steady pace",
    "only then does each request begin after its client's previous one has ended",
];

/// A row in seconds.
#[derive(Clone, Copy)]
pub(super) struct Point {
    time: f64,
    pub(super) start: f64,
    end: f64,
    pub(super) latency: f64,
}

/// Returns the valid rows in the order of the file; none if the log has no times.
pub(super) fn points(reading: &Reading<'_>) -> Vec<Point> {
    let Some(clock) = &reading.time else { return Vec::new() };
    let [time_scale, latency_scale] = [clock.unit, reading.latency.unit].map(Unit::seconds);
    let mut points = Vec::with_capacity(clock.series.count);
    for (time, latency) in clock.series.values.iter().zip(&reading.latency.series.values) {
        let time = (time - clock.series.low) * time_scale;
        let latency = latency * latency_scale;
        let start = if matches!(reading.anchor, Anchor::Start) { time } else { time - latency };
        if !(time + latency).is_nan() {
            points.push(Point { time, start, end: start + latency, latency });
        }
    }
    points
}

/// Returns the share of each pattern that a reading leaves unexplained, up to 1: order, gaps, pace and overlap. No rule
/// has a limit in seconds, which would favour one unit of a clock that fits several.
pub(super) fn misfits(reading: &Reading<'_>) -> [f64; 4] {
    let mut points = points(reading);
    let (Some(clock), [_, _, ..]) = (&reading.time, &points[..]) else { return [1.0; 4] };
    let float_error = 4.0 * f64::EPSILON * clock.series.high;
    let tick_s = (clock.series.resolution + float_error) * clock.unit.seconds();
    let order = order_misfit(&points, tick_s);
    if points.len() < ROWS_MIN {
        return [order.min(1.0), 1.0, 1.0, 1.0];
    }
    let pace = pace_misfit(&points, tick_s);
    points.sort_by(|one, other| one.time.total_cmp(&other.time));
    [order, gap_misfit(&points, reading, tick_s), pace, overlap_misfit(&points, reading, tick_s)]
        .map(|misfit| misfit.min(1.0))
}

/// Lines are written in the order of their starts or ends, so timestamps that are out of order are the other ones.
fn order_misfit(points: &[Point], tick_s: f64) -> f64 {
    let [mut times, mut starts, mut ends, mut slower, mut faster] = [0_u32; 5];
    for (earlier, later) in points.iter().zip(&points[1..]) {
        times += u32::from(later.time < earlier.time - tick_s);
        starts += u32::from(later.start < earlier.start - tick_s);
        ends += u32::from(later.end < earlier.end - tick_s);
        slower += u32::from(later.latency > earlier.latency);
        faster += u32::from(later.latency < earlier.latency);
    }
    // A file that was sorted by latency, or with the newest line first, shows nothing.
    let is_resorted =
        points.len() >= ROWS_MIN && (slower.min(faster) == 0 || points[0].time > points[points.len() - 1].time);
    if is_resorted { 1.0 } else { (f64::from(starts.min(ends)) + 0.5) / (f64::from(times) + 0.5) }
}

/// A stall leaves a gap after the start of a slow request, and before its end. `points` are ordered by time.
fn gap_misfit(points: &[Point], reading: &Reading<'_>, tick_s: f64) -> f64 {
    const NEIGHBOURS: usize = 8;
    let gap_s_min = (10.0 / reading.rate().unwrap_or(1.0)).max(2.0 * tick_s);
    let slow_s = 5.0 * reading.median_s();
    let mut total_s = gap_s_min / 2.0;
    let mut unexplained_s = total_s;
    for next in 1..points.len() {
        let gap_s = points[next].time - points[next - 1].time;
        if gap_s <= gap_s_min {
            continue;
        }
        let neighbours = match reading.anchor {
            Anchor::Start => &points[next.saturating_sub(NEIGHBOURS)..next],
            Anchor::End => &points[next..points.len().min(next + NEIGHBOURS)],
        };
        let middle = points[next].time - gap_s / 2.0;
        let mut spanning = neighbours.iter().filter(|point| point.start < middle && middle < point.end);
        total_s += gap_s;
        if !spanning.any(|point| point.latency > slow_s && (point.latency - gap_s).abs() <= gap_s / 4.0 + tick_s) {
            unexplained_s += gap_s;
        }
    }
    unexplained_s / total_s
}

/// One client pauses equally long after each response, or sends at a fixed rate, however its timestamps vary.
fn pace_misfit(points: &[Point], tick_s: f64) -> f64 {
    let times = spread(points, |earlier, later| later.time - earlier.time);
    if times < tick_s / 4.0 {
        // No reading could halve it.
        return 1.0;
    }
    let starts = spread(points, |earlier, later| later.start - earlier.start);
    let pauses = spread(points, |earlier, later| later.start - earlier.end);
    (starts.min(pauses) + tick_s / 4.0) / (times + tick_s / 4.0)
}

/// Returns the mean distance of the steps between rows from their mean.
fn spread(points: &[Point], step: impl Fn(&Point, &Point) -> f64) -> f64 {
    let steps = points.iter().zip(&points[1..]).map(|(earlier, later)| step(earlier, later));
    let mean = steps.clone().sum::<f64>() / steps.len() as f64;
    steps.map(|step| (step - mean).abs()).sum::<f64>() / points.len() as f64
}

/// A closed loop often has as many requests in flight as clients, and never more. The other anchor breaks that limit.
fn overlap_misfit(points: &[Point], reading: &Reading<'_>, tick_s: f64) -> f64 {
    if reading.rate().unwrap_or(0.0) * reading.median_s() > IN_FLIGHT_MAX {
        return 1.0;
    }
    let margin_s = 5.0 * reading.median_s() + tick_s;
    let extent = points[0].time - margin_s..points[points.len() - 1].time + margin_s;
    // A slow request that is moved out of the log overlaps nothing, whichever reading is right.
    if points.iter().any(|point| point.start < extent.start || point.end > extent.end) {
        return 1.0;
    }
    let rounding_s = tick_s + reading.latency.series.resolution * reading.latency.unit.seconds();
    let own = count_in_flight(points, reading.anchor, rounding_s);
    let limit = own.iter().copied().max().unwrap_or(0);
    let at_limit: Vec<usize> = own
        .chunks(own.len().div_ceil(4))
        .map(|quarter| quarter.iter().filter(|count| **count == limit).count())
        .collect();
    if at_limit.iter().any(|count| *count < 4 + own.len() / 400) {
        return 1.0;
    }
    let other_anchor = if reading.anchor == Anchor::Start { Anchor::End } else { Anchor::Start };
    // Rounded times alone can exceed a high limit a little.
    let above_limit =
        count_in_flight(points, other_anchor, rounding_s).iter().filter(|count| **count > limit + limit / 10).count();
    8.0 / (8 + above_limit) as f64
}

/// Returns the number of requests in flight at each start.
fn count_in_flight(points: &[Point], anchor: Anchor, rounding_s: f64) -> Vec<usize> {
    let sign = if anchor == Anchor::Start { 1.0 } else { -1.0 };
    let times: Vec<f64> = points.iter().map(|point| point.time).collect();
    let mut others: Vec<f64> =
        points.iter().map(|point| point.time + sign * (point.latency - rounding_s).max(0.0)).collect();
    others.sort_by(f64::total_cmp);
    let [starts, ends] = if anchor == Anchor::Start { [times, others] } else { [others, times] };
    let mut counts = Vec::new();
    let mut ended = 0;
    for (started, start) in starts.into_iter().enumerate() {
        while ended < started && ends[ended] <= start {
            ended += 1;
        }
        counts.push(started - ended);
    }
    counts
}

/// Returns why a reading is implausible. What a header or an option states is not doubted.
pub(super) fn doubts(reading: &Reading<'_>, is_script_log: bool) -> Vec<&'static str> {
    let latency = &reading.latency;
    let [low_s, max_s] = [latency.series.low, latency.series.max].map(|value| value * latency.unit.seconds());
    let rate = reading.rate().unwrap_or(0.0);
    let length_s = latency.series.count as f64 / rate;
    let time_unit = reading.time.as_ref().map_or(Unit::Milliseconds, |time| time.unit);
    let has_free_clock =
        reading.time.as_ref().is_some_and(|time| time.is_inferred && time.series.epoch_unit().is_none());
    let has_known_latency = !latency.is_inferred && !reading.is_difference;
    // The older scripts write milliseconds, and a program with a finer clock likely uses its unit for both columns.
    let has_usual_unit = match latency.unit {
        Unit::Seconds => is_script_log && time_unit == Unit::Milliseconds,
        Unit::Milliseconds => time_unit == Unit::Microseconds && !has_free_clock,
        Unit::Microseconds | Unit::Nanoseconds => time_unit == Unit::Nanoseconds && !has_free_clock,
    };
    let median_s = reading.median_s();
    let mut doubts = Vec::new();
    if reading.is_guess && !reading.is_difference && latency.column.role != Role::Latency && low_s == max_s {
        doubts.push("the latency never varies");
    }
    if has_free_clock && has_known_latency && rate > SHELL_OPS_PER_S_MAX && length_s < 1.0 {
        doubts.push("the log would last less than a second");
    }
    if !latency.is_inferred {
        return doubts;
    }
    if median_s < 100e-6 {
        doubts.push("responses would be faster than a network");
    } else if latency.unit == Unit::Seconds && time_unit != Unit::Seconds && latency.series.resolution >= 1.0 {
        doubts.push("a program with a finer clock would have rounded its latencies to seconds");
    } else if max_s > length_s.max(600.0) || (low_s > length_s && latency.series.count as f64 > CLIENTS_MAX) {
        doubts.push("requests would outlast the whole log");
    } else if low_s >= 1.0 && rate * low_s > IN_FLIGHT_MAX {
        doubts.push("thousands of requests would be in flight throughout");
    } else if has_usual_unit && median_s >= 1.0 && rate * median_s >= CLIENTS_MAX {
        doubts.push("the cluster would be overloaded, unlike in the usual unit");
    }
    doubts
}
