//! Computes positions, ranges and ticks of axes.

use analyze_read::numbers::{grouped, round_values};

use super::canvas::text_width;
use super::panels::TICK;
use super::scale::{Domain, Transform};

/// A longer logarithmic axis has labels only at the powers of ten.
pub(super) const LABELLED_DECADES_MAX: f64 = 2.2;

/// A range of values and the range of pixels that shows it.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Axis {
    pub(super) values: (f64, f64),
    pub(super) pixels: (f64, f64),
    pub(super) transform: Transform,
}

impl Axis {
    pub(super) fn new(domain: impl Into<Domain>, pixels: (f64, f64)) -> Self {
        let Domain { range, transform } = domain.into();
        Self { values: range, pixels, transform }
    }

    pub(super) fn domain(&self) -> Domain {
        Domain { range: self.values, transform: self.transform }
    }

    /// The pixel of a value; values outside of the range are moved to its end.
    pub(super) fn at(&self, value: f64) -> f64 {
        let [from, to, value] = [self.values.0, self.values.1, value].map(|value| self.transform.apply(value));
        let share = if to > from { ((value - from) / (to - from)).clamp(0.0, 1.0) } else { 0.5 };
        self.pixels.0 + share * (self.pixels.1 - self.pixels.0)
    }

    pub(super) fn contains(&self, value: f64) -> bool {
        (self.values.0..=self.values.1).contains(&value)
    }

    /// Keeps the labelled ticks of a horizontal, logarithmic axis that have room: all, or every nth power of ten.
    pub(super) fn spaced(&self, mut ticks: Vec<Tick>) -> Vec<Tick> {
        ticks.retain(|tick| tick.label.is_some());
        let mut kept = ticks.clone();
        if self.transform == Transform::Identity && ticks.iter().filter(|tick| tick.is_decade()).count() > 1 {
            ticks.retain(Tick::is_decade);
        }
        for step in 1..=ticks.len() {
            if self.has_room_for(&kept) {
                break;
            }
            kept = ticks.iter().step_by(step).cloned().collect();
        }
        self.without_overhang(kept)
    }

    /// Returns round ticks of a time axis, as many as have room. If it begins before 0, one of them follows 0.
    pub(super) fn time_ticks(&self) -> Vec<Tick> {
        if self.transform == Transform::Log10 {
            return self.spaced(self.domain().ticks(log_ticks));
        }
        let most = (((self.pixels.1 - self.pixels.0) / 45.0) as usize).clamp(6, 10);
        let mut choices = (1..=most).rev().map(|steps| linear_ticks(self.values, steps));
        let mut ticks = choices.find(|ticks| self.has_room_for(ticks)).unwrap_or_default();
        if self.values.1 > 0.0 && ticks.iter().all(|tick| tick.value < 1e-9) {
            ticks.extend(linear_ticks((0.0, self.values.1), 4).pop());
            if !self.has_room_for(&ticks) {
                ticks.pop();
            }
        }
        self.without_overhang(ticks)
    }

    /// Keeps the labelled ticks of a vertical axis that have room. On a logarithmic one, powers of ten go first.
    pub(super) fn stacked(&self, mut ticks: Vec<Tick>) -> Vec<Tick> {
        ticks.retain(|tick| tick.label.is_some() && !is_outside(tick.value, self.values));
        ticks.sort_by_key(|tick| !tick.is_decade());
        let mut kept: Vec<Tick> = Vec::new();
        for tick in ticks {
            if kept.iter().all(|other| (self.at(tick.value) - self.at(other.value)).abs() > TICK.size + 1.0) {
                kept.push(tick);
            }
        }
        kept
    }

    /// Removes the labels that have no room on a horizontal axis. Ticks must ascend, and the last one keeps its label.
    pub(super) fn thinned(&self, mut ticks: Vec<Tick>) -> Vec<Tick> {
        let mut free_until = f64::MAX;
        for tick in ticks.iter_mut().rev() {
            if self.at(tick.value) + tick.width() / 2.0 <= free_until {
                free_until = self.at(tick.value) - tick.width() / 2.0 - 4.0;
            } else {
                tick.label = None;
            }
        }
        ticks
    }

