//! The runs of a sweep, a search, `tune` or `torture`: their manifest, and the attempts at each.
//!
//! Progress is read from the run folders alone, each of which has its sweep's id and its number. A second record could
//! contradict them after `kill -9`.

use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::unistd::Pid;
use recorder_engine::run::PlannedRun;
use recorder_system::clock;
use recorder_system::error::{Error, Result};
use run_folder::manifest::{Role, Status, SweepPlace};
use run_folder::message::one_line;
use run_folder::sweep::{SweepLock, SweepRun};
use run_folder::{RunFolder, SweepManifest};

use crate::cli::Places;
use crate::launch::progress::SweepProgress;
use crate::launch::{Batch, EndMessage, Launcher, Outcome, Stop};
use crate::ui::{once, terminal};

/// Time limit for the kernel to end all processes of a killed recorder's sandbox.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);
const EXIT_POLL: Duration = Duration::from_millis(50);

/// A series that is being recorded. While it exists, no other process can add runs to it.
pub(crate) struct Series {
    pub(crate) manifest: SweepManifest,
    results: PathBuf,
    launcher: Launcher,
    /// Incomplete run folders that could not be recovered.
    unrecoverable: BTreeSet<String>,
    /// The numbers of the runs that each process is recording.
    recording: HashMap<Pid, Vec<usize>>,
    _lock: SweepLock,
}

/// How an appended run ended.
#[derive(Debug)]
pub(crate) struct RunOutcome {
    /// Why no further run may follow.
    pub(crate) stop: Option<Stop>,
    /// `None` if the run ended before anything was recorded.
    pub(crate) folder: Option<RunFolder>,
    is_finished: bool,
}

impl RunOutcome {
    /// Returns the run's folder if the run has finished.
    pub(crate) fn into_finished(self) -> Option<RunFolder> {
        self.folder.filter(|_| self.is_finished)
    }
}

impl Series {
    /// Starts a series whose runs are appended one by one. The manifest is created under the lock, so that its id is
    /// unique. Fails if another series is running in the results folder.
    pub(crate) fn start(places: &Places, manifest: impl FnOnce() -> SweepManifest) -> Result<Self> {
        let lock = SweepLock::take(&places.dir)?;
        Self::new(places, manifest(), lock)
    }

    /// Opens a series whose runs are planned in advance, and takes over those that an earlier process recorded.
    pub(crate) fn open(places: &Places, manifest: SweepManifest, lock: SweepLock) -> Result<Self> {
        RunFolder::remove_unbegun(&places.dir)?;
        let mut series = Self::new(places, manifest, lock)?;
        series.refresh()?;
        Ok(series)
    }

    fn new(places: &Places, manifest: SweepManifest, lock: SweepLock) -> Result<Self> {
        let launcher = Launcher::new(places)?;
        once::enable().map_err(|error| Error::environment(format!("cannot create a file in memory: {error}")))?;
        Ok(Self {
            manifest,
            results: places.dir.clone(),
            launcher,
            unrecoverable: BTreeSet::new(),
            recording: HashMap::new(),
            _lock: lock,
        })
    }

    pub(crate) fn results(&self) -> &Path {
        &self.results
    }

    /// Returns the number of runs that have not finished.
    pub(crate) fn count_unfinished(&self) -> usize {
        self.manifest.runs.iter().filter(|run| run.finished().is_none()).count()
    }

    /// Starts to record runs that are in the manifest.
    pub(crate) fn launch(&mut self, batch: &Batch) -> Result<Pid> {
        let process = self.launcher.start(batch)?;
        let numbers = batch.runs.iter().filter_map(|(planned, _)| Some(planned.sweep.as_ref()?.number));
        self.recording.insert(process, numbers.collect());
        Ok(process)
    }

    /// Returns the next launched batch that ends; `None` if none does within `timeout`.
    pub(crate) fn wait(&mut self, timeout: Duration) -> Result<Option<(Pid, Outcome)>> {
        let ended = self.launcher.wait(timeout)?;
        if let Some((process, _)) = &ended {
            self.recording.remove(process);
        }
        Ok(ended)
    }

