//! Translates an effect into the arguments of a netem qdisc.

use run_folder::spec::{Distribution, Effect};

/// Returns the arguments of the netem qdisc at this strength, as `tc` takes them after `netem limit N`; empty for an
/// effect that netem does not have, or that is nothing at this strength.
pub(super) fn netem_arguments(effect: Effect, strength: f64) -> String {
    let scaled = |us: u64| (us as f64 * strength).round() as u64;
    match effect {
        // The kernel keeps a rate and a corruption that a change leaves out. A rate of 0 means no limit.
        Effect::Rate { .. } if strength == 0.0 => "rate 0bit".to_owned(),
        Effect::Corrupt { corrupt_percent } => format!("corrupt {}%", corrupt_percent * strength),
        _ if strength == 0.0 => String::new(),
        Effect::Delay { delay_us, jitter_us, distribution } => {
            match (scaled(delay_us), scaled(jitter_us), distribution) {
                (0, ..) => String::new(),
                (delay_us, 0, _) => format!("delay {delay_us}us"),
                (delay_us, jitter_us, Distribution::Uniform) => format!("delay {delay_us}us {jitter_us}us"),
                (delay_us, jitter_us, other) => {
                    format!("delay {delay_us}us {jitter_us}us distribution {}", other.as_str())
                }
            }
        }
        Effect::Loss { loss_percent } => format!("loss random {}%", loss_percent * strength),
        // The strength scales the probabilities of loss, not how long the link stays good or bad.
        Effect::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent } => format!(
            "loss gemodel {enter_percent}% {leave_percent}% {}% {}%",
            bad_loss_percent * strength,
            good_loss_percent * strength
        ),
        // Half of the strength means twice the rate, because the strength scales the time that a packet takes.
        Effect::Rate { bit_per_s } => format!("rate {}bit", (bit_per_s as f64 / strength).round()),
        Effect::Partition => "loss random 100%".to_owned(),
        Effect::Duplicate { duplicate_percent } => format!("duplicate {}%", duplicate_percent * strength),
        Effect::Reorder { delay_us, .. } if scaled(delay_us) == 0 => String::new(),
        Effect::Reorder { reorder_percent, delay_us } => {
            format!("delay {}us reorder {reorder_percent}%", scaled(delay_us))
        }
        Effect::Pass | Effect::Null => String::new(),
        Effect::Pause | Effect::Kill | Effect::Cpu { .. } | Effect::Fsync { .. } | Effect::Maintain { .. } => {
            String::new()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn effects_are_said_in_netems_words() {
        let jitter = |distribution| Effect::Delay { delay_us: 20_000, jitter_us: 5_000, distribution };
        let bursts =
            Effect::Gemodel { enter_percent: 1.0, leave_percent: 10.0, bad_loss_percent: 70.0, good_loss_percent: 0.1 };
        for (effect, strength, words) in [
            (Effect::delay(20_000), 1.0, "delay 20000us"),
            (jitter(Distribution::Uniform), 1.0, "delay 20000us 5000us"),
            (jitter(Distribution::Pareto), 1.0, "delay 20000us 5000us distribution pareto"),
            (jitter(Distribution::Pareto), 0.5, "delay 10000us 2500us distribution pareto"),
            (Effect::Loss { loss_percent: 12.5 }, 1.0, "loss random 12.5%"),
            (Effect::Rate { bit_per_s: 1_000_000 }, 1.0, "rate 1000000bit"),
            (Effect::Partition, 1.0, "loss random 100%"),
            // A pulse lets everything through in between.
            (Effect::Partition, 0.0, ""),
            (Effect::Duplicate { duplicate_percent: 5.0 }, 1.0, "duplicate 5%"),
            (Effect::Corrupt { corrupt_percent: 0.5 }, 1.0, "corrupt 0.5%"),
            (Effect::Reorder { reorder_percent: 25.0, delay_us: 10_000 }, 1.0, "delay 10000us reorder 25%"),
            (bursts, 1.0, "loss gemodel 1% 10% 70% 0.1%"),
            (Effect::Rate { bit_per_s: 1_000_000 }, 0.0, "rate 0bit"),
            (Effect::Corrupt { corrupt_percent: 0.5 }, 0.0, "corrupt 0%"),
        ] {
            assert_eq!(netem_arguments(effect, strength), words);
        }
    }
}
