//! Reads and writes the manifests of sweeps, which are runs planned together.
//!
//! A sweep's manifest is `sweeps/<STAMP>_<NAME>.json` in the results folder. The file's stem is the sweep's id, which
//! each of its runs has in [`crate::manifest::SweepPlace`]. The runs themselves are ordinary run folders. Which of them
//! are finished is determined from the run folders; the sweep's manifest only repeats it for readers, because two
//! records of one fact differ after the first `kill -9`.

mod attempts;
mod definition;
mod older;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use chrono::{DateTime, Utc};
use serde::{Deserialize, Serialize};

pub use self::definition::{Definition, Options, PlanOrigin};
use crate::lock::LockAttempt;
use crate::manifest::{Role, Status, read_json, replace_json};
use crate::secrets::Secrets;
use crate::{Error, FORMAT_VERSION, Label, Part, Result, RunSpec, folder, lock};

/// Name of the folder in the results folder that holds the sweeps' manifests.
pub(crate) const SWEEPS: &str = "sweeps";
/// Size limit of a sweep's manifest, which has some 2 kB for each of up to 100,000 runs.
const MANIFEST_MIB_MAX: u64 = 512;
/// The first format whose sweeps have a [`Definition`].
const DEFINITION_FORMAT_VERSION: u32 = 15;

/// The content of a sweep's manifest.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SweepManifest {
    /// Version of the format, the same as that of run folders.
    pub format_version: u32,
    /// Version of the recorder that wrote it.
    pub tool_version: String,
    /// Commit that this program was built from; absent if it is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tool_commit: Option<String>,
    /// `<STAMP>_<NAME>`.
    pub id: String,
    /// The name of its plan, or of what it varies.
    pub name: Label,
    /// The plan as it was written, in TOML.
    pub plan: String,
    /// Seed of the order of the runs and of their own seeds.
    pub seed: u64,
    /// How often each run is repeated; with `until` so far.
    pub repeat: u32,
    /// How exactly the effects have to be known before the sweep ends, as in `p99 ±10%`; absent if the number of repeats
    /// was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// What `recorder sweep` was asked for; absent in searches, `tune` and `torture`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub definition: Option<Definition>,
    /// Version of etcd that the runs use.
    pub etcd_version: String,
    /// Whether runs share a cluster instead of having a fresh one each.
    pub reuse_cluster: bool,
    /// How many CPUs each run is confined to, because the sweep began with `--jobs`; absent if runs may use all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpus_per_run: Option<usize>,
    /// Number of parts that are made separately; absent where one recorder makes the whole sweep. All parts have the same
    /// manifest, which is written once and has no attempts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parts: Option<u32>,
    /// The part whose runs these are, while it is made.
    #[serde(skip)]
    pub part: Option<Part>,
    /// The machine that makes it, see [`crate::manifest::Host::id`].
    #[serde(skip)]
    pub host: String,
    /// The result of [`Self::verify_attempts`]: why each of these run folders cannot be read.
    #[serde(skip)]
    pub unreadable: BTreeMap<String, String>,
    /// Wall-clock time of the beginning, in nanoseconds since the Unix epoch.
    pub started_unix_ns: i64,
    /// Wall-clock time of the end of the last run; absent while runs remain.
    pub ended_unix_ns: Option<i64>,
    /// The runs, in the order in which they are made.
    pub runs: Vec<SweepRun>,
    /// The experiments of a built-in plan that the machine could not record. They are not among the runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<LeftOut>,
}

/// Experiments that a sweep left out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftOut {
    /// Their labels.
    pub labels: Vec<Label>,
    /// What they need, and the machine lacked.
    pub reason: String,
}

impl LeftOut {
    /// Says why the sweep with this id lacks `what`.
    pub fn describe(&self, id: &str, what: &str) -> String {
        format!("sweep {id} could not record {what}: {}", crate::message::one_line(&self.reason))
    }
}

/// A run of a sweep.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SweepRun {
    /// Its number, from 1.
    pub number: usize,
    /// Number of the repeat that it belongs to, from 1.
    pub repeat: u32,
    /// Purpose of the run.
    pub role: Role,
    /// See [`crate::manifest::SweepPlace::extension`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub extension: Option<u32>,
    /// The run's definition.
    pub spec: RunSpec,
    /// Attempts at the run. When a sweep is resumed, a run without a finished attempt gets another one.
    pub attempts: Vec<Attempt>,
}

/// One attempt at a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// Name of the run folder.
    pub run: String,
    /// Whether it is finished.
    pub status: Status,
    /// The machine that made it, see [`crate::manifest::Host::id`].
    #[serde(skip)]
    pub host: String,
}

impl SweepRun {
    /// Returns the newest finished run folder, if there is one.
    pub fn finished(&self) -> Option<&str> {
        self.finished_attempts().last().map(|attempt| attempt.run.as_str())
    }

