//! Arranges the experiments of a sweep along what it varied: the strength of its faults, or a setting.

use std::collections::{BTreeMap, BTreeSet};

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::factors::ExperimentColumns;
use analyze_measure::per_run::runs::window;
use analyze_measure::sql::factors::Setting;
use analyze_measure::table_row::table_row;
use findings::design::{ExperimentName, reading_order};
use findings::overview::Experiment;
use findings::text::operation_noun;
use findings::{Level, MARGIN, Quantity};
use run_folder::manifest::Role;
use run_folder::phases::Phase;

use super::overview::first_bound_in;
use crate::effects::curves::{find_strengths, strength_label};
use crate::effects::levels::interval_over_repeats;

/// What can be drawn against the strength of a fault.
pub const STRENGTH_METRICS: [Quantity; 4] = [Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P99, Quantity::FAILED];

/// Experiments with one x axis.
#[derive(Debug, Clone)]
pub struct Trend {
    /// What was varied: a kind of fault, or a setting.
    pub varied: String,
    /// The same in words, with its unit.
    pub axis_label: String,
    /// Along the axis.
    pub points: Vec<Point>,
}

/// One experiment of a trend.
#[derive(Debug, Clone)]
pub struct Point {
    /// Points with the same text differ only in what was varied.
    pub curve: String,
    /// The same for a legend.
    pub legend: String,
    /// The varied value.
    pub value: String,
    /// The same as a number, if it is one.
    pub number: Option<f64>,
    /// Its name.
    pub name: ExperimentName,
    /// Its runs.
    pub experiment: Experiment,
}

impl Trend {
    fn new(varied: String, axis_label: String, mut points: Vec<Point>) -> Self {
        points.sort_by(|a, b| {
            a.number.unwrap_or(0.0).total_cmp(&b.number.unwrap_or(0.0)).then_with(|| reading_order(&a.value, &b.value))
        });
        Self { varied, axis_label, points }
    }

    /// Returns a curve for each kind of request, if any kind fared differently from the total; otherwise no points.
    pub fn by_kind(&self) -> Self {
        let mut points = Vec::new();
        let mut differs = false;
        for total in &self.points {
            for (kind, experiment) in total.experiment.by_kind() {
                differs |= fared_differently(&experiment, &total.experiment);
                let curve = join_names(&total.curve, &format!("kind {kind}"));
                let legend = join_names(&total.legend, &format!("only {}s", operation_noun(Some(kind))));
                points.push(Point { curve, legend, experiment, ..total.clone() });
            }
        }
        Self {
            varied: self.varied.clone(),
            axis_label: self.axis_label.clone(),
            points: if differs { points } else { Vec::new() },
        }
    }
}

fn join_names(curve: &str, detail: &str) -> String {
    if curve.is_empty() { detail.to_owned() } else { format!("{curve}, {detail}") }
}

fn fared_differently(part: &Experiment, total: &Experiment) -> bool {
    [Quantity::MEDIAN, Quantity::P99, Quantity::FAILED].into_iter().any(|quantity| {
        let levels = part.level(Phase::During, quantity).zip(total.level(Phase::During, quantity));
        levels.is_some_and(|(own, all)| own.value.max(all.value) > MARGIN * own.value.min(all.value))
    })
}

/// Returns a trend for each kind of fault that has a strength.
pub fn by_strength(experiments: &[(Experiment, &RunAnalysis)]) -> Vec<Trend> {
    let strengths = find_strengths(experiments.iter().map(|(_, run)| *run));
    let mut points_by_kind: BTreeMap<&str, Vec<Point>> = BTreeMap::new();
    for (experiment, run) in experiments {
        let Some(strength) = strengths.get(run.name()) else { continue };
        points_by_kind.entry(strength.fault_kind).or_default().push(Point {
            curve: strength.curve.clone(),
            legend: strength.curve.clone(),
            value: strength.value.to_string(),
            number: Some(strength.value),
            name: run.experiment.clone(),
            experiment: experiment.clone(),
        });
    }
    points_by_kind.into_iter().map(|(kind, points)| Trend::new(kind.to_owned(), strength_label(kind), points)).collect()
}

