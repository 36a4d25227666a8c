//! The columns of a run's factors.

use polars::prelude::Column;

use super::table_row::{Cells, Documented, documented};
use crate::load::Factors;

/// The columns of tables that begin with a run's name, label and factors.
const COLUMNS: &[Documented] = documented! {
    "run", "text", "name of the run folder; per-run rows only";
    "label", "text", "the runs' label";
    "family", "text", "the label with the fault strength replaced by #";
    "sweep", "text", "id of the sweep; null if the run is not part of a sweep";
    "repeat", "number", "number of the repeat, from 1; per-run rows only";
    "role", "text", "experiment, baseline or control";
    "fault", "text", "the injected fault, such as delay 20ms or delay 20ms (ramp:5s) and pause; null without a fault";
    "fault_value", "number",
        "fault strength: ms for delay and fsync, Mbit/s for rate, otherwise percent; null for kinds without one";
    "etcd", "text", "etcd version and the flags requested for the run; null if unknown";
    "leader_changes", "count", "leader changes after time 0, over all runs of the row";
};

/// The columns `family`, `sweep`, `repeat`, `role`, `fault`, `fault_value` and `etcd`.
impl Cells for Factors {
    fn describe() -> Vec<Documented> {
        COLUMNS.to_vec()
    }

    fn columns<'a>(_: &str, factors: impl Iterator<Item = &'a Self> + Clone) -> Vec<Column> {
        let text = |name: &str, of: fn(&'a Self) -> Option<&'a str>| {
            Column::new(name.into(), factors.clone().map(of).collect::<Vec<_>>())
        };
        let repeats = factors.clone().map(|factors| factors.repeat.map(u64::from));
        vec![
            text("family", |factors| Some(&factors.family)),
            text("sweep", |factors| factors.sweep.as_deref()),
            Column::new("repeat".into(), repeats.collect::<Vec<_>>()),
            text("role", |factors| Some(factors.role.as_str())),
            text("fault", |factors| factors.fault.as_deref()),
            Column::new("fault_value".into(), factors.clone().map(|factors| factors.value).collect::<Vec<_>>()),
            text("etcd", |factors| factors.etcd.as_deref()),
        ]
    }
}
