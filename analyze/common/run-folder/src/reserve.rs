//! Reserves disk space, so that a run that fills the disk can still write its manifest.

use std::fs::{self, File};
use std::io::{self, Write};

use crate::{Error, Result, RunFolder, checkpoint};

/// Size of the reserve: many times that of a manifest.
pub const RESERVE_BYTES: usize = 256 * 1024;

impl RunFolder {
    /// Allocates [`RESERVE_BYTES`] of disk space.
    pub fn reserve_space(&self) -> Result<()> {
        let path = self.reserve();
        let action = "cannot reserve disk space";
        let mut file = File::create(&path).map_err(Error::io(&path, action))?;
        // Zeros could be stored as a hole or compressed, and would then reserve nothing.
        let mut state = 0x9E37_79B9_7F4A_7C15_u64;
        let noise: Vec<u8> = std::iter::repeat_with(|| {
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            state.to_le_bytes()
        })
        .take(RESERVE_BYTES / 8)
        .flatten()
        .collect();
        // File systems with delayed allocation look for the space only when data is flushed.
        file.write_all(&noise).and_then(|()| file.sync_all()).map_err(Error::io(&path, action))
    }

    /// Frees the reserved space, if there is any.
    pub fn release_reserve(&self) -> Result<()> {
        remove_if_there(&self.reserve())
    }

    /// Removes the journals and the checkpoint, which only unfinished runs need. Call it after the manifest has the
    /// run's final status.
    pub fn remove_journals(&self) -> Result<()> {
        // The operations journal goes last: its presence marks a run that a recovery has to complete.
        for file in [
            self.app_journal(),
            self.samples_journal(),
            self.faults_journal(),
            checkpoint::unfinished(self),
            self.operations_checkpoint(),
            self.operations_journal(),
        ] {
            remove_if_there(&file)?;
        }
        Ok(())
    }
}

/// Removes a file if it exists.
pub(crate) fn remove_if_there(path: &std::path::Path) -> Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(Error::io(path, "cannot remove")(error)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Label;

    #[test]
    fn the_reserve_is_on_the_disk_and_goes_away() {
        let results = tempfile::tempdir().unwrap();
        let folder = RunFolder::create(results.path(), &Label::new("a").unwrap(), Default::default()).unwrap();
        folder.release_reserve().unwrap();
        folder.reserve_space().unwrap();
        let metadata = fs::metadata(folder.reserve()).unwrap();
        assert_eq!(metadata.len(), RESERVE_BYTES as u64);
        #[cfg(unix)]
        assert!(std::os::unix::fs::MetadataExt::blocks(&metadata) * 512 >= RESERVE_BYTES as u64);
        folder.release_reserve().unwrap();
        assert!(!folder.reserve().exists());
    }
}
