//! Checks the history of each key in revision order: what each observation of the key saw, against what had been
//! written.
//!
//! An *observation* is a read at its revision, a successful comparison at the revision before its transaction's own, or
//! the final state; the code calls it a look. The known writes of a key are the acknowledged ones and the modifications
//! that were observed. An observation at revision r that saw modification s is right when s is the newest known write
//! up to r and no acknowledged deletion lies between them. One that saw no key is right when no write is known up to r,
//! or when a deletion followed the newest one. Writes and deletions with unknown outcome may have been applied, at most
//! once and not before they began ([`super::matching`]).

use std::cell::OnceCell;
use std::collections::BTreeMap;

use run_folder::FinalKey;
use run_folder::operation::Kind;

use super::history::{Entry, History};
use super::matching::left_over;
use super::{Check, Counted, Finding, Violations};

/// What is known besides the operations.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct References<'a> {
    /// Revision of the store before the first operation.
    pub(super) revision_before: Option<i64>,
    /// The final state: its revision and its keys, sorted by key.
    pub(super) last: Option<(i64, &'a [FinalKey])>,
    /// Reason why other clients may have written too.
    pub(super) others: Option<&'a str>,
}

/// Deletions that certainly wrote.
#[derive(Debug, Default)]
pub(super) struct Deletes {
    /// Deletions that found their key, ordered by key.
    pub(super) certain: Vec<u32>,
    /// Deletions that share their revision with a write of the same key: deleting an existing key creates a revision of
    /// its own.
    pub(super) beside_a_put: Violations,
}

/// Checks all keys. Returns the findings of [`Check::Reads`], [`Check::CompareAndSwap`], [`Check::Origins`] and, where the
/// final state is known, [`Check::FinalState`].
pub(super) fn judge(history: &History, references: References<'_>) -> (Vec<Finding>, Deletes) {
    let acknowledged = history.by_key();
    let mut unknown = history.indices(|entry| !entry.is_ok() && entry.is_logged());
    unknown.sort_by_key(|&at| history.at(at).key);
    let mut judge = Judge {
        history,
        references,
        earliest_ends: OnceCell::new(),
        tallies: BTreeMap::new(),
        deletes: Deletes::default(),
        of_unknown: Vec::new(),
    };
    let (mut acknowledged, mut unknown) = (&acknowledged[..], &unknown[..]);
    let mut last = references.last.map_or(&[][..], |(_, keys)| keys);
    let key_of = |at: &u32| history.at(*at).key;
    loop {
        let next = [acknowledged.first().map(key_of), unknown.first().map(key_of), last.first().map(|last| last.key)];
        let Some(key) = next.into_iter().flatten().min() else { break };
        let of_key = take_while(&mut acknowledged, |at| key_of(at) == key);
        let maybe = take_while(&mut unknown, |at| key_of(at) == key);
        let last = take_while(&mut last, |last| last.key == key).first();
        judge.key(of_key, maybe, last);
    }
    judge.finish()
}

fn take_while<'a, T>(all: &mut &'a [T], is_in: impl Fn(&T) -> bool) -> &'a [T] {
    let (taken, rest) = all.split_at(all.iter().take_while(|one| is_in(one)).count());
    *all = rest;
    taken
}

/// Returns each acknowledged revision with the earliest end of an operation that shows it or a later one.
fn earliest_ends(history: &History) -> Vec<(i64, i64)> {
    let answered = history.entries.iter().filter(|entry| entry.has_revision());
    let mut ends: Vec<(i64, i64)> = answered.map(|entry| (entry.revision, entry.end_ns)).collect();
    ends.sort_unstable();
    let mut earliest_ns = i64::MAX;
    for (_, end_ns) in ends.iter_mut().rev() {
        earliest_ns = earliest_ns.min(*end_ns);
        *end_ns = earliest_ns;
    }
    ends
}

struct Judge<'a> {
    history: &'a History,
    references: References<'a>,
    /// See [`earliest_ends`]; needed only after a write without an acknowledgement.
    earliest_ends: OnceCell<Vec<(i64, i64)>>,
    tallies: BTreeMap<Check, Tally>,
    deletes: Deletes,
    /// Revisions that are attributed to writes with unknown outcome.
    of_unknown: Vec<i64>,
}

/// The results of a check so far.
#[derive(Debug, Default)]
struct Tally {
    on: Counted,
    violations: Violations,
    /// Contradictions that other clients may have caused.
    doubtful: u64,
    /// Observations that a write with unknown outcome explains.
    of_unknown: u64,
}

