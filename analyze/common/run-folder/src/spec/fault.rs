//! Defines a fault: what it hits, when, and how strongly.

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use strum::{Display, IntoStaticStr};

use super::effect::Effect;

/// A slow fault and its window, `[at_ms, at_ms + for_ms)`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FaultSpec {
    /// What the fault does to packets, or to the member itself.
    pub effect: Effect,
    /// The members it hits.
    pub target: Target,
    /// Which of the target's traffic it hits.
    pub scope: Scope,
    /// The other member or zone, if only traffic with it is hit; absent for all traffic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub peer: Option<Peer>,
    /// Direction of that traffic, seen from the target.
    pub direction: Direction,
    /// The mechanism that produces it; `None`, stored as "auto", for the best one that works.
    #[serde(with = "mechanism_or_auto")]
    pub mechanism: Option<Mechanism>,
    /// How its strength changes within the window.
    #[serde(default, skip_serializing_if = "Shape::is_step")]
    pub shape: Shape,
    /// Whether the fault moves with the leadership: it is removed from a member that stops leading and injected at the
    /// next leader.
    #[serde(default, skip_serializing_if = "super::is_false")]
    pub follow_leader: bool,
    /// Start of the window after the run's time 0.
    pub at_ms: u64,
    /// Length of the window; absent when it lasts to the end of the workload, and for maintenance.
    pub for_ms: Option<u64>,
}

impl FaultSpec {
    /// Returns a fault on all that the target sends, from the start to the end.
    pub fn new(effect: Effect, target: Target) -> Self {
        Self {
            effect,
            target,
            scope: Scope::All,
            peer: None,
            direction: Direction::Egress,
            mechanism: None,
            at_ms: 0,
            for_ms: None,
            shape: Shape::Step,
            follow_leader: false,
        }
    }

    /// Whether it is over before the end of the workload.
    pub fn has_end(&self) -> bool {
        self.for_ms.is_some() || self.effect.is_maintenance()
    }

    /// Describes the effect, and the shape unless it is a step, as in `delay 20ms (ramp:5s)`.
    pub fn in_words(&self) -> String {
        match self.shape.is_step() {
            true => self.effect.to_string(),
            false => format!("{} ({})", self.effect, self.shape),
        }
    }
}

/// How a fault's strength changes within its window, as a share of the full strength.
///
/// The fault process sets this share, from 0 to 1, while the fault is in force. So ramps and pulses are implemented
/// once for packets, CPU quotas, signals and disks.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "form")]
pub enum Shape {
    /// Full strength from the beginning to the end.
    #[default]
    Step,
    /// A linear rise from zero to full strength, which then stays.
    Ramp {
        /// Length of the rise.
        rise_ms: u64,
    },
    /// Full strength and zero in turns, full strength first.
    Pulse {
        /// Length of each interval at full strength.
        on_ms: u64,
        /// Length of each interval at zero.
        off_ms: u64,
    },
}

impl Shape {
    /// Whether the strength is constant.
    pub fn is_step(&self) -> bool {
        *self == Self::Step
    }

    /// Returns the share of the full strength at a time after the window's start, 0 to 1.
    pub fn strength(self, after_ms: f64) -> f64 {
        match self {
            Self::Step => 1.0,
            Self::Ramp { rise_ms } => (after_ms / (rise_ms.max(1)) as f64).clamp(0.0, 1.0),
            Self::Pulse { on_ms, off_ms } => {
                f64::from(after_ms.rem_euclid((on_ms + off_ms).max(1) as f64) < on_ms as f64)
            }
        }
    }

    /// Returns the mean of [`Shape::strength`] over a window of this length; 1 for an empty window.
    pub fn mean_strength(self, window_ms: f64) -> f64 {
        if window_ms <= 0.0 {
            return 1.0;
        }
        match self {
            Self::Step => 1.0,
            Self::Ramp { rise_ms } => {
                let rise_ms = rise_ms.max(1) as f64;
                let risen_ms = window_ms.min(rise_ms);
                (risen_ms * risen_ms / rise_ms / 2.0 + (window_ms - risen_ms)) / window_ms
            }
            Self::Pulse { on_ms, off_ms } => {
                let period_ms = (on_ms + off_ms).max(1) as f64;
                let whole = (window_ms / period_ms).floor();
                (whole * on_ms as f64 + (window_ms - whole * period_ms).min(on_ms as f64)) / window_ms
            }
        }
    }
}

/// A time as it is typed, as in `5s` or `2500ms`.
pub fn ms_as_typed(ms: u64) -> String {
    if ms.is_multiple_of(1000) { format!("{}s", ms / 1000) } else { format!("{ms}ms") }
}

