//! Runs a real application on the cluster, and records what it does.
//!
//! An application is defined by a TOML file or by options ([`definition`]). Its programs start in the clients' network
//! ([`launcher`]), each under a [`keeper`] that ends it. Each [`instance`] of a program has a [`log`], whose lines become
//! rows through the [`reporter`], like the results of each [`probe`].

mod alerts;
pub mod definition;
mod instance;
pub mod keeper;
pub mod launcher;
mod log;
mod output;
mod placeholders;
mod probe;
mod reporter;
pub mod secrets;
mod startup;
mod used_member;

use std::path::Path;
use std::sync::Arc;

use futures_util::future::join_all;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::network_location::NetworkLocation;
use recorder_system::clock::RunClock;
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::RunFolder;
use run_folder::app::AlertRule;
use run_folder::spec::AppSpec;
use tokio::sync::watch;

use self::instance::Instances;
use self::launcher::Launcher;
pub use self::placeholders::KEY_PREFIX;
use self::probe::Probe;
use self::reporter::Reporter;
pub use self::secrets::register_credentials;
use self::startup::Startup;
pub use self::used_member::UsedMember;
use crate::recording::RowSink;

/// The application of a run. Dropping it kills its programs; [`App::stop`] also waits for them.
#[derive(Debug)]
pub struct App {
    /// A thread in the clients' network, which starts the programs and sends the probes.
    location: NetworkLocation,
    startup: Arc<Startup>,
    _files: DataDir,
}

impl App {
    /// Prepares the application, with its files in the new folder `files`. Starts no program.
    pub async fn new(
        spec: &AppSpec,
        cluster: &Cluster,
        folder: &RunFolder,
        files: &Path,
        sink: &RowSink,
    ) -> Result<Self> {
        let files = DataDir::create_for("the application's files", "--data-dir", files)?;
        let logs = folder.app_logs();
        std::fs::create_dir(&logs).map_err(run_folder::Error::io(&logs, "cannot create the folder"))?;
        let startup = Startup {
            spec: spec.clone(),
            members: cluster.members.len(),
            launcher: Arc::new(Launcher::new(spec, cluster, files.path())?),
            reporter: Arc::new(Reporter::new(sink.clone(), cluster.names())),
            logs,
            instances: Instances::default(),
            probes: Default::default(),
        };
        Ok(Self { location: cluster.client.for_programs("app").await?, startup: Arc::new(startup), _files: files })
    }

    /// Starts the programs, and waits until they are ready and every probe has succeeded once.
    pub async fn start(&self) -> Result<()> {
        let startup = self.startup.clone();
        self.location
            .run(async move { startup.run().await })
            .await?
            .map_err(|error| Error::run(error).map_message(|message| secrets::mask_text(&message)))
    }

    /// Changes when the application cannot be recorded any longer.
    pub fn failure(&self) -> watch::Receiver<Option<Error>> {
        self.startup.reporter.failure()
    }

    /// Records the application from now until `end_ns`, and waits for the last probes. `stop` turning true ends that early.
    pub async fn record(&self, clock: RunClock, end_ns: i64, stop: watch::Receiver<bool>) -> Result<()> {
        let Startup { spec, reporter, probes, .. } = &*self.startup;
        reporter.begin(clock, end_ns);
        let schedule =
            probe::Schedule { clock, start_ns: clock.now_ns(), end_ns, deadline_ns: spec.deadline.ns(), stop };
        let probes: Vec<Arc<Probe>> = lock(probes).clone();
        let repeating =
            probes.into_iter().map(|probe| self.location.run(probe.repeat(schedule.clone(), reporter.clone())));
        join_all(repeating).await.into_iter().collect()
    }

    /// Returns the member that the active copy is connected to. Without an election, the first copy counts as active.
    pub(crate) async fn used_member(&self, cluster: &Cluster) -> Result<UsedMember> {
        let Startup { spec, reporter, instances, .. } = &*self.startup;
        let active = match spec.elected() {
            Some((program, election)) => reporter.active().map(|name| (program, name.copy)).ok_or_else(|| {
                Error::run(format!(
                    "cannot find the member that the application uses ('--target used'): there is no active {}",
                    election.role
                ))
                .hint("use --target with a member name instead")
            })?,
            None => (&spec.programs[0], 0),
        };
        let process_ids = instances.process_ids(&active.0.name, active.1);
        let addresses: Vec<_> = cluster.members.iter().map(|member| member.client_address.tcp()).collect();
        let found = self.location.run(async move { used_member::find(&process_ids, &addresses) }).await?;
        found.map_err(|problem| {
            Error::run(format!("cannot find the member that the application uses ('--target used'): {problem}"))
                .hint("use --target with a member name instead")
        })
    }

    /// Returns the alert rules that the programs have reported.
    pub(crate) fn alert_rules(&self) -> Vec<AlertRule> {
        self.startup.reporter.alert_rules()
    }

    /// Returns the programs of which no copy has printed anything.
    pub(crate) fn silent_programs(&self) -> Vec<String> {
        let programs = self.startup.spec.programs.iter().map(|program| program.name.clone());
        programs.filter(|program| !self.startup.instances.has_printed(program)).collect()
    }

    /// Ends the programs, the last one first, and returns warnings about them.
    pub async fn stop(self) -> Vec<String> {
        self.startup.reporter.end();
        self.startup.instances.stop().await
    }
}
