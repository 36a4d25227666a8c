//! Descriptions of a run that the recorder and the analyzer both print.

pub use terminal_text::counted;

use crate::spec::{LeaseKind, LockKind, OnTimeout, TimeoutSpec, WatchKind, WorkloadSpec, ms_as_typed};

/// Joins names as in `a, b and c`, and gives only the number of those after the first `most`.
pub fn enumerate(names: &[impl AsRef<str>], most: usize) -> String {
    join(names, most, "and")
}

/// As [`enumerate`], with another conjunction.
pub fn join(names: &[impl AsRef<str>], most: usize, conjunction: &str) -> String {
    let mut names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
    let more = format!("{} more", names.len().saturating_sub(most));
    if names.len() > most + 1 {
        names.truncate(most);
        names.push(&more);
    }
    match &names[..] {
        [first @ .., last] if !first.is_empty() => format!("{} {conjunction} {last}", first.join(", ")),
        _ => names.concat(),
    }
}

/// Describes what a workload has besides the operations of its mix, as in `, 30 leases, 6 watchers`; empty if it has nothing.
pub fn beside_the_mix(workload: &WorkloadSpec) -> String {
    let leases = workload.leases.map(|leases| counted(leases.count, "lease"));
    let lock = workload.lock.map(|lock| counted(lock.candidates, "lock candidate"));
    let watchers = (workload.watchers > 0).then(|| counted(workload.watchers, "watcher"));
    let on_timeout = workload.on_timeout.map(|TimeoutSpec { then, after_ms }| {
        let then = match then {
            OnTimeout::Retry => "retried",
            OnTimeout::NextMember => "retried on the next member",
            OnTimeout::Hedge => "also sent to the next member",
        };
        format!("{then} after {}", ms_as_typed(after_ms))
    });
    let app = workload.app.as_ref().map(|app| format!("application {}", app.name));
    [on_timeout, leases, lock, watchers, app].into_iter().flatten().map(|words| format!(", {words}")).collect()
}

/// Says what a workload that imitates an application cannot predict; `None` if it imitates none.
pub fn imitation_caveat(workload: &WorkloadSpec) -> Option<&'static str> {
    let has_node_leases = workload.leases.is_some_and(|leases| leases.kind == LeaseKind::Kubernetes);
    match workload.lock.map(|lock| lock.kind) {
        Some(LockKind::Patroni) => Some(
            "use --app patroni to run Patroni itself, where losing the lock demotes the primary but does not always \
             cause a failover",
        ),
        Some(LockKind::Kubernetes) => Some(
            "with external etcd, real Kubernetes controllers lose their lock more often than the simulated ones; use \
             --app kubernetes-external to run real controllers",
        ),
        _ if has_node_leases || workload.watch_kind == WatchKind::Kubernetes => {
            Some("the API server's cache and timeouts are not simulated; use --app kubernetes to run a real one")
        }
        _ => None,
    }
}
