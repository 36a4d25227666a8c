//! The columns of a run's factors.

use analyze_read::load::Factors;
use findings::design::ExperimentName;
use polars::prelude::Column;

use crate::table_row::{Cells, Documented, documented, table_row};

/// The columns of tables that begin with a run's name, label and factors.
const COLUMNS: &[Documented] = documented! {
    "run", "text", "run folder name; per-run rows only";
    "label", "text", "the runs' label";
    "family", "text", "the label with the fault strength replaced by #";
    "sweep", "text", "sweep id; null outside a sweep";
    "repeat", "number", "repeat number, from 1; per-run rows only";
    "role", "text", "experiment, baseline (no fault) or control (no effect expected)";
    "fault", "text", "injected faults, such as 'delay 20ms', joined by 'and'; null without a fault";
    "fault_value", "number",
        "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null if not applicable";
    "etcd", "text", "etcd version and requested flags; null if unknown";
    "leader_changes", "count", "leader changes after the warm-up, over all runs";
};

/// The columns `family`, `sweep`, `repeat`, `role`, `fault`, `fault_value` and `etcd`.
impl Cells for Factors {
    fn describe() -> Vec<Documented> {
        COLUMNS.to_vec()
    }

    fn columns(_: &str, factors: &[&Self]) -> Vec<Column> {
        let text = |name: &str, of: fn(&Self) -> Option<&str>| {
            Column::new(name.into(), factors.iter().copied().map(of).collect::<Vec<_>>())
        };
        let repeats = factors.iter().map(|factors| factors.repeat.map(u64::from));
        vec![
            text("family", |factors| Some(&factors.family)),
            text("sweep", |factors| factors.sweep.as_deref()),
            Column::new("repeat".into(), repeats.collect::<Vec<_>>()),
            text("role", |factors| Some(factors.role.as_str())),
            text("fault", |factors| factors.fault.as_deref()),
            Column::new("fault_value".into(), factors.iter().map(|factors| factors.value).collect::<Vec<_>>()),
            text("etcd", |factors| factors.etcd.as_deref()),
        ]
    }
}

/// The column `experiment`, for tables that have a column `sweep`.
impl Cells for ExperimentName {
    fn describe() -> Vec<Documented> {
        let meaning = "the label, followed by what differs if other selected runs of its sweep have the same label";
        vec![Documented { name: "experiment", unit: "text", meaning }]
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
