//! The members' samples show whether anything besides the fault itself was slow, and how the fault affected the
//! cluster.
//!
//! A stalled disk completes too few calls for a percentile. Its value is then a lower bound, which can be raised but
//! never normal.
//!
//! The rule finds what changed with the fault. It does not prove cause and effect: with a slow follower, all members
//! make fewer fsyncs, and so their quantiles may change too.

use analyze_read::load::{Factors, RunInfo};
use findings::cluster::leader_periods::{Leadership, Outcome};
use findings::cluster::replication::{self, Lag};
use polars::prelude::*;
use run_folder::manifest;
use run_folder::phases::Phase;
use run_folder::sample::etcd::*;
use run_folder::sample::metric::*;
use run_folder::sample::sign;

use super::disk_latency::{Calls, DiskHistogram};
use super::sample_series::{MEDIAN, Part, SampleSeries, Source, Statistic};
use super::samples::{MIB, join_names};
use super::seconds;
use crate::table_row::{named_enum, table_row};

struct Metric {
    name: &'static str,
    /// The smallest difference that counts.
    least: f64,
    of: Of,
}

/// What a metric describes, and how it is computed.
#[derive(Clone, Copy)]
enum Of {
    Member(Source),
    /// The 99th percentile of a histogram of a member's disk, and the metric that counts its calls if they are few.
    Disk(&'static str, &'static str),
    /// How far a member was behind the leader.
    Lag(fn(&Lag) -> Option<f64>),
    /// The cluster as a whole, from one time to another.
    Cluster(fn(&Leadership, i64, i64) -> f64),
    Host(Source),
}

const fn metric(name: &'static str, least: f64, of: Of) -> Metric {
    Metric { name, least, of }
}

use Of::{Cluster, Host, Member};
use Source::{LogLines, P99, Rate, UnansweredPerS, Values};
use Statistic::{Max, Quantile};

/// Every metric, in the order of the table.
const METRICS: [Metric; 21] = [
    metric("wal_fsync_p99_ms", 2.0, Of::Disk(WAL_FSYNC, "wal_fsyncs")),
    metric("backend_commit_p99_ms", 5.0, Of::Disk(BACKEND_COMMIT, "backend_commits")),
    metric("peer_rtt_p99_ms", 1.0, Member(P99(PEER_RTT))),
    metric("connect_median_ms", 1.0, Member(Values(PROBE_CONNECT_US, MEDIAN, 1e3))),
    metric("connect_p90_ms", 5.0, Member(Values(PROBE_CONNECT_US, Quantile(0.9), 1e3))),
    metric("connect_unanswered_per_s", 0.1, Member(UnansweredPerS(PROBE_CONNECT_US, PROBE_FAILED))),
    metric("status_median_ms", 5.0, Member(Values(STATUS_TIME_US, MEDIAN, 1e3))),
    metric("raft_behind_max_ms", 200.0, Of::Lag(|lag| lag.behind_us.map(|(_, most)| most as f64 / 1e3))),
    metric("raft_lag_max_entries", 20.0, Of::Lag(|lag| lag.entries.map(|(_, most)| most as f64))),
    metric("peer_sent_mib_per_s", 1.0, Member(Rate(PEER_SENT, MIB))),
    metric("snapshots", 1.0, Member(LogLines(sign::SNAPSHOT))),
    metric("late_heartbeats", 1.0, Member(LogLines(sign::LATE_HEARTBEAT))),
    metric("proposals_pending_max", 10.0, Member(Values(PROPOSALS_PENDING, Max, 1.0))),
    metric("proposals_failed_per_s", 0.1, Member(Rate(PROPOSALS_FAILED, 1.0))),
    metric("slow_applies_per_s", 0.1, Member(Rate(SLOW_APPLIES, 1.0))),
    metric("heartbeat_send_failures_per_s", 0.1, Member(Rate(LATE_HEARTBEATS, 1.0))),
    metric("cpu_cores", 0.2, Member(Rate(CPU, 1.0))),
    metric("elections", 1.0, Cluster(elections)),
    metric("leaderless_s", 0.1, Cluster(leaderless_s)),
    metric("host_steal_cores", 0.1, Host(Rate(HOST_STEAL_S, 1.0))),
    metric("recorder_lag_max_ms", 20.0, Host(Values(RECORDER_LAG_MAX_US, Max, 1e3))),
];

fn elections(leadership: &Leadership, from_ns: i64, to_ns: i64) -> f64 {
    let elected = leadership.changes.iter().filter(|change| change.outcome == Outcome::Elected);
    elected.filter(|change| (from_ns..to_ns).contains(&change.first_sign_ns)).count() as f64
}

