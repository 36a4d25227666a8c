//! Finds the folders that hold attempts at a sweep's runs. As in the analyzer, a run is identified by its manifest, so its
//! folder may have been renamed or copied.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use super::{Attempt, SWEEPS, SweepManifest, SweepRun};
use crate::folder::{MANIFEST, subfolders};
use crate::manifest::{Role, Status, SweepPlace};
use crate::{Error, Manifest, Result, RunFolder, RunSpec, reader};

impl SweepManifest {
    /// Returns the folder for superseded attempts.
    pub fn attempts_folder(&self, results: &Path) -> PathBuf {
        results.join(SWEEPS).join(format!("{}.attempts", self.id))
    }

    /// Returns the superseded attempts that have been set aside.
    pub fn superseded_attempts(&self, results: &Path) -> Result<Vec<RunFolder>> {
        RunFolder::list(&self.attempts_folder(results))
    }

    /// Moves superseded attempts to another folder, so that programs that do not read manifests skip them.
    pub fn set_superseded_aside(&self, results: &Path) -> Result<()> {
        let aside = self.attempts_folder(results);
        for attempt in self.runs.iter().flat_map(SweepRun::superseded) {
            let from = results.join(&attempt.run);
            if from.is_dir() {
                fs::create_dir_all(&aside).map_err(Error::io(&aside, "cannot create the folder"))?;
                fs::rename(&from, aside.join(&attempt.run))
                    .map_err(Error::io(&from, "cannot move the folder of this run's previous attempt"))?;
            }
        }
        Ok(())
    }

    /// As [`Self::find_attempts`], but also reads all rows. From then on, an unreadable attempt counts as failed.
    pub fn verify_attempts(&mut self, results: &Path) -> Result<()> {
        // Without its manifest, only the name in the sweep's file tells which run a folder held.
        let attempts = self.runs.iter().flat_map(|run| &run.attempts);
        let mut names: BTreeSet<String> = attempts.map(|attempt| attempt.run.clone()).collect();
        for (folder, manifest) in read_manifests(results)? {
            if self.position(&manifest).is_some() {
                names.insert(folder.dir_name());
            }
        }
        for dir in subfolders(results).map_err(Error::io(results, "cannot read the results folder"))? {
            let name = dir.file_name().unwrap_or_default().to_string_lossy();
            if names.contains(&*name)
                && let Err(error) = verify(&dir)
            {
                let cause = error.to_string().lines().next().unwrap_or_default().to_owned();
                self.unreadable.insert(name.into_owned(), cause);
            }
        }
        self.find_attempts(results)
    }

    /// Returns the index of the run that a recording is an attempt at. Its number is not enough, because earlier
    /// versions gave the number of a dropped run to the next one that was added.
    fn position(&self, manifest: &Manifest) -> Option<usize> {
        let place = self.place(manifest)?;
        self.runs.iter().position(|run| {
            (run.number, run.repeat, run.role, run.extension)
                == (place.number, place.repeat, place.role, place.extension)
                && settings(&run.spec) == settings(&manifest.spec)
        })
    }

