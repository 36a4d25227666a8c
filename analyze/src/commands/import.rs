//! `analyze import`: converts files of the older shell scripts to run folders.

use std::path::PathBuf;

use analyze_read::import::{self, Imported, Known, Options};
use analyze_read::{Error, Messages, Result};
use analyze_render::output::{self, Destination};
use clap::Args;
use run_folder::shell::quoted;

pub(super) const HELP: &str = "\
A folder written by the older scripts must contain latency.log (`end_ms,latency_ms` or `start_ms,latency_ms`, header \
optional) or latencies_ms.log. It may also contain anomaly.log (`end_ms,PUT_FAILED`), throughput.csv, summary.txt, \
benchmark.log and metadata.txt (key=value). Semicolons, decimal commas, UTF-16, ISO 8601 times and units in cells \
(2.5ms) are accepted. \
throughput.csv alone cannot be imported, because it has no individual operations. per_op_latency.csv and \
latency_data.csv of the scripts for disk delays are read too, and so is any log that you name: a table, or one flat JSON \
object in each line, whose keys are its header.

A header or --column gives the meanings of the columns. Other columns are named and ignored:
  latency    with a unit: latency_s, latency_ms, latency_us or latency_ns
  start, end the time of a request, with a unit likewise; `time` if you do not know which
  status     ok, success, failed, timeout and similar words, or an HTTP status
  status:W   the word W for a success, and any other for a failure, as in level=status:info
  success    true, 1 or HTTP's 200 for a success
  exit_code  0 for a success
  error      empty, 0, null, undefined or HTTP's 200 for a success
  operation  put, get, txn, delete, list, or YCSB's names such as READ and UPDATE-FAILED
  phase      during or fault; before, baseline or after; warmup
  unused     ignored
A start and an end also give the latency. In a file whose name begins with `latency`, two columns without a header are \
end_ms,latency_ms, unless the rows show otherwise. If the times may be starts, they are read as ends with a warning. If \
two readings fit and give different numbers, the error has a command for each. \
A latency of NaN, -1 or a word such as timeout is a failure. \
Without such a column or anomaly.log, failed requests count as not measured.

Each folder becomes a run folder, named after its label and the time in its name (or the time of its first operation). \
Source folders are never modified, and the same files are imported only once. Unreadable or inconsistent data is \
reported.

The files do not record which member received a request, ids, terms, revisions or leader changes, so these stay \
unknown. Nor do they record when operations were scheduled, so response time equals service time and excludes any wait \
before sending (coordinated omission). Results for imported runs carry a note about this. Failed operations count as \
unknown, because they may have been applied.

The fault and its times come from the options, else from the column of phases, else from metadata.txt, else from the \
name. Conflicts are reported. The older scripts' names have the forms baseline, delay100, loss20_mid, \
loss20_full, slowleader_mid20ms, slowfollower_full, 20ms, fs-delay-100ms and etcd_fsdelay_delay_etcd2_300us. \
A repeat's number may follow, as in baseline_2. Other names, such as delay_100ms, are read by their words, with a note. \
If you import several recordings at once, --inject-at and --inject-for skip baselines and _full runs, unless only the \
words of a name say so. Because the times were not measured, \
half a second on each side of the fault's start and end is excluded from the phases.

A folder is rejected if it has lines that cannot be parsed or fall outside the run's time range. Use --lenient to skip \
and count those lines instead, unless they are most of a file. Failures are then only a lower bound.

A log is also rejected if its gaps add up to over an hour and to most of its length, or if it lasts longer than a day \
plus ten minutes for each request.";

#[derive(Debug, Args)]
pub(crate) struct Import {
    /// Folder written by the older scripts, its parent folder, or a latency log
    #[arg(value_name = "PATH", required = true)]
    folders: Vec<PathBuf>,
    /// Results folder to import into
    ///
    /// It is created if it does not exist.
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
            return Err(Error::usage(format!(
                "--dir {} is a file\nhint: set --dir to the results folder to import into",
                dir.display()
            )));
        }
        let mut known = Known::of(dir)?;
        let mut made = String::new();
        let mut earlier = 0;
        let mut sources = Vec::new();
        for folder in folders {
            let found = import::find(folder)?;
            sources.extend(found.sources);
            messages.warn_all(found.skipped);
        }
        let mut options = options.clone();
        let args: Vec<String> = std::env::args_os().skip(1).map(|arg| quoted(&arg.to_string_lossy())).collect();
        options.command = format!("analyze {}", args.join(" "));
        options.is_batch = sources.len() > 1;
        for source in sources {
            if source.dir.join("manifest.json").exists() {
                messages.note(format!("skipped {source}: it is already a run folder and can be analyzed directly"));
                continue;
            }
            match import::import(&source, dir, &options, &mut known) {
                Ok(Imported::Made { folder, manifest }) => {
                    made += &format!("{}\n", folder.dir().display());
                    for warning in &manifest.warnings {
                        let text = format!("{}: {warning}", folder.name());
                        if manifest.may_be_starts() == Some(warning) {
                            messages.warn(text);
                        } else {
                            messages.note(text);
                        }
                    }
                }
                Ok(Imported::Known { run }) => {
                    earlier += 1;
                    let advice = if options.describes_run() {
                        "; to change its columns, or the fault with its start or duration, delete that run folder and \
                             import it again"
                    } else {
                        ""
                    };
                    messages.note(format!("skipped {source}: already imported as {run}{advice}"));
                }
                Err(error) => messages.errors.push(error),
            }
        }
        if made.is_empty() && earlier == 0 && messages.errors.is_empty() {
            return Err(Error::nothing("nothing to import"));
        }
        output::write_bytes(made.as_bytes(), &Destination::Stdout)
    }
}
