//! Reads a text file line by line: logs, metrics pages and dumps, in any mixture.

use std::io::Read;
use std::path::Path;

use chrono::{DateTime, Datelike};
use telemetry::log::{self, Line, Step};
use telemetry::metrics::{Metric, Sample, Scrape};
use telemetry::time::{Clock, SECOND, Timestamp};

use super::marks::Mark;
use super::page::{Page, SeriesKey};
use super::{Input, Location, ReadError, SourceKey, lines, paths};
use crate::printable;
use crate::span::Span;

const HALF_YEAR_NS: i64 = 183 * 86_400 * SECOND;
/// Limit on the ids that are kept of one source, and on the members that others name.
const IDS_MAX: usize = 256;

struct TextReader<'a> {
    input: &'a mut Input,
    location: Location,
    pod: Option<String>,
    stem: String,
    /// The origin of the previous log line, and its source.
    log: Option<(Option<String>, usize)>,
    /// The time of the previous log line, for lines without a year.
    previous_ns: Option<i64>,
    /// The source and the time of the page after the latest scrape comment.
    scrape: Option<(usize, i64)>,
    /// The source of the current page without a time.
    page: Option<usize>,
}

pub(super) fn read(
    input: &mut Input,
    path: &Path,
    reader: impl Read,
    is_interrupted: &dyn Fn() -> bool,
) -> Result<(), ReadError> {
    let mut text = TextReader {
        location: Location { file: input.files.len() - 1, line: 0 },
        pod: paths::pod(path),
        stem: paths::stem(&input.summary().path),
        input,
        log: None,
        previous_ns: None,
        scrape: None,
        page: None,
    };
    lines::for_each(reader, is_interrupted, |line| text.handle(line))
}

impl TextReader<'_> {
    fn handle(&mut self, text: &str) -> Result<(), ReadError> {
        self.location.line += 1;
        // A crash leaves zeros in place of the lost lines.
        let text = text.trim_start_matches('\0').trim();
        if text.is_empty() || text.starts_with('#') {
            return Scrape::parse(text).map_or(Ok(()), |scrape| self.begin_scrape(scrape));
        }
        if !text.starts_with("{\"")
            && let Some(sample) = Sample::parse(text)
        {
            return self.add_sample(&sample);
        }
        match Line::parse(&log::unquote(text)) {
            Some(line) => self.add_line(&line),
            None => {
                self.input.summary().other_lines += 1;
                Ok(())
            }
        }
    }

    fn begin_scrape(&mut self, scrape: Scrape) -> Result<(), ReadError> {
        let name = scrape.member.as_deref().map(printable);
        let source = self.input.source(SourceKey::Scrapes(self.location.file, scrape.member), |source| {
            source.name = name;
            source.stem = Some(self.stem.clone());
            source.is_etcd = true;
        })?;
        self.scrape = Timestamp::parse(&scrape.time).map(|time| (source, time.unix_ns));
        Ok(())
    }

    fn add_sample(&mut self, sample: &Sample<'_>) -> Result<(), ReadError> {
        let Some(key) = SeriesKey::parse(sample.name, |name| sample.label(name)) else { return Ok(()) };
        let (source, time_ns) = match (sample.unix_ns, self.scrape) {
            (Some(time_ns), _) => (self.timed_source(sample)?, Some(time_ns)),
            (None, Some((source, time_ns))) => (source, Some(time_ns)),
            (None, None) => (self.untimed_source(key, sample)?, None),
        };
        self.input.add_sample(source, time_ns, key, sample.value, self.location);
        Ok(())
    }

    fn timed_source(&mut self, sample: &Sample<'_>) -> Result<usize, ReadError> {
        match self.input.target(|name| sample.label(name))? {
            Some(source) => Ok(source),
            None => {
                let key = SourceKey::Scrapes(self.location.file, None);
                self.input.source(key, |source| source.stem = Some(self.stem.clone()))
            }
        }
    }

    fn untimed_source(&mut self, key: SeriesKey, sample: &Sample<'_>) -> Result<usize, ReadError> {
        // Copied from Prometheus' table of results.
        if let Some(target) = self.input.target(|name| sample.label(name))? {
            return Ok(target);
        }
        let current = self.page.filter(|page| !self.input.sources[*page].page.iter().any(|page| page.ends_before(key)));
        if current.is_none() {
            let key = SourceKey::Page(self.location.file, self.location.line);
            self.page = Some(self.input.source(key, |source| source.stem = Some(self.stem.clone()))?);
        }
        Ok(self.page.expect("a page has begun"))
    }

    fn add_line(&mut self, line: &Line<'_>) -> Result<(), ReadError> {
        self.input.summary().log_lines += 1;
        let index = self.log_source(line.origin)?;
        let time = line.time.map(|time| self.with_year(time));
        let source = &mut self.input.sources[index];
        source.is_etcd = true;
        source.settings = line.settings.or(source.settings);
        if source.ids.len() + source.clusters.len() < IDS_MAX {
            source.ids.extend(line.identity.id);
            source.clusters.extend(line.identity.cluster);
        }
        if let Some(name) = line.identity.name {
            source.name = Some(name.to_owned());
        }
        if let Some((id, host)) = line.identity.peer.filter(|_| self.input.listings.len() < IDS_MAX) {
            self.input.listings.entry(id).or_default().host.get_or_insert_with(|| host.to_owned());
        }
        let Some(time) = time else {
            source.untimed_events += u64::from(line.event.is_some());
            return Ok(());
        };
        let instant = Span::new(time.unix_ns, time.unix_ns);
        source.logged = Some(source.logged.map_or(instant, |logged| logged.hull(instant)));
        // The request for a compaction lasts as long as that does.
        if let Some(event) = line.event.as_ref().filter(|event| event.step != Some(Step::Compaction)) {
            source.clocks.insert(time.clock);
            self.input.marks.add(Mark::new(index, event, time.unix_ns, self.location));
        }
        Ok(())
    }

    fn log_source(&mut self, origin: Option<&str>) -> Result<usize, ReadError> {
        if let Some((_, source)) = self.log.as_ref().filter(|(previous, _)| previous.as_deref() == origin) {
            return Ok(*source);
        }
        let origin = origin.map(str::to_owned);
        let source = self.input.source(SourceKey::Log(self.location.file, origin.clone()), |source| {
            source.origin = origin.clone().or(self.pod.clone());
            source.stem = source.origin.is_none().then(|| self.stem.clone());
        })?;
        self.log = Some((origin, source));
        Ok(source)
    }

    /// Moves a time without a year to the year in which it follows the previous line.
    fn with_year(&mut self, mut time: Timestamp) -> Timestamp {
        if let Some(previous_ns) = self.previous_ns.filter(|_| time.clock == Clock::WithoutYear) {
            let year = DateTime::from_timestamp_nanos(previous_ns).year();
            let date = DateTime::from_timestamp_nanos(time.unix_ns);
            let mut candidates =
                [year, year + 1].into_iter().filter_map(|year| date.with_year(year)?.timestamp_nanos_opt());
            time.unix_ns = candidates.find(|ns| *ns > previous_ns - HALF_YEAR_NS).unwrap_or(time.unix_ns);
        }
        self.previous_ns = Some(time.unix_ns);
        time
    }
}

impl Input {
    pub(super) fn add_sample(
        &mut self,
        source: usize,
        time_ns: Option<i64>,
        key: SeriesKey,
        value: f64,
        location: Location,
    ) {
        if value < 0.0 || !value.is_finite() {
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
