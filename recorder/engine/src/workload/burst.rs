//! Sends a burst of load to one member, for `--do write-burst` and `--do read-burst`. Its requests are the fault, so
//! they are counted, but not recorded as operations.

use std::sync::Arc;
use std::time::Duration;

use etcd_client::{GetOptions, KvClient};
use futures_util::future::join_all;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::maintenance::Seen;
use recorder_cluster::cluster::write_budget::WriteBudget;
use recorder_cluster::transport::client::{client, reason};
use recorder_system::error::Result;
use run_folder::RunSpec;
use run_folder::operation::Kind;
use run_folder::spec::BurstKind;
use terminal_text::bytes_in_words;
use tokio::time::Instant;

use super::space;

/// A read asks for as many keys as fit in this size.
const READ_BYTES: u64 = 32 << 20;
/// Bytes of a key in a response, in addition to the key and the value.
const KEY_OVERHEAD_BYTES: u64 = 32;
/// Pause after an error, so that a member that is down is not polled in a tight loop.
const ERROR_PAUSE: Duration = Duration::from_millis(100);

/// What the clients of a burst send.
#[derive(Debug, Clone)]
struct Requests {
    kind: BurstKind,
    prefix: String,
    value: Vec<u8>,
    /// The room for each put in the database.
    put_bytes: u64,
    budget: Arc<WriteBudget>,
    keys_max: i64,
    until: Instant,
}

/// The responses to one client, or to all.
#[derive(Debug, Default)]
struct Totals {
    acknowledged: u64,
    failed: u64,
    bytes: u64,
    last_error: Option<String>,
}

/// Lets `clients` clients send one request after the other to a member, and describes what it served.
pub(crate) async fn send(
    spec: &RunSpec,
    cluster: &Cluster,
    member: usize,
    kind: BurstKind,
    clients: u16,
    length: Duration,
) -> Result<Seen> {
    let workload = &spec.workload;
    let value_bytes = spec.cluster.database.map_or(0, |database| database.value_bytes).max(workload.value_bytes.into());
    let requests = Requests {
        kind,
        prefix: workload.key_prefix.clone(),
        value: vec![b'x'; workload.value_bytes as usize],
        put_bytes: space::request_bytes(workload, Kind::Put),
        budget: cluster.budget.clone(),
        keys_max: (READ_BYTES / (value_bytes + u64::from(workload.key_bytes) + KEY_OVERHEAD_BYTES)).max(1) as i64,
        until: Instant::now() + length,
    };
    // A dedicated thread, so that the burst delays the measured clients only through etcd.
    let location = cluster.client.for_programs("burst").await?;
    let sockets = location.sockets().clone();
    let address = cluster.members[member].client_address;
    let totals = location.run(async move {
        let member = client(&sockets, address).await?.kv_client().max_decoding_message_size(usize::MAX);
        Result::<_>::Ok(join_all((0..clients).map(|number| requests.send_all(member.clone(), number))).await)
    });
    Ok(totals.await??.into_iter().fold(Totals::default(), Totals::add).describe(kind))
}

impl Requests {
    async fn send_all(&self, mut member: KvClient, number: u16) -> Totals {
        let mut totals = Totals::default();
        while let Ok(response) = tokio::time::timeout_at(self.until, self.send_one(&mut member, number)).await {
            match response {
                Ok(bytes) => {
                    totals.acknowledged += 1;
                    totals.bytes += bytes as u64;
                }
                Err(error) => {
                    totals.failed += 1;
                    totals.last_error = Some(reason(&error));
                    tokio::time::sleep_until(self.until.min(Instant::now() + ERROR_PAUSE)).await;
                }
            }
            if Instant::now() >= self.until {
                break;
            }
        }
        totals
    }

    /// Returns the size of the values that were written or read.
    async fn send_one(&self, member: &mut KvClient, number: u16) -> std::result::Result<usize, etcd_client::Error> {
        match self.kind {
            BurstKind::Write => {
                self.budget.spend(self.put_bytes).await;
                member.put(format!("{}burst/{number}", self.prefix), self.value.clone(), None).await?;
                Ok(self.value.len())
            }
            BurstKind::Read => {
                let options = GetOptions::new().with_prefix().with_limit(self.keys_max);
                let response = member.get(self.prefix.as_str(), Some(options)).await?;
                Ok(response.kvs().iter().map(|pair| pair.value().len()).sum())
            }
        }
    }
}

impl Totals {
    fn add(self, other: Self) -> Self {
        Self {
            acknowledged: self.acknowledged + other.acknowledged,
            failed: self.failed + other.failed,
            bytes: self.bytes + other.bytes,
            last_error: other.last_error.or(self.last_error),
        }
    }

    fn describe(self, kind: BurstKind) -> Seen {
        let requests = if kind == BurstKind::Write { "puts" } else { "reads" };
        let error = self.last_error.map(|error| format!(" ({error})")).unwrap_or_default();
        let bytes = bytes_in_words(self.bytes);
        let text =
            format!("{} {requests} ({bytes} in total) succeeded, {} failed{error}", self.acknowledged, self.failed);
        if self.acknowledged > 0 { Ok(text) } else { Err(text) }
    }
}
