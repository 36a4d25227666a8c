//! Plans the parts of a run that are not about faults.

use std::ops::RangeInclusive;

use recorder_engine::workload::initial_keys::KEY_BYTES_MAX;
use recorder_system::error::OptionError;
use recorder_system::units::{ByteCount, Millis, Size};
use run_folder::spec::{
    Attachment, ClientPlace, DatabaseSpec, KEEPALIVE_TIMEOUT_MS, Mix, Pacing, PendingDefaults, SAMPLE_INTERVAL_MS,
    WorkloadSpec,
};
use terminal_text::bytes_in_words;

use super::{app, conditions, first_given, other_clients, value_size};
use crate::cli::SharedOptions;
use crate::cli::values::members_hint;

const CLOSED_CONCURRENCY: u32 = 16;
/// The default of an open loop on other people's clusters, which it protects.
pub(crate) const OPEN_CONCURRENCY: u32 = 512;
/// On our own clusters, only memory limits it: so many requests in flight take about 150 MB, besides their values.
pub(crate) const OWN_OPEN_CONCURRENCY: u32 = 30_000;
const CLOSED_CONCURRENCY_MAX: u32 = 10_000;
const OPEN_CONCURRENCY_MAX: u32 = 200_000;
pub(super) const CONNECTIONS_MAX: u32 = 1_000;
const KEYS_DEFAULT: u32 = 10_000;
const KEYS_MAX: u32 = 10_000_000;
const DEADLINE_MS_MAX: u64 = 600_000;
const KEEPALIVE_DEFAULT: Millis = Millis(10_000);
const KEEPALIVE_TIMEOUT_MS_MAX: u64 = 600_000;
/// The least `--db-size`.
pub(crate) const DB_BYTES_MIN: u64 = 1_000_000;
/// Below the quota that the recorder gives its members, with room for the workload.
pub(crate) const DB_BYTES_MAX: u64 = 7_000_000_000;
const DB_VALUE_BYTES: RangeInclusive<u64> = 100..=1_000_000;
/// Every member keeps an index of all revisions in memory.
const DB_REVISIONS_MAX: u64 = 10_000_000;

/// Returns the number of members whose names are known in advance: none for those that others started.
pub(super) fn named_members(shared: &SharedOptions) -> u8 {
    let is_unknown = shared.places.cluster.is_docker() || shared.places.endpoints.is_some();
    match shared.places.hosts.len() {
        0 if is_unknown => 0,
        0 => shared.nodes.unwrap_or_default().0,
        hosts => hosts as u8,
    }
}

pub(super) fn check_member(option: &str, name: &str, nodes: u8) -> Result<(), OptionError> {
    let names: Vec<_> = (0..nodes).map(recorder_cluster::etcd::member_name).collect();
    if names.is_empty() || names.iter().any(|known| known == name) {
        return Ok(());
    }
    Err(OptionError::invalid(option, format!("unknown member {name:?}")).hint(format!(
        "{}; add --cluster docker to use the member names of running containers",
        members_hint(option, &names)
    )))
}

pub(super) fn workload(pacing: Pacing, shared: &SharedOptions) -> Result<WorkloadSpec, OptionError> {
    let shared = &shared.with_profile();
    let attachment =
        conditions::attachment(shared.attach.clone().unwrap_or(Attachment::RoundRobin), &shared.conditions.zones);
    if let Attachment::Member(name) = &attachment {
        check_member("--attach", name, named_members(shared))?;
    }
    if let Some(ClientPlace::Member(name)) = &shared.client_at {
        check_member("--client-at", name, named_members(shared))?;
    }
    let ByteCount(value_bytes) = shared.value_size;
    value_size::check_range(value_bytes, 0)?;
    let concurrency = concurrency(shared.concurrency, pacing, value_bytes)?;
    in_range("--connections", shared.connections, 1, CONNECTIONS_MAX)?;
    let keys = shared.keys.unwrap_or(KEYS_DEFAULT);
    in_range("--keys", keys, 1, KEYS_MAX)?;
    // A key contains its number, padded with zeros.
    let digits = (keys - 1).max(1).ilog10() + 1;
    in_range("--key-size", shared.key_size.0, digits, KEY_BYTES_MAX)?;
    let mix = shared.mix.clone().unwrap_or(Mix::PUTS);
    if mix.list > 0 {
        value_size::check_lists(value_bytes, keys)?;
    }
    Ok(WorkloadSpec {
        pacing,
        duration_ms: None,
        operations: None,
        concurrency,
        defaults: PendingDefaults {
            concurrency: shared.concurrency.is_none(),
            keys: shared.keys.is_none(),
            filled: shared.fill_keys.is_none(),
        },
        mix,
        rate_per_s: None,
        load: None,
        connections: shared.connections,
        keys,
        key_distribution: shared.key_distribution,
        key_bytes: shared.key_size.0,
        key_prefix: String::new(),
        filled: shared.fill_keys == Some(true),
        value_bytes,
        deadline_ms: deadline_ms(shared.deadline)?,
        warm_up_ms: shared.warm_up.0,
        attachment,
        client_at: shared.client_at.clone().unwrap_or(ClientPlace::Auto),
        keepalive_ms: Some(shared.keepalive.unwrap_or(KEEPALIVE_DEFAULT).0).filter(|ms| *ms > 0),
        keepalive_timeout_ms: keepalive_timeout_ms(shared)?,
        leases: other_clients::leases(shared)?,
        lock: other_clients::lock(shared)?,
        watchers: other_clients::watchers(shared)?,
        watch_kind: shared.watch_kind.filter(|_| shared.watchers != Some(0)).unwrap_or_default(),
        on_timeout: other_clients::on_timeout(shared)?,
        app: app::spec(shared)?,
        sample_interval_ms: shared.sample_interval.map(|interval| interval.0).filter(|ms| *ms != SAMPLE_INTERVAL_MS),
    })
}

