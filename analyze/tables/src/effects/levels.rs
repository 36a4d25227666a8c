//! Lists the latencies before, during and after the fault side by side, by run and pooled by label.

use analyze_measure::model::{Analysis, Pooling, RunAnalysis, ids};
use analyze_measure::per_run::factors::ExperimentColumns;
use analyze_measure::table_row::table_row;
use findings::overview::{Experiment, PHASES};
use findings::{Level, Quantity};
use run_folder::phases::Phase;

table_row! {
    /// A quantile of a phase of a run, or of the repeats of a label.
    pub struct LevelRow {
        label: String, "text", "run label, shared by repeats";
        experiment: ExperimentColumns;
        leader_changed: bool, "yes/no", "whether the leader changed in the runs of this row";
        phase: &'static str, "text", "before, during or after the fault; baseline for entire runs without a fault";
        quantile: &'static str, "text", "p50, p90, p99 or p99_9; absent if a run has too few operations for it";
        runs: u64, "count", "number of runs";
        count: u64, "count", "operations that were due in the phase, in all runs";
        response_due_ms: f64, "ms", "response time at the quantile; geometric mean over the runs";
        low_ms: Option<f64>, "ms", "lower 95 % confidence limit of that; null with fewer than two runs";
        high_ms: Option<f64>, "ms", "upper 95 % confidence limit of that";
        is_at_least: bool, "yes/no", "whether the quantile falls among failed operations in some run";
        run_names: Vec<String>, "text", "names of the runs, comma-separated";
    }
}

/// The repeats of one experiment.
#[derive(Debug)]
pub struct LabelLevels<'a> {
    /// The first of them.
    pub first: &'a RunAnalysis,
    /// Number of runs.
    pub runs: usize,
    /// Their levels.
    pub rows: Vec<LevelRow>,
}

/// The names of the compared quantiles.
pub const QUANTILES: [&str; 4] = ["p50", "p90", "p99", "p99_9"];
const QUANTITIES: [Quantity; QUANTILES.len()] = [Quantity::MEDIAN, Quantity::P90, Quantity::P99, Quantity::P99_9];

/// Returns the levels of each selected run.
pub fn by_run(analysis: &Analysis) -> Vec<LevelRow> {
    let study = analysis.study();
    let experiments = analysis.selected().map(|run| (study.experiment(&[run.id], String::new()), run));
    experiments
        .flat_map(|(experiment, run)| rows(&Experiment { baselines: Vec::new(), ..experiment }, &[run]))
        .collect()
}

/// Returns the levels of each experiment. If its fault lasts the whole run, its baselines take the place of `before`.
pub fn by_label(analysis: &Analysis) -> Vec<LabelLevels<'_>> {
    let study = analysis.study();
    let repeats = analysis.repeats(Pooling::Repeats);
    let labels = repeats.chunk_by(|a, b| a[0].experiment == b[0].experiment).map(|groups| LabelLevels {
        first: groups[0][0],
        runs: groups.iter().map(Vec::len).sum(),
        rows: groups.iter().flat_map(|runs| rows(&study.experiment(&ids(runs), String::new()), runs)).collect(),
    });
    labels.collect()
}

fn rows(experiment: &Experiment, runs: &[&RunAnalysis]) -> Vec<LevelRow> {
    let mut rows = Vec::new();
    for phase in PHASES {
        let is_baseline = !experiment.has_fault() || (phase == Phase::Before && !experiment.baselines.is_empty());
        for (quantile, quantity) in QUANTILES.into_iter().zip(QUANTITIES) {
            let Some(level) = experiment.level(phase, quantity).filter(|level| level.supports(quantity)) else {
                continue;
            };
            let (low_ms, high_ms) = interval_over_repeats(&level).unzip();
            rows.push(LevelRow {
                label: runs[0].factors.label.clone(),
                experiment: (&runs[0].experiment).into(),
                leader_changed: runs[0].has_leader_change(),
                phase: if is_baseline { "baseline" } else { phase.as_str() },
                quantile,
                runs: level.runs() as u64,
                count: level.count(),
                response_due_ms: level.value,
                low_ms,
                high_ms,
                is_at_least: level.is_lower_bound(),
                run_names: super::repeats::run_names(runs),
            });
        }
    }
    rows
}

/// Returns a level's interval, unless it comes from within a single run.
pub fn interval_over_repeats(level: &Level) -> Option<(f64, f64)> {
    if level.runs() > 1 { level.interval } else { None }
}
