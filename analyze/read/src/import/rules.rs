//! Tests readings against all rows. Evidence compares them with each other; doubts count only where evidence is silent.

use run_folder::operation::Kind;

use super::gaps;
use super::header::{Anchor, Role};
use super::number::{NS_MAX, Unit};
use super::operations::{Request, Status};
use super::reading::{Reading, SHELL_OPS_PER_S_MAX};
use super::survey::ROWS_MIN;

/// Limit on the clients of a script.
pub(super) const CLIENTS_MAX: f64 = 64.0;
/// Limit on the clients of a closed loop, and on the requests that an overloaded cluster has in flight at its fastest.
const IN_FLIGHT_MAX: f64 = 2000.0;
/// Times are steady if the steps between them differ by less than this share of a step.
const STEADY_SHARE: f64 = 0.05;

/// The share of each pattern that a reading leaves unexplained.
#[derive(Debug, Clone, Copy)]
pub(super) struct Misfits {
    order: f64,
    gaps: f64,
    /// Above 1 if the reading makes the starts less regular than the timestamps are.
    pace: f64,
    overlap: f64,
}

impl Misfits {
    pub(super) const UNEXPLAINED: Self = Self { order: 1.0, gaps: 1.0, pace: 1.0, overlap: 1.0 };

    /// Tests a reading on all rows. No rule has a limit in seconds, which would favour one unit of a clock that fits
    /// several.
    pub(super) fn new(reading: &Reading<'_>) -> Self {
        let mut points = points(reading);
        let (Some(clock), [_, _, ..]) = (&reading.time, &points[..]) else { return Self::UNEXPLAINED };
        let float_error = 4.0 * f64::EPSILON * clock.series.high;
        let tick_s = (clock.series.resolution + float_error) * clock.unit.seconds();
        let order = order_misfit(&points, tick_s).min(1.0);
        if points.len() < ROWS_MIN {
            return Self { order, ..Self::UNEXPLAINED };
        }
        points.sort_by(|one, other| one.time.total_cmp(&other.time));
        Self {
            order,
            gaps: gap_misfit(&points, reading, tick_s),
            pace: pace_misfit(&points, reading, tick_s),
            overlap: overlap_misfit(&points, reading, tick_s),
        }
    }

    /// Whether the rival leaves less than half as much of any pattern unexplained.
    pub(super) fn loses_to(self, rival: Self) -> bool {
        self.order > 2.0 * rival.order
            || self.gaps > 2.0 * rival.gaps
            || self.pace.min(1.0) > 2.0 * rival.pace
            || self.overlap > 2.0 * rival.overlap
    }

    /// Returns why these ends lose to starts.
    pub(super) fn sign_of_starts(self, starts: Self) -> Option<&'static str> {
        // A few gaps can fit by chance, so they count only if the pace of the whole log agrees.
        let has_stalled_clients = self.gaps > 2.0 * starts.gaps && starts.pace < 0.95 * self.pace.min(1.0);
        if self.order > 2.0 * starts.order {
            Some("the lines appear to be ordered by timestamp + latency (the end time)")
        } else if self.pace > 2.0 * starts.pace {
            Some("only then do the requests begin at a steady pace")
        } else if self.overlap > 2.0 * starts.overlap || has_stalled_clients {
            Some("only then does each request begin after its client's previous one has ended")
        } else {
            None
        }
    }
}

/// Whether the import would refuse a reading, because most of its time has no requests.
pub(super) fn has_too_many_gaps(reading: &Reading<'_>) -> bool {
    let requests = points(reading).into_iter().map(|point| Request {
        line: 0,
        start_ns: to_ns(point.start),
        end_ns: to_ns(point.end),
        kind: Kind::Put,
        status: Status::Acknowledged,
        phase: None,
    });
    let mut requests: Vec<_> = requests.collect();
    requests.sort_unstable_by_key(|request| request.start_ns);
    gaps::check(&requests, &[]).is_err()
}

fn to_ns(seconds: f64) -> i64 {
    ((seconds * 1e9) as i64).clamp(-NS_MAX / 2, NS_MAX / 2)
}

/// A row in seconds.
#[derive(Clone, Copy)]
struct Point {
    time: f64,
    start: f64,
    end: f64,
    latency: f64,
}

