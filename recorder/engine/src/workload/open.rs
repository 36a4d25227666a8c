//! Open loop: operations become due on a fixed schedule that never waits for answers. An operation delayed by the limit
//! on operations in flight is sent late, and its latency counts from its intended time; it becomes `unsent` only when
//! its deadline, also counted from the intended time, has passed.

use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use futures_util::future::maybe_done;
use recorder_cluster::cluster::network_location::NetworkLocation;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::operation::ErrorKind;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use super::client::Due;
use super::pacer::Pacer;
use super::requests::RunningRequests;
use super::schedule::Schedule;

/// Runs the schedule. Returns its end, or the time at which it was stopped.
pub(super) async fn execute(workload: Arc<RunningRequests>, place: &NetworkLocation) -> Result<i64> {
    let schedule = Schedule::of(workload.spec(), workload.context.seed);
    let ended = place.run(dispatch(workload, schedule)).await?;
    ended.map_err(|error| Error::run(format!("the timer for scheduling requests failed: {error}")))
}

/// Starts each operation when it is due, or as soon as the limit allows, and waits until all have their rows and the
/// schedule has ended.
async fn dispatch(workload: Arc<RunningRequests>, schedule: Schedule) -> std::io::Result<i64> {
    let (mut pacer, over_ns) = (Pacer::new(workload.context.clock)?, schedule.over_ns());
    let limit = Arc::new(Semaphore::new(workload.spec().concurrency as usize));
    let mut workers = Workers::default();
    let mut stopping = std::pin::pin!(workload.context.stopping());
    // Operations due before this time were delayed by the limit, directly or behind another one.
    let mut held_until_ns = i64::MIN;
    let mut times_ns = schedule.times().peekable();
    while let Some(&intended_ns) = times_ns.peek() {
        tokio::select! {
            biased;
            () = &mut stopping => break,
            slept = pacer.sleep_until(intended_ns) => slept?,
        }
        times_ns.next();
        let due = workload.due(0, intended_ns);
        let permit = match limit.clone().try_acquire_owned() {
            Ok(permit) => Some(permit),
            Err(_) => {
                let left_ns = due.intended_ns + workload.context.deadline_ns() - workload.context.clock.now_ns();
                let wait = Duration::from_nanos(left_ns.max(0).unsigned_abs());
                let permit = tokio::time::timeout(wait, limit.clone().acquire_owned()).await;
                held_until_ns = workload.context.clock.now_ns();
                permit.ok().and_then(|permit| permit.ok())
            }
        };
        match permit {
            Some(permit) => workers.start(&workload, Job { due, held_back: intended_ns < held_until_ns, permit }),
            None => workload.context.sink.operation(workload.unsent(due, ErrorKind::Deadline)),
        }
    }
    // Operations that were due but not started when the run was stopped get a row too.
    let stopped_ns = workload.context.clock.now_ns();
    for intended_ns in times_ns.take_while(|due_ns| *due_ns <= stopped_ns) {
        let due = workload.due(0, intended_ns);
        workload.context.sink.operation(workload.unsent(due, ErrorKind::Interrupted));
    }
    let _all_ended = limit.acquire_many(workload.spec().concurrency).await;
    if !workload.context.stopped() {
        tokio::select! { () = workload.context.clock.sleep_until(over_ns) => {}, () = &mut stopping => {} }
    }
    Ok(workload.context.clock.now_ns().min(over_ns))
}

/// An operation for a worker.
struct Job {
    due: Due,
    /// Whether the limit on operations in flight delayed it.
    held_back: bool,
    /// Its share of that limit.
    permit: OwnedSemaphorePermit,
}

/// Tasks that perform one operation at a time, which costs less than a task for each. They are started when none is
/// idle, and end when this is dropped.
#[derive(Default)]
struct Workers {
    idle: Arc<Idle>,
    started: i32,
}

/// Workers that wait for a job. The last one gets the next job, because its memory is still in the CPU's cache.
type Idle = Mutex<Vec<oneshot::Sender<Job>>>;

impl Workers {
    fn start(&mut self, workload: &Arc<RunningRequests>, job: Job) {
        let idle = lock(&self.idle).pop();
        if let Some(worker) = idle {
            // An idle worker ends only with its runtime, as this task does.
            let _ = worker.send(job);
        } else {
            tokio::spawn(work(workload.clone(), self.started, job, Arc::downgrade(&self.idle)));
            self.started += 1;
        }
    }
}

/// Runs one worker, beginning with `job`.
async fn work(workload: Arc<RunningRequests>, worker: i32, mut job: Job, idle: Weak<Idle>) {
    // Can be awaited again when it is done: a job may come after the stop.
    let mut stopping = std::pin::pin!(maybe_done(workload.context.stopping()));
    loop {
        let (due, start_ns) = (Due { worker, ..job.due }, workload.context.clock.now_ns());
        let client = workload.requests.clients.of_operation(due.number, due.endpoint);
        let row = tokio::select! {
            biased;
            row = workload.operate(due, client) => row,
            () = &mut stopping => workload.cut_short(due, start_ns, ErrorKind::Interrupted),
        };
        if let (false, 0.., Some(start_ns)) = (job.held_back, due.intended_ns, row.start_ns) {
            workload.context.sink.live().note_own_lag(start_ns - due.intended_ns);
        }
        workload.context.sink.operation(row);
        let (to_this, next) = oneshot::channel();
        match idle.upgrade() {
            Some(idle) => lock(&idle).push(to_this),
            None => return,
        }
        // Only now, so that there are never more workers than the limit allows.
        drop(job.permit);
        let Ok(next) = next.await else { return };
        job = next;
    }
}
