//! Checks real-time order with one pass over starts and ends, which compares each operation with all that had ended
//! before it began.

use findings::StaleReads;
use polars::prelude::PlHashSet;
use run_folder::operation::Kind;

use super::history::{Entry, History};
use super::{Check, Counted, Finding, Violations};

/// The highest value so far, and the operation that had it.
#[derive(Clone, Copy, Default)]
struct Highest<'a> {
    value: i64,
    entry: Option<&'a Entry>,
}

/// Calls `check` with each operation in the order of starts, and with the highest value of those that ended before it
/// began; one that ended at exactly that time does not count. `value` returns an operation's value, and with which others
/// it is compared: a number up to 255. Operations without a value are passed over.
fn compare_in_real_time<'a>(
    history: &'a History,
    before_all: Highest<'a>,
    value: impl Fn(&Entry) -> Option<(u8, i64)>,
    mut check: impl FnMut(u32, &'a Entry, Highest<'a>),
) {
    let mut highest = [before_all; 1 << u8::BITS];
    let mut ended = history.by_end.iter().map(|&at| history.at(at)).peekable();
    for &at in &history.by_start {
        let entry = history.at(at);
        while let Some(earlier) = ended.next_if(|earlier| earlier.end_ns < entry.start_ns) {
            if let Some((group, value)) = value(earlier)
                && value > highest[usize::from(group)].value
            {
                highest[usize::from(group)] = Highest { value, entry: Some(earlier) };
            }
        }
        if let Some((group, _)) = value(entry) {
            check(at, entry, highest[usize::from(group)]);
        }
    }
}

/// Checks that no operation that ended before another one began has a higher revision. `revision_before` is the
/// revision of a read that ended before all of them; `deletes` are deletions that certainly deleted something, and so
/// are writes.
///
/// A serializable read returns a revision that the store has reached, so it constrains later operations. It is not
/// constrained itself.
pub(super) fn revisions(history: &History, revision_before: Option<i64>, deletes: &PlHashSet<u32>) -> Finding {
    let (mut on, mut violations) = (Counted::default(), Violations::default());
    let revision = |entry: &Entry| entry.has_revision().then_some((0, entry.revision));
    let before_all = Highest { value: revision_before.unwrap_or(0), entry: None };
    compare_in_real_time(history, before_all, revision, |at, entry, before| {
        if !entry.is_linearizable() {
            return;
        }
        on.add(entry.kind);
        let writes = entry.has_put() || (entry.kind == Kind::Delete && deletes.contains(&at));
        if entry.revision < before.value || (writes && entry.revision == before.value) {
            violations.add(|| match before.entry {
                Some(earlier) => format!("revisions are out of order: {earlier} finished before {entry} started"),
                None => format!("the store was already at revision {} before {entry}", before.value),
            });
        }
    });
    Finding::new(Check::RealTimeOrder, on, violations)
}

/// Checks Raft terms in the same way, among linearizable operations. Serializable reads are left out because a
/// partitioned member reports its own term.
pub(super) fn terms(history: &History) -> Finding {
    let (mut on, mut violations) = (Counted::default(), Violations::default());
    let term = |entry: &Entry| {
        (entry.is_ok() && entry.raft_term > 0 && entry.is_linearizable()).then_some((0, entry.raft_term.into()))
    };
    compare_in_real_time(history, Highest::default(), term, |_, entry, before| {
        on.add(entry.kind);
        if i64::from(entry.raft_term) < before.value
            && let Some(earlier) = before.entry
        {
            let (term, later) = (before.value, entry.raft_term);
            violations.add(|| {
                format!(
                    "the term went backwards: {earlier} in term {term} finished before {entry} in term {later} started"
                )
            });
        }
    });
    Finding::new(Check::Terms, on, violations)
}

/// Finds the serializable reads after the warm-up whose revision was older than one that a client had received before they
/// were sent. `None` without such reads.
pub(super) fn stale_reads(history: &History, members: &[String]) -> Option<StaleReads> {
    let mut stale = StaleReads::default();
    // The earliest response with a higher revision than the current one.
    let mut newer_ns = i64::MAX;
    for indices in history.by_revision.chunk_by(|&a, &b| history.at(a).revision == history.at(b).revision).rev() {
        let entries = indices.iter().map(|&at| history.at(at));
        for read in entries.clone().filter(|entry| !entry.is_linearizable() && entry.start_ns >= 0) {
            stale.reads += 1;
            if newer_ns < read.start_ns {
                let member = read.member.and_then(|member| members.get(usize::from(member)));
                *stale.by_member.entry(member.map_or("an unknown member", String::as_str).to_owned()).or_default() += 1;
                stale.oldest_ms = stale.oldest_ms.max((read.start_ns - newer_ns) as f64 / 1e6);
            }
        }
        newer_ns = entries.map(|entry| entry.end_ns).fold(newer_ns, i64::min);
    }
    (stale.reads > 0).then_some(stale)
}

/// Checks the answers of each member separately. etcd promises no order between serializable reads of different
/// members.
pub(super) fn members(history: &History) -> Finding {
    let (mut on, mut violations) = (Counted::default(), Violations::default());
    let revision = |entry: &Entry| Some((entry.member.filter(|_| entry.has_revision())?, entry.revision));
    compare_in_real_time(history, Highest::default(), revision, |_, entry, before| {
        on.add(entry.kind);
        if let (Some(earlier), Some(member)) = (before.entry.filter(|_| entry.revision < before.value), entry.member) {
            violations.add(|| {
                format!("the revision of member {member} went backwards: {earlier} finished before {entry} started")
            });
        }
    });
    let finding = Finding::new(Check::MemberOrder, on, violations);
    match on.total() {
        0 if history.entries.iter().any(Entry::has_revision) => {
            Finding::not_checkable(Check::MemberOrder, "no response has the id of a known member")
        }
        _ if history.entries.iter().any(|entry| entry.kind == Kind::GetSerializable) => finding,
        _ => finding.with("the run has no serializable reads; the real_time_order check covers the other operations"),
    }
}
