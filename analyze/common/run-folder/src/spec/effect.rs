//! Describes the kinds of faults: their values, names, and the strength of each as one number. What the recorder does
//! for each kind starts in its module `faults::kinds`.

use std::mem::take;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::etcd::Version;

/// The kinds of faults as typed.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, ValueEnum, strum::Display, strum::VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum FaultKind {
    /// No fault
    None,
    /// Delay each packet
    Delay,
    /// Drop packets at random
    Loss,
    /// Drop packets in bursts (Gilbert-Elliott model)
    Gemodel,
    /// Limit the bandwidth
    Rate,
    /// Drop every packet: the member is cut off
    Partition,
    /// Send packets twice; netem only
    Duplicate,
    /// Deliver some packets out of order
    Reorder,
    /// Flip a bit in packets, so that the receiver drops them; netem only
    Corrupt,
    /// Freeze the member's process
    Pause,
    /// Kill the member's process and restart it when the fault ends
    Kill,
    /// Limit the member's CPU time to a percentage of one CPU
    Cpu,
    /// Delay the member's fsync and fdatasync calls, like a slow disk
    Fsync,
    /// Pass packets through the fault mechanism unchanged, to measure its overhead
    Pass,
    /// Match and count packets without affecting them (a control)
    Null,
    /// Maintenance: defragment the member's database
    Defrag,
    /// Maintenance: compact the history of all keys, by sending the request to the member
    Compact,
    /// Maintenance: take a snapshot backup from the member
    Snapshot,
    /// Maintenance: make the member the leader
    MoveLeader,
    /// Maintenance: shut the member down cleanly and restart it with its data
    Restart,
    /// Maintenance: restart the member with another etcd version, such as 3.7
    Upgrade,
    /// Maintenance: replace the member with a new one, which copies the data
    Replace,
    /// Load: extra clients send back-to-back puts to the member
    WriteBurst,
    /// Load: extra clients repeatedly read up to 32 MiB of keys from the member
    ReadBurst,
}

/// What the clients of a burst send.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BurstKind {
    /// Puts.
    Write,
    /// Reads of many keys.
    Read,
}

/// Maintenance of a member, or another task of `--do`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Maintenance {
    /// The member writes its database anew, without free pages, and does nothing else meanwhile.
    Defrag,
    /// All members delete the history of all keys.
    Compact,
    /// The member sends its database.
    Snapshot,
    /// The member becomes the leader.
    MoveLeader,
    /// The member ends and starts again.
    Restart,
    /// The member ends and starts again with another version of etcd.
    Upgrade {
        /// That version.
        to: Version,
    },
    /// The member is removed, and a new one is added as a learner and promoted.
    Replace,
    /// Further clients send requests to the member for a given time.
    Burst {
        /// What they send.
        kind: BurstKind,
        /// Number of clients, each with one request at a time.
        clients: u16,
    },
}

/// The effect of a fault on packets, where the words have netem's meaning, or on the member itself.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, IntoStaticStr)]
#[serde(rename_all = "snake_case", tag = "kind")]
#[strum(serialize_all = "kebab-case")]
pub enum Effect {
    /// Each packet is held for `delay_us`, plus a randomly drawn jitter.
    Delay {
        /// Mean hold time.
        delay_us: u64,
        /// Half the width of the uniform distribution around it, or the standard deviation of another one.
        jitter_us: u64,
        /// How the jitter is distributed.
        #[serde(default)]
        distribution: Distribution,
    },
    /// Each packet is dropped with this probability, independently.
    Loss {
        /// 0 to 100.
        loss_percent: f64,
    },
    /// Packets are dropped in bursts: the link is in a good or a bad state, and may change between them with each
    /// packet (E. N. Gilbert, BSTJ 39, 1960; E. O. Elliott, BSTJ 42, 1963). All values in percent.
    Gemodel {
        /// Probability that a good link turns bad before a packet (`p`).
        enter_percent: f64,
        /// Probability that a bad link turns good before a packet (`r`).
        leave_percent: f64,
        /// Loss while the link is bad (`1-h`).
        bad_loss_percent: f64,
        /// Loss while it is good (`1-k`).
        good_loss_percent: f64,
    },
    /// Packets are sent one after the other at this rate at most.
    Rate {
        /// Bits per second, headers of the link included.
        bit_per_s: u64,
    },
    /// No packet gets through.
    Partition,
    /// Each packet is sent twice with this probability.
    Duplicate {
        /// 0 to 100.
        duplicate_percent: f64,
    },
    /// Each packet is held for `delay_us`, except that with this probability one is sent at once and overtakes others.
    Reorder {
        /// Probability to be sent at once, 0 to 100.
        reorder_percent: f64,
        /// Hold time of the others.
        delay_us: u64,
    },
    /// Each packet has one bit flipped with this probability; checksums make the receiver drop it.
    Corrupt {
        /// 0 to 100.
        corrupt_percent: f64,
    },
    /// The member's process is stopped.
    Pause,
    /// The member's process is killed at the beginning and started again with its data at the end.
    Kill,
    /// The member's process gets at most this much CPU time.
    Cpu {
        /// Percent of one CPU.
        cpu_percent: f64,
    },
    /// Each fsync and fdatasync of the member is delayed by `delay_us`, plus a randomly drawn jitter, before it is
    /// executed.
    Fsync {
        /// Mean hold time.
        delay_us: u64,
        /// As in [`Effect::Delay`].
        jitter_us: u64,
        /// How the jitter is distributed.
        #[serde(default)]
        distribution: Distribution,
    },
    /// Each packet goes through the mechanism and is passed on at once. Such a run shows the small but real cost of the
    /// mechanism itself.
    Pass,
    /// The whole mechanism is active and its rules match and count each packet, but no packet is diverted. Such a run
    /// must show no effect.
    Null,
    /// The member is maintained. This lasts as long as it takes.
    Maintain {
        /// What is done.
        task: Maintenance,
    },
}