/// Returns `--keepalive-timeout` if it differs from the default.
fn keepalive_timeout_ms(shared: &SharedOptions) -> Result<Option<u64>, OptionError> {
    let Some(Millis(timeout_ms)) = shared.keepalive_timeout else { return Ok(None) };
    if shared.keepalive == Some(Millis(0)) {
        return Err(OptionError::new("--keepalive-timeout", "cannot be used with --keepalive 0"));
    }
    if !(1..=KEEPALIVE_TIMEOUT_MS_MAX).contains(&timeout_ms) {
        return Err(OptionError::new("--keepalive-timeout", "must be greater than 0 and at most 10 minutes"));
    }
    Ok((timeout_ms != KEEPALIVE_TIMEOUT_MS).then_some(timeout_ms))
}

/// Returns what the database is to hold before the run.
pub(super) fn database(shared: &SharedOptions) -> Result<Option<DatabaseSpec>, OptionError> {
    let Some(Size(bytes)) = shared.db_size else {
        let given = first_given([
            ("--db-history", shared.db_history.is_some()),
            ("--db-value-size", shared.db_value_size.is_some()),
        ]);
        return given.map_or(Ok(None), |option| Err(OptionError::new(option, "requires --db-size")));
    };
    if !(DB_BYTES_MIN..=DB_BYTES_MAX).contains(&bytes) {
        return Err(OptionError::new(
            "--db-size",
            "must be between 1MB and 7GB, to stay below the storage quota of 8.6GB",
        ));
    }
    let value_bytes = shared.db_value_size.map_or(DatabaseSpec::default_value_bytes(), |size| size.0);
    if !DB_VALUE_BYTES.contains(&value_bytes) {
        return Err(OptionError::new("--db-value-size", "must be between 0.1kB and 1MB"));
    }
    let history_percent = shared.db_history.map_or(0, |share| share.0.round() as u8);
    let database = DatabaseSpec { bytes, history_percent, value_bytes };
    if database.revisions() > DB_REVISIONS_MAX {
        let size = bytes_in_words(bytes);
        let cause = format!(
            "filling {size} with {value_bytes}-byte values would exceed the limit of {DB_REVISIONS_MAX} revisions"
        );
        return Err(OptionError::invalid("--db-value-size", cause)
            .hint(format!("use at least {}kB", bytes.div_ceil(DB_REVISIONS_MAX) as f64 / 1e3)));
    }
    Ok(Some(database))
}

/// Returns the limit on concurrent operations, or the default for a pacing.
pub(super) fn concurrency(typed: Option<u32>, pacing: Pacing, value_bytes: u32) -> Result<u32, OptionError> {
    let default = if pacing == Pacing::Closed { CLOSED_CONCURRENCY } else { OPEN_CONCURRENCY };
    let concurrency = typed.unwrap_or(value_size::cap_default_concurrency(value_bytes, default));
    let max = if pacing == Pacing::Closed { CLOSED_CONCURRENCY_MAX } else { OPEN_CONCURRENCY_MAX };
    in_range("--concurrency", concurrency, 1, max)?;
    value_size::check_concurrency(value_bytes, concurrency)?;
    Ok(concurrency)
}

pub(super) fn deadline_ms(Millis(deadline_ms): Millis) -> Result<u64, OptionError> {
    if !(1..=DEADLINE_MS_MAX).contains(&deadline_ms) {
        return Err(OptionError::new("--deadline", "must be greater than 0 and at most 10 minutes"));
    }
    Ok(deadline_ms)
}

pub(super) fn in_range(option: &str, value: u32, min: u32, max: u32) -> Result<(), OptionError> {
    if (min..=max).contains(&value) {
        return Ok(());
    }
    Err(OptionError::new(option, format!("{value} is out of range"))
        .hint(format!("use a value between {min} and {max}")))
}