impl std::fmt::Display for Shape {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match *self {
            Self::Step => f.write_str("step"),
            Self::Ramp { rise_ms } => write!(f, "ramp:{}", ms_as_typed(rise_ms)),
            Self::Pulse { on_ms, off_ms } => {
                write!(f, "pulse:{}/{}", ms_as_typed(on_ms), ms_as_typed(off_ms))
            }
        }
    }
}

/// The members that a fault hits; resolved when it is injected, not at the start of the run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Target {
    /// The member that leads when the fault is injected.
    Leader,
    /// The second member unless it leads, then the next one.
    Follower,
    /// The first follower that is not a target of the run's first fault.
    OtherFollower,
    /// A member by name.
    #[strum(transparent)]
    Member(String),
    /// Every member.
    All,
    /// Every member except the one that leads when the fault is injected.
    AllButLeader,
    /// The member that the application's active copy is connected to when the fault is injected.
    Used,
    /// Every member of a zone.
    #[strum(to_string = "{name}")]
    Zone {
        /// The zone's name.
        name: String,
        /// The names of its members.
        members: Vec<String>,
    },
}

/// The other end of a fault that hits only links between members; resolved when the fault is injected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Peer {
    /// The member that leads.
    Leader,
    /// A neighbour of the target that does not lead. No client request waits for traffic between followers, whatever
    /// member the clients use, so this link serves as a control.
    OtherFollower,
    /// A member by name.
    #[strum(transparent)]
    Member(String),
    /// Every member of a zone.
    #[strum(to_string = "{name}")]
    Zone {
        /// The zone's name.
        name: String,
        /// The names of its members.
        members: Vec<String>,
    },
}

impl Peer {
    /// Returns the names of its members; none if they depend on the leader.
    pub fn names(&self) -> &[String] {
        match self {
            Self::Leader | Self::OtherFollower => &[],
            Self::Member(name) => std::slice::from_ref(name),
            Self::Zone { members, .. } => members,
        }
    }
}

/// Which of the target's traffic a fault hits, in the order of tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    /// All traffic.
    All,
    /// Traffic between members.
    Peers,
    /// Traffic between clients and the member.
    Clients,
}

/// The direction of the traffic, seen from the target, in the order of tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// Packets that the target sends.
    Egress,
    /// Packets that the target receives.
    Ingress,
    /// Both directions.
    Both,
}

/// How a fault is produced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ValueEnum, IntoStaticStr, strum::VariantArray)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Mechanism {
    /// The user-space queue shaper: needs no netem, and treats delay and loss as netem does.
    Queue,
    /// The kernel's netem, on the target's own link.
    Netem,
    /// A TCP relay between members on loopback ports (delay); needs no namespaces.
    Relay,
    /// Signals to the member's process (pause, kill, cpu).
    Signals,
    /// A cgroup quota (cpu); needs root.
    Cgroup,
    /// System calls delayed by a supervisor (fsync).
    Seccomp,
    /// The Docker engine's container controls (pause, cpu).
    Engine,
    /// Requests to etcd, and restarts (maintenance).
    Request,
}

impl Mechanism {
    /// The name in options, manifests and tables.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

mod mechanism_or_auto {
    use serde::de::IntoDeserializer;
    use serde::{Deserialize, Deserializer, Serializer};

    use super::Mechanism;

    const AUTO: &str = "auto";

    pub(super) fn serialize<S: Serializer>(mechanism: &Option<Mechanism>, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(mechanism.map_or(AUTO, Mechanism::as_str))
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<Option<Mechanism>, D::Error> {
        match String::deserialize(from)?.as_str() {
            AUTO => Ok(None),
            name => Mechanism::deserialize(name.into_deserializer()).map(Some),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strengths_follow_their_shape() {
        let ramp = Shape::Ramp { rise_ms: 1000 };
        assert_eq!([0.0, 250.0, 1000.0, 5000.0].map(|ms| ramp.strength(ms)), [0.0, 0.25, 1.0, 1.0]);
        let pulse = Shape::Pulse { on_ms: 100, off_ms: 300 };
        assert_eq!([0.0, 99.0, 100.0, 399.0, 400.0].map(|ms| pulse.strength(ms)), [1.0, 1.0, 0.0, 0.0, 1.0]);
        for (shape, window_ms) in [(ramp, 500.0), (ramp, 4000.0), (pulse, 950.0), (Shape::Step, 100.0)] {
            let steps = 10_000;
            let sum: f64 =
                (0..steps).map(|step| shape.strength((f64::from(step) + 0.5) / f64::from(steps) * window_ms)).sum();
            let mean = sum / f64::from(steps);
            assert!((mean - shape.mean_strength(window_ms)).abs() < 1e-3, "{shape} over {window_ms} ms: {mean}");
        }
    }
}
