//! The times within `during` in which a fault was really in force: without the gaps between pulses or separate faults.

use super::{GUARD_NS, NS_PER_MS, Phases, Window};
use crate::FaultEvent;

/// More pulses count as one window, which bounds the memory that a damaged file can claim.
const PULSES_MAX: i64 = 1_000_000;

/// The schedule of a fault with the shape `pulse`.
#[derive(Debug, Clone, Copy)]
struct Pulses {
    first_ns: i64,
    on_ns: i64,
    period_ns: i64,
    count: i64,
}

impl Pulses {
    /// Returns the pulses that begin before the fault's removal and before `end_ns`; `None` for other shapes.
    fn new(fault: &FaultEvent, end_ns: i64) -> Option<Self> {
        let (on, off) = fault.shape.as_ref()?.strip_prefix("pulse:")?.split_once('/')?;
        let on_ns = parse_ns(on)?;
        let period_ns = on_ns + parse_ns(off)?;
        let length_ns = removal_ns(fault).min(end_ns).saturating_sub(fault.asked_ns);
        let count = (length_ns.max(1) - 1).checked_div(period_ns)? + 1;
        (count <= PULSES_MAX).then_some(Self { first_ns: fault.asked_ns, on_ns, period_ns, count })
    }

    fn window(self, index: i64) -> Window {
        let from_ns = self.first_ns + index * self.period_ns;
        Window { from_ns, to_ns: from_ns.saturating_add(self.on_ns) }
    }
}

/// Reads a time that [`crate::spec::ms_as_typed`] wrote.
fn parse_ns(time: &str) -> Option<i64> {
    let (number, unit_ms) = match time.strip_suffix("ms") {
        Some(number) => (number, 1),
        None => (time.strip_suffix('s')?, 1000),
    };
    Some(i64::from(number.parse::<u32>().ok()?) * unit_ms * NS_PER_MS)
}

fn removal_ns(fault: &FaultEvent) -> i64 {
    fault.asked_clear_ns.into_iter().chain(fault.cleared_ns).min().unwrap_or(i64::MAX)
}

/// Returns the fault as if it had been removed when its last pulse ended, unless it lasts to the end of the workload.
pub(super) fn end_with_last_pulse(fault: &FaultEvent, end_ns: i64) -> FaultEvent {
    let mut fault = fault.clone();
    if let Some(pulses) = Pulses::new(&fault, end_ns) {
        let last_ns = pulses.window(pulses.count - 1).to_ns;
        if last_ns < removal_ns(&fault) && removal_ns(&fault) < end_ns {
            fault.asked_clear_ns = Some(last_ns);
            fault.cleared_ns = Some(last_ns);
            fault.drained_ns = None;
        }
    }
    fault
}

/// Returns the times in which one row of a fault was in force: its pulses, or a single window.
pub fn own_windows(fault: &FaultEvent, end_ns: i64) -> Vec<Window> {
    let Some(from_ns) = fault.applied_ns else { return Vec::new() };
    let whole = Window { from_ns, to_ns: fault.cleared_ns.unwrap_or(end_ns) };
    match Pulses::new(fault, end_ns) {
        Some(pulses) => (0..pulses.count).filter_map(|index| intersect(pulses.window(index), whole)).collect(),
        None => vec![whole],
    }
}

fn intersect(one: Window, other: Window) -> Option<Window> {
    let common = Window { from_ns: one.from_ns.max(other.from_ns), to_ns: one.to_ns.min(other.to_ns) };
    (common.from_ns < common.to_ns).then_some(common)
}

impl Phases {
    /// Returns the parts of [`Self::window`] in which one of the run's `faults` was in force, in order. The times of
    /// pulses are those that were scheduled.
    pub fn windows_in_force(&self, faults: &[FaultEvent]) -> Vec<Window> {
        let Some(whole) = self.window() else { return Vec::new() };
        let own = faults.iter().flat_map(|fault| own_windows(fault, self.end_ns));
        let mut windows: Vec<Window> = own.filter_map(|window| intersect(window, whole)).collect();
        windows.sort_by_key(|window| window.from_ns);
        let mut merged: Vec<Window> = Vec::new();
        for window in windows {
            match merged.last_mut() {
                Some(last) if window.from_ns - last.to_ns <= 2 * GUARD_NS => last.to_ns = last.to_ns.max(window.to_ns),
                Some(_) => merged.push(window),
                None => merged.push(Window { from_ns: whole.from_ns, ..window }),
            }
        }
        // Imported runs have no measured times.
        if merged.is_empty() { vec![whole] } else { merged }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::Shape;

    fn fault(shape: Shape, from_ms: i64, to_ms: i64) -> FaultEvent {
        FaultEvent {
            shape: Some(shape.to_string()),
            asked_ns: from_ms * NS_PER_MS,
            applied_ns: Some(from_ms * NS_PER_MS),
            asked_clear_ns: Some(to_ms * NS_PER_MS),
            cleared_ns: Some(to_ms * NS_PER_MS),
            ..FaultEvent::default()
        }
    }

    #[test]
    fn windows_are_the_times_at_which_the_injector_has_any_strength() {
        for (on_ms, off_ms) in (100..3_100).step_by(100).zip([400, 1_000, 2_500, 9_000].into_iter().cycle()) {
            let shape = Shape::Pulse { on_ms, off_ms };
            let faults = [fault(Shape::Step, 500, 1_000), fault(shape, 2_000, 9_000), fault(Shape::Step, 3_000, 4_000)];
            let phases = Phases::derive(&faults, 0, 10_000 * NS_PER_MS);
            let windows = phases.windows_in_force(&faults);
            assert_eq!(phases.window().unwrap().to_ns, windows.last().unwrap().to_ns, "{shape}");
            for ms in (50..10_000).step_by(100) {
                let is_pulse = (2_000..9_000).contains(&ms) && shape.strength((ms - 2_000) as f64) > 0.0;
                let is_in_window =
                    windows.iter().any(|window| (window.from_ns..window.to_ns).contains(&(ms * NS_PER_MS)));
                assert_eq!(is_in_window, is_pulse || matches!(ms, 500..1_000 | 3_000..4_000), "{shape} at {ms} ms");
            }
        }
    }
}