impl Effect {
    /// A delay without jitter.
    pub fn delay(delay_us: u64) -> Self {
        Self::Delay { delay_us, jitter_us: 0, distribution: Distribution::Uniform }
    }

    /// The kind's name, as in `faults.parquet`.
    pub fn kind(self) -> &'static str {
        match self {
            Self::Maintain { task: Maintenance::Burst { kind: BurstKind::Write, .. } } => "write-burst",
            Self::Maintain { task: Maintenance::Burst { kind: BurstKind::Read, .. } } => "read-burst",
            Self::Maintain { task } => task.into(),
            _ => self.into(),
        }
    }

    /// Whether it acts on packets, and not on the member itself.
    pub fn is_on_packets(self) -> bool {
        !matches!(self, Self::Pause | Self::Kill | Self::Cpu { .. } | Self::Fsync { .. } | Self::Maintain { .. })
    }

    /// Whether it is a task of `--do`. Only the end of a burst is planned.
    pub fn is_maintenance(self) -> bool {
        matches!(self, Self::Maintain { .. })
    }

    /// Whether it is a burst of load.
    pub fn is_burst(self) -> bool {
        matches!(self, Self::Maintain { task: Maintenance::Burst { .. } })
    }

    /// Whether it is maintenance after which another process is the member.
    pub fn restarts(self) -> bool {
        use Maintenance::{Replace, Restart, Upgrade};
        matches!(self, Self::Maintain { task: Restart | Upgrade { .. } | Replace })
    }

    /// Describes its strength, as in `20ms ± 5ms`; `None` for kinds without one.
    pub(crate) fn describe_strength(self) -> Option<String> {
        let value = self.typed_value()?;
        Some(match self {
            Self::Rate { bit_per_s } => format!("{}mbit", bit_per_s as f64 / 1e6),
            Self::Delay { jitter_us, distribution, .. } | Self::Fsync { jitter_us, distribution, .. }
                if jitter_us > 0 =>
            {
                match distribution {
                    Distribution::Uniform => format!("{value} ± {}", us_as_typed(jitter_us)),
                    other => format!("{value} ± {} ({})", us_as_typed(jitter_us), other.as_str()),
                }
            }
            Self::Gemodel { .. } => format!("{value} ({:.3}% lost)", self.severity()?),
            _ => value,
        })
    }

    /// Its strength as it is typed after `--value`; `None` of kinds without one.
    pub fn typed_value(self) -> Option<String> {
        match self {
            Self::Delay { delay_us, .. } | Self::Fsync { delay_us, .. } => Some(us_as_typed(delay_us)),
            Self::Loss { loss_percent: percent }
            | Self::Duplicate { duplicate_percent: percent }
            | Self::Corrupt { corrupt_percent: percent }
            | Self::Cpu { cpu_percent: percent } => Some(format!("{percent}%")),
            Self::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent } => {
                Some(format!("{enter_percent}%,{leave_percent}%,{bad_loss_percent}%,{good_loss_percent}%"))
            }
            Self::Rate { bit_per_s } => Some(format!("{}kbit", bit_per_s as f64 / 1e3)),
            Self::Reorder { reorder_percent, delay_us } => {
                Some(format!("{reorder_percent}%,{}", us_as_typed(delay_us)))
            }
            Self::Maintain { task: Maintenance::Upgrade { to } } => Some(to.to_string()),
            Self::Maintain { task: Maintenance::Burst { clients, .. } } => Some(clients.to_string()),
            Self::Partition | Self::Pause | Self::Kill | Self::Pass | Self::Null | Self::Maintain { .. } => None,
        }
    }

    /// Returns the strength in the unit of the kind's [`SeverityScale`]; for bursts, the long-run loss. `None` for
    /// kinds without a value.
    pub fn severity(self) -> Option<f64> {
        self.split_severity().0
    }

    /// Returns the effect without its [`Effect::severity`]. Effects that differ only in severity give the same value.
    pub fn without_severity(self) -> Self {
        self.split_severity().1
    }

    fn split_severity(mut self) -> (Option<f64>, Self) {
        let severity = match &mut self {
            Self::Delay { delay_us, .. } | Self::Fsync { delay_us, .. } => take(delay_us) as f64 / 1e3,
            Self::Rate { bit_per_s } => take(bit_per_s) as f64 / 1e6,
            Self::Loss { loss_percent: percent }
            | Self::Duplicate { duplicate_percent: percent }
            | Self::Reorder { reorder_percent: percent, .. }
            | Self::Corrupt { corrupt_percent: percent }
            | Self::Cpu { cpu_percent: percent } => take(percent),
            Self::Gemodel { enter_percent, leave_percent, bad_loss_percent, good_loss_percent } => {
                let (enter, leave) = (take(enter_percent), take(leave_percent));
                // The link is bad for this share of the time.
                let bad = enter / (enter + leave);
                bad * take(bad_loss_percent) + (1.0 - bad) * take(good_loss_percent)
            }
            Self::Partition | Self::Pause | Self::Kill | Self::Pass | Self::Null | Self::Maintain { .. } => {
                return (None, self);
            }
        };
        (Some(severity), self)
    }
}

