//! Decides, without any I/O, whether a command may use containers that no option has chosen.

use recorder_cluster::etcd::action::MemberAction;
use recorder_faults::docker::Owner;

/// What a command needs a cluster for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Runs with load and perhaps faults.
    Record,
    /// A run that was first recorded in containers, which are started if there are none.
    Reproduce,
    /// `recorder sweep` without a plan, which newcomers type.
    DefaultSweep,
    /// `recorder test`, which writes only a few keys.
    Test,
    /// `recorder exec`, whose program gets the members' addresses and the user's credentials.
    Exec,
    /// An action on a member.
    Act(MemberAction),
}

/// What a command does about containers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Decision {
    Use,
    /// Asks, and takes a sandbox without an answer.
    AskOrAvoid,
    /// Asks, and stops without an answer.
    AskOrStop,
}

pub(super) fn decide(purpose: Purpose, owner: Owner) -> Decision {
    match (purpose, owner) {
        (_, Owner::OurComposeFile) => Decision::Use,
        (Purpose::DefaultSweep, _) => Decision::AskOrAvoid,
        (_, Owner::Recorder | Owner::CurrentFolder) => Decision::Use,
        (_, Owner::Other) => Decision::AskOrStop,
    }
}

/// Whether containers with other clients are refused, even after consent.
pub(super) fn requires_idle(purpose: Purpose) -> bool {
    !matches!(purpose, Purpose::Test | Purpose::Exec)
}
