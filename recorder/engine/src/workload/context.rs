//! What all workloads share while they run: the clock, the sink and the numbers of rows, and the signals to end.

use std::sync::atomic::{AtomicI64, Ordering};

use recorder_system::clock::{RunClock, ms_to_ns};
use run_folder::operation::Kind;
use run_folder::spec::WorkloadSpec;
use run_folder::{Operation, RunSpec};
use tokio::sync::watch;

use crate::recording::RowSink;

/// State shared by the running workloads of a run.
pub(super) struct Context {
    pub(super) spec: WorkloadSpec,
    pub(super) seed: u64,
    pub(super) clock: RunClock,
    pub(super) sink: RowSink,
    stop: watch::Receiver<bool>,
    requests_end_ns: watch::Sender<Option<i64>>,
    next_op_id: AtomicI64,
}

impl Context {
    pub(super) fn new(
        spec: RunSpec,
        clock: RunClock,
        sink: RowSink,
        stop: watch::Receiver<bool>,
        requests_end_ns: watch::Sender<Option<i64>>,
    ) -> Self {
        let RunSpec { workload: spec, seed, .. } = spec;
        Self { spec, seed, clock, sink, stop, requests_end_ns, next_op_id: AtomicI64::new(0) }
    }

    /// Returns how long an operation may take.
    pub(super) fn deadline_ns(&self) -> i64 {
        ms_to_ns(self.spec.deadline_ms)
    }

    /// Returns the end of the run's duration, which every run with leases or a lock has.
    pub(super) fn end_ns(&self) -> i64 {
        ms_to_ns(self.spec.duration_ms.unwrap_or(0))
    }

    /// Returns a row with the next id, to be completed.
    pub(super) fn new_row(&self, kind: Kind, worker: u32, endpoint: u8, intended_ns: i64) -> Operation {
        Operation::due(self.next_op_id(), worker as i32, kind, intended_ns, endpoint)
    }

    pub(super) fn next_op_id(&self) -> i64 {
        self.next_op_id.fetch_add(1, Ordering::Relaxed)
    }

    pub(super) fn stopped(&self) -> bool {
        *self.stop.borrow()
    }

    /// Waits until the run is stopped early.
    pub(super) async fn stopping(&self) {
        // An error means that the run has ended already.
        let _ = self.stop.clone().wait_for(|stop| *stop).await;
    }

    /// Announces that every request has its row, and that none could become due after `end_ns`.
    pub(super) fn end_requests(&self, end_ns: i64) {
        self.requests_end_ns.send_replace(Some(end_ns));
    }

    /// Waits for [`Self::end_requests`], and returns its time.
    pub(super) async fn requests_ended(&self) -> i64 {
        let end_ns = self.requests_end_ns.subscribe().wait_for(Option::is_some).await.ok().and_then(|end_ns| *end_ns);
        end_ns.expect("the sender is alive, and has sent a time")
    }
}
