//! Reads the limits and environment variables of a member's container that can change a result.

use std::collections::BTreeMap;

use bollard::models::ContainerInspectResponse;

/// Listed one by one, because other variables may hold secrets.
const VARIABLES: [&str; 12] = [
    "GOMAXPROCS",
    "GOGC",
    "GOMEMLIMIT",
    "GODEBUG",
    "ETCD_HEARTBEAT_INTERVAL",
    "ETCD_ELECTION_TIMEOUT",
    "ETCD_SNAPSHOT_COUNT",
    "ETCD_QUOTA_BACKEND_BYTES",
    "ETCD_AUTO_COMPACTION_MODE",
    "ETCD_AUTO_COMPACTION_RETENTION",
    "ETCD_BACKEND_BATCH_INTERVAL",
    "ETCD_UNSAFE_NO_FSYNC",
];

/// Returns those that are set. Limits are named like the options of `docker run`.
pub(super) fn read(container: &ContainerInspectResponse) -> BTreeMap<String, String> {
    let environment = container.config.iter().flat_map(|config| config.env.iter().flatten());
    let variables = environment.filter_map(|entry| entry.split_once('=')).filter(|(name, _)| VARIABLES.contains(name));
    let mut settings: BTreeMap<_, _> = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    if let Some(host) = &container.host_config {
        let limits = [
            ("cpus", host.nano_cpus.map(|nano_cpus| (nano_cpus as f64 / 1e9).to_string())),
            ("cpu-quota", host.cpu_quota.map(|us| us.to_string())),
            ("cpu-period", host.cpu_period.map(|us| us.to_string())),
            ("cpuset-cpus", host.cpuset_cpus.clone()),
            ("memory", host.memory.map(|bytes| bytes.to_string())),
        ];
        for (name, limit) in limits {
            // The engine reports an unset limit as 0 or as empty text, and 0 is also a CPU's number.
            let is_set =
                limit.as_deref().is_some_and(|limit| !limit.is_empty() && (limit != "0" || name == "cpuset-cpus"));
            settings.extend(limit.filter(|_| is_set).map(|limit| (name.to_owned(), limit)));
        }
    }
    settings
}
