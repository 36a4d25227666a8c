//! Lists the recordings in a results folder. A run is identified by its manifest, so renaming or copying its folder
//! changes no number. Whatever else looks like a run is listed with the reason why it is not read.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use findings::design::Factors;
use run_folder::folder::{MANIFEST, subfolders};
use run_folder::{DEFAULT_RESULTS_DIR, Manifest, RunFolder, Status, SweepManifest};

use super::{each, parent_dir, parts};
use crate::import::Source;
use crate::study_file::{Decisions, RunKeys, StudyFile};
use crate::{Error, Result};

/// The subfolder for runs that the user does not want in any result.
pub const EXCLUDED: &str = "excluded";

/// The contents of a results folder.
#[derive(Debug, Clone, Default)]
pub struct Catalog {
    /// The results folder.
    pub dir: PathBuf,
    /// The results folders that were read together with it.
    pub other_dirs: Vec<PathBuf>,
    /// Each recording once, in order of time.
    pub entries: Vec<Entry>,
    /// Folders that were not taken as runs.
    pub skipped: Vec<SkippedFolder>,
    /// Whether it lists only one run, which the user named.
    pub is_single_run: bool,
    /// One for each results folder.
    studies: Vec<StudyFile>,
}

/// A run in any state.
#[derive(Debug, Clone)]
pub struct Entry {
    /// Its folder and name.
    pub folder: RunFolder,
    /// `None` if it cannot be read.
    pub manifest: Option<Arc<Manifest>>,
    /// Its results folder or bundle as the user named it, if several were selected.
    pub source: Option<String>,
    /// Whether another recording of its part of a sweep counts instead.
    pub(super) is_superseded: bool,
}

/// A folder that looks like a run, but is not read.
#[derive(Debug, Clone)]
pub struct SkippedFolder {
    pub(super) dir: PathBuf,
    /// `None` if neither a manifest nor the folder's name identifies the run.
    pub(super) entry: Option<Entry>,
    pub(super) reason: SkipReason,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SkipReason {
    /// It has the same recording as the run with this name.
    CopyOf(String),
    /// The author excluded it for this reason, in `study.toml` or by moving it to the subfolder [`EXCLUDED`].
    Excluded(String),
    /// It is in another subfolder, which may be an archive.
    InSubfolder,
    /// A different recording has the same time and label.
    NameTaken,
    /// It has the files of the older scripts, which were not imported into this results folder.
    NotImported(PathBuf),
    NoManifest,
}

impl SkippedFolder {
    /// Identifies its run. A folder that tells nothing about that is known by its own name.
    pub(super) fn keys(&self) -> RunKeys {
        self.entry.as_ref().map(Entry::keys).unwrap_or_else(|| {
            let name = self.dir.file_name().unwrap_or_default().to_string_lossy().replace(char::is_control, "?");
            RunKeys { run: Some(name.clone()), label: name, sweep: None, number: None }
        })
    }

    pub(super) fn is_excluded(&self) -> bool {
        matches!(self.reason, SkipReason::Excluded(_))
    }
}

impl Entry {
    /// Reads the manifest in a folder; `None` if neither that nor the folder's name identifies a run.
    pub fn read(dir: &Path) -> Option<Self> {
        let manifest = Manifest::read(&dir.join(MANIFEST)).ok().map(Arc::new);
        let folder = match &manifest {
            Some(manifest) => RunFolder::from_manifest(dir, manifest),
            None => RunFolder::from_name(dir)?,
        };
        Some(Self { folder, manifest, source: None, is_superseded: false })
    }

    /// Returns the manifest, or why it cannot be read.
    pub(super) fn try_manifest(&self) -> run_folder::Result<Manifest> {
        self.manifest.as_deref().cloned().map_or_else(|| self.folder.manifest(), Ok)
    }

    /// Returns the label in the folder's name.
    pub fn label(&self) -> &str {
        self.folder.label().as_str()
    }

