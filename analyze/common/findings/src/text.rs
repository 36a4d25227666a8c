//! The last stage: words statements and findings, for the terminal, the report, JSON, Python and the end of a run.

mod alerts;
mod app;
mod clause;
mod clients;
mod doubts;
pub mod fault;
mod headline;
pub mod interference;
pub mod limits;
mod list;
pub mod load;
mod measurement;
pub mod numbers;
pub mod overview;
pub mod phrases;
pub(crate) mod reference;
mod remark;
pub(crate) mod run_line;
mod settings;
mod split;
mod stretches;
pub mod summary;
mod workload;

pub use clients::clients_in_words;
pub use headline::Headline;
pub use list::{describe, lines, notes, titled};
pub use remark::{REMARKS, remark};
pub use run_folder::in_words::enumerate;

use run_folder::RunSpec;
use run_folder::in_words::join;
use run_folder::operation::Kind;
use run_folder::spec::{Attachment, Effect, Maintenance, Target};

/// What the sentences about a run call its requests, its fault and its members.
#[derive(Debug, Clone, Copy)]
pub struct Vocabulary<'a> {
    /// The kind of operation, or `all`.
    pub kind: &'a str,
    /// The result of [`fault::describe_faults`]; empty without a fault.
    pub fault: &'a str,
    /// What to call it in short: `fault`, `burst` or `maintenance`.
    pub noun: &'static str,
    /// Who received the requests, as in `the follower`.
    pub responder: &'static str,
}

impl<'a> Vocabulary<'a> {
    /// Chooses the words for a run.
    pub fn new(kind: &'a str, fault: &'a str, spec: &RunSpec) -> Self {
        let responder = match (&spec.workload.attachment, spec.fault.as_ref().map(|fault| &fault.target)) {
            (Attachment::RoundRobin | Attachment::Balanced | Attachment::Pinned, _) => "the cluster",
            _ if spec.workload.on_timeout.is_some() => "the cluster",
            (Attachment::Target, Some(Target::Follower)) | (Attachment::Follower, _) => "the follower",
            _ => "the member that the clients use",
        };
        let noun = match spec.fault.as_ref().map(|fault| fault.effect) {
            _ if spec.has_fault() => "fault",
            Some(Effect::Maintain { task: Maintenance::Burst { .. } }) => "burst",
            Some(Effect::Maintain { .. }) => "maintenance",
            _ => "fault",
        };
        Self { kind, fault, responder, noun }
    }

    pub(crate) fn operation(&self) -> &'static str {
        operation_noun(Kind::named(self.kind))
    }
}

/// Returns the noun for one operation; its plural adds an s.
pub fn operation_noun(kind: Option<Kind>) -> &'static str {
    match kind {
        Some(Kind::Put) => "put",
        Some(Kind::Get) => "get",
        Some(Kind::GetSerializable) => "serializable get",
        Some(Kind::Txn) => "transaction",
        Some(Kind::Delete) => "delete",
        Some(Kind::List) => "list",
        Some(Kind::Lease) => "lease renewal",
        Some(Kind::Watch) => "watch event",
        Some(Kind::Lock) => "lock handover",
        Some(_) => "attempt",
        None => "request",
    }
}

/// Warns about control experiments in which harm was found.
pub fn harmed_controls(labels: &[impl AsRef<str>]) -> String {
    format!(
        "Harm was found in control runs ({}), whose fault should have no effect; check for other causes.",
        enumerate(labels, 3)
    )
}

/// Makes the first letter a capital.
pub fn capitalized(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or(String::new(), |first| first.to_uppercase().chain(letters).collect())
}

/// Joins the clauses of a sentence, as in `a, b, and c`.
fn join_clauses(clauses: &[String]) -> String {
    match clauses {
        [first @ .., last] if !first.is_empty() => format!("{}, and {last}", first.join(", ")),
        _ => clauses.concat(),
    }
}