    /// Returns the attempts that the finished one replaces: those that failed, and its machine's disturbed first one.
    fn superseded(&self) -> impl Iterator<Item = &Attempt> {
        let newest = self.finished_attempts().last();
        self.attempts.iter().filter(move |attempt| {
            newest.is_some_and(|newest| match attempt.status {
                Status::Running => false,
                Status::Finished => attempt.run != newest.run && attempt.host == newest.host,
                Status::Failed { .. } => true,
            })
        })
    }

    fn finished_attempts(&self) -> impl Iterator<Item = &Attempt> {
        self.attempts.iter().filter(|attempt| attempt.status == Status::Finished)
    }
}

impl SweepManifest {
    /// Creates a sweep that begins at `now`, with an id that is unique in `results`.
    pub fn new(results: &Path, name: Label, now: DateTime<Utc>) -> Self {
        let mut time = now;
        let id = loop {
            let id = format!("{}_{name}", time.format(folder::STAMP_FORMAT));
            if !path(results, &id).exists() {
                break id;
            }
            time += chrono::TimeDelta::seconds(1);
        };
        Self {
            format_version: FORMAT_VERSION,
            tool_version: crate::version::NUMBER.to_owned(),
            tool_commit: crate::version::commit(),
            id,
            name,
            plan: String::new(),
            seed: 0,
            repeat: 1,
            until: None,
            definition: None,
            etcd_version: String::new(),
            reuse_cluster: false,
            cpus_per_run: None,
            parts: None,
            part: None,
            host: String::new(),
            unreadable: BTreeMap::new(),
            started_unix_ns: now.timestamp_nanos_opt().unwrap_or(0),
            ended_unix_ns: None,
            runs: Vec::new(),
            left_out: None,
        }
    }

    /// Returns the path of the manifest in `results`.
    pub fn path(&self, results: &Path) -> PathBuf {
        path(results, &self.id)
    }

    /// Replaces the manifest atomically; that of a sweep in parts stays as it is.
    pub fn write(&self, results: &Path) -> Result<()> {
        if self.part.is_some() { Ok(()) } else { self.write_to(&self.path(results)) }
    }

    fn write_to(&self, path: &Path) -> Result<()> {
        let mut manifest = self.clone();
        manifest.take_secrets();
        replace_json(path, &manifest)
    }

    /// Writes the manifest of a sweep in parts, unless another part has done so. `part` is the one that writes.
    pub fn write_once(&self, results: &Path, part: Part) -> Result<()> {
        let path = self.path(results);
        // Hidden from those that list the sweeps meanwhile.
        let new = path.with_file_name(format!(".{}-{}-of-{}.json", self.id, part.number, part.of));
        Self { parts: Some(part.of), ..self.clone() }.write_to(&new)?;
        // Unlike a renamed file, a link never replaces one; some file systems have no links.
        let done = match fs::hard_link(&new, &path) {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => fs::rename(&new, &path),
            _ => fs::remove_file(&new),
        };
        done.map_err(Error::io(&path, "cannot write the manifest"))
    }

    /// Leaves only the runs of a part, which the machine `host` makes.
    pub fn keep_to(&mut self, part: Part, host: String) {
        (self.part, self.host) = (Some(part), host);
        // Each machine has a capacity of its own.
        self.runs.retain(|run| run.role == Role::Capacity || part.has(run.repeat));
    }

    /// Returns the folder of the manifests of all sweeps.
    pub fn folder(results: &Path) -> PathBuf {
        results.join(SWEEPS)
    }

    /// Returns the ids of all sweeps in a results folder, in their order; those of sweeps in parts do not tell the time.
    pub fn ids(results: &Path) -> Result<Vec<String>> {
        let dir = results.join(SWEEPS);
        let entries = match fs::read_dir(&dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(Error::io(&dir, "cannot list the sweeps"))?,
        };
        let mut ids = Vec::new();
        for entry in entries {
            let name = entry.map_err(Error::io(&dir, "cannot list the sweeps"))?.file_name();
            let id = name.to_str().and_then(|name| name.strip_suffix(".json"));
            ids.extend(id.filter(|id| folder::split_name(id).is_some()).map(str::to_owned));
        }
        ids.sort();
        Ok(ids)
    }

    /// Reads all sweeps of a results folder, ordered by time.
    pub fn list(results: &Path) -> Result<Vec<Self>> {
        let mut sweeps = Self::ids(results)?.iter().map(|id| Self::read(results, id)).collect::<Result<Vec<_>>>()?;
        // The id of a sweep in parts does not tell its time.
        sweeps.sort_by_key(|sweep| sweep.started_unix_ns);
        Ok(sweeps)
    }