    /// Returns the labels by which patterns select it: the recorded one, and any that its folder was renamed to.
    pub fn labels(&self) -> Vec<String> {
        let by_name = RunFolder::from_name(self.folder.dir());
        [&self.folder].into_iter().chain(&by_name).map(|folder| folder.label().to_string()).collect()
    }

    /// Returns the factors, with mechanisms as they were requested.
    pub(super) fn factors(&self) -> Option<Factors> {
        self.manifest.as_deref().map(|manifest| Factors::new(manifest, &[]))
    }

    /// Returns the id of its sweep.
    pub fn sweep(&self) -> Option<&str> {
        Some(&self.manifest.as_ref()?.sweep.as_ref()?.sweep)
    }

    pub(super) fn keys(&self) -> RunKeys {
        let place = self.manifest.as_ref().and_then(|manifest| manifest.sweep.as_ref());
        RunKeys {
            run: Some(self.folder.name()),
            label: self.label().to_owned(),
            sweep: place.map(|place| place.sweep.clone()),
            number: place.map(|place| place.number),
        }
    }

    pub(super) fn is_renamed(&self) -> bool {
        !self.folder.dir().ends_with(self.folder.name())
    }

    fn is_complete(&self) -> bool {
        let tables = [self.folder.operations_parquet(), self.folder.samples_parquet(), self.folder.faults_parquet()];
        self.manifest.as_ref().is_some_and(|run| run.status != Status::Running)
            && tables.iter().all(|table| table.exists())
    }

    /// A copy that was made during the recording has an earlier manifest.
    fn is_copy_of(&self, original: &Self) -> bool {
        self.manifest.as_ref().zip(original.manifest.as_ref()).is_some_and(|(copy, manifest)| {
            if copy.status == Status::Running {
                copy.spec == manifest.spec && self.folder.stamp() == original.folder.stamp()
            } else {
                copy.clock == manifest.clock && copy == manifest
            }
        })
    }
}

impl Catalog {
    /// Stands for a results folder that does not exist.
    pub fn empty(dir: &Path) -> Self {
        Self { dir: dir.to_owned(), ..Self::default() }
    }

    /// Lists a results folder, or the single run that `dir` is.
    pub fn read(dir: &Path) -> Result<Self> {
        if is_run_folder(dir) {
            let run = RunFolder::open(dir)?;
            let entries = Vec::from_iter(Entry::read(run.dir()));
            let dir = run.dir().parent().unwrap_or(dir).to_owned();
            let studies = vec![StudyFile::read(&dir)?];
            return Ok(Self { dir, entries, is_single_run: true, studies, ..Self::default() });
        }
        Self::read_all(&[dir.to_owned()])
    }

    /// Lists one or more results folders as if they were one.
    pub(super) fn read_all(dirs: &[PathBuf]) -> Result<Self> {
        let mut candidates = dirs.iter().map(|dir| Self::find_candidates(dir)).collect::<Result<Vec<_>>>()?.concat();
        // One folder may be inside another.
        candidates.sort_unstable();
        candidates.dedup();
        let candidates = each(&candidates, |path| Ok((path.clone(), Entry::read(path))));
        let mut catalog = Self::from_candidates(dirs, candidates.into_iter().collect::<Result<_>>()?);
        catalog.studies = dirs.iter().map(|dir| StudyFile::read(dir)).collect::<Result<_>>()?;
        catalog.check_studies()?;
        catalog.apply_exclusions();
        parts::mark_superseded(&mut catalog.entries);
        Ok(catalog)
    }

    fn check_studies(&self) -> Result<()> {
        if !self.studies.iter().any(StudyFile::has_keys) {
            return Ok(());
        }
        let mut runs = self.list_keys();
        // An unreadable plan is reported where runs are counted.
        let plans = self.plans()?.into_iter().filter_map(|(id, dir)| SweepManifest::read(dir, &id).ok());
        for plan in plans {
            runs.extend(RunKeys::list_labels(&plan).into_iter().chain(RunKeys::list_attempts(&plan)));
        }
        self.studies.iter().try_for_each(|study| study.check_keys(&runs))
    }

