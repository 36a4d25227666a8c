//! Warns of options that the chosen cluster does not use.

use recorder_cluster::access::credentials::Credentials;
use recorder_system::error::OptionError;
use run_folder::RunSpec;

use super::{Location, ResolvedCluster};
use crate::cli::Places;
use crate::ui::terminal;

impl ResolvedCluster {
    /// Prints a warning for each option that does nothing for these runs on this cluster.
    pub(crate) fn warn_of_ignored(&self, places: &Places, specs: &[&RunSpec]) {
        let mut ignored = Vec::new();
        let starts_containers = self.containers().is_some() && self.location.running_members().is_none();
        if places.etcd.image.is_some() && !starts_containers {
            let error = OptionError::new("--image", "is ignored, because no containers are started");
            ignored.push(error.hint("use --cluster docker while no etcd containers run, or use --etcd in a sandbox"));
        }
        if places.data_dir.is_some() && matches!(self.location, Location::Endpoints(_)) {
            let error = OptionError::new("--data-dir", "is ignored, because external members have their own folders");
            ignored.push(error.hint("use --dir to choose the folder of the results"));
        }
        if places.keep_raw && specs.iter().all(|spec| spec.workload.sample_interval().is_none()) {
            let error = OptionError::new("--keep-raw", "saves nothing with --sample-interval off");
            ignored.push(error.hint("use --sample-interval 1m to sample seldom"));
        }
        if let Some(option) = find_credential_option(&places.credentials)
            && matches!(self.location, Location::Sandbox | Location::Hosts(_))
        {
            let error = OptionError::new(option, "is ignored, because the recorder starts the members itself");
            ignored.push(error.hint("use --tls or --users to secure them, or --endpoints to use your cluster"));
        }
        for warning in ignored {
            terminal::line(format_args!("warning: {warning}"));
        }
    }
}

/// Returns an option for TLS or authentication that does not come from the environment.
fn find_credential_option(credentials: &Credentials) -> Option<&'static str> {
    let inherited = Credentials::default().with_variables("ETCDCTL");
    crate::plan::first_given([
        ("--cacert", credentials.cacert != inherited.cacert),
        ("--cert", credentials.cert != inherited.cert),
        ("--key", credentials.key != inherited.key),
        ("--insecure-skip-tls-verify", credentials.insecure_skip_tls_verify != inherited.insecure_skip_tls_verify),
        ("--user", credentials.user.is_some() != inherited.user.is_some()),
        ("--password", credentials.password.is_some() != inherited.password.is_some()),
    ])
}
