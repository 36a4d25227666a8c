//! `faults.journal` and `samples.journal`: one JSON object per line.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Appender, open_if_there};
use crate::{Error, Result};

/// A journal of JSON lines, opened for writing.
#[derive(Debug)]
pub struct LinesJournal(Appender);

impl LinesJournal {
    /// Creates the journal of a new run.
    pub fn create(path: PathBuf) -> Result<Self> {
        Appender::create(path).map(Self)
    }

    /// Appends rows with one `write()`: all of them or, on an error, none.
    pub fn append(&mut self, rows: &[impl Serialize]) -> Result<()> {
        let mut lines = Vec::new();
        for row in rows {
            serde_json::to_writer(&mut lines, row)
                .map_err(|error| Error::io(&self.0.path, "cannot write a row to the recovery journal")(error.into()))?;
            lines.push(b'\n');
        }
        self.0.append(&lines)
    }
}

/// Calls `take` with each row up to the journal's end or its first incomplete line, and returns the number of bytes from
/// there on; `None` without a journal.
pub fn read<Row: DeserializeOwned>(path: &Path, mut take: impl FnMut(Row) -> Result<()>) -> Result<Option<u64>> {
    let Some(file) = open_if_there(path)? else { return Ok(None) };
    let failed = |error| Error::io(path, "cannot read the recovery journal")(error);
    let mut unread_bytes = file.metadata().map_err(failed)?.len();
    let (mut file, mut line) = (BufReader::new(file), Vec::new());
    loop {
        line.clear();
        file.read_until(b'\n', &mut line).map_err(failed)?;
        let row = line.strip_suffix(b"\n").and_then(|line| serde_json::from_slice(line).ok());
        let Some(row) = row else { return Ok(Some(unread_bytes)) };
        take(row)?;
        unread_bytes = unread_bytes.saturating_sub(line.len() as u64);
    }
}
