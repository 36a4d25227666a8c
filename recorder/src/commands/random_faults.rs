//! `recorder torture`: random faults in random windows, generated from a seed.
//!
//! Each timeline is an ordinary recorded run with a command line of its own ([`command_line`]), and all of them form a
//! sweep. [`random_timeline`] generates the timelines, [`constraints`] decides which faults may be active together so
//! that each can be verified, [`available_mechanisms`] tests what works on this machine, and [`outcome`] judges each
//! run and its cluster.

mod command_line;
mod constraints;
mod outcome;
pub(crate) mod random_timeline;
mod report;

use recorder_engine::run::PlannedRun;
use recorder_faults::faults::Mechanism;
use recorder_system::error::{OptionError, Result, exit_code};
use recorder_system::units;
use run_folder::manifest::Role;
use run_folder::shell::quoted;
use run_folder::{Label, SweepManifest};
use terminal_text::Width;

use crate::cli::{ClusterKind, Places, TortureCommand};
use crate::commands::sweep::BETWEEN_RUNS_MS;
use crate::launch::Stop;
use crate::launch::progress::{Estimate, SweepProgress};
use crate::plan::drawn_seed;
use crate::resolve::{self, Purpose, Request, machine, requirements};
use crate::series::Series;
use crate::ui::terminal;
use outcome::Outcome;
use random_timeline::Timeline;

/// Shorter runs have no time for faults and for the cluster's recovery.
const LENGTH_MIN_MS: u64 = 10_000;
const LENGTH_MAX_MS: u64 = 600_000;

/// Returns the mechanisms that work in a sandbox. The relay is one only where no timeline can have a fault on packets.
fn available_mechanisms() -> Result<Vec<Mechanism>> {
    let mut available = Vec::new();
    for mechanism in [Mechanism::Netem, Mechanism::Queue, Mechanism::Signals, Mechanism::Cgroup, Mechanism::Seccomp] {
        if machine::supports(mechanism)? {
            available.push(mechanism);
        }
    }
    if !machine::supports_packets()? {
        available.push(Mechanism::Relay);
    }
    Ok(available)
}

/// Records the generated timelines, or prints them, and returns the exit code. Must be called while the process has a
/// single thread.
///
/// # Errors
/// Errors before the first run, and those that prevent further runs.
pub(crate) fn record(typed: &TortureCommand) -> Result<u8> {
    check_options(typed)?;
    let places = Places { cluster: ClusterKind::Sandbox, ..typed.places.clone() };
    let seed = typed.seed.unwrap_or_else(drawn_seed);
    let available = available_mechanisms()?;
    let timelines = random_timeline::timelines(seed, typed.timelines, typed.length.0, &available);
    let name = Label::new(format!("torture{seed}"))?;
    let mut planned =
        timelines.iter().map(|timeline| command_line::plan(timeline, &places)).collect::<Result<Vec<_>>>()?;
    resolve::cluster(&Request::new(&places, Purpose::Record), &[])?.fit(planned.iter_mut().map(|run| &mut run.spec))?;
    let commands: Vec<_> = timelines.iter().map(|timeline| command_line::command_line(timeline, &places)).collect();
    if typed.dry_run {
        terminal::data(report::plan(&timelines, &commands))?;
        return Ok(0);
    }
    let etcd_version = requirements::check_all(planned.iter().map(|planned| &planned.spec), &places)?;
    requirements::create_folders(&places)?;
    let series = Series::start(&places, || SweepManifest {
        // The command lines as comments, since there is no plan file.
        plan: commands.iter().map(|command| format!("# {command}\n")).collect(),
        seed,
        etcd_version,
        ..SweepManifest::new(&places.dir, name, chrono::Utc::now())
    })?;
    RunningTimelines { series, timelines: &timelines, commands: &commands, outcomes: Vec::new() }.execute(planned)
}

