//! Notices when a run needs more CPU time than its share of a machine can give without delaying it.

use std::time::{Duration, Instant};

use super::own_processes::OwnProcesses;
use crate::cpus::Cpus;
use crate::error::Error;
use crate::host_info::ticks_to_s;

/// On CPUs that are busier than this, requests wait for each other. docs/results/accuracy.md has the measurements.
const BUSY_SHARE_MAX: f64 = 0.65;
/// A shorter average would be dominated by the start of the clients.
const AVERAGE_TIME_MIN: Duration = Duration::from_secs(3);
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Returns an error as soon as our processes have kept their CPUs too busy, on average since this call.
/// This process, those in `roots` and all their descendants are ours.
pub async fn wait_for_saturation(roots: &[i32]) -> Error {
    let cpus = Cpus::allowed().0.len();
    let mut own = OwnProcesses::new(roots);
    let mut first = None;
    loop {
        if let Some(usage) = own.usage() {
            let (start, start_ticks) = *first.get_or_insert((Instant::now(), usage.cpu_ticks));
            let elapsed = start.elapsed();
            let used_cpus = ticks_to_s(usage.cpu_ticks.saturating_sub(start_ticks)) / elapsed.as_secs_f64();
            let share = used_cpus / cpus as f64;
            if elapsed >= AVERAGE_TIME_MIN && share > BUSY_SHARE_MAX {
                return refuse(share);
            }
        }
        tokio::time::sleep(SAMPLE_INTERVAL).await;
    }
}

fn refuse(share: f64) -> Error {
    let [percent, limit] = [share.min(1.0), BUSY_SHARE_MAX].map(|share| 100.0 * share);
    Error::environment(format!(
        "--jobs would distort this run: it keeps its CPUs {percent:.0} % busy, and the limit is {limit:.0} %"
    ))
    .hint("use fewer jobs; if runs of this sweep have finished, begin a new one with --force")
}
