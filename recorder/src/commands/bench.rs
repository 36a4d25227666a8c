//! `recorder bench`: measures puts, gets and transactions on one cluster. Each kind is an ordinary run, and all results
//! are computed from its rows.

mod cluster_source;
mod hdr;
mod ranges;
mod report;
mod results;
mod scratch;
mod table;

use std::path::Path;

use nix::sys::signal::{SigmaskHow, pthread_sigmask};
use recorder_cluster::access::credentials::Credentials;
use recorder_engine::run::PlannedRun;
use recorder_engine::run::source::ClusterSource;
use recorder_engine::workload::space;
use recorder_system::data_dir;
use recorder_system::error::{Error, Result};
use recorder_system::signals;
use run_folder::output::{FileType, OutputTypes};
use run_folder::{RunFolder, RunSpec};
use terminal_text::Width;

use self::report::Report;
use self::results::Measured;
use self::scratch::Scratch;
use crate::cli::bench::BenchCommand;
use crate::cli::{ClusterKind, Places};
use crate::launch::{self, Batch, EndMessage};
use crate::plan;
use crate::plan::bench::BenchKind;
use crate::resolve::requirements;
use crate::ui::terminal;

/// Runs the benchmark and returns the exit code. Must be called while the process has a single thread.
pub(crate) fn record(typed: &BenchCommand, credentials: &Credentials) -> Result<u8> {
    let mut specs = plan::bench::bench(typed)?;
    // Checked before the runs, so that no results are lost.
    let hdr_types = OutputTypes::given(FileType::HistogramLog);
    let hdr_file = typed.hdr.as_deref().map(|path| super::open_output("--hdr", path, &hdr_types)).transpose()?;
    // Checked first, because the search for an engine may create the folder.
    let was_there = typed.dir.exists();
    let mut places = Places {
        containers: None,
        dir: typed.dir.clone(),
        keep_raw: false,
        etcd: typed.etcd.clone(),
        data_dir: typed.data_dir.clone(),
        // Running containers are found before a new cluster is planned.
        cluster: if typed.cluster.is_docker() { typed.cluster.clone() } else { ClusterKind::Sandbox },
        endpoints: None,
        hosts: Vec::new(),
        allow_remote: false,
        external: typed.external.clone(),
        credentials: credentials.clone(),
    };
    if data_dir::local_substitute(&places.dir).is_none() {
        // Not inside the temporary results, so that the next recorder finds the data if this one is killed.
        places.data_dir.get_or_insert_with(|| places.dir.clone());
    }
    let running = cluster_source::choose(typed, &places, &mut specs)?;
    // From here on, something has to be removed at the end, so signals must not end the process.
    pthread_sigmask(SigmaskHow::SIG_BLOCK, Some(&signals::handled()), None)
        .map_err(|errno| Error::environment(format!("cannot block signals: {errno}")))?;
    let scratch = if typed.record { None } else { Some(Scratch::create(&typed.dir, was_there)?) };
    if let Some(scratch) = &scratch {
        places.dir = scratch.path().to_owned();
    }
    let plan_run = |(index, spec): (usize, &RunSpec)| PlannedRun {
        is_temporary: !typed.record,
        later_bytes: specs[index + 1..].iter().map(|later| space::load_bytes(&later.workload)).sum(),
        ..plan::planned_run(plan::bench::COMMAND, spec.clone(), &places)
    };
    let runs: Vec<_> = specs.iter().enumerate().map(plan_run).collect();
    let members = match running {
        Some(members) => {
            requirements::create_folders(&places)?;
            ClusterSource::Endpoints(members)
        }
        None => {
            requirements::check_all(runs.iter().map(|run| &run.spec), &places)?;
            requirements::check(&runs[0].spec, &places)?
        }
    };
    let batch = Batch::new(runs.into_iter().map(|run| (run, EndMessage::Nothing)).collect());
    let outcome = launch::record_last(&members, &batch, &places)?;
    if outcome.code != 0 {
        return Ok(outcome.code);
    }
    let [put, get, transaction] =
        [0, 1, 2].map(|index| Measured::of(BenchKind::ALL[index], &open_run(&outcome.finished[index])?));
    let measured = [put?, get?, transaction?];
    let report = Report::new(&measured, typed.record);
    let printed = if typed.json {
        terminal::data(serde_json::to_string_pretty(&report).expect("a report has only string keys"))
    } else {
        terminal::data(table::format(&report, Width::for_stdout()))
    };
    report.warnings.iter().for_each(|warning| terminal::line(format_args!("warning: {warning}")));
    let written = hdr_file.as_ref().map_or(Ok(()), |file| hdr::write(file, &measured));
    terminal::fail_if_unprinted(written.and_then(|()| report.check()).map(|()| 0), printed)
}

fn open_run(folder: &Path) -> Result<RunFolder> {
    if !folder.is_dir() {
        return Err(Error::run(format!("the run folder {} has disappeared", folder.display()))
            .hint("do not move or delete anything there while the benchmark is running"));
    }
    Ok(RunFolder::open(folder)?)
}
