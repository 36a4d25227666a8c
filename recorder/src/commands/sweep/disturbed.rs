//! Decides which runs of a sweep are recorded again because the machine spoilt them, and reports on them.
//!
//! The decisions never look at a run's result, because keeping the nicer of two results would bias the sweep.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use findings::text::interference::describe_loads;
use findings::text::numbers::counted;
use recorder_cluster::hosts;
use recorder_system::error::Result;
use recorder_system::interference::measure_now;
use run_folder::interference::Interference;
use run_folder::manifest::{Role, Status};
use run_folder::message::with_hints;
use run_folder::{Manifest, RunFolder, SweepManifest};

use crate::ui::terminal;

/// Second attempts may add this share to the time of the first ones.
const EXTRA_TIME_SHARE: f64 = 0.25;

/// The first attempt at a run.
#[derive(Debug, Clone, Copy)]
struct FirstAttempt {
    took_ms: u64,
    /// 0 if it was not disturbed, or not measured.
    disturbed_ns: i64,
}

/// The attempts at the runs, by their numbers.
#[derive(Debug)]
pub(super) struct Reruns {
    is_enabled: bool,
    /// How many first attempts are made at a time. Second ones are made alone.
    jobs: usize,
    /// A path on the disk with the members' data.
    data: PathBuf,
    first_attempts: BTreeMap<usize, FirstAttempt>,
    /// The first attempts that failed while the machine stalled or was busy. There is always time for these.
    failed: BTreeSet<usize>,
    /// For how long each run of an earlier process was disturbed. There is time for these too, since the user resumed.
    inherited: BTreeMap<usize, i64>,
    /// The runs that have had their second attempt.
    repeated: BTreeSet<usize>,
    extra_ms: u64,
    /// Whether a second attempt was left out because the machine was still busy.
    is_still_busy: bool,
}

impl Reruns {
    pub(super) fn new(is_enabled: bool, data: PathBuf, jobs: usize) -> Self {
        Self {
            is_enabled,
            jobs,
            data,
            first_attempts: BTreeMap::new(),
            failed: BTreeSet::new(),
            inherited: BTreeMap::new(),
            repeated: BTreeSet::new(),
            extra_ms: 0,
            is_still_busy: false,
        }
    }

    /// Warns if the machine is busy before the first run.
    pub(super) fn warn_if_busy(&self) {
        if let Some(load) = self.current_load() {
            let warning = format!("warning: this machine is busy: {load} just now, which may distort the results");
            terminal::line(with_hints(&warning, ["stop them, or record on an idle machine"]));
        }
    }

    fn current_load(&self) -> Option<String> {
        describe_loads(&measure_now(Some(&self.data))?)
    }

    /// Adds the finished runs of the sweep that is resumed, unless they have had a second attempt.
    pub(super) fn inherit(&mut self, sweep: &SweepManifest, results: &Path) -> Result<()> {
        if self.is_enabled {
            self.inherited = find_disturbed(sweep, results)?;
        }
        Ok(())
    }

    /// Adds an attempt at a run.
    pub(super) fn add(&mut self, number: usize, manifest: &Manifest, took_ms: u64) {
        let disturbed_ns = manifest.interference.as_ref().map_or(0, Interference::length_ns);
        let has_failed = manifest.status != Status::Finished;
        if !self.repeated.contains(&number)
            && (manifest.was_stalled || (has_failed && self.is_enabled && disturbed_ns > 0))
        {
            self.failed.insert(number);
        }
        self.add_time(number, disturbed_ns, took_ms);
    }

    fn add_time(&mut self, number: usize, disturbed_ns: i64, took_ms: u64) {
        if !self.repeated.contains(&number) {
            self.first_attempts.insert(number, FirstAttempt { took_ms, disturbed_ns });
        } else if !self.failed.contains(&number) && !self.inherited.contains_key(&number) {
            self.extra_ms += took_ms;
        }
    }

    /// Returns one of `candidates` to record again now, if any. `pending_ms` is the expected time of the runs that have
    /// had no attempt yet.
    pub(super) fn next(&mut self, candidates: &BTreeSet<usize>, pending_ms: u64) -> Option<usize> {
        let candidates = candidates - &self.repeated;
        let number = match self.failed.intersection(&candidates).next() {
            Some(&failed) => failed,
            None => {
                let disturbed = self.choose_inherited(&candidates).or_else(|| self.choose(&candidates, pending_ms))?;
                self.is_still_busy = self.current_load().is_some();
                (!self.is_still_busy).then_some(disturbed)?
            }
        };
        self.repeated.insert(number);
        Some(number)
    }

    fn choose_inherited(&self, candidates: &BTreeSet<usize>) -> Option<usize> {
        let eligible = self.inherited.iter().filter(|(number, _)| candidates.contains(number));
        eligible.min_by_key(|(_, disturbed_ns)| Reverse(**disturbed_ns)).map(|(number, _)| *number)
    }

