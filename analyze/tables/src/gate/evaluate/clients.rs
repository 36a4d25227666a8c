//! Whose requests a rule is applied to: those of all clients, and with pinned clients also those of each member.

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::closed_loop::PinnedClients;
use analyze_measure::per_run::summary::{Summary, SummaryRow};
use findings::members::shared_name;
use findings::{Quantity, is_among_slow, pool_values};
use run_folder::operation::Kind;
use run_folder::phases::Phase;

use crate::gate::rule::{Limit, Op, Reference, Rule};

/// The same clients in each repeat.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Clients {
    All,
    /// Those of the member with this position in the order of roles.
    Pinned(usize),
}

impl Clients {
    /// Returns the clients of each member, if they are pinned and send the requests that the rule is about.
    pub(super) fn by_member(rule: &Rule, run: &RunAnalysis) -> impl Iterator<Item = Self> {
        let kind = rule.condition.operand.kind.unwrap_or(run.main_kind());
        let members = if is_sent_by_clients(kind) { run.results.closed_loop.pinned.len() } else { 0 };
        (0..members).map(Self::Pinned)
    }

    /// Returns `None` for all clients, and for a member without clients.
    pub(super) fn pinned(self, run: &RunAnalysis) -> Option<&PinnedClients> {
        let Self::Pinned(position) = self else { return None };
        run.results.closed_loop.pinned.get(position).filter(|pinned| pinned.member.clients > 0)
    }

    pub(super) fn member_name(self, runs: &[&RunAnalysis]) -> Option<String> {
        shared_name(&runs.iter().filter_map(|run| Some(&self.pinned(run)?.member)).collect::<Vec<_>>())
    }

    pub(super) fn summary(self, run: &RunAnalysis) -> &Summary {
        self.pinned(run).map_or(&run.results.summary, |pinned| &pinned.summary)
    }

    /// Summarises their requests in the undisturbed seconds of a phase, if these are most of it.
    pub(super) fn undisturbed_summary(self, run: &RunAnalysis, phase: Phase) -> Option<&Summary> {
        let part = run.results.undisturbed.iter().find(|part| part.phase == phase)?;
        match self {
            Self::All => Some(&part.summary),
            Self::Pinned(position) => Some(&part.closed_loop.pinned.get(position)?.summary),
        }
    }

    /// Returns the clients of a baseline that stand for these clients of `run`.
    pub(super) fn in_baseline(self, run: &RunAnalysis, baseline: &RunAnalysis) -> Option<Self> {
        let Some(own) = self.pinned(run) else { return Some(Self::All) };
        let candidates = baseline.results.closed_loop.pinned.iter().enumerate();
        let (position, _) = candidates
            .filter(|(_, other)| other.member.clients > 0)
            .min_by_key(|(_, other)| own.member.distance(&other.member))?;
        Some(Self::Pinned(position))
    }

    /// Returns the limit for one member's clients; `None` if the rule says nothing about them.
    pub(super) fn limit(self, rule: &Rule, runs: &[&RunAnalysis], analysis: &Analysis) -> Option<Limit> {
        let quantity = rule.condition.operand.quantity;
        let is_sum = !quantity.is_latency() && !quantity.is_failed_share();
        let is_minimum = matches!(rule.condition.op, Op::AtLeast | Op::Above);
        match rule.condition.limit {
            // A rule that expects harm is met even if only some clients are harmed.
            _ if is_minimum != quantity.is_lower_worse() => None,
            Limit::Number(total) if is_sum && is_minimum => {
                let shares = runs.iter().filter_map(|run| self.usual_share(run));
                Some(Limit::Number(total * pool_values(Quantity::THROUGHPUT, shares)?))
            }
            _ if rule.condition.op == Op::Equal => None,
            Limit::Relative { factor, to: to @ Reference::Baseline } if is_sum => {
                let sizes = runs.iter().flat_map(|run| {
                    analysis.baselines(run).filter_map(move |baseline| self.relative_size(run, baseline))
                });
                Some(Limit::Relative { factor: factor * pool_values(Quantity::THROUGHPUT, sizes)?, to })
            }
            limit => Some(limit),
        }
    }

    /// Returns their share of the throughput before the fault or, if it began with the run, of the clients. Without a
    /// fault, they have their usual share anyway.
    fn usual_share(self, run: &RunAnalysis) -> Option<f64> {
        run.factors.fault.as_ref()?;
        let pinned = self.pinned(run)?;
        let [own, all] = [self, Self::All].map(|clients| clients.summary(run).total(Phase::Before)?.ops_per_s);
        Some(match own.zip(all) {
            Some((own, all)) if all > 0.0 => own / all,
            _ => pinned.member.clients as f64 / f64::from(run.listed.manifest.spec.workload.concurrency),
        })
    }

    /// The members' numbers of clients can differ by one.
    fn relative_size(self, run: &RunAnalysis, baseline: &RunAnalysis) -> Option<f64> {
        let counterpart = self.in_baseline(run, baseline)?.pinned(baseline)?;
        Some(self.pinned(run)?.member.clients as f64 / counterpart.member.clients as f64)
    }

    /// Whether a percentile of `row` may keep its limit only because a fault stalled the clients of a closed loop. In the
    /// time of one long wait, a milder fault would have let a client send many requests that just break the limit.
    pub(super) fn may_hide_stall(self, run: &RunAnalysis, row: &SummaryRow, quantile: f64, limit_ms: f64) -> bool {
        if !row.phase.includes(Phase::During) || !is_sent_by_clients(&row.kind) {
            return false;
        }
        let member = self.pinned(run).map(|pinned| pinned.member.index);
        let kind = Kind::named(&row.kind);
        let mut slow = 0;
        let mut equivalent: usize = 0;
        for request in &run.results.closed_loop.slowest {
            let limits = request.response_ns as f64 / 1e6 / limit_ms;
            if limits > 1.0
                && (member.is_none() || request.member == member)
                && (kind.is_none() || request.kind == kind)
            {
                slow += 1;
                equivalent = equivalent.saturating_add(limits as usize);
            }
        }
        let equivalent = equivalent.min(self.count_unsent(run, &row.kind).map_or(usize::MAX, |unsent| slow + unsent));
        let fast = (row.count as usize).saturating_sub(slow);
        is_among_slow(quantile, fast, equivalent) && !is_among_slow(quantile, fast, slow)
    }

    /// Returns how many more requests they would have sent during the fault, at their rate before it.
    fn count_unsent(self, run: &RunAnalysis, kind: &str) -> Option<usize> {
        let before = self.summary(run).get(kind, Phase::Before)?;
        let during = self.summary(run).get(kind, Phase::During)?;
        let usual = before.count as f64 * during.length_s? / before.length_s?;
        Some((usual as usize).saturating_sub(during.count as usize))
    }
}

/// Leases, locks and watches have other clients.
fn is_sent_by_clients(kind: &str) -> bool {
    Kind::named(kind).is_none_or(Kind::is_of_mix)
}
