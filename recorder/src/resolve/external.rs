//! Finds the members at `--endpoints`, and their processes on this machine.

use recorder_cluster::access::Access;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::cluster::endpoints::check;
use recorder_cluster::discovery::local_process::{self, LocalProcess};
use recorder_cluster::discovery::query::count_voters;
use recorder_cluster::discovery::survey::Survey;
use recorder_cluster::etcd::common_version;
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_engine::run::source::RunningMembers;
use recorder_system::error::{Error, Result};
use recorder_system::{etcd_version, runtime};

use crate::cli::Places;

/// The cluster at `--endpoints`.
#[derive(Debug)]
pub(super) struct ExternalCluster {
    pub(super) members: RunningMembers,
    /// Why no fault can reach the members' processes.
    pub(super) process_error: Option<Error>,
    /// Number of members with a vote; 0 if none of them lists the others.
    pub(super) voters: usize,
}

/// Asks each endpoint for its status, and leaves out learners. Refuses members that are too old.
pub(crate) fn survey(endpoints: Vec<Endpoint>, credentials: &Credentials) -> Result<(Survey, Access)> {
    let access = addresses::access(&endpoints, credentials)?;
    let survey = runtime()?.block_on(Survey::new(endpoints, &access)).without_learners();
    for (endpoint, response) in &survey.responses {
        response.iter().try_for_each(|answer| etcd_version::check_member(&endpoint.name, answer.status.version()))?;
    }
    Ok((survey, access))
}

/// Finds the members at `--endpoints`, with the names that they have in their cluster.
pub(super) fn find(places: &Places) -> Result<ExternalCluster> {
    let text =
        places.endpoints.as_deref().ok_or_else(|| Error::usage("--endpoints is required for an external cluster"))?;
    let endpoints = addresses::parse(text)?;
    check(&endpoints, places.allow_remote)?;
    // Parsed here, so that a dry run rejects an invalid value too.
    places.external.metrics_endpoints()?;
    let (survey, access) = survey(endpoints, &places.credentials)?;
    let version = common_version(survey.answers().map(|answer| answer.status.version()));
    let cluster_id = survey.answers().next().map_or(0, |answer| answer.identity().cluster);
    let voters = count_voters(survey.answers()).unwrap_or(0);
    let endpoints = with_member_names(&survey);
    let (processes, process_error) = match find_processes(&endpoints) {
        Ok(processes) => (processes, None),
        Err(error) => (Vec::new(), Some(error)),
    };
    let members =
        RunningMembers { processes, version, cluster_id, notes: survey.notes, ..RunningMembers::at(endpoints, access) };
    Ok(ExternalCluster { members, process_error, voters })
}

/// Names each endpoint after its member, if it leads to only one and no other endpoint's member has that name.
fn with_member_names(survey: &Survey) -> Vec<Endpoint> {
    let names = survey.responses.iter().map(|(endpoint, response)| match endpoint.member_ids[..] {
        [id] => response.as_ref().ok()?.name_of(id),
        _ => None,
    });
    let names: Vec<_> = names.collect();
    let mut endpoints = survey.endpoints();
    for (endpoint, name) in endpoints.iter_mut().zip(&names) {
        if let Some(name) = name.filter(|_| names.iter().filter(|other| *other == name).count() == 1) {
            name.clone_into(&mut endpoint.name);
        }
    }
    endpoints
}

fn find_processes(endpoints: &[Endpoint]) -> Result<Vec<LocalProcess>> {
    if let Some(shared) = endpoints.iter().find(|endpoint| endpoint.is_shared()) {
        return Err(Error::environment(format!(
            "cannot select a fault target, because the endpoint {} routes to several members",
            shared.name
        ))
        .hint("list each member's own address in --endpoints, or run without a fault"));
    }
    local_process::listening_at(endpoints.iter().map(|endpoint| endpoint.address))
}
