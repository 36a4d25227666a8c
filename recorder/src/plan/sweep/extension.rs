//! Sets apart the experiments that are added to a sweep, and have no time before a fault to be compared with. A machine's
//! speed drifts, so older runs would turn that drift into an effect. Whole-run faults get fresh baselines.
//!
//! An extension has baselines in every repeat, also in repeats that are added later. All repeats of an experiment thus
//! share one set of baselines, which is spread over time as they are.

use std::collections::BTreeSet;

use itertools::Itertools;
use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::manifest::Role;
use run_folder::spec::RunSpec;
use run_folder::sweep::SweepRun;

use super::{Planned, SweepPlan, default_rounds, interleaved};

impl SweepPlan {
    /// Divides the runs into extensions, given the runs of the sweep that is resumed.
    pub(crate) fn assign_extensions(&mut self, earlier: &[SweepRun]) {
        let next = earlier.iter().filter_map(|run| run.extension).max().unwrap_or(0) + 1;
        let first_repeat = earlier.iter().filter(|old| old.repeat == 1);
        let (baselines, others): (Vec<_>, Vec<_>) = first_repeat.partition(|old| old.role == Role::Baseline);
        for run in &mut self.runs {
            let spec = run.spec.as_planned();
            if run.role == Role::Baseline {
                // An added workload would rename the baselines of the others.
                let same =
                    baselines.iter().find(|old| old.spec.cluster == spec.cluster && old.spec.workload == spec.workload);
                run.spec.label = same.map_or(spec.label, |old| old.spec.label.clone());
            } else if let Some(old) = others.iter().find(|old| old.spec.as_planned() == spec) {
                run.extension = old.extension;
            } else if (run.role == Role::Experiment && spec.fault.is_none())
                || (spec.faults().any(|fault| fault.at_ms == 0)
                    && baselines.iter().any(|old| is_baseline_of(&old.spec, &spec)))
            {
                run.extension = Some(next);
            }
        }
        self.runs = self.runs.chunk_by(|a, b| a.repeat == b.repeat).flat_map(arrange_repeat).collect();
    }
}

/// Moves the extensions to the end of a repeat, and adds their baselines.
fn arrange_repeat(repeat: &[Planned]) -> Vec<Planned> {
    let mut arranged: Vec<Planned> = repeat.iter().filter(|run| run.extension.is_none()).cloned().collect();
    let extensions: BTreeSet<u32> = repeat.iter().filter_map(|run| run.extension).collect();
    for extension in extensions.into_iter().map(Some) {
        let faults: Vec<&Planned> = repeat.iter().filter(|run| run.extension == extension).collect();
        let baselines: Vec<Planned> = repeat
            .iter()
            .filter(|run| run.role == Role::Baseline)
            .filter(|baseline| faults.iter().any(|fault| is_baseline_of(&baseline.spec, &fault.spec)))
            .unique_by(|baseline| baseline.spec.label.as_str())
            .cloned()
            .collect();
        let mut random = Xoshiro256PlusPlus::seed_from_u64(faults[0].spec.seed);
        for run in interleaved(&faults, &baselines, default_rounds(faults.len(), baselines.len())) {
            let spec = RunSpec { seed: u64::from(random.random::<u32>()), ..run.spec.clone() };
            arranged.push(Planned { extension, spec, ..*run });
        }
    }
    arranged
}

fn is_baseline_of(baseline: &RunSpec, run: &RunSpec) -> bool {
    baseline.cluster == run.cluster && baseline.workload_without_fault() == run.workload_without_fault()
}
