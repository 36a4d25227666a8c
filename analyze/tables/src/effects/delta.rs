//! The table of effects: a row for each experiment and kind of operation, or group of requests.

mod columns;
mod parts;
mod warnings;

use analyze_measure::model::{Analysis, Pooling, RunAnalysis};
use analyze_measure::per_run::place_of_kind;
use analyze_measure::per_run::summary::Group;
use analyze_measure::table_row::table_row;
use analyze_read::load::reading_order;
pub(crate) use columns::first_bound;
pub use columns::{describe, frame};
use findings::design::{RatioTo, group};
use findings::recording::{Effects, Study};
use findings::{Finding, IntervalKind, Quantity};
use parts::Part;
pub use warnings::warnings;

use super::repeats::{Repeats, single_run};

/// The metrics of the table, in the order in which it prints them.
pub const METRICS: [Quantity; 4] = [Quantity::MEDIAN, Quantity::P99, Quantity::THROUGHPUT, Quantity::FAILED];

table_row! {
    /// What a fault did to the requests of a run, or of the repeats of a label.
    pub struct DeltaRow {
        run: Option<String>, "text", "run folder name; with --by run only";
        repeats: Repeats;
        kind: String, "text", "operation kind, such as put; 'all' is the total of a mixed workload";
        compared: Option<RatioTo>, "text",
            "what the reference is: during/before or during/baseline. A run without a fault has none or, outside of \
             sweeps, its first third";
        interval: Option<IntervalKind>, "text", "what the intervals cover, if there are any: between-run or within-run";
        #[wide] baselines: Option<u64>, "count", "number of baseline runs in the reference; null for during/before";
    }
    unprinted {
        /// The requests that it covers.
        group: Group,
        /// One for each requested metric.
        effects: Vec<Effect>,
        /// The family that it is listed with.
        section: String,
        /// Whether it covers all requests of its runs, or of its group.
        is_total: bool,
        /// Whether its runs are open loops.
        has_fixed_rate: bool,
    }
}

/// The findings about one metric.
#[derive(Debug, Clone, PartialEq)]
pub struct Effect {
    /// What was measured.
    pub metric: Quantity,
    /// During the fault.
    pub during: Finding,
    /// After it, if there was such a time.
    pub after: Option<Finding>,
}

impl DeltaRow {
    /// Returns the effect on one of the requested metrics.
    pub fn effect(&self, metric: Quantity) -> &Effect {
        self.effects.iter().find(|effect| effect.metric == metric).expect("the metric was requested")
    }

    fn new(runs: &[&RunAnalysis], part: &Part, pooling: Pooling, judged: &Effects<'_>, metrics: &[Quantity]) -> Self {
        let first = runs[0];
        let effects =
            metrics.iter().map(|&metric| Effect { metric, during: judged.during(metric), after: judged.after(metric) });
        let effects: Vec<_> = effects.collect();
        Self {
            run: single_run(runs, pooling),
            repeats: Repeats::new(runs),
            kind: part.kind(first).to_owned(),
            compared: judged.compared,
            interval: effects.iter().find_map(|effect| effect.during.interval_kind()),
            baselines: judged.count_baselines().map(|count| count as u64),
            group: part.group(first).cloned().unwrap_or_default(),
            effects,
            section: first.factors.section.clone(),
            is_total: part.kind(first) == first.main_kind(),
            has_fixed_rate: first.is_open_loop(),
        }
    }

    /// Orders the rows of one experiment.
    fn order(&self, other: &Self) -> std::cmp::Ordering {
        let [own, others] = [self, other].map(|row| (place_of_kind(&row.kind), &row.kind));
        reading_order(&self.group.name, &other.group.name).then(own.cmp(&others))
    }
}

/// Returns the rows of each group of [`Analysis::repeats`]. `metrics` are some of [`Quantity::METRICS`].
pub fn rows(analysis: &Analysis, pooling: Pooling, metrics: &[Quantity]) -> Vec<DeltaRow> {
    let experiments = analysis.repeats(pooling);
    let mut rows = vec![Vec::new(); experiments.len()];
    for part in Part::list(analysis) {
        let recordings = part.recordings(analysis);
        let study = Study::new(analysis.design(), recordings.iter().map(AsRef::as_ref));
        for (runs, rows) in experiments.iter().zip(&mut rows) {
            let runs = runs.iter().copied().filter(|run| part.has_row(run));
            // A factor among the keys may differ between repeats.
            for runs in group(runs, |a, b| part.group(a) == part.group(b)) {
                rows.push(DeltaRow::new(
                    &runs,
                    &part,
                    pooling,
                    &super::judge(&study, analysis, &runs, pooling),
                    metrics,
                ));
            }
        }
    }
    rows.iter_mut().for_each(|rows| rows.sort_by(DeltaRow::order));
    rows.into_iter().flatten().collect()
}
