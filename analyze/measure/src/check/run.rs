//! Runs all checks on one run.

use run_folder::FinalKey;
use run_folder::manifest::Store;
use run_folder::message::one_line;
use run_folder::operation::Kind;

use super::counters::{self, Point};
use super::history::{Entry, History};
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
    let (mut findings, deletes) = keys::judge(history, references);
    // Older recorders did not record what a successful comparison saw: that is unknown, not absent.
    let swaps = findings.iter_mut().find(|finding| finding.check == Check::CompareAndSwap);
    let has_swaps = history.entries.iter().any(|entry| entry.txn_succeeded() == Some(true));
    if let Some(finding) = swaps.filter(|finding| has_swaps && finding.verdict == Verdict::NotApplicable) {
        let why = "this older recording lacks the revisions that successful transactions compared against";
        *finding = Finding::not_checkable(Check::CompareAndSwap, why);
    }
    if let Err(why) = last {
        findings.push(Finding::not_checkable(Check::FinalState, why));
    }
    let certain = deletes.certain.iter().copied().collect();
    findings.push(order::revisions(history, references.revision_before, &certain));
    findings.push(order::terms(history));
    findings.push(Finding { stale_reads: order::stale_reads(history, &subject.members), ..order::members(history) });
    findings.push(unique_revisions(history, &deletes));
    findings.push(growth(history, &references, &deletes, subject.more_writes.as_deref()));
    findings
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
fn unique_revisions(history: &History, deletes: &Deletes) -> Finding {
    let mut writes = history.puts();
    writes.extend(&deletes.certain);
    writes.sort_by_key(|&at| history.at(at).revision);
    let (mut on, mut violations) = (Counted::default(), deletes.beside_a_put.clone());
    writes.iter().for_each(|&at| on.add(history.at(at).kind));
    for pair in writes.windows(2) {
        let (one, other) = (history.at(pair[0]), history.at(pair[1]));
        if one.revision == other.revision {
            violations.add(|| format!("{one} and {other} share a revision"));
        }
    }
    let finding = Finding::new(Check::UniqueRevisions, on, violations);
    let others =
        history.indices(|entry| entry.has_revision() && entry.kind == Kind::Delete).len() - deletes.certain.len();
    match others {
        0 => finding,
        _ => finding.with(format!("skipped {others} deletes whose key may not have existed")),
    }
}

/// Checks that the revision grew by one for each write. Where it was not read before and after the run, only the range
/// covered by answers is checked.
fn growth(history: &History, references: &References<'_>, deletes: &Deletes, more_writes: Option<&str>) -> Finding {
    let mut on = Counted::default();
    let logged = history.indices(Entry::is_logged);
    logged.iter().for_each(|&at| on.add(history.at(at).kind));
    if logged.is_empty() {
        return Finding::not_applicable(Check::RevisionGrowth, "the run has no writes");
    }
    let puts = history.entries.iter().filter(|entry| entry.has_put()).map(|entry| entry.revision);
    let certain = (puts.clone().count() + deletes.certain.len()) as i64;
    let may_have = |entry: &Entry| entry.is_logged() && (!entry.is_ok() || entry.kind == Kind::Delete);
    let may_have = (history.indices(may_have).len() - deletes.certain.len()) as i64;
    let Some(from) = references.revision_before.or_else(|| Some(puts.min()? - 1)) else {
        let why = "no write was acknowledged, and the revision before the run is unknown";
        return Finding::not_checkable(Check::RevisionGrowth, why);
    };
    let answered = history.entries.iter().filter(|entry| entry.has_revision()).map(|entry| entry.revision);
    let to = references.last.map_or_else(|| answered.max().unwrap_or(0), |(revision, _)| revision);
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
    Finding::new(Check::RevisionGrowth, on, violations).with(told).doubted(doubt)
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
