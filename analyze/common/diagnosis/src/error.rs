//! Why there is no diagnosis.

use std::path::PathBuf;

/// Why there is no diagnosis.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A path does not exist, or a folder cannot be listed.
    #[error("{}: {source}\nhint: pass readable files or folders, or - for standard input", path.display())]
    Unreadable {
        /// The path.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// No file has log lines or metrics of etcd.
    #[error("found no etcd logs or metrics: {0}\nhint: pass etcd's log, or a folder written by `recorder collect`")]
    NoInput(String),
    /// The input is of more than one cluster.
    #[error(
        "{one} and {other} belong to different clusters\n\
         hint: pass the files of one cluster; `recorder collect --selector` selects one in Prometheus"
    )]
    SeveralClusters {
        /// A source of one cluster.
        one: String,
        /// A source of another.
        other: String,
    },
    /// The input has more members than a cluster can have.
    #[error(
        "the input has too many members for one cluster ({count}; each file without a member name counts as one)\n\
         hint: pass the files of one cluster"
    )]
    TooManyMembers {
        /// Their number.
        count: usize,
    },
    /// The input has more sources than are kept in memory.
    #[error(
        "{path}: the input has more than {limit} hosts, pods and undated metrics pages\n\
         hint: pass the files of one cluster"
    )]
    TooManySources {
        /// The file that exceeds the limit.
        path: String,
        /// The limit.
        limit: usize,
    },
    /// The input exceeds a limit.
    #[error("{path}: the input exceeds the limit of {limit}\nhint: pass only etcd's logs and metrics")]
    TooLarge {
        /// The file that exceeds it.
        path: String,
        /// The limit.
        limit: &'static str,
    },
    /// The caller no longer needs the result.
    #[error("interrupted")]
    Interrupted,
}
