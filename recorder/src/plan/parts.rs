//! Parses the parts of a run that are not about faults.

use std::ops::RangeInclusive;

use run_folder::spec::{Attachment, ClientPlace, DatabaseSpec, Mix, Pacing, Peer, Target, WorkloadSpec};

use super::{other_clients, value_size};
use crate::cli::{ClusterKind, SharedOptions};
use crate::system::error::{Error, Result};
use crate::system::units;
use crate::workload::initial_keys::KEY_BYTES_MAX;

const CLOSED_CONCURRENCY: u32 = 16;
const OPEN_CONCURRENCY: u32 = 512;
const CONCURRENCY_MAX: u32 = 10_000;
pub(super) const CONNECTIONS_MAX: u32 = 1_000;
const KEYS_MAX: u32 = 10_000_000;
const DEADLINE_MS_MAX: u64 = 600_000;
const DB_BYTES_MIN: u64 = 1_000_000;
/// Below the quota that the recorder gives its members, with room for the workload.
const DB_BYTES_MAX: u64 = 7_000_000_000;
const DB_VALUE_BYTES: RangeInclusive<u64> = 100..=1_000_000;
/// Every member keeps an index of all revisions in memory.
const DB_REVISIONS_MAX: u64 = 10_000_000;

pub(super) fn parse_peer(option: &str, text: &str, nodes: u8) -> Result<Peer> {
    match text {
        "leader" => Ok(Peer::Leader),
        "other-follower" => Ok(Peer::OtherFollower),
        name => Ok(Peer::Member(member(option, name, nodes)?)),
    }
}

pub(super) fn parse_target(option: &str, text: &str, nodes: u8) -> Result<Target> {
    match text {
        "leader" => Ok(Target::Leader),
        "follower" => Ok(Target::Follower),
        "all" => Ok(Target::All),
        "all-but-leader" => Ok(Target::AllButLeader),
        name => Ok(Target::Member(member(option, name, nodes)?)),
    }
}

pub(super) fn attachment(shared: &SharedOptions, default: Attachment) -> Result<Attachment> {
    match shared.attach.as_deref() {
        None => Ok(default),
        Some("round-robin") => Ok(Attachment::RoundRobin),
        Some("leader") => Ok(Attachment::Leader),
        Some("target") => Ok(Attachment::Target),
        Some("healthy-follower") => Ok(Attachment::HealthyFollower),
        Some(name) => Ok(Attachment::Member(member("--attach", name, named_members(shared))?)),
    }
}

fn client_place(shared: &SharedOptions) -> Result<ClientPlace> {
    match shared.client_at.as_deref() {
        None => Ok(ClientPlace::Auto),
        Some("host") => Ok(ClientPlace::Host),
        Some("own") => Ok(ClientPlace::Own),
        Some("target") => Ok(ClientPlace::Target),
        Some(name) => Ok(ClientPlace::Member(member("--client-at", name, named_members(shared))?)),
    }
}

/// Returns the number of members whose names are known in advance: none for those that others started.
pub(super) fn named_members(shared: &SharedOptions) -> u8 {
    let is_unknown = shared.places.cluster == ClusterKind::Docker || shared.places.endpoints.is_some();
    match shared.places.hosts.len() {
        0 if is_unknown => 0,
        0 => shared.nodes,
        hosts => hosts as u8,
    }
}

fn member(option: &str, name: &str, nodes: u8) -> Result<String> {
    let names: Vec<_> = (0..nodes).map(crate::etcd::member_name).collect();
    if names.is_empty() || names.iter().any(|known| known == name) {
        return Ok(name.to_owned());
    }
    Err(Error::usage(format!(
        "{option}: there is no member {name:?}; the members are {}; those of containers with other names are known with \
         --cluster docker",
        names.join(", ")
    )))
}

pub(super) fn workload(pacing: Pacing, attachment: Attachment, shared: &SharedOptions) -> Result<WorkloadSpec> {
    value_size::check_range(shared.value_size, 0)?;
    let concurrency = concurrency(shared.concurrency, pacing, shared.value_size)?;
    in_range("--connections", shared.connections, 1, CONNECTIONS_MAX)?;
    in_range("--keys", shared.keys, 1, KEYS_MAX)?;
    // A key contains its number, padded with zeros.
    let digits = (shared.keys - 1).max(1).ilog10() + 1;
    in_range("--key-size", shared.key_size, digits, KEY_BYTES_MAX)?;
    let mix = mix(&shared.mix)?;
    if mix.list > 0 {
        value_size::check_lists(shared.value_size, shared.keys)?;
    }
    Ok(WorkloadSpec {
        pacing,
        duration_ms: None,
        operations: None,
        concurrency,
        mix,
        rate_per_s: None,
        load: None,
        connections: shared.connections,
        keys: shared.keys,
        key_distribution: shared.key_distribution,
        key_bytes: shared.key_size,
        key_prefix: String::new(),
        filled: false,
        value_bytes: shared.value_size,
        deadline_ms: deadline_ms(&shared.deadline)?,
        warm_up_ms: units::seconds_ms("--warm-up", &shared.warm_up)?,
        attachment,
        client_at: client_place(shared)?,
        keepalive_ms: Some(units::seconds_ms("--keepalive", &shared.keepalive)?).filter(|ms| *ms > 0),
        leases: other_clients::leases(shared)?,
        lock: other_clients::lock(shared)?,
        watchers: other_clients::watchers(shared)?,
        on_timeout: other_clients::on_timeout(shared)?,
    })
}

