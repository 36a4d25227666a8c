//! `recorder run`, `slow-leader` and `slow-follower`: record one run.

use recorder_engine::run::PlannedRun;
use recorder_system::error::{Error, Result, exit_code};
use run_folder::RunFolder;

use crate::cli::{Places, SharedOptions};
use crate::launch::{self, Batch, EndMessage, Launcher, Outcome};
use crate::plan::load::at_load;
use crate::plan::sweep::capacity_run;
use crate::resolve::{self, Purpose, Request, requirements};

/// Chooses a cluster, records the run on it, and returns the exit code.
pub(crate) fn record(mut planned: PlannedRun, options: &SharedOptions) -> Result<u8> {
    let request = Request { sets_nodes: options.nodes.is_some(), ..Request::new(&options.places, Purpose::Record) };
    resolve::cluster(&request, &[&planned.spec])?.fit([&mut planned.spec])?;
    Ok(record_fitted(planned, &options.places)?.code)
}

/// Records a run that has been fitted to its cluster, as the last one of this process.
pub(super) fn record_fitted(mut planned: PlannedRun, places: &Places) -> Result<Outcome> {
    if planned.lacks_capacity() {
        planned.spec = at_load(&planned.spec, &measure_capacity(&planned, places)?)?;
    }
    launch::record_last(&requirements::check(&planned.spec, places)?, &Batch::single(planned, EndMessage::All), places)
}

/// Records the run that measures the capacity for `--load`, and returns its folder.
fn measure_capacity(planned: &PlannedRun, places: &Places) -> Result<RunFolder> {
    // Checked now, because the measuring run has neither the faults nor the application.
    requirements::check_all([&planned.spec], places)?;
    let measuring = PlannedRun { spec: capacity_run(&planned.spec), reproduces: None, ..planned.clone() };
    let outcome = Launcher::new(places)?.record(&Batch::single(measuring, EndMessage::Totals))?;
    let error = Error::new("cannot apply --load, because measuring the cluster's capacity did not complete")
        .hint("see the messages above, or use --rate instead of --load");
    match (outcome.code, outcome.finished.first()) {
        (0, Some(folder)) => Ok(RunFolder::open(folder)?),
        (exit_code::INTERRUPTED, _) => Err(Error::interrupted(error)),
        _ => Err(error),
    }
}
