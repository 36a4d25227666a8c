//! Each run is checked for whether the cluster's answers are linearizable and whether the recording is complete.
//!
//! etcd promises that operations "occur in a total order, consistent with real-time order", and it returns that order
//! with each answer: the revision (etcd API guarantees, <https://etcd.io/docs/v3.5/learning/api_guarantees/>). A
//! checker that sees only calls and answers has to search for such an order, which takes exponential time in the worst
//! case (M. Herlihy and J. Wing, Linearizability, ACM TOPLAS 12(3), 1990, define it; porcupine and Knossos search).
//! Here the order is known and only has to be verified, which takes as long as sorting:
//!
//! - Operations sorted by revision, each write before the reads of its revision, are a history that a single store
//!   could have produced: each read and each comparison saw the latest write of its key, each write has its own
//!   revision, and every value that was seen had been written.
//! - That order is consistent with real time: an operation that ended before another one began has no higher revision.
//!
//! Together, the two mean that all acknowledged linearizable operations are linearizable, with the revisions as
//! witness. When one of them is violated, a search for another order would not help: the revision is what etcd
//! promised.
//!
//! # Details
//!
//! [`keys`] and [`run`] check the history, and [`order`] checks real time. The checks read no files.

mod concurrency;
pub(crate) mod counters;
pub(crate) mod history;
mod keys;
mod matching;
mod order;
pub(crate) mod recording;
mod run;
mod subject;
#[cfg(test)]
mod tests;
mod watches_and_lock;

pub(crate) use run::{Subject, judge};
use run_folder::operation::Kind;
pub(crate) use subject::check_responses;
pub use subject::check_run;

use crate::table_row::enum_cells;

/// A check, in the order of tables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Check {
    /// No row is missing or doubled.
    Rows,
    /// The fields of each row are consistent.
    RowFields,
    /// The files written for older scripts agree with the rows.
    OlderFiles,
    /// No more operations in flight than the workload allows.
    Concurrency,
    /// Real-time order by revision.
    RealTimeOrder,
    /// Real-time order by raft term.
    Terms,
    /// One member's revisions never go back.
    MemberOrder,
    /// No two writes share a revision.
    UniqueRevisions,
    /// Each read saw the latest write.
    Reads,
    /// Each successful comparison saw the latest write.
    CompareAndSwap,
    /// Every value that was seen had been written.
    Origins,
    /// Every acknowledged write is in the final state.
    FinalState,
    /// Members hold the same data at the end.
    MembersAgree,
    /// The store's revision grew by the number of writes.
    RevisionGrowth,
    /// Sampled Raft counters match the number of writes.
    RaftCounters,
    /// Little's law.
    LittlesLaw,
    /// Watchers are told of every write.
    Watches,
    /// One candidate at a time has the lock.
    Lock,
}

impl Check {
    /// The check's name in tables.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Rows => "rows",
            Self::RowFields => "row_fields",
            Self::OlderFiles => "older_files",
            Self::Concurrency => "concurrency",
            Self::RealTimeOrder => "real_time_order",
            Self::Terms => "terms",
            Self::MemberOrder => "member_order",
            Self::UniqueRevisions => "unique_revisions",
            Self::Reads => "reads",
            Self::CompareAndSwap => "compare_and_swap",
            Self::Origins => "origins",
            Self::FinalState => "final_state",
            Self::MembersAgree => "members_agree",
            Self::RevisionGrowth => "revision_growth",
            Self::RaftCounters => "raft_counters",
            Self::LittlesLaw => "littles_law",
            Self::Watches => "watches",
            Self::Lock => "lock",
        }
    }

    /// Whether a violation is a wrong response of etcd, not a flaw of the recording or a sign of other writers.
    pub const fn is_about_responses(self) -> bool {
        use Check::*;
        !matches!(self, Rows | RowFields | OlderFiles | Concurrency | RevisionGrowth | RaftCounters | LittlesLaw)
    }

    /// What the check guarantees when it holds.
    pub const fn guarantee(self) -> &'static str {
        match self {
            Self::Rows => {
                "every scheduled operation has exactly one row: ids start at 0, have no gaps, and match the count in \
                 the manifest"
            }
            Self::RowFields => {
                "in each row, scheduled time <= send time <= end time, and the response and error match the outcome"
            }
            Self::OlderFiles => "the counts in latency.log, anomaly.log and throughput.csv match operations.parquet",
            Self::Concurrency => "the number of operations in flight never exceeds the workload's concurrency",
            Self::RealTimeOrder => {
                "a linearizable operation that starts after another has finished never has a lower revision; if it is \
                 a write, its revision is higher"
            }
            Self::Terms => "the raft term of linearizable operations never decreases over time",
            Self::MemberOrder => {
                "the revision in a member's responses never decreases, including for serializable reads"
            }
            Self::UniqueRevisions => "every acknowledged write has a unique revision",
            Self::Reads => {
                "every read, including serializable reads, saw the latest write to its key as of its revision"
            }
            Self::CompareAndSwap => {
                "every successful compare-and-swap compared against the latest preceding write to its key"
            }
            Self::Origins => "every observed modification is explained by a write to that key, or predates the run",
            Self::FinalState => {
                "the data at the end of the run reflects every acknowledged write and contains no change that the \
                 recorded writes do not explain"
            }
            Self::MembersAgree => "all members have the same data at the final revision",
            Self::RevisionGrowth => {
                "the revision grew enough to cover all acknowledged writes, but no more than the writes sent can \
                 explain"
            }
            Self::RaftCounters => {
                "each member's raft index grew enough to cover all acknowledged writes, but no more than the writes \
                 sent can explain"
            }
            Self::LittlesLaw => {
                "the recording agrees with etcd's metrics: in each phase, writes in flight = raft entries per second \
                 x mean service time (Little's law)"
            }
            Self::Watches => "each watcher receives every write exactly once, in revision order",
            Self::Lock => "no candidate acquires the lock before the previous holder has released it",
        }
    }
}

