//! `recorder run`, `slow-leader` and `slow-follower`: record a run, or its repeats.

use recorder_engine::run::PlannedRun;
use recorder_system::error::{Error, Result, exit_code};
use run_folder::RunFolder;

use crate::cli::{Places, SharedOptions};
use crate::launch::{self, Batch, EndMessage, Launcher, Outcome, Stop};
use crate::plan::load::at_load;
use crate::plan::sweep::capacity_run;
use crate::resolve::{self, Purpose, Request, requirements};
use crate::ui::terminal;

/// Chooses a cluster, records the run on it `repeats` times, and returns the exit code.
pub(crate) fn record(mut planned: PlannedRun, options: &SharedOptions, repeats: u32) -> Result<u8> {
    let request = Request { sets_nodes: options.nodes.is_some(), ..Request::new(&options.places, Purpose::Record) };
    let cluster = resolve::cluster(&request, &[&planned.spec])?;
    cluster.fit([&mut planned.spec])?;
    cluster.warn_of_ignored(&options.places, &[&planned.spec]);
    let places = &cluster.pin(&options.places);
    if repeats > 1 {
        return record_repeats(planned, places, repeats);
    }
    Ok(record_fitted(planned, places)?.code)
}

/// Records repeats until one fails. They share one measurement of capacity, because repeats must have the same rate.
fn record_repeats(mut planned: PlannedRun, places: &Places, repeats: u32) -> Result<u8> {
    requirements::check_all([&planned.spec], places)?;
    let mut launcher = Launcher::new(places)?;
    apply_load(&mut planned, &mut launcher)?;
    let mut finished = 0;
    for repeat in 1..=repeats {
        terminal::line(format_args!("run {repeat} of {repeats}:"));
        let outcome = launcher.record(&Batch::single(planned.clone(), EndMessage::All))?;
        finished += outcome.finished.len();
        let code = launcher.stop_after(&outcome).map_or(outcome.code, Stop::code);
        if code != 0 {
            terminal::line(format_args!("stopped with {finished} of {repeats} runs finished"));
            return Ok(code);
        }
        planned.follows_repeats = true;
        planned.spec.seed = planned.spec.seed.wrapping_add(1);
    }
    Ok(0)
}

/// Records a run that has been fitted to its cluster, as the last one of this process.
pub(super) fn record_fitted(mut planned: PlannedRun, places: &Places) -> Result<Outcome> {
    if planned.lacks_capacity() {
        // Checked now, because the measuring run has neither the faults nor the application.
        requirements::check_all([&planned.spec], places)?;
        let mut launcher = Launcher::new(places)?;
        apply_load(&mut planned, &mut launcher)?;
        return launcher.record(&Batch::single(planned, EndMessage::All));
    }
    launch::record_last(&requirements::check(&planned.spec, places)?, &Batch::single(planned, EndMessage::All), places)
}

/// Converts `--load` to a rate.
fn apply_load(planned: &mut PlannedRun, launcher: &mut Launcher) -> Result<()> {
    if planned.lacks_capacity() {
        planned.spec = at_load(&planned.spec, &measure_capacity(planned, launcher)?)?;
    }
    Ok(())
}

/// Records the run that measures the capacity for `--load`, and returns its folder.
fn measure_capacity(planned: &PlannedRun, launcher: &mut Launcher) -> Result<RunFolder> {
    let measuring = PlannedRun { spec: capacity_run(&planned.spec), reproduces: None, ..planned.clone() };
    let outcome = launcher.record(&Batch::single(measuring, EndMessage::Totals))?;
    let error = Error::new("cannot apply --load, because measuring the cluster's capacity did not complete")
        .hint("see the messages above, or use --rate instead of --load");
    match (outcome.code, outcome.finished.first()) {
        (0, Some(folder)) => Ok(RunFolder::open(folder)?),
        (exit_code::INTERRUPTED, _) => Err(Error::interrupted(error)),
        _ => Err(error),
    }
}
