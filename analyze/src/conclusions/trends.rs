//! Arranges the experiments of a sweep along what it varied: the strength of its faults, or a setting.

use std::collections::BTreeSet;

use findings::Quantity;
use findings::design::ExperimentName;
use findings::overview::{Experiment, reading_order};
use run_folder::manifest::Role;
use run_folder::phases::Phase;
use run_folder::spec::SeverityScale;

use crate::effects::severity::Aim;
use crate::model::RunAnalysis;
use crate::sql::factors::Setting;
use crate::tables::factors::ExperimentColumns;
use crate::tables::table_row::table_row;

/// Experiments with one x axis.
#[derive(Debug, Clone)]
pub struct Trend {
    /// What was varied: a kind of fault, or a setting.
    pub varied: String,
    /// The unit of a fault's strength.
    pub unit: Option<&'static str>,
    /// Along the axis.
    pub points: Vec<Point>,
}

/// One experiment of a trend.
#[derive(Debug, Clone)]
pub struct Point {
    /// Points with the same text differ only in what was varied.
    pub curve: String,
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
    fn new(varied: String, unit: Option<&'static str>, mut points: Vec<Point>) -> Self {
        points.sort_by(|a, b| {
            a.number.unwrap_or(0.0).total_cmp(&b.number.unwrap_or(0.0)).then_with(|| reading_order(&a.value, &b.value))
        });
        Self { varied, unit, points }
    }

    fn has_several_values_on_a_curve(&self) -> bool {
        self.points.iter().any(|a| self.points.iter().any(|b| a.curve == b.curve && a.value != b.value))
    }
}

/// Returns a trend for each kind of fault that was recorded at several strengths.
pub fn by_strength(experiments: &[(Experiment, &RunAnalysis)]) -> Vec<Trend> {
    let aimed = experiments.iter().filter(|(experiment, _)| experiment.factors.role == Role::Experiment);
    let aimed = Vec::from_iter(
        aimed.filter_map(|(experiment, run)| Some((experiment, *run, Aim::of(&run.listed)?, run.factors.value?))),
    );
    let kinds = BTreeSet::from_iter(aimed.iter().map(|(.., aim, _)| aim.fault_kind));
    let trends = kinds.into_iter().map(|kind| {
        let own = aimed.iter().filter(|(.., aim, _)| aim.fault_kind == kind);
        let points = own.clone().map(|(experiment, run, aim, strength)| {
            let curve = name_curve(run, aim);
            let is_ambiguous = own.clone().any(|(_, other, other_aim, _)| {
                name_curve(other, other_aim) == curve
                    && (!other.factors.is_comparable(&run.factors) || other_aim.faults != aim.faults)
            });
            let curve = if is_ambiguous { run.family_name.clone() } else { curve };
            Point {
                curve,
                value: strength.to_string(),
                number: Some(*strength),
                name: run.experiment.clone(),
                experiment: (*experiment).clone(),
            }
        });
        Trend::new(kind.to_owned(), SeverityScale::of_kind(kind).map(|scale| scale.unit), points.collect())
    });
    trends.filter(Trend::has_several_values_on_a_curve).collect()
}

fn name_curve(run: &RunAnalysis, aim: &Aim) -> String {
    let is_whole = run.info.phases.parts().iter().all(|phase| matches!(phase, Phase::WarmUp | Phase::During));
    format!("{}, {}", aim.target, if is_whole { "whole run" } else { "part of the run" })
}