    /// Whether the labels of these ticks stay apart on a horizontal axis.
    pub(super) fn has_room_for(&self, ticks: &[Tick]) -> bool {
        ticks.windows(2).all(|pair| {
            self.at(pair[1].value) - self.at(pair[0].value) >= (pair[0].width() + pair[1].width()) / 2.0 + 5.0
        })
    }

    /// Removes the labels that would reach those of the next panel.
    pub(super) fn without_overhang(&self, mut ticks: Vec<Tick>) -> Vec<Tick> {
        const OVERHANG_MAX: f64 = 11.5;
        for tick in &mut ticks {
            let x = self.at(tick.value);
            if tick.width() / 2.0 > (x - self.pixels.0).min(self.pixels.1 - x) + OVERHANG_MAX {
                tick.label = None;
            }
        }
        ticks
    }
}

/// A tick and its label; a tick without one is only a fine grid line.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Tick {
    pub(super) value: f64,
    pub(super) label: Option<String>,
}

impl Tick {
    pub(super) fn new(value: f64, label: impl Into<String>) -> Self {
        Self { value, label: Some(label.into()) }
    }

    fn width(&self) -> f64 {
        self.label.as_ref().map_or(0.0, |label| text_width(label, TICK))
    }

    /// Whether the value, a logarithm, is that of a power of ten.
    pub(super) fn is_decade(&self) -> bool {
        (self.value - self.value.round()).abs() < 1e-6
    }
}

/// Whether a value lies outside a range by more than a rounding error.
pub(super) fn is_outside(value: f64, (low, high): (f64, f64)) -> bool {
    value < low - 1e-9 || value > high + 1e-9
}

/// The smallest and the largest value.
pub(super) fn extent(values: impl Iterator<Item = f64>) -> Option<(f64, f64)> {
    values.map(|value| (value, value)).reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)))
}

/// Returns a range for logarithms, with some room at both ends.
pub(super) fn padded_extent(values: impl Iterator<Item = f64>) -> (f64, f64) {
    let (from, to) = extent(values).unwrap_or((0.0, 1.0));
    let room = 0.04 * (to - from).max(1.0);
    (from - room, to + room)
}

/// log10 of milliseconds, of a microsecond at least: a logarithm has no zero.
pub(super) fn log_ms(ms: f64) -> f64 {
    ms.max(1e-3).log10()
}

/// Milliseconds with three digits, from their logarithm.
pub(super) fn milliseconds(log_ms: f64) -> String {
    let decimals = (2.0 - log_ms.floor()).clamp(0.0, 3.0) as usize;
    format!("{:.decimals$}", 10_f64.powf(log_ms))
}

/// Ticks at round values, at most `most` steps of them.
pub(super) fn linear_ticks(range: (f64, f64), most: usize) -> Vec<Tick> {
    let (values, decimals) = round_values(range, most);
    let ticks = values.map(|value| {
        let digits =
            if decimals == 0 { grouped(value.abs().round() as u64) } else { format!("{:.decimals$}", value.abs()) };
        Tick::new(value, if value < -1e-9 { format!("−{digits}") } else { digits })
    });
    ticks.collect()
}

/// Ticks of a logarithmic axis whose values are log10 of milliseconds. Where it shows few decades, 2 and 5 have
/// labels too; a range too short for two such labels has round numbers.
pub(super) fn log_ticks((from, to): (f64, f64)) -> Vec<Tick> {
    let labelled: &[u32] = if to - from <= LABELLED_DECADES_MAX { &[1, 2, 5] } else { &[1] };
    let mut ticks = Vec::new();
    for decade in (from.floor() as i32)..=(to.ceil() as i32) {
        for digit in 1..10_u32 {
            let value = f64::from(decade) + f64::from(digit).log10();
            if (from - 1e-9..=to + 1e-9).contains(&value) {
                let decimals = usize::try_from(-decade).unwrap_or(0);
                let label = || match f64::from(digit) * 10_f64.powi(decade) {
                    whole if decimals == 0 => grouped(whole.round() as u64),
                    part => format!("{part:.decimals$}"),
                };
                let label = labelled.contains(&digit).then(label);
                ticks.push(Tick { value, label });
            }
        }
    }
    if ticks.iter().filter(|tick| tick.label.is_some()).count() >= 2 {
        return ticks;
    }
    let round = |most: usize| linear_ticks((10_f64.powf(from), 10_f64.powf(to)), most);
    let labelled = (3..12).map(round).find(|round| round.len() >= 2).unwrap_or_default();
    labelled.into_iter().map(|tick| Tick { value: tick.value.log10(), ..tick }).collect()
}

