//! The columns of a run's factors.

use polars::prelude::Column;

use super::table_row::{Cells, Documented, documented};
use crate::load::Factors;

/// The columns of tables that begin with a run's name, label and factors.
const COLUMNS: &[Documented] = documented! {
    "run", "text", "name of the run folder; where a row is a run";
    "label", "text", "the runs' label";
    "family", "text", "the label with the fault's value replaced by #";
    "sweep", "text", "id of the sweep; null outside of one";
    "repeat", "number", "number of the repeat, from 1; where a row is a run";
    "role", "text", "experiment, baseline or control";
    "fault", "text", "what was done, as in delay 20ms or delay 20ms (ramp:5s) and pause; null without a fault";
    "fault_value", "number",
        "the fault's size: ms of delay and fsync, Mbit/s of rate, percent of the others; null of kinds without one";
    "etcd", "text", "etcd's version, and the flags that the run asked for; null where it is not known";
    "leader_changes", "count", "changes of leader after time 0, over all runs of the row";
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
