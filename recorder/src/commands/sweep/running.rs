//! Decides which runs of a sweep are recorded next, and reports at the end what became of them.

use std::collections::BTreeMap;
use std::time::Instant;

use recorder_cluster::hosts;
use recorder_engine::run::PlannedRun;
use recorder_system::cpus::Cpus;
use recorder_system::data_dir::{self, DataDir};
use recorder_system::error::{Error, Result, exit_code};
use recorder_system::interference::SharedMachine;
use recorder_system::{clock, units};
use run_folder::in_words::counted;
use run_folder::manifest::{Role, Status};
use run_folder::message::one_line;
use run_folder::spec::Backend;
use run_folder::sweep::SweepRun;
use run_folder::{Manifest, RunFolder};

use super::disturbed::{self, Reruns};
use super::estimate::Estimator;
use super::slots::{Job, Slots};
use super::until::Until;
use super::{COMMAND, gaps, jobs, summary};
use crate::cli::{Places, SweepCommand};
use crate::launch::progress::{Estimate, SweepProgress};
use crate::launch::{Batch, EndMessage, Stop};
use crate::plan;
use crate::plan::file::PlanFile;
use crate::plan::load::at_load;
use crate::plan::sweep::{is_capacity_of, length_ms};
use crate::series::Series;
use crate::ui::terminal;

/// Several jobs are suggested only for a longer sweep.
const SUGGESTION_MS_MIN: u64 = 120_000;

/// The state of a running sweep.
pub(super) struct RunningSweep<'a> {
    args: &'a SweepCommand,
    places: &'a Places,
    slots: Slots,
    shared_machine: Option<SharedMachine>,
    /// Where filled databases are kept; absent if no run needs one.
    filled_databases: Option<DataDir>,
    series: Series,
    /// Decides after each repeat whether another one follows; absent if the number of repeats was given.
    until: Option<Until>,
    /// Runs that this process has tried, with the reasons of those that left no folder.
    tried: BTreeMap<usize, String>,
    start: Instant,
    start_unix_ns: i64,
    estimator: Estimator,
    reruns: Reruns,
    requires_congestion_control: bool,
}

impl<'a> RunningSweep<'a> {
    pub(super) fn new(
        args: &'a SweepCommand,
        file: &PlanFile,
        series: Series,
        until: Option<Until>,
        shares: Vec<Cpus>,
        shared_machine: Option<SharedMachine>,
    ) -> Result<Self> {
        let places = &args.places;
        let mut reruns = Reruns::new(!args.keep_disturbed, places.data_folder(), args.jobs);
        reruns.inherit(&series.manifest, &places.dir)?;
        Ok(Self {
            args,
            places,
            slots: Slots::new(shares),
            shared_machine,
            filled_databases: None,
            series,
            until,
            tried: BTreeMap::new(),
            start: Instant::now(),
            start_unix_ns: clock::unix_ns(),
            estimator: Estimator::default(),
            requires_congestion_control: file.sets("congestion-control"),
            reruns,
        })
    }

    /// Records every unfinished run and returns the exit code.
    pub(super) fn record(mut self) -> Result<u8> {
        self.announce();
        self.filled_databases = self.create_folder_for_filled_databases()?;
        let mut stop = None;
        loop {
            while stop.is_none()
                && self.slots.has_room()
                && let Some(batch) = self.next_rerun().or_else(|| self.next_batch())
            {
                self.slots.launch(&mut self.series, batch)?;
            }
            if !self.slots.are_idle() {
                stop = self.finish_next_job()?.or(stop);
            } else if stop.is_some() || !self.add_repeat()? {
                self.slots.release()?;
                return self.conclude(stop);
            }
        }
    }