/// As [`log_ticks`], but with more labels on an axis that spans less than a factor of ten.
pub(super) fn dense_log_ticks((from, to): (f64, f64)) -> Vec<Tick> {
    if to - from > 1.0 {
        return log_ticks((from, to));
    }
    let ticks = linear_ticks((10_f64.powf(from), 10_f64.powf(to)), 6).into_iter();
    ticks.map(|tick| Tick { value: tick.value.log10(), ..tick }).collect()
}

/// Ticks of an axis of ratios (log10), as in `/4 /2 1 ×2 ×4`: of `factors` those that have `gap` pixels to the ones
/// before.
pub(super) fn factor_ticks(axis: &Axis, factors: &[f64], gap: impl Fn(&Tick, &Tick) -> f64) -> Vec<Tick> {
    let mut ticks = vec![Tick::new(0.0, "1")];
    for (factor, mark, sign) in factors.iter().flat_map(|&factor| [(factor, "×", 1.0), (factor, "/", -1.0)]) {
        let factor_in_words = if factor.fract() == 0.0 { grouped(factor as u64) } else { factor.to_string() };
        let tick = Tick::new(sign * factor.log10(), format!("{mark}{factor_in_words}"));
        let is_apart = |other: &Tick| (axis.at(tick.value) - axis.at(other.value)).abs() >= gap(&tick, other);
        if (axis.values.0..=axis.values.1).contains(&tick.value) && ticks.iter().all(is_apart) {
            ticks.push(tick);
        }
    }
    ticks
}

/// Returns ticks in per cent for an axis of ratios (log10): the roundest ones that are `gap` pixels apart.
pub(super) fn percent_ticks(axis: &Axis, gap: f64) -> Vec<Tick> {
    let decades = [100.0, 10.0, 1.0, 0.1, 0.01];
    let between = [50.0, 200.0, 20.0, 500.0, 5.0, 2.0, 80.0, 120.0, 150.0, 70.0, 30.0, 90.0, 110.0, 95.0, 105.0];
    let mut ticks: Vec<Tick> = Vec::new();
    for percent in decades.into_iter().chain(between) {
        let value = f64::log10(percent / 100.0);
        let has_room = ticks.iter().all(|other| (axis.at(value) - axis.at(other.value)).abs() >= gap);
        if has_room && !is_outside(value, axis.values) {
            ticks.push(Tick::new(value, format!("{percent} %")));
        }
    }
    ticks
}

/// Returns ticks for ratios (log10) on a linear axis, as factors or in per cent.
pub(super) fn linear_ratio_ticks(axis: &Axis, is_percent: bool) -> Vec<Tick> {
    let ticks = axis.domain().ticks(log_ticks).into_iter().map(|Tick { value, label }| {
        let percent = (1e5 * 10_f64.powf(value)).round() / 1e3;
        let label = label.map(|factor| if is_percent { format!("{percent} %") } else { format!("×{factor}") });
        Tick { value, label }
    });
    ticks.collect()
}

/// The range of an axis that shows every ratio (log10), 1, and `least` to both sides, with some `room`. Of intervals it
/// shows no more than a factor of three beyond that: two repeats can give one over many decades, and nothing else could
/// be read.
pub(super) fn ratio_range(
    ratios: impl Iterator<Item = f64>,
    intervals: impl Iterator<Item = (f64, f64)>,
    least: f64,
    room: f64,
) -> (f64, f64) {
    let widened = |(from, to): (f64, f64), number: f64| match number.is_finite() {
        true => (from.min(number), to.max(number)),
        false => (from, to),
    };
    let of_ratios = ratios.fold((-least.log10(), least.log10()), widened);
    let allowed = (of_ratios.0 - 3_f64.log10(), of_ratios.1 + 3_f64.log10());
    let ends = intervals.flat_map(|(low, high)| [low, high]).map(|end| end.clamp(allowed.0, allowed.1));
    let (from, to) = ends.fold(of_ratios, widened);
    (from - room * (to - from), to + room * (to - from))
}

