//! `--part`: machines that know nothing of each other make one sweep together. All derive the same runs, numbers, seeds and
//! id from the plan, and each makes its own repeats.

use std::path::Path;

use recorder_system::error::{Error, Result};
use recorder_system::host_info;
use run_folder::sweep::{Definition, PlanOrigin, SweepLock};
use run_folder::{Label, Part, SweepManifest};
use sha2::{Digest, Sha256};

use crate::plan::file::PlanFile;

/// What all parts have in common without being told.
pub(super) struct Common {
    /// The sweep's seed if no other is given.
    pub(super) seed: u64,
    stamp: String,
}

impl Common {
    /// Derives it from the resolved plan.
    pub(super) fn new(file: &PlanFile, part: Part) -> Self {
        let hash = Sha256::digest(format!("{}\n{}", file.to_toml(), part.of));
        let number = |from: usize| u32::from_le_bytes([hash[from], hash[from + 1], hash[from + 2], hash[from + 3]]);
        Self {
            seed: u64::from(number(0)),
            // Has the form of a time, as all ids begin with one.
            stamp: format!("{:08}_{:06}", number(4) % 100_000_000, number(8) % 1_000_000),
        }
    }

    /// Returns the id of the sweep with this name.
    pub(super) fn id(&self, name: &Label) -> String {
        format!("{}_{name}", self.stamp)
    }
}

/// Returns the sweep whose parts have begun with this command, perhaps with another version, which derives another id.
pub(super) fn find_begun(
    results: &Path,
    definition: &Definition,
    plan: &str,
    part: Part,
) -> Result<Option<SweepManifest>> {
    let mut sweeps = SweepManifest::ids(results)?.into_iter().filter_map(|id| SweepManifest::read(results, &id).ok());
    Ok(sweeps.find(|sweep| {
        let Some(stored) = &sweep.definition else { return false };
        let is_same_plan = match (&stored.origin, &definition.origin) {
            (PlanOrigin::File(one), PlanOrigin::File(other)) => {
                one.file_name() == other.file_name() && sweep.plan == plan
            }
            (one, other) => one == other,
        };
        is_same_plan
            && sweep.parts == Some(part.of)
            && stored.changes == definition.changes
            && ["repeat", "seed"].iter().all(|name| stored.options.get(name) == definition.options.get(name))
    }))
}

/// Refuses more parts than repeats.
pub(super) fn check(repeat: u32, of: u32) -> Result<()> {
    match repeat < of {
        true => Err(Error::usage(format!(
            "cannot split the sweep into {of} parts: each part needs at least one repeat, but the sweep has only \
             {repeat}"
        ))
        .hint(format!("use --repeat {of} or more"))),
        false => Ok(()),
    }
}

/// A sweep of which a part is made.
pub(super) struct Whole {
    sweep: SweepManifest,
    part: Part,
}

impl Whole {
    /// Leaves the runs of a part in `sweep`, to be made by this machine.
    pub(super) fn split(sweep: &mut SweepManifest, part: Part) -> Result<Self> {
        check(sweep.repeat, part.of)?;
        let whole = Self { sweep: sweep.clone(), part };
        sweep.keep_to(part, host_info::facts().id);
        Ok(whole)
    }

    /// Locks the part, and writes the manifest of the sweep if no other part has done so.
    pub(super) fn begin(&self, results: &Path) -> Result<SweepLock> {
        let lock = SweepLock::take_part(results, &self.sweep.id, self.part)?;
        self.sweep.write_once(results, self.part)?;
        Ok(lock)
    }
}
