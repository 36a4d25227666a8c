//! Rules about the health of the cluster: its leader, its disks, its clients' leases, lock and watches, and its
//! application.
//!
//! A label is as healthy as its worst repeat, and a disk metric is that of the slowest member.

use std::collections::HashMap;
use std::ops::Range;

use run_folder::leaders::LeaderChange;
use run_folder::operation::Kind;
use run_folder::other_clients::OtherClients;
use run_folder::phases::Phase;

use super::pooled::{values, without_all};
use super::references::{NO_BASELINE, References};
use super::{GateRow, Verdict, app, decide};
use crate::gate::rule::{HealthMetric, Limit, Reference, Rule};
use crate::load::RunInfo;
use crate::numbers::number;
use crate::tables::causes::CausesRow;
use crate::tables::delta::Measured;
use crate::tables::disk_latency::DiskHistogram;
use crate::tables::seconds;
use crate::{Error, Result};

/// A shorter fault may fall between the scrapes of the members' metrics, which are a second apart.
const SCRAPED_FAULT_MIN_NS: i64 = 2_500_000_000;

/// What a run recorded about the health of its cluster.
#[derive(Debug)]
pub(crate) struct Health {
    pub(crate) run: RunInfo,
    pub(crate) causes: Vec<CausesRow>,
    pub(crate) leader_changes: Vec<LeaderChange>,
    /// By member.
    pub(crate) fsyncs: Vec<DiskHistogram>,
    /// By member.
    pub(crate) commits: Vec<DiskHistogram>,
    pub(crate) other_clients: OtherClients,
}

/// The range that contains a true value.
#[derive(Debug, Clone)]
pub(super) struct Bounds {
    low: f64,
    high: f64,
    /// Where the lower bound comes from.
    origin: Option<String>,
    /// The missing data that leaves the range without an upper bound.
    why_open: Option<String>,
}

impl Bounds {
    pub(super) fn exact(value: f64) -> Self {
        Self { low: value, high: value, origin: None, why_open: None }
    }

    pub(super) fn at_least(low: f64, why: String) -> Self {
        Self { low, high: f64::INFINITY, origin: Some(why.clone()), why_open: Some(why) }
    }

    /// Returns the bounds of the larger of two values.
    fn max(self, other: Self) -> Self {
        let (higher, lower) = if other.low > self.low { (other, self) } else { (self, other) };
        Self { high: higher.high.max(lower.high), why_open: higher.why_open.or(lower.why_open), ..higher }
    }
}

pub(super) fn not_measured(why: impl Into<String>) -> Error {
    Error::nothing(why.into())
}

impl Health {
    fn measure(&self, metric: HealthMetric, phase: Phase, measured: &Measured) -> Result<Bounds> {
        let span_ns = self.span_ns(phase)?;
        let leases = self.other_clients.leases.ok_or_else(|| not_measured("the run has no leases"));
        let lock = self.other_clients.lock.ok_or_else(|| not_measured("the run has no lock"));
        let watches = self.other_clients.watches.ok_or_else(|| not_measured("the run has no watchers"));
        let value = match metric {
            HealthMetric::App(metric) => return app::measure(metric, phase, measured),
            HealthMetric::FsyncP99 => return self.disk_p99(&self.fsyncs, "fsyncs", phase),
            HealthMetric::CommitP99 => return self.disk_p99(&self.commits, "commits", phase),
            HealthMetric::LeaderChanges => {
                self.leadership("elections", phase)?;
                self.leader_changes.iter().filter(|change| span_ns.contains(&change.time_ns)).count() as f64
            }
            HealthMetric::Leaderless => self.leadership("leaderless_s", phase)?,
            HealthMetric::LeasesLost => leases?.lost as f64,
            HealthMetric::LockLost => lock?.lost as f64,
            HealthMetric::LockFree => seconds(lock?.free_ns),
            HealthMetric::WatchMissed => {
                let missed = watches?.missed;
                require_watch_events(measured)?;
                missed as f64
            }
            HealthMetric::WatchLate => {
                let watches = watches?;
                require_watch_events(measured)?;
                if watches.missed > 0 {
                    let why = format!("{} events never arrived", watches.missed);
                    return Ok(Bounds::at_least(seconds(watches.late_ns), why));
                }
                seconds(watches.late_ns)
            }
        };
        Ok(Bounds::exact(value))
    }

