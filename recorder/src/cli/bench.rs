//! The arguments of `recorder bench`.

use std::path::PathBuf;

use clap::Args;
use run_folder::DEFAULT_RESULTS_DIR;

use super::up::KeptKind;
use super::{ClusterParser, EtcdOptions, ExternalOptions};
use crate::system::units::{ByteCount, Millis};

pub(super) const BENCH_HELP: &str = "\
Three workloads follow each other on one cluster: puts; linearizable gets of the same keys; and transactions that \
compare a key's revision and swap its value. Each has the same number of operations (or the same time) after a short \
warm-up of its own, spread over all members in turn. Latency is that of acknowledged operations, from when each was \
due to its answer.

Without --endpoints, the cluster that is up is measured: the sandbox of `recorder up`, else containers that no other \
program uses. If none is up, a sandbox is started and removed afterwards.

Keys begin with laggard/bench/ and are removed before and after the benchmark; after kill -9, the next benchmark \
removes them. Nothing else is touched. Run one benchmark at a time. The writes take up space until the cluster compacts \
its history.

With --record each workload leaves a run folder (bench_put, bench_get, bench_txn), because one folder holds one \
workload; `analyze` reads them as any others.

Exit codes:
  0    measured
  1    a workload failed, or no operation of some kind was acknowledged
  2    a wrong argument
  3    no endpoint answers, or this machine lacks something
  130  a signal ended it; its keys, and a cluster of its own, are removed

Examples:
  recorder bench
  recorder bench --endpoints node1:2379,node2:2379 --allow-remote --operations 50000 --concurrency 200
  recorder bench --rate 500 --duration 30s --record
  recorder bench --json | jq .results.put.latency.p99_ms";

/// `recorder bench`.
#[derive(Debug, Args)]
pub struct BenchCommand {
    /// Members to measure, as in node1:2379,node2:2379; operations ask all of them in turn
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        conflicts_with_all = ["cluster", "nodes", "etcd", "etcd_version", "etcd_flag", "is_tls", "has_users", "data_dir", "image"],
        help_heading = "Cluster"
    )]
    pub endpoints: Option<String>,
    /// Allow endpoints on other machines; the load slows their users down
    #[arg(long, requires = "endpoints", help_heading = "Cluster")]
    pub allow_remote: bool,
    /// What the members may not tell themselves.
    #[command(flatten)]
    pub external: ExternalOptions,
    /// Which cluster: the one of this kind that is up, else one that is made; docker:NAME for one of several clusters of containers
    #[arg(long, value_parser = ClusterParser::<KeptKind>::of_kinds(), default_value = "auto", help_heading = "Cluster")]
    pub cluster: KeptKind,
    /// Number of members, 1 to 7, of a cluster that is made [default: 3]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=7), help_heading = "Cluster")]
    pub nodes: Option<u8>,
    /// The etcd of a cluster that is made.
    #[command(flatten)]
    pub etcd: EtcdOptions,
    /// Folder for the members' data of a sandbox that is made [default: in DIR]
    #[arg(long, value_name = "DIR", help_heading = "Cluster")]
    pub data_dir: Option<PathBuf>,
    /// Operations of each kind, warm-up not counted [default: 1000 unless --duration is given]
    #[arg(long, allow_negative_numbers = true, value_name = "N", help_heading = "Workload")]
    pub operations: Option<u64>,
    /// Time for each kind, in seconds or with a unit; with --operations, whichever ends first
    #[arg(long, value_name = "TIME", help_heading = "Workload")]
    pub duration: Option<Millis>,
    /// Requests a second, sent even when etcd is slow (open loop)
    #[arg(long, allow_negative_numbers = true, value_name = "N", help_heading = "Workload")]
    pub rate: Option<f64>,
    /// Clients that each wait for their answer; with --rate, the most requests at the same time [default: 16; open loop: 512]
    #[arg(long, allow_negative_numbers = true, value_name = "N", help_heading = "Workload")]
    pub concurrency: Option<u32>,
    /// Connections to each member, shared by the clients
    #[arg(long, allow_negative_numbers = true, value_name = "N", default_value_t = 1, help_heading = "Workload")]
    pub connections: u32,
    /// Size of a key, in bytes or with a unit, its prefix laggard/bench/ included
    #[arg(long, allow_negative_numbers = true, value_name = "SIZE", default_value = "32", help_heading = "Workload")]
    pub key_size: ByteCount,
    /// Size of a value, in bytes or with a unit; up to etcd's max-request-bytes, and at most 64MiB
    #[arg(long, allow_negative_numbers = true, value_name = "SIZE", default_value = "256", help_heading = "Workload")]
    pub value_size: ByteCount,
    /// Time after which an operation without an answer is given up, counted from when it was due
    #[arg(long, value_name = "TIME", default_value = "5s", help_heading = "Workload")]
    pub deadline: Millis,
    /// Length of the warm-up before each workload
    #[arg(long, value_name = "TIME", default_value = "500ms", help_heading = "Workload")]
    pub warm_up: Millis,
    /// Seed for random numbers [default: random]
    #[arg(long, value_name = "N", help_heading = "Workload")]
    pub seed: Option<u64>,
    /// Print the results as one JSON object; what is missing is null
    #[arg(long, help_heading = "Output")]
    pub json: bool,
    /// Leave a run folder for each kind in DIR
    #[arg(long, help_heading = "Output")]
    pub record: bool,
    /// Folder of recordings; without --record, where rows lie until the results are computed
    #[arg(long, value_name = "DIR", default_value = DEFAULT_RESULTS_DIR, help_heading = "Output")]
    pub dir: PathBuf,
    /// Also write the latencies as an HdrHistogram log: an interval a kind, values in nanoseconds
    #[arg(long, value_name = "FILE", help_heading = "Output")]
    pub hdr: Option<PathBuf>,
}
