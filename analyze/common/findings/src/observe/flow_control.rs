//! Recognizes writes that waited for gRPC's flow control under a delay.
//!
//! Without TLS, a connection carries at most one window of requests in each round trip, until etcd enlarges the window. The
//! window is not recorded, so the rows must show that writes queued, and that no more than this got through.

use std::ops::Range;

use run_folder::operation::Outcome;
use run_folder::spec::{CLIENTS, ClientPlace, Direction, Effect, Scope, WorkloadSpec};
use run_folder::{FaultEvent, Manifest, Operation, Result, RunFolder, reader};

const WINDOW_BYTES: f64 = 65_535.0;
/// If a round trip carried more, the window had grown.
const CARRIED_BYTES_MAX: f64 = 1.1 * WINDOW_BYTES;
/// Larger requests make etcd enlarge the window even without a delay.
const REQUEST_BYTES_MAX: f64 = WINDOW_BYTES / 4.0;

/// Whether the window limited the writes to some member. With any fault but one constant delay, the cause of a queue is
/// unknown, and the result is false.
pub(crate) fn has_filled_window(folder: &RunFolder, manifest: &Manifest, faults: &[FaultEvent]) -> Result<bool> {
    let workload = &manifest.spec.workload;
    let mut links: Vec<_> = faults.iter().filter_map(|event| DelayedLink::new(manifest, event)).collect();
    links.retain(|link| link.can_be_filled(workload));
    if links.is_empty() {
        return Ok(false);
    }
    reader::each_operation(folder, |operation| links.iter_mut().for_each(|link| link.add(&operation)))?;
    Ok(links.iter().any(|link| link.was_full(workload)))
}

/// Returns the time that the run's only fault adds to the round trip between its targets and the clients.
fn added_round_trip_us(manifest: &Manifest) -> Option<u64> {
    let spec = &manifest.spec;
    let fault = spec.fault.as_ref()?;
    let Effect::Delay { delay_us, .. } = fault.effect else { return None };
    let is_simple = spec.faults().count() == 1 && fault.shape.is_step() && manifest.imported.is_none();
    let hits_clients = fault.scope != Scope::Peers
        && fault.peer.is_none()
        && matches!(spec.workload.client_at, ClientPlace::Own | ClientPlace::Host);
    let directions = if fault.direction == Direction::Both { 2 } else { 1 };
    (is_simple && hits_clients).then_some(directions * delay_us)
}

fn request_bytes(workload: &WorkloadSpec) -> f64 {
    f64::from(workload.key_bytes) + f64::from(workload.value_bytes)
}

/// The writes on the delayed, unencrypted connections to one member.
#[derive(Debug)]
struct DelayedLink {
    member: usize,
    round_trip_ns: f64,
    fault_ns: Range<i64>,
    /// The writes that ended before the fault.
    before: ServiceTimes,
    /// The writes that were sent and ended during it.
    during: ServiceTimes,
    sent: u64,
    acknowledged: u64,
}

impl DelayedLink {
    fn new(manifest: &Manifest, event: &FaultEvent) -> Option<Self> {
        let index = usize::try_from(event.target).ok()?;
        let member = manifest.cluster.members.get(index).filter(|member| member.client_url.starts_with("http://"))?;
        let standing_us = manifest.spec.cluster.conditions.round_trip_us(CLIENTS, &member.name);
        Some(Self {
            member: index,
            round_trip_ns: (standing_us + added_round_trip_us(manifest)?) as f64 * 1e3,
            fault_ns: event.applied_ns?..event.cleared_ns?.min(manifest.clock.workload_end_ns),
            before: ServiceTimes::default(),
            during: ServiceTimes::default(),
            sent: 0,
            acknowledged: 0,
        })
    }

    /// Rules out most runs without reading their rows. A closed loop never sends more than gets through.
    fn can_be_filled(&self, workload: &WorkloadSpec) -> bool {
        let Some(rate_per_s) = workload.rate_per_s else { return false };
        let bytes = request_bytes(workload);
        bytes <= REQUEST_BYTES_MAX && rate_per_s * bytes * self.round_trip_ns / 1e9 > WINDOW_BYTES
    }

    fn add(&mut self, operation: &Operation) {
        let Some(start_ns) = operation.start_ns else { return };
        let has_value = operation.kind.is_of_mix() && operation.kind.is_write() && operation.value_bytes > 0;
        if !has_value || usize::from(operation.endpoint) != self.member {
            return;
        }
        if operation.end_ns < self.fault_ns.start {
            self.before.add(operation.end_ns - start_ns);
        } else if self.fault_ns.contains(&start_ns) {
            self.sent += 1;
            if self.fault_ns.contains(&operation.end_ns) {
                self.during.add(operation.end_ns - start_ns);
                self.acknowledged += u64::from(operation.outcome == Outcome::Ok);
            }
        }
    }

    fn was_full(&self, workload: &WorkloadSpec) -> bool {
        let Some((shortest_ns, mean_ns)) = self.during.shortest_ns.zip(self.during.mean_ns()) else { return false };
        let length_ns = self.fault_ns.end - self.fault_ns.start;
        let wait_ns_min = self.round_trip_ns / 2.0;
        // The fault's first writes find the window empty, and show what the delay alone costs.
        let has_queue = self.acknowledged > 0 && mean_ns - shortest_ns as f64 >= wait_ns_min;
        let had_queue = self.before.mean_ns().is_some_and(|mean_ns| mean_ns >= wait_ns_min);
        let sent_bytes = self.bytes_per_round_trip(workload, self.sent, length_ns);
        let carried_bytes = self.bytes_per_round_trip(workload, self.acknowledged, length_ns - shortest_ns);
        has_queue && !had_queue && sent_bytes > WINDOW_BYTES && carried_bytes <= CARRIED_BYTES_MAX
    }

    /// Returns the mean for one connection.
    fn bytes_per_round_trip(&self, workload: &WorkloadSpec, writes: u64, length_ns: i64) -> f64 {
        let round_trips = length_ns as f64 / self.round_trip_ns;
        writes as f64 * request_bytes(workload) / round_trips / f64::from(workload.connections)
    }
}

#[derive(Debug, Default)]
struct ServiceTimes {
    count: u64,
    total_ns: f64,
    shortest_ns: Option<i64>,
}

impl ServiceTimes {
    fn add(&mut self, time_ns: i64) {
        self.count += 1;
        self.total_ns += time_ns as f64;
        self.shortest_ns = Some(self.shortest_ns.map_or(time_ns, |shortest_ns| shortest_ns.min(time_ns)));
    }

    fn mean_ns(&self) -> Option<f64> {
        (self.count > 0).then(|| self.total_ns / self.count as f64)
    }
}
