//! Matches the numbers of runs with their references by joins: with the same run before its fault, or with baselines.

use polars::prelude::*;
use run_folder::phases::Phase;

use super::{Compared, Comparison, KindKey, Level, METRICS, Measured, is_reference, levels};
use crate::tables::group_by::{join_items, keys};

/// The numbers of a kind and phase of a run.
struct Entry<'a> {
    run: &'a Measured,
    /// Position of the run, in reading order.
    position: u32,
    kind: KindKey,
    phase: Phase,
    level: Level,
}

impl Entry<'_> {
    /// Whether these are the numbers of a whole run without a fault.
    fn is_baseline(&self) -> bool {
        self.phase == Phase::All && self.run.factors.fault.is_none()
    }
}

/// Returns every possible comparison, including hidden runs, in reading order and then in order of time.
pub(super) fn comparisons(runs: &[Measured]) -> PolarsResult<Vec<Comparison<'_>>> {
    let entries = entries(runs)?;
    let changed =
        select(&entries, |entry| entry.phase == Phase::During || entry.phase == Phase::After || entry.is_baseline());
    let befores = select(&entries, |entry| entry.phase == Phase::Before);
    let baselines = select(&entries, |entry| entry.is_baseline() && is_reference(entry.run));
    let befores = join_items(&run_keys(&changed)?, &befores, &run_keys(&befores)?)?;
    let baselines = join_items(&setting_keys(&changed)?, &baselines, &setting_keys(&baselines)?)?;
    let mut found = Vec::new();
    for ((entry, before), baselines) in changed.into_iter().zip(befores).zip(baselines) {
        let Entry { run, kind, phase, level, .. } = entry;
        if let (Some(before), Phase::During | Phase::After) = (before.first(), phase) {
            let compared = if *phase == Phase::During { Compared::DuringBefore } else { Compared::AfterBefore };
            found.push(Comparison::new(run, kind, compared, *level, vec![before.level], None));
            continue;
        }
        let lasting = if run.factors.fault.is_none() { Phase::All } else { Phase::During };
        if *phase != lasting {
            continue;
        }
        let others = baselines.into_iter().filter(|baseline| baseline.run.run != run.run);
        let mut references: Vec<Level> = others.map(|baseline| baseline.level).collect();
        let baselines = references.len();
        if run.factors.fault.is_none() {
            // A single baseline has nothing to be compared with, which needs no note.
            if references.is_empty() {
                continue;
            }
            references = vec![Level::pooled(&references)];
        }
        if run.group.has_other_size {
            references.iter_mut().for_each(Level::forget_throughput);
        }
        found.push(Comparison::new(run, kind, Compared::DuringBaseline, *level, references, Some(baselines)));
    }
    Ok(found)
}

impl Level {
    fn forget_throughput(&mut self) {
        for metric in (0..METRICS.len()).filter(|&metric| METRICS[metric] == "ops_per_s") {
            self.values[metric] = None;
        }
    }
}

fn entries(runs: &[Measured]) -> PolarsResult<Vec<Entry<'_>>> {
    let mut runs: Vec<&Measured> = runs.iter().collect();
    runs.sort_by(|a, b| a.factors.reading_order(&b.factors).then_with(|| a.run.cmp(&b.run)));
    let mut entries = Vec::new();
    for (position, run) in (0..).zip(runs) {
        for (kind, phases) in levels(run)? {
            entries.extend(phases.into_iter().map(|(phase, level)| Entry {
                run,
                position,
                kind: kind.clone(),
                phase,
                level,
            }));
        }
    }
    Ok(entries)
}

fn select<'a, 'b>(entries: &'a [Entry<'b>], is_wanted: fn(&Entry<'_>) -> bool) -> Vec<&'a Entry<'b>> {
    entries.iter().filter(|entry| is_wanted(entry)).collect()
}

/// What the phases of a run have in common.
fn run_keys(entries: &[&Entry<'_>]) -> PolarsResult<DataFrame> {
    keys!(entries, |entry| { "position" => entry.position, "kind" => entry.kind.1.as_str() })
}

/// What a run has in common with its baselines.
fn setting_keys(entries: &[&Entry<'_>]) -> PolarsResult<DataFrame> {
    keys!(entries, |entry| {
        "cohort" => entry.run.factors.cohort.as_str(),
        "repeat" => entry.run.factors.block.as_ref().map(|(repeat, _)| *repeat),
        "machine" => entry.run.factors.block.as_ref().map(|(_, machine)| machine.as_str()),
        "group" => entry.run.group.baseline.as_str(),
        "kind" => entry.kind.1.as_str(),
    })
}
