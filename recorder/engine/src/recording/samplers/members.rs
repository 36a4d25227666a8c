//! Samples the members' status and metrics. Each sample is recorded for the member whose id the response has.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use etcd_client::{ResponseHeader, StatusResponse};
use itertools::Itertools;
use recorder_cluster::cluster::member_index::MemberIndex;
use recorder_cluster::cluster::{Cluster, Member};
use recorder_cluster::discovery::member_status::alarms_and_others;
use recorder_cluster::discovery::metrics::{self, MetricsPage, MetricsSource};
use recorder_cluster::transport::client;
use recorder_system::clock::RunClock;
use recorder_system::lock;
use run_folder::Sample;
use run_folder::leaders::outside_name;
use run_folder::sample::{etcd, metric};
use telemetry::metrics::samples_with_prefixes;
use tracing::{debug, trace};

use super::raw::MemberFiles;
use crate::recording::RowSink;
use crate::recording::ticker::{Slot, Ticker};

const STATUS_INTERVAL: Duration = Duration::from_millis(100);
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);
const METRICS_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for etcd to write a page. Reading its many small chunks as they arrive would keep a second CPU busy.
const RENDER_TIME: Duration = Duration::from_millis(10);
/// Interval of the pages that `--keep-raw` keeps, less some slack for ticks that are late.
const RAW_INTERVAL: Duration = Duration::from_millis(4_500);

/// What the sampling tasks of a run share.
#[derive(Debug, Clone)]
pub(super) struct MemberSampler {
    clock: RunClock,
    sink: RowSink,
    index: MemberIndex,
    coverage: Arc<Mutex<Coverage>>,
    names: Vec<String>,
    raw: Option<MemberFiles>,
}

/// Which members were sampled, by index.
#[derive(Debug, Default)]
struct Coverage {
    with_status: BTreeSet<usize>,
    with_metrics: BTreeSet<usize>,
    /// Why scrapes failed.
    scrape_problems: BTreeSet<String>,
    /// Endpoints that led to another member than at the start, with that member.
    redirected: BTreeMap<usize, usize>,
    /// Why sampling could not start.
    failures: Vec<String>,
}

impl MemberSampler {
    pub(super) fn new(cluster: &Cluster, clock: RunClock, sink: &RowSink, raw: Option<MemberFiles>) -> Self {
        Self {
            clock,
            sink: sink.clone(),
            index: cluster.member_index.clone(),
            coverage: Arc::default(),
            names: cluster.names(),
            raw,
        }
    }

    pub(super) async fn sample_status(self, endpoint: usize, member: Member) {
        let mut client = match client(member.location.sockets(), member.own_address).await {
            Ok(client) => client,
            Err(error) => {
                return lock(&self.coverage).failures.push(format!(
                    "cannot monitor the status of {}: {}",
                    member.name,
                    error.one_line()
                ));
            }
        };
        let mut ticker = Ticker::new(Slot::Status, STATUS_INTERVAL, self.clock, &self.sink);
        let mut highest_term = 0;
        loop {
            ticker.tick().await;
            let start_ns = self.clock.now_ns();
            let response = client::status(&mut client, STATUS_TIMEOUT).await;
            let time_ns = self.clock.now_ns();
            let Ok(status) = response.inspect_err(|problem| trace!(member = member.name, problem, "no status")) else {
                self.record(time_ns, endpoint, &[(metric::STATUS_FAILED, 1.0)]);
                continue;
            };
            let responder = self.index.responder(endpoint, client::member_id(&status));
            let leader = self.index.resolve(status.leader()).map_or(-1.0, |index| index as f64);
            let view = [(metric::LEADER, leader), (metric::RAFT_TERM, status.raft_term() as f64)];
            if let Some(responder) = responder {
                lock(&self.coverage).with_status.insert(responder);
                self.record(time_ns, responder, &[&view[..], &member_values(&status, time_ns - start_ns)].concat());
                let (alarms, _) = alarms_and_others(status.errors());
                for alarm in BTreeSet::from_iter(alarms.into_iter().map(|(_, alarm)| alarm)) {
                    self.sink
                        .samples(vec![Sample { label: Some(alarm), ..sample(time_ns, responder, metric::ALARM, 1.0) }]);
                }
            }
            if self.index.is_shared(endpoint) {
                // A member that lags must not look like a change back to the former leader.
                if status.raft_term() >= highest_term {
                    highest_term = status.raft_term();
                    self.record(time_ns, endpoint, &view);
                }
            } else if responder != Some(endpoint) {
                lock(&self.coverage).redirected.extend(responder.map(|responder| (endpoint, responder)));
                self.record(time_ns, endpoint, &[(metric::STATUS_FAILED, 1.0)]);
            }
        }
    }