/// Moves positions apart until neighbours have `gap` between them, within `(from, to)` and with the least sum of
/// squared shifts. The result is in the order of `wanted`.
///
/// After subtracting the gaps this is isotonic regression, computed by pooling adjacent violators (R. E. Barlow et al.,
/// "Statistical Inference under Order Restrictions", 1972).
pub(super) fn spread(wanted: &[f64], gap: f64, (from, to): (f64, f64)) -> Vec<f64> {
    let mut order: Vec<usize> = (0..wanted.len()).collect();
    order.sort_by(|&a, &b| wanted[a].total_cmp(&wanted[b]));
    // A pool is (sum, count) of the positions without the gaps.
    let mut pools: Vec<(f64, usize)> = Vec::new();
    for (rank, &at) in order.iter().enumerate() {
        let mut pool = (wanted[at] - rank as f64 * gap, 1);
        while let Some(&(sum, count)) = pools.last().filter(|(sum, count)| sum / *count as f64 > pool.0 / pool.1 as f64)
        {
            pool = (pool.0 + sum, pool.1 + count);
            pools.pop();
        }
        pools.push(pool);
    }
    let highest = (to - wanted.len().saturating_sub(1) as f64 * gap).max(from);
    let placed =
        pools.iter().flat_map(|&(sum, count)| std::iter::repeat_n((sum / count as f64).clamp(from, highest), count));
    let mut result = vec![0.0; wanted.len()];
    for (rank, (position, at)) in placed.zip(order).enumerate() {
        result[at] = position + rank as f64 * gap;
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(ticks: &[Tick]) -> Vec<&str> {
        ticks.iter().filter_map(|tick| tick.label.as_deref()).collect()
    }

    #[test]
    fn ticks_are_round_numbers() {
        assert_eq!(labels(&linear_ticks((0.0, 120.0), 6)), ["0", "20", "40", "60", "80", "100", "120"]);
        assert_eq!(labels(&linear_ticks((0.0, 12_000.0), 4)), ["0", "5,000", "10,000"]);
        assert_eq!(labels(&linear_ticks((0.0, 0.5), 5)), ["0.0", "0.1", "0.2", "0.3", "0.4", "0.5"]);
        assert_eq!(labels(&log_ticks((-1.0, 3.0))), ["0.1", "1", "10", "100", "1,000"]);
        assert_eq!(labels(&log_ticks((0.0, 1.0))), ["1", "2", "5", "10"]);
    }

    #[test]
    fn short_logarithmic_axes_have_two_ticks_at_least() {
        let ticks = log_ticks((1.6_f64.log10(), 4.6_f64.log10()));
        assert_eq!(labels(&ticks), ["2", "3", "4"]);
        assert!((ticks[1].value - 3_f64.log10()).abs() < 1e-12);
        assert_eq!(labels(&log_ticks((0.82_f64.log10(), 1.3_f64.log10()))), ["1.0", "1.2"]);
        assert_eq!(labels(&log_ticks((210_f64.log10(), 290_f64.log10()))), ["220", "240", "260", "280"]);
    }

    #[test]
    fn labels_are_moved_apart_evenly_and_stay_inside() {
        assert_eq!(spread(&[50.0, 10.0], 20.0, (0.0, 100.0)), [50.0, 10.0]);
        assert_eq!(spread(&[50.0, 50.0, 50.0], 20.0, (0.0, 100.0)), [30.0, 50.0, 70.0]);
        assert_eq!(spread(&[98.0, 99.0], 20.0, (0.0, 100.0)), [80.0, 100.0]);
        assert_eq!(spread(&[1.0, 2.0], 20.0, (0.0, 100.0)), [0.0, 20.0]);
        assert_eq!(spread(&[], 20.0, (0.0, 100.0)), Vec::<f64>::new());
    }
}
