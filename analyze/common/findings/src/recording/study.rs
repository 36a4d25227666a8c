//! Judges recordings in their relation to each other. Every finding of either program comes from here.

use std::collections::BTreeSet;

use run_folder::Manifest;
use run_folder::manifest::Role;
use run_folder::phases::Phase;

use super::{Recording, ReferenceTime};
use crate::claims::{Basis, Evidence, RunContext, bad_evidence, interference, is_all_clear};
use crate::compare::design::{Design, Elections, PhaseValues, Pooling, RatioTo, RunId};
use crate::compare::overview::Experiment;
use crate::compare::variants::Variant;
use crate::compare::{Assessment, Doubt, JudgedExperiment, References, Split, mark_incomplete};
use crate::observe::groups::RunGroups;
use crate::observe::{Observations, Quantity};
use crate::text::fault::describe_faults;
use crate::text::{Headline, Vocabulary};

/// Recordings, and the design that relates them. `repeats` are always one of the design's groups.
#[derive(Debug)]
pub struct Study<'a> {
    pub(super) design: &'a Design,
    runs: Vec<&'a Recording>,
}

impl<'a> Study<'a> {
    /// The runs are in the order of the design.
    pub fn new(design: &'a Design, runs: impl Iterator<Item = &'a Recording>) -> Self {
        Self { design, runs: runs.collect() }
    }

