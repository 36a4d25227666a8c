//! Checks that transactions are atomic: a failed comparison executes only the else branch, a successful one makes all
//! writes at one revision, no read sees a part of them, and concurrent increments by compare-and-swap are never lost.

use std::cell::Cell;

use etcd_client::{Compare, CompareOp, KeyValue, PutOptions, Txn, TxnOp, TxnOpResponse};
use futures_util::future::try_join_all;

use super::client::{Answered, Member, Read, revision_of};
use super::context::CheckContext;
use super::finding::{CheckError, Finding};

/// Number of keys that one transaction writes.
const KEYS: usize = 5;
/// Number of counters, each incremented by several clients.
const COUNTERS: usize = 4;
/// Number of clients, spread over the members and the counters.
const CLIENTS: usize = 16;
/// Number of increments by each client.
const INCREMENTS: usize = 10;
/// Number of pairs that are written in one transaction each while others read them.
const PAIRS: usize = 60;

pub(super) async fn check(context: &CheckContext<'_>) -> Finding {
    check_failed_comparison(context).await?;
    check_successful_comparison(context).await?;
    let (tries, reads) = tokio::try_join!(check_counters(context), check_pairs(context))?;
    Ok(format!(
        "a failed compare wrote nothing; a successful one wrote {KEYS} keys atomically; {CLIENTS} clients incremented \
         {COUNTERS} counters {} times in {tries} attempts with no lost updates; none of {reads} reads saw a partial \
         transaction",
        CLIENTS * INCREMENTS
    ))
}

fn put(key: &str, value: impl Into<Vec<u8>>, lease: i64) -> TxnOp {
    TxnOp::put(key, value, Some(PutOptions::new().with_lease(lease)))
}

/// Checks that a failed comparison executes the else branch and nothing else.
async fn check_failed_comparison(context: &CheckContext<'_>) -> Answered<()> {
    let key = |name: &str| context.key(format_args!("nothing/{name}"));
    for (number, member) in context.members.iter().enumerate() {
        let guarded = [key("one"), key("other")];
        let instead = key(&format!("else{number}"));
        let txn = Txn::new()
            .when([Compare::value(key("never-written"), CompareOp::Equal, "something")])
            .and_then(guarded.each_ref().map(|guarded| put(guarded, "written", context.lease)))
            .or_else([put(&instead, "written", context.lease)]);
        let failed = |seen: String| {
            let expected = "a transaction whose compare fails runs only its else branch";
            Err(CheckError::at(&member.name, expected, seen))
        };
        if member.txn(txn).await?.succeeded() {
            return failed("the response reports that the compare succeeded".into());
        }
        for reader in &context.members {
            let shown = reader.get_all(&key(""), Read::Linearizable).await?;
            let is_there = |key: &String| shown.kvs().iter().any(|kv| kv.key() == key.as_bytes());
            if let Some(written) = guarded.iter().find(|guarded| is_there(guarded)) {
                return failed(format!("key {written} was written, according to a read from {}", reader.name));
            }
            if !is_there(&instead) {
                return failed(format!("key {instead} was not written, according to a read from {}", reader.name));
            }
        }
    }
    Ok(())
}

/// Checks that a successful comparison makes all writes at one revision.
async fn check_successful_comparison(context: &CheckContext<'_>) -> Answered<()> {
    for (number, member) in context.members.iter().enumerate() {
        let prefix = context.key(format_args!("all{number}/"));
        let keys: Vec<_> = (0..KEYS).map(|key| format!("{prefix}{key}")).collect();
        let txn = Txn::new()
            .when([Compare::version(keys[0].as_str(), CompareOp::Equal, 0)])
            .and_then(keys.iter().map(|key| put(key, "written", context.lease)).collect::<Vec<_>>());
        let answer = member.txn(txn).await?;
        let revision = revision_of(answer.header());
        let failed = |seen: String| {
            let expected = format!("a transaction whose compare succeeds writes all {KEYS} keys in a single revision");
            Err(CheckError::at(&member.name, expected, seen))
        };
        if !answer.succeeded() {
            return failed("the response reports that the compare failed".into());
        }
        for reader in &context.members {
            let shown = reader.get_all(&prefix, Read::Linearizable).await?;
            let revisions: Vec<_> = shown.kvs().iter().map(KeyValue::mod_revision).collect();
            if revisions != [revision; KEYS] {
                return failed(format!(
                    "committed at revision {revision}, but a read from {} shows the keys at revisions {revisions:?}",
                    reader.name
                ));
            }
            let before = reader.get_all(&prefix, Read::AtRevision(revision - 1)).await?.kvs().len();
            if before > 0 {
                let reader = &reader.name;
                return failed(format!(
                    "{before} of the keys already existed one revision before the transaction, according to a read \
                     from {reader}"
                ));
            }
        }
    }
    Ok(())
}

