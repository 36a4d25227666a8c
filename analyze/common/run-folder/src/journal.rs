//! Journals: append-only files that keep the rows of a run through `kill -9` at any moment.
//!
//! A Parquet file is unreadable until its footer is written at the very end. So every row is also written to a journal,
//! with a plain `write()` that the kernel completes whatever happens to the process. A journal can be read up to its
//! last complete row. Operations are many and are fixed-width binary rows ([`operations`]); faults and samples are JSON
//! lines ([`lines`]). A clean finish removes the journals.
//!
//! The operations journal takes five times the space of the table, so it is emptied after each row group, whose position
//! in the table a checkpoint then describes. At 60 M rows that also saves over a quarter of the CPU time.

pub mod lines;
pub mod operations;

use std::fs::{File, OpenOptions};
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use crate::{Error, Result};

/// Opens a file; `None` when there is none.
pub(crate) fn open_if_there(path: &Path) -> Result<Option<File>> {
    match crate::lock::open(path) {
        Ok(file) => Ok(Some(file)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::io(path, "cannot open the recovery journal")(error)),
    }
}

/// An append-only file of complete entries.
#[derive(Debug)]
struct Appender {
    path: PathBuf,
    file: File,
    len_bytes: u64,
}

impl Appender {
    /// Creates the file. It must not exist: an existing journal may be all that is left of a run.
    fn create(path: PathBuf) -> Result<Self> {
        // Windows cannot truncate a file that was opened for appending.
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .open(&path)
            .map_err(Error::io(&path, "cannot create the recovery journal"))?;
        Ok(Self { path, file, len_bytes: 0 })
    }

    /// Appends `entries` with one `write()`, or leaves the file as it was.
    fn append(&mut self, entries: &[u8]) -> Result<()> {
        if let Err(error) = self.file.write_all(entries) {
            // A full disk may take half an entry, and anything after it would be unreadable. An error of truncating is
            // not reported: the reader stops at the incomplete entry.
            let _ = self.truncate(self.len_bytes);
            return Err(Error::io(&self.path, "cannot write to the recovery journal")(error));
        }
        self.len_bytes += entries.len() as u64;
        Ok(())
    }

    /// Empties the file in place, which keeps its lock.
    fn clear(&mut self) -> Result<()> {
        self.truncate(0).map_err(Error::io(&self.path, "cannot truncate the recovery journal"))
    }

    fn truncate(&mut self, len_bytes: u64) -> std::io::Result<()> {
        self.file.set_len(len_bytes)?;
        self.len_bytes = self.file.seek(SeekFrom::Start(len_bytes))?;
        Ok(())
    }
}
