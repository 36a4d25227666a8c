//! Computes when the strength of a fault changes within its window, and to what.
//!
//! A strength is a number from 0 to 1, so that ramps and pulses are written once for all mechanisms.

use run_folder::spec::Shape;

/// Interval between the steps of a ramp.
const RAMP_STEP_NS: i64 = 100_000_000;
const NS_PER_MS: i64 = 1_000_000;

/// The changes of a fault's strength, in order. Times are readings of CLOCK_MONOTONIC in nanoseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct Changes {
    shape: Shape,
    from_ns: i64,
    next_ns: i64,
}

impl Changes {
    /// Returns the changes after `now_ns` in a window that began at `from_ns`.
    pub(super) fn new(shape: Shape, from_ns: i64, now_ns: i64) -> Self {
        Self { shape, from_ns, next_ns: next_ns(shape, from_ns, now_ns) }
    }

    /// Returns the time of the next change; the largest number when there is none.
    pub(super) fn next_ns(&self) -> i64 {
        self.next_ns
    }

    /// Takes the next change and returns the strength from then on, from 0 to 1. If later changes are due by `now_ns`
    /// too, takes all of them, so that a slow mechanism does not fall behind.
    pub(super) fn take(&mut self, now_ns: i64) -> f64 {
        let at_ns = self.next_ns.max(now_ns);
        // Slightly after the edge, where rounding does not matter.
        let after_ms = (at_ns - self.from_ns + 1000) as f64 / NS_PER_MS as f64;
        self.next_ns = next_ns(self.shape, self.from_ns, at_ns);
        self.shape.strength(after_ms)
    }
}

fn next_ns(shape: Shape, from_ns: i64, now_ns: i64) -> i64 {
    let after_ns = (now_ns - from_ns).max(0);
    match shape {
        Shape::Step => i64::MAX,
        Shape::Ramp { rise_ms } => {
            let risen_ns = rise_ms as i64 * NS_PER_MS;
            let next_ns = (after_ns / RAMP_STEP_NS + 1) * RAMP_STEP_NS;
            if after_ns >= risen_ns { i64::MAX } else { from_ns + next_ns.min(risen_ns) }
        }
        Shape::Pulse { on_ms, off_ms } => {
            let (on_ns, off_ns) = (on_ms as i64 * NS_PER_MS, off_ms as i64 * NS_PER_MS);
            let turn_ns = after_ns / (on_ns + off_ns) * (on_ns + off_ns);
            let next_ns = if after_ns - turn_ns < on_ns { turn_ns + on_ns } else { turn_ns + on_ns + off_ns };
            from_ns + next_ns
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pulse_changes_at_its_edges_and_a_ramp_in_steps_until_it_has_risen() {
        let changes = |shape, until_ms: i64| {
            let from_ns = 5 * NS_PER_MS;
            let mut changes = Changes::new(shape, from_ns, from_ns);
            let mut at = Vec::new();
            while changes.next_ns() <= until_ms * NS_PER_MS {
                at.push((changes.next_ns() / NS_PER_MS - 5, changes.take(changes.next_ns())));
            }
            at
        };
        let pulse = Shape::Pulse { on_ms: 200, off_ms: 300 };
        assert_eq!(changes(pulse, 1300), [(200, 0.0), (500, 1.0), (700, 0.0), (1000, 1.0), (1200, 0.0)]);
        let ramp = changes(Shape::Ramp { rise_ms: 250 }, 10_000);
        assert_eq!(ramp.iter().map(|(at, _)| *at).collect::<Vec<_>>(), [100, 200, 250]);
        assert!(ramp.is_sorted_by(|a, b| a.1 < b.1) && ramp[2].1 == 1.0);
        assert_eq!(changes(Shape::Step, 10_000), []);
    }
}
