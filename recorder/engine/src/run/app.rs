//! Starts and stops the application of a run, and removes its keys from a cluster that outlives it.

use recorder_system::data_dir;
use recorder_system::error::Result;
use recorder_system::reporter;
use recorder_system::signals::unless_interrupted;
use run_folder::Manifest;

use super::scenario::Scenario;
use crate::app::{App, KEY_PREFIX, definition, secrets};
use crate::run::PlannedRun;
use crate::workload::cleanup::{self, KeyRange};

impl Scenario<'_> {
    /// Prepares the run's application, if it has one.
    pub(super) async fn prepare_app(&self, planned: &PlannedRun) -> Result<Option<App>> {
        let Some(spec) = &self.spec.workload.app else { return Ok(None) };
        let spec = &secrets::restore_values(spec)?;
        let files = planned.data_folder.join(data_dir::unique_name("app"));
        App::new(spec, self.cluster, self.folder, &files, self.recording.sink()).await.map(Some)
    }

    /// Starts the application, and waits until it is ready.
    pub(super) async fn start_app(&self, planned: &PlannedRun, app: &App) -> Result<()> {
        if planned.sweep.is_none() {
            reporter::status("starting the application");
        }
        let starting = async {
            // A killed recorder may have left some.
            if let Some(warning) = self.remove_app_keys().await {
                reporter::warning(warning);
            }
            self.cluster.wait_for_version().await?;
            app.start().await
        };
        unless_interrupted(&self.setting.signals, starting).await
    }

    /// Stops the application, and adds what is known about it afterwards to the manifest.
    pub(super) async fn stop_app(&self, app: App, manifest: &mut Manifest) {
        manifest.silent_programs = app.silent_programs();
        manifest.alert_rules = app.alert_rules();
        if self.spec.workload.app.as_ref().is_some_and(|app| !app.events.is_empty()) {
            manifest.warnings.extend(manifest.silent_programs.iter().map(|program| {
                format!(
                    "{program} produced no output, so no events could be detected in its log; make it print a line at \
                     startup"
                )
            }));
        }
        manifest.warnings.extend(app.stop().await);
        manifest.warnings.extend(self.remove_app_keys().await);
    }

    /// Returns a warning if keys may be left.
    async fn remove_app_keys(&self) -> Option<String> {
        let cluster = self.cluster;
        let is_reused = cluster.served_runs > 0 || self.setting.keeps_cluster;
        if !(cluster.adopted || is_reused) || !self.spec.workload.app.as_deref().is_some_and(definition::uses_prefix) {
            return None;
        }
        let members: Vec<_> =
            cluster.members.iter().map(|member| (member.name.clone(), member.client_address)).collect();
        let sockets = cluster.client.sockets().clone();
        let keys = [KeyRange::with_prefix(KEY_PREFIX)];
        let problem = match cluster.client.run(async move { cleanup::remove_at(&members, &sockets, &keys).await }).await
        {
            Ok(removed) => removed.err()?.to_string(),
            Err(error) => error.one_line(),
        };
        Some(format!(
            "the application's keys may remain in the cluster ({problem}); run `etcdctl del --prefix {KEY_PREFIX}` to \
             remove them"
        ))
    }
}
