//! Starts the cluster of a run, places its clients, and starts the processes that will inject faults.

use std::any::Any;

use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::containers::{self, Containers, ImageRequest};
use recorder_cluster::etcd::filled_data::FilledData;
use recorder_cluster::etcd::{Program, member_name};
use recorder_faults::faults::{congestion_control, target};
use recorder_system::data_dir;
use recorder_system::error::{Error, ErrorKind, Result};
use recorder_system::interference::SharedMachine;
use recorder_system::reporter;
use recorder_system::signals::{Signals, unless_interrupted};
use run_folder::RunFolder;
use run_folder::spec::{Backend, ClientPlace, CongestionControl, RunSpec, Target};

use crate::run::source::{ClusterOptions, ClusterSource, RunningMembers};
use crate::run::timeline::Ready;
use crate::run::{LiveRun, PlannedRun, room};
use crate::workload::database::Filling;
use crate::workload::operation_generator::OperationGenerator;
use crate::workload::route::Route;

/// What a run needs besides its plan.
pub struct Setting<'a> {
    /// Where members come from.
    pub members: &'a ClusterSource,
    /// What the user has said about them.
    pub options: &'a ClusterOptions,
    /// Changes when the run is to end early.
    pub signals: Signals,
    /// Starts a display of the run, which ends when the result is dropped.
    pub show_progress: &'a dyn Fn(LiveRun) -> Box<dyn Any>,
    /// Whether the cluster stays up for another run.
    pub keeps_cluster: bool,
    /// Present in a sweep with `--jobs`.
    pub shared_machine: Option<SharedMachine>,
}

/// Starts everything that a run needs before its first operation, on the kept cluster or on a new one.
pub(super) async fn start(
    planned: &PlannedRun,
    setting: &Setting<'_>,
    kept: Option<Cluster>,
    folder: &RunFolder,
) -> Result<(Cluster, Option<Ready>)> {
    let is_later_in_sweep = planned.sweep.as_ref().is_some_and(|sweep| sweep.number > 1);
    let started = unless_interrupted(&setting.signals, prepare(planned, setting, kept, folder)).await;
    match (started, setting.members) {
        (Err(error), ClusterSource::Containers(_)) => {
            // Removes the containers created so far. If the engine has gone away, the next recorder removes them.
            containers::abandon().await.unwrap_or_else(|error| reporter::warning(error.one_line()));
            Err(error)
        }
        // The sweep goes on, because a host that is not reached now may be reached later.
        (Err(error), ClusterSource::Hosts(..)) if is_later_in_sweep && error.kind() == ErrorKind::Environment => {
            Err(Error::run(error))
        }
        (started, _) => started,
    }
}

async fn prepare(
    planned: &PlannedRun,
    setting: &Setting<'_>,
    kept: Option<Cluster>,
    folder: &RunFolder,
) -> Result<(Cluster, Option<Ready>)> {
    let mut cluster = match kept {
        Some(mut cluster) => {
            cluster.served_runs += 1;
            tracing::debug!(earlier_runs = cluster.served_runs, "reusing the cluster");
            cluster.wait_until_ready().await?;
            cluster
        }
        None => new_cluster(planned, setting, folder).await?,
    };
    let ready = async {
        if cluster.served_runs == 0 {
            inspect(planned, setting.options, &mut cluster).await?;
        }
        let filling = match Filling::new(&planned.spec) {
            Some(filling) if !filling.is_present(&cluster).await? => Some(filling),
            _ => None,
        };
        room::reserve(planned, &cluster, filling.as_ref()).await?;
        if let Some(filling) = filling {
            fill_database(planned, setting.members, &filling, &mut cluster).await?;
        }
        cluster.establish_conditions().await?;
        if let Some(member) = client_member(&planned.spec, &cluster).await? {
            cluster.place_clients(member)?;
        }
        if planned.requires_congestion_control {
            check_congestion_control(&planned.spec, &cluster).await?;
        }
        match planned.spec.fault {
            None => Ok(None),
            Some(_) => Ready::make(&planned.spec, &cluster).await.map(Some),
        }
    };
    match ready.await {
        Ok(ready) => Ok((cluster, ready)),
        Err(error) => {
            end_cluster(cluster).await;
            Err(error)
        }
    }
}

/// Fails if connections use another algorithm than the spec's, or if it could be neither set nor measured.
async fn check_congestion_control(spec: &RunSpec, cluster: &Cluster) -> Result<()> {
    let Some(algorithm) = spec.cluster.congestion_control.and_then(CongestionControl::algorithm) else {
        return Ok(());
    };
    let measured = cluster.measure_congestion_control().await.map(|measured| measured.to_string());
    let keeps_algorithm = cluster.adopted || spec.cluster.backend == Backend::Hosts;
    match (measured.as_deref(), &cluster.congestion_control_problem) {
        (Some(used), _) if used == algorithm => Ok(()),
        (None, None) if !keeps_algorithm => Ok(()),
        (_, Some(problem)) if !keeps_algorithm => Err(congestion_control::refusal(algorithm, problem)),
        (used, _) => Err(Error::environment(format!(
            "cannot set --congestion-control {algorithm}: the connections use {}",
            used.unwrap_or("an unknown algorithm")
        ))
        .hint(format!(
            "run `sudo sysctl -w net.ipv4.tcp_congestion_control={algorithm}` on the machines of the members and the \
             clients before the members start, or use --congestion-control host"
        ))),
    }
}

