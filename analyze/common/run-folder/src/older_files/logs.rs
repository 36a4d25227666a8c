//! Writes `latency.log`, `anomaly.log` and `throughput.csv` in one pass over the rows.

use std::fmt::Arguments;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::PathBuf;

use super::quantiles::Quantiles;
use super::{NS_PER_MS, NS_PER_S, Request, each_request, whole_millis, whole_seconds};
use crate::phases::counts_for_throughput;
use crate::{Error, Manifest, Result, RunFolder};

/// Longest accepted run. A later time means a damaged file, and would produce an endless file of zeros.
const SECONDS_MAX: i64 = 366 * 24 * 3600;

/// Totals of the first pass.
#[derive(Debug, Default)]
pub(super) struct Seconds {
    /// Acknowledged operations that ended in each second after time 0.
    pub(super) ops: Vec<u64>,
    /// Acknowledgements that count for the throughput of the whole run.
    pub(super) responses: u64,
    /// Latest end of an acknowledged operation.
    pub(super) last_end_ns: i64,
    /// Operations that were not acknowledged.
    pub(super) failed: u64,
}

impl Seconds {
    fn slot(&mut self, second: i64) -> Option<&mut u64> {
        let second = usize::try_from(second).ok().filter(|_| second <= SECONDS_MAX)?;
        if self.ops.len() <= second {
            self.ops.resize(second + 1, 0);
        }
        self.ops.get_mut(second)
    }
}

/// Writes the three files, and adds each response time to `quantiles`.
pub(super) fn write(folder: &RunFolder, manifest: &Manifest, quantiles: &mut Quantiles) -> Result<Seconds> {
    let mut seconds = Seconds::default();
    let mut latency = TextFile::create(folder.latency_log())?;
    latency.line(format_args!("end_ms,latency_ms"))?;
    let mut anomaly = TextFile::create(folder.anomaly_log())?;
    each_request(folder, |Request { kind, is_warm_up, is_ok, end_ns, response_ns }| {
        if is_warm_up && end_ns < 0 {
            return Ok(());
        }
        let too_late = || {
            Error::corrupt(
                folder.operations_parquet(),
                format!("the file is damaged: an operation's end time is out of range (end_ns = {end_ns})"),
            )
        };
        let slot = seconds.slot(end_ns.div_euclid(NS_PER_S)).ok_or_else(too_late)?;
        *slot += u64::from(is_ok);
        seconds.responses += u64::from(is_ok && counts_for_throughput(end_ns, manifest.clock.workload_end_ns));
        if is_warm_up {
            return Ok(());
        }
        let end_unix_ns = u64::try_from(manifest.clock.origin_unix_ns.saturating_add(end_ns)).unwrap_or(0);
        if !is_ok {
            seconds.failed += 1;
            return anomaly.line(format_args!("{},{}_FAILED", end_unix_ns / NS_PER_MS, kind.to_ascii_uppercase()));
        }
        seconds.last_end_ns = seconds.last_end_ns.max(end_ns);
        quantiles.add(response_ns);
        latency.line(format_args!("{},{}", end_unix_ns / NS_PER_MS, whole_millis(response_ns)))
    })?;
    latency.finish()?;
    anomaly.finish()?;

    let lines = whole_seconds(manifest);
    let impossible = || {
        Error::corrupt(
            folder.manifest_json(),
            "the file is damaged: the run's end time (clock.workload_end_ns) is out of range",
        )
    };
    seconds.slot(lines as i64 - 1).ok_or_else(impossible)?;
    let mut throughput = TextFile::create(folder.throughput_csv())?;
    throughput.line(format_args!("second,ops"))?;
    for (second, ops) in seconds.ops[..lines].iter().enumerate() {
        throughput.line(format_args!("{second},{ops}"))?;
    }
    throughput.finish()?;
    Ok(seconds)
}

/// A text file that is written line by line.
struct TextFile {
    path: PathBuf,
    file: BufWriter<File>,
}

impl TextFile {
    fn create(path: PathBuf) -> Result<Self> {
        let file = File::create(&path).map_err(Error::io(&path, "cannot write"))?;
        Ok(Self { path, file: BufWriter::with_capacity(1 << 16, file) })
    }

    fn line(&mut self, line: Arguments<'_>) -> Result<()> {
        writeln!(self.file, "{line}").map_err(|error| Error::io(&self.path, "cannot write")(error))
    }

    fn finish(mut self) -> Result<()> {
        self.file.flush().map_err(Error::io(&self.path, "cannot write"))
    }
}
