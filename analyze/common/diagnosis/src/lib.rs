//! Finds out from etcd's logs and metrics which member of a slow or broken cluster is at fault, and why.
//!
//! Each module uses only those below it:
//!
//! - `timeline`: the data of the picture.
//! - `text`: findings with their advice, the state of the members, and what was read.
//! - `weighing`: decides which observations are printed, and in which order.
//! - `observations`: the rules, each of which looks for one cause.
//! - `description`: how the cluster usually is.
//! - `cluster`: merges the input into members.
//! - `input`: reads the files.
//! - `words`: formats times and numbers.
//! - `span`: spans of time.
//! - `grouping`: groups values by a key.
//! - `error`: why there is no diagnosis.
//!
//! Of a log, only numbers, ids, the names of members and etcd's own words are kept, so no result can contain a key or a token.

mod cluster;
mod description;
mod error;
mod grouping;
mod input;
mod observations;
mod span;
mod text;
pub mod timeline;
mod weighing;
pub mod words;

use std::path::{Path, PathBuf};

use self::cluster::Cluster;
pub use self::description::{Description, MemberDescription};
pub use self::error::Error;
use self::input::FileSummary;
pub use self::observations::{Cause, Confidence};
pub use self::span::Span;
pub use self::text::{Episode, Evidence, Finding};
use self::text::{coverage, state};
use self::timeline::Timeline;

/// The result of [`diagnose`].
#[derive(Debug, Clone)]
pub struct Diagnosis {
    /// A line on the state of each member.
    pub members: Vec<String>,
    /// At least one finding; the most important comes first.
    pub findings: Vec<Finding>,
    /// What was read, what was skipped and what is missing, in sentences.
    pub notes: Vec<String>,
    /// Absent if the input has no times.
    pub timeline: Option<Timeline>,
}

/// Diagnoses files, the files below folders, and standard input (`-`). `is_interrupted` is polled while reading.
pub fn diagnose(paths: &[PathBuf], is_interrupted: &dyn Fn() -> bool) -> Result<Diagnosis, Error> {
    let cluster = read(paths, is_interrupted, FileSummary::is_used)?;
    let findings = text::findings(&cluster, &weighing::weigh(&cluster, observations::observe(&cluster)), paths);
    let timeline = Timeline::new(&cluster, &findings);
    let members = cluster.members.iter().map(|member| state::describe(&cluster, member)).collect();
    Ok(Diagnosis { members, notes: coverage::notes(&cluster), findings, timeline })
}

/// Describes the cluster of the same input as [`diagnose`] takes.
pub fn describe(paths: &[PathBuf]) -> Result<Description, Error> {
    Ok(Description::new(&read(paths, &|| false, |file| file.log_lines + file.samples > 0)?))
}

/// Whether a file has a log, metrics or a status. Errors of clients do not count, because a diagnosis quotes them.
pub fn has_member_data(file: &Path) -> bool {
    read(&[file.to_owned()], &|| false, |file| file.log_lines + file.samples > 0 || file.rows > 0).is_ok()
}

fn read(
    paths: &[PathBuf],
    is_interrupted: &dyn Fn() -> bool,
    is_sufficient: fn(&FileSummary) -> bool,
) -> Result<Cluster, Error> {
    let cluster = Cluster::new(input::read(paths, is_interrupted)?)?;
    if !cluster.files.iter().any(is_sufficient) {
        return Err(Error::NoInput(coverage::describe_skipped(&cluster).unwrap_or_else(|| "no such files".to_owned())));
    }
    Ok(cluster)
}
