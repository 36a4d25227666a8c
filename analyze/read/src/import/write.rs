//! Writes an older recording as a run folder.

use std::collections::BTreeMap;
use std::path::Path;

use run_folder::{FaultsWriter, Manifest, OperationsWriter, RunFolder, SamplesWriter, Status, older_files};

use super::Options;
use super::run::{self, Older};
use super::source::Source;
use crate::Result;

/// The result of importing one recording.
#[derive(Debug)]
pub enum Imported {
    /// A run folder was written.
    Made {
        /// The new folder.
        folder: RunFolder,
        /// Its manifest.
        manifest: Box<Manifest>,
    },
    /// The same files were imported before.
    Known {
        /// The run that they became.
        run: String,
    },
}

/// Imported runs of a results folder, by the checksums of their source files.
#[derive(Debug, Default)]
pub struct Known(BTreeMap<String, String>);

impl Known {
    /// Reads the runs of a results folder, which may not exist yet.
    pub fn of(results: &Path) -> Result<Self> {
        if !results.exists() {
            return Ok(Self::default());
        }
        let imported = |folder: RunFolder| Some((folder.manifest().ok()?.imported?.sha256, folder.name()));
        let entries = results.read_dir().map_err(run_folder::Error::io(results, "cannot read the results folder"))?;
        let runs = entries.flatten().flat_map(|entry| RunFolder::open(&entry.path()));
        Ok(Self(runs.filter_map(imported).collect()))
    }
}

/// Creates a run folder in `results` from the older files in `source`, unless `known` has them. After an error no run
/// folder is left.
pub fn import(source: &Source, results: &Path, options: &Options, known: &mut Known) -> Result<Imported> {
    let sha256 = source.sha256()?;
    if let Some(run) = known.0.get(&sha256) {
        return Ok(Imported::Known { run: run.clone() });
    }
    let older = run::read(source, &sha256, options)?;
    let folder = RunFolder::create(results, &older.manifest.spec.label, older.time)?;
    match write(&folder, older) {
        Ok(manifest) => {
            known.0.insert(sha256, folder.name());
            Ok(Imported::Made { folder, manifest: Box::new(manifest) })
        }
        Err(error) => {
            // The first error is reported; failing to remove the partial folder is not.
            let _ = run_folder::folder::remove_all(folder.dir());
            Err(error)
        }
    }
}

fn write(folder: &RunFolder, older: Older) -> Result<Manifest> {
    const BATCH_ROWS: usize = 4096;
    let Older { mut manifest, operations, faults, .. } = older;
    let status = std::mem::replace(&mut manifest.status, Status::Running);
    manifest.write(&folder.manifest_json())?;
    let mut writer = OperationsWriter::create(folder)?;
    let lock = writer.lock()?;
    let mut operations = operations.in_order().peekable();
    while operations.peek().is_some() {
        writer.push(&operations.by_ref().take(BATCH_ROWS).collect::<Vec<_>>())?;
    }
    manifest.rows.operations = writer.finish()?;
    let mut writer = FaultsWriter::create(folder)?;
    for fault in &faults {
        writer.push(fault)?;
    }
    manifest.rows.faults = writer.finish()?;
    manifest.rows.samples = SamplesWriter::create(folder)?.finish()?;
    manifest.update_checksums(folder)?;
    manifest.status = status;
    older_files::write(folder, &manifest)?;
    manifest.write(&folder.manifest_json())?;
    folder.remove_journals()?;
    drop(lock);
    Ok(manifest)
}
