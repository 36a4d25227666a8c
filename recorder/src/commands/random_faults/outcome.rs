//! Judges a finished timeline: each fault must be verified and healed, and the cluster must have recovered.

use std::path::Path;

use recorder_system::data_dir;
use recorder_system::error::Result;
use run_folder::manifest::Status;
use run_folder::message::one_line;
use run_folder::operation::Outcome as Answer;
use run_folder::sample::metric;
use run_folder::{FaultEvent, Manifest, RunFolder, reader};

/// Time at the end of the run in which the cluster must work normally.
const END_NS: i64 = 1_000_000_000;
/// Minimum share of successful operations in that time.
const SUCCEEDED_SHARE_MIN: f64 = 0.9;

/// The outcome of a timeline.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Outcome {
    /// Deviations from the expected outcome.
    pub(super) problems: Vec<String>,
    /// Time from the last fault's end until all members know the final leader, in nanoseconds; absent if it cannot be
    /// determined.
    pub(super) back_ns: Option<i64>,
}

impl Outcome {
    /// Returns the outcome of a run that left nothing but a problem.
    pub(super) fn of_problem(problem: String) -> Self {
        Self { problems: vec![problem], back_ns: None }
    }

    pub(super) fn is_well(&self) -> bool {
        self.problems.is_empty()
    }
}

/// Judges a finished run, whose members' data were in a folder below `data`.
pub(super) fn judge(folder: &RunFolder, data: &Path) -> Result<Outcome> {
    let manifest = folder.manifest()?;
    let mut outcome = Outcome::default();
    outcome.problems.extend(left_behind(&data.join(data_dir::name_for_run(folder))));
    if manifest.status != Status::Finished {
        outcome.problems.push(match &manifest.status {
            Status::Failed { reason, .. } => one_line(reason),
            other => format!("the run did not finish (status: {other})"),
        });
        return Ok(outcome);
    }
    let events = reader::faults(folder)?;
    outcome.problems.extend(unproven(&manifest, &events));
    let (end_ns, mut due, mut succeeded) = (manifest.clock.workload_end_ns, 0, 0);
    reader::each_operation(folder, |operation| {
        if (end_ns - END_NS..end_ns).contains(&operation.intended_ns) {
            due += 1;
            succeeded += usize::from(operation.outcome == Answer::Ok);
        }
    })?;
    outcome.problems.extend(too_few_answers(due, succeeded));
    let names: Vec<_> = manifest.cluster.members.iter().map(|member| member.name.clone()).collect();
    let mut reported = ReportedLeaders::new(names.len());
    reader::each_sample(folder, |sample| {
        let Some(member) = sample.member.and_then(|member| usize::try_from(member).ok()) else { return };
        match sample.metric.as_str() {
            metric::LEADER => reported.add(member, sample.time_ns, sample.value as i64),
            metric::STATUS_FAILED => reported.add(member, sample.time_ns, NO_ANSWER),
            _ => {}
        }
    })?;
    outcome.problems.extend(reported.problems(end_ns, &names));
    let healed_ns = events.iter().filter_map(|event| event.cleared_ns).max();
    outcome.back_ns = healed_ns.and_then(|healed_ns| reported.back_ns(healed_ns));
    Ok(outcome)
}

/// Returns data and processes of members that still exist after the run.
fn left_behind(data: &Path) -> Vec<String> {
    let mut left = Vec::new();
    if data.exists() {
        left.push(format!("member data was left behind in {}", data.display()));
    }
    let named = data.to_string_lossy();
    let pids = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    for entry in pids.filter(|entry| entry.file_name().to_string_lossy().parse::<i32>().is_ok()) {
        let line = std::fs::read(entry.path().join("cmdline")).unwrap_or_default();
        if String::from_utf8_lossy(&line).contains(&*named) {
            left.push(format!("member process {} is still running after the run", entry.file_name().to_string_lossy()));
        }
    }
    left
}

/// Returns the faults without evidence of their beginning or end. A fault that follows the leadership need not be
/// verified at each member.
fn unproven(manifest: &Manifest, events: &[FaultEvent]) -> Vec<String> {
    let mut problems = Vec::new();
    for (number, fault) in manifest.spec.faults().enumerate() {
        let own = || events.iter().filter(|event| event.number == Some(number as i64));
        // When it moved to the next member, its evidence there implied its end here.
        let last_ns = own().map(|event| event.asked_ns).max();
        let mut problem = |what: &str| problems.push(format!("fault {} ({}) {what}", number + 1, fault.effect));
        if own().any(|event| event.applied_ns.is_none()) || own().next().is_none() {
            problem("was not injected");
        } else if own().any(|event| event.confirmed == Some(false)) || own().all(|event| event.confirmed.is_none()) {
            problem("could not be confirmed");
        } else if own().any(|event| event.cleared_ns.is_none()) {
            problem("was not removed");
        } else if own().any(|event| event.clear_confirmed_ns.is_none() && Some(event.asked_ns) == last_ns) {
            problem("may have stayed active: its removal could not be confirmed");
        }
    }
    problems
}