    fn announce(&mut self) {
        let manifest = &self.series.manifest;
        let sharing = manifest
            .cpus_per_run
            .map_or(String::new(), |cpus| format!(", {} at a time, each on {}", self.args.jobs, counted(cpus, "CPU")));
        terminal::line(format_args!(
            "sweep {}: {} of {} to record{sharing}, about {}",
            manifest.id,
            self.pending().len(),
            counted(manifest.runs.len(), "run"),
            self.time_left()
        ));
        if self.time_left().ms >= SUGGESTION_MS_MIN
            && let Some(jobs) = jobs::suggest(manifest, self.args)
        {
            let time = self.time_left().among(jobs, self.series.count_unfinished());
            terminal::line(format_args!("with --jobs {jobs}, it would take about {time}, if the CPUs are fast enough"));
        }
        if let Some(until) = &mut self.until {
            let repeat_ms = self.estimator.repeat_ms(manifest) / self.args.jobs as u64;
            terminal::line(until.outlook(manifest, &self.places.dir, repeat_ms));
        }
        if self.pending().iter().any(|run| matches!(run.spec.cluster.backend, Backend::Sandbox | Backend::Docker)) {
            self.reruns.warn_if_busy();
        }
    }

    /// Creates a folder for filled databases if several runs need them, each on its own cluster.
    fn create_folder_for_filled_databases(&self) -> Result<Option<DataDir>> {
        let manifest = &self.series.manifest;
        let mut filling = self.pending().into_iter().filter(|run| {
            run.spec.cluster.database.is_some()
                && run.spec.cluster.backend == Backend::Sandbox
                && !manifest.reuse_cluster
        });
        if filling.nth(1).is_none() {
            return Ok(None);
        }
        DataDir::create(&self.places.data_folder().join(data_dir::unique_name("filled"))).map(Some)
    }

    /// With `--until`, adds another repeat if it is needed. Returns whether it did.
    fn add_repeat(&mut self) -> Result<bool> {
        let Some(until) = &mut self.until else { return Ok(false) };
        let manifest = &mut self.series.manifest;
        let repeat_ms = self.estimator.repeat_ms(manifest) / self.args.jobs as u64;
        let is_needed = until.goes_on(manifest, &self.places.dir, repeat_ms);
        if is_needed {
            until.add_repeats(manifest);
            self.series.save()?;
        }
        Ok(is_needed)
    }

    fn runs(&self) -> &[SweepRun] {
        &self.series.manifest.runs
    }

    /// Returns the runs that this process has yet to launch.
    fn pending(&self) -> Vec<&SweepRun> {
        let untried =
            self.runs().iter().filter(|run| run.finished().is_none() && !self.tried.contains_key(&run.number));
        untried.filter(|run| !self.series.is_recording(run.number)).collect()
    }

    /// Returns the runs that this process has tried in vain.
    fn failed(&self) -> impl Iterator<Item = &SweepRun> {
        self.runs().iter().filter(|run| run.finished().is_none() && self.tried.contains_key(&run.number))
    }

    fn time_left(&self) -> Estimate {
        let pending = self.estimator.total(self.pending().into_iter().map(|run| &run.spec));
        pending.plus(self.slots.time_left(&self.estimator)).among(self.args.jobs, self.series.count_unfinished())
    }

    /// Returns the next run, or all runs that can use the same cluster if clusters are shared. Skips runs whose
    /// capacity could not be measured.
    fn next_batch(&mut self) -> Option<Batch> {
        let failed = self.failed().count();
        let expected = self.until.as_ref().map_or(&[][..], Until::expected);
        let total = self.runs().len() + expected.len();
        let pending: Vec<SweepRun> = self.pending().into_iter().cloned().collect();
        let specs = pending.iter().map(|run| &run.spec).chain(expected.iter().map(|run| &run.spec));
        // Element i becomes the time from the start of run i to the end of the sweep.
        let mut left = self.estimator.each(specs);
        left.push(Estimate::default());
        for index in (1..left.len()).rev() {
            left[index - 1] = left[index - 1].plus(left[index]);
        }
        let mut runs = Vec::new();
        let mut first = None;
        for (run, left) in pending.iter().zip(left.windows(2)) {
            if first.is_some_and(|first| !self.can_share_cluster(first, run)) {
                break;
            }
            match self.plan(run) {
                Ok(planned) => {
                    let index = self.runs().iter().position(|other| other.number == run.number).unwrap_or(0);
                    let own_ms = left[0].ms - left[1].ms;
                    let with_run = left[0]
                        .plus(self.slots.time_left(&self.estimator))
                        .among(self.args.jobs, self.series.count_unfinished());
                    let after = Estimate { ms: with_run.ms.saturating_sub(own_ms), ..left[1] };
                    let progress = SweepProgress { number: index + 1, total, failed, left: with_run, after };
                    runs.push((planned, EndMessage::Progress(progress)));
                    first.get_or_insert(run);
                }
                Err(error) => {
                    self.tried.insert(run.number, error.one_line());
                }
            }
        }
        first.map(|_| Batch { runs, shared_machine: self.shared_machine })
    }

