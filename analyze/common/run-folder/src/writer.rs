//! Writes the rows of a run while it is recorded.
//!
//! Each row goes to a journal with a plain `write()` and, encoded once, straight into the final Parquet file. There is
//! no queue and nothing is asynchronous: the recorder calls the writers from one thread.
//!
//! Call order in a run: [`OperationsWriter::create`] right after the folder is created (it takes the lock that marks a
//! live recorder), rows, `finish` of all writers, [`crate::Manifest::update_checksums`],
//! [`crate::older_files::write`], the manifest, and last [`RunFolder::remove_journals`].

use std::collections::BTreeMap;

use crate::journal::lines::LinesJournal;
use crate::journal::operations::OperationsJournal;
use crate::lock::RunLock;
use crate::table::{ROW_GROUP_ROWS, TableWriter};
use crate::{AppRow, FaultEvent, Operation, Result, RunFolder, Sample};

/// Writes `operations.journal`, `operations.checkpoint` and `operations.parquet`.
pub struct OperationsWriter {
    folder: RunFolder,
    journal: OperationsJournal,
    table: TableWriter<Operation>,
}

impl OperationsWriter {
    /// Creates and locks the journal, and creates the table.
    pub fn create(folder: &RunFolder) -> Result<Self> {
        Self::create_in_groups(folder, ROW_GROUP_ROWS)
    }

    /// As [`OperationsWriter::create`], with row groups of `group_rows`, which tests make small.
    pub(crate) fn create_in_groups(folder: &RunFolder, group_rows: usize) -> Result<Self> {
        let journal = OperationsJournal::create(folder)?;
        let table = TableWriter::create_in_groups(folder.operations_parquet(), group_rows)?;
        Ok(Self { folder: folder.clone(), journal, table })
    }

    /// Adds operations in the order in which they ended. One call costs one `write()`, so pass many at once. After an
    /// error the run has lost rows and must be marked as failed; those in the journal can be recovered.
    pub fn push(&mut self, mut operations: &[Operation]) -> Result<()> {
        // Split at the ends of row groups, so that a journal that is emptied has no rows to keep.
        while !operations.is_empty() {
            let (now, later) = operations.split_at(operations.len().min(self.table.group_room()));
            self.journal.append(now)?;
            self.table.push(now)?;
            self.check_in()?;
            operations = later;
        }
        Ok(())
    }

    /// At the end of a row group: writes the checkpoint, and only then empties the journal.
    fn check_in(&mut self) -> Result<()> {
        match self.table.checkpoint()? {
            // After an error, the journal may have rows that are missing in the table, and must be kept.
            Some(checkpoint) if checkpoint.rows == self.journal.end() => {
                checkpoint.write(&self.folder)?;
                self.journal.restart()
            }
            _ => Ok(()),
        }
    }

    /// Number of operations so far.
    pub fn rows(&self) -> u64 {
        self.table.rows()
    }

    /// Returns a share of the run's lock. Take it before [`OperationsWriter::finish`], and keep it until the manifest
    /// has the run's final status.
    pub fn lock(&self) -> Result<RunLock> {
        self.journal.lock()
    }

    /// Completes the table and returns its number of rows. The journal stays, see [`RunFolder::remove_journals`].
    pub fn finish(self) -> Result<u64> {
        // The journal, and with it the lock, must live until the footer is written.
        let Self { journal, table, .. } = self;
        let rows = table.finish();
        drop(journal);
        rows
    }
}

/// Writes `faults.journal` and `faults.parquet`.
pub struct FaultsWriter {
    journal: LinesJournal,
    table: TableWriter<FaultEvent>,
    events: BTreeMap<i64, FaultEvent>,
}

impl FaultsWriter {
    /// Creates the journal and the table.
    pub fn create(folder: &RunFolder) -> Result<Self> {
        let journal = LinesJournal::create(folder.faults_journal())?;
        let table = TableWriter::create(folder.faults_parquet())?;
        Ok(Self { journal, table, events: BTreeMap::new() })
    }

    /// Adds a fault, or replaces its row. Call it again whenever a value of the row changes.
    pub fn push(&mut self, event: &FaultEvent) -> Result<()> {
        self.journal.append(std::slice::from_ref(event))?;
        self.events.insert(event.fault_id, event.clone());
        Ok(())
    }

    /// Completes the table, ordered by `fault_id`, and returns its number of rows.
    pub fn finish(mut self) -> Result<u64> {
        self.table.push(&self.events.into_values().collect::<Vec<_>>())?;
        self.table.finish()
    }
}

/// Writes `samples.journal` and `samples.parquet`.
pub struct SamplesWriter {
    journal: LinesJournal,
    table: TableWriter<Sample>,
}

impl SamplesWriter {
    /// Creates the journal and the table.
    pub fn create(folder: &RunFolder) -> Result<Self> {
        let journal = LinesJournal::create(folder.samples_journal())?;
        Ok(Self { journal, table: TableWriter::create(folder.samples_parquet())? })
    }

    /// Adds samples. One call costs one `write()`.
    pub fn push(&mut self, samples: &[Sample]) -> Result<()> {
        self.journal.append(samples)?;
        self.table.push(samples)
    }

    /// Completes the table and returns its number of rows.
    pub fn finish(self) -> Result<u64> {
        self.table.finish()
    }
}

/// Writes `app.journal` and `app.parquet`.
pub struct AppWriter {
    journal: LinesJournal,
    table: TableWriter<AppRow>,
}

impl AppWriter {
    /// Creates the journal and the table.
    pub fn create(folder: &RunFolder) -> Result<Self> {
        let journal = LinesJournal::create(folder.app_journal())?;
        Ok(Self { journal, table: TableWriter::create(folder.app_parquet())? })
    }

    /// Adds rows. One call costs one `write()`.
    pub fn push(&mut self, rows: &[AppRow]) -> Result<()> {
        self.journal.append(rows)?;
        self.table.push(rows)
    }

    /// Completes the table and returns its number of rows.
    pub fn finish(self) -> Result<u64> {
        self.table.finish()
    }
}