    /// Reads the newest sweep with this name and these changes to its plan, except for sweeps in parts.
    pub fn newest(results: &Path, name: &Label, changes: &Options) -> Result<Option<Self>> {
        for id in Self::ids(results)?.iter().rev() {
            if folder::split_name(id).is_some_and(|(_, found)| found == *name) {
                let sweep = Self::read(results, id)?;
                if sweep.parts.is_none() && sweep.definition.as_ref().is_some_and(|own| own.changes == *changes) {
                    return Ok(Some(sweep));
                }
            }
        }
        Ok(None)
    }

    /// Reads a sweep by its id, without its secrets.
    pub fn read(results: &Path, id: &str) -> Result<Self> {
        Self::read_with_secrets(results, id).map(|(manifest, _)| manifest)
    }

    /// As [`Self::read`], and returns the secrets that the file has.
    pub fn read_with_secrets(results: &Path, id: &str) -> Result<(Self, Secrets)> {
        let path = path(results, id);
        let mut manifest: Self = read_json(&path, MANIFEST_MIB_MAX)?;
        if manifest.format_version < DEFINITION_FORMAT_VERSION {
            manifest.definition = older::read_definition(&manifest, &read_json(&path, MANIFEST_MIB_MAX)?);
        }
        manifest.format_version = FORMAT_VERSION;
        if manifest.id == id {
            let secrets = manifest.take_secrets();
            return Ok((manifest, secrets));
        }
        Err(Error::corrupt_with_hint(
            &path,
            format!("the file name does not match the sweep id {:?}", manifest.id),
            format!("rename the file to {}.json", manifest.id),
        ))
    }
}

fn path(results: &Path, id: &str) -> PathBuf {
    results.join(SWEEPS).join(format!("{id}.json"))
}

/// The lock of a results folder, held by the only sweep in progress there.
#[derive(Debug)]
pub struct SweepLock {
    path: PathBuf,
    _file: File,
}

impl SweepLock {
    /// Locks `results`, and creates the folder of its sweeps if it is missing.
    pub fn take(results: &Path) -> Result<Self> {
        // On NFS, other machines see the lock of a file, but not that of a folder.
        let path = create_sweeps_folder(results)?.join(".lock");
        Self::lock_file(path, Error::SweepUnderWay { path: results.to_path_buf() })
    }

    /// Locks one part of a sweep, as the others may be made in the same folder at the same time.
    pub fn take_part(results: &Path, id: &str, part: Part) -> Result<Self> {
        let path = create_sweeps_folder(results)?.join(format!("{id}.{}-of-{}.lock", part.number, part.of));
        Self::lock_file(path, Error::PartUnderWay { path: results.to_path_buf(), part })
    }

    fn lock_file(path: PathBuf, busy: Error) -> Result<Self> {
        // Unlike `File::create`, this never creates or truncates a file behind a link.
        let file = match File::create_new(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => lock::open(&path),
            created => created,
        };
        let file = file.map_err(Error::io(&path, "cannot create the lock file"))?;
        if lock::try_lock(&file) == LockAttempt::Busy {
            return Err(busy);
        }
        Ok(Self { path, _file: file })
    }
}

impl Drop for SweepLock {
    fn drop(&mut self) {
        // An empty file that remains does no harm.
        let _ = fs::remove_file(&self.path);
    }
}

