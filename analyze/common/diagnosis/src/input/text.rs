//! Reads a text file line by line: logs, metrics pages and dumps, in any mixture.

use std::io::Read;
use std::path::Path;

use chrono::{DateTime, Datelike};
use telemetry::log::{self, Entry, EventKind, Level, Line, Step};
use telemetry::metrics::{Sample, Scrape};
use telemetry::time::{Clock, SECOND, Timestamp};

use super::collected::{IDS_MAX, Input};
use super::file::{Location, ReadError};
use super::marks::Mark;
use super::page::SeriesKey;
use super::problems::Reporter;
use super::source::SourceKey;
use super::wrapped::WrappedRecord;
use super::{etcdctl, lines, paths};
use crate::span::{Span, UNDATED_NS};
use crate::words::printable;

const HALF_YEAR_NS: i64 = 183 * 86_400 * SECOND;
/// A temporary etcd on a copy of the data runs no longer.
const COPY_NS: i64 = 60 * SECOND;

/// A line that any Go program could have written is a member's if one of its lines is this near.
const NEAR_LINES: u64 = 20;

struct TextReader<'a> {
    /// The first line and the text so far of a JSON document that has several lines.
    document: Option<(Location, String)>,
    wrapped: WrappedRecord,
    /// Until when the lines come from a temporary etcd, and not from the member.
    copy_until_ns: Option<i64>,
    /// The latest line that is certainly a member's, and the program in its prefix.
    confirmed: Option<(u64, String)>,
    /// A fatal line that a stack trace may yet show to be a member's.
    unconfirmed: Option<(Location, String)>,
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

pub(super) fn read(input: &mut Input, reader: impl Read, is_interrupted: &dyn Fn() -> bool) -> Result<(), ReadError> {
    let mut text = TextReader {
        location: Location { file: input.files.len() - 1, line: 0 },
        pod: paths::pod(Path::new(&input.summary().path)),
        stem: paths::stem(&input.summary().path),
        input,
        document: None,
        wrapped: WrappedRecord::default(),
        copy_until_ns: None,
        confirmed: None,
        unconfirmed: None,
        log: None,
        previous_ns: None,
        scrape: None,
        page: None,
    };
    let result = lines::for_each(reader, is_interrupted, |line| text.handle(line));
    text.wrapped.finish().iter().try_for_each(|(location, line)| text.add_any(line, *location))?;
    result.and_then(|()| text.end_document())
}