/// Returns the runs without a fault along the setting that has the most values, or else the experiments, with a
/// curve for each fault; `None` unless a setting varies. Baselines of a sweep are left out if it has enough other such runs.
pub fn by_setting(experiments: &[(Experiment, &RunAnalysis)]) -> Option<Trend> {
    let mut chosen: Vec<_> = experiments.iter().filter(|(experiment, _)| !experiment.has_fault()).collect();
    if count_labels(chosen.iter().copied().filter(|(_, run)| run.is_benchmark())) > 1 {
        chosen.retain(|(_, run)| run.is_benchmark());
    }
    let mut has_several_faults = false;
    if count_labels(chosen.iter().copied()) < 2 {
        chosen = experiments
            .iter()
            .filter(|(_, run)| run.factors.role == Role::Experiment && !run.factors.is_imported)
            .collect();
        let faults = chosen.iter().map(|(experiment, run)| (&run.factors.fault, window(&experiment.manifest)));
        has_several_faults = faults.collect::<BTreeSet<_>>().len() > 1;
    }
    let label_count = Some(count_labels(chosen.iter().copied())).filter(|count| *count > 1)?;
    let rows = Vec::from_iter(chosen.iter().map(|(_, run)| &run.results.settings[..]));
    let axes = (0..rows[0].len()).filter(|&column| !(has_several_faults && rows[0][column].is_about_faults()));
    let varied = axes.rev().max_by_key(|&column| {
        let Setting { name, number, .. } = &rows[0][column];
        let values = count_values(&rows, &[column]);
        // The defaults of these follow from other settings: the size of values, and what is done on a timeout.
        let may_follow = matches!(*name, "keys" | "attempt_timeout_ms");
        (values > 1 && *name != "sweep", values, !may_follow, number.is_some())
    })?;
    if has_several_faults && (count_values(&rows, &[varied]) < 2 || rows[0][varied].name == "sweep") {
        return None;
    }
    // A setting that follows from the varied one, as the kind of watcher does from their number, distinguishes nothing.
    let mut columns = vec![varied];
    let mut candidates: Vec<usize> = (0..rows[0].len()).collect();
    // The id of a sweep names a curve only if no setting does.
    candidates.sort_by_key(|&column| rows[0][column].name == "sweep");
    for column in candidates {
        if count_values(&rows, &[&columns[..], &[column]].concat()) > count_values(&rows, &columns) {
            columns.push(column);
        }
    }
    let is_explained = count_values(&rows, &columns) >= label_count;
    let points = chosen.iter().zip(&rows).map(|((experiment, run), settings)| {
        let name = run.experiment.clone();
        let experiment = experiment.clone();
        if !is_explained {
            return Point {
                curve: String::new(),
                legend: String::new(),
                value: experiment.label.clone(),
                number: None,
                name,
                experiment,
            };
        }
        let others = columns[1..].iter().map(|&column| format!("{} {}", settings[column].name, settings[column].text));
        let Setting { text, number, .. } = &settings[varied];
        let legend: Vec<_> = columns[1..].iter().map(|&column| settings[column].describe()).collect();
        Point {
            curve: others.collect::<Vec<_>>().join(", "),
            legend: legend.join(", "),
            value: text.clone(),
            number: *number,
            name,
            experiment,
        }
    });
    let setting = &rows[0][varied];
    Some(if is_explained {
        Trend::new(setting.name.to_owned(), setting.axis_label(), points.collect())
    } else {
        Trend::new("label".to_owned(), "label".to_owned(), points.collect())
    })
}

fn count_labels<'a>(experiments: impl Iterator<Item = &'a (Experiment, &'a RunAnalysis)>) -> usize {
    BTreeSet::from_iter(experiments.map(|(experiment, _)| &experiment.label)).len()
}

/// Counts the distinct combinations of these settings.
fn count_values(rows: &[&[Setting]], columns: &[usize]) -> usize {
    BTreeSet::from_iter(rows.iter().map(|row| Vec::from_iter(columns.iter().map(|&column| &row[column].text)))).len()
}

table_row! {
    /// The runs of a label.
    pub struct SettingRow {
        label: String, "text", "the runs' label";
        setting: String, "text", "the setting on the x axis: a column of the factors table";
        value: String, "text", "its value";
        curve: String, "text", "the other settings that differ; empty if there are none";
        leader_changed: bool, "yes/no", "whether the leader changed in the runs of this row";
        runs: u64, "count", "number of repeats";
        ops_per_s: Option<f64>, "ops/s", "acknowledged operations per second; geometric mean over the runs";
        not_ok_share: Option<f64>, "share", "share of operations that were not acknowledged";
        response_due_p50_ms: Option<f64>, "ms", "median response time of all operations; geometric mean over the runs";
        response_due_p99_ms: Option<f64>, "ms", "p99 response time, likewise";
        response_due_bound_from: Option<&'static str>, "text", "p50 or p99, if from it on they are lower bounds";
        longest_gap_s: Option<f64>, "s", "longest time without an acknowledged write in any run; null if writes were rare";
        cpu_cores: Option<f64>, "cores", "CPU time per second of all members together; null unless all reported it";
        memory_peak_mib: Option<f64>, "MiB", "largest resident memory of any member; null unless all reported it";
        experiment: ExperimentColumns;
    }
}

