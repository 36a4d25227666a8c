//! Plans that are part of the recorder: ordinary plan files, which users can print and change.
//!
//! Most use open loops below the cluster's capacity: in a closed loop on two cores, the CPU time of the queue shaper alone
//! costs 12 % of the throughput. Their control is a fault between two followers, a link that no
//! client depends on, so that it shares the other runs' baseline.

use crate::cli::Preset;

impl Preset {
    /// Returns the plan in TOML.
    pub fn text(self) -> &'static str {
        match self {
            Self::SlowFollower => include_str!("presets/slow-follower.toml"),
            Self::SlowFollowerShort => include_str!("presets/slow-follower-short.toml"),
            Self::SlowLeader => include_str!("presets/slow-leader.toml"),
            Self::SlowFollowerStudy => include_str!("presets/slow-follower-study.toml"),
            Self::SlowLeaderStudy => include_str!("presets/slow-leader-study.toml"),
            Self::LeaderOrFollower => include_str!("presets/leader-or-follower.toml"),
            Self::Placement => include_str!("presets/placement.toml"),
            Self::Maintenance => include_str!("presets/maintenance.toml"),
            Self::Versions => include_str!("presets/versions.toml"),
            Self::Paper => include_str!("presets/paper.toml"),
            Self::Quick => include_str!("presets/quick.toml"),
        }
    }

    /// Returns the plan without its standing round trip, if it has one.
    pub(crate) fn without_round_trip(self) -> Option<String> {
        let (before, rest) = self.text().split_once("\nrtt = ")?;
        let (_, after) = rest.split_once('\n')?;
        Some(format!("{before}\n{after}"))
    }
}
