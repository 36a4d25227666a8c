//! Detection: how long after a fault's injection its clients noticed it, a member of the cluster noticed it, an
//! election began, and throughput recovered. With several faults, times are measured from the first injection.
//!
//! *Client breach*. Operations are grouped by kind and by the member that they were sent to. An operation is *slow*
//! when it was not acknowledged, or took longer from its intended start than the 95th percentile of its group before
//! the fault. Time is divided into slots of a tenth of a second; a slot is *bad* when more than half of the operations
//! in flight in it are slow. A breach is the first sequence of bad slots that is longer than any before the fault and
//! has at least three slots, not counting slots without an operation. It begins when the first of its slow operations
//! had waited, after the injection, for longer than the 95th percentile (or failed), not when that operation ended. So
//! a pause of a tenth of a second, which healthy machines sometimes have, is not a breach, and neither is a longer tail
//! while most operations are as fast as before. A group with fewer than 20 operations before the fault is not judged.
//!
//! *First sign*. Signs are what members themselves noticed: log lines, dated by the lines' own timestamps, and counters
//! of their `/metrics` page, whose names here begin with `counted_`, dated by the first sample that shows an increase,
//! which may be a second late. A sign counts once a member shows it more often in one second than in any second before
//! the fault: on the first occurrence if it never appeared before, or on the second if it appeared occasionally. If
//! nothing was recorded before the fault, the first one counts.
//!
//! *Election*. The first of these signs: a leader lost, an election started, a leader elected, or samples in which a
//! majority of the members reported a new leader.
//!
//! These are looked for from the injection until a second after the fault's end, because members log or count some
//! events only when they are over. *Throughput recovered* is looked for until the end of the run, beginning with the
//! first two low bins in a row after the injection. The rule is the same as for recovery, which is measured from the
//! end of the fault instead.
//!
//! Runs without a fault are evaluated as if there had been one in their middle third, so anything detected in them is a
//! false alarm.

mod breach;
mod signs;

use analyze_read::load::{Factors, RunInfo};
use findings::cluster::leader_periods::{Change, Outcome};
use polars::prelude::*;
use run_folder::leaders::LeaderChange;
use signs::Signs;

use super::recovery::{self, Rule, SinceInjection, Timelines};
use super::{ms, seconds};
use crate::table_row::table_row;

/// Columns of `operations` that are read.
pub(crate) const COLUMNS_NEEDED: [&str; 6] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome", "endpoint"];

/// How long after the fault's end signs still count.
const AFTER_NS: i64 = 1_000_000_000;

/// Names of all signs, as used in columns.
pub const SIGNS: [&str; signs::COUNT] = signs::names();

/// Signs of an election.
const OF_ELECTIONS: [&str; 4] = ["leader_lost", "election", "leader_elected", "counted_leader_changes"];
/// Name of the sign for a leader change in the samples.
const LEADER_CHANGE: &str = "leader_change";

/// What detection needs to know about a run besides its rows.
#[derive(Debug, Clone, Copy)]
pub struct Context<'a> {
    /// The run's factors.
    pub factors: &'a Factors,
    /// Each loss of a leader, with what followed.
    pub leader_losses: &'a [Change],
    /// Changes of leader from time 0 to the end of the workload.
    pub leader_changes: &'a [LeaderChange],
}

table_row! {
    /// When the fault of a run was noticed.
    pub struct DetectionRow {
        run: String;
        label: String;
        factors: Factors;
        leader_changes: u64;
        #[wide] injection_s: Option<f64>, "s",
            "fault start, from the end of the warm-up; without a fault, one third into the run";
        #[wide] fault_s: Option<f64>, "s", "how long the fault lasted";
        client_breach_s: Option<f64>, "s",
            "time from injection until most operations were slow (checked per member and operation kind), if ever";
        client_kind: Option<String>, "text", "kind of operation that became slow first";
        client_member: Option<String>, "text", "member that the slow operations were sent to; null if unknown";
        #[wide] client_limit_ms: Option<f64>, "ms",
            "response time above which an operation counts as slow: the p95 before the fault";
        client_why: Option<&'static str>, "text", "why no client slowdown time (client_breach_s) was measured";
        sign_s: Option<f64>, "s", "time from injection to the first symptom, if any, in a member's log or metrics";
        sign: Option<&'static str>, "text",
            "first symptom in a member's log or metrics: its name, or leader_change if polling found a new leader";
        sign_member: Option<String>, "text", "member that showed the first symptom; for leader_change, the new leader";
        #[wide] signs_from: Option<&'static str>, "text",
            "sources searched for symptoms: logs, counters or both; null if neither was recorded";
        election_s: Option<f64>, "s", "time from injection to the first sign of an election, if any";
        #[wide] election_sign: Option<&'static str>, "text",
            "first sign of the election: leader_lost, election, leader_elected, counted_leader_changes or \
             leader_change";
        #[wide] election_member: Option<String>, "text", "member that showed the first sign of the election";
        #[wide] leader_change_s: Option<f64>, "s",
            "time from injection until a majority reported a new leader (polled ten times per second)";
        #[wide] new_leader: Option<String>, "text", "name of the new leader";
        recovered_s: Option<f64>, "s",
            "time from injection until throughput recovered from a drop; null if no recovery was observed";
        recovered_lower_bound_s: Option<f64>, "s",
            "lower bound of the recovery time, if the recording ended before recovery";
        recovered_why: Option<&'static str>, "text", "why no recovery time was measured";
        ..firsts: [FirstSign; "{sign}" in SIGNS];
        ..winner: Winner;
    }
}

