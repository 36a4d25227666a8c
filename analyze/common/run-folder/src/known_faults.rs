//! Bugs of etcd itself that show in recordings, by version. Their symptoms can be mistaken for the effect of a slow
//! member.

use std::collections::BTreeSet;

use crate::RunSpec;
use crate::spec::{Backend, Effect, FaultSpec, LeaseKind, LockKind, Maintenance, Mix, Scope, Target};

/// Major, minor and patch.
type Version = [u32; 3];

/// A bug of some versions of etcd.
#[derive(Debug)]
pub struct KnownFault {
    /// The first version with the bug.
    since: Version,
    /// The first fixed version of each minor release; all later minor releases are fixed.
    fixed: &'static [Version],
    /// What goes wrong.
    pub what: &'static str,
    /// URL of the source.
    pub source: &'static str,
    /// Whether a run has what the bug needs.
    shows_in: fn(&RunSpec) -> bool,
}

static ALL: [KnownFault; 11] = [
    KnownFault {
        since: [3, 4, 20],
        fixed: &[[3, 4, 42], [3, 5, 28], [3, 6, 9]],
        what: "linearizable reads can be stale after a member was paused",
        source: "https://github.com/etcd-io/etcd/issues/20418",
        shows_in: |spec| {
            let Mix { get, txn, list, .. } = spec.workload.mix;
            [get, txn, list] != [0; 3] && spec.faults().any(|fault| fault.effect == Effect::Pause)
        },
    },
    KnownFault {
        since: [3, 7, 0],
        fixed: &[[3, 7, 3]],
        what: "the leader sends raft messages in reverse order, so that a follower that was paused or cut off may never catch up",
        source: "https://github.com/etcd-io/etcd/blob/v3.7.1/server/etcdserver/raft.go",
        shows_in: |spec| spec.faults().any(delays_replication),
    },
    KnownFault {
        since: [3, 5, 0],
        fixed: &[[3, 5, 37], [3, 6, 18], [3, 7, 5]],
        what: "the connection to a silent peer does not time out, so that a member that was cut off catches up late",
        source: "https://github.com/etcd-io/etcd/pull/23079",
        shows_in: |spec| spec.faults().any(drops_peer_packets),
    },
    KnownFault {
        since: [3, 0, 0],
        fixed: &[[3, 4, 31], [3, 5, 13]],
        what: "a stalled leader can revoke leases that its successor has renewed",
        source: "https://github.com/etcd-io/etcd/issues/15247",
        shows_in: |spec| has_etcd_leases(spec) && spec.faults().any(may_stall_leader),
    },
    KnownFault {
        since: [3, 0, 0],
        fixed: &[[3, 4, 38], [3, 5, 23], [3, 6, 5]],
        what: "a lease renewal can succeed even though the lease was revoked",
        source: "https://github.com/etcd-io/etcd/pull/20616",
        shows_in: |spec| has_etcd_leases(spec) && spec.faults().any(has_effect),
    },
    KnownFault {
        since: [3, 0, 0],
        fixed: &[[3, 4, 38], [3, 5, 22], [3, 6, 2]],
        what: "a watcher that moves to a lagging member can receive old events",
        source: "https://github.com/etcd-io/etcd/issues/20221",
        shows_in: |spec| spec.workload.watchers > 0 && spec.faults().any(has_effect),
    },
    KnownFault {
        // Repeated events alone were fixed in 3.4.24, by https://github.com/etcd-io/etcd/pull/15275.
        since: [3, 0, 0],
        fixed: &[[3, 4, 25], [3, 5, 8]],
        what: "watches can go back in time and repeat events after their member received a snapshot",
        source: "https://github.com/etcd-io/etcd/pull/15515",
        shows_in: |spec| spec.workload.watchers > 0 && spec.faults().any(delays_replication),
    },
    KnownFault {
        since: [3, 0, 0],
        fixed: &[[3, 4, 31], [3, 5, 13]],
        what: "slow watchers can lose events during a compaction",
        source: "https://github.com/etcd-io/etcd/pull/17612",
        shows_in: |spec| spec.workload.watchers > 0 && may_compact(spec),
    },
    KnownFault {
        since: [3, 0, 0],
        fixed: &[[3, 4, 36], [3, 5, 18]],
        what: "a watch that starts at the revision of a compaction can miss a deletion",
        source: "https://github.com/etcd-io/etcd/pull/19249",
        shows_in: |spec| spec.workload.watchers > 0 && spec.workload.mix.delete > 0 && may_compact(spec),
    },
    KnownFault {
        since: [3, 0, 0],
        fixed: &[[3, 4, 38], [3, 5, 23], [3, 6, 5]],
        what: "a snapshot that arrives during a defragmentation can corrupt the member's data",
        source: "https://github.com/etcd-io/etcd/pull/20653",
        shows_in: |spec| has_task(spec, Maintenance::Defrag) && spec.faults().any(delays_replication),
    },
    KnownFault {
        since: [3, 4, 0],
        fixed: &[[3, 5, 28], [3, 6, 6]],
        what: "a follower cannot promote a learner when authentication is enabled",
        source: "https://github.com/etcd-io/etcd/pull/21494",
        // `replace` avoids it by asking the leader.
        shows_in: |_| false,
    },
];

