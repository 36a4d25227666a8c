//! Refuses a congestion control that the user chose, where it is known in advance that it cannot be set. Each run checks
//! its connections too.

use itertools::Itertools;
use nix::unistd::geteuid;
use recorder_faults::faults::congestion_control::check_available;
use recorder_system::error::{Error, Result};
use run_folder::RunSpec;

use super::{Location, Purpose, Request};

/// Checks specs that have not been given the default yet.
pub(super) fn check(request: &Request<'_>, location: &Location, specs: &[&RunSpec]) -> Result<()> {
    let chosen = specs.iter().filter_map(|spec| spec.cluster.congestion_control?.algorithm()).unique().collect_vec();
    match location {
        _ if chosen.is_empty() => Ok(()),
        // A recorded spec also has the default.
        Location::Endpoints(_) if request.purpose == Purpose::Reproduce => Ok(()),
        Location::Endpoints(_) => {
            Err(Error::usage("--congestion-control can be neither set nor checked on the members at --endpoints")
                .hint("remove the option, or use --cluster sandbox instead of --endpoints"))
        }
        _ if location.size().is_some() && chosen.len() > 1 => Err(Error::usage(format!(
            "the plan sets congestion-control to {}, but members on hosts and in running containers keep theirs",
            chosen.join(" and ")
        ))
        .hint("use --cluster sandbox")),
        Location::Hosts(_) => Ok(()),
        // The engine can load a module that this user cannot.
        Location::Containers(cluster) if !cluster.is_rootless && !geteuid().is_root() => Ok(()),
        _ if request.is_dry_run => Ok(()),
        Location::Sandbox | Location::Containers(_) => chosen.into_iter().try_for_each(check_available),
    }
}