    fn can_share_cluster(&self, one: &SweepRun, other: &SweepRun) -> bool {
        self.series.manifest.reuse_cluster
            && (one.role == Role::Capacity) == (other.role == Role::Capacity)
            && one.spec.workload.client_at == other.spec.workload.client_at
            && one.spec.cluster == other.spec.cluster
    }

    /// Returns a second attempt at a disturbed run. Experiments wait for the end, by when the disturbance may be over. A
    /// measurement of capacity cannot, because the rates of the following runs depend on it. No other job runs
    /// meanwhile, since that may have been the disturbance.
    fn next_rerun(&mut self) -> Option<Batch> {
        if !self.slots.are_idle() {
            return None;
        }
        let pending = self.pending();
        let has_only_capacity = self
            .runs()
            .iter()
            .all(|run| if run.role == Role::Capacity { !pending.contains(&run) } else { run.attempts.is_empty() });
        let candidates = self
            .runs()
            .iter()
            .filter(|run| if run.role == Role::Capacity { has_only_capacity } else { pending.is_empty() })
            .map(|run| run.number)
            .collect();
        let left = self.time_left();
        let number = self.reruns.next(&candidates, left.ms)?;
        let (index, run) = self.runs().iter().enumerate().find(|(_, run)| run.number == number)?;
        terminal::line(format_args!("recording {} again, because it was disturbed", run.spec.label));
        let progress = SweepProgress {
            number: index + 1,
            total: self.runs().len(),
            failed: self.failed().count(),
            left: left.plus(self.estimator.total([&run.spec].into_iter())),
            after: left,
        };
        Some(Batch::single(self.plan(run).ok()?, EndMessage::Progress(progress)))
    }

    /// Returns the run as it is launched, with its load converted to a rate.
    fn plan(&self, run: &SweepRun) -> Result<PlannedRun> {
        let mut planned = PlannedRun {
            sweep: Some(self.series.position(run)),
            filled_databases: self.filled_databases.as_ref().map(|data| data.path().to_owned()),
            requires_congestion_control: self.requires_congestion_control,
            ..plan::planned_run(COMMAND, run.spec.clone(), self.places)
        };
        if planned.lacks_capacity() {
            let capacity = self
                .runs()
                .iter()
                .find(|other| other.role == Role::Capacity && is_capacity_of(&other.spec, &run.spec))
                .and_then(SweepRun::finished)
                .ok_or_else(|| Error::run("cannot apply --load because the capacity measurement did not finish"))?;
            planned.spec = at_load(&planned.spec, &RunFolder::open(&self.places.dir.join(capacity))?)?;
        }
        Ok(planned)
    }

    /// Waits for a job to end, and returns why no further runs may follow.
    fn finish_next_job(&mut self) -> Result<Option<Stop>> {
        loop {
            if terminal::has_shared_progress() {
                let total = self.runs().len();
                let finished = total - self.series.count_unfinished();
                self.slots.show(&format!("{finished} of {total} finished, {} left", self.time_left()));
            }
            if let Some((job, outcome)) = self.slots.wait(&mut self.series)? {
                let stop = self.series.finish(&outcome)?;
                self.mark_as_tried(&job);
                return Ok(stop);
            }
        }
    }