    fn place<'a>(&self, manifest: &'a Manifest) -> Option<&'a SweepPlace> {
        manifest.sweep.as_ref().filter(|place| place.sweep == self.id && place.part == self.part)
    }

    /// Returns the runs that have a folder, but were dropped from the plan later.
    pub fn find_dropped(&self, results: &Path) -> Result<Vec<SweepRun>> {
        let mut dropped = BTreeMap::new();
        for (_, manifest) in [read_manifests(results)?, self.read_superseded(results)?].concat() {
            let Some(&SweepPlace { number, repeat, role, extension, .. }) = self.place(&manifest) else { continue };
            let spec = RunSpec { seed: manifest.spec.seed, ..manifest.spec.as_planned() };
            dropped.insert(number, SweepRun { number, repeat, role, extension, spec, attempts: Vec::new() });
        }
        for run in &self.runs {
            dropped.remove(&run.number);
        }
        Ok(dropped.into_values().collect())
    }

    /// Returns the numbers of the runs whose finished first attempt has been replaced.
    pub fn find_repeated(&self, results: &Path) -> Result<BTreeSet<usize>> {
        let superseded = self.read_superseded(results)?.into_iter().map(|(_, manifest)| manifest);
        let finished = superseded.filter(|manifest| manifest.status == Status::Finished);
        Ok(finished.filter_map(|manifest| Some(self.runs[self.position(&manifest)?].number)).collect())
    }

    fn read_superseded(&self, results: &Path) -> Result<Vec<(RunFolder, Manifest)>> {
        let aside = self.attempts_folder(results);
        if aside.is_dir() { read_manifests(&aside) } else { Ok(Vec::new()) }
    }

    /// Finds the attempts at each run among the run folders in `results`, ordered by time.
    pub fn find_attempts(&mut self, results: &Path) -> Result<()> {
        for run in &mut self.runs {
            run.attempts.retain(|attempt| self.unreadable.contains_key(&attempt.run));
        }
        let mut recordings = self.read_superseded(results)?;
        // Finished, and yet replaced: by a run on another machine, or because it was disturbed or damaged.
        recordings.retain(|(_, manifest)| manifest.status != Status::Finished);
        recordings.extend(read_manifests(results)?);
        recordings.sort_by_cached_key(|(folder, _)| (folder.name(), folder.name() != folder.dir_name()));
        let mut originals = HashSet::new();
        for (folder, manifest) in recordings {
            let Some(index) = self.position(&manifest) else { continue };
            let name = folder.dir_name();
            let is_usable = manifest.status == Status::Finished && !self.unreadable.contains_key(&name);
            let is_copy = is_usable && !originals.insert((index, manifest.clock.origin_unix_ns));
            let attempts = &mut self.runs[index].attempts;
            if !is_copy && attempts.iter().all(|attempt| attempt.run != name) {
                attempts.push(Attempt { run: name, status: manifest.status, host: manifest.host.id });
            }
        }
        for attempt in self.runs.iter_mut().flat_map(|run| &mut run.attempts) {
            if let Some(cause) = self.unreadable.get(&attempt.run) {
                attempt.status = failed(cause);
            }
        }
        if self.part.is_some() {
            self.fail_partial_repeats_of_others();
        }
        Ok(())
    }

    /// Machines differ, so a single one makes a repeat. What another has finished of one counts as failed unless it has
    /// finished all of it; so does the capacity that it measured, as long as any run remains.
    fn fail_partial_repeats_of_others(&mut self) {
        let attempts = self.runs.iter().flat_map(|run| &run.attempts);
        let hosts: BTreeSet<String> = attempts.map(|attempt| attempt.host.clone()).collect();
        let mut partial = BTreeSet::new();
        for run in self.runs.iter().filter(|run| run.role != Role::Capacity) {
            let unfinished = hosts.iter().filter(|host| run.finished_attempts().all(|attempt| attempt.host != **host));
            partial.extend(unfinished.map(|host| (run.repeat, host.clone())));
        }
        let mut any_remains = false;
        // Backwards, because the runs that measure the capacity come first.
        for run in self.runs.iter_mut().rev() {
            for attempt in run.attempts.iter_mut().filter(|attempt| attempt.host != self.host) {
                let is_replaced = match run.role {
                    Role::Capacity => any_remains,
                    _ => partial.contains(&(run.repeat, attempt.host.clone())),
                };
                if is_replaced && attempt.status == Status::Finished {
                    attempt.status = failed("its repeat is made again on another machine");
                }
            }
            any_remains |= run.finished().is_none();
        }
    }
}

/// Returns what must be equal in a planned run and its recording. An application counts by its name, because earlier
/// versions recorded its passwords.
fn settings(spec: &RunSpec) -> (RunSpec, Option<String>) {
    let mut planned = spec.as_planned();
    let app = planned.workload.app.take().map(|app| app.name);
    (planned, app)
}

/// Reads the manifests in the subfolders of `dir`, and skips those that have none.
fn read_manifests(dir: &Path) -> Result<Vec<(RunFolder, Manifest)>> {
    let folders = subfolders(dir).map_err(Error::io(dir, "cannot read the results folder"))?;
    let runs = folders.iter().filter_map(|folder| {
        let manifest = Manifest::read(&folder.join(MANIFEST)).ok()?;
        Some((RunFolder::from_manifest(folder, &manifest), manifest))
    });
    Ok(runs.collect())
}

/// Decodes a finished run. Other runs pass, because they are recorded again anyway.
fn verify(dir: &Path) -> Result<()> {
    let manifest = Manifest::read(&dir.join(MANIFEST))?;
    if manifest.status != Status::Finished {
        return Ok(());
    }
    reader::verify(&RunFolder::from_manifest(dir, &manifest), &manifest)
}

fn failed(reason: &str) -> Status {
    Status::Failed { reason: reason.to_owned(), recovered: false }
}
