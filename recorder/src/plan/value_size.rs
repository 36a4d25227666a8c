//! Limits on the size of values: etcd's, where it is known in advance, and those that protect memory.

use recorder_cluster::etcd::member_name;
use recorder_system::error::{OptionError, Result};
use run_folder::RunSpec;
use run_folder::spec::{Backend, LIST_KEYS, Mix, WorkloadSpec};
use terminal_text::bytes_in_words;

const VALUE_BYTES_MAX: u32 = 64 << 20;
/// Limit on the values of all requests in flight, which pile up while a cluster stalls.
const IN_FLIGHT_BYTES_MAX: u64 = 16_000_000_000;
/// The same without `--concurrency`.
const IN_FLIGHT_BYTES_DEFAULT: u32 = 1_000_000_000;
/// Both etcd and the recorder hold the response to a list in memory.
const LIST_BYTES_MAX: u64 = 1_000_000_000;
/// Default of etcd's `--max-request-bytes`.
const DEFAULT_REQUEST_BYTES: u64 = 1536 * 1024;
/// More than a request needs in addition to its keys and its value.
const ENVELOPE_BYTES: u64 = 1024;

/// Checks `--value-size` against the limit for any cluster.
pub(super) fn check_range(value_bytes: u32, min: u32) -> Result<(), OptionError> {
    if (min..=VALUE_BYTES_MAX).contains(&value_bytes) {
        return Ok(());
    }
    Err(OptionError::new("--value-size", format!("{value_bytes} is out of range"))
        .hint(format!("use a size between {min} and {}MiB", VALUE_BYTES_MAX >> 20)))
}

/// Returns the mean size of the values in a request or its response. A list of filled keys has many.
pub(crate) fn mean_request_bytes(workload: &WorkloadSpec) -> u32 {
    let Mix { put, get, get_serializable, txn, delete, list } = workload.mix;
    let others: f64 = [put, get, get_serializable, txn, delete].into_iter().map(f64::from).sum();
    let lists = f64::from(list);
    let listed_keys = if workload.filled { f64::from(workload.keys).min(LIST_KEYS as f64) } else { 1.0 };
    let values = (others + lists * listed_keys) / (others + lists);
    (values * f64::from(workload.value_bytes)) as u32
}

/// Lowers a default concurrency so that large values do not exhaust memory.
pub(crate) fn cap_default_concurrency(value_bytes: u32, concurrency: u32) -> u32 {
    concurrency.min(IN_FLIGHT_BYTES_DEFAULT / value_bytes.max(1))
}

/// Refuses a concurrency at which the requests in flight could exhaust memory.
pub(super) fn check_concurrency(value_bytes: u32, concurrency: u32) -> Result<(), OptionError> {
    let fitting = IN_FLIGHT_BYTES_MAX / u64::from(value_bytes.max(1));
    if u64::from(concurrency) <= fitting {
        return Ok(());
    }
    let cause = format!(
        "is too high for this --value-size: the requests in flight would need more than {} of memory",
        bytes_in_words(IN_FLIGHT_BYTES_MAX)
    );
    Err(OptionError::new("--concurrency", cause).hint(format!("use --concurrency {fitting} or less")))
}

/// Refuses lists whose responses could exhaust memory.
pub(super) fn check_lists(value_bytes: u32, keys: u32) -> Result<(), OptionError> {
    let fitting = LIST_BYTES_MAX / u64::from(value_bytes.max(1));
    if u64::from(keys).min(LIST_KEYS.unsigned_abs()) <= fitting {
        return Ok(());
    }
    let cause = format!("a single list request would return more than {}", bytes_in_words(LIST_BYTES_MAX));
    Err(OptionError::invalid("--value-size", cause)
        .hint(format!("use --keys {fitting} or less, or remove list from --mix")))
}

/// Refuses values that need a higher `max-request-bytes` than any member of a new cluster gets. Clusters that already run
/// do not report their limit, and a lowered one may be the subject of the run; there, etcd's refusals are recorded.
pub(crate) fn check_request_limit(spec: &RunSpec) -> Result<()> {
    let RunSpec { cluster, workload, .. } = spec;
    let value_bytes = u64::from(workload.value_bytes);
    if !matches!(cluster.backend, Backend::Sandbox | Backend::Hosts) || value_bytes < DEFAULT_REQUEST_BYTES {
        return Ok(());
    }
    let mut limit = 0;
    for member in (0..cluster.nodes).map(member_name) {
        limit = limit.max(match cluster.etcd.flags(&member).get("max-request-bytes").map(|bytes| bytes.parse()) {
            None => DEFAULT_REQUEST_BYTES,
            Some(Ok(bytes)) => bytes,
            // etcd judges other spellings, such as hexadecimal.
            Some(Err(_)) => return Ok(()),
        });
    }
    if value_bytes < limit {
        return Ok(());
    }
    // A transaction has its key three times.
    let needed = value_bytes + 3 * u64::from(workload.key_bytes) + ENVELOPE_BYTES;
    let cause = format!("{value_bytes} is too large for etcd's max-request-bytes ({limit})");
    let hint = format!("lower --value-size, or use --etcd-flag max-request-bytes={}MiB", needed.div_ceil(1 << 20));
    Err(OptionError::new("--value-size", cause).hint(hint).into())
}
