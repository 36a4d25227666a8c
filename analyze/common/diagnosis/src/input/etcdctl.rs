//! Reads the output of etcdctl's `endpoint status`, `endpoint health`, `member list` and `alarm list`, as plain text, as
//! a table or as JSON, and the same tables of etcdctl's version 2 and of talosctl.

use std::num::NonZeroU16;

use itertools::Itertools;
use serde_json::Value;
use telemetry::log::{Problem, ProblemKind, Subject};
use telemetry::time::parse_duration;
use telemetry::{Version, parse_id, parse_version};

use super::collected::Input;
use super::file::{Location, ReadError};
use super::problems::Reporter;
use super::source::{Listing, SourceKey, Status};
use crate::words::printable;

/// A row of the output.
#[derive(Debug)]
pub(super) enum Row {
    Endpoint(Box<Endpoint>),
    Member(u64, Listing),
    Alarm(Option<u64>, Problem),
}

/// The result of a request to one member.
#[derive(Debug, Default)]
pub(super) struct Endpoint {
    address: String,
    id: Option<u64>,
    cluster: Option<u64>,
    version: Option<Version>,
    status: Status,
    problem: Option<Problem>,
}

impl Endpoint {
    /// Returns the row, with the errors that a text has.
    fn into_row(mut self, errors: &str) -> Row {
        let known = Problem::from_client_error(errors).filter(|problem| problem.failure().is_some());
        let has_error = self.status.has_responded
            && ["etcdserver:", "alarm:", "Alarm", "[\""].iter().any(|part| errors.contains(part));
        self.problem = known.or(has_error.then(|| Problem::new(ProblemKind::Unrecognized(0))));
        self.status.has_error = self.problem.is_some();
        Row::Endpoint(Box::new(self))
    }
}

/// Returns the rows in a line or in a JSON document; none for other text.
pub(super) fn parse(text: &str) -> Vec<Row> {
    if !text.starts_with(['{', '[']) {
        return parse_line(text).into_iter().collect();
    }
    let has_key = ["ndpoint\"", "\"members\"", "\"alarms\""].iter().any(|key| text.contains(key));
    let Some(Ok(document)) = has_key.then(|| serde_json::from_str::<Value>(text)) else { return Vec::new() };
    let lists = [&document, &document["members"], &document["alarms"]];
    lists.into_iter().filter_map(Value::as_array).flatten().filter_map(parse_object).collect()
}

/// Whether it is the JSON of `alarm list` without an alarm.
pub(super) fn is_empty_response(text: &str) -> bool {
    text == "{}"
        || text.starts_with("{\"header\":")
            && serde_json::from_str::<Value>(text)
                .is_ok_and(|document| document.as_object().is_some_and(|keys| keys.len() == 1))
}

fn parse_line(text: &str) -> Option<Row> {
    if let Some(rest) = text.strip_prefix("Failed to get the status of endpoint ") {
        let (url, error) = rest.split_once(' ')?;
        return health(url, false, error);
    }
    let (url, rest) = text.split_once(' ')?;
    if rest.starts_with("is healthy: ") || rest.starts_with("is unhealthy: ") {
        return health(url, rest.starts_with("is healthy"), rest);
    }
    if !url.ends_with([',', '|', '│']) && !url.starts_with("memberID:") {
        return parse_version_2(url, rest).or_else(|| parse_talos(url, rest.trim_start()));
    }
    let cells = text.trim_matches(['|', '│', ',']).split(['|', '│']).flat_map(|cell| cell.split(", "));
    match &cells.map(str::trim).collect_vec()[..] {
        [id, "started" | "unstarted", name, peer, client, rest @ ..] => {
            Some(member(parse_id(id)?, name, peer, client, rest.first() == Some(&"true")))
        }
        [url, verdict @ ("true" | "false"), _took, ..] => health(url, *verdict == "true", text),
        [url, id, version, rest @ ..] if parse_version(version).is_some() => {
            let endpoint = Endpoint {
                address: address(url)?,
                id: parse_id(id),
                version: parse_version(version),
                ..Endpoint::default()
            };
            Some(Endpoint { status: parse_status(rest)?, ..endpoint }.into_row(text))
        }
        // A table wraps a long error into further lines.
        _ if text.contains("alarm:") => {
            let id = url.strip_prefix("memberID:").and_then(|id| id.parse().ok());
            Some(Row::Alarm(id, Problem::from_client_error(text)?))
        }
        _ => None,
    }
}