fn has_effect(fault: &FaultSpec) -> bool {
    !matches!(fault.effect, Effect::Null | Effect::Pass)
}

/// Whether a fault can leave a member's raft log behind the leader's.
fn delays_replication(fault: &FaultSpec) -> bool {
    if fault.effect.is_maintenance() {
        return fault.effect.restarts();
    }
    has_effect(fault) && !(fault.effect.is_on_packets() && fault.scope == Scope::Clients)
}

/// Whether a fault can make TCP back off between members, so that their connections stay silent after it.
fn drops_peer_packets(fault: &FaultSpec) -> bool {
    matches!(fault.effect, Effect::Partition | Effect::Loss { .. } | Effect::Gemodel { .. } | Effect::Corrupt { .. })
        && fault.scope != Scope::Clients
}

fn may_stall_leader(fault: &FaultSpec) -> bool {
    matches!(fault.effect, Effect::Fsync { .. } | Effect::Cpu { .. } | Effect::Pause)
        && !matches!(fault.target, Target::Follower | Target::OtherFollower | Target::AllButLeader)
}

/// Whether clients renew leases of etcd; the leases of Kubernetes are plain keys.
fn has_etcd_leases(spec: &RunSpec) -> bool {
    spec.workload.leases.is_some_and(|leases| leases.kind == LeaseKind::Etcd)
        || spec.workload.lock.is_some_and(|lock| lock.kind != LockKind::Kubernetes)
}

/// Whether the history may be compacted during a run. The owner of an external cluster may do that at any time.
fn may_compact(spec: &RunSpec) -> bool {
    let etcd = &spec.cluster.etcd;
    has_task(spec, Maintenance::Compact)
        || etcd.members().chain(["all"]).any(|member| etcd.flags(member).contains_key("auto-compaction-retention"))
        || spec.cluster.backend == Backend::Endpoints
}

fn has_task(spec: &RunSpec, task: Maintenance) -> bool {
    spec.faults().any(|fault| fault.effect == Effect::Maintain { task })
}

impl KnownFault {
    fn is_in(&self, version: Version) -> bool {
        let of_minor = self.fixed.iter().find(|fixed| fixed[..2] == version[..2]);
        let last = self.fixed.last().expect("each is fixed somewhere");
        version >= self.since && version < *of_minor.unwrap_or(last)
    }
}

impl std::fmt::Display for KnownFault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} ({})", self.what, self.source)
    }
}

/// Returns the major, minor and patch number of a version, as members report it.
pub fn version_numbers(version: &str) -> Option<[u32; 3]> {
    let mut numbers = version.trim_start_matches('v').split(['.', '-', '+']).map(|number| number.parse().ok());
    let mut next = || numbers.next().flatten();
    Some([next()?, next()?, next()?])
}