impl SettingRow {
    /// Returns a row for each point.
    pub fn from_trend(trend: &Trend) -> Vec<Self> {
        let rows = trend.points.iter().map(|Point { curve, value, name, experiment, .. }| {
            let [ops_per_s, not_ok_share, response_due_p50_ms, response_due_p99_ms, cpu_cores, memory_peak_mib] = [
                Quantity::THROUGHPUT,
                Quantity::FAILED,
                Quantity::MEDIAN,
                Quantity::P99,
                Quantity::CPU,
                Quantity::PEAK_MEMORY,
            ]
            .map(|quantity| Some(experiment.level(Phase::During, quantity)?.value));
            Self {
                label: name.label.clone(),
                experiment: name.into(),
                setting: trend.varied.clone(),
                value: value.clone(),
                curve: curve.clone(),
                leader_changed: experiment.has_leader_change,
                runs: experiment.runs.len() as u64,
                ops_per_s,
                not_ok_share,
                response_due_p50_ms,
                response_due_p99_ms,
                response_due_bound_from: first_bound_in(experiment, Phase::During),
                longest_gap_s: experiment.level(Phase::During, Quantity::LONGEST_GAP).map(|ms| ms.range().1 / 1e3),
                cpu_cores,
                memory_peak_mib,
            }
        });
        rows.collect()
    }
}

table_row! {
    /// A metric of the repeats of an experiment.
    pub struct StrengthRow {
        label: String, "text", "the runs' label";
        fault_kind: String, "text", "kind of the first fault, such as delay or loss";
        fault_value: Option<f64>, "number", "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent";
        curve: String, "text", "the fault's target, and whatever else tells the curve from the others";
        leader_changed: bool, "yes/no", "whether the leader changed in the runs of this row";
        metric: Quantity, "text", "ops_per_s, response_due_p50_ms, response_due_p99_ms or not_ok_share";
        runs: u64, "count", "repeats that measured the metric";
        value: Option<f64>, "number", "the metric during the fault, as in the overview table; null if not measured";
        low: Option<f64>, "number",
            "lower 95 % confidence limit over repeats; null for a single run, a lower bound, a run with the value 0, \
             and not_ok_share";
        high: Option<f64>, "number", "upper 95 % confidence limit over repeats";
        is_at_least: bool, "yes/no", "whether value is a lower bound";
        reference: Option<f64>, "number", "the metric before the fault, or in the baselines of a whole-run fault";
        experiment: ExperimentColumns;
    }
}

impl StrengthRow {
    /// Returns a row for each point and metric.
    pub fn from_trend(trend: &Trend, metrics: &[Quantity]) -> Vec<Self> {
        let mut rows = Vec::new();
        for Point { curve, number, name, experiment, .. } in &trend.points {
            for &metric in metrics {
                let level = experiment.level(Phase::During, metric);
                let (low, high) = level.as_ref().and_then(interval_over_repeats).unzip();
                rows.push(Self {
                    label: name.label.clone(),
                    fault_kind: trend.varied.clone(),
                    fault_value: *number,
                    curve: curve.clone(),
                    leader_changed: experiment.has_leader_change,
                    metric,
                    runs: level.as_ref().map_or(0, Level::runs) as u64,
                    value: level.as_ref().map(|level| level.value),
                    low,
                    high,
                    is_at_least: level.as_ref().is_some_and(Level::is_lower_bound),
                    reference: experiment.level(Phase::Before, metric).map(|level| level.value),
                    experiment: name.into(),
                });
            }
        }
        rows
    }
}

table_row! {
    /// A metric of a single run behind a [`StrengthRow`].
    pub struct StrengthRunRow {
        run: String, "text", "run folder name";
        label: String, "text", "the run's label";
        fault_kind: &'static str, "text", "kind of the first fault, such as delay or loss";
        fault_value: f64, "number", "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent";
        curve: String, "text", "the fault's target, and whatever else tells the curve from the others";
        leader_changed: bool, "yes/no", "whether the leader changed in the run";
        metric: Quantity, "text", "ops_per_s, response_due_p50_ms, response_due_p99_ms or not_ok_share";
        value: Option<f64>, "number", "the metric during the fault; null if not measured";
        is_at_least: bool, "yes/no", "whether value is a lower bound";
    }
}

impl StrengthRunRow {
    /// Returns a row for each metric of each run that is on a curve.
    pub fn from_analysis(analysis: &Analysis, metrics: &[Quantity]) -> Vec<Self> {
        let strengths = find_strengths(analysis.selected());
        let mut rows = Vec::new();
        for run in analysis.selected() {
            let Some(strength) = strengths.get(run.name()) else { continue };
            let levels = run.results.recording.run_levels();
            for &metric in metrics {
                let observation = levels.observe(Phase::During, metric);
                rows.push(Self {
                    run: run.name().to_owned(),
                    label: run.factors.label.clone(),
                    fault_kind: strength.fault_kind,
                    fault_value: strength.value,
                    curve: strength.curve.clone(),
                    leader_changed: run.has_leader_change(),
                    metric,
                    value: observation.as_ref().map(|observation| observation.value),
                    is_at_least: observation.is_some_and(|observation| observation.is_lower_bound),
                });
            }
        }
        rows
    }
}
