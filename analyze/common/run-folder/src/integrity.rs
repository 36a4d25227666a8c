//! Computes and verifies the checksums of a run's tables, which its manifest stores.
//!
//! Parquet's own checksums would leave out the footer, and the library does not write them.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use crate::{Error, Manifest, Result, RunFolder};

/// Small enough to stay in the CPU's cache between the read and the hash.
const BUFFER_BYTES: usize = 64 << 10;

impl Manifest {
    /// Stores the checksums of the folder's tables, which must be complete.
    pub fn update_checksums(&mut self, folder: &RunFolder) -> Result<()> {
        self.crc32.clear();
        for table in table_names() {
            if let Some(checksum) = checksum(&folder.dir().join(table))? {
                self.crc32.insert(table.to_owned(), checksum);
            }
        }
        Ok(())
    }

    /// Replaces the checksum of a table, if it has one, with the checksum of this content.
    pub(crate) fn replace_checksum(&mut self, path: &Path, content: &[u8]) {
        if let Some(checksum) = path.file_name().and_then(|name| self.crc32.get_mut(name.to_str()?)) {
            *checksum = to_hex(crc32fast::hash(content));
        }
    }

    /// Verifies all tables of the folder.
    pub fn verify_tables(&self, folder: &RunFolder) -> Result<()> {
        table_names().try_for_each(|table| self.verify_table(&folder.dir().join(table)))
    }

    /// Verifies one table. It passes if it has no checksum, and if it is missing, which its reader reports.
    pub fn verify_table(&self, path: &Path) -> Result<()> {
        let Some(expected) = path.file_name().and_then(|name| self.crc32.get(name.to_str()?)) else { return Ok(()) };
        if checksum(path)?.is_none_or(|found| found == *expected) {
            return Ok(());
        }
        Err(Error::corrupt_with_hint(
            path,
            "the file is truncated or damaged (it does not match its checksum)",
            "restore it from a copy, or move the run to the subfolder excluded/ and record it again; if you edited the \
             table, delete \"crc32\" from manifest.json",
        ))
    }
}

fn table_names() -> impl Iterator<Item = &'static str> {
    RunFolder::RECORDED.into_iter().filter(|name| name.ends_with(".parquet"))
}

/// Returns the CRC-32 of a file in hexadecimal, or `None` if there is no such file.
fn checksum(path: &Path) -> Result<Option<String>> {
    match File::open(path).and_then(crc32) {
        Ok(checksum) => Ok(Some(to_hex(checksum))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::io(path, "cannot read the table")(error)),
    }
}

fn to_hex(checksum: u32) -> String {
    format!("{checksum:08x}")
}

fn crc32(file: File) -> io::Result<u32> {
    let mut hasher = crc32fast::Hasher::new();
    let mut reader = BufReader::with_capacity(BUFFER_BYTES, file);
    loop {
        let bytes = match reader.fill_buf() {
            Ok([]) => return Ok(hasher.finalize()),
            Ok(bytes) => bytes,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        hasher.update(bytes);
        let count = bytes.len();
        reader.consume(count);
    }
}
