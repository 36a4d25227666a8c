//! Checks that a write through one member is visible through every other: immediately to linearizable reads, and soon
//! to serializable ones, which may return old data but never wrong data.

use std::time::{Duration, Instant};

use etcd_client::{GetResponse, KeyValue};
use futures_util::future::try_join_all;

use super::client::{Answered, Member, Read, revision_of};
use super::context::CheckContext;
use super::finding::{CheckError, Failure, Finding, in_words};

/// Number of writes through each member.
const ROUNDS: usize = 10;
/// Time limit for a write to become visible to serializable reads.
const SERIALIZABLE_TIMEOUT: Duration = Duration::from_secs(2);
const SERIALIZABLE_POLL: Duration = Duration::from_millis(2);

/// An acknowledged write.
struct Written {
    by: String,
    value: String,
    revision: i64,
    /// The key's previous value and revision; `None` for the first write.
    before: Option<(String, i64)>,
}

/// The result of a read.
#[derive(Debug)]
struct Shown {
    /// The member's revision.
    at_revision: i64,
    /// The key's value and revision.
    found: Option<(String, i64)>,
}

pub(super) async fn check(context: &CheckContext<'_>) -> Finding {
    let key = context.key("register");
    let (mut writes, mut slowest) = (0, Duration::ZERO);
    let mut before = None;
    for round in 0..ROUNDS {
        for writer in &context.members {
            let value = format!("value-{round}-from-{}", writer.name);
            let revision = writer.put(&key, &value, context.lease).await?;
            let written = Written { by: writer.name.clone(), value, revision, before };
            let reads =
                |read| try_join_all(context.members.iter().map(|reader| wait_for_write(reader, &key, &written, read)));
            let (_, delays) = tokio::try_join!(reads(Read::Linearizable), reads(Read::Serializable))?;
            slowest = delays.into_iter().fold(slowest, Duration::max);
            before = Some((written.value, revision));
            writes += 1;
        }
    }
    Ok(format!(
        "{writes} writes via {} were visible to linearizable reads immediately and to serializable reads within {}",
        context.members_in_words(),
        in_words(slowest)
    ))
}

/// Reads through a member until it returns the write, which a linearizable read must do at once. Returns the time since the
/// acknowledgement.
async fn wait_for_write(reader: &Member, key: &str, written: &Written, read: Read) -> Answered<Duration> {
    let acknowledged = Instant::now();
    loop {
        let shown = Shown::of(&reader.get(key, read).await?);
        if judge(&reader.name, written, &shown, read)? {
            return Ok(acknowledged.elapsed());
        }
        if acknowledged.elapsed() > SERIALIZABLE_TIMEOUT {
            let within = format!(" within {}", in_words(SERIALIZABLE_TIMEOUT));
            return Err(mismatch(&reader.name, written, &shown, "a serializable", &within));
        }
        tokio::time::sleep(SERIALIZABLE_POLL).await;
    }
}

impl Shown {
    fn of(answer: &GetResponse) -> Self {
        let text = |kv: &KeyValue| (String::from_utf8_lossy(kv.value()).into_owned(), kv.mod_revision());
        Self { at_revision: revision_of(answer.header()), found: answer.kvs().first().map(text) }
    }
}

/// Whether a read returns the last write. A serializable one may still return the previous value, at an earlier
/// revision.
fn judge(reader: &str, written: &Written, shown: &Shown, read: Read) -> Answered<bool> {
    if shown.at_revision >= written.revision && shown.found == Some((written.value.clone(), written.revision)) {
        return Ok(true);
    }
    // There was no later write, so only one answer is right.
    if read == Read::Linearizable {
        return Err(mismatch(reader, written, shown, "a linearizable", ""));
    }
    let went_back = written.before.as_ref().is_some_and(|(_, revision)| shown.at_revision < *revision);
    if shown.at_revision < written.revision && shown.found == written.before && !went_back {
        return Ok(false);
    }
    Err(mismatch(
        reader,
        written,
        shown,
        "a serializable",
        " (a member may return the previous value only until it reaches that revision)",
    ))
}

fn mismatch(reader: &str, written: &Written, shown: &Shown, read: &str, or: &str) -> CheckError {
    let Written { by, value, revision, .. } = written;
    let found = match &shown.found {
        Some((value, revision)) => format!("the value {value:?}, written at revision {revision}"),
        None => "no value (key not found)".into(),
    };
    CheckError::Failed(Failure {
        expected: format!(
            "{read} read from {reader} returns the value {value:?}, which {by} wrote at revision {revision}{or}"
        ),
        seen: format!("{reader}, at revision {}, returned {found}", shown.at_revision),
        members: vec![reader.to_owned()],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(read: Read, at_revision: i64, found: Option<(&str, i64)>) -> Answered<bool> {
        let written = Written { by: "etcd0".into(), value: "new".into(), revision: 9, before: Some(("old".into(), 7)) };
        let found = found.map(|(value, revision)| (value.to_owned(), revision));
        judge("etcd1", &written, &Shown { at_revision, found }, read)
    }

    #[test]
    fn a_linearizable_read_shows_the_last_write() {
        assert_eq!(judged(Read::Linearizable, 9, Some(("new", 9))), Ok(true));
        assert_eq!(judged(Read::Linearizable, 12, Some(("new", 9))), Ok(true), "another client wrote another key");
        for (at_revision, found) in [(8, Some(("old", 7))), (9, Some(("old", 7))), (9, None), (8, Some(("new", 9)))] {
            let judged = judged(Read::Linearizable, at_revision, found);
            let Err(CheckError::Failed(failure)) = judged else { panic!("{at_revision} {found:?}") };
            assert_eq!(failure.members, ["etcd1"]);
            assert!(failure.expected.contains("\"new\", which etcd0 wrote at revision 9"), "{}", failure.expected);
            assert!(failure.seen.starts_with("etcd1, at revision "), "{}", failure.seen);
        }
    }

    #[test]
    fn a_serializable_read_may_be_behind_but_not_wrong() {
        assert_eq!(judged(Read::Serializable, 9, Some(("new", 9))), Ok(true));
        assert_eq!(judged(Read::Serializable, 8, Some(("old", 7))), Ok(false));
        // Wrong answers: the old value at the new revision, an unknown value, a missing value, and a value from after
        // the reported revision.
        for (at_revision, found) in [(9, Some(("old", 7))), (8, Some(("odd", 8))), (8, None), (6, Some(("old", 7)))] {
            assert!(judged(Read::Serializable, at_revision, found).is_err(), "{at_revision} {found:?}");
        }
    }
}
