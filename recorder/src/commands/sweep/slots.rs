//! Keeps track of the batches that a sweep is recording, and of the CPUs that they have.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::time::{Duration, Instant};

use itertools::Itertools;
use nix::unistd::Pid;
use recorder_system::cpus::Cpus;
use recorder_system::error::Result;

use super::estimate::Estimator;
use crate::launch::progress::{self, Estimate};
use crate::launch::{Batch, Outcome};
use crate::series::Series;
use crate::ui::terminal;

const REDRAW_INTERVAL: Duration = Duration::from_secs(1);

/// A batch that has been launched.
pub(super) struct Job {
    pub(super) batch: Batch,
    pub(super) start: Instant,
    /// The folders of the attempts that there were before it.
    pub(super) earlier_attempts: BTreeSet<String>,
    process: Pid,
    cpus: Cpus,
}

/// The places for jobs. This process moves to the CPUs of whichever job it starts or concludes, and so disturbs no other.
pub(super) struct Slots {
    all_cpus: Cpus,
    free: Vec<Cpus>,
    jobs: Vec<Job>,
}

impl Slots {
    /// Without `shares`, there is one slot with all CPUs.
    pub(super) fn new(shares: Vec<Cpus>) -> Self {
        if shares.len() > 1 && std::io::stderr().is_terminal() {
            terminal::share_progress();
        }
        let all_cpus = Cpus::allowed();
        let free = if shares.is_empty() { vec![all_cpus.clone()] } else { shares };
        Self { all_cpus, free, jobs: Vec::new() }
    }

    pub(super) fn has_room(&self) -> bool {
        !self.free.is_empty()
    }

    pub(super) fn are_idle(&self) -> bool {
        self.jobs.is_empty()
    }

    /// Launches a batch. There must be room.
    pub(super) fn launch(&mut self, series: &mut Series, batch: Batch) -> Result<()> {
        let cpus = self.free.pop().expect("there is room");
        self.move_to(&cpus)?;
        let attempts = series.manifest.runs.iter().flat_map(|run| &run.attempts);
        let earlier_attempts = attempts.map(|attempt| attempt.run.clone()).collect();
        let start = Instant::now();
        let process = series.launch(&batch)?;
        self.jobs.push(Job { batch, start, earlier_attempts, process, cpus });
        Ok(())
    }

    /// Returns the next job that ends; `None` if it is time to show the progress again.
    pub(super) fn wait(&mut self, series: &mut Series) -> Result<Option<(Job, Outcome)>> {
        let timeout = if terminal::has_shared_progress() { REDRAW_INTERVAL } else { Duration::from_hours(1) };
        let Some((process, outcome)) = series.wait(timeout)? else { return Ok(None) };
        let job = self.jobs.extract_if(.., |job| job.process == process).next().expect("each process has a job");
        self.move_to(&job.cpus)?;
        self.free.push(job.cpus.clone());
        Ok(Some((job, outcome)))
    }

    /// Gives this process all its CPUs back.
    pub(super) fn release(&self) -> Result<()> {
        if Cpus::allowed() == self.all_cpus { Ok(()) } else { self.all_cpus.confine() }
    }

    fn move_to(&self, cpus: &Cpus) -> Result<()> {
        if *cpus == self.all_cpus { Ok(()) } else { cpus.confine() }
    }

    /// Returns the time that the running jobs still need, added up.
    pub(super) fn time_left(&self, estimator: &Estimator) -> Estimate {
        let left_ms = self.jobs.iter().map(|job| {
            let planned = estimator.total(job.batch.runs.iter().map(|(planned, _)| &planned.spec));
            planned.ms.saturating_sub(job.start.elapsed().as_millis() as u64)
        });
        Estimate::from_ms(left_ms.sum())
    }

    /// Shows the running jobs on the terminal, after a text about the whole sweep.
    pub(super) fn show(&self, sweep: &str) {
        let mut jobs = self.jobs.iter().map(|job| format!("{} {} s", job.label(), job.start.elapsed().as_secs()));
        progress::show_line(&format!("{sweep} | {}", jobs.join(" | ")));
    }
}

impl Job {
    fn label(&self) -> &str {
        self.batch.runs[0].0.spec.label.as_str()
    }
}
