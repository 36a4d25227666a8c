//! Reads JSON documents: responses of Prometheus, and the output of `recorder status`.

use std::io::{BufReader, Read};

use serde::Deserialize;
use serde::de::DeserializeOwned;
use telemetry::log::Problem;
use telemetry::metrics::prometheus::{QueryResult, Response};
use telemetry::time::from_unix_seconds;

use super::collected::Input;
use super::file::{Location, ReadError};
use super::page::SeriesKey;
use super::problems::Reporter;
use super::source::SourceKey;
use crate::words::printable;

/// A document is held in memory, which takes about three times its size.
const DOCUMENT_BYTES_MAX: u64 = 512 << 20;

#[derive(Debug, Clone, Copy)]
pub(super) enum Kind {
    Prometheus,

    /// The lines of `recorder status --format json`.
    Status,
}

impl Kind {
    pub(super) fn recognize(head: &str) -> Option<Self> {
        let first_key = head.trim_start().strip_prefix('{')?.split('"').nth(1)?;
        match first_key {
            // Loki has the same API.
            _ if head.contains("\"streams\"") => None,
            "status" | "data" if head.contains("\"resultType\"") || head.contains("\"errorType\"") => {
                Some(Self::Prometheus)
            }

            "time" if head.contains("\"members\"") && head.contains("\"member_id\"") => Some(Self::Status),
            _ => None,
        }
    }
}

#[derive(Deserialize)]
struct Status {
    members: Vec<StatusRow>,
}

#[derive(Deserialize)]
struct StatusRow {
    #[serde(default)]
    alarms: Vec<String>,
    member: String,
    member_id: Option<String>,
}

pub(super) fn read(input: &mut Input, kind: Kind, reader: impl Read) -> Result<(), ReadError> {
    match kind {
        Kind::Prometheus => for_each(reader, |response| add_response(input, response)),
        Kind::Status => for_each(reader, |status: Status| {
            input.summary().rows = status.members.len();
            let location = Location { file: input.files.len() - 1, line: 0 };
            for row in status.members {
                for alarm in row.alarms.iter().filter_map(|alarm| Problem::from_client_error(alarm)) {
                    input.problems.add(Reporter::Status, alarm, None, None, location);
                }
                if let Some(id) = row.member_id.as_deref().and_then(telemetry::parse_id) {
                    input.listings.entry(id).or_default().name.get_or_insert_with(|| printable(&row.member));
                }
            }
            Ok(())
        }),
    }
}

/// Calls `handle` with each document of a file.
fn for_each<T: DeserializeOwned>(
    reader: impl Read,
    mut handle: impl FnMut(T) -> Result<(), ReadError>,
) -> Result<(), ReadError> {
    let mut limited = reader.take(DOCUMENT_BYTES_MAX);
    let mut failure = None;
    for document in serde_json::Deserializer::from_reader(BufReader::new(&mut limited)).into_iter() {
        match document {
            Ok(document) => handle(document)?,
            Err(error) => failure = Some(error.line()),
        }
    }
    // The parser's message may quote the content.
    match failure {
        None => Ok(()),
        Some(_) if limited.limit() == 0 => {
            Err(ReadError::File("has more than 512 MiB of JSON; query shorter ranges".into()))
        }
        Some(line) => Err(ReadError::File(format!("is damaged or cut off at line {line}; save it again"))),
    }
}

fn add_response(input: &mut Input, response: Response<QueryResult>) -> Result<(), ReadError> {
    let Some(data) = response.data else {
        return Err(ReadError::File("is an error response from Prometheus; use recorder collect --prometheus".into()));
    };
    if !data.result.is_empty() && data.result.iter().all(|series| !series.metric.contains_key("__name__")) {
        return Err(ReadError::File(
            "has only computed series, such as rates or quantiles; use recorder collect --prometheus".into(),
        ));
    }
    let location = Location { file: input.files.len() - 1, line: 0 };
    for series in &data.result {
        let label = |name: &str| series.metric.get(name).map(String::as_str);
        let Some(key) = label("__name__").and_then(|name| SeriesKey::parse(name, label)) else { continue };
        let source = match input.target(series.metric.iter().map(|(name, value)| (name.as_str(), value.as_str())))? {
            Some(source) => source,
            None => input.source(SourceKey::Scrapes(location.file, None), |_| {})?,
        };
        for (seconds, value) in series.values.iter().chain(&series.value) {
            if let Some((time_ns, value)) = from_unix_seconds(*seconds).zip(value.parse().ok()) {
                input.add_sample(source, Some(time_ns), key, value, location);
            }
        }
    }
    Ok(())
}
