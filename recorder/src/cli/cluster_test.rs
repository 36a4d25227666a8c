//! The arguments of `recorder test`.

use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};

use super::{ClusterKind, ClusterParser, EtcdOptions};

pub(super) const TEST_HELP: &str = "\
Tests the running cluster (from `recorder up` or docker-compose), or starts one if there is none. The cluster keeps \
running afterwards; --cleanup removes it if a test started it. The checks only write keys under laggard/test/, and delete them \
afterwards.

The member-failure check kills and restarts the leader, which causes an election and disconnects its clients. On \
clusters that the recorder did not create, it only runs with --kill-member.

A check that cannot run, for example because a member does not respond, is reported as `blocked` (`not_made` in JSON) \
and fails the test; use --skip to omit it. A check that fails during an election is retried, with a note in the \
output.

Exit codes:
  0    all checks passed
  1    a check failed or could not run
  2    invalid arguments
  3    no endpoint responded, or a requirement is missing on this machine
  130  interrupted by a signal; any killed member is restarted, and the test keys are deleted";

/// `recorder test`.
#[derive(Debug, Args)]
pub struct TestCommand {
    /// Number of members: 1, 2, 3, 5 or 7
    ///
    /// [default: $NODES, or the size of the running cluster, or 3]
    #[arg(long, value_name = "N", value_parser = node_count())]
    pub nodes: Option<u8>,
    /// Kind of cluster [default: the running cluster, or a new sandbox]
    ///
    /// If several Docker clusters are running, select one with docker:NAME.
    #[arg(long, value_parser = ClusterParser::FOR_TEST)]
    pub cluster: Option<ClusterKind>,
    /// Print the results as JSON; progress goes to standard error
    #[arg(long)]
    pub json: bool,
    /// Skip a check, such as lease or member-failure; may be repeated
    #[arg(long, value_enum, value_name = "CHECK")]
    pub skip: Vec<CheckName>,
    /// Kill and restart the leader even if the recorder did not create the cluster; requires containers on this machine
    #[arg(long)]
    pub kill_member: bool,
    /// Start a cluster, test it, and remove it
    #[arg(long, conflicts_with = "cleanup")]
    pub once: bool,
    /// Remove the cluster that an earlier test started, and exit
    #[arg(long, conflicts_with_all = ["nodes", "json", "skip", "etcd", "etcd_version", "etcd_flag", "is_tls", "has_users", "image", "endpoints"])]
    pub cleanup: bool,
    /// Test the external cluster at these addresses
    #[arg(
        long,
        value_name = "HOST:PORT,...",
        conflicts_with_all = ["cluster", "once", "etcd", "etcd_flag", "is_tls", "has_users", "image", "dir"]
    )]
    pub endpoints: Option<String>,
    /// The etcd of a cluster that is made.
    #[command(flatten)]
    pub etcd: EtcdOptions,
    /// Results folder, which also holds the data of a new cluster [default: etcd_bench_results]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
}

/// The checks of a cluster, in the order in which they are made.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum CheckName {
    /// All members respond, agree on the leader, and have no alarms
    Members,
    /// A write through one member can be read through every other member
    Consistency,
    /// Every member holds the same content at the same revision (HashKV)
    Replication,
    /// A leased key can be kept alive, expires on time, and is deleted when the lease is revoked
    Lease,
    /// Transactions are atomic, and concurrent compare-and-swap counters lose no updates
    Transaction,
    /// Watchers on all members receive every event exactly once and in order
    Watch,
    /// After the leader is killed, writes continue, no acknowledged write is lost, and the member catches up
    MemberFailure,
}

/// Possible sizes of the tested clusters.
const NODE_COUNTS: [&str; 5] = ["1", "2", "3", "5", "7"];

fn node_count() -> impl TypedValueParser<Value = u8> {
    PossibleValuesParser::new(NODE_COUNTS).map(|count| count.parse().expect("they are numbers"))
}

/// Parses a number of members from an environment variable.
pub fn parse_node_count(text: &str) -> Option<u8> {
    NODE_COUNTS.contains(&text).then(|| text.parse().ok()).flatten()
}

impl std::fmt::Display for CheckName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&super::name_of(self))
    }
}
