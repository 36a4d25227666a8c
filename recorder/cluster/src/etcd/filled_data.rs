//! Keeps the data of members whose database was filled, so that the other runs of a sweep begin with a copy.

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io;
use std::path::{Path, PathBuf};

use recorder_system::error::{Error, Result};
use recorder_system::etcd_flags::{USERS, is_set};
use run_folder::spec::DatabaseSpec;

use super::Program;

/// Data of all members, each in a folder of its name; absent until a run has filled the database.
#[derive(Debug, Clone)]
pub struct FilledData(PathBuf);

impl FilledData {
    /// Returns the data in `folder` for clusters of these programs with this database. `None` for clusters with users,
    /// which are created anew each time.
    pub fn of(folder: &Path, programs: &[Program], database: DatabaseSpec) -> Option<Self> {
        if programs.iter().any(|program| is_set(program.flags(), USERS)) {
            return None;
        }
        let mut hasher = DefaultHasher::new();
        database.hash(&mut hasher);
        programs.iter().for_each(|program| (&program.version, program.flags()).hash(&mut hasher));
        Some(Self(folder.join(format!("{:x}", hasher.finish()))))
    }

    /// Whether it is there.
    pub fn exists(&self) -> bool {
        self.0.is_dir()
    }

    /// Copies the members' data from `members`, where they must have ended. Blocks, so that nothing removes the folders
    /// meanwhile.
    pub(crate) fn keep(&self, members: &Path, names: &[String]) -> io::Result<()> {
        let unfinished = self.0.with_extension("new");
        // A killed recorder may have left a part.
        let _ = fs::remove_dir_all(&unfinished);
        let kept = copy_each(members, &unfinished, names).and_then(|()| fs::rename(&unfinished, &self.0));
        if kept.is_err() {
            // What cannot be removed now is removed with the sweep.
            let _ = fs::remove_dir_all(&unfinished);
        }
        kept
    }

    /// Copies it to `members`.
    pub(crate) fn restore(&self, members: &Path, names: &[String]) -> Result<()> {
        copy_each(&self.0, members, names).map_err(|error| {
            Error::run(format!("cannot copy the prefilled database: {error}"))
                .hint("use --data-dir to choose another location")
        })
    }
}

fn copy_each(from: &Path, to: &Path, names: &[String]) -> io::Result<()> {
    names.iter().try_for_each(|name| copy(&from.join(name), &to.join(name)))
}

/// Copies a folder, and waits until the copy is on disk: writing it later would slow the run.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    fs::set_permissions(to, fs::metadata(from)?.permissions())?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), &target)?;
            File::open(target)?.sync_all()?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_member_gets_its_own_data_back() {
        let place = tempfile::tempdir().unwrap();
        let [members, others] = ["members", "others"].map(|name| place.path().join(name));
        let names = ["etcd0".to_owned(), "etcd1".to_owned()];
        for name in &names {
            fs::create_dir_all(members.join(name).join("member/wal")).unwrap();
            fs::write(members.join(name).join("member/wal/0.wal"), name).unwrap();
        }
        fs::write(members.join("etcd0.log"), "not data").unwrap();
        let data = FilledData(place.path().join("kept"));
        assert!(data.keep(&place.path().join("nothing"), &names).is_err() && !data.exists());
        assert!(!place.path().join("kept.new").exists(), "no part is left that could be taken for the whole");
        data.keep(&members, &names).unwrap();
        data.restore(&others, &names).unwrap();
        assert!(data.exists() && !others.join("etcd0.log").exists());
        for name in &names {
            assert_eq!(fs::read_to_string(others.join(name).join("member/wal/0.wal")).unwrap(), *name);
        }
    }
}
