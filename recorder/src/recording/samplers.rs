//! Samples the state of the members and of the recorder during a run. Members are queried from their own network
//! namespace, so that no fault delays the samples; their logs are read where they are written.

mod member_logs;
pub mod metrics_page;
mod signs;

use std::time::Duration;

use etcd_client::{ResponseHeader, StatusResponse};
use member_logs::MemberLogs;
use run_folder::Sample;
use run_folder::sample::metric;
use tokio::time::MissedTickBehavior;

use crate::cluster::address::Address;
use crate::cluster::leader_index::LeaderIndex;
use crate::cluster::sockets::Sockets;
use crate::cluster::{self, Cluster, client};
use crate::recording::RowSink;
use crate::system::clock::RunClock;
use crate::system::host_info;

const STATUS_INTERVAL: Duration = Duration::from_millis(100);
const METRICS_INTERVAL: Duration = Duration::from_secs(1);
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);

/// Running samplers; dropping them ends them.
#[derive(Debug)]
pub struct Samplers {
    tasks: Vec<tokio::task::AbortHandle>,
    logs: Option<MemberLogs>,
}

impl Samplers {
    /// Starts sampling all members and the recorder.
    pub fn start(cluster: &Cluster, clock: RunClock, sink: &RowSink) -> Self {
        let mut tasks = Vec::new();
        for (index, member) in cluster.members.iter().enumerate() {
            let at = Place {
                clock,
                sink: sink.clone(),
                member: index as i8,
                sockets: member.location.sockets().clone(),
                address: member.own_address,
            };
            tasks.push(member.location.spawn(sample_status(at.clone(), cluster.leader_index.clone())).abort_handle());
            tasks.push(member.location.spawn(sample_metrics(at)).abort_handle());
        }
        tasks.push(tokio::spawn(sample_recorder(clock, sink.clone())).abort_handle());
        Self { tasks, logs: Some(MemberLogs::start(cluster, clock, sink)) }
    }

    /// Stops sampling once everything that the members have logged so far is recorded. Returns what could not be read,
    /// in sentences.
    pub async fn finish(mut self) -> Vec<String> {
        match self.logs.take() {
            Some(logs) => logs.finish().await,
            None => Vec::new(),
        }
    }
}

impl Drop for Samplers {
    fn drop(&mut self) {
        self.tasks.iter().for_each(tokio::task::AbortHandle::abort);
    }
}

#[derive(Debug, Clone)]
struct Place {
    clock: RunClock,
    sink: RowSink,
    member: i8,
    sockets: Sockets,
    address: Address,
}

impl Place {
    fn sample(&self, time_ns: i64, metric: &str, value: f64) -> Sample {
        Sample { time_ns, member: Some(self.member), metric: metric.to_owned(), label: None, value }
    }
}

fn ticks(interval: Duration) -> tokio::time::Interval {
    let mut ticks = tokio::time::interval(interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

async fn sample_status(place: Place, leaders: LeaderIndex) {
    let Ok(mut client) = cluster::client(&place.sockets, place.address).await else { return };
    let mut ticks = ticks(STATUS_INTERVAL);
    loop {
        ticks.tick().await;
        let asked_ns = place.clock.now_ns();
        let answer = client::status(&mut client, STATUS_TIMEOUT).await;
        let time_ns = place.clock.now_ns();
        let values = match answer {
            Ok(status) => status_values(&status, &leaders, (time_ns - asked_ns) as f64 / 1000.0),
            Err(_) => vec![(metric::STATUS_FAILED, 1.0)],
        };
        place.sink.samples(values.into_iter().map(|(name, value)| place.sample(time_ns, name, value)).collect());
    }
}

fn status_values(status: &StatusResponse, leaders: &LeaderIndex, time_us: f64) -> Vec<(&'static str, f64)> {
    let leader = leaders.resolve(status.leader()).map_or(-1.0, |index| index as f64);
    vec![
        (metric::LEADER, leader),
        (metric::RAFT_TERM, status.raft_term() as f64),
        (metric::RAFT_INDEX, status.raft_index() as f64),
        (metric::RAFT_APPLIED_INDEX, status.raft_applied_index() as f64),
        (metric::REVISION, status.header().map_or(0, ResponseHeader::revision) as f64),
        (metric::DB_SIZE_BYTES, status.db_size() as f64),
        (metric::STATUS_TIME_US, time_us),
    ]
}

async fn sample_metrics(place: Place) {
    let mut ticks = ticks(METRICS_INTERVAL);
    loop {
        ticks.tick().await;
        let page = tokio::time::timeout(METRICS_TIMEOUT, metrics_page::fetch(&place.sockets, place.address)).await;
        let time_ns = place.clock.now_ns();
        // A member that does not answer shows in its status samples.
        let Ok(Ok(page)) = page else { continue };
        let samples = metrics_page::entries(&page).map(|entry| Sample {
            label: entry.label.map(str::to_owned),
            ..place.sample(time_ns, entry.metric, entry.value)
        });
        place.sink.samples(samples.collect());
    }
}

async fn sample_recorder(clock: RunClock, sink: RowSink) {
    let mut ticks = ticks(METRICS_INTERVAL);
    loop {
        ticks.tick().await;
        let (cpu_ns, rss_bytes) = host_info::own_usage();
        let values = [
            (metric::RECORDER_CPU_S, cpu_ns as f64 / 1e9),
            (metric::RECORDER_RSS_BYTES, rss_bytes as f64),
            (metric::RECORDER_LAG_MAX_US, sink.live().recent_lag_max_us()),
            (metric::HOST_STEAL_S, host_info::ticks_to_s(host_info::cpu_ticks().0)),
        ];
        let time_ns = clock.now_ns();
        let sample =
            |(name, value): (&str, f64)| Sample { time_ns, member: None, metric: name.to_owned(), label: None, value };
        sink.samples(values.into_iter().map(sample).collect());
    }
}