    fn span_ns(&self, phase: Phase) -> Result<Range<i64>> {
        let end_ns = self.run.phases.end_ns();
        let span_ns = match (phase, self.run.phases.window()) {
            (Phase::Before, Some(window)) => 0..window.from_ns,
            (Phase::During, Some(window)) => window.from_ns..window.to_ns,
            (Phase::After, Some(window)) => window.to_ns..end_ns,
            (Phase::All, _) => 0..end_ns,
            _ => 0..0,
        };
        if span_ns.is_empty() {
            return Err(not_measured(format!("the run has no phase {:?}", phase.as_str())));
        }
        Ok(span_ns)
    }

    /// Returns a metric of the causes table, which has it only if leadership was measured.
    fn leadership(&self, metric: &str, phase: Phase) -> Result<f64> {
        let value = self.causes.iter().find(|row| row.metric == metric).and_then(|row| match phase {
            Phase::Before => row.before,
            Phase::During => row.during,
            Phase::After => row.after,
            _ => row.all,
        });
        value.ok_or_else(|| not_measured("leadership was not measured"))
    }

    fn disk_p99(&self, histograms: &[DiskHistogram], calls: &str, phase: Phase) -> Result<Bounds> {
        let in_phase = self.slowest_member(histograms, calls, phase)?;
        // A stalled disk completes so few calls that they vanish in the percentile of the whole run.
        let Some(window) = self.run.phases.window().filter(|_| phase == Phase::All) else { return Ok(in_phase) };
        let mut during = self
            .slowest_member(histograms, calls, Phase::During)
            .unwrap_or_else(|why| Bounds::at_least(0.0, why.to_string()));
        if window.to_ns - window.from_ns < SCRAPED_FAULT_MIN_NS && during.high.is_infinite() {
            during = Bounds { high: during.low, why_open: None, ..during };
        }
        Ok(in_phase.max(during))
    }

    fn slowest_member(&self, histograms: &[DiskHistogram], calls: &str, phase: Phase) -> Result<Bounds> {
        let span_ns = self.span_ns(phase)?;
        let when = if phase == Phase::All { String::new() } else { format!(" {} the fault", phase.as_str()) };
        let members = self.run.members.iter().zip(histograms).map(|(member, histogram)| {
            let sampled = histogram.calls(&span_ns).and_then(|sampled| Some((sampled.p99_bounds_ms()?, sampled)));
            match sampled {
                None => Bounds::at_least(0.0, format!("no {calls} of {member} were measured{when}")),
                Some(((low, _), sampled)) if sampled.are_few() => {
                    Bounds::at_least(low, format!("{member} completed few {calls}{when} ({})", sampled.count()))
                }
                Some(((low, _), _)) if !histogram.covers(&span_ns) => {
                    Bounds::at_least(low, format!("{member} did not report all the time{when}"))
                }
                Some(((low, high), _)) => {
                    Bounds { low, high, origin: Some(format!("{member} was the slowest{when}")), why_open: None }
                }
            }
        });
        let slowest = members.reduce(Bounds::max).filter(|bounds| bounds.low > 0.0);
        slowest.ok_or_else(|| not_measured(format!("no {calls} were measured{when}")))
    }
}

/// Watchers of a run without writes show neither a delay nor a loss.
fn require_watch_events(run: &Measured) -> Result<()> {
    if run.summary.column("kind")?.str()?.iter().any(|kind| kind == Some(Kind::Watch.as_str())) {
        Ok(())
    } else {
        Err(not_measured("no watch events were recorded"))
    }
}

/// A run's value and the limit that applies to it.
struct Comparison {
    value: Bounds,
    limit: Bounds,
    verdict: Verdict,
}

fn measure(health: &HashMap<String, Health>, metric: HealthMetric, phase: Phase, run: &Measured) -> Result<Bounds> {
    let health = health.get(&run.run).ok_or_else(|| not_measured("its samples cannot be read, see the error"))?;
    health.measure(metric, phase, run)
}

