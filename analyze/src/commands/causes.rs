//! `analyze causes`: shows what the members' samples reveal during a fault.

use clap::Args;

use super::open_runs::{as_if_faulted, map_compared, select};
use super::{Answer, Query};
use crate::load::{self, CapacityRuns, Run, RunInfo, Selection};
use crate::tables::causes::{self, CausesRow, Scene};
use crate::tables::table_row::TableRow;
use crate::{Messages, Result, text};

pub(super) const HELP: &str = "\
raised: at least twice what it was before the fault (where the fault lasts all the time: what it was in the baselines), \
more than the largest such ratio in baselines and null faults, and by more than a trifle, which --format csv has as `least`. \
Quantiles of fsync, backend commit and peer round trip come from etcd's histograms, whose buckets double: two values \
within one bucket are told apart by interpolation only. A stalled disk completes fewer than 20 calls under the fault; its value is then \
the slowest of them, as a lower bound (>=), and is either raised or not judged. A call that is in progress when the fault \
ends counts as under the fault.";

/// The options of `analyze causes`.
#[derive(Debug, Default, Args)]
pub struct Causes {
    /// Show also normal values, and every column; the other formats always have them all
    #[arg(long)]
    pub wide: bool,
}

impl Query for Causes {
    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let runs = select(selection, CapacityRuns::LeaveOut, messages)?;
        let rows = judged(selection, &runs, messages)?;
        Ok(Answer::new(CausesRow::frame(&rows)?, text::causes::table(&rows, self.wide)?))
    }
}

/// Returns what the samples of the runs show, judged against the runs that they are compared with: [`causes::judged`].
pub(super) fn judged(selection: &Selection, runs: &[Run], messages: &mut Messages) -> Result<Vec<CausesRow>> {
    let companions = load::companions(selection, runs, messages)?;
    let mut seen = map_compared(runs, &companions, messages, |run, is_shown| {
        // The end of a run that failed early is only in its operations.
        let facts = run.facts(&run.operations(&["intended_ns"])?)?;
        seen_by(run, as_if_faulted(run, facts), is_shown)
    })?;
    seen.sort_by(|a, b| a.factors.reading_order(&b.factors));
    Ok(causes::judged(&seen))
}

/// Returns what the samples of one run show. `facts` must have a fault window, also for a baseline.
pub(super) fn seen_by(run: &Run, facts: RunInfo, is_shown: bool) -> Result<causes::Seen> {
    let leadership = run.leadership(&facts)?;
    let manifest = &run.listed.manifest;
    let leader_changes = run.leader_changes(&facts)?.len();
    let scene = Scene {
        facts: &facts,
        factors: &run.factors,
        leader_changes,
        targets: &manifest.fault_targets,
        leader: manifest.leaders.injection.or(manifest.leaders.start),
        leadership: &leadership,
    };
    let rows = causes::rows(&run.samples(&causes::COLUMNS_NEEDED)?, &scene)?;
    Ok(causes::Seen { factors: run.factors.clone(), leader_changes, is_shown, rows })
}
