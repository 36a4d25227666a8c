//! Finds repeats that were much slower than their siblings while no fault was in force. The author decides about them.

use analyze_read::Result;
use analyze_read::load::{self, Kinds, Run, RunInfo};
use findings::design::group;
use findings::{Quantity, ResponseTimes};
use run_folder::phases::Phase;

use super::integers;
use super::phase_groups::PhaseGroups;
use super::summary::{self, Summary};

/// A choice, which leaves room for the noise of a shared machine.
const FACTOR_MIN: f64 = 3.0;

/// A run that was far from the other repeats.
#[derive(Debug, Clone, PartialEq)]
pub struct UnusualRun {
    /// Its name.
    pub run: String,
    /// Whether it has a fault, so that the values are those before it.
    pub has_fault: bool,
    /// The median or the p99.
    pub quantity: Quantity,
    /// Its value.
    pub value_ms: f64,
    /// The highest value of the other repeats.
    pub others_ms: f64,
}

/// Returns the unusual runs. Unreadable ones are left to the commands that need their rows.
pub fn find(runs: &[Run]) -> Vec<UnusualRun> {
    let mut experiments = group(runs.iter().filter(|run| run.is_usable(false)), |a, b| a.experiment == b.experiment);
    experiments.retain(|repeats| repeats.len() > 1);
    let runs = experiments.concat();
    let times = load::each(&runs, |run| read_times_without_fault(run));
    let measured = runs.into_iter().zip(times).filter_map(|(run, times)| Some((run, times.ok()??)));
    let experiments = group(measured, |(a, _), (b, _)| a.experiment == b.experiment);
    let unusual = experiments.iter().filter_map(|repeats| {
        [Quantity::MEDIAN, Quantity::P99].into_iter().find_map(|quantity| find_slowest(repeats, quantity))
    });
    unusual.collect()
}

/// Returns the slowest of the repeats, if it is far from the rest.
fn find_slowest(repeats: &[(&Run, ResponseTimes)], quantity: Quantity) -> Option<UnusualRun> {
    let mut values: Vec<_> =
        repeats.iter().filter_map(|(run, times)| Some((*run, times.get(quantity)?.value))).collect();
    values.sort_by(|(_, a), (_, b)| a.total_cmp(b));
    let [.., (_, others_ms), (run, value_ms)] = values[..] else { return None };
    (value_ms > FACTOR_MIN * others_ms).then(|| UnusualRun {
        run: run.listed.run.clone(),
        has_fault: run.factors.fault.is_some(),
        quantity,
        value_ms,
        others_ms,
    })
}

fn read_times_without_fault(run: &Run) -> Result<Option<ResponseTimes>> {
    let mut info: RunInfo = run.info()?;
    let phase = if run.factors.fault.is_some() { Phase::Before } else { Phase::All };
    let Some(end_ns) = info.phases.end_of(phase).filter(|_| info.phases.parts().contains(&phase)) else {
        return Ok(None);
    };
    info.phases = info.phases.within(None, Some(end_ns));
    let mut groups = PhaseGroups::new(&[], [&info], true);
    for part in run.operation_parts(&summary::COLUMNS_NEEDED, Kinds::Mix)? {
        let part = part?;
        // The recorder writes requests when they end, so the later parts have none of this phase.
        let is_past = integers(&part, "intended_ns")?.iter().flatten().all(|due_ns| due_ns >= end_ns);
        if is_past && phase == Phase::Before && run.listed.manifest.imported.is_none() {
            break;
        }
        groups.add(&part, &info.phases)?;
    }
    Ok(Summary::from_groups(&groups.finish()?, &info).total(phase).map(|row| row.response_times))
}
