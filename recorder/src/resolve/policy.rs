//! Decides, without any I/O, whether a command may use containers that no option has chosen.

use recorder_cluster::etcd::action::MemberAction;
use serde::{Deserialize, Serialize};

/// What a command needs a cluster for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose<'a> {
    /// Runs with load and perhaps faults.
    Record,
    /// A run that was first recorded in containers, which are started if there are none.
    Reproduce,
    /// `recorder sweep` without a plan, which newcomers type.
    DefaultSweep,
    /// `recorder test`, which writes only a few keys.
    Test,
    /// An action on the member with this name.
    Act(MemberAction, &'a str),
}

/// Who started the containers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Owner {
    Recorder,
    OurComposeFile,
    Other,
}

/// What a command does about running containers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decision {
    Use,
    Avoid,
    /// Asks whether to use them; `default` applies without an answer.
    Ask {
        default: bool,
    },
}

pub(super) fn decide(purpose: Purpose<'_>, owner: Owner, can_ask: bool) -> Decision {
    match (purpose, owner) {
        (_, Owner::OurComposeFile) | (Purpose::Act(MemberAction::Resume, _), _) => Decision::Use,
        (Purpose::DefaultSweep, _) if can_ask => Decision::Ask { default: false },
        (Purpose::DefaultSweep, _) => Decision::Avoid,
        // Yes by default, so that scripts on a terminal keep working.
        (_, Owner::Other) if can_ask => Decision::Ask { default: true },
        _ => Decision::Use,
    }
}

/// Whether containers with other clients are refused, even after consent.
pub(super) fn requires_idle(purpose: Purpose<'_>) -> bool {
    !matches!(purpose, Purpose::Test | Purpose::Act(MemberAction::Resume, _))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn load_and_faults_need_consent_only_for_containers_of_others() {
        for purpose in [Purpose::Record, Purpose::Reproduce, Purpose::Test, Purpose::Act(MemberAction::Kill, "a")] {
            assert_eq!(decide(purpose, Owner::Other, true), Decision::Ask { default: true });
            assert_eq!(decide(purpose, Owner::Other, false), Decision::Use);
            assert_eq!(decide(purpose, Owner::Recorder, true), Decision::Use);
            assert_eq!(decide(purpose, Owner::OurComposeFile, true), Decision::Use);
            assert_eq!(requires_idle(purpose), purpose != Purpose::Test);
        }
    }

    #[test]
    fn default_sweep_avoids_containers_unless_they_come_from_our_compose_file() {
        for owner in [Owner::Recorder, Owner::Other] {
            assert_eq!(decide(Purpose::DefaultSweep, owner, true), Decision::Ask { default: false });
            assert_eq!(decide(Purpose::DefaultSweep, owner, false), Decision::Avoid);
        }
        assert_eq!(decide(Purpose::DefaultSweep, Owner::OurComposeFile, false), Decision::Use);
        assert!(requires_idle(Purpose::DefaultSweep));
    }

    #[test]
    fn a_paused_member_can_always_be_resumed() {
        let resume = Purpose::Act(MemberAction::Resume, "a");
        assert_eq!(decide(resume, Owner::Other, true), Decision::Use);
        assert!(!requires_idle(resume));
    }
}
