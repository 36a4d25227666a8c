//! A sandbox, and a workload that is recorded as in a run.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use recorder::ui::terminal;
use recorder_cluster::cluster::Cluster;
use recorder_engine::recording::Recording;
use recorder_engine::recording::samplers::Samplers;
use recorder_engine::run::timeline::probe::Probes;
use recorder_engine::workload::Workloads;
use recorder_engine::workload::route::Route;
use recorder_faults::sandbox;
use recorder_system::clock::RunClock;
use recorder_system::error::{Error, Result};
use recorder_system::host_info;
use run_folder::spec::{
    Attachment, ClientPlace, ClusterSpec, KeyDistribution, Mix, Pacing, SAMPLE_INTERVAL_MS, Scope, WatchKind,
    WorkloadSpec,
};
use run_folder::{Label, RunFolder, RunSpec};
use tokio::sync::watch;

/// Number of members of the clusters.
pub(crate) const MEMBERS: u8 = 3;

/// Runs a benchmark in a sandbox, with a temporary folder.
pub(crate) fn in_sandbox(name: &str, measure: impl AsyncFnOnce(&Path) -> Result<()>) -> std::process::ExitCode {
    let place = std::env::temp_dir().join(format!("laggard-{name}-{}", std::process::id()));
    let code = sandbox::run_inside(|| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let measured = runtime.map_err(|error| Error::environment(error.to_string()));
        match measured.and_then(|runtime| runtime.block_on(measure(&place))) {
            Ok(()) => 0,
            Err(error) => {
                terminal::error(&error);
                error.code()
            }
        }
    });
    // The recordings are not needed.
    let _ = std::fs::remove_dir_all(&place);
    std::process::ExitCode::from(code.unwrap_or(1))
}

/// Returns a workload of 256-byte puts, round-robin over all members, in a closed loop of this many workers.
pub(crate) fn puts(concurrency: u32, duration_ms: u64) -> WorkloadSpec {
    WorkloadSpec {
        pacing: Pacing::Closed,
        duration_ms: Some(duration_ms),
        operations: None,
        concurrency,
        rate_per_s: None,
        load: None,
        connections: 1,
        key_distribution: KeyDistribution::Uniform,
        mix: Mix::PUTS,
        keys: 10_000,
        key_bytes: 16,
        key_prefix: String::new(),
        filled: false,
        value_bytes: 256,
        deadline_ms: 5_000,
        warm_up_ms: 0,
        attachment: Attachment::RoundRobin,
        client_at: ClientPlace::Own,
        keepalive_ms: None,
        keepalive_timeout_ms: None,
        sample_interval_ms: None,
        defaults: Default::default(),
        leases: None,
        lock: None,
        watchers: 0,
        app: None,
        watch_kind: WatchKind::Etcd,
        on_timeout: None,
    }
}

/// A recorded workload and its cost.
pub(crate) struct Recorded {
    /// The run folder.
    pub(crate) folder: RunFolder,
    /// Number of operations, those of the warm-up included.
    pub(crate) operations: u64,
    /// CPU time of the whole process.
    pub(crate) cpu_ns: u64,
}

/// Records a workload against `cluster`, in a folder below `place`.
pub(crate) async fn record(cluster: &Cluster, place: &Path, workload: WorkloadSpec) -> Result<Recorded> {
    let lead = Duration::from_millis(workload.warm_up_ms + 100);
    let spec = RunSpec {
        label: Label::new("benchmark")?,
        seed: 1,
        cluster: ClusterSpec::sandbox(MEMBERS),
        workload,
        fault: None,
        also: Vec::new(),
    };
    let folder = RunFolder::create(place, &spec.label, chrono::Utc::now())?;
    let recording = Recording::start(&folder, &spec)?;
    let route = Arc::new(Route::RoundRobin(cluster.members.len()));
    let workload = Workloads::prepare(&spec, cluster, route, recording.sink().clone(), false).await?;
    let clock = RunClock::starting_in(lead);
    let (_stop, stopped) = watch::channel(false);
    let probes = Probes::start(cluster, &[Scope::All], &[], clock, recording.sink());
    let samplers =
        Samplers::start(cluster, Duration::from_millis(SAMPLE_INTERVAL_MS), clock, recording.sink(), None, None);
    let cpu_ns = host_info::own_usage().0;
    workload.execute(cluster, clock, stopped).await?;
    drop((probes, samplers));
    let operations = recording.finish().rows?.operations;
    Ok(Recorded { folder, operations, cpu_ns: host_info::own_usage().0 - cpu_ns })
}