/// Parses the cells after the version. Each release has added some, but cells of the same type keep their order.
fn parse_status(cells: &[&str]) -> Option<Status> {
    let mut flags = cells.iter().take_while(|cell| cell.parse::<u64>().is_err()).filter_map(|cell| cell.parse().ok());
    let mut numbers = cells.iter().filter_map(|cell| cell.parse().ok());
    let mut sizes = cells.iter().copied().filter_map(parse_size);
    Some(Status {
        has_responded: true,
        is_leader: Some(flags.next()?),
        is_learner: flags.next() == Some(true),
        term: numbers.next(),
        index: numbers.next(),
        applied_index: numbers.next(),
        file_bytes: sizes.next(),
        used_bytes: sizes.next(),
        quota_bytes: sizes.next(),
        ..Status::default()
    })
}

/// Parses `ID: name=NAME peerURLs=URL clientURLs=URL` and `member ID is healthy: ... from URL`.
fn parse_version_2(first: &str, rest: &str) -> Option<Row> {
    if first == "member" {
        let (id, state) = rest.split_once(" is ")?;
        let url = state.split([' ', '[', ']']).find(|word| word.starts_with("http"))?;
        let status = Status { has_responded: state.starts_with("healthy"), ..Status::default() };
        return Some(
            Endpoint { address: address(url)?, id: Some(parse_id(id)?), status, ..Endpoint::default() }.into_row(""),
        );
    }
    let id = parse_id(first.strip_suffix(':')?.trim_end_matches("[unstarted]"))?;
    let [name, peer, client] =
        ["name=", "peerURLs=", "clientURLs="].map(|key| rest.split(' ').find_map(|word| word.strip_prefix(key)));
    Some(member(id, name.unwrap_or_default(), peer?, client.unwrap_or_default(), false))
}

/// Parses the cells after the node in `talosctl etcd members` and `talosctl etcd status`.
fn parse_talos(node: &str, rest: &str) -> Option<Row> {
    let id = rest.split(' ').next().filter(|id| id.len() >= 12).and_then(parse_id)?;
    match rest.split_whitespace().collect_vec()[1..] {
        [name, peer, client, learner @ ("true" | "false")] if peer.contains("://") => {
            Some(member(id, name, peer, client, learner == "true"))
        }
        [peer, learner @ ("true" | "false")] if peer.contains("://") => {
            Some(member(id, "", peer, "", learner == "true"))
        }
        [size, unit, _, _, _, leader, index, term, ref others @ ..] => {
            let status = Status {
                has_responded: true,
                is_leader: Some(parse_id(leader) == Some(id)),
                is_learner: others.contains(&"true"),
                term: Some(term.parse().ok()?),
                index: Some(index.parse().ok()?),
                applied_index: others.first().and_then(|index| index.parse().ok()),
                file_bytes: Some(parse_size(&format!("{size} {unit}"))?),
                ..Status::default()
            };
            Some(Endpoint { address: printable(node), id: Some(id), status, ..Endpoint::default() }.into_row(rest))
        }
        _ => None,
    }
}

fn parse_size(text: &str) -> Option<f64> {
    let (number, unit) = text.split_once(' ')?;
    let power = ["B", "kB", "MB", "GB", "TB"].iter().position(|known| *known == unit)?;
    Some(number.parse::<f64>().ok()? * 1e3_f64.powi(power as i32))
}

fn parse_object(row: &Value) -> Option<Row> {
    if let Some(id) = row["ID"].as_u64().or(parse_id(string(&row["ID"]))) {
        let [name, peer, client] = [&row["name"], &row["peerURLs"][0], &row["clientURLs"][0]].map(string);
        return Some(member(id, name, peer, client, row["isLearner"] == true));
    }
    if let Some(alarm) = row.get("alarm") {
        let name = alarm.as_str().or(["", "NOSPACE", "CORRUPT"].get(alarm.as_u64().unwrap_or(0) as usize).copied())?;
        return Some(Row::Alarm(row["memberID"].as_u64(), Problem::from_client_error(name)?));
    }
    if let Some(is_healthy) = row["health"].as_bool() {
        return health(
            string(&row["endpoint"]),
            is_healthy,
            &format!("{} {}", string(&row["took"]), string(&row["error"])),
        );
    }
    let fields = &row["Status"];
    let id = fields["header"]["member_id"].as_u64()?;
    let status = Status {
        has_responded: true,
        is_leader: Some(fields["leader"] == id),
        is_learner: fields["isLearner"] == true,
        term: fields["raftTerm"].as_u64(),
        index: fields["raftIndex"].as_u64(),
        applied_index: fields["raftAppliedIndex"].as_u64(),
        revision: fields["header"]["revision"].as_u64(),
        file_bytes: fields["dbSize"].as_f64(),
        used_bytes: fields["dbSizeInUse"].as_f64(),
        quota_bytes: fields["dbSizeQuota"].as_f64(),
        ..Status::default()
    };
    let endpoint = Endpoint {
        address: address(string(&row["Endpoint"]))?,
        id: Some(id),
        cluster: fields["header"]["cluster_id"].as_u64(),
        version: parse_version(string(&fields["version"])),
        status,
        problem: None,
    };
    Some(endpoint.into_row(&fields["errors"].to_string()))
}

