//! Computes the curve around the end of a run's fault for plots.

use analyze_read::load::RunInfo;
use findings::recovery::series::{Level, count};

use super::{Rule, Timelines, backlog};
use crate::table_row::table_row;

/// Steps of the curve per bin.
const STEPS_PER_BIN: i64 = 2;

table_row! {
    /// A step of the curve: half a bin, as seen from the fault's end.
    pub struct CurveRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label";
        since_s: f64, "s", "start of the time step, relative to the end of the fault";
        until_s: f64, "s", "end of the time step";
        ops_per_s: f64, "ops/s", "operations acknowledged in the step";
        share: f64, "share", "throughput relative to before the fault";
        is_low: bool, "yes/no", "whether throughput around this time step is clearly below its pre-fault level";
        under_way: i64, "operations", "backlog of unfinished operations at the start of the step";
    }
}

/// Returns throughput and operations in flight over all operations of a run, from the middle of the time before the
/// fault to the end of the workload; nothing without a fault that ends, or without operations before it.
pub fn rows(timelines: &Timelines, facts: &RunInfo, rule: &Rule) -> Vec<CurveRow> {
    let end_ns = facts.phases.end_ns();
    let taken = timelines.total();
    let mut steps = Vec::new();
    if let Some(window) = facts.phases.window().filter(|window| window.to_ns < end_ns)
        && let Some(level) =
            Level::before(&taken.timeline.acknowledged_ns, window.from_ns, facts.phases.clock_step(), rule)
    {
        let step_ns = facts.phases.clock_step().round_up((level.bin_ns / STEPS_PER_BIN).max(1));
        // Steps are aligned to the fault's end, so that none contains it.
        let before = (window.to_ns - window.from_ns / 2).div_euclid(step_ns);
        let first_ns = window.to_ns - before * step_ns;
        for (at_ns, under_way) in backlog::under_way(taken, first_ns, end_ns, step_ns) {
            let ops = |length_ns: i64| count(&taken.timeline.acknowledged_ns, at_ns, at_ns + length_ns);
            if at_ns + step_ns > end_ns {
                break;
            }
            let is_low = |from_ns: i64| {
                let to_ns = from_ns + level.bin_ns;
                to_ns <= end_ns && level.is_low(count(&taken.timeline.acknowledged_ns, from_ns, to_ns))
            };
            let ops_per_s = ops(step_ns) as f64 / (step_ns as f64 / 1e9);
            steps.push(CurveRow {
                run: facts.run.clone(),
                label: facts.label.clone(),
                since_s: (at_ns - window.to_ns) as f64 / 1e9,
                until_s: (at_ns + step_ns - window.to_ns) as f64 / 1e9,
                ops_per_s,
                share: ops_per_s / level.per_s,
                is_low: is_low(at_ns) || is_low(at_ns - step_ns),
                under_way,
            });
        }
    }
    steps
}
