//! Estimates how much room a run's writes take in etcd's database.

use recorder_cluster::etcd::quota::bytes_in_database;
use run_folder::RunSpec;
use run_folder::operation::Kind;
use run_folder::spec::{BurstKind, Effect, KEY_METADATA_BYTES, Maintenance, Mix, Pacing, WorkloadSpec};

use super::database::Filling;

/// Each commit writes a new copy of the database's last node, which has up to five values, and the earlier copies become
/// free only later. So the file is larger than its content by up to this many values.
const COPIED_VALUES: u64 = 12;

/// Returns the room for one request of the mix.
pub(super) fn request_bytes(workload: &WorkloadSpec, kind: Kind) -> u64 {
    match kind {
        Kind::Put | Kind::Txn => bytes_in_database(workload.stored_key_bytes()),
        Kind::Delete => deletion_bytes(workload.key_bytes.into()),
        _ => 0,
    }
}

/// A deletion is a revision without a value.
fn deletion_bytes(key_bytes: u64) -> u64 {
    bytes_in_database(key_bytes + KEY_METADATA_BYTES)
}

/// Returns the room for the requests of the mix, as far as their number is known in advance.
pub fn load_bytes(workload: &WorkloadSpec) -> u64 {
    let requests = count_requests(workload).unwrap_or(0.0);
    let Mix { put, txn, delete, .. } = workload.mix;
    let writes = [(put, Kind::Put), (txn, Kind::Txn), (delete, Kind::Delete)];
    let weighted_bytes: f64 =
        writes.iter().map(|&(weight, kind)| f64::from(weight) * request_bytes(workload, kind) as f64).sum();
    (requests * weighted_bytes / total_weight(&workload.mix)) as u64
}

fn total_weight(&Mix { put, get, get_serializable, txn, delete, list }: &Mix) -> f64 {
    [put, get, get_serializable, txn, delete, list].into_iter().map(f64::from).sum()
}

/// Returns `None` for a closed loop that runs for a time. A closed loop's warm-up is not counted for the same reason.
fn count_requests(workload: &WorkloadSpec) -> Option<f64> {
    let operations = workload.operations.map(|operations| operations as f64);
    let rate_per_s = match (workload.rate_per_s, workload.duration_ms) {
        (Some(rate_per_s), _) => rate_per_s,
        (None, Some(ms)) if workload.pacing == Pacing::Even => operations? * 1000.0 / ms as f64,
        (None, Some(_)) => return None,
        (None, None) => return operations,
    };
    let due_within = |ms: u64| rate_per_s * ms as f64 / 1000.0;
    let measured = operations.into_iter().chain(workload.duration_ms.map(due_within)).reduce(f64::min)?;
    Some(due_within(workload.warm_up_ms) + measured)
}

/// Returns the room for the keys that are written before the warm-up.
pub(crate) fn initial_keys_bytes(workload: &WorkloadSpec) -> u64 {
    if workload.filled { u64::from(workload.keys) * request_bytes(workload, Kind::Put) } else { 0 }
}

/// Returns the room that the run needs in addition to its counted writes: for copies of nodes, and for removing its keys.
pub(crate) fn reserve_bytes(spec: &RunSpec) -> u64 {
    let workload = &spec.workload;
    let has_burst = spec.faults().any(|fault| {
        matches!(fault.effect, Effect::Maintain { task: Maintenance::Burst { kind: BurstKind::Write, .. } })
    });
    let mut largest_write_bytes = 0;
    let mut removal_bytes = 0;
    if workload.filled || workload.mix.put > 0 || workload.mix.txn > 0 || has_burst {
        let keys = match count_requests(workload) {
            Some(requests) if !workload.filled => (requests as u64).min(workload.keys.into()),
            _ => workload.keys.into(),
        };
        largest_write_bytes = request_bytes(workload, Kind::Put);
        removal_bytes = keys * request_bytes(workload, Kind::Delete);
    }
    if let Some(filling) = Filling::new(spec) {
        largest_write_bytes = largest_write_bytes.max(filling.put_bytes());
        removal_bytes += filling.keys * deletion_bytes(filling.key_bytes());
    }
    COPIED_VALUES * largest_write_bytes + removal_bytes
}
