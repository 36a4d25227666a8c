//! Computes per-second values from the members' samples: disks, peers, replication, answers.
//!
//! The value of a counter in a second is the difference between its end and its start, both interpolated between the
//! surrounding samples: these come about once a second at any offset, so that two samples in one second would leave the
//! next one without a value. There is no value across a gap, or where a restart reset the counter.

mod metrics;

use std::ops::Range;

use analyze_read::load::RunInfo;
use findings::cluster::leader_periods::Leadership;
use findings::cluster::replication;
use findings::cluster::reported_leaders::{ReportedLeader, RolePeriod};
use findings::cluster::status_replies::StatusReply;
pub(crate) use metrics::MIB;
pub use metrics::{METRICS, Metric, position};
use polars::prelude::*;
use run_folder::manifest::Member;
use run_folder::phases::Phase;

use super::sample_series::{MEDIAN, Part, SampleSeries, Statistic};
use super::time_bins::bin_phase;
use super::{NS_PER_S, seconds};
use crate::table_row::{Documented, documented, table_row};

/// Columns of `samples` that are read.
pub const COLUMNS_NEEDED: [&str; 5] = findings::cluster::SAMPLE_COLUMNS;

/// The values of a member in one second.
#[derive(Debug, Clone, PartialEq)]
pub struct MemberSecond {
    /// Name of the run folder.
    pub run: String,
    /// The run's label.
    pub label: String,
    /// Second s is [s, s + 1) after the run's time 0.
    pub second: i64,
    /// The phase of that second.
    pub phase: Phase,
    /// The phase of etcd's own metrics. They are scraped once a second, so their values also depend on the neighbouring
    /// seconds.
    pub scraped_phase: Phase,
    /// The member.
    pub member: String,
    /// What it reported in the middle of that second; `None` if it was not asked then.
    pub role: Option<&'static str>,
    /// The values in the order of [`METRICS`]; `None` where nothing was sampled.
    pub values: Vec<Option<f64>>,
    /// The other end of each value that is measured between members.
    pub seen_from: Vec<Option<String>>,
}

impl MemberSecond {
    /// Returns the time that it covers.
    pub fn span_ns(&self) -> Range<i64> {
        self.second * NS_PER_S..(self.second + 1) * NS_PER_S
    }
}

/// Returns the values of a run, second by second and member by member. `samples` has the columns [`COLUMNS_NEEDED`].
pub fn rows(
    samples: &DataFrame,
    leadership: &Leadership,
    facts: &RunInfo,
    cluster: &[Member],
) -> PolarsResult<Vec<MemberSecond>> {
    let end_ns = facts.phases.end_ns();
    let mut series = SampleSeries::of(samples, end_ns)?;
    add_replies(&mut series, leadership, facts.members.len());
    let mut rows = Vec::new();
    for second in 0..(end_ns + NS_PER_S - 1) / NS_PER_S {
        let part = Part { from_ns: second * NS_PER_S, to_ns: (second + 1) * NS_PER_S, is_interpolated: true };
        for (index, member) in facts.members.iter().enumerate() {
            let value = |metric: &Metric| series.value(metric.source, Some(i8::try_from(index).ok()?), part);
            let other_ends =
                METRICS.iter().map(|metric| series.other_ends(metric.source, i8::try_from(index).ok(), part, cluster));
            rows.push(MemberSecond {
                run: facts.run.clone(),
                label: facts.label.clone(),
                second,
                phase: bin_phase(&facts.phases, &(part.from_ns..part.to_ns.min(end_ns))),
                scraped_phase: bin_phase(
                    &facts.phases,
                    &((part.from_ns - NS_PER_S).max(0)..(part.to_ns + NS_PER_S).min(end_ns)),
                ),
                member: member.clone(),
                role: find_role(leadership, index, part.from_ns.midpoint(part.to_ns.min(end_ns))),
                values: METRICS.iter().map(value).collect(),
                seen_from: other_ends.map(|names| join_names(&names)).collect(),
            });
        }
    }
    Ok(rows)
}