/// Returns the time in which no majority named a leader.
fn leaderless_s(leadership: &Leadership, from_ns: i64, to_ns: i64) -> f64 {
    let gaps = leadership.leaderless_ns();
    let inside = gaps.map(|(since_ns, until_ns)| (until_ns.min(to_ns) - since_ns.max(from_ns)).max(0));
    seconds(inside.sum())
}

named_enum! {
    /// Whether a metric is raised.
    pub enum Judgement {
        /// It is.
        Raised = "raised",
        /// It is not.
        Normal = "normal",
    }
}

table_row! {
    /// A metric of a member in a run, and whether it is raised.
    pub struct CausesRow {
        run: String;
        label: String;
        member: Option<String>, "text", "the member's name; null for the cluster as a whole and for the host";
        member_role: Option<&'static str>, "text",
            "'target' if the fault hit the member, otherwise its role at injection: leader or follower";
        seen_from: Option<String>, "text", "the other end of a connect time, or the slowest peer of a round trip";
        is_faulted: Option<bool>, "yes/no", "whether the fault hit the member or link that this row measures";
        metric: &'static str, "text", "name of the sampled metric, ending in its unit, such as wal_fsync_p99_ms";
        before: Option<f64>, "number", "value before the fault, in the metric's unit; null without enough samples";
        during: Option<f64>, "number",
            "the metric's value during the fault; only a lower bound if the disk stalled";
        after: Option<f64>, "number", "the metric's value after the fault";
        all: Option<f64>, "number", "value over the whole run, excluding the warm-up";
        least: f64, "number", "smallest increase in the metric that counts as a clear rise";
        factors: Factors;
        leader_changes: u64;
        compared: &'static str, "text", "phases compared: during/before, or during/baseline for a whole-run fault";
        reference: Option<f64>, "number", "value before the fault, or in the baselines";
        ratio: Option<f64>, "factor", "during / reference; null if the reference is 0 or either is missing";
        noise: Option<f64>, "factor",
            "normal variation: the largest ratio in runs without a real fault, if any";
        judged: Option<Judgement>, "text",
            "'raised' if the metric clearly rose during the fault, otherwise 'normal'; null if unknown";
    }
}

/// What is needed to evaluate the samples of a run.
#[derive(Debug, Clone, Copy)]
pub struct Scene<'a> {
    /// The run; for a run without a fault, with phases as if there had been one.
    pub facts: &'a RunInfo,
    /// The run's factors.
    pub factors: &'a Factors,
    /// Changes of leader from time 0 to the end of the workload.
    pub leader_changes: usize,
    /// The manifest's members.
    pub members: &'a [manifest::Member],
    /// The members that the fault hit, as indices into the manifest's members.
    pub targets: &'a [usize],
    /// The member that led when the fault was injected, likewise.
    pub leader: Option<usize>,
    /// The leaders over time.
    pub leadership: &'a Leadership,
}

/// A value before, during and after the fault, and over the whole run without the warm-up.
type ByPart = [Option<f64>; 4];

/// Returns what the samples of one run show, one row for each member and metric that was sampled; the model judges
/// them. `samples` has the columns [`super::samples::COLUMNS_NEEDED`], rows in any order.
pub fn rows(samples: &DataFrame, scene: &Scene<'_>) -> PolarsResult<Vec<CausesRow>> {
    let series = SampleSeries::of(samples, scene.facts.phases.end_ns())?;
    let lags = replication::lags(scene.leadership, &scene.facts.phases);
    let mut rows = Vec::new();
    for metric in &METRICS {
        let sampled = |source, member| values(scene, |part| series.value(source, member, part));
        let members = 0..scene.facts.members.len();
        let found: Vec<(Option<usize>, ByPart)> = match metric.of {
            Of::Member(source) => {
                members.map(|member| (Some(member), sampled(source, i8::try_from(member).ok()))).collect()
            }
            Of::Disk(histogram, count_metric) => {
                rows.extend(disk_rows(metric, histogram, count_metric, samples, scene, &series)?);
                continue;
            }
            Of::Lag(of) => members.map(|member| (Some(member), lag_values(&lags, member, of))).collect(),
            Of::Cluster(of) => {
                let value = |Part { from_ns, to_ns, .. }| {
                    (scene.leadership.is_measured(from_ns, to_ns)
                        && !scene.leadership.unsampled.overlaps(from_ns, to_ns))
                    .then(|| of(scene.leadership, from_ns, to_ns))
                };
                vec![(None, values(scene, value))]
            }
            Of::Host(source) => vec![(None, sampled(source, None))],
        };
        let found = found.into_iter().filter(|(_, values)| values.iter().any(Option::is_some));
        rows.extend(found.map(|(member, values)| row(metric, member, values, scene, &series)));
    }
    Ok(rows)
}