    pub(super) async fn sample_metrics(self, source: MetricsSource, mut ticker: Ticker) {
        let mut raw_due = Instant::now();
        let mut member = source.endpoint;
        loop {
            ticker.tick().await;
            let started = Instant::now();
            let start_ns = self.clock.now_ns();
            let attempt = source.attempt_with_pause(METRICS_TIMEOUT, ticker.pause(RENDER_TIME)).await;
            let time_ns = start_ns + attempt.duration.as_nanos() as i64;
            match &attempt.page {
                Ok(page) => member = self.record_page(time_ns, source.endpoint, page),
                Err(problem) => {
                    debug!(endpoint = source.endpoint, problem, "no metrics");
                    lock(&self.coverage).scrape_problems.insert(problem.clone());
                }
            }
            if let Some((raw, member)) = self.raw.as_ref().zip(member).filter(|_| started >= raw_due) {
                let name = member_name(&self.names, member);
                raw.append(&name, "metrics", attempt.to_text(Some(&name)).as_bytes());
                raw_due = started + RAW_INTERVAL;
            }
        }
    }

    /// Records the metrics of a page that are kept as samples, and returns the page's member.
    fn record_page(&self, time_ns: i64, endpoint: Option<usize>, page: &MetricsPage) -> Option<usize> {
        let member = match endpoint {
            Some(endpoint) => self.index.responder(endpoint, page.member_id),
            None => self.index.resolve(page.member_id),
        }?;
        lock(&self.coverage).with_metrics.insert(member);
        let samples = samples_with_prefixes(&page.text, etcd::ALL).into_iter().map(|entry| {
            let label = entry.labels().map(|(name, value)| format!("{name}={value}")).join(",");
            Sample {
                label: Some(label).filter(|label| !label.is_empty()),
                ..sample(time_ns, member, entry.name, entry.value)
            }
        });
        self.sink.samples(samples.collect());
        Some(member)
    }

    fn record(&self, time_ns: i64, member: usize, values: &[(&str, f64)]) {
        self.sink.samples(values.iter().map(|(metric, value)| sample(time_ns, member, metric, *value)).collect());
    }

    /// Returns what the samples lack, in sentences. `names` are the endpoints' names.
    pub(super) fn warnings(&self, names: &[String]) -> Vec<String> {
        let coverage = lock(&self.coverage);
        let mut warnings = coverage.failures.clone();
        warnings.extend(coverage.redirected.iter().map(|(endpoint, responder)| {
            format!(
                "requests to {0}'s endpoint were answered by {1} during the run, so the recording shows {0} as \
                 unresponsive for that time",
                names[*endpoint],
                member_name(names, *responder)
            )
        }));
        let missing = coverage.with_status.difference(&coverage.with_metrics);
        // Which outside members a load balancer picks for scrapes is a matter of chance.
        let missing = missing.filter(|member| **member < names.len() || coverage.with_metrics.is_empty());
        let missing: Vec<_> = missing.map(|member| member_name(names, *member)).collect();
        let problems: Vec<_> = coverage.scrape_problems.iter().map(String::as_str).collect();
        // A very short run may end before the first scrape does.
        let has_scraped = !problems.is_empty() || !coverage.with_metrics.is_empty();
        if !missing.is_empty() && has_scraped {
            warnings.push(metrics::missing_warning(&missing, &problems));
        }
        warnings
    }
}

fn member_name(names: &[String], index: usize) -> String {
    names.get(index).cloned().unwrap_or_else(|| outside_name(index, names.len()))
}

fn sample(time_ns: i64, member: usize, metric: &str, value: f64) -> Sample {
    Sample { time_ns, member: i8::try_from(member).ok(), metric: metric.to_owned(), label: None, value }
}

/// Omits the values that the member does not report.
fn member_values(status: &StatusResponse, duration_ns: i64) -> Vec<(&'static str, f64)> {
    let values = [
        (metric::RAFT_INDEX, status.raft_index() as f64),
        (metric::RAFT_APPLIED_INDEX, status.raft_applied_index() as f64),
        (metric::REVISION, status.header().map_or(0, ResponseHeader::revision) as f64),
        (metric::DB_SIZE_BYTES, status.db_size() as f64),
    ];
    let reported = values.into_iter().filter_map(|(name, value)| Some((name, client::reported(value)?)));
    reported.chain([(metric::STATUS_TIME_US, duration_ns as f64 / 1000.0)]).collect()
}
