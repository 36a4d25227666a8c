//! The arguments of `recorder bench`.

use std::path::PathBuf;

use clap::Args;
use recorder_system::units::{ByteCount, Millis};
use run_folder::DEFAULT_RESULTS_DIR;

use super::ClusterKind;
use super::{ClusterParser, EtcdOptions, ExternalOptions};

pub(super) const BENCH_HELP: &str = "\
Runs three workloads in sequence on one cluster: puts, linearizable gets of the same keys, and compare-and-swap \
transactions. Each has a short warm-up, then the same number of operations (or the same duration), sent round-robin \
to all members. Latency counts from when a request was scheduled, and failed requests count as the slowest.

Without --endpoints, the benchmark uses the sandbox started by `recorder up`, or running containers as \
`recorder run` does. If there are neither, it starts a temporary sandbox. At --endpoints, a cluster that other clients \
use needs --rate or --concurrency.

Only keys under laggard/bench/ are written. They are deleted before and after the benchmark; after kill -9, the next \
benchmark deletes them. Run one benchmark at a time. The writes take up space until the cluster compacts its \
history.

With --record, each workload writes a run folder for `analyze`: bench_put, bench_get and bench_txn.

Exit codes:
  0    success
  1    a workload failed, or none of its operations was acknowledged
  2    invalid arguments
  3    no endpoint responded, or a requirement is missing on this machine
  130  interrupted by a signal; the keys and any temporary cluster are removed";

/// `recorder bench`.
#[derive(Debug, Args)]
pub struct BenchCommand {
    /// Benchmark the external cluster at these addresses
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        conflicts_with_all = ["cluster", "nodes", "etcd", "etcd_version", "etcd_flag", "is_tls", "has_users", "data_dir", "image"],
        help_heading = "Cluster"
    )]
    pub endpoints: Option<String>,
    /// Allow load on remote endpoints, which may slow down their users
    #[arg(long, requires = "endpoints", help_heading = "Cluster")]
    pub allow_remote: bool,
    /// What the members may not tell themselves.
    #[command(flatten)]
    pub external: ExternalOptions,
    /// Kind of cluster to use; one is started if none is running
    ///
    /// If several Docker clusters are running, select one with docker:NAME.
    #[arg(long, value_parser = ClusterParser::FOR_RUNNING, default_value = "auto", help_heading = "Cluster")]
    pub cluster: ClusterKind,
    /// Number of members in a new cluster, 1 to 7 [default: 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=7), help_heading = "Cluster")]
    pub nodes: Option<u8>,
    /// The etcd of a cluster that is made.
    #[command(flatten)]
    pub etcd: EtcdOptions,
    /// Folder for member data in a new sandbox [default: inside --dir, or on a local disk if --dir is on a network
    /// file system]
    #[arg(long, value_name = "DIR", help_heading = "Cluster")]
    pub data_dir: Option<PathBuf>,
    /// Operations per workload [default: 1000 without --duration]
    ///
    /// The warm-up is not counted.
    #[arg(long, allow_negative_numbers = true, value_name = "N", help_heading = "Workload")]
    pub operations: Option<u64>,
    /// Duration of each workload, in seconds or with a unit
    ///
    /// With --operations, the workload stops at whichever limit it reaches first.
    #[arg(long, value_name = "TIME", help_heading = "Workload")]
    pub duration: Option<Millis>,
    /// Requests per second, sent even when etcd is slow (open loop)
    #[arg(long, allow_negative_numbers = true, value_name = "N", help_heading = "Workload")]
    pub rate: Option<f64>,
    /// Maximum requests in flight [default: 16; with --rate: 30000]
    ///
    /// In a closed loop, this is the number of clients; each waits for a response before it sends its next request.
    /// With --rate, the default is 512 on clusters that Laggard did not start.
    #[arg(long, allow_negative_numbers = true, value_name = "N", help_heading = "Workload")]
    pub concurrency: Option<u32>,
    /// Number of connections to each member, shared by all clients
    #[arg(long, allow_negative_numbers = true, value_name = "N", default_value_t = 1, help_heading = "Workload")]
    pub connections: u32,
    /// Size of a key including the prefix laggard/bench/, in bytes or with a unit
    #[arg(long, allow_negative_numbers = true, value_name = "SIZE", default_value = "32", help_heading = "Workload")]
    pub key_size: ByteCount,
    /// Size of a value, in bytes or with a unit; up to etcd's max-request-bytes, and at most 64MiB
    #[arg(long, allow_negative_numbers = true, value_name = "SIZE", default_value = "256", help_heading = "Workload")]
    pub value_size: ByteCount,
    /// Timeout for each operation, measured from its scheduled start
    #[arg(long, value_name = "TIME", default_value = "5s", help_heading = "Workload")]
    pub deadline: Millis,
    /// Length of the warm-up before each workload
    #[arg(long, value_name = "TIME", default_value = "500ms", help_heading = "Workload")]
    pub warm_up: Millis,
    /// Seed for random numbers [default: random]
    #[arg(long, value_name = "N", help_heading = "Workload")]
    pub seed: Option<u64>,
    /// Print the results as one JSON object; missing values are null
    #[arg(long, help_heading = "Output")]
    pub json: bool,
    /// Save each workload as a run folder for `analyze`
    #[arg(long, help_heading = "Output")]
    pub record: bool,
    /// Results folder; without --record, it only holds temporary files
    #[arg(long, value_name = "DIR", default_value = DEFAULT_RESULTS_DIR, help_heading = "Output")]
    pub dir: PathBuf,
    /// Also write latencies as an HdrHistogram log, in nanoseconds, with one interval per workload
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub hdr: Option<PathBuf>,
}