/// What an observation was made by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum By {
    Operation(u32),
    /// The reading of the final state.
    Final,
}

impl By {
    fn in_words(self, history: &History) -> String {
        match self {
            Self::Operation(at) => history.at(at).to_string(),
            Self::Final => "the final state".to_owned(),
        }
    }

    fn end_ns(self, history: &History) -> i64 {
        match self {
            Self::Operation(at) => history.at(at).end_ns,
            Self::Final => i64::MAX,
        }
    }
}

#[derive(Debug, Clone, Copy)]
struct Look {
    check: Check,
    /// The revision whose state was observed.
    at_revision: i64,
    seen: i64,
    by: By,
}

/// A write that is known to have been applied.
#[derive(Debug, Clone, Copy)]
struct Known {
    revision: i64,
    /// Whether the witness is the write itself, which was acknowledged, and not an observation of it.
    is_acknowledged: bool,
    witness: By,
}

impl Known {
    fn in_words(self, history: &History) -> String {
        let witness = self.witness.in_words(history);
        match self.is_acknowledged {
            true => format!("write by {witness}"),
            false => format!("revision {} seen by {witness}", self.revision),
        }
    }
}

/// Events of a key, in the order in which they apply at one revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Event {
    Put(usize),
    Delete(u32),
    Look(usize),
}

