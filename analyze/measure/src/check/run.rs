//! Runs all checks on one run.

use run_folder::FinalKey;
use run_folder::manifest::Store;
use run_folder::message::one_line;
use run_folder::operation::Kind;

use super::counters::{self, Point};
use super::history::History;
use super::keys::{self, Deletes, References};
use super::{Check, Counted, Finding, Verdict, Violations, concurrency, order, watches_and_lock};

/// What is known about a run besides its operations.
#[derive(Debug, Clone, Default)]
pub(crate) struct Subject {
    /// Names of the members, by index.
    pub(crate) members: Vec<String>,
    pub(crate) concurrency: u32,
    /// The run's phases: name, start and end in nanoseconds after time 0.
    pub(crate) phases: Vec<(&'static str, i64, i64)>,
    pub(crate) store: Option<Store>,
    /// The final state, if it was recorded.
    pub(crate) final_keys: Option<Vec<FinalKey>>,
    pub(crate) points: Vec<Point>,
    /// Reason why other clients may have written too.
    pub(crate) other_writers: Option<String>,
    /// Reason why the run's own clients wrote more than the operations.
    pub(crate) more_writes: Option<String>,
}

/// Runs all checks except those of the recording, whose results are passed in. Returns one finding per check, in the
/// order of [`Check`].
pub(crate) fn judge(history: &History, subject: &Subject, recording: Vec<Finding>) -> Vec<Finding> {
    let mut findings = recording;
    findings.extend(judge_responses(history, subject));
    findings.push(concurrency::at_most(history, subject.concurrency));
    let others = subject.other_writers.as_deref();
    findings.push(counters::growth(history, &subject.points, others.or(subject.more_writes.as_deref())));
    findings.push(match &subject.more_writes {
        Some(more_writes) => Finding::not_applicable(Check::LittlesLaw, more_writes.as_str()),
        None => counters::littles_law(history, &subject.points, &subject.phases, others),
    });
    findings.sort_by_key(|finding| finding.check);
    findings
}

/// Runs the checks that can find a wrong answer.
pub(super) fn judge_responses(history: &History, subject: &Subject) -> Vec<Finding> {
    let mut findings = if history.by_revision.is_empty() && history.entries.iter().any(|entry| entry.is_ok()) {
        OF_REVISIONS.map(|check| Finding::not_checkable(check, "the recording has no revisions")).into()
    } else {
        of_revisions(history, subject)
    };
    findings.push(members_agree(subject));
    findings.extend(watches_and_lock::judge(history));
    findings
}

/// Checks that need revisions.
const OF_REVISIONS: [Check; 9] = [
    Check::RealTimeOrder,
    Check::Terms,
    Check::MemberOrder,
    Check::UniqueRevisions,
    Check::Reads,
    Check::CompareAndSwap,
    Check::Origins,
    Check::FinalState,
    Check::RevisionGrowth,
];

fn of_revisions(history: &History, subject: &Subject) -> Vec<Finding> {
    let store = subject.store.as_ref();
    let mut final_keys = subject.final_keys.clone().unwrap_or_default();
    final_keys.sort_unstable_by_key(|last| last.key);
    let last = last_state(subject);
    let references = References {
        revision_before: store.and_then(|store| store.revision_before),
        last: last.as_ref().ok().map(|revision| (*revision, &final_keys[..])),
        others: subject.other_writers.as_deref(),
    };
    let ((mut findings, deletes), (counts, orders)) = history.join(
        || keys::judge(history, references),
        || (WriteCounts::new(history), judge_terms_and_members(history, subject)),
    );
    // Older recorders did not record what a successful comparison saw: that is unknown, not absent.
    let swaps = findings.iter_mut().find(|finding| finding.check == Check::CompareAndSwap);
    if let Some(finding) = swaps.filter(|finding| counts.has_swaps && finding.verdict == Verdict::NotApplicable) {
        let why = "this older recording lacks the revisions that successful transactions compared against";
        *finding = Finding::not_checkable(Check::CompareAndSwap, why);
    }
    if let Err(why) = last {
        findings.push(Finding::not_checkable(Check::FinalState, why));
    }
    let certain = deletes.certain.iter().copied().collect();
    findings.push(order::revisions(history, references.revision_before, &certain));
    findings.extend(orders);
    findings.push(unique_revisions(history, &counts, &deletes));
    findings.push(growth(history, &counts, &references, &deletes, subject.more_writes.as_deref()));
    findings
}

fn judge_terms_and_members(history: &History, subject: &Subject) -> [Finding; 2] {
    let stale_reads = order::stale_reads(history, &subject.members);
    [order::terms(history), Finding { stale_reads, ..order::members(history) }]
}

/// What several checks count. It takes one pass, because the history of a long run does not fit into the CPU's cache.
#[derive(Default)]
struct WriteCounts {
    /// The entries that go through the Raft log.
    logged: Counted,
    /// The logged entries that are deletions, or have an unknown outcome.
    uncertain: usize,
    /// The entries that certainly wrote their key.
    puts: Counted,
    acknowledged_deletes: usize,
    /// Whether the comparison of some transaction held.
    has_swaps: bool,
}

impl WriteCounts {
    fn new(history: &History) -> Self {
        let mut counts = Self::default();
        for entry in history.entries.iter().filter(|entry| entry.is_logged()) {
            let is_delete = entry.kind == Kind::Delete;
            counts.logged.add(entry.kind);
            counts.uncertain += usize::from(is_delete || !entry.is_ok());
            counts.acknowledged_deletes += usize::from(is_delete && entry.has_revision());
            counts.has_swaps |= entry.txn_succeeded() == Some(true);
            if entry.has_put() {
                counts.puts.add(entry.kind);
            }
        }
        counts
    }
}

/// Returns the final revision, or why the final state is not known.
fn last_state(subject: &Subject) -> Result<i64, String> {
    let Some(store) = &subject.store else {
        return Err("the final state of the keys was not recorded".to_owned());
    };
    match (store.revision_after, &subject.final_keys, &store.problem) {
        (Some(_), Some(keys), _) if keys.len() as u64 != store.keys => {
            Err(format!("final_state.parquet has {} rows, but the manifest lists {}", keys.len(), store.keys))
        }
        (Some(revision), Some(_), _) => Ok(revision),
        (Some(_), None, _) => Err("final_state.parquet is missing".to_owned()),
        (None, _, Some(problem)) => {
            Err(format!("the final state of the keys could not be read: {}", one_line(problem)))
        }
        (None, _, None) => Err("the recorder stopped before reading the final state of the keys".to_owned()),
    }
}

/// Checks that each write has its own revision. Writes are puts, transactions whose comparison held, and deletions that
/// certainly deleted something: the others write nothing, and return the revision of an earlier write.
fn unique_revisions(history: &History, counts: &WriteCounts, deletes: &Deletes) -> Finding {
    let mut on = counts.puts;
    deletes.certain.iter().for_each(|_| on.add(Kind::Delete));
    let mut writes = history.puts.clone();
    writes.extend(deletes.certain.iter().map(|&at| (history.at(at).revision, at)));
    writes.sort_by_key(|&(revision, _)| revision);
    let mut violations = deletes.beside_a_put.clone();
    for &[(revision, one), (next_revision, other)] in writes.array_windows() {
        if revision == next_revision {
            violations.add(|| format!("{} and {} share a revision", history.at(one), history.at(other)));
        }
    }
    let finding = Finding::new(Check::UniqueRevisions, on, violations);
    let others = counts.acknowledged_deletes - deletes.certain.len();
    match others {
        0 => finding,
        _ => finding.with(format!("skipped {others} deletes whose key may not have existed")),
    }
}

/// Checks that the revision grew by one for each write. Where it was not read before and after the run, only the range
/// covered by answers is checked.
fn growth(
    history: &History,
    counts: &WriteCounts,
    references: &References<'_>,
    deletes: &Deletes,
    more_writes: Option<&str>,
) -> Finding {
    if counts.logged.total() == 0 {
        return Finding::not_applicable(Check::RevisionGrowth, "the run has no writes");
    }
    let certain = (history.puts.len() + deletes.certain.len()) as i64;
    let may_have = (counts.uncertain - deletes.certain.len()) as i64;
    let before_first_put = history.puts.first().map(|&(revision, _)| revision - 1);
    let Some(from) = references.revision_before.or(before_first_put) else {
        let why = "no write was acknowledged, and the revision before the run is unknown";
        return Finding::not_checkable(Check::RevisionGrowth, why);
    };
    let last_answered = history.by_revision.last().map_or(0, |&at| history.at(at).revision);
    let to = references.last.map_or(last_answered, |(revision, _)| revision);
    let grew = to - from;
    let mut violations = Violations::default();
    let more = more_writes.map_or(String::new(), |more_writes| format!(", and {more_writes}"));
    let told = format!(
        "the revision grew by {grew} ({from} to {to}) with {certain} confirmed writes and up to {may_have} \
         unconfirmed{more}"
    );
    if grew < certain {
        violations.add(|| format!("{told}: some writes were lost"));
    }
    let beyond = grew > certain + may_have && more_writes.is_none();
    if beyond && references.others.is_none() {
        violations.add(|| format!("{told}: some writes were applied twice, or were not recorded"));
    }
    let doubt = references
        .others
        .filter(|_| beyond)
        .map(|others| format!("{told}; the excess may be harmless because {others}"));
    Finding::new(Check::RevisionGrowth, counts.logged, violations).with(told).doubted(doubt)
}

/// Compares the members' hashes of all keys up to the final revision.
fn members_agree(subject: &Subject) -> Finding {
    let check = Check::MembersAgree;
    let Some(store) = &subject.store else {
        return Finding::not_checkable(check, "the members' data hashes were not recorded");
    };
    if store.members.is_empty() {
        return match (&store.problem, &subject.other_writers) {
            (None, Some(_)) if store.revision_after.is_some() => {
                Finding::not_applicable(check, "the recorder does not request data hashes from an external cluster")
            }
            _ => Finding::not_checkable(
                check,
                "data hashes were not requested because the final state of the keys could not be read",
            ),
        };
    }
    let name = |member: usize| subject.members.get(member).map_or("?", String::as_str);
    let told: Vec<_> = store.members.iter().enumerate().collect();
    let known = told.iter().filter_map(|(at, member)| Some((*at, member.hash?, member.compact_revision)));
    let known: Vec<_> = known.collect();
    let mut violations = Violations::default();
    if let Some((first, hash, compacted)) = known.first() {
        // Hashes of different compactions cannot be compared.
        for (other, _, _) in known.iter().filter(|(_, its, at)| its != hash && at == compacted) {
            violations.add(|| format!("{} and {} have different data", name(*first), name(*other)));
        }
    }
    let comparable = known.iter().filter(|(_, _, at)| Some(at) == known.first().map(|(_, _, first)| first)).count();
    let silent: Vec<_> = told
        .iter()
        .filter(|(_, member)| member.hash.is_none())
        .map(|(at, member)| format!("{}: {}", name(*at), one_line(member.problem.as_deref().unwrap_or("no hash"))))
        .collect();
    let doubt = match (silent.is_empty(), comparable == known.len()) {
        (false, _) => Some(silent.join("; ")),
        (true, false) => {
            Some("the members are compacted to different revisions, so their data hashes cannot be compared".to_owned())
        }
        (true, true) => None,
    };
    let finding = Finding::new(check, Counted::default(), violations);
    match finding.verdict {
        Verdict::NotApplicable => Finding { verdict: Verdict::Held, ..finding },
        _ => finding,
    }
    .with(format!("members that returned a data hash: {}", known.len()))
    .doubted(doubt)
}