fn compare(rule: &Rule, metric: HealthMetric, run: &Measured, references: &References<'_>) -> Result<Comparison> {
    let condition = &rule.condition;
    let value = measure(references.health, metric, condition.quantity.phase, run)?;
    let limit = match condition.limit {
        Limit::Number(limit) => Bounds::exact(limit),
        Limit::Relative { factor, to } => {
            let reference = match to {
                Reference::Phase(phase) => measure(references.health, metric, phase, run)?,
                Reference::Baseline => baseline(metric, run, references)?,
            };
            Bounds { low: factor * reference.low, high: factor * reference.high, ..reference }
        }
    };
    let verdict = decide(condition.op, (value.low, value.high), (limit.low, limit.high));
    Ok(Comparison { value, limit, verdict })
}

/// Returns the bounds of the geometric mean over the baselines of a run.
fn baseline(metric: HealthMetric, run: &Measured, references: &References<'_>) -> Result<Bounds> {
    let (lows, highs): (Vec<f64>, Vec<f64>) = references
        .baseline_runs(run)
        .filter_map(|baseline| measure(references.health, metric, Phase::All, baseline).ok())
        .map(|bounds| (bounds.low, bounds.high))
        .unzip();
    let low = stats::geometric_mean(&lows).ok_or_else(|| not_measured(NO_BASELINE))?;
    Ok(Bounds { low, high: stats::geometric_mean(&highs).unwrap_or(f64::INFINITY), origin: None, why_open: None })
}

/// Completes `row` with the worst run of `group`.
pub(super) fn judge(
    rule: &Rule,
    metric: HealthMetric,
    group: &[&Measured],
    references: &References<'_>,
    row: GateRow,
) -> Result<GateRow> {
    let op = rule.condition.op;
    let mut unjudged = Vec::new();
    let comparisons = values(group, &mut unjudged, |run| compare(rule, metric, run, references))?;
    let (run, Comparison { value, limit, verdict }) = comparisons
        .into_iter()
        .max_by(|(_, a), (_, b)| {
            let by_excess = op.excess(a.value.low, a.limit.low).total_cmp(&op.excess(b.value.low, b.limit.low));
            a.verdict.cmp(&b.verdict).then(by_excess)
        })
        .expect("`values` fails without values");
    let doubt = match verdict {
        Verdict::Fail => None,
        _ if rule.is_sure => Some("the worst repeat has no interval; set sure = false for this rule".to_owned()),
        _ => without_all(&unjudged, group.len()),
    };
    let verdict = if doubt.is_some() { Verdict::CannotTell } else { verdict };
    let mut notes = Vec::new();
    if verdict == Verdict::CannotTell {
        notes.push(doubt.unwrap_or_else(|| explain_overlap(&value, &limit)));
    }
    if verdict != Verdict::Pass {
        notes.extend(if verdict == Verdict::Fail { value.origin } else { value.why_open.or(value.origin) });
        notes.extend((group.len() > 1).then(|| format!("worst run: {}", run.run)));
    }
    let is_bound = value.low < value.high;
    Ok(GateRow {
        observed: Some(value.low),
        observed_is_bound: Some(is_bound),
        observed_at_most: Some(value.high).filter(|high| is_bound && high.is_finite()),
        limit: Some(limit.low),
        verdict,
        why: (!notes.is_empty()).then(|| notes.join("; ")),
        ..row
    })
}

/// Explains why the ranges of a value and its limit do not decide.
fn explain_overlap(value: &Bounds, limit: &Bounds) -> String {
    if value.high.is_infinite() {
        "only a lower bound is known".to_owned()
    } else if limit.high.is_infinite() {
        let note = limit.why_open.as_ref().map_or(String::new(), |note| format!(" ({note})"));
        format!("only a lower bound of the limit is known{note}")
    } else if limit.low < limit.high {
        format!("etcd's histogram only shows that the limit is {} to {} ms", number(limit.low), number(limit.high))
    } else {
        "the limit is inside the histogram bucket that holds the p99 (edges: 1, 2, 4, 8, ... ms)".to_owned()
    }
}
