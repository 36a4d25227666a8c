//! Keeps a run from filling the database of a cluster that outlives it, which would stop the writes of all its users.

use recorder_cluster::cluster::Cluster;
use recorder_system::error::{Error, Result};
use recorder_system::reporter;

use super::PlannedRun;
use crate::workload::database::Filling;
use crate::workload::space;

/// Refuses a run whose writes cannot fit, and limits those whose amount is unknown. `filling` is what the run has yet to
/// write for `--db-size`.
pub(super) async fn reserve(planned: &PlannedRun, cluster: &Cluster, filling: Option<&Filling>) -> Result<()> {
    let filling_bytes = filling.map_or(0, Filling::total_bytes);
    if !cluster.adopted {
        // Nobody else uses this cluster, and a full database may be the subject of the run.
        cluster.budget.begin_run(u64::MAX, false);
        return if filling.is_some() { cluster.check_room("--db-size", filling_bytes).await } else { Ok(()) };
    }
    let workload = &planned.spec.workload;
    let reserve_bytes = space::reserve_bytes(&planned.spec);
    let limit_bytes = cluster.quota.allowed_bytes().saturating_sub(reserve_bytes);
    cluster.budget.begin_run(limit_bytes, cluster.may_have_pending_writes);

    // A benchmark reads what its own puts wrote.
    let keys_bytes = if planned.is_benchmark { 0 } else { space::initial_keys_bytes(workload) };
    let load_bytes = space::load_bytes(workload) + planned.later_bytes + reserve_bytes;
    let options = if filling_bytes > keys_bytes.max(load_bytes) {
        "--db-size"
    } else if keys_bytes > load_bytes {
        "--fill-keys, --keys and --value-size"
    } else if workload.operations.is_some() {
        "--operations and --value-size"
    } else if workload.rate_per_s.is_some() {
        "--rate, --duration, --warm-up and --value-size"
    } else {
        "--keys and --value-size"
    };
    let checked = cluster.check_room(options, filling_bytes + keys_bytes + load_bytes).await;
    checked.map_err(|error| stop_series(planned, error))
}

/// Returns the result of a run that has ended, which is a failure if its cluster now rejects all writes.
pub(super) async fn conclude(planned: &PlannedRun, cluster: &Cluster, result: Result<()>) -> Result<()> {
    if !cluster.adopted {
        return result;
    }
    let alarm = cluster.find_full_alarm().await;
    match (result, alarm) {
        (Err(error), alarm) if !cluster.budget.is_exhausted() => {
            alarm.iter().for_each(reporter::warning);
            Err(error)
        }
        (_, Some(error)) | (Err(error), None) => Err(stop_series(planned, error)),
        (Ok(()), None) => Ok(()),
    }
}

/// Makes an error end the run's series too, since no further run has room either.
fn stop_series(planned: &PlannedRun, error: Error) -> Error {
    if planned.sweep.is_some() || planned.follows_repeats { Error::environment(error) } else { error }
}