impl TextReader<'_> {
    fn handle(&mut self, text: &str) -> Result<(), ReadError> {
        self.location.line += 1;
        if let Some((_, document)) = &mut self.document {
            let is_inside = text.starts_with([' ', '\t', '"']) && document.len() < lines::LINE_BYTES_MAX;
            if is_inside || text.starts_with(['}', ']']) {
                *document += text.trim();
                return if is_inside { Ok(()) } else { self.end_document() };
            }
            self.end_document()?;
        }
        if matches!(text.trim_end(), "{" | "[") {
            self.document = Some((self.location, text.trim_end().to_owned()));
            return Ok(());
        }
        if self.wrapped.wants(text) {
            let ready = self.wrapped.push(self.location, text);
            return ready.iter().try_for_each(|(location, line)| self.add_any(line, *location));
        }
        self.add_any(text, self.location)
    }

    /// Adds a line of any kind.
    fn add_any(&mut self, text: &str, location: Location) -> Result<(), ReadError> {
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
        self.add_text(text, location)
    }

    fn end_document(&mut self) -> Result<(), ReadError> {
        self.document.take().map_or(Ok(()), |(location, text)| self.add_text(&text, location))
    }

    /// Adds a line or a JSON document.
    fn add_text(&mut self, text: &str, location: Location) -> Result<(), ReadError> {
        if text.len() >= lines::LINE_BYTES_MAX {
            self.input.summary().problem =
                Some("has a line or a JSON document of more than 32 MiB; export one record per line".to_owned());
        }
        if etcdctl::is_empty_response(text) {
            return Ok(());
        }
        let rows = if text.starts_with("{\"level\"") { Vec::new() } else { etcdctl::parse(text) };
        if !rows.is_empty() {
            return rows.into_iter().try_for_each(|row| self.input.add_row(row, location));
        }
        let Some(lines) = log::unpack(text) else { return self.add_entry(&log::unquote(text), location) };
        self.input.summary().other_lines += u64::from(lines.is_empty());
        lines.iter().try_for_each(|line| self.add_entry(line, location))
    }

    fn add_entry(&mut self, text: &str, location: Location) -> Result<(), ReadError> {
        match Entry::parse(text) {
            Some(Entry::Member(line)) => {
                self.confirmed = Some((location.line, line.program.to_owned()));
                return self.add_line(&line, location);
            }
            Some(Entry::Unconfirmed(line)) if self.continues_log(&line, location) => {
                return self.add_line(&line, location);
            }
            Some(Entry::Unconfirmed(line)) if line.problem.is_some_and(|problem| problem.level == Level::Fatal) => {
                self.unconfirmed.take_if(|(first, _)| location.line > first.line + NEAR_LINES);
                self.unconfirmed.get_or_insert((location, text.to_owned()));
            }
            Some(Entry::ServerTrace) => {
                if let Some((first, text)) =
                    self.unconfirmed.take().filter(|(first, _)| location.line <= first.line + 5 * NEAR_LINES)
                    && let Some(Entry::Unconfirmed(line)) = Entry::parse(&text)
                {
                    return self.add_line(&line, first);
                }
            }
            Some(Entry::Client(problem, time)) => {
                self.input.summary().client_errors += 1;
                let time_ns = time.filter(|time| time.clock == Clock::Utc).map(|time| time.unix_ns);
                self.input.problems.add(Reporter::Client, problem, None, time_ns, location);
                return Ok(());
            }
            _ => {}
        }
        self.input.summary().other_lines += 1;
        Ok(())
    }

    fn continues_log(&self, line: &Line<'_>, location: Location) -> bool {
        self.log.as_ref().is_some_and(|(origin, _)| origin.as_deref() == line.origin)
            && self
                .confirmed
                .as_ref()
                .is_some_and(|(latest, program)| location.line <= latest + NEAR_LINES && program == line.program)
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
        match self.input.target(sample.labels())? {
            Some(source) => Ok(source),
            None => {
                let key = SourceKey::Scrapes(self.location.file, None);
                self.input.source(key, |source| source.stem = Some(self.stem.clone()))
            }
        }
    }

    fn untimed_source(&mut self, key: SeriesKey, sample: &Sample<'_>) -> Result<usize, ReadError> {
        // Copied from Prometheus' table of results.
        if let Some(target) = self.input.target(sample.labels())? {
            return Ok(target);
        }
        let current = self.page.filter(|page| !self.input.sources[*page].page.iter().any(|page| page.ends_before(key)));
        if current.is_none() {
            let key = SourceKey::Page(self.location.file, self.location.line);
            self.page = Some(self.input.source(key, |source| source.stem = Some(self.stem.clone()))?);
        }
        Ok(self.page.expect("a page has begun"))
    }

    fn add_line(&mut self, line: &Line<'_>, location: Location) -> Result<(), ReadError> {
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
        source.cluster = line.identity.cluster.or(source.cluster);
        if let Some(name) = line.identity.name {
            source.name = Some(name.to_owned());
        }
        if let Some((id, host)) = line.identity.peer.filter(|_| self.input.listings.len() < IDS_MAX) {
            self.input.listings.entry(id).or_default().host.get_or_insert_with(|| host.to_owned());
        }
        for (name, host) in line.identity.initial_members().take(IDS_MAX.saturating_sub(self.input.names_by_host.len()))
        {
            let names = self.input.names_by_host.entry(host.to_owned()).or_default();
            names.extend((names.len() < 2).then(|| name.to_owned()));
        }
        // A panic has no timestamp.
        let latest_ns = source.logged.filter(|span| span.is_dated()).map(|span| span.end_ns);
        let time_ns = time.map(|time| time.unix_ns).or(latest_ns.filter(|_| line.event.is_none()));
        let instant = Span::instant(time_ns.unwrap_or(UNDATED_NS));
        if latest_ns.is_none() || time_ns.is_some() {
            source.logged =
                Some(source.logged.filter(|span| span.is_dated()).map_or(instant, |logged| logged.hull(instant)));
        }
        if let Some(problem) = line.problem {
            source.clocks.extend(time.map(|time| time.clock).filter(|_| source.clocks.is_empty()));
            self.input.problems.add(Reporter::Member(index), problem, line.quote.as_deref(), time_ns, location);
            // The text of the error decides: a probe that fails for a certificate says nothing about the network.
            if problem.failure().is_some_and(|failure| !failure.is_secondary() || failure.is_tls()) {
                return Ok(());
            }
        }
        if line.event.is_some_and(|event| event.kind == EventKind::Started) {
            self.copy_until_ns = line.starts_copy.then_some(instant.end_ns + COPY_NS);
        }
        if self.copy_until_ns.is_some_and(|until_ns| instant.end_ns <= until_ns) {
            return Ok(());
        }
        // The request for a compaction lasts as long as that does.
        if let Some(event) = line.event.as_ref().filter(|event| event.step != Some(Step::Compaction)) {
            source.clocks.extend(time.map(|time| time.clock));
            source.untimed_events += u64::from(time.is_none());
            self.input.marks.add(Mark::new(index, event, instant.end_ns, location));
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