/// Returns what the database is to hold before the run.
pub(super) fn database(shared: &SharedOptions) -> Result<Option<DatabaseSpec>> {
    let Some(size) = &shared.db_size else { return Ok(None) };
    let bytes = units::bytes("--db-size", size)?;
    if !(DB_BYTES_MIN..=DB_BYTES_MAX).contains(&bytes) {
        return Err(Error::usage(format!(
            "--db-size {size} is not between 1MB and 7GB: a member refuses writes at 8.6GB"
        )));
    }
    let history = shared.db_history.as_ref().map_or(Ok(0.0), |share| units::percent("--db-history", share))?;
    let value_bytes =
        shared.db_value_size.as_deref().map_or(Ok(DatabaseSpec::default_value_bytes()), db_value_bytes)?;
    let database = DatabaseSpec { bytes, history_percent: history.round() as u8, value_bytes };
    if database.revisions() > DB_REVISIONS_MAX {
        return Err(Error::usage(format!(
            "--db-value-size: {size} in values of {value_bytes} bytes is more than {DB_REVISIONS_MAX} revisions; use at least {}kB",
            bytes.div_ceil(DB_REVISIONS_MAX) as f64 / 1e3
        )));
    }
    Ok(Some(database))
}

fn db_value_bytes(text: &str) -> Result<u64> {
    let bytes = units::bytes("--db-value-size", text)?;
    if !DB_VALUE_BYTES.contains(&bytes) {
        return Err(Error::usage(format!("--db-value-size {text} is not between 0.1kB and 1MB")));
    }
    Ok(bytes)
}

/// Returns the limit on concurrent operations, or the default for a pacing.
pub(super) fn concurrency(typed: Option<u32>, pacing: Pacing, value_bytes: u32) -> Result<u32> {
    let default = if pacing == Pacing::Closed { CLOSED_CONCURRENCY } else { OPEN_CONCURRENCY };
    let concurrency = typed.unwrap_or(value_size::cap_default_concurrency(value_bytes, default));
    in_range("--concurrency", concurrency, 1, CONCURRENCY_MAX)?;
    value_size::check_concurrency(value_bytes, concurrency)?;
    Ok(concurrency)
}

pub(super) fn deadline_ms(typed: &str) -> Result<u64> {
    let deadline_ms = units::seconds_ms("--deadline", typed)?;
    if !(1..=DEADLINE_MS_MAX).contains(&deadline_ms) {
        return Err(Error::usage("--deadline must be longer than 0 and at most 10 minutes"));
    }
    Ok(deadline_ms)
}

pub(super) fn in_range(option: &str, value: u32, min: u32, max: u32) -> Result<()> {
    if (min..=max).contains(&value) {
        return Ok(());
    }
    Err(Error::usage(format!("{option} is {value}; it must be between {min} and {max}")))
}

pub(super) fn mix(text: &str) -> Result<Mix> {
    let mut mix = Mix::default();
    for part in text.split(',') {
        let (kind, weight) = part.trim().split_once('=').unwrap_or((part.trim(), "1"));
        let weight: u32 = weight
            .parse()
            .ok()
            .filter(|weight| *weight <= 1_000_000)
            .ok_or_else(|| Error::usage(format!("--mix: {weight:?} is not a weight from 0 to 1000000")))?;
        let slot = match kind {
            "put" => &mut mix.put,
            "get" => &mut mix.get,
            "get_serializable" => &mut mix.get_serializable,
            "txn" => &mut mix.txn,
            "delete" => &mut mix.delete,
            "list" => &mut mix.list,
            _ => {
                return Err(Error::usage(format!(
                    "--mix: there is no kind {kind:?}; the kinds are put, get, get_serializable, txn, delete, list"
                )));
            }
        };
        if std::mem::replace(slot, weight) != 0 {
            return Err(Error::usage(format!("--mix: {kind} is there twice")));
        }
    }
    if mix == Mix::default() {
        return Err(Error::usage("--mix: all weights are 0"));
    }
    Ok(mix)
}
