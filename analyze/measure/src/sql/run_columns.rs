//! Appends the settings of runs to tables about them, so that a table can be grouped and plotted without a join.

use std::slice;

use analyze_read::Result;
use analyze_read::load::{self, Run, Selection};
use findings::design::{assign_sections, effect_order, group_order};
use polars::prelude::*;
use run_folder::operation::Outcome;

use super::factors::{self, Factor};
use crate::per_run::seconds;
use crate::table_row::{Documented, documented};

/// The appended columns.
pub const COLUMNS: &[Documented] = documented! {
    "disturbed", "yes/no",
        "whether other programs loaded the machine during any run of the row; null if that was not measured";
    "source", "text", "the folder or bundle as it was given; only if several were";
    "since_fault_s", "s",
        "in tables over time: start of the row's period, from the fault's start, which is rounded to 0.1 s so that \
         repeats line up; null without a fault, or if pooled runs differ in its start";
};

const ALWAYS_APPENDED: [&str; 3] = ["fault_kind", "fault_value", "repeat"];
/// Columns that name the runs of a row. Every run has these, so an empty cell does not narrow the runs down.
const NAMING_COLUMNS: [&str; 3] = ["run", "label", "experiment"];
/// Columns that tell runs with the same name apart.
const QUALIFYING_COLUMNS: [&str; 2] = ["sweep", "etcd"];
/// Pooled runs whose faults start within this time have a common start.
const START_TOLERANCE_S: f64 = 0.25;

/// The selected runs, and the factors that tables about them get.
pub struct RunColumns {
    runs: Vec<Run>,
    include_failed: bool,
    sources: Vec<String>,
    /// The fault, the repeat, and whatever differs between the runs.
    pub factors: Vec<&'static Factor>,
}

