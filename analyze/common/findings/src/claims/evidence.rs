//! What a headline is chosen from.

use run_folder::{FaultEvent, Manifest};

use crate::compare::Assessment;
use crate::observe::resources::Resources;
use crate::observe::{HeldBack, NoOps};

/// What the requests of runs are compared with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Basis<'a> {
    /// The time without their fault, or their baselines.
    Fault,
    /// They have no fault, so their middle third is compared with their first.
    Thirds,
    /// Nothing, because they have no fault. They may be an experiment of a sweep, which has this name.
    Whole(Option<&'a str>),
    /// Nothing, because the time of their fault is unknown.
    Untimed,
}

/// The circumstances of one run.
#[derive(Debug, Clone, Copy)]
pub struct RunContext<'a> {
    /// Its manifest.
    pub manifest: &'a Manifest,
    /// Its rows of faults.
    pub faults: &'a [FaultEvent],
    /// What its members used.
    pub resources: Resources,
}

/// The findings of repeats, and the circumstances that decide how they may be interpreted.
#[derive(Debug, Clone)]
pub struct Evidence<'a> {
    /// The findings.
    pub assessment: &'a Assessment,
    /// What they compare.
    pub basis: Basis<'a>,
    /// In the order in which they were judged.
    pub runs: Vec<RunContext<'a>>,
    /// The baselines that they were compared with.
    pub baselines: Vec<&'a Manifest>,
    /// If they have none: how the most similar baseline of the folder differs.
    pub unused_baseline: Option<&'a str>,
    /// Whether planned repeats, or the end of a recording, are missing.
    pub is_incomplete: bool,
    /// The requests that waited in the recorder.
    pub held_back: Option<HeldBack>,
    /// The requests that did nothing.
    pub no_ops: NoOps,
}

impl<'a> Evidence<'a> {
    /// Creates the evidence of findings whose circumstances are unknown.
    pub fn new(assessment: &'a Assessment, basis: Basis<'a>) -> Self {
        Self {
            assessment,
            basis,
            runs: Vec::new(),
            baselines: Vec::new(),
            unused_baseline: None,
            is_incomplete: false,
            held_back: None,
            no_ops: NoOps::default(),
        }
    }

    pub(crate) fn manifests(&self) -> Vec<&'a Manifest> {
        self.runs.iter().map(|run| run.manifest).collect()
    }
}
