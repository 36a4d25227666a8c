//! Computes the tables over all runs of a part once, because several sections show the same numbers.

use super::ReportedRun;
use crate::Result;
use crate::conclusions::etcd::{self, Experiment};
use crate::conclusions::observed::{self, RunContext};
use crate::conclusions::verdict::{self, SweepVerdictRow, Verdict};
use crate::load::Factors;
use crate::tables::causes::{self, CausesRow, Seen};
use crate::tables::delta::{self, DeltaRow, Measured};
use crate::tables::recovery::{self, LabelRecoveryRow, RecoveryRow};
use crate::tables::severity::crossings::{self, CrossingRow};
use crate::tables::severity::{self, Aim, SeverityRow};

/// The tables over all runs of a part.
pub(crate) struct Tables {
    /// [`delta::by_label`].
    pub(super) effects: Vec<DeltaRow>,
    /// [`delta::by_run`].
    pub(super) effects_by_run: Vec<DeltaRow>,
    /// [`delta::notes`].
    pub(super) notes: Vec<String>,
    /// [`severity::rows`].
    pub(super) severity: Vec<SeverityRow>,
    /// [`crossings::rows`].
    pub(super) crossings: Vec<CrossingRow>,
    /// The recovery of the runs.
    pub(super) recovery: Vec<RecoveryRow>,
    /// The recovery of the labels.
    pub(super) recovery_by_label: Vec<LabelRecoveryRow>,
    /// What members' samples show in the runs.
    pub(super) causes: Vec<CausesRow>,
    /// [`verdict::by_run`].
    pub(super) verdicts_by_run: Vec<Verdict>,
    /// [`verdict::by_label`].
    pub(super) verdicts: Vec<Verdict>,
    /// [`etcd::experiments`], those with the most harmful difference first.
    pub(super) variants: Vec<Experiment>,
    /// [`verdict::by_sweep`].
    pub(super) verdict: Vec<SweepVerdictRow>,
}

impl Tables {
    /// Makes the tables of runs in reading order; `measured` and `seen` also contain the runs that these are compared
    /// with.
    pub(crate) fn of(runs: &[ReportedRun], measured: &[Measured], seen: &[Seen]) -> Result<Self> {
        let (effects, effects_by_run) = (delta::by_label(measured)?, delta::by_run(measured)?);
        let recovery: Vec<RecoveryRow> = runs.iter().flat_map(|run| run.recovery.clone()).collect();
        let recovery_by_label = recovery::by_label(&recovery)?;
        let causes = causes::judged(seen);
        let contexts: Vec<RunContext> = runs.iter().map(|run| run.context.clone()).collect();
        let tables = observed::Tables { measured, recovery: &recovery, causes: &causes };
        let verdicts = verdict::by_label(&tables, &effects, &contexts)?;
        let mut variants = etcd::experiments(&tables, &contexts)?;
        variants.sort_by_key(|experiment| {
            experiment
                .pairs
                .iter()
                .flat_map(|pair| &pair.findings)
                .filter(|finding| finding.is_harm())
                .map(|finding| finding.quantity)
                .min()
                .ok_or(())
        });
        let companions: Vec<&Factors> = measured.iter().filter(|run| !run.is_shown).map(|run| &run.factors).collect();
        let aims: Vec<Aim> = runs.iter().filter_map(|run| Aim::of(&run.listed)).collect();
        Ok(Self {
            notes: delta::notes(measured)?,
            severity: severity::rows(measured, &aims, &severity::USUAL)?,
            crossings: crossings::rows(measured, &aims, &severity::USUAL, crossings::USUAL_PERCENT)?,
            verdicts_by_run: verdict::by_run(&tables, &effects_by_run, &contexts)?,
            variants,
            verdict: verdict::by_sweep(&verdicts, &companions)?,
            verdicts,
            effects,
            effects_by_run,
            recovery,
            recovery_by_label,
            causes,
        })
    }
}
