//! Reads what the checks need of a run, and runs them.

use analyze_read::load::{Run, RunInfo};
use analyze_read::{Error, Result};
use findings::NoOpCounter;
use polars::prelude::DataFrame;

use super::history::History;
use super::recording::{Intake, Known};
use super::run::judge_responses;
use super::{Finding, Subject, counters, judge};

/// Runs all checks. The no-ops are counted in the same pass over the rows.
pub fn check_run(run: &Run, samples: &DataFrame, mut no_ops: Option<&mut NoOpCounter<'_>>) -> Result<Vec<Finding>> {
    let manifest = &run.listed.manifest;
    let names_members = manifest.knows("operations.endpoint") && manifest.knows("cluster.members");
    let known = Known {
        members: names_members.then_some(manifest.cluster.members.len()),
        has_outside_members: !manifest.cluster.outside_leaders.is_empty(),
        // The older scripts recorded only when an operation failed.
        starts: manifest.imported.is_none(),
    };
    let mut intake = Intake::new(manifest.rows.operations, known);
    run.each_operation(|row| {
        intake.take(row);
        no_ops.iter_mut().for_each(|no_ops| no_ops.add(row));
    })?;
    let (mut history, recording) = intake.finish(run.is_recovered(), &run.older_files()?);
    // The first grant of each lease, and its end.
    history.logged_without_effect += 2 * manifest.spec.workload.leases.map_or(0, |leases| u64::from(leases.count));
    let points = counters::points(samples).map_err(Error::unreadable(run.folder.samples_parquet()))?;
    Ok(judge(&history, &Subject { points, ..read_subject(run)? }, recording))
}

/// Runs only the checks that can find a wrong answer.
pub(crate) fn check_responses(run: &Run, no_ops: &mut NoOpCounter<'_>) -> Result<Vec<Finding>> {
    let mut history = History::with_capacity(run.listed.manifest.rows.operations);
    run.each_operation(|row| {
        history.push(row);
        no_ops.add(row);
    })?;
    let history = history.sorted();
    Ok(judge_responses(&history, &read_subject(run)?))
}

fn read_subject(run: &Run) -> Result<Subject> {
    let RunInfo { members, phases, .. } = run.info()?;
    let end_ns = phases.end_ns();
    let phases = match phases.window() {
        Some(window) => vec![
            ("before", 0, window.from_ns),
            ("during", window.from_ns, window.to_ns),
            ("after", window.to_ns, end_ns),
        ],
        None => vec![("all", 0, end_ns)],
    };
    let manifest = &run.listed.manifest;

    Ok(Subject {
        members,
        concurrency: manifest.spec.workload.concurrency,
        phases,
        store: manifest.store.clone(),
        final_keys: run.final_keys()?,
        points: Vec::new(),
        other_writers: manifest.other_writers().map(str::to_owned),
        more_writes: manifest.more_writes().map(str::to_owned),
    })
}