/// The values of some columns of text, in order.
#[derive(Debug, Clone, Default)]
pub struct CategoryOrders(Vec<(&'static str, Vec<String>)>);

impl CategoryOrders {
    /// Sorts values of a column: labels by strength, phases by time, and other text with its numbers by value.
    pub fn sort(&self, column: &str, values: &mut [String]) {
        let known: Vec<&str> = match self.0.iter().find(|(name, _)| *name == column) {
            Some((_, order)) => order.iter().map(String::as_str).collect(),
            None if column == "outcome" => Outcome::ALL.iter().map(|outcome| outcome.as_str()).collect(),
            None => Vec::new(),
        };
        let ranks: PlIndexSet<_> = known.into_iter().collect();
        values.sort_by(|a, b| {
            let [rank_a, rank_b] = [a, b].map(|value| ranks.get_index_of(value.as_str()).unwrap_or(usize::MAX));
            rank_a.cmp(&rank_b).then_with(|| group_order(a, b))
        });
    }
}

/// The runs that the rows of a table are about.
struct RowRuns {
    /// Sets of indices into the runs.
    sets: Vec<Vec<usize>>,
    /// The set of each row.
    rows: IdxCa,
}

impl RunColumns {
    /// Reads the manifests of the selected runs.
    pub fn load(selection: &Selection) -> Result<Self> {
        Ok(Self::new(load::describe(&load::find(selection)?)?, selection))
    }

    /// Takes the runs of a selection.
    pub fn new(mut runs: Vec<Run>, selection: &Selection) -> Self {
        assign_sections(runs.iter_mut().map(|run| &mut run.factors));
        let sources = selection.sources();
        let mut names = ALWAYS_APPENDED.to_vec();
        names.extend((!sources.is_empty()).then_some("source"));
        let usable: Vec<_> = runs.iter().filter(|run| run.is_usable(selection.include_failed)).collect();
        // `fault` only repeats other settings in words.
        names.extend(factors::varied(&usable).iter().map(|factor| factor.name).filter(|&name| name != "fault"));
        let distinct: PlIndexSet<_> = names.into_iter().collect();
        let factors = distinct.into_iter().filter_map(Factor::find).collect();
        Self { runs, include_failed: selection.include_failed, sources, factors }
    }

    /// Returns the factors that a table of a single run gets.
    pub fn for_single_run() -> Vec<&'static Factor> {
        ALWAYS_APPENDED.into_iter().filter_map(Factor::find).collect()
    }

    /// Appends the columns that a table lacks, if its rows name runs or are pooled by `pool_factors`. A cell is null if
    /// the runs of its row differ.
    pub fn append_to(&self, frame: &mut DataFrame, pool_factors: &[&'static Factor]) -> PolarsResult<()> {
        let Some(RowRuns { sets, rows }) = self.find_runs(frame, pool_factors)? else { return Ok(()) };
        let has_single_runs = frame.column("run").is_ok();
        for &factor in &self.factors {
            if frame.column(factor.name).is_ok() || (factor.name == "repeat" && !has_single_runs) {
                continue;
            }
            let values = &factors::table([factor], &self.runs)?[0];
            let typical: IdxCa = sets.iter().map(|runs| typical_run(values, runs)).collect();
            frame.with_column(values.take(&typical)?.take(&rows)?)?;
        }
        if frame.column("disturbed").is_err() {
            let disturbed: BooleanChunked = sets.iter().map(|runs| self.is_disturbed(runs)).collect();
            frame.with_column(disturbed.into_column().with_name("disturbed".into()).take(&rows)?)?;
        }
        // There, `from_s` is the start of the fault itself.
        let is_list_of_runs = frame.column("confirmed").is_ok();
        let times_s = ["from_s", "second", "time_s"].into_iter().find_map(|name| frame.column(name).ok());
        if !is_list_of_runs && let Some(times_s) = times_s {
            let starts_s: Float64Chunked = sets.iter().map(|runs| self.fault_start_s(runs)).collect();
            let since_s = (times_s.cast(&DataType::Float64)? - starts_s.into_column().take(&rows)?)?;
            let rounded_s = since_s.f64()?.apply_values(|since_s| (since_s * 1e6).round() / 1e6);
            frame.with_column(rounded_s.into_column().with_name("since_fault_s".into()))?;
        }
        Ok(())
    }

    /// Returns the order of labels and of other texts about runs. Runs without a fault come first.
    pub fn category_orders(&self) -> CategoryOrders {
        let mut runs: Vec<&Run> = self.runs.iter().collect();
        runs.sort_by(|a, b| {
            let by_fault = a.factors.fault.is_some().cmp(&b.factors.fault.is_some());
            by_fault.then_with(|| a.factors.label_order(&b.factors))
        });
        let labels = runs.iter().map(|run| run.factors.label.clone()).collect();
        let experiments = runs.iter().map(|run| run.experiment.within_sweep()).collect();
        let mut faults: Vec<_> = runs
            .iter()
            .filter_map(|run| Some((run.factors.condition.faults.first()?.effect, run.factors.fault.clone()?)))
            .collect();
        faults.sort_by(|(a, _), (b, _)| effect_order(*a, *b));
        let faults = faults.into_iter().map(|(_, words)| words).collect();
        CategoryOrders(vec![
            ("label", labels),
            ("experiment", experiments),
            ("fault", faults),
            ("source", self.sources.clone()),
        ])
    }

    fn is_disturbed(&self, runs: &[usize]) -> Option<bool> {
        let manifests = runs.iter().map(|&index| &self.runs[index].listed.manifest);
        if manifests.clone().any(|manifest| manifest.disturbed_by().is_some()) {
            return Some(true);
        }
        (!runs.is_empty() && manifests.clone().all(|manifest| manifest.interference.is_some())).then_some(false)
    }

    fn fault_start_s(&self, runs: &[usize]) -> Option<f64> {
        let starts_s = runs.iter().map(|&index| {
            let listed = &self.runs[index].listed;
            // A run that failed early has no recorded end.
            let end_ns = Some(listed.manifest.clock.workload_end_ns).filter(|&end_ns| end_ns > 0).unwrap_or(i64::MAX);
            Some(seconds(load::imported::phases(listed, end_ns).window()?.from_ns))
        });
        let starts_s: Vec<f64> = starts_s.collect::<Option<_>>()?;
        let first_s = starts_s.iter().copied().reduce(f64::min)?;
        starts_s.iter().all(|start_s| start_s - first_s <= START_TOLERANCE_S).then_some((first_s * 10.0).round() / 10.0)
    }

    /// Returns `None` for a table that does not say which runs its rows are about.
    fn find_runs(&self, frame: &DataFrame, pool_factors: &[&'static Factor]) -> PolarsResult<Option<RowRuns>> {
        let by_name: PlHashMap<&str, usize> = self.runs.iter().map(|run| run.listed.run.as_str()).zip(0..).collect();
        if let Ok(names) = frame.column("run_names") {
            return Ok(Some(RowRuns::new(slice::from_ref(names), |cells| {
                let names = cells[0].unwrap_or_default().split(',');
                names.filter_map(|name| by_name.get(name.trim()).copied()).collect()
            })?));
        }
        // The subject of a finding is a run or an experiment.
        let subject = frame.column("subject").ok().zip(Factor::find("experiment"));
        let named = NAMING_COLUMNS
            .into_iter()
            .chain(QUALIFYING_COLUMNS)
            .filter_map(Factor::find)
            .chain(pool_factors.iter().copied());
        let named = named.filter_map(|factor| Some((frame.column(factor.name).ok()?, factor)));
        let (columns, keys): (Vec<_>, Vec<_>) =
            subject.into_iter().chain(named).map(|(column, factor)| (column.clone(), factor)).unzip();
        if pool_factors.is_empty() && keys.iter().all(|key| QUALIFYING_COLUMNS.contains(&key.name)) {
            return Ok(None);
        }
        let values = keys.iter().map(|&key| as_text(&factors::table([key], &self.runs)?[0]));
        let values = values.collect::<PolarsResult<Vec<_>>>()?;
        let row_runs = RowRuns::new(&columns, |cells| {
            if let Some(&index) = cells[0].and_then(|name| by_name.get(name)) {
                return vec![index];
            }
            let usable = (0..self.runs.len()).filter(|&index| self.runs[index].is_usable(self.include_failed));
            let matching = usable.filter(|&index| {
                keys.iter().zip(cells).zip(&values).all(|((key, &cell), values)| {
                    cell == values.get(index) || (cell.is_none() && NAMING_COLUMNS.contains(&key.name))
                })
            });
            matching.collect()
        });
        row_runs.map(Some)
    }
}

impl RowRuns {
    /// Calls `find` once for each distinct combination of cells.
    fn new(columns: &[Column], find: impl Fn(&[Option<&str>]) -> Vec<usize>) -> PolarsResult<Self> {
        let texts = columns.iter().map(as_text).collect::<PolarsResult<Vec<_>>>()?;
        let mut distinct = PlIndexSet::default();
        let rows = (0..columns[0].len()).map(|row| {
            let cells: Vec<Option<&str>> = texts.iter().map(|column| column.get(row)).collect();
            distinct.insert_full(cells).0 as IdxSize
        });
        let rows = IdxCa::from_vec(PlSmallStr::EMPTY, rows.collect());
        Ok(Self { sets: distinct.iter().map(|cells| find(cells)).collect(), rows })
    }
}

fn as_text(column: &Column) -> PolarsResult<StringChunked> {
    Ok(column.cast(&DataType::String)?.str()?.rechunk().into_owned())
}

/// Returns one of these runs if they all have the same value.
fn typical_run(values: &Column, runs: &[usize]) -> Option<IdxSize> {
    let (&first, others) = runs.split_first()?;
    others.iter().all(|&other| values.get(other).ok() == values.get(first).ok()).then_some(first as IdxSize)
}
