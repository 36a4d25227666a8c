//! Records a member's TCP connections repeatedly, as evidence that a fault hit etcd's traffic.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use recorder_cluster::cluster::Cluster;
use recorder_faults::faults::connections::Reading;
use recorder_system::clock::RunClock;
use recorder_system::lock;

/// Time between two readings.
const INTERVAL: Duration = Duration::from_millis(200);
/// With more readings every second one is dropped, so that a long window takes no more memory.
const READINGS_MAX: usize = 1000;

/// Reads a member's connections repeatedly until it is dropped.
#[derive(Debug)]
pub(super) struct ConnectionWatch {
    task: tokio::task::AbortHandle,
    readings: Arc<Mutex<io::Result<Vec<Reading>>>>,
}

impl ConnectionWatch {
    /// Starts with a reading at once. The first error ends it.
    pub(super) fn start(cluster: &Cluster, member: usize, clock: RunClock) -> Self {
        let readings = Arc::new(Mutex::new(Ok(Vec::new())));
        let (all, place) = (readings.clone(), &cluster.members[member].location);
        let sockets = place.sockets().clone();
        let watch = async move {
            loop {
                match (sockets.connections().await, &mut *lock(&all)) {
                    (Ok((time_ns, connections)), Ok(readings)) => {
                        add(readings, Reading { time_ns: clock.from_monotonic_ns(time_ns), connections });
                    }
                    (Err(error), readings) => {
                        *readings = Err(error);
                        return;
                    }
                    (Ok(_), Err(_)) => return,
                }
                tokio::time::sleep(INTERVAL).await;
            }
        };
        Self { task: place.spawn(watch).abort_handle(), readings }
    }

    /// Returns the readings so far, or the error that prevented them.
    pub(super) fn readings(&self) -> MutexGuard<'_, io::Result<Vec<Reading>>> {
        lock(&self.readings)
    }
}

impl Drop for ConnectionWatch {
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn add(readings: &mut Vec<Reading>, reading: Reading) {
    if readings.len() >= READINGS_MAX {
        *readings = std::mem::take(readings).into_iter().step_by(2).collect();
    }
    readings.push(reading);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_windows_are_remembered_in_bounded_memory() {
        let mut readings = Vec::new();
        (0..5000).for_each(|time_ns| add(&mut readings, Reading { time_ns, connections: vec![] }));
        assert!(
            readings.len() <= READINGS_MAX && readings[0].time_ns == 0 && readings[readings.len() - 1].time_ns == 4999
        );
    }
}