/// Returns the rows of a disk metric. A member with few calls under the fault gets a second row with their number.
fn disk_rows(
    metric: &Metric,
    histogram: &'static str,
    count_metric: &'static str,
    samples: &DataFrame,
    scene: &Scene<'_>,
    series: &SampleSeries,
) -> PolarsResult<Vec<CausesRow>> {
    let mut rows = Vec::new();
    for (member, disk) in DiskHistogram::by_member(samples, histogram, scene.facts.members.len())?.iter().enumerate() {
        let [before, _, after, all] =
            values(scene, |part| series.value(P99(histogram), i8::try_from(member).ok(), part));
        let calls = scene.facts.phases.window().and_then(|window| disk.calls(&(window.from_ns..window.to_ns)));
        let p99_ms = [before, calls.as_ref().and_then(Calls::p99_ms), after, all];
        if p99_ms.iter().any(Option::is_some) {
            rows.push(row(metric, Some(member), p99_ms, scene, series));
        }
        if let Some(calls) = calls.filter(Calls::are_few) {
            let count = row(metric, Some(member), [None, Some(calls.count()), None, None], scene, series);
            rows.push(CausesRow { metric: count_metric, least: 1.0, ..count });
        }
    }
    Ok(rows)
}

/// Whether `during` and `ratio` of `row` are lower bounds because the disk completed few calls. `rows` must include
/// all rows of its run.
pub fn is_lower_bound(row: &CausesRow, rows: &[CausesRow]) -> bool {
    METRICS.iter().filter(|metric| metric.name == row.metric).any(|metric| {
        let Of::Disk(_, count_metric) = metric.of else { return false };
        rows.iter().any(|other| other.metric == count_metric && other.run == row.run && other.member == row.member)
    })
}

fn values(scene: &Scene<'_>, of: impl Fn(Part) -> Option<f64>) -> ByPart {
    let end_ns = scene.facts.phases.end_ns();
    let of = |from_ns: i64, to_ns: i64| {
        let part = Part { from_ns, to_ns, is_interpolated: false };
        (from_ns < to_ns).then(|| of(part)).flatten().filter(|value| value.is_finite())
    };
    let all = of(0, end_ns);
    match scene.facts.phases.window() {
        None => [None, None, None, all],
        Some(window) => [of(0, window.from_ns), of(window.from_ns, window.to_ns), of(window.to_ns, end_ns), all],
    }
}

fn lag_values(lags: &[Lag], member: usize, of: fn(&Lag) -> Option<f64>) -> ByPart {
    let lag = |phase| lags.iter().find(|lag| (lag.member, lag.phase) == (member, phase)).and_then(of);
    let [before, during, after, all] = [Phase::Before, Phase::During, Phase::After, Phase::All].map(lag);
    [before, during, after, [before, during, after, all].into_iter().flatten().reduce(f64::max)]
}

fn row(
    metric: &Metric,
    member: Option<usize>,
    [before, during, after, all]: ByPart,
    scene: &Scene<'_>,
    series: &SampleSeries,
) -> CausesRow {
    let members = &scene.facts.members;
    let is_target = |member: usize| scene.targets.contains(&member);
    let role = |member: usize| match (is_target(member), scene.leader == Some(member)) {
        (true, true) => "target, leader",
        (true, false) => "target",
        (false, true) => "leader",
        (false, false) => "follower",
    };
    let mut other_ends = Vec::new();
    if let (Member(source), Some(member)) = (metric.of, member) {
        let whole = Part { from_ns: 0, to_ns: scene.facts.phases.end_ns(), is_interpolated: false };
        other_ends = series.other_ends(source, i8::try_from(member).ok(), whole, scene.members);
    }
    let is_from_target = (0..members.len()).any(|other| is_target(other) && other_ends.contains(&members[other]));
    CausesRow {
        run: scene.facts.run.clone(),
        label: scene.facts.label.clone(),
        member: member.map(|member| members[member].clone()),
        member_role: member.map(role),
        is_faulted: member.map(|member| is_target(member) || is_from_target),
        seen_from: join_names(&other_ends),
        metric: metric.name,
        before,
        during,
        after,
        all,
        least: metric.least,
        factors: scene.factors.clone(),
        leader_changes: scene.leader_changes as u64,
        compared: "",
        reference: None,
        ratio: None,
        noise: None,
        judged: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::per_run::samples;

    #[test]
    fn metrics_have_the_names_that_they_have_in_samples() {
        let mut shared = 0;
        for metric in &METRICS {
            let Member(source) = metric.of else { continue };
            for sampled in samples::METRICS.iter().filter(|sampled| sampled.source == source) {
                assert_eq!(metric.name, sampled.name);
                shared += 1;
            }
        }
        assert!(shared >= 6, "{shared}");
    }
}
