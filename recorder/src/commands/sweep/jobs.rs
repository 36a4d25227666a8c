//! Decides whether the runs of a sweep can be recorded concurrently, and on which CPUs.

use std::time::Duration;

use recorder_system::cpus::{Cpus, Topology};
use recorder_system::error::{Error, OptionError, Result};
use recorder_system::fsync_probe;
use recorder_system::interference::SharedMachine;
use run_folder::in_words::counted;
use run_folder::spec::Backend;
use run_folder::{RunSpec, SweepManifest};

use super::demand;
use crate::cli::SweepCommand;
use crate::ui::terminal;

/// More jobs than this are not suggested, because they share one disk.
const SUGGESTED_MAX: usize = 4;
/// The disk is probed with the writes of the default sweep: three members, and 200 puts a second.
const PROBED_MEMBERS: usize = 3;
const PROBE_INTERVAL: Duration = Duration::from_millis(5);

/// Refuses options that exclude several jobs, before any cluster is contacted.
pub(super) fn check_options(args: &SweepCommand) -> Result<()> {
    if args.jobs == 1 {
        return Ok(());
    }
    let usable = Topology::read().usable();
    if args.jobs > usable {
        let cause = format!("each job needs a CPU, but the recorder may use only {}", counted(usable, "CPU"));
        return Err(refuse(args, cause).hint(format!("use --jobs {usable} or less")));
    }
    let conflicts = [
        (args.places.endpoints.is_some(), "--endpoints has only one cluster"),
        (!args.places.hosts.is_empty(), "--hosts has only one cluster"),
        (args.reuse_cluster, "--reuse-cluster has only one cluster"),
        (args.part.is_some() || args.print.is_some(), "the parts of a sweep may run on machines with different CPUs"),
    ];
    match conflicts.iter().find(|(applies, _)| *applies) {
        Some((_, cause)) => Err(refuse(args, cause).hint("use --jobs 1")),
        None => Ok(()),
    }
}

fn refuse(args: &SweepCommand, cause: impl std::fmt::Display) -> Error {
    OptionError::invalid("--jobs", cause.to_string()).value(args.jobs).into()
}

/// Returns the CPUs of each job, and notes their number in the manifest; nothing if runs may use all CPUs.
pub(super) fn assign_cpus(sweep: &mut SweepManifest, args: &SweepCommand) -> Result<Vec<Cpus>> {
    let has_begun = sweep.runs.iter().any(|run| run.finished().is_some());
    let topology = Topology::read();
    let count = match sweep.cpus_per_run {
        Some(count) if has_begun => count,
        _ if args.jobs == 1 => {
            sweep.cpus_per_run = None;
            return Ok(Vec::new());
        }
        None if has_begun => {
            return Err(refuse(
                args,
                "this sweep's finished runs had all CPUs, so runs with fewer would not be comparable",
            )
            .hint("omit --jobs, or replace --resume with --force to start a new sweep"));
        }
        _ => topology.cpus_per_job(args.jobs),
    };
    let shares = topology.divide(args.jobs, count).ok_or_else(|| {
        let cause = format!(
            "each run of this sweep has {}, but the recorder may use only {}",
            counted(count, "CPU"),
            topology.usable()
        );
        refuse(args, cause).hint("use fewer jobs, or a machine with more CPUs")
    })?;
    let specs = sweep.runs.iter().map(|run| &run.spec);
    if specs.clone().any(|spec| spec.cluster.backend != Backend::Sandbox) {
        return Err(
            refuse(args, "there is only one cluster of containers").hint("add --cluster sandbox, or omit --jobs")
        );
    }
    if let Some(obstacle) = find_obstacle(specs, count) {
        let cause =
            format!("with {} for each run, the jobs could change the results: {obstacle}", counted(count, "CPU"));
        return Err(refuse(args, cause).hint("use --jobs 1"));
    }
    sweep.cpus_per_run = Some(count);
    Ok(shares)
}

fn find_obstacle<'a>(mut specs: impl Iterator<Item = &'a RunSpec>, cpus: usize) -> Option<String> {
    specs.find_map(|spec| Some(format!("{} {}", spec.label, demand::find_obstacle(spec, cpus)?)))
}

/// Returns the most jobs that a new sweep with one job could have had.
pub(super) fn suggest(sweep: &SweepManifest, args: &SweepCommand) -> Option<usize> {
    let specs = sweep.runs.iter().map(|run| &run.spec);
    if args.jobs > 1 || args.resume || specs.clone().any(|spec| spec.cluster.backend != Backend::Sandbox) {
        return None;
    }
    let topology = Topology::read();
    (2..=SUGGESTED_MAX.min(sweep.runs.len())).rev().find(|&jobs| {
        check_options(&SweepCommand { jobs, ..args.clone() }).is_ok()
            && find_obstacle(specs.clone(), topology.cpus_per_job(jobs)).is_none()
    })
}

/// Measures the disk under the load of one job and of all, and refuses it if they slow each other down.
pub(super) fn probe_disk(sweep: &SweepManifest, args: &SweepCommand) -> Result<Option<SharedMachine>> {
    if sweep.cpus_per_run.is_none() {
        return Ok(None);
    }
    let machine = SharedMachine { jobs: args.jobs, sync_time: time_syncs(args, 1)? };
    let shared_time = if args.jobs > 1 { time_syncs(args, args.jobs)? } else { machine.sync_time };
    if machine.is_disk_slow(shared_time) {
        let problem = format!(
            "the jobs would slow each other's disk: a sync takes {shared_time:.1?} instead of {:.1?}",
            machine.sync_time
        );
        if !args.keep_disturbed {
            return Err(Error::environment(problem).hint("use fewer jobs, or a faster disk with --data-dir"));
        }
        terminal::line(format_args!("warning: {problem}"));
    }
    Ok(Some(machine))
}

fn time_syncs(args: &SweepCommand, jobs: usize) -> Result<Duration> {
    let folder = args.places.data_folder();
    fsync_probe::median(&folder, jobs * PROBED_MEMBERS, PROBE_INTERVAL).map_err(|error| {
        Error::environment(format!("cannot measure the disk of {}: {error}", folder.display()))
            .hint("choose a writable folder with --data-dir")
    })
}
