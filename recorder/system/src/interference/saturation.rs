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
/// Long enough that a busy moment of the machine does not count, and short enough that little recording is lost.
const AVERAGE_TIME_MAX: Duration = Duration::from_secs(30);
const SAMPLE_INTERVAL_MIN: Duration = Duration::from_millis(200);

/// Returns an error as soon as it is certain that our processes keep their CPUs too busy, on average over a run of the
/// planned length. This process, those in `roots` and all their descendants are ours.
pub async fn wait_for_saturation(roots: &[i32], planned: Duration) -> Error {
    let cpus = Cpus::allowed().0.len();
    let mut own = OwnProcesses::new(roots);
    let mut first = None;
    loop {
        let mut wait = SAMPLE_INTERVAL_MIN;
        if let Some(usage) = own.usage() {
            let (start, start_ticks) = *first.get_or_insert((Instant::now(), usage.cpu_ticks));
            let elapsed = start.elapsed();
            let busy = Duration::from_secs_f64(ticks_to_s(usage.cpu_ticks.saturating_sub(start_ticks)) / cpus as f64);
            match busy_time_max(elapsed, planned).checked_sub(busy) {
                // The limit cannot be reached any sooner.
                Some(left) => wait = wait.max(left),
                None => return refuse(busy.div_duration_f64(elapsed)),
            }
        }
        tokio::time::sleep(wait).await;
    }
}

/// Returns for how long each CPU may have been busy.
fn busy_time_max(elapsed: Duration, planned: Duration) -> Duration {
    elapsed.max(planned.clamp(AVERAGE_TIME_MIN, AVERAGE_TIME_MAX)).mul_f64(BUSY_SHARE_MAX)
}

fn refuse(share: f64) -> Error {
    let [percent, limit] = [share.min(1.0), BUSY_SHARE_MAX].map(|share| 100.0 * share);
    Error::environment(format!(
        "--jobs would distort this run: it keeps its CPUs {percent:.0} % busy, and the limit is {limit:.0} %"
    ))
    .hint("use --jobs 1; runs that have finished had fewer CPUs, so if there are any, begin a new sweep with --force")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the second in which a run exceeds its limit, given how busy it is in each second.
    fn first_second_over_limit(shares: &[f64]) -> Option<usize> {
        let planned = Duration::from_secs(shares.len() as u64);
        (1..=shares.len()).find(|&seconds| {
            let busy = Duration::from_secs_f64(shares[..seconds].iter().sum());
            busy > busy_time_max(Duration::from_secs(seconds as u64), planned)
        })
    }

    #[test]
    fn busy_start_does_not_fail_a_light_run() {
        assert_eq!(first_second_over_limit(&[&[0.9; 5][..], &[0.5; 21]].concat()), None);
    }

    #[test]
    fn saturated_run_fails_within_half_a_minute() {
        assert_eq!(first_second_over_limit(&[1.0; 10]), Some(7));
        assert_eq!(first_second_over_limit(&[0.7; 3600]), Some(28));
    }
}
