//! Checks that watchers on all members receive every event of concurrent writers exactly once, in the order of
//! revisions, with the events of a transaction together, and that a watch continued at another member misses nothing.

use etcd_client::{EventType, PutOptions, Txn, TxnOp};
use futures_util::future::try_join_all;

use super::client::{Answered, Member, Watcher, revision_of};
use super::context::CheckContext;
use super::finding::{CheckError, Finding};

/// Number of writers at each member.
const WRITERS: usize = 2;
/// Number of writes by each writer.
const WRITES: usize = 20;
/// Number of keys of each writer, which are overwritten in turn.
const KEYS: usize = 4;
/// Interval, in writes, at which a key is deleted, or at which a transaction writes two keys.
const DELETE_EVERY: usize = 7;
const TRANSACTION_EVERY: usize = 5;
/// Key of the last event.
const END: &str = "end";

/// An event of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Event {
    revision: i64,
    key: String,
    /// The new value; `None` for a deletion.
    value: Option<String>,
}

/// The events in one message of a watch.
type Batch = Vec<Event>;

/// What a watcher saw.
struct Watched {
    /// How it differs from a plain watcher, as a part of messages.
    about: String,
    member: String,
    seen: Vec<Batch>,
}

pub(super) async fn check(context: &CheckContext<'_>) -> Finding {
    let (members, prefix) = (&context.members, context.prefix.as_str());
    let watchers = try_join_all(members.iter().map(|member| member.watch(prefix, None))).await?;
    let moving = members[0].watch(prefix, None).await?;
    let next_member = &members[1 % members.len()];

    let watched = try_join_all(watchers.into_iter().map(collect_all));
    let moved = async {
        let first = moving.member.name.clone();
        let (mut seen, is_over) = collect(moving, members.len() * WRITERS * WRITES / 2).await?;
        if !is_over {
            // All events of a revision arrive together, so the watch continues at the next revision.
            let next_revision = seen.iter().flatten().map(|event| event.revision).max().unwrap_or(0) + 1;
            seen.extend(collect(next_member.watch(prefix, Some(next_revision)).await?, usize::MAX).await?.0);
        }
        Ok(Watched {
            about: format!(" that switched to this member from {first}"),
            member: next_member.name.clone(),
            seen,
        })
    };
    let written = async {
        let writers = members.iter().enumerate().flat_map(|(at, member)| {
            (0..WRITERS).map(move |number| write(context, member, context.key(format_args!("{at}-{number}-"))))
        });
        let mut written: Vec<Event> = try_join_all(writers).await?.into_iter().flatten().collect();
        let key = context.key(END);
        let revision = members[0].put(&key, END, context.lease).await?;
        written.push(Event { revision, key, value: Some(END.into()) });
        // The sort is stable, so events of one transaction stay in order.
        written.sort_by_key(|event| event.revision);
        Ok(written)
    };
    let (written, mut all, moved) = tokio::try_join!(written, watched, moved)?;
    let first_revision = written.first().map_or(1, |event| event.revision);
    let late = members[members.len() - 1].watch(prefix, Some(first_revision)).await?;
    let about = format!(" replaying from revision {first_revision}");
    all.extend([moved, Watched { about, ..collect_all(late).await? }]);

    for Watched { about, member, seen } in &all {
        judge(&written, seen).map_err(|problem| {
            let expected = format!("{} events in revision order, with no gaps or duplicates", written.len());
            CheckError::at(member, expected, format_args!("a watcher{about} {problem}"))
        })?;
    }
    Ok(format!(
        "{} watchers on {} received {} events from {} writers in order and without duplicates, even {}",
        all.len(),
        context.members_in_words(),
        written.len(),
        members.len() * WRITERS,
        if members.len() > 1 { "after switching members" } else { "after resuming a watch" }
    ))
}

/// Writes through one member, and returns the resulting events in order.
async fn write(context: &CheckContext<'_>, member: &Member, keys: String) -> Answered<Vec<Event>> {
    let lease = context.lease;
    let mut done = Vec::new();
    for number in 0..WRITES {
        let (key, value) = (format!("{keys}{}", number % KEYS), number.to_string());
        if number % DELETE_EVERY == DELETE_EVERY - 1 {
            let key = format!("{keys}{}", (number - 1) % KEYS);
            done.push(Event { revision: member.delete(&key).await?, key, value: None });
        } else if number % TRANSACTION_EVERY == TRANSACTION_EVERY - 1 {
            let pair = [key, format!("{keys}beside")];
            let put =
                |key: &String| TxnOp::put(key.as_str(), value.as_str(), Some(PutOptions::new().with_lease(lease)));
            let answer = member.txn(Txn::new().and_then(pair.each_ref().map(put))).await?;
            let revision = revision_of(answer.header());
            done.extend(pair.map(|key| Event { revision, key, value: Some(value.clone()) }));
        } else {
            done.push(Event { revision: member.put(&key, &value, lease).await?, key, value: Some(value) });
        }
    }
    Ok(done)
}