fn string(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn health(url: &str, is_healthy: bool, text: &str) -> Option<Row> {
    let took_ns = text.split([' ', '|', '│', ',']).find_map(parse_duration).filter(|_| is_healthy);
    let status = Status { has_responded: is_healthy || text.contains("Alarm"), took_ns, ..Status::default() };
    Some(Endpoint { address: address(url)?, status, ..Endpoint::default() }.into_row(text))
}

fn member(id: u64, name: &str, peer_urls: &str, client_urls: &str, is_learner: bool) -> Row {
    let listing = Listing {
        name: Some(printable(name)).filter(|name| !name.is_empty()),
        host: address(peer_urls)
            .and_then(|address| Some(address.rsplit_once(':')?.0.trim_matches(['[', ']']).to_owned())),
        endpoint: address(client_urls),
        has_peer_tls: Some(!peer_urls.contains("http://")),
        is_learner,
        // A member publishes its name and its client URLs when it first starts.
        is_unstarted: name.is_empty() && client_urls.is_empty(),
        location: None,
    };
    Row::Member(id, listing)
}

/// Returns the host and the port of the first of some URLs, without a user. OpenShift lists local sockets with port 0.
fn address(urls: &str) -> Option<String> {
    let address = urls.split(',').next()?.trim_end_matches('/').rsplit(['/', '@']).next()?;
    address.rsplit_once(':')?.1.parse::<NonZeroU16>().ok().map(|_| printable(address))
}

impl Input {
    pub(super) fn add_row(&mut self, row: Row, location: Location) -> Result<(), ReadError> {
        self.summary().rows += 1;
        match row {
            Row::Member(id, listing) => {
                self.listings.insert(id, Listing { location: Some(location), ..listing });
            }
            Row::Alarm(id, mut problem) => {
                if let (ProblemKind::Known(_, subject), Some(id @ 1..)) = (&mut problem.kind, id) {
                    *subject = Subject::Member(id);
                }
                self.problems.add(Reporter::Status, problem, None, None, location);
            }
            Row::Endpoint(endpoint) => {
                let Endpoint { address, id, cluster, version, status, problem } = *endpoint;
                let index =
                    self.source(SourceKey::Endpoint(address.clone(), id), |source| source.origin = Some(address))?;
                let source = &mut self.sources[index];
                source.is_etcd = true;
                source.ids.extend(id);
                source.cluster = cluster.or(source.cluster);
                source.settings.version = version.or(source.settings.version);
                source.statuses.retain(|earlier| earlier.has_responded != status.has_responded);
                source.statuses.push(Status { location, ..status });
                if let Some(problem) = problem {
                    self.problems.add(Reporter::Member(index), problem, None, None, location);
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(43), failure_persistence: None, ..Default::default() })]

        #[test]
        fn status_is_the_same_in_any_layout(member in 1_u64.., leads: bool, separator in r", | +\| +| +│ +", cut in 0..90_usize) {
            let cells = ["https://u:secret@[::1]:2379", &format!("{member:x}"), "3.5.9", "20 kB", &leads.to_string(), "false", "7", "90"];
            let border = separator.trim_start_matches([',', ' ']);
            let line = format!("{border}{}", cells.join(&separator));
            let [Row::Endpoint(endpoint)] = &parse(&line)[..] else { panic!("{line}") };
            let Endpoint { address, id, status, .. } = &**endpoint;
            prop_assert_eq!((status.term, status.index, status.file_bytes), (Some(7), Some(90), Some(20e3)));
            prop_assert_eq!((address.as_str(), *id, status.is_leader), ("[::1]:2379", Some(member), Some(leads)));
            parse(&line.chars().take(cut).collect::<String>());
        }
    }
}
