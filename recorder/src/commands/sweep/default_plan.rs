//! What `recorder sweep` does without a plan. A newcomer types that, so it explains itself and avoids others' containers.

use super::estimate::Estimator;
use crate::cli::Preset;
use crate::plan::sweep::SweepPlan;
use crate::ui::terminal;

pub(super) const PRESET: Preset = Preset::SlowFollowerShort;

/// Says what the sweep records, and how long that takes.
pub(super) fn announce(plan: &SweepPlan, jobs: usize) {
    terminal::line(format_args!(
        "This sweep injects 5 to 50 % packet loss or 10 to 100 ms of delay on one follower, for the whole run (_full) \
         or in its middle (_mid), while clients send it 200 puts per second. The {} runs take about {}.\nFor \
         full-length runs of 2 minutes each: recorder sweep --preset slow-follower\n",
        plan.runs.len(),
        Estimator::default().total(plan.runs.iter().map(|run| &run.spec)).among(jobs, plan.runs.len())
    ));
}
