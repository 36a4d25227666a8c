//! Rules about the health of the cluster: its leader, its disks, its clients' leases, lock and watches, and its
//! application.
//!
//! A label is as healthy as its worst repeat, and a disk metric is that of the slowest member.

use std::ops;

use analyze_measure::model::{Analysis, Need, RunAnalysis};
use analyze_measure::per_run::disk_latency::DiskHistogram;
use analyze_measure::per_run::seconds;
use analyze_read::numbers::number;
use findings::recording::ReferenceTime;
use findings::{Quantity, Subject, pool_values};
use run_folder::operation::Kind;
use run_folder::phases::Phase;

use super::decision::{Range, decide};
use super::{GateRow, Reading, Verdict, app, no_baseline, read_each};
use crate::gate::rule::{Limit, Operand, Reference, Rule};

/// A shorter fault may fall between the scrapes of the members' metrics, which are a second apart.
const SCRAPED_FAULT_MIN_NS: i64 = 2_500_000_000;

/// The range that contains a true value.
#[derive(Debug, Clone)]
pub(crate) struct Bounds {
    low: f64,
    high: f64,
    /// Where the lower bound comes from.
    origin: Option<String>,
    /// The missing data that leaves the range without an upper bound.
    why_open: Option<String>,
    /// Why a rule must not pass, even if the range keeps the limit.
    doubt: Option<String>,
}

impl Bounds {
    pub(super) fn exact(value: f64) -> Self {
        Self { low: value, high: value, origin: None, why_open: None, doubt: None }
    }

    pub(super) fn at_least(low: f64, why: String) -> Self {
        Self { low, high: f64::INFINITY, origin: Some(why.clone()), why_open: Some(why), doubt: None }
    }

    pub(super) fn with_doubt(self, doubt: Option<String>) -> Self {
        Self { doubt, ..self }
    }

    fn range(&self) -> Range {
        Range { low: self.low, high: self.high }
    }

    /// Returns the bounds of the larger of two values.
    fn max(self, other: Self) -> Self {
        let (higher, lower) = if other.low > self.low { (other, self) } else { (self, other) };
        Self { high: higher.high.max(lower.high), why_open: higher.why_open.or(lower.why_open), ..higher }
    }
}

/// Returns the part of the model that has a quantity.
pub(super) fn need(quantity: Quantity) -> Need {
    match quantity {
        Quantity::FSYNC | Quantity::COMMIT => Need::Disks,
        _ if quantity.is_app() || quantity == Quantity::ALERTS => Need::App,
        _ if quantity.subject == Subject::Cluster => Need::Causes,
        _ => Need::OtherClients,
    }
}

fn measure(run: &RunAnalysis, quantity: Quantity, phase: Phase) -> Reading<Bounds> {
    const NO_LEASES: &str = "the run has no leases";
    const NO_LOCK: &str = "the run has no clients competing for a lock";
    const NO_WATCHERS: &str = "the run has no watchers";
    let span_ns = span_ns(run, phase)?;
    let value = match quantity {
        _ if quantity.is_app() => return app::measure(quantity, phase, run),
        Quantity::ALERTS => return app::count_alerts(None, phase, run),
        Quantity::FSYNC => return disk_p99(run, &run.results.fsyncs, "fsyncs", phase),
        Quantity::COMMIT => return disk_p99(run, &run.results.commits, "commits", phase),
        Quantity::LEADER_CHANGES | Quantity::ELECTIONS => {
            let reelections_ns = run.reelections_ns().filter(|_| quantity == Quantity::ELECTIONS);
            // The last change may have been completed only after the workload.
            let last_ns = run.info.phases.end_ns() - 1;
            let times_ns = run.leader_changes.iter().map(|change| change.time_ns.min(last_ns)).chain(reelections_ns);
            let count = times_ns.filter(|time_ns| span_ns.contains(time_ns)).count() as f64;
            match leadership(run, "elections", phase) {
                Ok(_) if run.gaps.has_open_election && span_ns.contains(&last_ns) => {
                    return Ok(Bounds::at_least(count, "the run ended without a leader".to_owned()));
                }
                Ok(_) => count,
                Err(why) if count > 0.0 => return Ok(Bounds::at_least(count, why)),
                Err(why) => return Err(why),
            }
        }
        Quantity::LEADERLESS => leadership(run, "leaderless_s", phase)?,
        Quantity::LEASES_LOST => run.results.other_clients.leases.ok_or(NO_LEASES)?.lost as f64,
        Quantity::LOCK_LOST => run.results.other_clients.lock.ok_or(NO_LOCK)?.lost as f64,
        Quantity::LOCK_FREE => seconds(run.results.other_clients.lock.ok_or(NO_LOCK)?.free_ns),
        Quantity::WATCH_MISSED => {
            let missed = run.results.other_clients.watches.ok_or(NO_WATCHERS)?.missed;
            require_watch_events(run)?;
            missed as f64
        }
        Quantity::WATCH_LATE => {
            let watches = run.results.other_clients.watches.ok_or(NO_WATCHERS)?;
            require_watch_events(run)?;
            if watches.missed > 0 {
                let why = format!("{} watch events never arrived", watches.missed);
                return Ok(Bounds::at_least(seconds(watches.late_ns), why));
            }
            seconds(watches.late_ns)
        }
        _ => return Err(format!("no rule can limit {}", quantity.title())),
    };
    Ok(Bounds::exact(value))
}