table_row! {
    /// Who won the first election under the fault.
    pub struct Winner {
        election_winner: Option<String>, "text", "winner of the election, even if it led before or won after the fault";
    }
}

table_row! {
    /// When a member first showed a sign.
    pub struct FirstSign {
        #[wide] s as "first_{sign}_s": Option<f64>, "s",
            "time from injection until this symptom became more frequent in a member's log or metrics, if ever";
    }
}

/// Returns when one run's fault was noticed. `operations` has the columns [`COLUMNS_NEEDED`], `samples` has
/// [`super::samples::COLUMNS_NEEDED`], both in any order.
pub fn row(
    operations: &DataFrame,
    timelines: &Timelines,
    samples: &DataFrame,
    facts: &RunInfo,
    context: &Context<'_>,
) -> PolarsResult<DetectionRow> {
    let window = facts.phases.window();
    let since_s = |time_ns: i64| window.map(|window| seconds(time_ns - window.from_ns));
    let until_ns = window.map_or(0, |window| window.to_ns.saturating_add(AFTER_NS).min(facts.phases.end_ns()));
    let signs = Signs::of(samples, facts.members.len())?;
    let firsts = window.map_or([None; SIGNS.len()], |window| signs.firsts(window.from_ns, until_ns));
    let change = window.and_then(|window| {
        let is_in = |change: &&LeaderChange| (window.from_ns..until_ns).contains(&change.time_ns);
        context.leader_changes.iter().find(is_in).copied()
    });
    // Returns the earliest of these signs and of the leader change in the samples.
    let earliest = |is_wanted: &dyn Fn(&str) -> bool| {
        let named = SIGNS.iter().zip(&firsts).filter(|(name, _)| is_wanted(name));
        let found = named.filter_map(|(name, first)| first.map(|first| (first.time_ns, *name, first.member)));
        let sampled =
            change.map(|change| (change.time_ns, LEADER_CHANGE, usize::try_from(change.to).unwrap_or(usize::MAX)));
        found.chain(sampled).min_by_key(|(time_ns, ..)| *time_ns)
    };
    let sign = earliest(&|_| true);
    let election = earliest(&|name| OF_ELECTIONS.contains(&name));
    let winner = election.zip(window).and_then(|(_, window)| {
        let won = context
            .leader_losses
            .iter()
            .filter(|loss| loss.outcome == Outcome::Elected && loss.first_sign_ns < until_ns);
        Some(won.filter_map(|loss| loss.new).find(|period| period.from_ns >= window.from_ns)?.leader)
    });
    let breach = breach::first(operations, facts, until_ns)?;
    let (recovered_ns, bound_ns, recovered_why) = match recovery::since_injection(timelines, facts, &Rule::default()) {
        SinceInjection::Unknown(why) => (None, None, Some(why)),
        SinceInjection::NotLow => (None, None, Some(NOT_LOW)),
        SinceInjection::Back(at_ns) => (Some(at_ns), None, None),
        SinceInjection::NotBack(since_ns) => (None, Some(since_ns), Some(NOT_SEEN)),
    };
    let member = |index: usize| Some(facts.leader_name(index));
    let breached = breach.as_ref().ok();
    Ok(DetectionRow {
        run: facts.run.clone(),
        label: context.factors.label.clone(),
        factors: context.factors.clone(),
        leader_changes: context.leader_changes.len() as u64,
        injection_s: window.map(|window| window.seconds().0),
        fault_s: window.map(|window| window.seconds().1 - window.seconds().0),
        client_breach_s: breached.and_then(|breach| since_s(breach.at_ns)),
        client_kind: breached.map(|breach| breach.kind.clone()),
        client_member: breached.and_then(|breach| member(breach.asked?)),
        client_limit_ms: breached.map(|breach| ms(breach.limit_ns)),
        client_why: breach.as_ref().err().copied(),
        sign_s: sign.and_then(|(time_ns, ..)| since_s(time_ns)),
        sign: sign.map(|(_, name, _)| name),
        sign_member: sign.and_then(|(.., at)| member(at)),
        signs_from: signs.sources(),
        election_s: election.and_then(|(time_ns, ..)| since_s(time_ns)),
        election_sign: election.map(|(_, name, _)| name),
        election_member: election.and_then(|(.., at)| member(at)),
        leader_change_s: change.and_then(|change| since_s(change.time_ns)),
        new_leader: change.and_then(|change| member(usize::try_from(change.to).ok()?)),
        recovered_s: recovered_ns.and_then(since_s),
        recovered_lower_bound_s: bound_ns.and_then(since_s),
        recovered_why,
        winner: Winner { election_winner: winner.and_then(member) },
        firsts: firsts.map(|first| FirstSign { s: first.and_then(|first| since_s(first.time_ns)) }),
    })
}

/// Reason for a missing recovery where none was needed.
pub const NOT_LOW: &str = "throughput did not drop after the injection";
/// Reason for a missing recovery where the run ended too early.
pub const NOT_SEEN: &str = "throughput had not recovered by the end of the run";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_signs_are_columns() {
        assert_eq!(SIGNS.len(), 19);
        assert!(
            SIGNS.iter().all(|name| !name.starts_with("sign_")) && OF_ELECTIONS.iter().all(|name| SIGNS.contains(name))
        );
    }
}