    /// Returns what a run's requests are compared with. Outside of sweeps, the thirds of a run without a fault are all that
    /// can be compared.
    pub fn basis<'n>(&self, run: RunId, name: &'n str) -> Basis<'n> {
        let factors = self.design.factors(run);
        match factors.fault {
            None if factors.sweep.is_some() && factors.role != Role::Control => Basis::Whole(Some(name)),
            None => Basis::Thirds,
            Some(_) if factors.is_imported && self.runs[run].phases.window().is_none() => Basis::Untimed,
            Some(_) => Basis::Fault,
        }
    }

    /// Judges repeats. If planned runs or the end of a recording are missing, they are `is_incomplete`.
    pub fn assess(&self, repeats: &[RunId], pooling: Pooling, is_incomplete: bool) -> Assessment {
        let mut assessment = self.assess_on(self.basis(repeats[0], ""), repeats);
        if pooling == Pooling::Repeats {
            assessment = assessment.among_repeats(self.design.count_repeats(repeats[0]));
        }
        if is_incomplete {
            assessment.findings = mark_incomplete(assessment.findings);
        }
        assessment
    }

    pub(super) fn assess_on(&self, basis: Basis<'_>, repeats: &[RunId]) -> Assessment {
        let is_compared = matches!(basis, Basis::Fault | Basis::Thirds);
        let mut assessment = self.compare(repeats, is_compared.then_some(ReferenceTime::Measured));
        if is_compared {
            if let Some(doubt) = self.doubt_reference(repeats) {
                let undisturbed = self.compare(repeats, Some(ReferenceTime::Undisturbed));
                bad_evidence::correct_for_reference(&mut assessment, &undisturbed, doubt);
            }
            interference::withdraw_explained_harms(&mut assessment, &self.contexts(repeats));
        }
        bad_evidence::correct_for_gaps(&mut assessment, &self.map(repeats, |run| &run.distortion));
        assessment.sort();
        assessment
    }

    /// Returns what disturbed the reference of repeats, if anything did.
    fn doubt_reference(&self, repeats: &[RunId]) -> Option<Doubt> {
        let (runs, phase) = if self.has_before(repeats) {
            (repeats.to_vec(), Phase::Before)
        } else {
            (self.baselines(repeats), Phase::All)
        };
        let disturbed = runs.iter().map(|&run| self.runs[run]).find(|run| run.undisturbed.contains_key(&phase))?;
        Some(if disturbed.distortion.is_saturated { Doubt::ClientSaturated } else { Doubt::DisturbedReference })
    }

    fn has_before(&self, repeats: &[RunId]) -> bool {
        repeats.iter().any(|&run| self.runs[run].before.is_some())
    }

    /// Compares repeats with this time of their reference. Without one, it observes them as a whole.
    fn compare(&self, repeats: &[RunId], time: Option<ReferenceTime>) -> Assessment {
        let references = match time {
            Some(time) => self.references(repeats, |run, phase| run.observe_reference(phase, time)),
            None => References::default(),
        };
        let runs = self.map(repeats, |run| run.observe(time.is_none()));
        let baselines = self.groups(&self.baselines(repeats));
        Assessment::new(&runs, references.as_reference(), &self.groups(repeats), &baselines, |quantity| {
            self.noise(repeats[0], quantity, time.unwrap_or(ReferenceTime::Measured))
        })
    }

    /// Pairs repeats with their time before the fault, or with their baselines.
    pub(super) fn references(
        &self,
        repeats: &[RunId],
        observe: impl Fn(&Recording, Phase) -> Observations,
    ) -> References {
        if self.has_before(repeats) {
            return References::from_own_runs(self.map(repeats, |run| observe(run, Phase::Before)));
        }
        References::from_baselines(self.design, repeats, |run| {
            self.map(&self.baselines(&[run]), |baseline| observe(baseline, Phase::All))
        })
    }

    /// Returns how the members' clients or the kinds of request fared differently in repeats, if they did.
    pub fn find_split(&self, repeats: &[RunId]) -> Option<Split> {
        let baselines = self.groups(&self.baselines(repeats));
        Split::find(&self.groups(repeats), &baselines, |quantity| {
            self.noise(repeats[0], quantity, ReferenceTime::Measured)
        })
    }

    /// Returns the findings of repeats, with the circumstances that their recordings show.
    pub fn evidence(&self, repeats: &[RunId], assessment: &'a Assessment, basis: Basis<'a>) -> Evidence<'a> {
        let baselines = if basis == Basis::Fault { self.baseline_manifests(repeats) } else { Vec::new() };
        Evidence { runs: self.contexts(repeats), baselines, ..Evidence::new(assessment, basis) }
    }

    /// Words the evidence. It names the members that the fault hit only if these are the same in all repeats.
    pub fn headline(&self, repeats: &[RunId], evidence: &Evidence<'_>) -> Headline {
        let Recording { manifest, kind, .. } = self.runs[repeats[0]];
        let mut faults = self.map(repeats, |run| describe_faults(&run.manifest, &run.faults));
        faults.dedup();
        let fault = if faults.len() == 1 { faults.remove(0) } else { describe_faults(manifest, &[]) };
        Headline::new(evidence, Vocabulary::new(kind, &fault, &manifest.spec))
    }

    /// Returns the levels of repeats.
    pub fn experiment(&self, repeats: &[RunId], label: String) -> Experiment {
        let first = self.runs[repeats[0]];
        Experiment {
            label,
            factors: self.design.factors(repeats[0]).clone(),
            manifest: first.manifest.clone(),
            has_leader_change: first.elections == Elections::NewLeader,
            runs: self.map(repeats, Recording::run_levels),
            baselines: self.map(&self.used_baselines(repeats), Recording::run_levels),
        }
    }

    /// Returns repeats for a comparison with other ones.
    pub fn variant(&self, repeats: &[RunId], name: String, is_incomplete: bool) -> Variant {
        let factors = self.design.factors(repeats[0]);
        Variant {
            name,
            runs: self.map(repeats, Recording::observe_as_variant),
            faults: factors.condition.faults.clone(),
            is_incomplete,
            sweep: factors.sweep.clone(),
            extension: factors.extension,
        }
    }

    /// Judges a group of [`Pooling::Repeats`] for the summary of its sweep.
    pub fn judge(&self, repeats: &[RunId], label: String, is_incomplete: bool) -> JudgedExperiment<'a> {
        let assessment = self.assess(repeats, Pooling::Repeats, is_incomplete);
        JudgedExperiment {
            column: self.column(repeats, self.variant(repeats, label.clone(), is_incomplete), &assessment.findings),
            experiment: self.experiment(repeats, label),
            is_all_clear: is_all_clear(&assessment),
            findings: assessment.findings,
            kind: self.runs[repeats[0]].kind,
            manifests: self.map(repeats, |run| &run.manifest),
            task_ms: self.map(repeats, Recording::first_task_ms).into_iter().flatten().reduce(f64::max),
        }
    }

    /// Returns the baselines that repeats are compared with; none if they have a time before their fault.
    pub(super) fn baseline_manifests(&self, repeats: &[RunId]) -> Vec<&'a Manifest> {
        self.map(&self.used_baselines(repeats), |run| &run.manifest)
    }

    pub(super) fn used_baselines(&self, repeats: &[RunId]) -> Vec<RunId> {
        if self.ratio_to(repeats[0]) == RatioTo::Baselines { self.baselines(repeats) } else { Vec::new() }
    }

    fn baselines(&self, repeats: &[RunId]) -> Vec<RunId> {
        repeats.iter().flat_map(|&run| self.design.baselines(run)).collect::<BTreeSet<_>>().into_iter().collect()
    }

    pub(super) fn ratio_to(&self, run: RunId) -> RatioTo {
        let has_before = self.design.factors(run).fault.is_none() || self.runs[run].levels.contains_key(&Phase::Before);
        if has_before { RatioTo::Before } else { RatioTo::Baselines }
    }

    fn contexts(&self, runs: &[RunId]) -> Vec<RunContext<'a>> {
        self.map(runs, |run| RunContext { manifest: &run.manifest, faults: &run.faults, resources: run.resources })
    }

    fn groups(&self, runs: &[RunId]) -> Vec<&'a RunGroups> {
        self.map(runs, |run| &run.groups)
    }

    pub(super) fn noise(&self, run: RunId, quantity: Quantity, time: ReferenceTime) -> Option<f64> {
        let values = |quiet: RunId| {
            let quiet = self.runs[quiet];
            if time == ReferenceTime::Undisturbed && quiet.distortion.is_disturbed() {
                return Vec::new();
            }
            vec![PhaseValues::new(|phase| quiet.value(phase, quantity))]
        };
        self.design.noise(run, self.ratio_to(run), values)
    }

    pub(super) fn map<T>(&self, runs: &[RunId], read: impl Fn(&'a Recording) -> T) -> Vec<T> {
        runs.iter().map(|&run| read(self.runs[run])).collect()
    }
}
