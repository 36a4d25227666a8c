//! Pins the names that are derived from variants: recordings contain them, so a rename must not change them.

use clap::ValueEnum;

use crate::manifest::{Role, Status};
use crate::phases::Phase;
use crate::spec::{Attachment, Backend, ClientPlace, Distribution, Mechanism, Peer, Target};

fn join<T: ToString>(values: impl IntoIterator<Item = T>) -> String {
    values.into_iter().map(|value| value.to_string()).collect::<Vec<_>>().join(" ")
}

#[test]
fn recorded_names_are_stable() {
    let mechanisms = Mechanism::value_variants().iter().map(|mechanism| mechanism.as_str());
    assert_eq!(join(mechanisms), "queue netem relay signals cgroup seccomp engine request");
    let distributions = Distribution::value_variants().iter().map(|distribution| distribution.as_str());
    assert_eq!(join(distributions), "uniform normal pareto paretonormal");
    let backends = [Backend::Sandbox, Backend::Docker, Backend::Endpoints, Backend::Hosts];
    assert_eq!(join(backends.map(Backend::as_str)), "sandbox docker endpoints hosts");
    let roles = [Role::Experiment, Role::Baseline, Role::Control, Role::Capacity];
    assert_eq!(join(roles.map(Role::as_str)), "experiment baseline control capacity");
    assert_eq!(join(Phase::ALL.map(Phase::as_str)), "warm_up before during after edge all");
    let failed = Status::Failed { reason: "why".into(), recovered: false };
    assert_eq!(join([Status::Running, Status::Finished, failed]), "running finished failed: why");

    let targets = [Target::Leader, Target::Follower, Target::All, Target::AllButLeader, Target::Member("M_1".into())];
    assert_eq!(join(targets), "leader follower all all-but-leader M_1");
    assert_eq!(join([Peer::Leader, Peer::OtherFollower, Peer::Member("M_1".into())]), "leader other-follower M_1");
    let places = [ClientPlace::Auto, ClientPlace::Own, ClientPlace::Host, ClientPlace::Target];
    assert_eq!(join(places), "auto own host target");
    let attachments = [
        Attachment::RoundRobin,
        Attachment::Balanced,
        Attachment::Leader,
        Attachment::Target,
        Attachment::HealthyFollower,
    ];
    assert_eq!(join(attachments), "round-robin balanced leader target healthy-follower");
}
