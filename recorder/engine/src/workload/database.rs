//! Fills the cluster's database before a run: maintenance of an empty one takes no time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use etcd_client::{GetOptions, GetResponse, KvClient, Txn, TxnOp};
use futures_util::FutureExt;
use futures_util::future::try_join_all;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::write_budget::WriteBudget;
use recorder_cluster::etcd::quota::bytes_in_database;
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use run_folder::RunSpec;
use run_folder::spec::{DatabaseSpec, KEY_METADATA_BYTES};
use terminal_text::bytes_in_words;
use tokio_util::task::AbortOnDropHandle;

use super::client::clients_of;
use super::failover::Failover;

/// Small values are batched into transactions of this size. Members keep thousands of log entries in memory, so larger
/// ones would need gigabytes.
pub(super) const BATCH_BYTES: u64 = 16 << 10;
/// etcd's default for `--max-txn-ops`.
pub(super) const BATCH_PUTS_MAX: u64 = 128;
/// Number of concurrent transactions.
const FILLERS: u64 = 64;
/// Share of the asked size, in percent, that a database which was filled before must still hold.
const HELD_PERCENT: u64 = 90;
/// Digits of a key's number.
const KEY_DIGITS: usize = 8;

/// Returns the prefix of the filled keys, given the prefix of all the run's keys.
pub fn key_prefix(run_prefix: &str) -> String {
    format!("{run_prefix}fill/")
}

/// The writes that give a database its size.
#[derive(Debug, Clone)]
pub(crate) struct Filling {
    database: DatabaseSpec,
    prefix: String,
    pub(super) keys: u64,
}

impl Filling {
    /// Returns `None` for a run without `--db-size`.
    pub(crate) fn new(spec: &RunSpec) -> Option<Self> {
        let database = spec.cluster.database?;
        let keys = (database.revisions() * u64::from(100 - database.history_percent) / 100).max(1);
        Some(Self { database, prefix: key_prefix(&spec.workload.key_prefix), keys })
    }

    pub(super) fn key_bytes(&self) -> u64 {
        (self.prefix.len() + KEY_DIGITS) as u64
    }

    /// Returns the room for one of its values.
    pub(super) fn put_bytes(&self) -> u64 {
        bytes_in_database(self.key_bytes() + self.database.value_bytes + KEY_METADATA_BYTES)
    }

    /// Returns the room for all of them.
    pub(crate) fn total_bytes(&self) -> u64 {
        self.database.revisions() * self.put_bytes()
    }

    /// Whether an earlier run has filled this cluster alike, and nothing was deleted since.
    pub(crate) async fn is_present(&self, cluster: &Cluster) -> Result<bool> {
        if cluster.used_bytes().await < self.database.bytes / 100 * HELD_PERCENT {
            return Ok(false);
        }
        let members = Failover::new(clients_of(cluster, None).await?);
        let intact_keys = cluster.client.run(count_intact_keys(members, self.prefix.clone(), self.database)).await?;
        Ok(intact_keys == Some(self.keys))
    }

    /// Fills the database.
    pub(crate) async fn write(&self, cluster: &Cluster) -> Result<()> {
        reporter::status(format_args!("filling the database with {} of data", bytes_in_words(self.database.bytes)));
        let members = Failover::new(clients_of(cluster, None).await?);
        let next = Arc::new(AtomicU64::new(0));
        let fillers = (0..FILLERS).map(|_| {
            let writing = self.clone().write_batches(members.clone(), next.clone(), cluster.budget.clone());
            let task = AbortOnDropHandle::new(cluster.client.spawn(writing));
            task.map(|joined| joined.unwrap_or_else(|error| Err(error.to_string())))
        });
        tokio::select! {
            filled = try_join_all(fillers) => {
                filled.map(drop).map_err(|problem| Error::run(format!("--db-size: cannot fill the database: {problem}")))
            }
            error = cluster.run_out_of_room() => Err(error),
        }
    }

    /// Writes batches of values until none is left. `next` is the number of the first value that no filler has taken.
    async fn write_batches(
        self,
        mut members: Failover,
        next: Arc<AtomicU64>,
        budget: Arc<WriteBudget>,
    ) -> std::result::Result<(), String> {
        let puts = self.database.revisions();
        // A transaction must not write a key twice.
        let batch_puts = (BATCH_BYTES / self.database.value_bytes).clamp(1, BATCH_PUTS_MAX).min(self.keys);
        let value = vec![b'x'; self.database.value_bytes as usize];
        loop {
            let first = next.fetch_add(batch_puts, Ordering::Relaxed);
            if first >= puts {
                return Ok(());
            }
            // Keys are overwritten in turn, so that their earlier values become history.
            let batch: Vec<_> = (first..puts.min(first + batch_puts))
                .map(|number| format!("{}{:0KEY_DIGITS$}", self.prefix, number % self.keys))
                .map(|key| TxnOp::put(key, value.clone(), None))
                .collect();
            let bytes = batch.len() as u64 * self.put_bytes();
            let txn = Txn::new().and_then(batch);
            let sending = members.ask(|mut member: KvClient| {
                let txn = txn.clone();
                let budget = budget.clone();
                async move {
                    budget.spend(bytes).await;
                    member.txn(txn).await
                }
            });
            sending.await?;
        }
    }
}

/// Returns the number of keys that an earlier fill left under `prefix`. `None` if their values have another size, their
/// history was compacted, or no member responds.
async fn count_intact_keys(mut members: Failover, prefix: String, database: DatabaseSpec) -> Option<u64> {
    let response = get(&mut members, &prefix, GetOptions::new().with_prefix().with_limit(1)).await?;
    let first = response.kvs().first().filter(|first| first.value().len() as u64 == database.value_bytes)?;
    if database.history_percent > 0 {
        // The database's size does not show a compaction reliably, because small values have much overhead.
        get(&mut members, &prefix, GetOptions::new().with_revision(first.mod_revision())).await?;
    }
    Some(response.count().unsigned_abs())
}

async fn get(members: &mut Failover, key: &str, options: GetOptions) -> Option<GetResponse> {
    let response = members.ask(|mut member| {
        let options = options.clone();
        async move { member.get(key, Some(options)).await }
    });
    response.await.ok()
}