/// A time as it is typed, as in `20ms`.
pub fn us_as_typed(us: u64) -> String {
    format!("{}ms", us as f64 / 1e3)
}

impl std::fmt::Display for Effect {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self, self.describe_strength()) {
            (Self::Pass, _) => f.write_str("pass-through"),
            (Self::Null, _) => f.write_str("null fault"),
            (_, Some(strength)) => write!(f, "{} {strength}", self.kind()),
            (_, None) => f.write_str(self.kind()),
        }
    }
}

/// The distribution of a delay's jitter, with netem's meaning of these names.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum, IntoStaticStr)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Distribution {
    /// All deviations up to the jitter are equally likely.
    #[default]
    Uniform,
    /// Normal, with the jitter as its standard deviation.
    Normal,
    /// Pareto with exponent 3: a few packets arrive very late.
    Pareto,
    /// A quarter normal, three quarters Pareto.
    #[value(name = "paretonormal")]
    ParetoNormal,
}

impl Distribution {
    /// The name in options, manifests and tables.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The unit of the severity of a kind of fault, and which direction is worse.
///
/// Searches, tables and plots all order values by this definition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeverityScale {
    /// The unit of [`Effect::severity`], as a part of names: `ms`, `percent` or `mbit_per_s`.
    pub unit: &'static str,
    /// Whether smaller values are worse, as for a rate. Then a run without a fault has no value; otherwise its value is
    /// 0.
    pub is_falling: bool,
}

impl SeverityScale {
    /// Returns the scale of a kind, named as by [`Effect::kind`]; `None` for kinds without a value.
    pub fn of_kind(kind: &str) -> Option<Self> {
        let (unit, is_falling) = match FaultKind::from_str(kind, false).ok()? {
            FaultKind::Delay | FaultKind::Fsync => ("ms", false),
            FaultKind::Loss | FaultKind::Gemodel | FaultKind::Duplicate | FaultKind::Corrupt => ("percent", false),
            // The fewer packets overtake others, the more are held.
            FaultKind::Cpu | FaultKind::Reorder => ("percent", true),
            FaultKind::Rate => ("mbit_per_s", true),
            FaultKind::None | FaultKind::Partition | FaultKind::Pause | FaultKind::Kill => return None,
            FaultKind::Pass | FaultKind::Null => return None,
            FaultKind::Defrag | FaultKind::Compact | FaultKind::Snapshot => return None,
            FaultKind::MoveLeader | FaultKind::Restart | FaultKind::Upgrade | FaultKind::Replace => return None,
            FaultKind::WriteBurst | FaultKind::ReadBurst => return None,
        };
        Some(Self { unit, is_falling })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn effects_are_shown_with_their_strength() {
        let jitter = |distribution| Effect::Delay { delay_us: 1500, jitter_us: 500, distribution };
        let bursts =
            Effect::Gemodel { enter_percent: 1.0, leave_percent: 9.0, bad_loss_percent: 100.0, good_loss_percent: 0.0 };
        for (effect, shown) in [
            (jitter(Distribution::Uniform), "delay 1.5ms ± 0.5ms"),
            (jitter(Distribution::Pareto), "delay 1.5ms ± 0.5ms (pareto)"),
            (bursts, "gemodel 1%,9%,100%,0% (10.000% lost)"),
            (Effect::Reorder { reorder_percent: 25.0, delay_us: 10_000 }, "reorder 25%,10ms"),
            (Effect::Rate { bit_per_s: 100_000 }, "rate 0.1mbit"),
            (Effect::Pause, "pause"),
            (Effect::Null, "null fault"),
        ] {
            assert_eq!(effect.to_string(), shown);
        }
        assert_eq!(
            (Effect::delay(1500).severity(), Effect::delay(1500).without_severity()),
            (Some(1.5), Effect::delay(0))
        );
    }
}
