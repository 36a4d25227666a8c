//! Reads files, folders and standard input, and recognizes their formats.

mod archives;
mod documents;
pub(crate) mod etcdctl;
mod lines;
pub(crate) mod marks;
pub(crate) mod page;
mod paths;
pub(crate) mod problems;
mod text;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::path::PathBuf;

use telemetry::log::Settings;
use telemetry::time::Clock;

use self::archives::Unpacker;
use self::etcdctl::Status;
use self::marks::Marks;
use self::page::Page;
use self::problems::Problems;
use crate::Error;
use crate::span::Span;

/// The path that means standard input.
pub(crate) const STDIN: &str = "-";
/// More hosts, pods and saved pages than this are not one cluster.
const SOURCES_MAX: usize = 10_000;

/// A line of a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Location {
    /// Index into [`Input::files`].
    pub(crate) file: usize,
    /// From 1; 0 in a JSON document.
    pub(crate) line: u64,
}

/// What became of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct FileSummary {
    /// Its path.
    pub(crate) path: String,
    /// Lines that etcd logged.
    pub(crate) log_lines: u64,
    /// Values of the metrics that a diagnosis uses.
    pub(crate) samples: u64,
    /// Rows of a status or of a list of members or alarms.
    pub(crate) rows: usize,
    /// Errors of etcd's clients.
    pub(crate) client_errors: u64,
    /// Whether it is an archive in which anything was used.
    pub(crate) has_used_entries: bool,
    /// Whether the user named it, and not only its folder or archive.
    pub(crate) is_named: bool,
    /// Lines of other programs, and damaged ones.
    pub(crate) other_lines: u64,
    /// Why it was skipped, or not read to its end.
    pub(crate) problem: Option<String>,
}

impl FileSummary {
    /// Whether anything in it was used.
    pub(crate) fn is_used(&self) -> bool {
        self.log_lines + self.samples + self.client_errors > 0 || self.rows > 0 || self.has_used_entries
    }

    /// Whether the user can expect that it was read, and all or a part of it was not.
    pub(crate) fn is_not_understood(&self) -> bool {
        self.problem.is_some() || self.is_named && !self.is_used() && self.other_lines > 0
    }
}

/// Log lines or metrics that are known to come from one place. Several sources can be the same member.
#[derive(Debug, Default)]
pub(crate) struct Source {
    /// The first file in which it occurs.
    pub(crate) file: usize,
    /// More than one if the lines of several members are mixed.
    pub(crate) ids: BTreeSet<u64>,
    pub(crate) clusters: BTreeSet<u64>,
    /// The name that etcd has.
    pub(crate) name: Option<String>,
    /// The host or pod.
    pub(crate) origin: Option<String>,
    /// The path without extensions, if nothing in the file says where it comes from.
    pub(crate) stem: Option<String>,
    /// From the first line of the log to the last.
    pub(crate) logged: Option<Span>,
    /// The kinds of timestamps of its events.
    pub(crate) clocks: BTreeSet<Clock>,
    /// Events that have no timestamp.
    pub(crate) untimed_events: u64,
    /// etcdctl's latest successful and failed request.
    pub(crate) statuses: Vec<Status>,
    /// Pages by their time.
    pub(crate) scrapes: BTreeMap<i64, Page>,
    /// A page without a time.
    pub(crate) page: Option<Page>,
    /// The latest version and timeouts.
    pub(crate) settings: Settings,
    /// Whether Prometheus' target has any metric of etcd.
    pub(crate) is_etcd: bool,
}

/// How lines are assigned to a source.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum SourceKey {
    /// The log lines of a file with the same origin.
    Log(usize, Option<String>),
    /// The timed pages of a file with the same member's name.
    Scrapes(usize, Option<String>),
    /// The page without a time that begins at a line.
    Page(usize, u64),
    /// The address and the id in etcdctl's output, in any file.
    Endpoint(String, Option<u64>),
    /// Prometheus' job and instance, in any file.
    Target(String, String),
}

/// What other files and members say about a member.
#[derive(Debug, Clone, Default)]
pub(crate) struct Listing {
    pub(crate) name: Option<String>,
    pub(crate) host: Option<String>,
    /// The host and port for clients.
    pub(crate) endpoint: Option<String>,
    /// Known for the members of a member list.
    pub(crate) has_peer_tls: Option<bool>,
    pub(crate) is_learner: bool,
    pub(crate) location: Option<Location>,
}

/// Everything that was read.
#[derive(Debug, Default)]
pub(crate) struct Input {
    pub(crate) files: Vec<FileSummary>,
    pub(crate) sources: Vec<Source>,
    pub(crate) marks: Marks,
    pub(crate) problems: Problems,
    pub(crate) listings: BTreeMap<u64, Listing>,
    keys: HashMap<SourceKey, usize>,
}

/// Why reading a file ended early.
#[derive(Debug)]
enum ReadError {
    /// Only this file is affected.
    File(String),
    Fatal(Error),
}

impl From<io::Error> for ReadError {
    fn from(error: io::Error) -> Self {
        Self::File(format!("could only be read in part: {error}"))
    }
}

impl Input {
    pub(crate) fn read(paths: &[PathBuf], is_interrupted: &dyn Fn() -> bool) -> Result<Self, Error> {
        let mut input = Self::default();
        let mut unpacker = Unpacker::new(&mut input, is_interrupted);
        for path in paths::expand(paths)? {
            unpacker.read_path(&path, paths.contains(&path))?;
        }
        Ok(input)
    }

    /// Returns the summary of the file that is being read.
    fn summary(&mut self) -> &mut FileSummary {
        self.files.last_mut().expect("a file is being read")
    }

    /// Returns the index of a source, which `describe` fills in if it is new.
    fn source(&mut self, key: SourceKey, describe: impl FnOnce(&mut Source)) -> Result<usize, ReadError> {
        if let Some(index) = self.keys.get(&key) {
            return Ok(*index);
        }
        if self.sources.len() == SOURCES_MAX {
            return Err(ReadError::Fatal(Error::TooManySources {
                path: self.summary().path.clone(),
                limit: SOURCES_MAX,
            }));
        }
        let mut source = Source { file: self.files.len() - 1, ..Source::default() };
        describe(&mut source);
        self.sources.push(source);
        self.keys.insert(key, self.sources.len() - 1);
        Ok(self.sources.len() - 1)
    }

    /// Returns the source of a series of Prometheus; `None` if its labels name no target.
    fn target<'a>(&mut self, label: impl Fn(&str) -> Option<&'a str>) -> Result<Option<usize>, ReadError> {
        let Some(instance) = label("instance").or(label("pod")) else { return Ok(None) };
        let key = SourceKey::Target(label("job").unwrap_or_default().to_owned(), instance.to_owned());
        self.source(key, |source| source.origin = Some(crate::printable(label("pod").unwrap_or(instance)))).map(Some)
    }
}