/// Returns the valid rows in the order of the file; none if the log has no times.
fn points(reading: &Reading<'_>) -> Vec<Point> {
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

/// Requests begin at a fixed rate, or each client pauses equally long after its response. `points` are ordered by time.
fn pace_misfit(points: &[Point], reading: &Reading<'_>, tick_s: f64) -> f64 {
    let times: Vec<f64> = points.iter().map(|point| point.time).collect();
    let starts = sorted(points.iter().map(|point| point.start));
    let ends = sorted(points.iter().map(|point| point.end));
    let others_in_flight = count_in_flight(points, reading, reading.anchor, tick_s).into_iter().max().unwrap_or(0);
    let clients = (others_in_flight + 1).min(points.len() / 2);
    // Whichever client got a response, the next request of any client follows it.
    let pauses = spread(&ends, &starts[clients..], tick_s);
    let step_s = (1.0 / reading.rate().unwrap_or(1.0)).max(tick_s);
    // Keeps differences of a few requests, or of a fraction of a tick for each, from deciding.
    let rounding_s = points.len() as f64 * tick_s / 10.0;
    let shows_single_requests = 2.0 * tick_s < step_s;
    let slack_s = if shows_single_requests { rounding_s.min(2.0 * step_s) } else { rounding_s };
    let unexplained_s = schedule_spread(&starts, step_s, tick_s).min(pauses);
    (unexplained_s + slack_s) / (schedule_spread(&times, step_s, tick_s) + slack_s)
}

/// Returns the [`spread`] of sorted times around a schedule that sends single requests, or bursts of them.
fn schedule_spread(times: &[f64], step_s: f64, tick_s: f64) -> f64 {
    let bursts = 1 + times.windows(2).filter(|pair| pair[1] - pair[0] > step_s).count();
    let burst_size = ((times.len() + bursts / 2) / bursts).min(times.len() / 2);
    spread(times, &times[1..], tick_s).min(spread(times, &times[burst_size..], tick_s))
}

fn sorted(values: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values
}

/// Returns by how much the distances between pairs of times differ from the usual one, in total and beyond rounding.
fn spread(earlier: &[f64], later: &[f64], tick_s: f64) -> f64 {
    let distances = sorted(earlier.iter().zip(later).map(|(earlier, later)| later - earlier));
    let median = distances[distances.len() / 2];
    distances.iter().map(|distance| ((distance - median).abs() - tick_s).max(0.0)).sum()
}

/// A closed loop often has as many requests in flight as clients, and never more. The other anchor breaks that limit.
fn overlap_misfit(points: &[Point], reading: &Reading<'_>, tick_s: f64) -> f64 {
    if reading.rate().unwrap_or(0.0) * reading.median_s() > IN_FLIGHT_MAX {
        return 1.0;
    }
    // A schedule explains steady times in any unit, and its requests in flight have a limit by chance.
    let times: Vec<f64> = points.iter().map(|point| point.time).collect();
    let step_s = 1.0 / reading.rate().unwrap_or(1.0);
    if spread(&times, &times[1..], 0.0) < STEADY_SHARE * step_s * times.len() as f64 {
        return 1.0;
    }
    let margin_s = 5.0 * reading.median_s() + tick_s;
    let extent = points[0].time - margin_s..points[points.len() - 1].time + margin_s;
    // A slow request that is moved out of the log overlaps nothing, whichever reading is right.
    if points.iter().any(|point| point.start < extent.start || point.end > extent.end) {
        return 1.0;
    }
    let own = count_in_flight(points, reading, reading.anchor, tick_s);
    let limit = own.iter().copied().max().unwrap_or(0);
    let at_limit: Vec<usize> = own
        .chunks(own.len().div_ceil(4))
        .map(|quarter| quarter.iter().filter(|count| **count == limit).count())
        .collect();
    if at_limit.iter().any(|count| *count < 4 + own.len() / 400) {
        return 1.0;
    }
    let other_anchor = if reading.anchor == Anchor::Start { Anchor::End } else { Anchor::Start };
    let other = count_in_flight(points, reading, other_anchor, tick_s);
    // Rounded times alone can exceed a high limit a little.
    let above_limit = other.into_iter().filter(|count| *count > limit + limit / 10).count();
    8.0 / (8 + above_limit) as f64
}

/// Returns the number of other requests in flight at each start.
fn count_in_flight(points: &[Point], reading: &Reading<'_>, anchor: Anchor, tick_s: f64) -> Vec<usize> {
    let rounding_s = tick_s + reading.latency.series.resolution * reading.latency.unit.seconds();
    let sign = if anchor == Anchor::Start { 1.0 } else { -1.0 };
    let times: Vec<f64> = points.iter().map(|point| point.time).collect();
    let others = sorted(points.iter().map(|point| point.time + sign * (point.latency - rounding_s).max(0.0)));
    let [starts, ends] = if anchor == Anchor::Start { [times, others] } else { [others, times] };
    (0..starts.len()).map(|row| row - ends[..row].partition_point(|end| *end <= starts[row])).collect()
}

/// Returns why a reading is implausible. What a header or an option states is not doubted.
pub(super) fn doubts(reading: &Reading<'_>) -> Vec<&'static str> {
    let latency = &reading.latency;
    let [low_s, max_s] = [latency.series.low, latency.series.max].map(|value| value * latency.unit.seconds());
    let rate = reading.rate().unwrap_or(0.0);
    let length_s = latency.series.count as f64 / rate;
    let time_unit = reading.time.as_ref().map_or(Unit::Milliseconds, |time| time.unit);
    let has_free_clock =
        reading.time.as_ref().is_some_and(|time| time.is_inferred && time.series.epoch_unit().is_none());
    let has_known_latency = !latency.is_inferred && !reading.is_difference;
    let median_s = reading.median_s();
    let mut doubts = Vec::new();
    if reading.is_guess && !reading.is_difference && latency.column.role != Role::Latency && low_s == max_s {
        doubts.push("the latency never varies");
    }
    // Lines that are not in the order of time may have been sorted by latency.
    let is_in_time_order = reading.time.as_ref().is_none_or(|time| time.series.is_ordered);
    let counts_up = latency.series.counts_up && latency.series.count >= ROWS_MIN;
    if reading.is_guess && counts_up && is_in_time_order {
        doubts.push("the latency only grows, like a clock");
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
    } else if max_s > length_s.max(600.0) || (median_s > length_s && latency.series.count as f64 > CLIENTS_MAX) {
        doubts.push("requests would outlast the whole log");
    } else if low_s >= 1.0 && rate * low_s > IN_FLIGHT_MAX {
        doubts.push("thousands of requests would be in flight throughout");
    }
    doubts
}