fn find_role(leadership: &Leadership, member: usize, time_ns: i64) -> Option<&'static str> {
    let periods = leadership.role_periods.get(member)?;
    let period = periods.get(periods.partition_point(|period| period.to_ns < time_ns))?;
    let role = match period.standing {
        ReportedLeader::Leads => "leader",
        ReportedLeader::Follows(_) => "follower",
        ReportedLeader::Leaderless => "no leader",
        ReportedLeader::Silent => "no response",
    };
    (period.from_ns <= time_ns && !leadership.unsampled.overlaps(time_ns, time_ns + 1)).then_some(role)
}

/// Returns the cell of the column `seen_from`.
pub(super) fn join_names(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| names.join(" "))
}

/// Adds what answers to status requests tell together.
fn add_replies(series: &mut SampleSeries, leadership: &Leadership, members: usize) {
    let indices = replication::indices(&leadership.replies, members);
    let mut add = |name: &str, value: &dyn Fn(&StatusReply) -> Option<f64>| {
        for member in 0..members {
            let own = leadership.replies.iter().filter(|reply| reply.member == member);
            let points = own.filter_map(|reply| Some((reply.time_ns, value(reply)?))).collect();
            series.insert(name, i8::try_from(member).ok(), points);
        }
    };
    add(metrics::LEADS, &|reply| reply.answer.map(|_| f64::from(u8::from(reply.leads()))));
    add(metrics::UNAPPLIED, &|reply| Some((reply.answer?.index? - reply.answer?.applied?).max(0) as f64));
    add(metrics::LAG_ENTRIES, &|reply| Some(replication::lag_of(reply, leadership, &indices)?.0 as f64));
    add(metrics::BEHIND_US, &|reply| Some(replication::lag_of(reply, leadership, &indices)?.1? as f64));
}

/// The columns besides the metrics.
pub const COLUMNS: &[Documented] = documented! {
    "run", "text", "run folder name";
    "label", "text", "the run's label, shared by its repeats";
    "second", "s", "start of the one-second interval, from the end of the warm-up";
    "phase", "text", "before, during or after the fault; edge if the second spans the fault's start or end, or for one of etcd's own \
         metrics, which are interpolated between scrapes, if it is next to them; all without a fault";
    "member", "text", "member name";
    "metric", "text",
        "metric name (see `analyze samples --help`); counters show their increase during the second";
    "unit", "text", "the metric's unit";
    "value", "number", "the metric's value; null if not sampled";
    "seen_from", "text", "the other end of a connect time or a round trip; either end may be the slow one";
    "role", "text",
        "what the member reported in the middle of the second: leader, follower, no leader or no response; null if not sampled";
};

/// Returns the positions of metrics in [`METRICS`]; of all for an empty list.
pub fn chosen(metrics: &[String]) -> Vec<usize> {
    let is_chosen = |at: &usize| metrics.is_empty() || metrics.iter().any(|name| name == METRICS[*at].name);
    (0..METRICS.len()).filter(is_chosen).collect()
}

/// Returns the rows as a frame with a row for each value of the given metrics, or of all for an empty list.
pub fn frame(rows: &[MemberSecond], metrics: &[String]) -> PolarsResult<DataFrame> {
    let metrics = chosen(metrics);
    let cells = || rows.iter().flat_map(|row| metrics.iter().map(move |&at| (row, at)));
    let text = |name: &str, of: fn(&MemberSecond, usize) -> &str| {
        Column::new(name.into(), cells().map(|(row, at)| of(row, at)).collect::<Vec<_>>())
    };
    DataFrame::new(
        rows.len() * metrics.len(),
        vec![
            text("run", |row, _| &row.run),
            text("label", |row, _| &row.label),
            Column::new("second".into(), cells().map(|(row, _)| row.second).collect::<Vec<_>>()),
            text("phase", |row, at| {
                if METRICS[at].etcd_name().is_some() { row.scraped_phase } else { row.phase }.as_str()
            }),
            text("member", |row, _| &row.member),
            text("metric", |_, at| METRICS[at].name),
            text("unit", |_, at| METRICS[at].unit),
            Column::new("value".into(), cells().map(|(row, at)| row.values[at]).collect::<Vec<_>>()),
            Column::new("seen_from".into(), cells().map(|(row, at)| row.seen_from[at].as_deref()).collect::<Vec<_>>()),
            Column::new("role".into(), cells().map(|(row, _)| row.role).collect::<Vec<_>>()),
        ],
    )
}

