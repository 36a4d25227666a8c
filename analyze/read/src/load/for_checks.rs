//! Reads what `analyze check` needs of a run besides the columns of its tables.

use std::fs::File;
use std::io::{BufRead, BufReader, ErrorKind, Read};
use std::path::{Path, PathBuf};

use run_folder::final_state::FinalKey;
use run_folder::{Operation, Status, operation, reader};

use super::{Run, undamaged};
use crate::{Error, Result, interruption};

/// Operation counts in the files written for older scripts; `None` for a missing file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OlderFiles {
    /// Operations in `latency.log`.
    pub latency: Option<u64>,
    /// Operations in `anomaly.log`.
    pub anomalies: Option<u64>,
    /// Operations in each second of `throughput.csv`.
    pub throughput: Option<Vec<u64>>,
    /// The seconds that it must have. Earlier releases also wrote the rest.
    pub whole_seconds: usize,
}

impl Run {
    /// Calls `take` with each operation, batch after batch.
    pub fn each_operation(&self, mut take: impl FnMut(&Operation)) -> Result<()> {
        let path = self.folder.operations_parquet();
        let read = || -> Result<()> {
            for batch in reader::operations(&self.folder, &[])? {
                interruption::check()?;
                let rows = operation::from_batch(&batch?);
                let rows = rows.map_err(|column| format!("column {column} is damaged"));
                rows.map_err(Error::unreadable(&path))?.iter().for_each(&mut take);
            }
            Ok(())
        };
        undamaged(&path, read)
    }

    /// Returns the memory of a finished step to the system, if the run is long enough for that to pay.
    pub fn release_memory(&self) {
        const ROWS_MIN: u64 = 1_000_000;
        if self.listed.manifest.rows.operations >= ROWS_MIN {
            crate::release_memory();
        }
    }

    /// Whether its recorder was killed, and its tables were recovered.
    pub fn is_recovered(&self) -> bool {
        matches!(self.listed.manifest.status, Status::Failed { recovered: true, .. })
    }

    /// Reads the keys that existed at the end of the run.
    pub fn final_keys(&self) -> Result<Option<Vec<FinalKey>>> {
        undamaged(&self.folder.final_state_parquet(), || Ok(reader::final_state(&self.folder)?))
    }

    /// Counts the rows in the older scripts' files.
    pub fn older_files(&self) -> Result<OlderFiles> {
        let folder = &self.folder;
        let count = |path: PathBuf| -> Result<Option<u64>> {
            let counted = lines(&path)?.map(|mut lines| lines.try_fold(0, |count, line| line.map(|_| count + 1)));
            counted.transpose()
        };
        let path = folder.throughput_csv();
        let is_header =
            |(at, line): &(usize, Result<String>)| *at == 0 && matches!(line, Ok(line) if line == "second,ops");
        let ops = |(at, line): (usize, Result<String>)| {
            let line = line?;
            let ops = line.split_once(',').and_then(|(_, ops)| ops.parse().ok());
            ops.ok_or_else(|| {
                Error::unreadable(&path)(format!("line {} is not in the format second,ops: {line:?}", at + 1))
            })
        };
        let throughput = lines(&path)?;
        Ok(OlderFiles {
            // Without the header.
            latency: count(folder.latency_log())?.map(|lines| lines.saturating_sub(1)),
            throughput: throughput
                .map(|lines| lines.enumerate().filter(|line| !is_header(line)).map(ops).collect())
                .transpose()?,
            whole_seconds: run_folder::older_files::whole_seconds(&self.listed.manifest),
            anomalies: count(folder.anomaly_log())?,
        })
    }
}

/// Returns the lines of a text file; `None` if it does not exist.
fn lines(path: &Path) -> Result<Option<impl Iterator<Item = Result<String>>>> {
    match File::open(path).map(BufReader::new) {
        Ok(mut file) => Ok(Some(std::iter::from_fn(move || read_line(&mut file, path).transpose()))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::unreadable(path)(error)),
    }
}

/// Reads a line without its line end; `None` at the end of the file.
fn read_line(file: &mut impl BufRead, path: &Path) -> Result<Option<String>> {
    const LINE_BYTES_MAX: usize = 4096;
    let line = file.take(LINE_BYTES_MAX as u64).lines().next().transpose().map_err(Error::unreadable(path))?;
    if line.as_ref().is_some_and(|line| line.len() == LINE_BYTES_MAX) {
        return Err(Error::unreadable(path)(format!("a line is too long ({LINE_BYTES_MAX} bytes or more)")));
    }
    Ok(line)
}
