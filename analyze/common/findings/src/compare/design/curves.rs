//! Groups experiments into *curves*, along which only the strength of the first fault changes.

use run_folder::manifest::Role;
use run_folder::spec::{FaultSpec, Target};

use super::{Condition, Factors, group};

/// Up to this many experiments are clearest next to each other, over time.
pub const FEW_EXPERIMENTS: usize = 3;
/// More curves than this cannot be told apart by colour.
pub const CURVES_MAX: usize = 7;

impl Factors {
    /// Whether the run is on a curve.
    pub fn has_strength(&self) -> bool {
        self.role == Role::Experiment && self.value.is_some() && !self.condition.faults.is_empty()
    }
}

impl Condition {
    /// Returns what the points of a curve usually have in common.
    pub fn without_strength(&self) -> Self {
        let mut condition = self.clone();
        if let Some(fault) = condition.faults.first_mut() {
            fault.effect = fault.effect.without_severity();
        }
        condition
    }
}

/// Groups the runs that have a strength, in the order in which the curves first occur. A curve has one experiment at
/// each strength.
pub fn group_curves<T>(runs: impl IntoIterator<Item = T>, factors: impl Fn(&T) -> &Factors) -> Vec<Vec<T>> {
    let runs = runs.into_iter().filter(|run| factors(run).has_strength());
    let mut curves = group(runs, |a, b| factors(a).is_repeat(factors(b)));
    // The closest relatives go first, so that no other experiment takes their place on a curve.
    let relations: [fn(&Factors, &Factors) -> bool; 3] =
        [|a, b| a.family == b.family && differ_only_in_strength(a, b), differ_only_in_strength, are_of_one_family];
    for are_related in relations {
        for part in std::mem::take(&mut curves) {
            let curve = curves.iter_mut().find(|curve| {
                let is_free = curve.iter().all(|a| part.iter().all(|b| factors(a).value != factors(b).value));
                is_free && are_related(factors(&curve[0]), factors(&part[0]))
            });
            match curve {
                Some(curve) => curve.extend(part),
                None => curves.push(part),
            }
        }
    }
    curves
}

fn differ_only_in_strength(a: &Factors, b: &Factors) -> bool {
    a.is_comparable(b) && a.condition.without_strength() == b.condition.without_strength()
}

/// Within a family of labels, another setting of the fault may follow its strength, as jitter follows a delay.
fn are_of_one_family(a: &Factors, b: &Factors) -> bool {
    let [first, second] = [a, b].map(|run| &run.condition.faults[0]);
    if a.family != b.family || !are_alike(first, second) {
        return false;
    }
    if a.is_imported && b.is_imported {
        // The older scripts name whichever member had the role, and run their clients there.
        let are_members = matches!((&first.target, &second.target), (Target::Member(_), Target::Member(_)));
        let has_same_load = a.condition.setup.workload.concurrency == b.condition.setup.workload.concurrency;
        return has_same_load && (are_members || first.target == second.target);
    }
    a.is_comparable(b) && first.target == second.target
}

fn are_alike(a: &FaultSpec, b: &FaultSpec) -> bool {
    let has_same_traffic = a.scope == b.scope && a.peer == b.peer && a.direction == b.direction;
    has_same_traffic && a.effect.kind() == b.effect.kind() && (a.at_ms == 0) == (b.at_ms == 0)
}

/// Sets [`Factors::section`], so that each curve is listed in one piece whatever its labels are.
pub fn assign_sections<'a>(runs: impl Iterator<Item = &'a mut Factors>) {
    let mut runs: Vec<&mut Factors> = runs.collect();
    for run in &mut runs {
        run.section.clone_from(&run.family);
    }
    runs.sort_by(|a, b| a.reading_order(b));
    for curve in group_curves(runs, |run| run) {
        let section = curve[0].family.clone();
        for run in curve {
            run.section.clone_from(&section);
        }
    }
}

/// Whether a plot against the fault's strength is the clearest view of these runs.
pub fn is_clearest_by_strength<'a>(runs: impl Iterator<Item = &'a Factors>) -> bool {
    let experiments = group(runs.filter(|run| run.role == Role::Experiment), |a, b| a.is_repeat(b));
    let curves = group_curves(experiments.iter().map(|repeats| repeats[0]), |run| run);
    let on_lines: usize = curves.iter().map(Vec::len).filter(|&points| points > 1).sum();
    experiments.len() > FEW_EXPERIMENTS && 2 * on_lines > experiments.len() && curves.len() <= CURVES_MAX
}
