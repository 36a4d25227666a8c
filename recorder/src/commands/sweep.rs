//! `recorder sweep`: records the runs of a plan, each in a child process, so that a failed run cannot affect the others.

mod default_plan;
mod demand;
mod disturbed;
mod draft;
pub(crate) mod earlier;
mod estimate;
mod gaps;
mod job_file;
mod jobs;
mod left_out;
mod parts;
mod plan_table;
mod preview;
mod resume;
mod running;
mod slots;
pub(crate) mod source;
mod summary;
#[cfg(test)]
mod tests;
mod until;

use recorder_cluster::hosts;
use recorder_system::error::Result;
use run_folder::SweepManifest;
use run_folder::sweep::{PlanOrigin, SweepLock, SweepRun};

use self::draft::Draft;
use self::running::RunningSweep;
use self::source::PlanSource;
use super::client_host;
use crate::cli::{Scheduler, SweepCommand};
use crate::plan::sweep::{Planned, SweepPlan};
use crate::resolve::{self, Purpose, Request, ResolvedCluster, requirements};
use crate::series::Series;
use crate::ui::terminal;

/// The subcommand that the manifests of the runs name.
const COMMAND: &str = "sweep";
/// Assumed time between two runs until it has been measured.
pub(crate) const BETWEEN_RUNS_MS: u64 = 2_500;

/// Records a sweep, or prints its plan, and returns the exit code.
pub(crate) fn record(args: &SweepCommand) -> Result<u8> {
    let (mut source, args) = source::read(args)?;
    let args = &args;
    if args.print_plan {
        return terminal::data(source.to_toml()).map(|()| 0);
    }
    jobs::check_options(args)?;
    if let Some(code) = client_host::record_sweep(&source, args)? {
        return Ok(code);
    }
    source::fit_to_hosts(&mut source, args)?;
    let source = &source;
    if let Some((scheduler, parts)) = args.print.zip(args.parts) {
        return print_job_file(source, args, scheduler, parts).map(|()| 0);
    }

    let results = &args.places.dir;
    let lock = lock_earlier_sweeps(args)?;
    let draft = Draft::new(source, args)?;
    let cluster = resolve_cluster(&draft, source, args)?;
    cluster.warn_of_ignored(&args.places, &draft.specs());
    let (mut manifest, mut until) = draft.finish(&cluster, args)?;
    let whole = args.part.map(|part| parts::Whole::split(&mut manifest, part)).transpose()?;
    if results.is_dir() && hosts::is_client_host() {
        // Only the manifests of earlier runs were copied here.
        manifest.find_attempts(results)?;
    } else if results.is_dir() {
        manifest.verify_attempts(results)?;
    }
    for (run, cause) in &manifest.unreadable {
        terminal::line(format_args!("warning: {run} cannot be read, so it does not count as finished: {cause}"));
    }
    let shares = jobs::assign_cpus(&mut manifest, args)?;

    if args.dry_run {
        return preview::print_dry_run(&manifest, until.as_mut(), args).map(|()| 0);
    }
    if !args.yes {
        preview::confirm_if_long(&manifest, until.as_ref(), args.jobs)?;
    }
    let shared_machine = jobs::probe_disk(&manifest, args)?;
    requirements::create_folders(&args.places)?;
    let lock = match (whole, lock) {
        (Some(whole), _) => whole.begin(results)?,
        (None, Some(lock)) => lock,
        (None, None) => SweepLock::take(results)?,
    };
    let series = Series::open(&cluster.pin(&args.places), manifest, lock)?;
    RunningSweep::new(args, &source.file, series, until, shares, shared_machine)?.record()
}

fn print_job_file(source: &PlanSource, args: &SweepCommand, scheduler: Scheduler, parts: u32) -> Result<()> {
    let plan = SweepPlan::new(&source.file.with_versions_in_labels())?;
    parts::check(plan.repeat, parts)?;
    terminal::data(job_file::text(source, args, scheduler, &plan, parts)?)
}

/// Locks the results before earlier sweeps are read. Without any, the lock waits, so that an error leaves no folder.
fn lock_earlier_sweeps(args: &SweepCommand) -> Result<Option<SweepLock>> {
    let results = &args.places.dir;
    if args.part.is_some() || SweepManifest::ids(results)?.is_empty() || args.dry_run {
        return Ok(None);
    }
    Ok(Some(SweepLock::take(results)?))
}

fn resolve_cluster(draft: &Draft<'_>, source: &PlanSource, args: &SweepCommand) -> Result<ResolvedCluster> {
    let changes = &source.definition.changes;
    let purpose = if source.definition.origin == PlanOrigin::Default {
        if !args.resume && changes.0.keys().all(|key| key == "duration") {
            default_plan::announce(&draft.plan, args.jobs);
        }
        Purpose::DefaultSweep
    } else {
        Purpose::Record
    };
    let request = Request {
        places: &args.places,
        purpose,
        sets_nodes: source.file.sets("nodes"),
        is_dry_run: args.dry_run,
        inherits_load: source.is_preset() && !changes.contains("rate") && !changes.contains("concurrency"),
    };
    resolve::cluster(&request, &draft.specs())
}

fn sweep_run(number: usize, planned: &Planned) -> SweepRun {
    let Planned { repeat, role, extension, spec } = planned.clone();
    SweepRun { number, repeat, role, extension, spec, attempts: Vec::new() }
}