fn span_ns(run: &RunAnalysis, phase: Phase) -> Reading<ops::Range<i64>> {
    let end_ns = run.info.phases.end_ns();
    let span_ns = match (phase, run.info.phases.window()) {
        (Phase::Before, Some(window)) => 0..window.from_ns,
        (Phase::During, Some(window)) => window.from_ns..window.to_ns,
        (Phase::After, Some(window)) => window.to_ns..end_ns,
        (Phase::All, _) => 0..end_ns,
        _ => 0..0,
    };
    if span_ns.is_empty() {
        return Err(format!("the run has no {:?} phase", phase.as_str()));
    }
    Ok(span_ns)
}

/// Returns a metric of the causes table, which has it only if leadership was measured.
fn leadership(run: &RunAnalysis, metric: &str, phase: Phase) -> Reading<f64> {
    let value = run.results.causes.iter().find(|row| row.metric == metric).and_then(|row| match phase {
        Phase::Before => row.before,
        Phase::During => row.during,
        Phase::After => row.after,
        _ => row.all,
    });
    Ok(value.ok_or("leadership was not measured: the members were not sampled throughout that time")?)
}

fn disk_p99(run: &RunAnalysis, histograms: &[DiskHistogram], calls: &str, phase: Phase) -> Reading<Bounds> {
    let in_phase = slowest_member(run, histograms, calls, phase)?;
    // A stalled disk completes so few calls that they vanish in the percentile of the whole run.
    let Some(window) = run.info.phases.window().filter(|_| phase == Phase::All) else { return Ok(in_phase) };
    let mut during =
        slowest_member(run, histograms, calls, Phase::During).unwrap_or_else(|why| Bounds::at_least(0.0, why));
    if window.to_ns - window.from_ns < SCRAPED_FAULT_MIN_NS && during.high.is_infinite() {
        during = Bounds { high: during.low, why_open: None, ..during };
    }
    Ok(in_phase.max(during))
}

fn slowest_member(run: &RunAnalysis, histograms: &[DiskHistogram], calls: &str, phase: Phase) -> Reading<Bounds> {
    let span_ns = span_ns(run, phase)?;
    let when = if phase == Phase::All { String::new() } else { format!(" {} the fault", phase.as_str()) };
    let members = run.info.members.iter().zip(histograms).map(|(member, histogram)| {
        let sampled = histogram.calls(&span_ns).and_then(|sampled| Some((sampled.p99_bounds_ms()?, sampled)));
        match sampled {
            None => Bounds::at_least(0.0, format!("no {calls} were measured on {member}{when}")),
            Some(((low, _), sampled)) if sampled.are_few() => Bounds::at_least(
                low,
                format!("{member} completed too few {calls}{when} for a reliable p99 (only {})", sampled.count()),
            ),
            Some(((low, _), _))
                if !histogram.covers(&span_ns) || run.gaps.unsampled.overlaps(span_ns.start, span_ns.end) =>
            {
                Bounds::at_least(low, format!("the metrics of {member} have gaps{when}"))
            }
            Some(((low, high), _)) => {
                Bounds { high, origin: Some(format!("{member} was the slowest{when}")), ..Bounds::exact(low) }
            }
        }
    });
    let slowest = members.reduce(Bounds::max).filter(|bounds| bounds.low > 0.0);
    slowest.ok_or_else(|| format!("no {calls} were measured{when}"))
}

/// Watchers of a run without writes show neither a delay nor a loss.
fn require_watch_events(run: &RunAnalysis) -> Reading<()> {
    run.results
        .summary
        .get(Kind::Watch.as_str(), Phase::All)
        .map(drop)
        .ok_or("the watchers received no events; check that the workload has writes".to_owned())
}

/// A run's value and the limit that applies to it.
struct Comparison {
    value: Bounds,
    limit: Bounds,
    verdict: Verdict,
}