table_row! {
    /// A metric of a member in one phase, over the seconds that lie completely in it.
    pub struct MemberPhaseRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label";
        member: String, "text", "member name";
        metric: &'static str, "text", "the metric's name";
        unit: &'static str, "text", "the metric's unit";
        phase: &'static str, "text", "before, during or after the fault; 'all' in fault-free runs";
        seconds: u64, "count", "seconds in which the metric was sampled";
        median: Option<f64>, "number", "median of the per-second values";
        max: Option<f64>, "number", "highest per-second value";
        seen_from: Option<String>, "text", "the other end of a connect time or a round trip, at its highest value";
    }
}

/// Summarises the rows of a run by member, metric and phase.
pub fn by_phase(rows: &[MemberSecond], facts: &RunInfo) -> Vec<MemberPhaseRow> {
    let end_ns = facts.phases.end_ns();
    let phases: Vec<(Phase, i64, i64)> = match facts.phases.window() {
        None => vec![(Phase::All, 0, end_ns)],
        Some(window) => vec![
            (Phase::Before, 0, window.from_ns),
            (Phase::During, window.from_ns, window.to_ns),
            (Phase::After, window.to_ns, end_ns),
        ],
    };
    let mut summarised = Vec::new();
    for member in &facts.members {
        for (at, metric) in METRICS.iter().enumerate() {
            for &(phase, from_ns, to_ns) in phases.iter().filter(|(_, from_ns, to_ns)| from_ns < to_ns) {
                let is_in = |row: &&MemberSecond| {
                    let second_ns = row.second * NS_PER_S;
                    row.member == *member && from_ns <= second_ns && (second_ns + NS_PER_S).min(end_ns) <= to_ns
                };
                let values: Vec<f64> = rows.iter().filter(is_in).filter_map(|row| row.values[at]).collect();
                let sampled = rows.iter().filter(is_in).filter_map(|row| Some((row.values[at]?, &row.seen_from[at])));
                let highest = sampled.max_by(|a, b| a.0.total_cmp(&b.0));
                summarised.push(MemberPhaseRow {
                    run: facts.run.clone(),
                    label: facts.label.clone(),
                    member: member.clone(),
                    metric: metric.name,
                    unit: metric.unit,
                    phase: phase.as_str(),
                    seconds: values.len() as u64,
                    median: MEDIAN.of(values.clone()),
                    max: Statistic::Max.of(values),
                    seen_from: highest.and_then(|(_, names)| names.clone()),
                });
            }
        }
    }
    summarised
}

table_row! {
    /// The role that a member reported for some time.
    pub struct RoleRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label";
        member: String, "text", "member name";
        standing: &'static str, "text", "the member's state: leads, follows, leaderless or silent (not responding)";
        leader: Option<String>, "text", "the leader that the member reported";
        term: Option<u64>, "number", "highest Raft term that the member reported";
        from_s: f64, "s", "start of the period, from the end of the warm-up";
        to_s: f64, "s", "end of the period, from the end of the warm-up";
    }
}

/// Returns the reported role of each member over time, one row for each period without a change.
pub(crate) fn roles(periods: &[Vec<RolePeriod>], facts: &RunInfo) -> Vec<RoleRow> {
    let row = |period: &RolePeriod| {
        let (standing, leader) = match period.standing {
            ReportedLeader::Leads => ("leads", None),
            ReportedLeader::Follows(leader) => ("follows", Some(facts.leader_name(leader))),
            ReportedLeader::Leaderless => ("leaderless", None),
            ReportedLeader::Silent => ("silent", None),
        };
        RoleRow {
            run: facts.run.clone(),
            label: facts.label.clone(),
            member: facts.members[period.member].clone(),
            standing,
            leader,
            term: period.term,
            from_s: seconds(period.from_ns),
            to_s: seconds(period.to_ns),
        }
    };
    periods.iter().flatten().map(row).collect()
}