/// The result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Nothing contradicts the guarantee.
    Held,
    /// Something contradicts the guarantee.
    Violated,
    /// The data does not suffice to decide.
    NotCheckable,
    /// The run has no operations that the check is about.
    NotApplicable,
}

impl Verdict {
    /// All results.
    pub const ALL: [Self; 4] = [Self::Held, Self::Violated, Self::NotCheckable, Self::NotApplicable];

    /// The name in tables.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Violated => "violated",
            Self::NotCheckable => "not checkable",
            Self::NotApplicable => "not applicable",
        }
    }
}

enum_cells!(Check, Verdict);

/// The result of one check of one run.
#[derive(Debug, Clone, PartialEq)]
pub struct Finding {
    /// What was checked.
    pub check: Check,
    /// The result.
    pub verdict: Verdict,
    /// The operations that were checked, by kind.
    pub on: Counted,
    /// Number of contradictions.
    pub violations: u64,
    /// Further details, in a sentence; may be empty.
    pub detail: String,
    /// Descriptions of the first contradictions.
    pub examples: Vec<String>,
    /// For the order within members, if there are serializable reads: those that were stale, which is no violation.
    pub stale_reads: Option<findings::StaleReads>,
}

impl Finding {
    /// The result of a check of these operations: not applicable when there are none.
    pub(crate) fn new(check: Check, on: Counted, violations: Violations) -> Self {
        let verdict = match (on.total(), violations.count) {
            (_, 1..) => Verdict::Violated,
            (0, 0) => Verdict::NotApplicable,
            _ => Verdict::Held,
        };
        Self {
            check,
            verdict,
            on,
            violations: violations.count,
            detail: String::new(),
            examples: violations.examples,
            stale_reads: None,
        }
    }

    /// A check that cannot be decided, with the reason.
    pub(crate) fn not_checkable(check: Check, why: impl Into<String>) -> Self {
        Self {
            verdict: Verdict::NotCheckable,
            detail: why.into(),
            ..Self::new(check, Counted::default(), Violations::default())
        }
    }

    /// A check that does not apply to the run, with the reason.
    pub(crate) fn not_applicable(check: Check, why: impl Into<String>) -> Self {
        Self { detail: why.into(), ..Self::new(check, Counted::default(), Violations::default()) }
    }

    /// Adds a detail.
    pub(crate) fn with(self, detail: impl Into<String>) -> Self {
        Self { detail: detail.into(), ..self }
    }

    /// Turns a check that held, or did not apply, into "not checkable" where `doubt` gives a reason.
    pub(crate) fn doubted(self, doubt: Option<String>) -> Self {
        match (self.verdict, doubt) {
            (Verdict::Held | Verdict::NotApplicable, Some(doubt)) => {
                Self { verdict: Verdict::NotCheckable, detail: doubt, ..self }
            }
            _ => self,
        }
    }
}

/// Operations by kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counted([u64; Kind::ALL.len()]);

impl Counted {
    /// Counts one operation.
    pub(crate) fn add(&mut self, kind: Kind) {
        self.0[kind as usize] += 1;
    }

    /// Number of operations of all kinds.
    pub fn total(&self) -> u64 {
        self.0.iter().sum()
    }
}

impl std::fmt::Display for Counted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let counted: Vec<_> =
            Kind::ALL.iter().zip(self.0).filter(|(_, n)| *n > 0).map(|(kind, n)| format!("{kind} {n}")).collect();
        f.write_str(&counted.join(", "))
    }
}

/// Number of contradictions that are described.
const EXAMPLES_MAX: usize = 3;

/// The number of contradictions, with descriptions of the first ones.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Violations {
    pub(crate) count: u64,
    pub(crate) examples: Vec<String>,
}

impl Violations {
    pub(crate) fn add(&mut self, example: impl FnOnce() -> String) {
        self.count += 1;
        if self.examples.len() < EXAMPLES_MAX {
            self.examples.push(example());
        }
    }
}
