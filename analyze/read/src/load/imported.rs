//! Special rules for runs imported from older files: see [`run_folder::manifest::Imported`].

use findings::text::enumerate;
use run_folder::FaultEvent;
use run_folder::phases::Phases;

use super::Listed;
use crate::{Error, Message};

/// Uncertainty of the edges that older files contain, in nanoseconds. Scripts count from their own start, shortly
/// before their first operation, and ran programs to inject and to remove faults.
const GUARD_NS: i64 = 500_000_000;
/// The slow-follower script starts a whole-run fault this late. The clients are still starting then, so it is no reference.
const START_UP_NS: i64 = 1_000_000_000;

/// Returns the phases of a run whose workload ended at `end_ns`. Imported runs have no measured edges of a fault; the
/// requested ones are used instead, with wide guard bands, where both are known.
pub fn phases(run: &Listed, end_ns: i64) -> Phases {
    let warm_up_ms = run.manifest.spec.workload.warm_up_ms;
    if run.manifest.imported.is_none() {
        return Phases::derive(&run.faults, warm_up_ms, end_ns);
    }
    let asked = |fault: &FaultEvent| {
        let window = fault.asked_clear_ns.map(|clear_ns| (fault.asked_ns, clear_ns));
        let (applied_ns, cleared_ns) = window.unzip();
        FaultEvent { applied_ns, cleared_ns, ..fault.clone() }
    };
    let faults: Vec<FaultEvent> = run.faults.iter().map(asked).collect();
    let step = run.manifest.clock_step();
    let phases = Phases::derive(&faults, warm_up_ms, end_ns).with_clock_step(step).with_guard(step.round_up(GUARD_NS));
    let is_whole_run = phases.window().is_some_and(|window| window.from_ns <= START_UP_NS && window.to_ns >= end_ns);
    if is_whole_run { phases.without_before() } else { phases }
}

const NAMED_MAX: usize = 3;

/// Returns the note for tables that contain imported runs; `None` without any.
pub(crate) fn note<'a>(runs: impl IntoIterator<Item = &'a Listed>) -> Option<String> {
    let imported: Vec<&str> =
        runs.into_iter().filter(|run| run.manifest.imported.is_some()).map(|run| run.run.as_str()).collect();
    let more = match imported.len().checked_sub(NAMED_MAX) {
        None | Some(0) => String::new(),
        Some(more) => format!(" and {more} more"),
    };
    let named = imported[..imported.len().min(NAMED_MAX)].join(", ");
    (!imported.is_empty()).then(|| {
        format!(
            "imported from older files: {named}{more}. These runs have no request schedule, so response time equals \
             service time and excludes any wait before sending (coordinated omission). Fault times are as requested, \
             not measured, and are assumed to be accurate to 0.5 s. Leader changes are unknown"
        )
    })
}

/// Names the runs whose logs have a coarse clock, and says what that hides.
pub(crate) fn describe_coarse_clocks(runs: &[&Listed]) -> Option<String> {
    let step = runs.iter().map(|run| run.manifest.clock_step()).max().filter(|step| step.ns() > 0)?;
    let coarse = runs.iter().filter(|run| run.manifest.clock_step().ns() > 0);
    let names: Vec<&str> = coarse.map(|run| run.run.as_str()).collect();
    Some(format!(
        "the times in {} advance in steps of {} s, so gaps, recoveries and the fault's edges are only that exact. A gap or \
         a recovery that is shown as 0 may have lasted up to {} s",
        enumerate(&names, NAMED_MAX),
        step.ns() as f64 / 1e9,
        *step.true_range_ns(0).end() as f64 / 1e9
    ))
}

/// Something that a table or plot needs, and that an imported run may lack.
#[derive(Debug, Clone, Copy)]
pub enum Input {
    /// Which fault was injected.
    Fault,
    /// When the fault began.
    FaultTime,
    /// When each request was made.
    Timestamps,
    /// Where the clients were attached.
    Clients,
    /// The members' metrics.
    Samples,
    /// The version of etcd.
    EtcdVersion,
}

impl Input {
    fn is_missing(self, run: &Listed) -> bool {
        let manifest = &run.manifest;
        let field = match self {
            Self::FaultTime => {
                let has_fault = manifest.spec.fault.is_some() || Self::Fault.is_missing(run);
                let has_window = phases(run, manifest.clock.workload_end_ns).window().is_some();
                return manifest.imported.is_some() && has_fault && !has_window;
            }
            Self::Fault => "spec.fault",
            Self::Timestamps => "operations.end_ns",
            Self::Clients => "spec.workload.attachment",
            Self::Samples => "samples",
            Self::EtcdVersion => "cluster.etcd_version",
        };
        !manifest.knows(field)
    }

    fn describe(self) -> &'static str {
        match self {
            Self::Fault => "the kind and strength of the fault",
            Self::FaultTime => "the time of the fault",
            Self::Timestamps => "timestamps",
            Self::Clients => "the members that the clients used",
            Self::Samples => "the members' status and metrics",
            Self::EtcdVersion => "the version of etcd",
        }
    }

    /// Returns the options of `analyze import` that supply it, if any can.
    fn import_options(self) -> Option<&'static str> {
        match self {
            Self::Fault => Some("--fault"),
            Self::FaultTime => Some("--inject-at and --inject-for"),
            Self::Timestamps | Self::Clients | Self::Samples | Self::EtcdVersion => None,
        }
    }
}

/// What some imported runs lack.
pub struct MissingInputs {
    problem: String,
    /// Absent if only a new recording helps.
    remedy: Option<String>,
}

impl MissingInputs {
    /// Returns the `needed` inputs that the first incomplete run lacks.
    pub fn find<'a>(runs: impl Iterator<Item = &'a Listed> + Clone, needed: &[Input]) -> Option<Self> {
        let first = runs.clone().find(|run| needed.iter().any(|input| input.is_missing(run)))?;
        let missing: Vec<_> = needed.iter().filter(|input| input.is_missing(first)).collect();
        let alike = runs.filter(|run| missing.iter().all(|input| input.is_missing(run)));
        let names: Vec<&str> = alike.map(|run| run.run.as_str()).collect();
        let inputs: Vec<&str> = missing.iter().map(|input| input.describe()).collect();
        let options: Option<Vec<&str>> = missing.iter().map(|input| input.import_options()).collect();
        Some(Self {
            problem: format!("the imported files of {} lack {}", enumerate(&names, 2), inputs.join(", and ")),
            remedy: options
                .map(|options| format!("repeat `analyze import` into a new --dir, with {}", options.join(", "))),
        })
    }

    /// `recording` is a command that records what `result` needs.
    pub fn into_error(self, result: &str, recording: &str) -> Error {
        let hint = self.remedy.unwrap_or_else(|| format!("record new runs, for example with `{recording}`"));
        Error::nothing(format!("cannot show {result}: {}\nhint: {hint}", self.problem))
    }
}

/// Explains the empty cells or panels of imported runs, which could pass for an all-clear.
pub fn warn_missing<'a>(runs: impl Iterator<Item = &'a Listed> + Clone, needed: &[Input]) -> Option<Message> {
    let MissingInputs { problem, remedy } = MissingInputs::find(runs, needed)?;
    let remedy = remedy.map_or(String::new(), |remedy| format!("; {remedy}"));
    Some(Message::left_out(format!("some results are unknown, because {problem}{remedy}")))
}