/// Returns what is wrong if too few of the operations that were due at the end succeeded.
fn too_few_answers(due: usize, succeeded: usize) -> Option<String> {
    let is_enough = due > 0 && succeeded as f64 >= SUCCEEDED_SHARE_MIN * due as f64;
    (!is_enough).then(|| format!("only {succeeded} of {due} operations succeeded in the last second of the run"))
}

/// Stands for the leader's index when a member did not answer; -1 means that it knows no leader.
const NO_ANSWER: i64 = -2;

/// The leaders that each member reported, in order of time.
#[derive(Debug)]
struct ReportedLeaders(Vec<Vec<(i64, i64)>>);

impl ReportedLeaders {
    fn new(members: usize) -> Self {
        Self(vec![Vec::new(); members])
    }

    fn add(&mut self, member: usize, time_ns: i64, leader: i64) {
        if let Some(reported) = self.0.get_mut(member) {
            reported.push((time_ns, leader));
        }
    }

    /// Returns the last report of each member.
    fn last(&self) -> impl Iterator<Item = Option<(i64, i64)>> {
        self.0.iter().map(|reported| reported.iter().max_by_key(|(time_ns, _)| *time_ns).copied())
    }

    fn problems(&self, end_ns: i64, names: &[String]) -> Vec<String> {
        let mut problems = Vec::new();
        let mut leaders = Vec::new();
        for (last, name) in self.last().zip(names) {
            match last.filter(|(time_ns, _)| *time_ns >= end_ns - END_NS) {
                None | Some((_, NO_ANSWER)) => {
                    problems.push(format!("{name} was not responding at the end of the run"))
                }
                Some((_, leader)) if leader < 0 => problems.push(format!("{name} had no leader at the end of the run")),
                Some((_, leader)) => leaders.push(leader),
            }
        }
        leaders.sort_unstable();
        leaders.dedup();
        if leaders.len() > 1 {
            problems.push("the members disagreed about the leader at the end of the run".to_owned());
        }
        problems
    }

    /// Returns the time from `healed_ns` until the last member reported the final leader; `None` if they do not agree
    /// at the end.
    fn back_ns(&self, healed_ns: i64) -> Option<i64> {
        let leader = self.last().next()??.1;
        let agree = leader >= 0 && self.last().all(|last| last.is_some_and(|(_, its)| its == leader));
        let other = self.0.iter().flatten().filter(|(_, its)| *its != leader).map(|(time_ns, _)| *time_ns).max();
        agree.then(|| other.map_or(0, |other_ns| (other_ns - healed_ns).max(0)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: i64 = 1_000_000_000;

    #[test]
    fn a_cluster_has_recovered_when_all_members_answer_and_agree_at_the_end() {
        let names: Vec<String> = ["etcd0", "etcd1"].map(str::to_owned).into();
        let reported = |of_other: &[(i64, i64)]| {
            let mut reported = ReportedLeaders::new(2);
            (0..10).for_each(|second| reported.add(0, second * S, 1));
            of_other.iter().for_each(|(time_ns, leader)| reported.add(1, *time_ns, *leader));
            reported
        };
        let back = reported(&[(5 * S, 0), (7 * S, -1), (8 * S, NO_ANSWER), (9 * S, 1)]);
        assert_eq!((back.problems(9 * S, &names), back.back_ns(6 * S)), (vec![], Some(2 * S)));
        assert_eq!(back.back_ns(9 * S), Some(0));
        let mut messages = Vec::new();
        for of_other in [vec![(9 * S, NO_ANSWER)], vec![(7 * S, 1)], vec![(9 * S, -1)], vec![(9 * S, 0)], vec![]] {
            let reported = reported(&of_other);
            messages.push(format!("{of_other:?}: {}", reported.problems(9 * S, &names).join("; ")));
            assert!(reported.back_ns(6 * S).is_none() || of_other == [(7 * S, 1)]);
        }
        insta::assert_snapshot!(messages.join("\n"), @"
        [(9000000000, -2)]: etcd1 was not responding at the end of the run
        [(7000000000, 1)]: etcd1 was not responding at the end of the run
        [(9000000000, -1)]: etcd1 had no leader at the end of the run
        [(9000000000, 0)]: the members disagreed about the leader at the end of the run
        []: etcd1 was not responding at the end of the run
        ");
    }

    #[test]
    fn most_operations_succeed_at_the_end() {
        assert_eq!(too_few_answers(100, 95), None);
        assert!(too_few_answers(100, 80).is_some_and(|problem| problem.contains("80 of 100")));
        assert!(too_few_answers(0, 0).is_some(), "a run without operations shows nothing");
    }
}