/// Collects all events of a watcher.
async fn collect_all(watcher: Watcher) -> Answered<Watched> {
    let member = watcher.member.name.clone();
    let (seen, _) = collect(watcher, usize::MAX).await?;
    Ok(Watched { about: String::new(), member, seen })
}

/// Collects a watcher's events until the last one, until there are `enough`, or until no more arrive. Also returns
/// whether the last event was received.
async fn collect(mut watcher: Watcher, enough: usize) -> Answered<(Vec<Batch>, bool)> {
    let (mut seen, mut count) = (Vec::new(), 0);
    while let Some(message) = watcher.next().await? {
        let batch: Batch = message.events().iter().filter_map(Event::of).collect();
        let is_over = batch.iter().any(|event| event.key.ends_with(END));
        count += batch.len();
        // A message may contain no events.
        if !batch.is_empty() {
            seen.push(batch);
        }
        if is_over || count >= enough {
            return Ok((seen, is_over));
        }
    }
    Ok((seen, true))
}

impl Event {
    fn of(event: &etcd_client::Event) -> Option<Self> {
        let kv = event.kv()?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let value = (event.event_type() == EventType::Put).then(|| text(kv.value()));
        Some(Self { revision: kv.mod_revision(), key: text(kv.key()), value })
    }
}

impl std::fmt::Display for Event {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { revision, key, .. } = self;
        match &self.value {
            Some(value) => write!(f, "put of {key} = {value:?} at revision {revision}"),
            None => write!(f, "delete of {key} at revision {revision}"),
        }
    }
}

/// Compares a watcher's events with the written ones; returns the first difference as an error.
fn judge(written: &[Event], seen: &[Batch]) -> Result<(), String> {
    let all: Vec<&Event> = seen.iter().flatten().collect();
    // Within a revision, events have the transaction's order.
    if let Some(at) = all.iter().zip(written).position(|(seen, written)| **seen != *written) {
        let (seen, expected) = (all[at], &written[at]);
        return Err(if written[..at].contains(seen) {
            format!("saw the {seen} twice")
        } else if all.contains(&expected) {
            format!("saw the {seen} before the {expected}")
        } else {
            format!("saw the {seen}, but missed the {expected}")
        });
    }
    if let Some(missing) = written.get(all.len()) {
        return Err(format!("saw {} events, but missed the {missing} and any later ones", all.len()));
    }
    if let Some(surplus) = all.get(written.len()) {
        return Err(format!("saw the {surplus} after the last expected event"));
    }
    let revision = |event: Option<&Event>| event.map(|event| event.revision);
    match seen.windows(2).find(|pair| revision(pair[0].last()) == revision(pair[1].first())) {
        Some(pair) => {
            Err(format!("saw the transaction at revision {} split across two responses", pair[1][0].revision))
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(revision: i64, key: &str) -> Event {
        Event { revision, key: key.into(), value: Some("v".into()) }
    }

    #[test]
    fn every_difference_is_seen() {
        let [a, b, c, d] = [event(2, "a"), event(3, "b"), event(3, "c"), event(5, "d")];
        let written = [a.clone(), b.clone(), c.clone(), d.clone()];
        let see = |batches: &[&[&Event]]| {
            let seen: Vec<Batch> = batches.iter().map(|batch| batch.iter().copied().cloned().collect()).collect();
            judge(&written, &seen)
        };
        assert_eq!(see(&[&[&a], &[&b, &c, &d]]), Ok(()));
        let wrong = [
            see(&[&[&a], &[&b, &c]]),
            see(&[&[&a], &[&d], &[&b, &c]]),
            see(&[&[&a, &b, &c], &[&d, &d]]),
            see(&[&[&a, &b, &b], &[&c, &d]]),
            see(&[&[&a, &b], &[&c, &d]]),
            see(&[&[&a, &c, &b, &d]]),
            see(&[&[&a, &b, &c], &[&event(4, "x")], &[&d]]),
            see(&[&[&a, &b, &d]]),
            see(&[]),
        ];
        insta::assert_snapshot!(wrong.map(Result::unwrap_err).join("\n"), @r#"
        saw 3 events, but missed the put of d = "v" at revision 5 and any later ones
        saw the put of d = "v" at revision 5 before the put of b = "v" at revision 3
        saw the put of d = "v" at revision 5 after the last expected event
        saw the put of b = "v" at revision 3 twice
        saw the transaction at revision 3 split across two responses
        saw the put of c = "v" at revision 3 before the put of b = "v" at revision 3
        saw the put of x = "v" at revision 4 before the put of d = "v" at revision 5
        saw the put of d = "v" at revision 5, but missed the put of c = "v" at revision 3
        saw 0 events, but missed the put of a = "v" at revision 2 and any later ones
        "#);
    }
}
