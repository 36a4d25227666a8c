//! Loads everything that findings are computed from.

use run_folder::in_words::{Condition, imitation_caveat};
use run_folder::known_faults;
use run_folder::spec::Pacing;

use super::open_runs::{map, measured};
use super::recovery::recoveries;
use super::{causes, check};
use crate::check::{Finding, Verdict};
use crate::conclusions::observed::{RunContext, Tables};
use crate::conclusions::verdict;
use crate::load::{Factors, Run, Selection};
use crate::tables::causes::CausesRow;
use crate::tables::delta::Measured;
use crate::tables::recovery::{RecoveryRow, Rule};
use crate::tables::sample_series::BETWEEN_MAX_NS;
use crate::{Messages, Result};

/// The selected runs with their tables.
pub(super) struct Evidence {
    /// The runs that could be read.
    pub(super) runs: Vec<Run>,
    /// One for each of them.
    pub(super) contexts: Vec<RunContext>,
    /// The runs, and those that they are compared with.
    pub(super) measured: Vec<Measured>,
    recovery: Vec<RecoveryRow>,
    causes: Vec<CausesRow>,
}

impl Evidence {
    pub(super) fn load(selection: &Selection, rule: &Rule, messages: &mut Messages) -> Result<Self> {
        let (measured, runs) = measured(selection, messages)?;
        Self::complete(selection, measured, runs, rule, messages)
    }

    /// Adds the other tables to runs that are measured already.
    pub(super) fn complete(
        selection: &Selection,
        measured: Vec<Measured>,
        mut runs: Vec<Run>,
        rule: &Rule,
        messages: &mut Messages,
    ) -> Result<Self> {
        // Damaged runs have been reported.
        runs.retain(|run| measured.iter().any(|other| other.run == run.listed.run));
        let recovery = recoveries(&runs, rule, messages)?;
        let causes = causes::judged(selection, &runs, messages)?;
        let contexts = map(&runs, messages, |run| {
            let measured = measured.iter().find(|other| other.run == run.listed.run);
            context(run, measured.map_or(0, |run| run.leader_changes), &check::check_responses(run)?)
        })?;
        Ok(Self { runs, contexts, measured, recovery, causes })
    }

    pub(super) fn has_elections(&self) -> bool {
        self.contexts.iter().any(|run| run.leader_changes > 0)
    }

    pub(super) fn tables(&self) -> Tables<'_> {
        Tables { measured: &self.measured, recovery: &self.recovery, causes: &self.causes }
    }
}

/// Returns what findings need to know about a run besides its tables.
pub(super) fn context(run: &Run, leader_changes: usize, checks: &[Finding]) -> Result<RunContext> {
    let manifest = &run.listed.manifest;
    let faults: Vec<String> =
        manifest.spec.faults().map(|fault| format!("{} on {}", fault.in_words(), fault.target)).collect();
    Ok(RunContext {
        run: run.listed.run.clone(),
        factors: run.factors.clone(),
        condition: Condition::of(manifest),
        fault: faults.join(" and "),
        experiment: Factors::without_etcd(manifest),
        clients: verdict::clients_in_words(manifest),
        members: manifest.cluster.members.len(),
        leader_changes,
        is_client_saturated: manifest.generator.as_ref().is_some_and(|generator| generator.client_saturated.is_some()),
        has_sparse_scrapes: manifest
            .spec
            .workload
            .sample_interval()
            .is_none_or(|interval| interval.as_nanos() > BETWEEN_MAX_NS as u128),
        is_imported: manifest.imported.is_some(),
        is_closed_loop: manifest.spec.workload.pacing == Pacing::Closed || !manifest.knows("spec.workload.pacing"),
        wrong_answers: wrong_answers(checks),
        other_clients: run.other_clients()?,
        imitation_caveat: imitation_caveat(&manifest.spec.workload),
        known_faults: known_faults::describe_for_run(&manifest.cluster.etcd_version, &manifest.spec),
    })
}

/// Counts the violations of etcd's guarantees; `None` if there are none but not every guarantee could be checked.
fn wrong_answers(checks: &[Finding]) -> Option<u64> {
    let checks: Vec<&Finding> = checks.iter().filter(|result| result.check.is_about_responses()).collect();
    let violated = checks.iter().filter(|result| result.verdict == Verdict::Violated);
    let violations: u64 = violated.map(|result| result.violations).sum();
    (violations > 0 || checks.iter().all(|result| result.verdict != Verdict::NotCheckable)).then_some(violations)
}
