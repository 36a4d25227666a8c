//! Samples the state of the members and of the recorder during a run. Members are queried from their own network
//! namespace, so that no fault delays the samples; their logs are read where they are written.

mod member_logs;
mod members;
pub mod raw;
mod signs;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use member_logs::MemberLogs;
use members::MemberSampler;
use raw::MemberFiles;
use recorder_cluster::cluster::Cluster;
use recorder_system::clock::RunClock;
use recorder_system::interference::{InterferenceMeter, SharedMachine};
use recorder_system::{host_info, lock};
use run_folder::Sample;
use run_folder::interference::Interference;
use run_folder::sample::metric;

use crate::recording::RowSink;
use crate::recording::ticker::{Slot, Ticker};

const RECORDER_INTERVAL: Duration = Duration::from_secs(1);

/// Running samplers; dropping them ends them.
#[derive(Debug)]
pub struct Samplers {
    tasks: Vec<tokio::task::AbortHandle>,
    members: MemberSampler,
    logs: Option<MemberLogs>,
    raw: Option<MemberFiles>,
    meter: Option<Arc<Mutex<InterferenceMeter>>>,
}

impl Samplers {
    /// Starts sampling all members and the recorder. `raw` gets their logs and metrics pages.
    pub fn start(
        cluster: &Cluster,
        scrape_interval: Duration,
        clock: RunClock,
        sink: &RowSink,
        raw: Option<MemberFiles>,
        shared_machine: Option<SharedMachine>,
    ) -> Self {
        let members = MemberSampler::new(cluster, clock, sink, raw.clone());
        let mut tasks = Vec::new();
        for (index, member) in cluster.members.iter().enumerate() {
            tasks.push(member.location.spawn(members.clone().sample_status(index, member.clone())).abort_handle());
        }
        for (index, source) in cluster.metrics.iter().enumerate() {
            let ticker = Ticker::new(Slot::Scrape(index), scrape_interval, clock, sink);
            let location = &cluster.members[source.endpoint.unwrap_or(0)].location;
            tasks.push(location.spawn(members.clone().sample_metrics(source.clone(), ticker)).abort_handle());
        }
        let footprint = cluster.platform.footprint();
        let meter = footprint.map(|own| {
            Arc::new(Mutex::new(InterferenceMeter::new(&own.processes, own.data.as_deref(), shared_machine)))
        });
        tasks.push(tokio::spawn(sample_recorder(clock, sink.clone(), meter.clone())).abort_handle());
        Self { tasks, members, logs: Some(MemberLogs::start(cluster, clock, sink, raw.as_ref())), raw, meter }
    }

    /// Returns the load of other programs until now; `None` if it was not measured.
    pub fn interference(&self, clock: RunClock) -> Option<Interference> {
        lock(self.meter.as_ref()?).finish(clock.now_ns())
    }

    /// Stops sampling once everything that the members have logged so far is recorded. Returns what could not be read,
    /// in sentences.
    pub async fn finish(mut self, names: &[String]) -> Vec<String> {
        let mut warnings = self.members.warnings(names);
        if let Some(logs) = self.logs.take() {
            warnings.extend(logs.finish().await);
        }
        warnings.extend(self.raw.iter().flat_map(MemberFiles::problems));
        warnings
    }
}

impl Drop for Samplers {
    fn drop(&mut self) {
        self.tasks.iter().for_each(tokio::task::AbortHandle::abort);
    }
}

async fn sample_recorder(clock: RunClock, sink: RowSink, meter: Option<Arc<Mutex<InterferenceMeter>>>) {
    let mut ticker = Ticker::new(Slot::Recorder, RECORDER_INTERVAL, clock, &sink);
    loop {
        ticker.tick().await;
        let (cpu_ns, rss_bytes) = host_info::own_usage();
        let values = [
            (metric::RECORDER_CPU_S, cpu_ns as f64 / 1e9),
            (metric::RECORDER_RSS_BYTES, rss_bytes as f64),
            (metric::RECORDER_LAG_MAX_US, sink.live().recent_lag_max_us()),
        ];
        let steal = host_info::cpu_ticks().map(|(steal, _)| (metric::HOST_STEAL_S, host_info::ticks_to_s(steal)));
        let time_ns = clock.now_ns();
        let load = meter.as_ref().and_then(|meter| lock(meter).sample(time_ns));
        let other_cpus = load.map(|load| (metric::OTHER_CPUS, load.cpus));
        let other_disk = load.and_then(|load| Some((metric::OTHER_DISK_BYTES_PER_S, load.disk_bytes_per_s?)));
        let sample =
            |(name, value): (&str, f64)| Sample { time_ns, member: None, metric: name.to_owned(), label: None, value };
        sink.samples(values.into_iter().chain(steal).chain(other_cpus).chain(other_disk).map(sample).collect());
    }
}
