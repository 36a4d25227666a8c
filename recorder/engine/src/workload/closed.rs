//! Closed loop: each worker's next operation is due when its previous one has ended.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use recorder_cluster::cluster::network_location::NetworkLocation;
use recorder_system::clock::ms_to_ns;
use recorder_system::error::{Error, Result};
use run_folder::operation::ErrorKind;

use super::requests::RunningRequests;

pub(super) async fn execute(workload: Arc<RunningRequests>, place: &NetworkLocation) -> Result<i64> {
    let claimed = Arc::new(AtomicU64::new(0));
    let workers: Vec<_> = (0..workload.spec().concurrency)
        .map(|worker| place.spawn(work(workload.clone(), worker as i32, claimed.clone())))
        .collect();
    let mut end_ns = 0;
    for worker in workers {
        let worker_end_ns =
            worker.await.map_err(|error| Error::run(format!("internal error in a load generator worker: {error}")))?;
        end_ns = end_ns.max(worker_end_ns);
    }
    Ok(end_ns)
}

/// Runs one worker, from the warm-up to the end. Returns the time at which it stopped.
async fn work(workload: Arc<RunningRequests>, worker: i32, claimed: Arc<AtomicU64>) -> i64 {
    let duration_ns = workload.spec().duration_ms.map_or(i64::MAX, ms_to_ns);
    let operations = workload.spec().operations.unwrap_or(u64::MAX);
    // Reused: creating it for each operation would cost time in each.
    let mut stopping = std::pin::pin!(workload.context.stopping());
    let clients = &workload.requests.clients;
    // The pinned workers of each member use all of its connections.
    let rank = if workload.spec().is_pinned_closed_loop() { worker / clients.members() as i32 } else { worker };
    let clients = clients.of_worker(rank);
    workload.context.clock.sleep_until(-ms_to_ns(workload.spec().warm_up_ms)).await;
    loop {
        let now_ns = workload.context.clock.now_ns();
        if workload.context.stopped() || now_ns >= duration_ns {
            return now_ns.min(duration_ns);
        }
        // Operations of the warm-up are not counted against the limit.
        if now_ns >= 0 && claimed.fetch_add(1, Ordering::Relaxed) >= operations {
            return now_ns;
        }
        let due = workload.due(worker, now_ns);
        let row = tokio::select! {
            biased;
            row = workload.operate(due, &clients[due.endpoint]) => row,
            () = &mut stopping => workload.cut_short(due, now_ns, ErrorKind::Interrupted),
        };
        workload.context.sink.operation(row);
    }
}
