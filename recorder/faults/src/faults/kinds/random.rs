//! Draws a random strength for each kind of fault, for `recorder torture`.

use rand::RngExt;
use rand::seq::IndexedRandom;
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::spec::{Distribution, Effect, FaultKind};

/// Returns a random effect that shows within a few seconds and does not stop etcd for good; `None` for kinds that have
/// no effect.
pub fn random_effect(kind: FaultKind, random: &mut Xoshiro256PlusPlus) -> Option<Effect> {
    let delay = |longest_ms: u64, random: &mut Xoshiro256PlusPlus| {
        let delay_us = random.random_range(10..=longest_ms) * 1000;
        let all = [Distribution::Uniform, Distribution::Normal, Distribution::Pareto, Distribution::ParetoNormal];
        if random.random_bool(0.4) {
            (delay_us, delay_us / 4, *all.choose(random).expect("not empty"))
        } else {
            (delay_us, 0, Distribution::Uniform)
        }
    };
    let mut percent = |from: u32, to: u32| f64::from(random.random_range(from..=to));
    Some(match kind {
        FaultKind::Delay => {
            let (delay_us, jitter_us, distribution) = delay(60, random);
            Effect::Delay { delay_us, jitter_us, distribution }
        }
        FaultKind::Fsync => {
            let (delay_us, jitter_us, distribution) = delay(50, random);
            Effect::Fsync { delay_us, jitter_us, distribution }
        }
        FaultKind::Loss => Effect::Loss { loss_percent: percent(10, 35) },
        FaultKind::Gemodel => Effect::Gemodel {
            enter_percent: percent(5, 10),
            leave_percent: percent(25, 40),
            bad_loss_percent: 100.0,
            good_loss_percent: 0.0,
        },
        FaultKind::Rate => Effect::Rate { bit_per_s: random.random_range(32..=100) * 1000 },
        FaultKind::Partition => Effect::Partition,
        FaultKind::Duplicate => Effect::Duplicate { duplicate_percent: percent(10, 30) },
        FaultKind::Reorder => {
            Effect::Reorder { reorder_percent: percent(15, 40), delay_us: random.random_range(10..=40) * 1000 }
        }
        FaultKind::Corrupt => Effect::Corrupt { corrupt_percent: percent(3, 10) },
        FaultKind::Pause => Effect::Pause,
        FaultKind::Kill => Effect::Kill,
        FaultKind::Cpu => Effect::Cpu { cpu_percent: percent(3, 8) },
        FaultKind::None | FaultKind::Pass | FaultKind::Null => return None,
        FaultKind::Defrag | FaultKind::Compact | FaultKind::Snapshot => return None,
        FaultKind::MoveLeader | FaultKind::Restart | FaultKind::Upgrade | FaultKind::Replace => return None,
        FaultKind::WriteBurst | FaultKind::ReadBurst => return None,
    })
}
