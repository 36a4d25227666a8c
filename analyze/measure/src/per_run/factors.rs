//! The columns of a run's factors.

use analyze_read::load::Factors;
use findings::design::ExperimentName;
use polars::prelude::Column;

use crate::table_row::{Cells, Documented, documented, table_row};

/// The columns of tables that begin with a run's name, label and factors.
const COLUMNS: &[Documented] = documented! {
    "run", "text", "run folder name";
    "label", "text", "the run's label";
    "sweep", "text", "sweep id; null outside a sweep";
    "run_role", "text", "experiment, baseline (no fault) or control (no effect expected)";
    "fault", "text", "injected faults, such as 'delay 20ms', joined by 'and'; null without a fault";
    "leader_changes", "count", "leader changes after the warm-up";
};

/// The columns `sweep`, `run_role` and `fault`.
impl Cells for Factors {
    fn describe() -> Vec<Documented> {
        COLUMNS.to_vec()
    }

    fn columns(_: &str, factors: &[&Self]) -> Vec<Column> {
        let text = |name: &str, of: fn(&Self) -> Option<&str>| {
            Column::new(name.into(), factors.iter().copied().map(of).collect::<Vec<_>>())
        };
        vec![
            text("sweep", |factors| factors.sweep.as_deref()),
            text("run_role", |factors| Some(factors.role.as_str())),
            text("fault", |factors| factors.fault.as_deref()),
        ]
    }
}

/// The column `experiment`, for tables that have a column `sweep`.
impl Cells for ExperimentName {
    fn describe() -> Vec<Documented> {
        let meaning = "the label, followed by what differs if other selected runs of its sweep have the same label";
        vec![Documented::new("experiment", "text", meaning)]
    }

    fn columns(_: &str, names: &[&Self]) -> Vec<Column> {
        let names = names.iter().map(|name| Some(name.within_sweep()).filter(|name| !name.is_empty()));
        vec![Column::new("experiment".into(), Vec::from_iter(names))]
    }
}

table_row! {
    /// The columns that identify an experiment.
    #[derive(Default)]
    pub struct ExperimentColumns {
        sweep: Option<String>, "text", "sweep id; null outside a sweep";
        name: ExperimentName;
    }
}

impl From<&ExperimentName> for ExperimentColumns {
    fn from(name: &ExperimentName) -> Self {
        Self { sweep: name.sweep.clone(), name: name.clone() }
    }
}
