//! Decides whether a run fills its keys before the warm-up, and how many it uses.

use recorder_cluster::etcd::member_name;
use recorder_cluster::etcd::quota::{DEFAULT_QUOTA_BYTES, bytes_in_database, usable};
use recorder_system::error::{Error, Result};
use run_folder::RunSpec;
use run_folder::spec::{ClusterSpec, PendingDefaults};
use terminal_text::bytes_in_words;

/// Limit on the data of the default number of keys, which take a few seconds to write.
const DEFAULT_KEYS_BYTES_MAX: u64 = 100_000_000;
/// Limit without `--fill-keys`. Every member has the data twice on its disk, and once in memory.
const UNASKED_BYTES_MAX: u64 = 500_000_000;
/// The quota that the recorder gives its members.
const OWN_QUOTA_BYTES: u64 = 8 << 30;
/// The keys take at most one part in this many of the free quota, since etcd's pages and the run's writes need room too.
const QUOTA_PARTS: u64 = 4;
const RAISE_QUOTA: &str = "raise --etcd-flag quota-backend-bytes and add --fill-keys";

/// Sets `filled` and `keys` where they are defaults. Returns a line for the terminal if the keys do not fit.
pub(super) fn fit(spec: &mut RunSpec, defaults: PendingDefaults, is_exclusive: bool) -> Result<Option<String>> {
    let workload = &mut spec.workload;
    if defaults.filled {
        workload.filled = is_exclusive && workload.mix.needs_keys();
    }
    if !workload.filled {
        return Ok(None);
    }
    let free_bytes = free_quota_bytes(&spec.cluster);
    let needed_bytes = u64::from(workload.keys) * workload.stored_key_bytes();
    let database_bytes = u64::from(workload.keys) * bytes_in_database(workload.stored_key_bytes());
    let cause = format!("filling {} keys would write {}", workload.keys, bytes_in_words(needed_bytes));
    let limit = if defaults.keys { DEFAULT_KEYS_BYTES_MAX } else { UNASKED_BYTES_MAX };
    let limit = limit.min(free_bytes / QUOTA_PARTS);
    let fitting = round_down(limit / workload.stored_key_bytes());
    if needed_bytes <= limit {
        Ok(None)
    } else if defaults.keys && fitting > 0 {
        workload.keys = fitting as u32;
        Ok(Some(format!("note: using --keys {fitting}, because {cause}")))
    } else if defaults.filled {
        workload.filled = false;
        let next_step = if database_bytes <= free_bytes { "add --fill-keys" } else { RAISE_QUOTA };
        Ok(Some(format!(
            "warning: the keys start empty, so reads may find no data: {cause}; lower --keys or --value-size, or {next_step}"
        )))
    } else if is_exclusive && database_bytes > free_bytes {
        let [size, free] = [database_bytes, free_bytes].map(bytes_in_words);
        Err(Error::usage(format!("--fill-keys: {cause} into {size} of pages, but etcd's quota leaves {free}"))
            .hint("lower --keys or --value-size, or raise --etcd-flag quota-backend-bytes"))
    } else {
        Ok(None)
    }
}

/// Rounds down to one significant digit.
fn round_down(count: u64) -> u64 {
    count - count % 10_u64.pow(count.max(1).ilog10())
}

/// Returns what `--db-size` leaves of the smallest quota. Running members report theirs only when the run starts.
fn free_quota_bytes(cluster: &ClusterSpec) -> u64 {
    let quotas = (0..cluster.nodes).map(|member| {
        match cluster.etcd.flags(&member_name(member)).get("quota-backend-bytes").map(|bytes| bytes.parse()) {
            Some(Ok(0)) => DEFAULT_QUOTA_BYTES,
            Some(Ok(bytes)) => bytes,
            // A negative value turns the quota off.
            None | Some(Err(_)) => OWN_QUOTA_BYTES,
        }
    });
    usable(quotas.min().unwrap_or(OWN_QUOTA_BYTES))
        .saturating_sub(cluster.database.map_or(0, |database| database.bytes))
}