/// Returns the bugs of a version, as members report it; none if the version is not known.
pub fn in_version(version: &str) -> impl Iterator<Item = &'static KnownFault> + use<> {
    let version = version_numbers(version);
    ALL.iter().filter(move |fault| version.is_some_and(|version| fault.is_in(version)))
}

/// Describes each bug that can affect a run, as in `etcd 3.5.12: ...`. `versions` are the members' versions at its
/// start, as in the manifest; the versions of its upgrades count too.
pub fn describe_for_run(versions: &str, spec: &RunSpec) -> Vec<String> {
    let upgrades = spec.faults().filter_map(|fault| match fault.effect {
        Effect::Maintain { task: Maintenance::Upgrade { to } } => Some(to.to_string()),
        _ => None,
    });
    let versions: BTreeSet<String> = versions.split(", ").map(str::to_owned).chain(upgrades).collect();
    let mut descriptions = Vec::new();
    for version in versions {
        let faults = in_version(&version).filter(|fault| (fault.shows_in)(spec));
        descriptions.extend(faults.map(|fault| format!("etcd {version}: {fault}")));
    }
    descriptions
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::spec::{LeaseSpec, LockSpec};

    fn number(fault: &KnownFault) -> &'static str {
        fault.source.rsplit('/').next().unwrap()
    }

    #[test]
    fn versions_have_the_bugs_that_were_fixed_after_them() {
        // The first fixed versions, as in etcd's changelogs.
        for (bug, fixed) in [
            ("20418", "3.4.42 3.5.28 3.6.9"),
            ("raft.go", "3.7.3"),
            ("23079", "3.5.37 3.6.18 3.7.5"),
            ("15247", "3.4.31 3.5.13"),
            ("20616", "3.4.38 3.5.23 3.6.5"),
            ("20221", "3.4.38 3.5.22 3.6.2"),
            ("15515", "3.4.25 3.5.8"),
            ("17612", "3.4.31 3.5.13"),
            ("19249", "3.4.36 3.5.18"),
            ("20653", "3.4.38 3.5.23 3.6.5"),
            ("21494", "3.5.28 3.6.6"),
        ] {
            for version in fixed.split(' ') {
                let [major, minor, patch] = version_numbers(version).unwrap();
                let previous = format!("{major}.{minor}.{}", patch - 1);
                assert!(in_version(&previous).any(|fault| number(fault) == bug), "{bug} in {previous}");
                assert!(in_version(version).all(|fault| number(fault) != bug), "{bug} in {version}");
            }
        }
        assert_eq!(Vec::from_iter(in_version("3.4.45").map(number)), ["21494"], "never fixed in 3.4");
        assert_eq!(Vec::from_iter(in_version("v3.7.2-rc.1").map(number)), ["raft.go", "23079"]);
        for version in ["3.6.18", "3.7.5", "3.8.0", "unknown", ""] {
            assert_eq!(in_version(version).count(), 0, "{version}");
        }
    }

    /// A run that only writes, with these faults on the leader.
    fn run_with(effects: &[Effect]) -> RunSpec {
        let mut spec: RunSpec = serde_json::from_value(serde_json::json!({
            "label": "run", "seed": 1, "cluster": {"backend": "sandbox", "nodes": 3},
            "workload": {
                "pacing": "closed", "concurrency": 1, "mix": {"put": 1}, "keys": 1, "key_bytes": 16, "value_bytes": 1,
                "deadline_ms": 1000, "warm_up_ms": 0, "attachment": "leader",
            },
        }))
        .unwrap();
        let mut faults = effects.iter().map(|effect| FaultSpec::new(*effect, Target::Leader));
        spec.fault = faults.next();
        spec.also = faults.collect();
        spec
    }

    fn task(task: Maintenance) -> Effect {
        Effect::Maintain { task }
    }

    fn bugs(version: &str, spec: &RunSpec) -> Vec<&'static str> {
        in_version(version).filter(|fault| (fault.shows_in)(spec)).map(number).collect()
    }

    #[test]
    fn stale_reads_need_a_pause_and_linearizable_reads() {
        let mut spec = run_with(&[Effect::Pause]);
        spec.workload.mix.get_serializable = 1;
        assert!(bugs("3.4.23", &spec).is_empty());
        spec.workload.mix.list = 1;
        assert_eq!(bugs("3.4.23", &spec), ["20418"]);
    }

    #[test]
    fn lease_bugs_need_leases_of_etcd() {
        let mut spec = run_with(&[Effect::Cpu { cpu_percent: 1.0 }]);
        spec.workload.leases = Some(LeaseSpec { count: 1, kind: LeaseKind::Kubernetes, ttl_s: 9, renew_ms: 3000 });
        assert!(bugs("3.5.12", &spec).is_empty());
        let lock = LockSpec { candidates: 2, kind: LockKind::Etcd, ttl_s: 9, renew_ms: 3000, give_up_ms: 5000 };
        spec.workload.lock = Some(lock);
        assert_eq!(bugs("3.5.12", &spec), ["15247", "20616"]);
        spec.fault.as_mut().unwrap().target = Target::Follower;
        assert_eq!(bugs("3.5.12", &spec), ["20616"]);
        spec.fault = None;
        assert!(bugs("3.5.12", &spec).is_empty());
    }

    #[test]
    fn watch_bugs_need_a_lagging_member_or_a_compaction() {
        let mut spec = run_with(&[Effect::Partition]);
        assert!(bugs("3.4.23", &spec).is_empty());
        spec.workload.watchers = 1;
        assert_eq!(bugs("3.4.23", &spec), ["20221", "15515"]);
        spec.fault.as_mut().unwrap().scope = Scope::Clients;
        assert_eq!(bugs("3.4.23", &spec), ["20221"]);
        spec.fault.as_mut().unwrap().effect = Effect::Pass;
        assert!(bugs("3.4.23", &spec).is_empty());
        spec.cluster.etcd.set_flag(Some("etcd1"), "auto-compaction-retention", "1m");
        assert_eq!(bugs("3.4.23", &spec), ["17612"]);
        spec.workload.mix.delete = 1;
        assert_eq!(bugs("3.4.23", &spec), ["17612", "19249"]);
    }

    #[test]
    fn defragmentation_bug_needs_a_lagging_member() {
        assert!(bugs("3.5.19", &run_with(&[task(Maintenance::Defrag)])).is_empty());
        assert_eq!(bugs("3.5.19", &run_with(&[task(Maintenance::Defrag), Effect::Pause])), ["20653"]);
    }

    #[test]
    fn peer_timeout_bug_needs_lost_packets_between_members() {
        assert!(bugs("3.7.4", &run_with(&[Effect::delay(1000)])).is_empty());
        let mut spec = run_with(&[Effect::Partition]);
        assert_eq!(bugs("3.7.4", &spec), ["23079"]);
        assert!(bugs("3.4.23", &spec).is_empty());
        spec.fault.as_mut().unwrap().scope = Scope::Clients;
        assert!(bugs("3.7.4", &spec).is_empty());
    }

    #[test]
    fn descriptions_name_the_affected_version() {
        assert!(describe_for_run("3.7.1", &run_with(&[task(Maintenance::Snapshot)])).is_empty());
        let upgrade = task(Maintenance::Upgrade { to: "3.7.1".parse().unwrap() });
        for (versions, effect) in [("3.7.1, 3.7.4, 3.7.1", Effect::Pause), ("3.6.17", upgrade)] {
            let descriptions = describe_for_run(versions, &run_with(&[effect]));
            assert_eq!(descriptions.len(), 1, "{descriptions:?}");
            assert!(descriptions[0].starts_with("etcd 3.7.1: the leader sends"), "{descriptions:?}");
        }
    }
}