/// Returns the runs without a fault along the setting that has the most values; `None` with fewer than two labels.
/// Baselines of a sweep are left out if it has enough other such runs.
pub fn by_setting(experiments: &[(Experiment, &RunAnalysis)]) -> Option<Trend> {
    let mut chosen: Vec<_> = experiments.iter().filter(|(experiment, _)| !experiment.has_fault()).collect();
    if count_labels(chosen.iter().copied().filter(|(_, run)| run.is_benchmark())) > 1 {
        chosen.retain(|(_, run)| run.is_benchmark());
    }
    let label_count = Some(count_labels(chosen.iter().copied())).filter(|count| *count > 1)?;
    let rows = Vec::from_iter(chosen.iter().map(|(_, run)| &run.results.settings[..]));
    let varied = (0..rows[0].len()).rev().max_by_key(|&column| {
        let Setting { name, number, .. } = &rows[0][column];
        let values = count_values(&rows, &[column]);
        // The default number of keys can follow from the size of values.
        (values > 1 && *name != "sweep", values, *name != "keys", number.is_some())
    })?;
    // A setting that follows from the varied one, as the kind of watcher does from their number, distinguishes nothing.
    let mut columns = vec![varied];
    for column in 0..rows[0].len() {
        if count_values(&rows, &[&columns[..], &[column]].concat()) > count_values(&rows, &columns) {
            columns.push(column);
        }
    }
    let is_explained = count_values(&rows, &columns) >= label_count;
    let points = chosen.iter().zip(&rows).map(|((experiment, run), settings)| {
        let name = run.experiment.clone();
        let experiment = experiment.clone();
        if !is_explained {
            return Point { curve: String::new(), value: experiment.label.clone(), number: None, name, experiment };
        }
        let others = columns[1..].iter().map(|&column| format!("{} {}", settings[column].name, settings[column].text));
        let Setting { text, number, .. } = &settings[varied];
        Point { curve: Vec::from_iter(others).join(", "), value: text.clone(), number: *number, name, experiment }
    });
    Some(Trend::new(if is_explained { rows[0][varied].name } else { "label" }.to_owned(), None, points.collect()))
}

fn count_labels<'a>(experiments: impl Iterator<Item = &'a (Experiment, &'a RunAnalysis)>) -> usize {
    BTreeSet::from_iter(experiments.map(|(experiment, _)| &experiment.label)).len()
}

/// Counts the distinct combinations of these settings.
fn count_values(rows: &[&[Setting]], columns: &[usize]) -> usize {
    BTreeSet::from_iter(rows.iter().map(|row| Vec::from_iter(columns.iter().map(|&column| &row[column].text)))).len()
}

table_row! {
    /// The runs of a label without a fault.
    pub struct SettingRow {
        label: String, "text", "the runs' label";
        setting: String, "text", "the setting on the x axis: a column of the factors table";
        value: String, "text", "its value";
        curve: String, "text", "the other settings that differ; empty if there are none";
        leader_changed: bool, "yes/no", "whether the leader changed in the runs of this row";
        runs: u64, "count", "number of repeats";
        ops_per_s: Option<f64>, "ops/s", "acknowledged operations per second; geometric mean over the runs";
        not_ok_share: Option<f64>, "share", "share of operations that were not acknowledged";
        response_p50_ms: Option<f64>, "ms", "median response time; as response_due_p50_ms of the summary";
        response_p99_ms: Option<f64>, "ms", "p99 response time, likewise";
        cpu_cores: Option<f64>, "cores", "CPU time per second of all members together; null unless all reported it";
        memory_peak_mib: Option<f64>, "MiB", "largest resident memory of any member; null unless all reported it";
        experiment: ExperimentColumns;
    }
}

impl SettingRow {
    /// Returns a row for each point.
    pub fn from_trend(trend: &Trend) -> Vec<Self> {
        let rows = trend.points.iter().map(|Point { curve, value, name, experiment, .. }| {
            use Quantity::{Cpu, Failed, Median, P99, PeakMemory, Throughput};
            let [ops_per_s, not_ok_share, response_p50_ms, response_p99_ms, cpu_cores, memory_peak_mib] =
                [Throughput, Failed, Median, P99, Cpu, PeakMemory]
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
                response_p50_ms,
                response_p99_ms,
                cpu_cores,
                memory_peak_mib,
            }
        });
        rows.collect()
    }
}