    /// Skips the runs that the file of their results folder excludes.
    fn apply_exclusions(&mut self) {
        for StudyFile { dir, decisions, .. } in &self.studies {
            let is_excluded = |entry: &mut Entry| {
                entry.folder.dir().parent() == Some(dir) && decisions.find_exclusion(&entry.keys()).is_some()
            };
            self.skipped.extend(self.entries.extract_if(.., is_excluded).map(|entry| SkippedFolder {
                dir: entry.folder.dir().to_owned(),
                entry: Some(entry),
                reason: SkipReason::Excluded(String::new()),
            }));
            for folder in self.skipped.iter_mut().filter(|folder| folder.dir.starts_with(dir)) {
                if let Some(reason) = decisions.find_exclusion(&folder.keys()) {
                    folder.reason = SkipReason::Excluded(reason.to_owned());
                }
            }
        }
    }

    /// Returns the decisions about each results folder.
    pub(super) fn decisions(&self) -> impl Iterator<Item = &Decisions> {
        self.studies.iter().map(|study| &study.decisions)
    }

    /// Identifies every run that has a folder, or that a bundle was made without.
    pub(super) fn list_keys(&self) -> Vec<RunKeys> {
        let folders = self.entries.iter().map(Entry::keys).chain(self.skipped.iter().map(SkippedFolder::keys));
        folders.chain(self.list_omitted()).collect()
    }

    pub(super) fn list_omitted(&self) -> impl Iterator<Item = RunKeys> {
        self.decisions().flat_map(|decisions| decisions.omitted.clone())
    }

    pub(super) fn list_excluded(&self) -> impl Iterator<Item = RunKeys> {
        self.skipped.iter().filter(|folder| folder.is_excluded()).map(SkippedFolder::keys)
    }

    /// Returns the error for selecting a name, label or sweep whose runs are excluded.
    pub fn refuse_excluded(&self, key: &str) -> Option<Error> {
        let by_folder = self.skipped.iter().find_map(|folder| match &folder.reason {
            SkipReason::Excluded(reason) if folder.keys().has_key(key) => Some(reason),
            _ => None,
        });
        let reason = by_folder.or(self.decisions().find_map(|decisions| decisions.exclude.get(key)))?;
        Some(Error::nothing(format!(
            "{key} is excluded: {reason}\nhint: to look at an excluded run, pass the path of its folder"
        )))
    }

    /// Forgets the folders that are not read, unless the author excluded them.
    pub fn forget_skipped(&mut self) {
        self.skipped.retain(SkippedFolder::is_excluded);
    }

    fn find_candidates(dir: &Path) -> Result<Vec<PathBuf>> {
        let mut candidates = subfolders(dir).map_err(run_folder::Error::io(dir, "cannot read the results folder"))?;
        let nested = Vec::from_iter(
            candidates.iter().filter(|path| !path.ends_with("sweeps")).flat_map(|path| subfolders(path)),
        );
        candidates.extend(nested.into_iter().flatten());
        // An unpacked bundle has its runs one level further down.
        let bundled = Vec::from_iter(
            candidates
                .iter()
                .filter(|path| path.ends_with(DEFAULT_RESULTS_DIR) && path.parent() != Some(dir))
                .flat_map(|path| subfolders(path)),
        );
        candidates.extend(bundled.into_iter().flatten());
        candidates.retain(|path| looks_like_run(path));
        Ok(candidates)
    }

