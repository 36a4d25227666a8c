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
            Self::EarlierLeaderOrFollower => include_str!("presets/leader-or-follower-0.2.toml"),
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

    /// Whether this or an earlier release has had `plan` as this preset, apart from comments.
    pub(crate) fn has_had(self, plan: &str) -> bool {
        let texts = [Some(self.text().to_owned()), self.without_round_trip(), self.earlier_text()];
        texts.iter().flatten().any(|text| without_comments(text).eq(without_comments(plan)))
    }

    fn earlier_text(self) -> Option<String> {
        match self {
            Self::SlowFollowerShort => {
                Some(Self::SlowFollower.text().replace("duration = \"120s\"", "duration = \"15s\"\nwarm-up = \"1s\""))
            }
            Self::LeaderOrFollower => Some(Self::EarlierLeaderOrFollower.text().to_owned()),
            _ => None,
        }
    }
}

fn without_comments(plan: &str) -> impl Iterator<Item = &str> {
    plan.lines().filter_map(|line| line.split('#').next()).map(str::trim).filter(|line| !line.is_empty())
}