    /// Whether a launched batch has the run with this number.
    pub(crate) fn is_recording(&self, number: usize) -> bool {
        self.recording.values().any(|numbers| numbers.contains(&number))
    }

    /// Adds the attempts of a batch that has ended to the manifest. Returns why no further runs may follow.
    pub(crate) fn finish(&mut self, outcome: &Outcome) -> Result<Option<Stop>> {
        self.manifest.ended_unix_ns = None;
        self.refresh()?;
        Ok(self.launcher.stop_after(outcome))
    }

    /// Adds a run to the manifest, and records it.
    pub(crate) fn append(
        &mut self,
        planned: PlannedRun,
        role: Role,
        repeat: u32,
        progress: SweepProgress,
    ) -> Result<RunOutcome> {
        let index = self.manifest.runs.len();
        let run = SweepRun {
            number: index + 1,
            repeat,
            role,
            extension: None,
            spec: planned.spec.clone(),
            attempts: Vec::new(),
        };
        let planned = PlannedRun { sweep: Some(self.position(&run)), ..planned };
        self.manifest.runs.push(run);
        self.save()?;
        let outcome = self.launcher.record(&Batch::single(planned, EndMessage::Progress(progress)))?;
        let stop = self.finish(&outcome)?;
        let run = &self.manifest.runs[index];
        let folder =
            run.attempts.last().map(|attempt| RunFolder::open(&self.results.join(&attempt.run))).transpose()?;
        Ok(RunOutcome { stop, folder, is_finished: run.finished().is_some() })
    }

    /// Returns what ties a run's folder to this series.
    pub(crate) fn position(&self, run: &SweepRun) -> SweepPlace {
        let SweepRun { number, repeat, role, extension, .. } = *run;
        SweepPlace { sweep: self.manifest.id.clone(), number, repeat, role, part: self.manifest.part, extension }
    }

    /// Marks the series as ended, unless it has been marked before.
    pub(crate) fn end(&mut self) -> Result<()> {
        self.manifest.ended_unix_ns.get_or_insert_with(clock::unix_ns);
        self.save()
    }

    pub(crate) fn save(&self) -> Result<()> {
        Ok(self.manifest.write(&self.results)?)
    }

    /// Reads the run folders, recovers any that a killed recorder left, and saves the manifest.
    fn refresh(&mut self) -> Result<()> {
        self.manifest.find_attempts(&self.results)?;
        let ended = self.manifest.runs.iter().filter(|run| !self.is_recording(run.number));
        let attempts = ended.flat_map(|run| &run.attempts);
        let killed: Vec<_> = attempts
            .filter(|attempt| attempt.status == Status::Running && !self.unrecoverable.contains(&attempt.run))
            .map(|attempt| attempt.run.clone())
            .collect();
        for run in &killed {
            match recover(&self.results.join(run)) {
                Ok(reason) => terminal::line(format_args!("{run}: {}", one_line(&reason))),
                // Only a warning, because the folder must not prevent another attempt.
                Err(error) => {
                    terminal::line(format_args!("warning: cannot recover {run}: {}", error.one_line()));
                    self.unrecoverable.insert(run.clone());
                }
            }
        }
        if !killed.is_empty() {
            self.manifest.find_attempts(&self.results)?;
        }
        self.manifest.set_superseded_aside(&self.results)?;
        self.save()
    }
}

/// Recovers the run folder of a killed recorder, and returns why the run failed.
fn recover(folder: &Path) -> Result<String> {
    let deadline = Instant::now() + EXIT_TIMEOUT;
    loop {
        match RunFolder::open(folder).and_then(|folder| run_folder::recover(&folder)) {
            // The recorder's last processes may still be exiting.
            Err(run_folder::Error::StillRecording { .. }) if Instant::now() < deadline => sleep(EXIT_POLL),
            result => return Ok(result?.reason),
        }
    }
}