impl Comparison {
    fn doubt(&self) -> Option<String> {
        self.value.doubt.clone().or_else(|| self.limit.doubt.clone())
    }
}

fn compare(rule: &Rule, run: &RunAnalysis, analysis: &Analysis, time: ReferenceTime) -> Reading<Comparison> {
    let condition = &rule.condition;
    let Operand { quantity, phase, .. } = condition.operand;
    let value = match &condition.operand.alert {
        Some(name) => span_ns(run, phase).and_then(|_| app::count_alerts(Some(name), phase, run))?,
        None => measure(run, quantity, phase)?,
    };
    let limit = match condition.limit {
        Limit::Number(limit) => Bounds::exact(limit),
        Limit::Relative { factor, to } => {
            let reference = match to {
                Reference::Phase(phase) => measure(run, quantity, phase)?,
                Reference::Baseline => baseline(quantity, run, analysis, time)?,
            };
            Bounds { low: factor * reference.low, high: factor * reference.high, ..reference }
        }
    };
    let verdict = decide(condition.op, value.range(), limit.range());
    Ok(Comparison { value, limit, verdict })
}

/// Returns the bounds of the geometric mean over the baselines of a run.
fn baseline(quantity: Quantity, run: &RunAnalysis, analysis: &Analysis, time: ReferenceTime) -> Reading<Bounds> {
    let mut baselines: Vec<_> = analysis.baselines(run).collect();
    if time == ReferenceTime::Undisturbed {
        baselines.retain(|baseline| baseline.disturbed_share(Phase::All) == 0.0);
    }
    if baselines.is_empty() {
        return Err(no_baseline(run));
    }
    let (values, unmeasured) = read_each(&baselines, |baseline| measure(baseline, quantity, Phase::All))?;
    let low = pool_values(Quantity::P99, values.iter().map(|bounds| bounds.low)).unwrap_or(0.0);
    let high = pool_values(Quantity::P99, values.iter().map(|bounds| bounds.high)).unwrap_or(0.0);
    if let Some(why) = unmeasured {
        return Err(format!("baselines: {why}"));
    }
    let doubt = values.into_iter().find_map(|bounds| bounds.doubt).map(|doubt| format!("baselines: {doubt}"));
    Ok(Bounds { high, doubt, ..Bounds::exact(low) })
}

/// Completes `row` with the worst run of `group`.
pub(super) fn judge(
    rule: &Rule,
    group: &[&RunAnalysis],
    analysis: &Analysis,
    row: GateRow,
    time: ReferenceTime,
) -> Reading<GateRow> {
    let op = rule.condition.op;
    let (comparisons, unjudged) = read_each(group, |run| Ok((run, compare(rule, run, analysis, time)?)))?;
    let unjudged = unjudged.or_else(|| comparisons.iter().find_map(|(_, comparison)| comparison.doubt()));
    let (run, Comparison { value, limit, verdict }) = comparisons
        .into_iter()
        .max_by(|(_, a), (_, b)| {
            let by_excess = op.excess(a.value.low, a.limit.low).total_cmp(&op.excess(b.value.low, b.limit.low));
            a.verdict.cmp(&b.verdict).then(by_excess)
        })
        .expect("`read_each` fails without values");
    let doubt = match verdict {
        Verdict::Fail => None,
        _ if rule.is_sure => Some(
            "this metric uses the worst repeat, which has no confidence interval; set sure = false for this rule"
                .to_owned(),
        ),
        _ => unjudged,
    };
    let verdict = if doubt.is_some() { Verdict::CannotTell } else { verdict };
    let mut notes = Vec::new();
    if verdict == Verdict::CannotTell {
        notes.push(doubt.unwrap_or_else(|| explain_overlap(&value, &limit)));
    }
    if verdict != Verdict::Pass {
        notes.extend(if verdict == Verdict::Fail { value.origin } else { value.why_open.or(value.origin) });
        notes.extend((group.len() > 1).then(|| format!("worst run: {}", run.name())));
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
        "the true value may be higher than measured".to_owned()
    } else if limit.high.is_infinite() {
        let note = limit.why_open.as_ref().map_or(String::new(), |note| format!(" ({note})"));
        format!("the limit is relative to a value that may be higher than measured{note}")
    } else if limit.low < limit.high {
        format!(
            "the limit is derived from a p99 in etcd's coarse histogram and could be anywhere from {} to {} ms",
            number(limit.low),
            number(limit.high)
        )
    } else {
        "etcd's histogram is too coarse: the p99 and the limit are in the same bucket (1-2, 2-4, 4-8, ... ms)"
            .to_owned()
    }
}