fn check_options(args: &TortureCommand) -> Result<(), OptionError> {
    if !(LENGTH_MIN_MS..=LENGTH_MAX_MS).contains(&args.length.0) {
        let cause = format!(
            "must be between {} s and {} s, including time for the cluster to recover",
            LENGTH_MIN_MS / 1000,
            LENGTH_MAX_MS / 1000
        );
        return Err(OptionError::invalid("--length", cause).value(args.length));
    }
    Ok(())
}

/// The state of a running series of timelines.
struct RunningTimelines<'a> {
    series: Series,
    timelines: &'a [Timeline],
    /// The command line that repeats each of them.
    commands: &'a [String],
    outcomes: Vec<Outcome>,
}

impl RunningTimelines<'_> {
    /// Makes and judges all runs, and returns the exit code.
    fn execute(mut self, planned: Vec<PlannedRun>) -> Result<u8> {
        let total = planned.len();
        let run_ms = planned.first().map_or(0, |first| crate::plan::sweep::length_ms(&first.spec)) + BETWEEN_RUNS_MS;
        terminal::line(format_args!(
            "torture {}: {total} timelines (runs with random faults), about {}",
            self.series.manifest.id,
            units::in_words(total as u64 * run_ms / 1000)
        ));
        let mut ended_early = None;
        for (at, run) in planned.into_iter().enumerate() {
            let sweep_progress = SweepProgress {
                number: at + 1,
                total,
                failed: self.outcomes.iter().filter(|outcome| !outcome.is_well()).count(),
                left: Estimate::from_ms((total - at) as u64 * run_ms),
                after: Estimate::from_ms((total - at - 1) as u64 * run_ms),
            };
            match self.make(run, sweep_progress) {
                Ok(None) => {}
                Ok(Some(ended)) => {
                    ended_early = Some(ended.code());
                    break;
                }
                Err(error) => {
                    terminal::error(&error);
                    ended_early = Some(error.code());
                    break;
                }
            }
        }
        self.conclude(ended_early)
    }

    /// Makes and judges one run. Returns the reason if no further runs are possible.
    fn make(&mut self, planned: PlannedRun, sweep_progress: SweepProgress) -> Result<Option<Stop>> {
        let label = planned.spec.label.clone();
        let data = planned.data_folder.clone();
        let run = self.series.append(planned, Role::Experiment, 1, sweep_progress)?;
        if run.stop.is_some() {
            return Ok(run.stop);
        }
        let outcome = match run.folder {
            Some(folder) => {
                outcome::judge(&folder, &data).unwrap_or_else(|error| Outcome::of_problem(error.one_line()))
            }
            None => Outcome::of_problem("nothing was recorded; see the error above".to_owned()),
        };
        for problem in &outcome.problems {
            terminal::line(format_args!("{} {label} failed: {problem}", sweep_progress.numbered()));
        }
        self.outcomes.push(outcome);
        Ok(None)
    }

    /// Prints the outcomes and returns the exit code.
    fn conclude(mut self, ended_early: Option<u8>) -> Result<u8> {
        self.series.end()?;
        let mut printed = Ok(());
        if !self.outcomes.is_empty() {
            printed = terminal::data(
                report::table(self.timelines, &self.outcomes, self.commands, Width::for_stdout()).trim_end(),
            );
            terminal::line(format_args!(
                "next: analyze check --dir {} --sweep latest",
                quoted(&self.series.results().to_string_lossy())
            ));
        }
        let (made, total) = (self.outcomes.len(), self.timelines.len());
        if let Some(code) = ended_early {
            let why = if code == exit_code::INTERRUPTED { "interrupted" } else { "stopped" };
            terminal::line(format_args!("{why} after {made} of {total} timelines"));
            return terminal::fail_if_unprinted(Ok(code), printed);
        }
        let is_well = self.outcomes.iter().all(Outcome::is_well);
        terminal::fail_if_unprinted(Ok(if is_well { 0 } else { exit_code::RUN_FAILED }), printed)
    }
}
