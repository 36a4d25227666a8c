//! Holds everything that has been read so far.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use telemetry::metrics::Metric;

use super::file::{FileSummary, Location, ReadError};
use super::marks::Marks;
use super::page::{Page, SeriesKey};
use super::problems::Problems;
use super::source::{Listing, Source, SourceKey};
use crate::error::Error;
use crate::words::printable;

/// More hosts, pods and saved pages than this are not one cluster.
const SOURCES_MAX: usize = 10_000;
/// Limit on the ids that are kept of one source, and on the members that others name.
pub(super) const IDS_MAX: usize = 256;
/// The labels that etcd gives to the metrics of a diagnosis. All others belong to the target.
const SERIES_LABELS: [&str; 11] = [
    "__name__",
    "le",
    "To",
    "Local",
    "Remote",
    "grpc_method",
    "grpc_service",
    "grpc_type",
    "server_id",
    "server_version",
    "alarm_type",
];

/// Everything that was read.
#[derive(Debug, Default)]
pub(crate) struct Input {
    pub(crate) files: Vec<FileSummary>,
    pub(crate) sources: Vec<Source>,
    pub(crate) marks: Marks,
    pub(crate) problems: Problems,
    pub(crate) listings: BTreeMap<u64, Listing>,
    /// The names that `--initial-cluster` gives to the members on each host.
    pub(crate) names_by_host: BTreeMap<String, BTreeSet<String>>,
    keys: HashMap<SourceKey, usize>,
}

impl Input {
    /// Returns the summary of the file that is being read.
    pub(super) fn summary(&mut self) -> &mut FileSummary {
        self.files.last_mut().expect("a file is being read")
    }

    /// Returns the index of a source, which `describe` fills in if it is new.
    pub(super) fn source(&mut self, key: SourceKey, describe: impl FnOnce(&mut Source)) -> Result<usize, ReadError> {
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
    pub(super) fn target<'a>(
        &mut self,
        labels: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Result<Option<usize>, ReadError> {
        let labels = BTreeMap::from_iter(labels.filter(|(name, _)| !SERIES_LABELS.contains(name)));
        let Some(&instance) = labels.get("instance").or(labels.get("pod")) else { return Ok(None) };
        // Agents on the members' hosts all scrape the same address.
        let is_local = ["127.", "localhost:", "[::1]"].iter().any(|host| instance.starts_with(host));
        let origin = labels.get("pod").or(labels.get("node").filter(|_| is_local)).unwrap_or(&instance);
        let key = SourceKey::Target(labels.iter().flat_map(|(name, value)| [name, "=", value, ","]).collect());
        self.source(key, |source| source.origin = Some(printable(origin))).map(Some)
    }

    pub(super) fn add_sample(
        &mut self,
        source: usize,
        time_ns: Option<i64>,
        key: SeriesKey,
        value: f64,
        location: Location,
    ) {
        if value < 0.0 || !value.is_finite() || value == 0.0 && key.is_alarm() {
            return;
        }
        let is_etcd = key.metric.name().starts_with("etcd_");
        self.summary().samples += u64::from(is_etcd);
        let source = &mut self.sources[source];
        source.is_etcd |= is_etcd;
        source.settings.version = key.version.or(source.settings.version);
        if key.metric == Metric::ServerId && source.ids.len() < IDS_MAX {
            source.ids.extend(key.id);
        }
        let page = match time_ns {
            Some(time_ns) => source.scrapes.entry(time_ns).or_default(),
            None => source.page.get_or_insert_with(Page::default),
        };
        page.set(key, value, location);
    }
}
