//! Checks that all members have the same content at the same revision: etcd's hash of its key-value store up to a
//! revision (`HashKV`) is the same on all of them, and each has applied what the leader has applied.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;

use super::client::{Answered, Member};
use super::context::CheckContext;
use super::finding::{CheckError, Failure, Finding, in_words, names};

/// Number of writes, spread over the members.
const WRITES: usize = 90;
/// Time limit for a member to apply acknowledged writes.
const CATCHING_UP_TIMEOUT: Duration = Duration::from_secs(5);
const CATCHING_UP_POLL: Duration = Duration::from_millis(5);
/// Number of times that hashes must differ for a failure: during a compaction, older versions of etcd do not hash all
/// of their content.
const HASHES: usize = 3;
const HASH_POLL: Duration = Duration::from_millis(500);

/// A member's content up to a revision.
struct Content<'a> {
    member: &'a str,
    hash: u32,
    /// The revision of its last compaction; hashes after different compactions cannot be compared.
    compacted: i64,
}

pub(super) async fn check(context: &CheckContext<'_>) -> Finding {
    let puts = (0..WRITES).map(async |number| {
        let member = &context.members[number % context.members.len()];
        let key = context.key(format_args!("{number:03}"));
        member.put(&key, &"replicated ".repeat(1 + number % 20), context.lease).await
    });
    let revision = try_join_all(puts).await?.into_iter().max().unwrap_or(0);
    let written = Instant::now();
    let caught_up = wait_for_revision(&context.members, revision, CATCHING_UP_TIMEOUT).await?;
    let hash = compare_content(&context.members, revision).await?;
    Ok(format!(
        "{} members have identical data at revision {revision} (hash {hash:08x}), replicated within {}",
        context.members.len(),
        in_words(caught_up.saturating_duration_since(written))
    ))
}

/// Waits until every member has the revision and has applied what the most advanced member has applied at the start.
/// Returns when the last one did.
pub(super) async fn wait_for_revision(members: &[Member], revision: i64, timeout: Duration) -> Answered<Instant> {
    let deadline = Instant::now() + timeout;
    let applied = try_join_all(members.iter().map(applied_index)).await?.into_iter().max().unwrap_or(0);
    for member in members {
        loop {
            let (its_revision, its_applied) = (member.revision().await?, applied_index(member).await?);
            if its_revision >= revision && its_applied >= applied {
                break;
            }
            if Instant::now() > deadline {
                let timeout = in_words(timeout);
                return Err(CheckError::at(
                    &member.name,
                    format!("revision {revision} and applied index {applied} on every member within {timeout}"),
                    format_args!("revision {its_revision}, applied index {its_applied}"),
                ));
            }
            tokio::time::sleep(CATCHING_UP_POLL).await;
        }
    }
    Ok(Instant::now())
}

async fn applied_index(member: &Member) -> Answered<u64> {
    let status =
        member.status().await.map_err(|why| CheckError::at(&member.name, "a response to a status request", why));
    Ok(status?.raft_applied_index())
}

/// Compares the content of all members up to a revision that all of them have; returns its hash.
pub(super) async fn compare_content(members: &[Member], revision: i64) -> Answered<u32> {
    let mut tries = 0;
    loop {
        let contents = try_join_all(members.iter().map(async |member| {
            let answer = member.hash_kv(revision).await?;
            Ok(Content { member: &member.name, hash: answer.hash(), compacted: answer.compact_version() })
        }));
        let contents = contents.await?;
        tries += 1;
        match judge(&contents, revision) {
            Ok(()) => return Ok(contents[0].hash),
            Err(failure) if tries >= HASHES => return Err(CheckError::Failed(failure)),
            Err(_) => tokio::time::sleep(HASH_POLL).await,
        }
    }
}

/// Whether all contents are equal. If not, the failure names the members outside of the largest group of equal ones.
fn judge(contents: &[Content<'_>], revision: i64) -> Result<(), Failure> {
    let mut groups: BTreeMap<(i64, u32), Vec<&str>> = BTreeMap::new();
    for content in contents {
        groups.entry((content.compacted, content.hash)).or_default().push(content.member);
    }
    if groups.len() < 2 {
        return Ok(());
    }
    let is_compacted_alike = contents.iter().all(|content| content.compacted == contents[0].compacted);
    let mut groups: Vec<_> = groups.into_iter().collect();
    groups.sort_by_key(|(_, group)| std::cmp::Reverse(group.len()));
    let seen = groups.iter().map(|((compacted, hash), group)| {
        let compacted =
            if is_compacted_alike { String::new() } else { format!(" (compacted to revision {compacted})") };
        format!("{}: hash {hash:08x}{compacted}", names(group))
    });
    let seen = seen.collect::<Vec<_>>().join("; ");
    // Without a majority, it is unknown which members are right.
    let has_majority = groups[0].1.len() * 2 > contents.len();
    let odd = if has_majority { &groups[1..] } else { &groups[..] };
    let members = odd.iter().flat_map(|(_, group)| group).map(|name| (*name).to_owned()).collect();
    Err(Failure { expected: format!("the same content on every member at revision {revision}"), seen, members })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(contents: &[(&'static str, u32, i64)]) -> Result<(), Failure> {
        let content = |(member, hash, compacted): &(&'static str, u32, i64)| Content {
            member,
            hash: *hash,
            compacted: *compacted,
        };
        judge(&contents.iter().map(content).collect::<Vec<_>>(), 9)
    }

    #[test]
    fn the_member_that_is_alone_with_its_content_is_named() {
        assert_eq!(judged(&[("a", 1, 0), ("b", 1, 0), ("c", 1, 0)]), Ok(()));
        let failure = judged(&[("a", 0xaf, 0), ("b", 2, 0), ("c", 0xaf, 0)]).unwrap_err();
        assert_eq!(failure.members, ["b"]);
        assert_eq!(failure.seen, "a, c: hash 000000af; b: hash 00000002");
        assert_eq!(failure.expected, "the same content on every member at revision 9");
        let failure = judged(&[("a", 1, 0), ("b", 2, 0)]).unwrap_err();
        assert_eq!(failure.members, ["a", "b"]);
        let failure = judged(&[("a", 1, 5), ("b", 2, 0), ("c", 1, 5)]).unwrap_err();
        assert_eq!(
            failure.seen,
            "a, c: hash 00000001 (compacted to revision 5); b: hash 00000002 (compacted to revision 0)"
        );
    }
}