/// Increments counters from many clients at once; returns the number of attempts.
async fn check_counters(context: &CheckContext<'_>) -> Answered<usize> {
    let counters: Vec<_> = (0..COUNTERS).map(|number| context.key(format_args!("counter{number}"))).collect();
    let clients = (0..CLIENTS).map(|client| {
        // The clients of one counter use different members.
        let member = &context.members[(client / COUNTERS + client) % context.members.len()];
        increment(member, &counters[client % COUNTERS], context.lease)
    });
    let tries = try_join_all(clients).await?.into_iter().sum();
    let expected = (CLIENTS / COUNTERS * INCREMENTS) as i64;
    for reader in &context.members {
        for counter in &counters {
            let shown = reader.get(counter, Read::Linearizable).await?;
            let (value, writes) = shown.kvs().first().map_or((None, 0), |kv| (value_of(kv), kv.version()));
            judge_counter(&reader.name, counter, expected, value, writes)?;
        }
    }
    Ok(tries)
}

fn value_of(kv: &KeyValue) -> Option<i64> {
    kv.value_str().ok()?.parse().ok()
}

/// Checks that a counter has the number of its increments as value, and was written just as often.
fn judge_counter(reader: &str, counter: &str, expected: i64, value: Option<i64>, writes: i64) -> Answered<()> {
    if (value, writes) == (Some(expected), expected) {
        return Ok(());
    }
    let value = value.map_or_else(|| "missing or not a number".to_owned(), |value| value.to_string());
    let expected =
        format!("key {counter} has value {expected} and version {expected} after {expected} acknowledged increments");
    Err(CheckError::at(reader, expected, format_args!("value {value}, version {writes}")))
}

/// Runs one client: reads the counter, and writes the next value if the key is unchanged.
async fn increment(member: &Member, counter: &str, lease: i64) -> Answered<usize> {
    let (mut done, mut tries) = (0, 0);
    let (mut value, mut revision) = (0, 0);
    while done < INCREMENTS {
        tries += 1;
        let txn = Txn::new()
            .when([Compare::mod_revision(counter, CompareOp::Equal, revision)])
            .and_then([put(counter, (value + 1).to_string(), lease)])
            .or_else([TxnOp::get(counter, None)]);
        let answer = member.txn(txn).await?;
        if answer.succeeded() {
            (value, revision) = (value + 1, revision_of(answer.header()));
            done += 1;
        } else if let Some(TxnOpResponse::Get(get)) = answer.op_responses().first()
            && let Some(kv) = get.kvs().first()
        {
            (value, revision) = (value_of(kv).unwrap_or(0), kv.mod_revision());
        } else {
            let expected = "the response to a failed compare includes the counter key";
            return Err(CheckError::at(&member.name, expected, "the key is missing from the response"));
        }
    }
    Ok(tries)
}

/// Writes pairs of keys while every member is read in both ways; returns the number of reads.
async fn check_pairs(context: &CheckContext<'_>) -> Answered<usize> {
    let prefix = context.key("pair/");
    let is_over = Cell::new(false);
    let writing = async {
        for number in 0..PAIRS {
            let member = &context.members[number % context.members.len()];
            let pair = ["one", "other"].map(|name| put(&format!("{prefix}{name}"), number.to_string(), context.lease));
            member.txn(Txn::new().and_then(pair)).await?;
        }
        is_over.set(true);
        Ok(())
    };
    let both_ways = |member| [Read::Linearizable, Read::Serializable].map(|read| (member, read));
    let reading = try_join_all(context.members.iter().flat_map(both_ways).map(async |(member, read): (&Member, _)| {
        let mut reads = 0;
        loop {
            let is_last = is_over.get();
            let shown = member.get_all(&prefix, read).await?;
            let values: Vec<_> = shown.kvs().iter().map(|kv| (value_of(kv), kv.mod_revision())).collect();
            judge_pair(&member.name, &values)?;
            reads += 1;
            if is_last {
                return Ok(reads);
            }
        }
    }));
    let ((), reads) = tokio::try_join!(writing, reading)?;
    Ok(reads.into_iter().sum())
}

/// Checks that both keys of a pair are from one transaction; at first, neither exists.
fn judge_pair(reader: &str, values: &[(Option<i64>, i64)]) -> Answered<()> {
    match values {
        [] => return Ok(()),
        [one, other] if one == other => return Ok(()),
        _ => {}
    }
    let seen = values.iter().map(|(value, revision)| {
        format!("value {} at revision {revision}", value.map_or("?".into(), |value| value.to_string()))
    });
    let expected = "two keys written by one transaction have the same value and revision";
    Err(CheckError::at(reader, expected, seen.collect::<Vec<_>>().join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_that_lost_or_gained_something_is_seen() {
        let judge = |value, writes| judge_counter("etcd1", "counter0", 40, value, writes);
        assert_eq!(judge(Some(40), 40), Ok(()));
        for (value, writes) in [(Some(39), 40), (Some(39), 39), (Some(40), 41), (None, 0)] {
            let Err(CheckError::Failed(failure)) = judge(value, writes) else { panic!("{value:?} {writes}") };
            assert_eq!(failure.members, ["etcd1"]);
        }
    }

    #[test]
    fn half_a_transaction_is_seen() {
        assert_eq!(judge_pair("etcd1", &[]), Ok(()));
        assert_eq!(judge_pair("etcd1", &[(Some(3), 9), (Some(3), 9)]), Ok(()));
        for half in [vec![(Some(3), 9)], vec![(Some(3), 9), (Some(2), 8)], vec![(Some(3), 9), (Some(3), 8)]] {
            assert!(judge_pair("etcd1", &half).is_err(), "{half:?}");
        }
    }
}