    /// Returns the run that was disturbed the longest among those for which there is time.
    fn choose(&self, candidates: &BTreeSet<usize>, pending_ms: u64) -> Option<usize> {
        if !self.is_enabled || (pending_ms == 0 && self.was_always_busy()) {
            return None;
        }
        let sweep_ms =
            pending_ms + self.first_attempts.values().map(|attempt| attempt.took_ms).sum::<u64>() / self.jobs as u64;
        let left_ms = ((sweep_ms as f64 * EXTRA_TIME_SHARE) as u64).saturating_sub(self.extra_ms);
        let eligible = self.first_attempts.iter().filter(|(number, attempt)| {
            attempt.disturbed_ns > 0
                && attempt.took_ms <= left_ms
                && candidates.contains(number)
                && !self.repeated.contains(number)
        });
        eligible.min_by_key(|(_, attempt)| Reverse(attempt.disturbed_ns)).map(|(number, _)| *number)
    }

    fn was_always_busy(&self) -> bool {
        self.first_attempts.len() > 1 && self.first_attempts.values().all(|attempt| attempt.disturbed_ns > 0)
    }

    /// Returns the closing lines, given the sweep's finished runs and the command that records disturbed ones again.
    pub(super) fn report(&self, finished: &[Manifest], attempts_folder: &Path, resume: Option<&str>) -> Vec<String> {
        let mut lines = Vec::new();
        if !self.repeated.is_empty() {
            lines.push(format!(
                "note: recorded {} again; the attempts that do not count are in {}",
                counted(self.repeated.len(), "disturbed run"),
                attempts_folder.display()
            ));
        }
        // The summary marks them.
        if finished.iter().all(|run| run.disturbed_by().is_none()) {
            return lines;
        }
        if self.repeated.is_empty() && self.was_always_busy() {
            lines.push("warning: this machine was busy throughout the sweep, so no run was recorded again".to_owned());
        } else if self.is_still_busy {
            lines.push("warning: this machine is still busy, so the sweep stopped recording runs again".to_owned());
        }
        lines.push(match resume {
            Some(command) if self.is_enabled => {
                format!("hint: other programs disturbed runs; on an idle machine, `{command}` records them again")
            }
            _ => "hint: other programs disturbed runs, so record the sweep again on an idle machine".to_owned(),
        });
        lines
    }
}

/// Returns for how long each finished run was disturbed, if it was, and has not had a second attempt.
pub(super) fn find_disturbed(sweep: &SweepManifest, results: &Path) -> Result<BTreeMap<usize, i64>> {
    let mut disturbed = BTreeMap::new();
    // A part may have been begun on another machine, and the clients' host has only the manifests of earlier runs.
    if sweep.part.is_some() || hosts::is_client_host() || !results.is_dir() {
        return Ok(disturbed);
    }
    let repeated = sweep.find_repeated(results)?;
    // Later runs have their rates from the measured capacity.
    for run in sweep.runs.iter().filter(|run| run.role != Role::Capacity && !repeated.contains(&run.number)) {
        let Some(folder) = run.finished() else { continue };
        if let Some(interference) = RunFolder::open(&results.join(folder))?.manifest()?.disturbed_by() {
            disturbed.insert(run.number, interference.length_ns());
        }
    }
    Ok(disturbed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the runs that are repeated, given for how long each of some runs of 10 s was disturbed.
    fn repeated(is_enabled: bool, disturbed_ns: &[i64]) -> Vec<usize> {
        let mut reruns = Reruns::new(is_enabled, PathBuf::new(), 1);
        let attempts = disturbed_ns.iter().map(|&disturbed_ns| FirstAttempt { took_ms: 10_000, disturbed_ns });
        reruns.first_attempts = (1..).zip(attempts).collect();
        let all = reruns.first_attempts.keys().copied().collect();
        let mut order = Vec::new();
        while let Some(number) = reruns.choose(&all, 0) {
            reruns.repeated.insert(number);
            reruns.add_time(number, 0, 10_000);
            order.push(number);
        }
        order
    }

    #[test]
    fn repeats_the_most_disturbed_runs_within_a_quarter_of_the_time() {
        assert_eq!(repeated(true, &[1, 0, 3, 0, 2, 0, 0, 0]), [3, 5]);
        assert_eq!(repeated(true, &[0, 0, 3, 0, 0, 0, 0, 0]), [3], "each run at most once");
        assert!(repeated(true, &[1, 0, 0]).is_empty(), "a second attempt would add a third");
    }

    #[test]
    fn repeats_nothing_if_disabled_or_always_busy() {
        assert!(repeated(false, &[1, 0, 0, 0]).is_empty());
        assert!(repeated(true, &[1; 8]).is_empty());
    }
}
