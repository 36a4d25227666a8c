//! Fills the cluster's database before a run: maintenance of an empty one takes no time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use etcd_client::{GetOptions, GetResponse, KvClient, Txn, TxnOp};
use futures_util::future::join_all;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::quota::QuotaWatch;
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use run_folder::RunSpec;
use run_folder::spec::DatabaseSpec;
use terminal_text::bytes_in_words;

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

/// Fills the database, unless an earlier run on this cluster did so and nothing was deleted since. Returns whether it did.
pub(crate) async fn fill(spec: &RunSpec, cluster: &Cluster) -> Result<bool> {
    let Some(database) = spec.cluster.database else { return Ok(false) };
    let puts = database.revisions();
    let keys = (puts * u64::from(100 - database.history_percent) / 100).max(1);
    // A transaction must not write a key twice.
    let batch_puts = (BATCH_BYTES / database.value_bytes).clamp(1, BATCH_PUTS_MAX).min(keys);
    let prefix = format!("{}fill/", spec.workload.key_prefix);
    let members = Failover::new(clients_of(cluster, None).await?);
    let is_large = cluster.used_bytes().await >= database.bytes / 100 * HELD_PERCENT;
    if is_large && cluster.client.run(count_intact_keys(members.clone(), prefix.clone(), database)).await? == Some(keys)
    {
        return Ok(false);
    }
    let mut quota = QuotaWatch::new(cluster).await?;
    quota.check("--db-size", database.bytes).await?;
    reporter::status(format_args!("filling the database with {} of data", bytes_in_words(database.bytes)));
    let next = Arc::new(AtomicU64::new(0));
    let fillers = (0..FILLERS).map(|_| {
        let (members, next, prefix) = (members.clone(), next.clone(), prefix.clone());
        cluster.client.spawn(async move {
            let mut members = members;
            let value = vec![b'x'; database.value_bytes as usize];
            loop {
                let first = next.fetch_add(batch_puts, Ordering::Relaxed);
                if first >= puts {
                    return Ok(());
                }
                // Keys are overwritten in turn, so that their earlier values become history.
                let batch: Vec<_> = (first..puts.min(first + batch_puts))
                    .map(|number| TxnOp::put(format!("{prefix}{:08}", number % keys), value.clone(), None))
                    .collect();
                let txn = Txn::new().and_then(batch);
                members
                    .ask(|mut member: KvClient| {
                        let txn = txn.clone();
                        async move { member.txn(txn).await }
                    })
                    .await?;
            }
        })
    });
    let filled = async {
        for filler in join_all(fillers).await {
            let filled = filler.unwrap_or_else(|error| Err(error.to_string()));
            filled.map_err(|problem| Error::run(format!("--db-size: cannot fill the database: {problem}")))?;
        }
        Ok(true)
    };
    tokio::select! {
        filled = filled => filled,
        full = quota.run_out() => Err(full),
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
