//! What a sweep shows before it records anything: the dry run, and the question before a very long sweep.

use std::io::{self, IsTerminal};

use recorder_system::error::{Error, Result};
use run_folder::in_words::counted;
use run_folder::{RunSpec, SweepManifest};
use terminal_text::Width;

use super::estimate::Estimator;
use super::until::Until;
use super::{disturbed, plan_table};
use crate::cli::SweepCommand;
use crate::ui::terminal;

/// Sweeps that take longer need a confirmation.
const CONFIRM_ABOVE_S: u64 = 12 * 3600;

fn unfinished(sweep: &SweepManifest) -> impl Iterator<Item = &RunSpec> {
    sweep.runs.iter().filter(|run| run.finished().is_none()).map(|run| &run.spec)
}

pub(super) fn print_dry_run(sweep: &SweepManifest, until: Option<&mut Until>, args: &SweepCommand) -> Result<()> {
    let results = &args.places.dir;
    let estimator = Estimator::default();
    let time = estimator.total(unfinished(sweep)).among(args.jobs, unfinished(sweep).count());
    terminal::data(plan_table::table(sweep, time, Width::for_stdout()))?;
    let disturbed = if args.keep_disturbed { 0 } else { disturbed::find_disturbed(sweep, results)?.len() };
    if disturbed > 0 {
        terminal::data(format_args!(
            "{} to record again, if the machine is idle",
            counted(disturbed, "disturbed run")
        ))?;
    }
    terminal::data_lines(
        until.map(|until| until.outlook(sweep, results, estimator.repeat_ms(sweep) / args.jobs as u64)),
    )
}

/// Fails if the sweep is very long and the user does not confirm it.
pub(super) fn confirm_if_long(sweep: &SweepManifest, until: Option<&Until>, jobs: usize) -> Result<()> {
    let later = until.map_or(&[][..], Until::later);
    let specs: Vec<_> = unfinished(sweep).chain(later.iter().map(|run| &run.spec)).collect();
    let time = Estimator::default().total(specs.iter().copied()).among(jobs, specs.len());
    if time.ms / 1000 <= CONFIRM_ABOVE_S {
        return Ok(());
    }
    let at_most = if later.is_empty() { "" } else { "up to " };
    let length = format!("this sweep has {at_most}{}, which will take about {time}", counted(specs.len(), "run"));
    if !(io::stdin().is_terminal() && io::stderr().is_terminal()) {
        return Err(Error::usage(length)
            .hint("use --yes to confirm, --dry-run to list the runs, or a lower --duration or --repeat"));
    }
    terminal::line(format_args!("{length}. Start? [y/N]"));
    let mut answer = String::new();
    if io::stdin().read_line(&mut answer).is_ok() && matches!(answer.trim(), "y" | "Y" | "yes") {
        return Ok(());
    }
    Err(Error::usage("sweep cancelled"))
}
