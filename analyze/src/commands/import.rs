//! `analyze import`: converts files of the older shell scripts to run folders.

use std::path::PathBuf;

use clap::Args;

use crate::import::{self, Imported, Known, Options};
use crate::output::{self, Destination};
use crate::{Error, Messages, Result};

pub(super) const HELP: &str = "\
A folder of the older scripts holds latency.log (`end_ms,latency_ms` or `start_ms,latency_ms`, with a header or not) or \
latencies_ms.log and, where they are there, anomaly.log (`end_ms,PUT_FAILED`), throughput.csv, summary.txt, benchmark.log and \
metadata.txt (key=value). Other programs may have saved them: with semicolons, decimal commas, in UTF-16, in seconds. Each becomes \
a run folder named after the time in the folder's name (else of its first operation) and its label. The same files are imported \
once. The folders themselves are only read. Prints everything that it could not read or that contradicts itself.

What no file says stays missing: members that were asked, ids, terms, revisions, leader changes. When operations were due \
is not known, so their response time is their service time, and waiting before they were sent cannot be seen \
(coordinated omission): such runs carry a note wherever numbers are printed. What failed counts as unknown, for it may have \
been done. The fault is taken from metadata.txt or a label such as loss20_mid, delay100_full or slowleader_mid20ms; a \
window is shown only where metadata.txt, or you with --inject-at and --inject-for, say when it was; its edges are \
as asked, not as measured, so half a second on both sides of each counts for neither part. throughput.csv without latency.log is refused: counts are no operations.

Lines that cannot be read, or lie outside of the run's time, are named and refuse the folder; --lenient leaves them out \
and says how many.";

#[derive(Debug, Args)]
pub(crate) struct Import {
    /// A folder of the older scripts, or a folder of such folders
    #[arg(value_name = "DIR", required = true)]
    folders: Vec<PathBuf>,
    /// Results folder to import into; created if it is missing
    #[arg(long, value_name = "RESULTS", default_value = run_folder::DEFAULT_RESULTS_DIR)]
    dir: PathBuf,
    #[command(flatten)]
    options: Options,
}

impl Import {
    /// Imports the folders. Invalid ones are reported and skipped.
    pub(super) fn write(&self, messages: &mut Messages) -> Result<()> {
        let Self { folders, dir, options } = self;
        if dir.is_file() {
            return Err(Error::usage(format!("--dir {}: is a file; name a folder to import into", dir.display())));
        }
        let mut known = Known::of(dir)?;
        let mut made = String::new();
        let mut earlier = 0;
        for folder in folders {
            for source in import::sources(folder)? {
                if source.dir.join("manifest.json").exists() {
                    messages.note(format!("{source}: left out: is a run folder already, analyze it as it is"));
                    continue;
                }
                match import::import(&source, dir, *options, &mut known) {
                    Ok(Imported::Made { folder, manifest }) => {
                        made += &format!("{}\n", folder.dir().display());
                        let warnings = manifest.warnings.iter();
                        messages.note_all(warnings.map(|warning| format!("{}: {warning}", folder.name())));
                    }
                    Ok(Imported::Known { run }) => {
                        earlier += 1;
                        let window = match options.at_ms.is_some() || options.lasts.is_some() {
                            true => "; its window stays as it was: remove that folder to import it again",
                            false => "",
                        };
                        messages.note(format!("{source}: was imported before, as {run}{window}"));
                    }
                    Err(error) => messages.errors.push(error),
                }
            }
        }
        if made.is_empty() && earlier == 0 && messages.errors.is_empty() {
            return Err(Error::nothing("nothing to import"));
        }
        output::write_bytes(made.as_bytes(), &Destination::Stdout)
    }
}