    /// Marks the runs of a job as tried, up to the one that ended it.
    fn mark_as_tried(&mut self, Job { batch, start, earlier_attempts: earlier, .. }: &Job) {
        let elapsed = start.elapsed();
        let planned_ms: u64 = batch.runs.iter().map(|(planned, _)| length_ms(&planned.spec).max(1)).sum();
        for (planned, _) in &batch.runs {
            let number = planned.sweep.as_ref().map(|position| position.number);
            let Some(run) = self.series.manifest.runs.iter().find(|run| Some(run.number) == number) else { continue };
            let Some(attempt) = run.attempts.iter().rfind(|attempt| !earlier.contains(&attempt.run)) else {
                self.tried.insert(run.number, "nothing was recorded; see the error above".to_owned());
                return;
            };
            self.tried.insert(run.number, String::new());
            let share = length_ms(&planned.spec).max(1) as f64 / planned_ms as f64;
            if let Some(manifest) = self.read_manifest(&attempt.run) {
                self.reruns.add(run.number, &manifest, elapsed.mul_f64(share).as_millis() as u64);
            }
            if attempt.status != Status::Finished {
                return;
            }
        }
        // Only now, because the time of a failed run says nothing about the others.
        let specs: Vec<_> = batch.runs.iter().map(|(planned, _)| &planned.spec).collect();
        self.estimator.add(&specs, elapsed.as_millis() as u64);
    }

    fn read_manifest(&self, run: &str) -> Option<Manifest> {
        RunFolder::open(&self.places.dir.join(run)).ok()?.manifest().ok()
    }

    /// Prints the result of the sweep and returns the exit code. `stop` is the reason if not all runs were tried.
    fn conclude(mut self, stop: Option<Stop>) -> Result<u8> {
        if stop.is_none() {
            self.series.end()?;
        }
        let results = &self.places.dir;
        let manifest = &self.series.manifest;
        let total = manifest.runs.len();
        let left = self.series.count_unfinished();
        let elapsed = units::in_words(self.start.elapsed().as_secs());
        let runs = counted(total, "run");
        let gaps = gaps::describe(manifest, results, self.start_unix_ns).map(|gaps| format!("; {gaps}"));
        terminal::line(format_args!("{} of {runs} finished in {elapsed}{}", total - left, gaps.unwrap_or_default()));
        // The clients' host does not know the results folder of the machine that started it.
        let resume = if hosts::is_client_host() { None } else { manifest.command_to_resume(results) };
        if stop.is_none() {
            let finished: Vec<_> = manifest.runs.iter().filter_map(|run| self.read_manifest(run.finished()?)).collect();
            let can_repeat = !disturbed::find_disturbed(manifest, results)?.is_empty();
            let command = if can_repeat { resume.as_deref() } else { None };
            summary::print(
                manifest,
                results,
                &self.reruns.report(&finished, &manifest.attempts_folder(results), command),
            );
        }
        // The error that stopped the sweep is right above.
        let failed = if stop == Some(Stop::Environment) { Vec::new() } else { self.failed().collect() };
        for run in failed {
            let (reason, folder) = match run.attempts.last() {
                Some(attempt) => (attempt.status.to_string(), attempt.run.as_str()),
                None => (self.tried[&run.number].clone(), "no run folder"),
            };
            terminal::line(format_args!("  {}: {} ({folder})", run.spec.label, one_line(&reason)));
        }
        let purpose = match stop {
            Some(Stop::Interrupted) => {
                terminal::line(format_args!("interrupted with {left} of {runs} remaining"));
                Some("continue with")
            }
            Some(Stop::Environment) => {
                terminal::line(format_args!("stopped with {left} of {runs} remaining"));
                Some("fix the error above, then continue with")
            }
            None => (left > 0).then_some("retry the failed runs with"),
        };
        if let Some((purpose, command)) = purpose.zip(resume) {
            terminal::line(format_args!("hint: {purpose} `{command}`"));
        }
        let code = match stop {
            Some(stop) => stop.code(),
            None if left > 0 => exit_code::RUN_FAILED,
            None => self.until.as_ref().map_or(0, Until::code),
        };
        terminal::fail_if_unprinted(Ok(code), terminal::result_path(&manifest.path(results)))
    }
}