fn create_sweeps_folder(results: &Path) -> Result<PathBuf> {
    let dir = results.join(SWEEPS);
    fs::create_dir_all(&dir).map_err(Error::io(&dir, "cannot create the sweeps folder"))?;
    Ok(dir)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunFolder;
    use crate::manifest::SweepPlace;
    use crate::synthetic::{Shape, write_run};

    fn sweep(results: &Path) -> SweepManifest {
        SweepManifest::new(results, Label::new("quick").unwrap(), DateTime::from_timestamp(1_800_000_000, 0).unwrap())
    }

    #[test]
    fn sweeps_come_back_in_order_of_time_and_have_different_ids() {
        let results = tempfile::tempdir().unwrap();
        assert_eq!(SweepManifest::list(results.path()).unwrap(), []);
        let _lock = SweepLock::take(results.path()).unwrap();
        let first = sweep(results.path());
        first.write(results.path()).unwrap();
        let second = sweep(results.path());
        second.write(results.path()).unwrap();
        assert_eq!(first.id, "20270115_080000_quick");
        assert_eq!(second.id, "20270115_080001_quick");
        assert_eq!(SweepManifest::list(results.path()).unwrap(), [first, second]);
        assert_eq!(RunFolder::list(results.path()).unwrap(), [], "sweeps are no runs");
    }

    #[test]
    fn a_manifest_under_a_name_that_is_not_its_own_is_refused_and_other_files_are_passed_over() {
        let results = tempfile::tempdir().unwrap();
        let _lock = SweepLock::take(results.path()).unwrap();
        let mut odd = sweep(results.path());
        odd.write(results.path()).unwrap();
        let path = odd.path(results.path());
        odd.id = "../../escaped".to_owned();
        fs::write(&path, serde_json::to_string(&odd).unwrap()).unwrap();
        let name = Label::new("quick").unwrap();
        assert!(matches!(
            SweepManifest::newest(results.path(), &name, &Options::default()),
            Err(Error::Corrupt { .. })
        ));
        fs::rename(&path, path.with_file_name("notes.json")).unwrap();
        assert_eq!(SweepManifest::newest(results.path(), &name, &Options::default()).unwrap(), None);
    }

    /// Writes a finished run that the machine `host` made at `second`.
    fn finish(sweep: &SweepManifest, results: &Path, number: usize, host: &str, second: i64) {
        let SweepRun { repeat, role, .. } = sweep.runs[number - 1];
        let place =
            Some(SweepPlace { sweep: sweep.id.clone(), number, repeat, role, part: sweep.part, extension: None });
        let shape = Shape { place, ..Shape::busy(1, 1) };
        let folder = write_run(results, &shape, DateTime::from_timestamp(second, 0).unwrap()).unwrap();
        let mut manifest = folder.manifest().unwrap();
        manifest.host.id = host.to_owned();
        manifest.spec = sweep.runs[number - 1].spec.clone();
        manifest.write(&folder.manifest_json()).unwrap();
    }

    #[test]
    fn a_part_that_goes_on_on_another_machine_keeps_whole_repeats_only() {
        let results = tempfile::tempdir().unwrap();
        let results = results.path();
        let mut sweep = sweep(results);
        let spec = write_run(results, &Shape::busy(1, 1), DateTime::default()).unwrap().manifest().unwrap().spec;
        let roles = [
            (1, Role::Capacity),
            (1, Role::Baseline),
            (1, Role::Experiment),
            (2, Role::Baseline),
            (2, Role::Experiment),
        ];
        sweep.runs = (1..)
            .zip(roles)
            .map(|(number, (repeat, role))| SweepRun {
                number,
                repeat,
                role,
                extension: None,
                spec: spec.clone(),
                attempts: Vec::new(),
            })
            .collect();
        let remaining = |sweep: &mut SweepManifest, host: &str| -> Vec<usize> {
            sweep.keep_to(Part { number: 1, of: 1 }, host.to_owned());
            sweep.find_attempts(results).unwrap();
            sweep.set_superseded_aside(results).unwrap();
            sweep.runs.iter().filter(|run| run.finished().is_none()).map(|run| run.number).collect()
        };
        assert_eq!(remaining(&mut sweep, "a"), [1, 2, 3, 4, 5]);
        for number in 1..=4 {
            finish(&sweep, results, number, "a", 10 + number as i64);
        }
        assert_eq!(remaining(&mut sweep, "a"), [5]);
        assert_eq!(remaining(&mut sweep, "b"), [1, 4, 5], "the capacity and the repeat that is not whole");
        finish(&sweep, results, 1, "b", 21);
        finish(&sweep, results, 4, "b", 22);
        assert_eq!(remaining(&mut sweep, "b"), [5]);
        assert_eq!(remaining(&mut sweep, "a"), [1, 4, 5], "what b has replaced does not come back");
        finish(&sweep, results, 5, "b", 23);
        for host in ["a", "b", "c"] {
            assert_eq!(remaining(&mut sweep, host), [0; 0], "{host}: each repeat is whole");
        }
    }

    #[test]
    fn second_finished_attempt_replaces_the_first() {
        let dir = tempfile::tempdir().unwrap();
        let results = dir.path();
        let mut sweep = sweep(results);
        let spec = write_run(results, &Shape::busy(1, 1), DateTime::default()).unwrap().manifest().unwrap().spec;
        sweep.runs.push(SweepRun {
            number: 1,
            repeat: 1,
            role: Role::Baseline,
            extension: None,
            spec,
            attempts: Vec::new(),
        });
        finish(&sweep, results, 1, "a", 10);
        finish(&sweep, results, 1, "a", 20);
        sweep.find_attempts(results).unwrap();
        sweep.set_superseded_aside(results).unwrap();
        assert!(sweep.runs[0].finished().unwrap().starts_with("19700101_000020"));
        let superseded = RunFolder::list(&sweep.attempts_folder(results)).unwrap();
        assert!(superseded.len() == 1 && superseded[0].name().starts_with("19700101_000010"), "{superseded:?}");
    }

    #[test]
    fn one_sweep_at_a_time_in_a_results_folder() {
        let results = tempfile::tempdir().unwrap();
        let lock = SweepLock::take(results.path()).unwrap();
        assert!(matches!(SweepLock::take(results.path()), Err(Error::SweepUnderWay { .. })));
        drop(lock);
        SweepLock::take(results.path()).unwrap();
    }
}
