//! Observes repeats for a table of variants.

use std::collections::{BTreeMap, BTreeSet};

use run_folder::operation::Kind;
use run_folder::phases::Phase;

use super::{Recording, ReferenceTime, Study};
use crate::claims::relevance::distinct_harms;
use crate::compare::column::{Column, Measured};
use crate::compare::design::RunId;
use crate::compare::variants::Variant;
use crate::compare::{Answer, Finding, Reference, assess};
use crate::observe::groups::{GROUP_REQUESTS_MIN, Part};
use crate::observe::members::slow_members;
use crate::observe::{Observation, Observations, PhaseLevels, Quantity};
use crate::text::fault::task_ms;

/// What is observed of a part.
const OF_PARTS: [Quantity; 3] = [Quantity::MEDIAN, Quantity::P99, Quantity::FAILED];

impl Study<'_> {
    /// Observes repeats, given as a variant and with the `effects` of their fault.
    pub(super) fn column(&self, repeats: &[RunId], variant: Variant, effects: &[Finding]) -> Column {
        let runs = self.map(repeats, |run| run);
        let parts: BTreeSet<Part> = runs.iter().flat_map(|run| run.parts(Phase::During).into_keys()).collect();
        let parts = parts.into_iter().map(|part| (part, self.measure_part(repeats, &variant, part))).collect();

        let mut total = Measured { variant, references: Vec::new(), harms: find_harms(effects) };
        if !total.variant.faults.is_empty() {
            let observe = |run: &Recording, phase| run.observe_reference(phase, ReferenceTime::Measured);
            total.references = self.references(repeats, observe).into_observations();
        }
        for (observations, run) in total.variant.runs.iter_mut().zip(runs) {
            observations.try_set(Quantity::TASK_LENGTH, run.first_task_ms().map(Observation::new), "it had no task");
            observations.try_set(Quantity::STALE_SHARE, run.stale_share(), "no gets were checked");
        }
        if total.level(Quantity::STALE_SHARE).is_some_and(|stale| stale.value > 0.0) {
            total.harms.insert(Quantity::STALE_SHARE);
        }
        effects.iter().for_each(|effect| add_chosen_group(&mut total, effect));
        Column { total, parts }
    }

    fn measure_part(&self, repeats: &[RunId], whole: &Variant, part: Part) -> Measured {
        let mut variant = whole.clone();
        for (observations, run) in variant.runs.iter_mut().zip(self.map(repeats, |run| run)) {
            let mut own = run.observe_part(part, Phase::During);
            own.distortion.clone_from(&observations.distortion);
            // Elections decide how much single runs may differ by chance.
            if let Some(changes) = observations.get(Quantity::LEADER_CHANGES) {
                own.set(Quantity::LEADER_CHANGES, changes.clone());
            }
            *observations = own;
        }
        if variant.faults.is_empty() {
            return Measured { variant, ..Measured::default() };
        }
        let references = self.references(repeats, |run, phase| match phase {
            Phase::Before => run.observe_part(part, phase),
            // A baseline has no slow member, and all of it counts as `during`.
            _ => run.observe_part(Part { is_through_slow_member: false, ..part }, Phase::During),
        });
        let references = references.into_observations();
        let harms = find_harms(&assess(&variant.runs, Reference::Independent(&references), |_| None));
        Measured { variant, references, harms }
    }
}

/// Unanswered requests count too, although they are only evidence.
fn find_harms(effects: &[Finding]) -> BTreeSet<Quantity> {
    let harms = distinct_harms(&effects.iter().collect::<Vec<_>>());
    let unanswered = effects
        .iter()
        .filter(|effect| effect.quantity == Quantity::UNANSWERED && matches!(effect.answer, Answer::Worse(_)));
    harms.into_iter().chain(unanswered).map(|harm| harm.quantity).collect()
}

/// Adds a quantity that no single run has, because its subject is chosen from all repeats, such as the watchers that fared
/// worst.
fn add_chosen_group(total: &mut Measured, effect: &Finding) {
    let quantity = effect.quantity;
    let Some(level) = &effect.level else { return };
    let runs = &mut total.variant.runs;
    if level.runs() != runs.len() || runs.iter().any(|run| run.applies(quantity)) {
        return;
    }
    runs.iter_mut().zip(&level.observations).for_each(|(run, observation)| run.set(quantity, observation.clone()));
    let references = effect.reference.iter().flat_map(|reference| &reference.observations);
    total.references.extend(references.map(|usual| Observations::with_only(quantity, usual.clone())));
}

impl Recording {
    /// Returns how long its first fault lasted, if that is a maintenance task.
    pub(super) fn first_task_ms(&self) -> Option<f64> {
        let rows: Vec<_> = self.faults.iter().filter(|event| event.number.unwrap_or(0) == 0).collect();
        let is_task = self.manifest.spec.faults().next()?.effect.is_maintenance();
        if is_task { task_ms(&rows) } else { None }
    }

    /// Without a fault, the whole run is `during`.
    fn parts(&self, phase: Phase) -> BTreeMap<Part, &PhaseLevels> {
        if !self.groups.groups.is_empty() {
            return self.groups.parts(phase).collect();
        }
        // All its requests are of one kind, and went to one member.
        let phase = if phase == Phase::During && !self.manifest.may_have_fault() { Phase::All } else { phase };
        let (Some(kind), Some(levels)) = (Kind::named(self.kind), self.levels.get(&phase)) else {
            return BTreeMap::new();
        };
        let spec = &self.manifest.spec;
        let stays_on_target = spec.target_has_clients() == Some(true)
            && !spec.workload.attachment.uses_all_members()
            && spec.workload.on_timeout.is_none();
        let is_slow = stays_on_target && !slow_members(&self.manifest, &self.faults).is_empty();
        [false, is_slow].map(|is_through_slow_member| (Part { kind, is_through_slow_member }, levels)).into()
    }

    /// Observes each kind of request during the fault; nothing if there is only one.
    pub(super) fn observe_kinds(&self) -> BTreeMap<Kind, Observations> {
        let mut kinds: Vec<Part> = self.parts(Phase::During).into_keys().collect();
        kinds.retain(|part| !part.is_through_slow_member);
        if kinds.len() < 2 {
            return BTreeMap::new();
        }
        kinds.into_iter().map(|part| (part.kind, self.observe_part(part, Phase::During))).collect()
    }

    fn observe_part(&self, part: Part, phase: Phase) -> Observations {
        let mut observations = Observations::default();
        if let Some(levels) = self.parts(phase).get(&part).filter(|levels| levels.due >= GROUP_REQUESTS_MIN) {
            let all = Observations::from_phase(levels, true).without_unmeasured(&self.manifest);
            for quantity in OF_PARTS {
                let supported = all.get(quantity).filter(|observation| observation.supports(quantity));
                observations.try_set(quantity, supported.cloned(), "it has too few requests");
            }
        }
        observations
    }

    /// Only the analyzer checks responses. A linearizable get that was stale is a wrong answer.
    fn stale_share(&self) -> Option<Observation> {
        if let Some(stale) = self.events.get(Quantity::STALE_READS).and_then(|age| age.stale_reads.as_ref()) {
            return Observation::share(stale.by_member.values().sum(), stale.reads);
        }
        self.events.get(Quantity::WRONG_ANSWERS).filter(|wrong| wrong.value == 0.0)?;
        let gets = Part { kind: Kind::Get, is_through_slow_member: false };
        let phases = [Phase::Before, Phase::During, Phase::After].into_iter();
        Observation::share(0, phases.filter_map(|phase| Some(self.parts(phase).get(&gets)?.ok)).sum())
    }
}