    fn from_candidates(dirs: &[PathBuf], mut candidates: Vec<(PathBuf, Option<Entry>)>) -> Self {
        // Complete originals come before their copies, and imported runs before their sources.
        candidates.sort_by_cached_key(|(path, entry)| {
            let flaws = entry
                .as_ref()
                .map_or([true; 3], |entry| [entry.manifest.is_none(), !entry.is_complete(), entry.is_renamed()]);
            (is_nested(path, dirs), flaws, path.clone())
        });
        let mut by_name: BTreeMap<String, Entry> = BTreeMap::new();
        // Copies share a seed, so only these runs need to be compared.
        let mut by_seed: HashMap<Option<u64>, Vec<Entry>> = HashMap::new();
        let mut skipped = Vec::new();
        for (path, entry) in candidates {
            let manifest = entry.as_ref().and_then(|entry| entry.manifest.as_ref());
            let same_seed = by_seed.entry(manifest.map(|manifest| manifest.spec.seed)).or_default();
            let original = entry.as_ref().and_then(|entry| same_seed.iter().find(|other| entry.is_copy_of(other)));
            let is_from_scripts = manifest.is_none() && has_only_older_files(&path);
            if is_from_scripts && is_imported(&path, by_name.values()) {
                continue;
            }
            let reason = match (&entry, original) {
                _ if is_from_scripts => SkipReason::NotImported(dirs[0].clone()),
                (_, Some(original)) => SkipReason::CopyOf(original.folder.name()),
                _ if is_nested(&path, dirs) && parent_dir(&path).ends_with(EXCLUDED) => {
                    SkipReason::Excluded(format!("in the subfolder {EXCLUDED}/"))
                }
                _ if is_nested(&path, dirs) => SkipReason::InSubfolder,
                (None, _) => SkipReason::NoManifest,
                (Some(entry), _) if by_name.contains_key(&entry.folder.name()) => SkipReason::NameTaken,
                (Some(entry), _) => {
                    same_seed.push(entry.clone());
                    by_name.insert(entry.folder.name(), entry.clone());
                    continue;
                }
            };
            skipped.push(SkippedFolder { dir: path, entry, reason });
        }
        let entries = by_name.into_values().collect();
        Self { dir: dirs[0].clone(), other_dirs: dirs[1..].to_vec(), entries, skipped, ..Self::default() }
    }

    /// Returns the id of each sweep that has a plan, with the first results folder that has it.
    pub fn plans(&self) -> Result<BTreeMap<String, &Path>> {
        let mut plans = BTreeMap::new();
        for dir in self.other_dirs.iter().rev().chain([&self.dir]) {
            plans.extend(SweepManifest::ids(dir)?.into_iter().map(|id| (id, dir.as_path())));
        }
        Ok(plans)
    }

    /// Returns the run with this name.
    pub fn get(&self, name: &str) -> Option<&RunFolder> {
        self.entries.iter().map(|entry| &entry.folder).find(|folder| folder.name() == name)
    }
}

fn is_nested(path: &Path, dirs: &[PathBuf]) -> bool {
    dirs.iter().all(|dir| path.parent() != Some(dir))
}

/// Whether a folder holds a run with a manifest.
pub fn is_run_folder(dir: &Path) -> bool {
    dir.join(MANIFEST).exists() && looks_like_run(dir)
}

/// A manifest alone is no sign of a run, because other programs use its file name too.
fn looks_like_run(dir: &Path) -> bool {
    const SIGNS: [&str; 5] = ["faults.parquet", "operations.journal", "latency.log", "latency.csv", "latencies_ms.log"];
    RunFolder::from_name(dir).is_some() || SIGNS.iter().any(|file| dir.join(file).exists())
}

fn has_only_older_files(dir: &Path) -> bool {
    RunFolder::RECORDED.iter().all(|file| !dir.join(file).exists())
        && Source::of(dir).is_ok_and(|sources| !sources.is_empty())
}

fn is_imported<'a>(dir: &Path, entries: impl Iterator<Item = &'a Entry>) -> bool {
    let checksums =
        Vec::from_iter(entries.filter_map(|entry| Some(&entry.manifest.as_ref()?.imported.as_ref()?.sha256)));
    !checksums.is_empty()
        && Source::of(dir).is_ok_and(|sources| {
            sources.iter().all(|source| source.sha256().is_ok_and(|sum| checksums.contains(&&sum)))
        })
}
