//! Simulates a faulty link for the queue shaper.

use rand::RngExt;
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::spec::Effect;

use crate::faults::LINK_HEADER_BYTES;
use crate::faults::delay_distribution::hold_ns;

/// What happens to a packet in the queue shaper.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fate {
    /// It passes at once, ahead of held packets.
    Pass,
    /// It is dropped.
    Drop,
    /// It is held until this time of CLOCK_MONOTONIC, in nanoseconds.
    HoldUntil(i64),
}

/// A link that the queue shaper simulates: decides what happens to its packets, in the order of their arrival.
#[derive(Debug)]
pub(super) struct Link {
    effect: Effect,
    /// Whether it loses packets at the moment; for [`Effect::Gemodel`].
    is_bad: bool,
    /// When the last queued packet will have left, by CLOCK_MONOTONIC in nanoseconds; for [`Effect::Rate`].
    free_ns: i64,
}

impl Link {
    pub(super) fn new(effect: Effect) -> Self {
        Self { effect, is_bad: false, free_ns: i64::MIN }
    }

    /// Decides on the packet that arrived at this time of CLOCK_MONOTONIC, at the fault's current strength from 0 to 1.
    /// `ip_bytes` is its length from the IP header on, and 0 unless [`Link::needs_lengths`].
    pub(super) fn fate(&mut self, at_ns: i64, ip_bytes: u32, strength: f64, random: &mut Xoshiro256PlusPlus) -> Fate {
        let mut is_hit = |percent: f64| random.random::<f64>() * 100.0 < percent;
        let drop_if = |is_lost| if is_lost { Fate::Drop } else { Fate::Pass };
        match self.effect {
            // As with netem, packets may overtake each other.
            Effect::Delay { delay_us, jitter_us, distribution } => {
                let delay_us = delay_us as f64 * strength;
                let jitter_us = jitter_us as f64 * strength;
                Fate::HoldUntil(at_ns + hold_ns(delay_us, jitter_us, distribution, random))
            }
            Effect::Loss { loss_percent } => drop_if(is_hit(loss_percent * strength)),
            Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent } => {
                let (turns_percent, loss_percent) =
                    if self.is_bad { (leave_percent, bad_loss_percent) } else { (enter_percent, good_loss_percent) };
                // As with netem, the packet sees the current state, and the next packet the changed one.
                self.is_bad ^= is_hit(turns_percent);
                drop_if(is_hit(loss_percent * strength))
            }
            Effect::Rate { bit_per_s } => {
                let bits = f64::from(8 * (ip_bytes + LINK_HEADER_BYTES));
                let takes_ns = (bits / bit_per_s as f64 * strength * 1e9) as i64;
                self.free_ns = at_ns.max(self.free_ns).saturating_add(takes_ns);
                Fate::HoldUntil(self.free_ns)
            }
            Effect::Partition => drop_if(strength > 0.0),
            Effect::Reorder { reorder_percent, .. } if is_hit(reorder_percent) => Fate::Pass,
            Effect::Reorder { delay_us, .. } => Fate::HoldUntil(at_ns + (delay_us as f64 * strength * 1000.0) as i64),
            // Held for no time, so that it takes the same path through the shaper as a delayed packet.
            Effect::Pass => Fate::HoldUntil(at_ns),
            // The shaper has no packets of these.
            Effect::Null | Effect::Duplicate { .. } | Effect::Corrupt { .. } => Fate::Pass,
            Effect::Pause | Effect::Kill | Effect::Cpu { .. } | Effect::Fsync { .. } | Effect::Maintain { .. } => {
                Fate::Pass
            }
        }
    }

    /// Whether it needs the lengths of packets.
    pub(super) fn needs_lengths(&self) -> bool {
        matches!(self.effect, Effect::Rate { .. })
    }

    /// Whether it ever holds packets; if not, there are none to release when the fault ends.
    pub(super) fn holds(&self) -> bool {
        !matches!(self.effect, Effect::Loss { .. } | Effect::Gemodel { .. } | Effect::Partition)
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;
    use crate::faults::evidence::verdict;

    fn random() -> Xoshiro256PlusPlus {
        Xoshiro256PlusPlus::seed_from_u64(3)
    }

    #[test]
    fn under_a_rate_packets_leave_one_after_the_other() {
        let mut link = Link::new(Effect::Rate { bit_per_s: 1_000_000 });
        // 125 bytes including the link's header are 1000 bits, which take a millisecond.
        let mut fate =
            |at_ms: i64, strength| match link.fate(at_ms * 1_000_000, 125 - LINK_HEADER_BYTES, strength, &mut random())
            {
                Fate::HoldUntil(due_ns) => due_ns as f64 / 1e6,
                other => panic!("{other:?}"),
            };
        assert_eq!([fate(10, 1.0), fate(10, 1.0), fate(11, 1.0)], [11.0, 12.0, 13.0]);
        assert_eq!([fate(20, 1.0), fate(30, 0.5), fate(40, 0.0)], [21.0, 30.5, 40.0]);
    }

    #[test]
    fn losses_come_in_bursts_at_the_stationary_rate() {
        let bursts = Effect::Gemodel {
            enter_percent: 1.0,
            leave_percent: 20.0,
            bad_loss_percent: 100.0,
            good_loss_percent: 0.0,
        };
        let (mut link, mut random) = (Link::new(bursts), random());
        let lost: Vec<bool> = (0..400_000).map(|_| link.fate(0, 0, 1.0, &mut random) == Fate::Drop).collect();
        let share = lost.iter().filter(|lost| **lost).count() as f64 / lost.len() as f64;
        assert!((share * 100.0 - bursts.severity().unwrap()).abs() < 0.3, "{share}");
        let began = lost.windows(2).filter(|pair| !pair[0] && pair[1]).count() as f64;
        let mean_length = share * lost.len() as f64 / began;
        assert!((mean_length - 5.0).abs() < 0.3, "bursts of {mean_length} packets");
        // Means of 1000 packets must vary as much as those of the equivalent number of independent ones.
        let means: Vec<f64> =
            lost.chunks(1000).map(|part| part.iter().filter(|lost| **lost).count() as f64 / 1000.0).collect();
        let variance = means.iter().map(|mean| (mean - share).powi(2)).sum::<f64>() / means.len() as f64;
        let expected = share * (1.0 - share) / 1000.0 * verdict::packets_per_independent(bursts);
        assert!((0.7..1.4).contains(&(variance / expected)), "{variance} {expected}");
    }
}
