//! Lists what happened when in a run: faults, tasks, restarts, elections, alarms, and warnings in etcd's logs.

use std::collections::BTreeMap;

use analyze_read::load::{Listed, RunInfo};
use findings::cluster::ClusterHistory;
use findings::cluster::leader_periods::{Change, Outcome};
use findings::text::fault;
use polars::prelude::*;
use run_folder::FaultEvent;
use run_folder::phases::{Phase, own_windows};
use run_folder::sample::{metric, sign};
use run_folder::spec::Effect;

use super::{sampled, seconds};
use crate::table_row::table_row;

table_row! {
    /// Something that happened in a run.
    pub struct EventRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label, shared by its repeats";
        time_s: f64, "s", "when it happened, from the end of the warm-up";
        phase: Phase, "text", "warm_up; before, during or after the fault; or all without a fault";
        event: &'static str, "text",
            "fault_start or fault_end, also of each pulse; task_start or task_end; restart; leader_lost or leader_back; election, when a \
             majority reported the winner; alarm, when it was first reported; log, for a warning in etcd's log; or \
             samples_missing, at the first gap in the samples";
        member: Option<String>, "text", "the target, the lost or elected leader, or the member that reported it";
        detail: String, "text", "the fault or task, the previous leader, the alarm, or the kind of warning";
    }
}

/// Collects the events of a run.
struct Timeline<'a> {
    listed: &'a Listed,
    info: &'a RunInfo,
    rows: Vec<EventRow>,
}

/// Returns the events of a run in order of time.
pub fn rows(
    listed: &Listed,
    info: &RunInfo,
    cluster: &ClusterHistory,
    samples: &DataFrame,
) -> PolarsResult<Vec<EventRow>> {
    let mut timeline = Timeline { listed, info, rows: Vec::new() };
    for fault in &listed.faults {
        timeline.add_fault(fault);
    }
    timeline.add_elections(cluster);
    timeline.add_alarms(samples)?;
    timeline.add_logs(samples)?;
    timeline.rows.sort_by(|a, b| a.time_s.total_cmp(&b.time_s));
    Ok(timeline.rows)
}

impl Timeline<'_> {
    fn add(&mut self, time_ns: i64, event: &'static str, member: Option<usize>, detail: &str) {
        let phase = match self.info.phases.window() {
            _ if time_ns < 0 => Phase::WarmUp,
            None => Phase::All,
            Some(window) if time_ns < window.from_ns => Phase::Before,
            Some(window) if time_ns < window.to_ns => Phase::During,
            Some(_) => Phase::After,
        };
        self.rows.push(EventRow {
            run: self.info.run.clone(),
            label: self.info.label.clone(),
            time_s: seconds(time_ns),
            phase,
            event,
            member: member.map(|index| self.info.leader_name(index)),
            detail: detail.replace(char::is_control, " "),
        });
    }

    fn add_fault(&mut self, row: &FaultEvent) {
        let manifest = &self.listed.manifest;
        let spec = usize::try_from(row.number.unwrap_or(0)).ok().and_then(|number| manifest.spec.faults().nth(number));
        let detail = spec.map_or(row.kind.clone(), |spec| fault::describe(spec, manifest, None));
        let effect = spec.map(|spec| spec.effect);
        let is_task = effect.is_some_and(Effect::is_maintenance);
        let [start, end] = if is_task { ["task_start", "task_end"] } else { ["fault_start", "fault_end"] };
        let target = usize::try_from(row.target).ok().filter(|_| manifest.knows("spec.fault.target"));
        let end_ns = self.info.phases.end_ns();
        for window in own_windows(row, end_ns) {
            self.add(window.from_ns, start, target, &detail);
            // Otherwise its removal was not recorded.
            if row.cleared_ns.is_some() || window.to_ns < end_ns {
                self.add(window.to_ns, end, target, &detail);
            }
        }
        if let Some(cleared_ns) = row.cleared_ns
            && effect.is_some_and(|effect| effect.restarts() || effect == Effect::Kill)
        {
            self.add(cleared_ns, "restart", target, &detail);
        }
    }

    fn add_elections(&mut self, cluster: &ClusterHistory) {
        for change in &cluster.leader_changes {
            let detail = format!("replaced {}", self.info.leader_name(change.from as usize));
            self.add(change.time_ns, "election", Some(change.to as usize), &detail);
        }
        for Change { outcome, old, new, leaderless_ns, .. } in &cluster.leadership.changes {
            let Some(old) = old else { continue };
            if let Some((from_ns, _)) = leaderless_ns {
                self.add(*from_ns, "leader_lost", Some(old.leader), "no majority reported a live leader");
            }
            match new.filter(|new| new.leader == old.leader) {
                Some(new) if *outcome == Outcome::Elected => {
                    self.add(new.from_ns, "election", Some(new.leader), "elected again");
                }
                Some(new) => {
                    let has_terms = old.term.is_some() && new.term.is_some();
                    let detail = if has_terms { "without an election" } else { "perhaps after an election" };
                    self.add(new.from_ns, "leader_back", Some(new.leader), detail);
                }
                None => {}
            }
        }
        if let Some(time_ns) = cluster.leadership.unsampled.first_ns(self.info.phases.end_ns()) {
            self.add(time_ns, "samples_missing", None, "later elections and alarms may have no row");
        }
    }

    fn add_alarms(&mut self, samples: &DataFrame) -> PolarsResult<()> {
        let mut first_reports = BTreeMap::new();
        for sample in sampled::rows(samples, |name| name == metric::ALARM)? {
            let report = (sample.time_ns, sample.member_of(self.info.members.len()));
            let first = first_reports.entry(sample.label).or_insert(report);
            *first = report.min(*first);
        }
        for (alarm, (time_ns, member)) in first_reports {
            self.add(time_ns, "alarm", member, alarm);
        }
        Ok(())
    }

    fn add_logs(&mut self, samples: &DataFrame) -> PolarsResult<()> {
        for sample in sampled::rows(samples, |name| sign::ALL.contains(&name))? {
            let mut detail = sample.metric.trim_start_matches("sign_").to_owned();
            if !sample.label.is_empty() {
                detail += &format!(", {}", sample.label);
            }
            if sample.value > 1.0 {
                detail += &format!(", {} lines", sample.value);
            }
            self.add(sample.time_ns, "log", sample.member_of(self.info.members.len()), &detail);
        }
        Ok(())
    }
}
