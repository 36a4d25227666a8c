//! Reads what the checks need of a run, and runs them.

use polars::prelude::DataFrame;

use super::history::History;
use super::recording::{Intake, Known};
use super::run::judge_responses;
use super::{Finding, Subject, counters, judge};
use crate::load::{Run, RunInfo};
use crate::{Error, Result};

impl Run {
    /// Runs all checks.
    pub(crate) fn check(&self, samples: &DataFrame) -> Result<Vec<Finding>> {
        let manifest = &self.listed.manifest;
        let names_members = manifest.knows("operations.endpoint") && manifest.knows("cluster.members");
        let known = Known {
            members: names_members.then_some(manifest.cluster.members.len()),
            has_outside_members: !manifest.cluster.outside_leaders.is_empty(),
            // The older scripts recorded only when an operation failed.
            starts: manifest.imported.is_none(),
        };
        let mut intake = Intake::new(manifest.rows.operations, known);
        self.each_operation(|row| intake.take(row))?;
        let (mut history, recording) = intake.finish(self.is_recovered(), &self.older_files()?);
        // The first grant of each lease, and its end.
        history.logged_without_effect += 2 * manifest.spec.workload.leases.map_or(0, |leases| u64::from(leases.count));
        let points = counters::points(samples).map_err(Error::unreadable(self.folder.samples_parquet()))?;
        Ok(judge(&history, &Subject { points, ..self.check_subject()? }, recording))
    }

    /// Runs only the checks that can find a wrong answer.
    pub(crate) fn check_responses(&self) -> Result<Vec<Finding>> {
        let mut history = History::with_capacity(self.listed.manifest.rows.operations);
        self.each_operation(|row| history.push(row))?;
        Ok(judge_responses(&history.sorted(), &self.check_subject()?))
    }

    fn check_subject(&self) -> Result<Subject> {
        let RunInfo { members, phases, .. } = self.facts_beforehand()?;
        let end_ns = phases.end_ns();
        let phases = match phases.window() {
            Some(window) => vec![
                ("before", 0, window.from_ns),
                ("during", window.from_ns, window.to_ns),
                ("after", window.to_ns, end_ns),
            ],
            None => vec![("all", 0, end_ns)],
        };
        let manifest = &self.listed.manifest;

        Ok(Subject {
            members,
            concurrency: manifest.spec.workload.concurrency,
            phases,
            store: manifest.store.clone(),
            final_keys: self.final_keys()?,
            points: Vec::new(),
            other_writers: manifest.other_writers().map(str::to_owned),
            more_writes: manifest.more_writes().map(str::to_owned),
        })
    }
}