impl Judge<'_> {
    fn tally(&mut self, check: Check) -> &mut Tally {
        self.tallies.entry(check).or_default()
    }

    fn key(&mut self, acknowledged: &[u32], unknown: &[u32], last: Option<&FinalKey>) {
        let looks = self.looks(acknowledged, last);
        let known = self.known(acknowledged, &looks, last);
        let unknown = unknown.iter().map(|&at| self.history.at(at));
        let (deletes, puts): (Vec<&Entry>, Vec<&Entry>) = unknown.partition(|entry| entry.kind == Kind::Delete);
        let starts = |entries: Vec<&Entry>| -> Vec<i64> { entries.iter().map(|entry| entry.start_ns).collect() };
        let (unknown_deletes, unknown_puts) = (starts(deletes), starts(puts));
        self.walk(acknowledged, &looks, &known, &unknown_deletes);
        self.origins(&known, &unknown_puts);
        if let Some(last) = last {
            self.versions(last, &known, unknown_puts.len());
        }
    }

    fn looks(&mut self, acknowledged: &[u32], last: Option<&FinalKey>) -> Vec<Look> {
        let mut looks = Vec::new();
        for &at in acknowledged {
            let entry = self.history.at(at);
            if self.references.last.is_some() && (entry.has_put() || entry.kind == Kind::Delete) {
                self.tally(Check::FinalState).on.add(entry.kind);
            }
            let Some(seen) = entry.seen() else { continue };
            let (check, at_revision) = match entry.has_put() {
                true => (Check::CompareAndSwap, entry.revision - 1),
                false => (Check::Reads, entry.revision),
            };
            self.tally(check).on.add(entry.kind);
            if seen > 0 {
                self.tally(Check::Origins).on.add(entry.kind);
            }
            looks.push(Look { check, at_revision, seen, by: By::Operation(at) });
        }
        let look = |at_revision, seen| Look { check: Check::FinalState, at_revision, seen, by: By::Final };
        if let Some((revision, _)) = self.references.last {
            looks.push(look(revision, last.map_or(0, |last| last.mod_revision)));
            // Immediately before its creation the key did not exist.
            looks.extend(last.filter(|last| last.create_revision > 0).map(|last| look(last.create_revision - 1, 0)));
        }
        looks
    }

    /// Returns the known writes by revision, each once.
    fn known(&self, acknowledged: &[u32], looks: &[Look], last: Option<&FinalKey>) -> Vec<Known> {
        let puts = acknowledged.iter().filter(|&&at| self.history.at(at).has_put());
        let of_put = |&at: &u32| Known {
            revision: self.history.at(at).revision,
            is_acknowledged: true,
            witness: By::Operation(at),
        };
        let mut known: Vec<Known> = puts.map(of_put).collect();
        let seen = |revision, witness| Known { revision, is_acknowledged: false, witness };
        let seeing = looks.iter().filter(|look| look.seen > 0 && look.seen <= look.at_revision);
        known.extend(seeing.map(|look| seen(look.seen, look.by)));
        known.extend(last.map(|last| seen(last.create_revision, By::Final)));
        known.sort_unstable_by_key(|known| (known.revision, !known.is_acknowledged, known.witness));
        known.dedup_by_key(|known| known.revision);
        known
    }

    fn walk(&mut self, acknowledged: &[u32], looks: &[Look], known: &[Known], unknown_deletes: &[i64]) {
        let history = self.history;
        let deletes = acknowledged.iter().filter(|&&at| history.at(at).kind == Kind::Delete);
        let mut events: Vec<(i64, Event)> =
            known.iter().enumerate().map(|(at, known)| (known.revision, Event::Put(at))).collect();
        events.extend(deletes.map(|&at| (history.at(at).revision, Event::Delete(at))));
        events.extend(looks.iter().enumerate().map(|(at, look)| (look.at_revision, Event::Look(at))));
        // The stable sort merges the three sorted sequences.
        events.sort();
        let (mut put, mut deleted): (Option<Known>, Option<&Entry>) = (None, None);
        // Writes after which the key was absent without an acknowledged deletion, each with the first look that shows it.
        let mut vanished: Vec<(Known, Look)> = Vec::new();
        for (revision, event) in events {
            let put_revision = put.map_or(0, |put| put.revision);
            let deleted_revision = deleted.map_or(0, |delete| delete.revision);
            match event {
                Event::Put(at) => put = Some(known[at]),
                Event::Delete(at) => {
                    let entry = history.at(at);
                    if let Some(put) = put.filter(|put| put.revision == revision) {
                        let put = || put.witness.in_words(history);
                        let violations = &mut self.deletes.beside_a_put;
                        violations.add(|| format!("{entry} has the same revision as a write to that key: {}", put()));
                    }
                    let is_only_writer = self.references.others.is_none()
                        && unknown_deletes.iter().all(|&start_ns| start_ns >= entry.end_ns);
                    if put_revision > deleted_revision && put_revision < revision && is_only_writer {
                        self.deletes.certain.push(at);
                    }
                    deleted = Some(entry);
                }
                Event::Look(at) => {
                    let look = looks[at];
                    if let Some(problem) = self.contradiction(look, put, deleted) {
                        self.tally(look.check).violations.add(|| problem);
                    } else if let (true, 0, Some(after)) = (put_revision > deleted_revision, look.seen, put) {
                        match vanished.last_mut().filter(|(last, _)| last.revision == after.revision) {
                            Some((_, first)) if first.by.end_ns(history) <= look.by.end_ns(history) => {}
                            Some((_, first)) => *first = look,
                            None => vanished.push((after, look)),
                        }
                    }
                }
            }
        }
        let needs: Vec<i64> = vanished.iter().map(|(_, look)| look.by.end_ns(history)).collect();
        for at in left_over(&needs, unknown_deletes) {
            let (after, look) = vanished[at];
            if self.references.others.is_some() {
                self.tally(look.check).doubtful += 1;
                continue;
            }
            self.tally(look.check).violations.add(|| {
                let (by, after) = (look.by.in_words(history), after.in_words(history));
                format!("{by} did not find the key after {after}, although it was not deleted")
            });
        }
    }

    /// Describes a contradiction that no operation with unknown outcome can explain.
    fn contradiction(&self, look: Look, put: Option<Known>, deleted: Option<&Entry>) -> Option<String> {
        let Look { seen, at_revision, by, .. } = look;
        if seen <= 0 {
            return None;
        }
        let problem = if seen > at_revision {
            ", which is newer than the revision it read at".to_owned()
        } else if let Some(put) = put.filter(|put| put.revision > seen) {
            format!(" instead of the newer {}", put.in_words(self.history))
        } else {
            format!(", which {} had deleted", deleted.filter(|delete| delete.revision > seen)?)
        };
        Some(format!("{} saw mod revision {seen}{problem}", by.in_words(self.history)))
    }

    /// Checks where writes without an acknowledgement come from.
    fn origins(&mut self, known: &[Known], unknown_puts: &[i64]) {
        let history = self.history;
        let first_write = history.puts.first().map_or(i64::MAX, |&(revision, _)| revision);
        // Without a revision from before the run, everything older than the first acknowledged write may be from that
        // time.
        let before = self.references.revision_before.unwrap_or(first_write - 1);
        let origin = |known: &Known| if known.witness == By::Final { Check::FinalState } else { Check::Origins };
        let in_words =
            |known: &Known| format!("{} saw mod revision {}", known.witness.in_words(history), known.revision);
        let (mut wanted, mut needs) = (Vec::new(), Vec::new());
        for known in known.iter().filter(|known| !known.is_acknowledged && known.revision > before) {
            // The revision may be that of an acknowledged write of another key.
            if let Ok(at) = history.puts.binary_search_by_key(&known.revision, |&(revision, _)| revision) {
                let (_, other) = history.puts[at];
                let other = history.at(other);
                self.tally(origin(known)).violations.add(|| format!("{}, which belongs to {other}", in_words(known)));
                continue;
            }
            // The write had begun when the store is first known to have reached the revision.
            let ends = self.earliest_ends.get_or_init(|| earliest_ends(self.history));
            let at = ends.partition_point(|(revision, _)| *revision < known.revision);
            needs.push(ends.get(at).map_or(i64::MAX, |(_, end_ns)| *end_ns));
            wanted.push(known);
        }
        let unexplained = left_over(&needs, unknown_puts);
        for (at, known) in wanted.into_iter().enumerate() {
            let has_others = self.references.others.is_some();
            let tally = self.tally(origin(known));
            if !unexplained.contains(&at) {
                tally.of_unknown += 1;
                self.of_unknown.push(known.revision);
            } else if has_others {
                tally.doubtful += 1;
            } else {
                tally.violations.add(|| format!("{}, which no recorded write explains", in_words(known)));
            }
        }
    }

    /// Compares the number of writes that etcd counted since a key's creation with the known writes.
    fn versions(&mut self, last: &FinalKey, known: &[Known], unknown_puts: usize) {
        let FinalKey { key, create_revision, mod_revision, version } = *last;
        let since_creation = known.iter().filter(|known| (create_revision..=mod_revision).contains(&known.revision));
        let since_creation = since_creation.count() as i64;
        let in_words = || {
            format!(
                "etcd counts {version} writes to key {key} since its creation at revision {create_revision}, but \
                 {since_creation} were recorded"
            )
        };
        let References { revision_before, others, last } = self.references;
        let read_at = last.map_or(0, |(revision, _)| revision);
        let violations = &mut self.tally(Check::FinalState).violations;
        if version < since_creation {
            violations.add(|| format!("{}: some writes were lost (final revision {read_at})", in_words()));
        }
        // Only where every write since the creation is of this run.
        if let Some(before) = revision_before.filter(|before| others.is_none() && create_revision > *before) {
            // Observed writes are already among the known ones.
            let seen = known.iter().filter(|known| !known.is_acknowledged && known.revision > before).count();
            let more = unknown_puts.saturating_sub(seen) as i64;
            if version > since_creation + more {
                violations.add(|| {
                    let in_words = in_words();
                    format!(
                        "{in_words} and at most {more} more may have been applied: some writes were applied twice, or \
                         never sent by a client (final revision {read_at})"
                    )
                });
            }
        }
    }

    fn finish(mut self) -> (Vec<Finding>, Deletes) {
        let mut checks = vec![Check::Reads, Check::CompareAndSwap, Check::Origins];
        if let Some((revision, _)) = self.references.last {
            checks.push(Check::FinalState);
            for entry in self.history.entries.iter().filter(|entry| entry.revision > revision) {
                let violations = &mut self.tally(Check::FinalState).violations;
                violations.add(|| format!("{entry} has a revision above the final revision {revision}"));
            }
        }
        // One operation writes one key, so two keys cannot have been written at one revision.
        self.of_unknown.sort_unstable();
        for pair in self.of_unknown.clone().windows(2).filter(|pair| pair[0] == pair[1]) {
            let violations = &mut self.tally(Check::Origins).violations;
            violations.add(|| {
                format!("two different keys have mod revision {}, although each write changes only one key", pair[0])
            });
        }
        let finding = |check| {
            let Tally { on, violations, doubtful, of_unknown } = self.tallies.remove(&check).unwrap_or_default();
            let others = self.references.others.filter(|_| doubtful > 0);
            let finding = Finding::new(check, on, violations);
            match of_unknown {
                0 => finding,
                n => finding.with(format!("{n} of the observed revisions came from writes with an unknown outcome")),
            }
            .doubted(others.map(|others| {
                format!("{doubtful} observed changes match no recorded write, which may be harmless because {others}")
            }))
        };
        (checks.into_iter().map(finding).collect(), self.deletes)
    }
}
