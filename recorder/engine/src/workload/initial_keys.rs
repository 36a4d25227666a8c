//! Reads the keys before the first operation, for the revisions that compare-and-swaps expect, and fills those without
//! a value where the workload requires one.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use etcd_client::{GetOptions, KeyValue, KvClient, ResponseHeader};

use super::failover::Failover;
use super::operation_generator::OperationGenerator;
use super::requests::Requests;

/// Number of keys read by one request.
pub(super) const PAGE_KEYS: i64 = 2_000;
/// The longest key that the recorder writes.
pub const KEY_BYTES_MAX: u32 = 4096;
/// Size limit of an answer with that many keys. Between the workload's keys there may be others of the maximum length.
/// gRPC's default limit is lower.
pub(super) const ANSWER_BYTES_MAX: usize = PAGE_KEYS as usize * (KEY_BYTES_MAX as usize + KEY_ENVELOPE_BYTES);
/// Size of a key's metadata in an answer.
const KEY_ENVELOPE_BYTES: usize = 64;
/// Number of concurrent puts.
const FILLERS: usize = 32;

/// Reads the keys, and fills those without a value if the workload requires one. Returns notes, in sentences. Must be
/// called from a task at the clients' location.
pub(super) async fn take(workload: Arc<Requests>, members: Vec<KvClient>) -> Vec<String> {
    let mut asked = Failover::new(members);
    let has_value = match look(&workload, &mut asked).await {
        Ok(has_value) => has_value,
        Err(problem) => {
            return vec![format!(
                "cannot read the existing keys before the run ({problem}), so the first transaction on each key may \
                 fail its comparison"
            )];
        }
    };
    if !workload.spec.filled {
        return Vec::new();
    }
    let lacking: Vec<i32> =
        (0..).zip(has_value).filter(|(_, has_value)| !has_value).map(|(number, _)| number).collect();
    let all = lacking.len();
    tracing::debug!(keys = all, "filling the keys that have no value");
    match fill(workload, asked, lacking).await {
        (filled, _) if filled == all => Vec::new(),
        (filled, problem) => {
            vec![format!(
                "cannot create {} of the test keys before the run ({problem}), so some reads may return no value",
                all - filled
            )]
        }
    }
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

/// Puts a value at each of these keys; returns how many succeeded, and the error that stopped the others.
async fn fill(workload: Arc<Requests>, asked: Failover, lacking: Vec<i32>) -> (usize, String) {
    let (lacking, claimed) = (Arc::new(lacking), Arc::new(AtomicUsize::new(0)));
    let filler = || {
        let (workload, mut asked) = (workload.clone(), asked.clone());
        let (lacking, claimed) = (lacking.clone(), claimed.clone());
        tokio::spawn(async move {
            let mut filled = 0;
            while let Some(&number) = lacking.get(claimed.fetch_add(1, Ordering::Relaxed)) {
                let (key, value) = (workload.draws.key(number), workload.draws.value(workload.draws.filling(number)));
                let put = |mut member: KvClient| {
                    let (key, value) = (key.clone(), value.clone());
                    async move { member.put(key, value, None).await }
                };
                match asked.ask(put).await {
                    Ok(answer) => {
                        let revision = answer.header().map_or(0, ResponseHeader::revision);
                        workload.seen.observe(number, revision, revision);
                        filled += 1;
                    }
                    // The next key would fail for the same reason.
                    Err(problem) => return (filled, problem),
                }
            }
            (filled, String::new())
        })
    };
    let fillers: Vec<_> = (0..FILLERS.min(lacking.len())).map(|_| filler()).collect();
    let mut outcome = (0, String::new());
    for filler in fillers {
        let (filled, problem) = filler.await.unwrap_or_else(|error| (0, error.to_string()));
        outcome.0 += filled;
        if !problem.is_empty() {
            outcome.1 = problem;
        }
    }
    outcome
}
