//! The recording process: records the runs of a batch in order, until one fails.

use recorder_cluster::cluster::Cluster;
use recorder_cluster::etcd::Program;
use recorder_engine::run;
use recorder_engine::run::PlannedRun;
use recorder_engine::run::source::{ClusterOptions, ClusterSource};
use recorder_faults::faults::{Mechanism, kinds};
use recorder_system::error::{ErrorKind, Result};
use recorder_system::interference::SharedMachine;
use recorder_system::runtime;
use recorder_system::signals::{self, Signals};

use super::finished_log::FinishedLog;
use super::keys::{self, RunKeys, SharedFilling};
use super::progress::{self, Progress, SweepProgress};
use super::{Stop, report};
use crate::cli::Places;
use crate::ui::stderr::BackgroundWriter;
use crate::ui::terminal;
use run_folder::spec::FaultSpec;

/// Runs that one process records on the same cluster.
#[derive(Debug)]
pub(crate) struct Batch {
    /// The runs, each with the message at its end.
    pub runs: Vec<(PlannedRun, EndMessage)>,
    /// Present in a sweep with `--jobs`.
    pub shared_machine: Option<SharedMachine>,
}

/// What is printed after a run.
#[derive(Debug, Clone, Copy)]
pub(crate) enum EndMessage {
    /// Everything, with the folder on standard output.
    All,
    /// One line, with the position in the sweep.
    Progress(SweepProgress),
    /// One line, for a run that prepares another one.
    Totals,
    /// Nothing, because the command prints the results of all its runs together.
    Nothing,
}

impl Batch {
    pub(crate) fn new(runs: Vec<(PlannedRun, EndMessage)>) -> Self {
        Self { runs, shared_machine: None }
    }

    /// Returns a batch of one run.
    pub(crate) fn single(planned: PlannedRun, end_message: EndMessage) -> Self {
        Self::new(vec![(planned, end_message)])
    }

    pub(super) fn faults(&self) -> impl Iterator<Item = &FaultSpec> {
        self.runs.iter().flat_map(|(planned, _)| planned.spec.faults())
    }

    /// Records the runs: as pid 1 of a sandbox, or next to members that run elsewhere.
    pub(super) fn record(
        &self,
        members: &ClusterSource,
        places: &Places,
        sharing: SharedFilling,
        log: &FinishedLog,
    ) -> Result<()> {
        let Some((PlannedRun { spec, .. }, _)) = self.runs.first() else { return Ok(()) };
        if let ClusterSource::Endpoints(running) = members
            && let Some(enter_network) = running.enter
        {
            enter_network()?;
        }
        let members = &self.supervise_disks(members);
        runtime()?.block_on(async {
            let signals = signals::install()?;
            let mut kept = None;
            let removing = signals::unless_interrupted(&signals, async {
                // Containers are not locked yet, and may have another recorder's keys.
                if matches!(members, ClusterSource::Endpoints(_)) {
                    keys::remove_earlier(RunKeys { spec, keeps_filling: sharing.with_earlier }, members, places).await;
                }
                Ok(())
            });
            let result = match removing.await {
                Ok(()) => self.record_each(members, places, &signals, &mut kept, log).await,
                Err(error) => Err(error),
            };
            if let Some(cluster) = kept {
                run::start::end_cluster(cluster).await;
            }
            let is_last = result.as_ref().is_err_and(|error| Stop::from_code(error.code()).is_some());
            let keys = RunKeys { spec, keeps_filling: sharing.with_later && !is_last };
            keys::remove_own(keys, members, places, signals, &result).await;
            result
        })
    }

    /// Returns the members with supervised disks if any run slows one, because the runs share a cluster.
    fn supervise_disks(&self, members: &ClusterSource) -> ClusterSource {
        let mut members = members.clone();
        if let ClusterSource::Programs(programs) | ClusterSource::Hosts(_, programs) = &mut members
            && self.faults().any(|fault| kinds::mechanisms(fault.effect).contains(&Mechanism::Seccomp))
        {
            *programs = programs.drain(..).map(Program::with_supervised_disk).collect();
        }
        members
    }

    async fn record_each(
        &self,
        members: &ClusterSource,
        places: &Places,
        signals: &Signals,
        kept: &mut Option<Cluster>,
        log: &FinishedLog,
    ) -> Result<()> {
        let options = &cluster_options(places)?;
        for (index, (planned, end_message)) in self.runs.iter().enumerate() {
            let sweep_progress = match end_message {
                EndMessage::Progress(sweep_progress) => Some(*sweep_progress),
                EndMessage::All | EndMessage::Totals | EndMessage::Nothing => None,
            };
            match sweep_progress {
                Some(sweep_progress) => sweep_progress.announce(&planned.spec.label),
                None => terminal::line(report::in_words(&planned.spec, &members.version())),
            }
            let keeps_cluster = index + 1 < self.runs.len();
            let setting = run::Setting {
                members,
                options,
                signals: signals.clone(),
                show_progress: &|run| Box::new(Progress::start(&planned.spec, run, sweep_progress)),
                keeps_cluster,
                shared_machine: self.shared_machine,
            };
            let writer = BackgroundWriter::start()?;
            let result = run::run(planned, &setting, kept).await;
            drop(writer);
            if sweep_progress.is_some() {
                progress::clear_line();
            }
            let folder = result.map_err(|error| match sweep_progress {
                Some(progress) if error.kind() == ErrorKind::Run => {
                    error.context(format_args!("{} {}: failed", progress.numbered(), planned.spec.label))
                }
                _ => error,
            })?;
            log.add(&folder)?;
            match end_message {
                EndMessage::All => report::print_result(&folder)?,
                EndMessage::Progress(sweep_progress) => report::print_result_in_sweep(&folder, *sweep_progress)?,
                EndMessage::Totals => report::print_totals(&folder)?,
                EndMessage::Nothing => {}
            }
        }
        Ok(())
    }
}

fn cluster_options(places: &Places) -> Result<ClusterOptions> {
    let etcd = places.etcd.clone().with_environment();
    Ok(ClusterOptions {
        etcd_version: etcd.version,
        image: etcd.image,
        host_data_dir: places.data_dir.clone(),
        metrics_endpoints: places.external.metrics_endpoints()?,
        quota: places.external.quota,
        credentials: places.credentials.clone(),
    })
}