async fn new_cluster(planned: &PlannedRun, setting: &Setting<'_>, folder: &RunFolder) -> Result<Cluster> {
    let data = planned.data_folder.join(data_dir::name_for_run(folder));
    let options = setting.options;
    let cluster = match setting.members {
        ClusterSource::Programs(programs) => {
            let filled = filled_data(planned, programs).filter(FilledData::exists);
            return Cluster::up(programs, &planned.spec.cluster, &data, filled.as_ref()).await;
        }
        ClusterSource::Hosts(hosts, programs) => {
            let congestion_control = planned.spec.cluster.congestion_control;
            return Cluster::on_hosts(hosts, programs, &data, options.host_data_dir.as_deref(), congestion_control)
                .await;
        }
        ClusterSource::Endpoints(RunningMembers { endpoints, access, processes, footprint, notes, .. }) => {
            let mut cluster = Cluster::from_endpoints(endpoints, access, processes, footprint.clone()).await?;
            cluster.setup_notes.clone_from(notes);
            cluster
        }
        ClusterSource::Containers(selection) => {
            let image = ImageRequest { name: options.image.as_deref(), version: options.etcd_version.as_deref() };
            let containers = Containers::take(selection, &planned.spec, image, &data, &options.credentials).await?;
            Cluster::from_containers(containers).await?
        }
    };
    cluster.check_access(OperationGenerator::new(planned.spec.seed, &planned.spec.workload).key(0)).await?;
    // The version of members for which the run names an etcd is that one.
    let is_named = planned.spec.cluster.etcd.program(&member_name(0)).is_some();
    check_version(cluster, options.etcd_version.as_deref().filter(|_| !is_named)).await
}

/// Finds the metrics of a new cluster and, where it matters, its quota.
async fn inspect(planned: &PlannedRun, options: &ClusterOptions, cluster: &mut Cluster) -> Result<()> {
    let pages = cluster.locate_metrics(options.metrics_endpoints.as_deref()).await?;
    if cluster.adopted || planned.spec.cluster.database.is_some() {
        cluster.read_quota(&pages, options.quota).await;
    }
    Ok(())
}

/// Returns where the run's filled database is kept for others, if it is.
fn filled_data(planned: &PlannedRun, programs: &[Program]) -> Option<FilledData> {
    // The data contain the members' ports, which differ from run to run on the loopback.
    if planned.spec.cluster.loopback.is_some() {
        return None;
    }
    FilledData::of(planned.filled_databases.as_deref()?, programs, planned.spec.cluster.database?)
}

/// Fills the database, and keeps the data for other runs. Members of a sandbox are restarted then: a member that has read
/// its database at its start is several times as fast in maintaining it.
async fn fill_database(
    planned: &PlannedRun,
    members: &ClusterSource,
    filling: &Filling,
    cluster: &mut Cluster,
) -> Result<()> {
    if let Err(error) = filling.write(cluster).await {
        return room::conclude(planned, cluster, Err(error)).await;
    }
    let ClusterSource::Programs(programs) = members else { return Ok(()) };
    cluster.platform.restart_all(filled_data(planned, programs).as_ref()).await?;
    cluster.wait_until_ready().await
}

/// Checks the version of members that the recorder did not start, which is known only once they run.
async fn check_version(cluster: Cluster, asked: Option<&str>) -> Result<Cluster> {
    match asked {
        Some(asked) if asked.trim_start_matches('v') != cluster.version => {
            let error = Error::environment(format!(
                "the members run etcd {}, but --etcd-version or $ETCD_VERSION requires {asked}",
                cluster.version
            ))
            .hint(cluster.platform.version_hint());
            end_cluster(cluster).await;
            Err(error)
        }
        _ => Ok(cluster),
    }
}

/// Stops a cluster and returns the problems with that.
pub async fn end_cluster(cluster: Cluster) -> Vec<String> {
    let problems = cluster.end().await;
    for problem in &problems {
        reporter::warning(problem);
    }
    problems
}

/// Returns the member in whose network namespace the clients run, if they run in one.
async fn client_member(spec: &RunSpec, cluster: &Cluster) -> Result<Option<usize>> {
    let names = cluster.names();
    if let ClientPlace::Member(name) = &spec.workload.client_at {
        return Ok(names.iter().position(|known| known == name));
    }
    let Some(target) = spec.target_with_clients_inside() else { return Ok(None) };
    let leader = cluster.leader().await?.ok_or_else(|| {
        Error::run("the cluster lost its leader before the run started")
            .hint("check that the cluster is healthy, then try again")
    })?;
    Ok(target::resolve(target, &names, Some(leader)).unwrap_or_default().first().copied())
}

/// Returns the members that the first fault would hit now; without a fault, those that one would hit by default.
fn first_targets(spec: &RunSpec, names: &[String], leader: usize) -> Vec<usize> {
    let target = spec.fault.as_ref().map_or(&Target::Follower, |fault| &fault.target);
    target::resolve(target, names, Some(leader)).unwrap_or_default()
}

/// Returns the route to the members that clients use from the warm-up on.
pub(super) fn route(spec: &RunSpec, cluster: &Cluster, leader: usize) -> Route {
    let names = cluster.names();
    let targets = first_targets(spec, &names, leader);
    let mut hit = targets.clone();
    // A target that cannot be selected is reported when its fault begins.
    for target in
        spec.also.iter().flat_map(|fault| target::name_other_follower(&fault.target, spec, None, &names, Some(leader)))
    {
        hit.extend(target::resolve(&target, &names, Some(leader)).unwrap_or_default());
    }
    Route::resolve(&spec.workload.attachment, &names, leader, &targets, &hit)
}
