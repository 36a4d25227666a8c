//! Prepares the keys before the warm-up: reads the revisions that compare-and-swaps expect, and fills the keys.

use std::sync::Arc;

use etcd_client::{GetOptions, KeyValue, KvClient, ResponseHeader, Txn, TxnOp};
use futures_util::{StreamExt, TryStreamExt, stream};
use run_folder::operation::Kind;

use super::database::{BATCH_BYTES, BATCH_PUTS_MAX};
use super::failover::Failover;
use super::operation_generator::OperationGenerator;
use super::requests::Requests;
use super::space;

/// Number of keys read by one request.
pub(super) const PAGE_KEYS: i64 = 2_000;
/// The longest key that the recorder writes.
pub const KEY_BYTES_MAX: u32 = 4096;
/// Size limit of an answer with that many keys. Between the workload's keys there may be others of the maximum length.
/// gRPC's default limit is lower.
pub(super) const ANSWER_BYTES_MAX: usize = PAGE_KEYS as usize * (KEY_BYTES_MAX as usize + KEY_ENVELOPE_BYTES);
/// Size of a key's metadata in an answer.
const KEY_ENVELOPE_BYTES: usize = 64;
/// Limits on the concurrent requests that fill keys, and on their values.
const FILLERS_MAX: u64 = 32;
const FILLERS_BYTES_MAX: u64 = 8 << 20;

/// Reads the keys, and fills them if the workload asks for it. An error is a warning for the run. Must be called from a
/// task at the clients' location.
pub(super) async fn prepare(workload: Arc<Requests>, members: Vec<KvClient>, is_benchmark: bool) -> Result<(), String> {
    let mut members = Failover::new(members);
    let has_value = look(&workload, &mut members).await.map_err(|problem| {
        format!(
            "cannot read the existing keys before the run ({problem}), so reads may return no value, and the first \
             transaction on each key may fail its comparison"
        )
    })?;
    if !workload.spec.filled {
        return Ok(());
    }
    // An earlier run may have left values of another size, but a benchmark reads what its own puts wrote.
    let keys: Vec<i32> = (0..)
        .zip(has_value)
        .filter(|&(key, has_value)| has_value != starts_with_value(&workload, key) || has_value && !is_benchmark)
        .map(|(key, _)| key)
        .collect();
    tracing::debug!(keys = keys.len(), "filling the keys");
    let batch_keys = (BATCH_BYTES / workload.spec.stored_key_bytes()).min(BATCH_PUTS_MAX);
    // Lowered limits of etcd can refuse a batch.
    if !is_benchmark && batch_keys > 1 && fill(&workload, &members, &keys, batch_keys as usize).await.is_ok() {
        return Ok(());
    }
    fill(&workload, &members, &keys, 1).await.map_err(|problem| {
        format!("cannot fill all keys before the run ({problem}), so some reads may return no value")
    })
}

/// With deletes in the mix, as many keys start without a value as will lack one in the long run, evenly spread.
fn starts_with_value(workload: &Requests, key: i32) -> bool {
    let share = workload.spec.mix.steady_key_share();
    (f64::from(key + 1) * share).ceil() > (f64::from(key) * share).ceil()
}

/// Stores the revision of each key; returns which of them have a value.
async fn look(workload: &Requests, asked: &mut Failover) -> Result<Vec<bool>, String> {
    let mut has_value = vec![false; workload.spec.keys as usize];
    read_keys(&workload.draws, asked, false, |number, at_revision, kv| {
        has_value[number as usize] = true;
        workload.seen.observe(number, at_revision, kv.mod_revision());
    })
    .await?;
    Ok(has_value)
}

/// Reads the workload's keys in pages. `take` gets the number of each key, the revision at which it was read, and the key
/// without its value. A snapshot has all keys at the revision that is returned; it fails if the cluster compacts that
/// revision meanwhile.
pub(super) async fn read_keys(
    draws: &OperationGenerator,
    asked: &mut Failover,
    is_snapshot: bool,
    mut take: impl FnMut(i32, i64, &KeyValue),
) -> Result<i64, String> {
    let (mut at_revision, mut from, end) = (0, draws.key(0), draws.end());
    loop {
        let options = GetOptions::new().with_range(end.clone()).with_limit(PAGE_KEYS).with_keys_only();
        // 0 means the newest revision.
        let options = options.with_revision(if is_snapshot { at_revision } else { 0 });
        let page = asked
            .ask(|mut member| {
                let (from, options) = (from.clone(), options.clone());
                async move { member.get(from, Some(options)).await }
            })
            .await?;
        if at_revision == 0 || !is_snapshot {
            at_revision = page.header().map_or(0, ResponseHeader::revision);
        }
        for kv in page.kvs() {
            if let Some(number) = draws.number(kv.key()) {
                take(number, at_revision, kv);
            }
        }
        match page.kvs().last() {
            Some(last) if page.more() => from = [last.key(), &[0]].concat(),
            _ => return Ok(at_revision),
        }
    }
}

/// Brings these keys into their initial state, and stops at the first error.
async fn fill(workload: &Requests, members: &Failover, keys: &[i32], batch_keys: usize) -> Result<(), String> {
    let fillers = (FILLERS_BYTES_MAX / workload.spec.stored_key_bytes()).clamp(1, FILLERS_MAX);
    let batches = stream::iter((0..keys.len()).step_by(batch_keys)).map(Ok);
    batches
        .try_for_each_concurrent(fillers as usize, |first| {
            fill_batch(workload, members.clone(), &keys[first..keys.len().min(first + batch_keys)])
        })
        .await
}

async fn fill_batch(workload: &Requests, mut members: Failover, keys: &[i32]) -> Result<(), String> {
    let revision =
        members.ask(|member| send_batch(workload, member, keys)).await?.map_or(0, |header| header.revision());
    for &key in keys {
        workload.seen.observe(key, revision, if starts_with_value(workload, key) { revision } else { 0 });
    }
    Ok(())
}

async fn send_batch(
    workload: &Requests,
    mut member: KvClient,
    keys: &[i32],
) -> Result<Option<ResponseHeader>, etcd_client::Error> {
    let kind = |key: i32| if starts_with_value(workload, key) { Kind::Put } else { Kind::Delete };
    workload.budget.spend(keys.iter().map(|&key| space::request_bytes(&workload.spec, kind(key))).sum()).await;
    let draws = &workload.draws;
    if let [key] = *keys
        && starts_with_value(workload, key)
    {
        return Ok(member.put(draws.key(key), draws.value(draws.filling(key)), None).await?.take_header());
    }
    let mut operations = Vec::new();
    for &key in keys {
        operations.push(if starts_with_value(workload, key) {
            TxnOp::put(draws.key(key), draws.value(draws.filling(key)), None)
        } else {
            TxnOp::delete(draws.key(key), None)
        });
    }
    Ok(member.txn(Txn::new().and_then(operations)).await?.take_header())
}
