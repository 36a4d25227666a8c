//! `analyze query`: runs SQL over the selected runs.

use analyze_measure::model::select::select;
use analyze_measure::sql::run_columns::RunColumns;
use analyze_measure::sql::{self, factors};
use analyze_read::load::{CapacityRuns, Run, Selection};
use analyze_read::{Messages, Result};
use analyze_render::columns::DocumentedTable;
use analyze_tables::layout;
use clap::Args;
use polars::prelude::DataFrame;

use super::operations::describe_other_kinds;
use super::{Answer, Query, SQL_TABLES};

pub(super) const HELP: &str = "\
Recorded tables: operations, samples, faults and app, with the columns of their files and derived ones such as run, \
phase, response_due_ms and member_name. Run metadata: runs (as in `analyze list`) and factors. Computed tables, as their \
commands export them with --wide: summary, throughput, cdf, delta, severity, placement, recovery, detection, etcd, \
causes, verdict, findings, overview, samples_by_second (`analyze samples`) and app_summary (`analyze app`). \
latency_by_second has percentiles for each second. `analyze columns TABLE` describes the columns. A query on a single \
table can also use the columns of factors.

Queries use the SQL dialect of polars. response_ms of a failed request is the time until it failed. In \
response_due_ms, as in the percentiles of `analyze summary`, it counts as the deadline. Only the columns that a query uses are read, and a \
GROUP BY that includes run holds one run at a time in memory.

Query syntax:
  analyze query \"SELECT run, member_name, QUANTILE_DISC(response_due_ms, 0.99) AS p99_ms
                 FROM operations WHERE phase = 'during' GROUP BY run, member_name ORDER BY run, member_name\"";

/// Limit on the rows that a terminal gets.
const TERMINAL_ROWS_MAX: usize = 10_000;

/// The options of `analyze query`.
#[derive(Debug, Args)]
pub struct Sql {
    /// A SELECT statement
    #[arg(value_name = "SQL")]
    pub sql: String,
}

impl Query for Sql {
    fn describe() -> Vec<DocumentedTable> {
        vec![DocumentedTable::new(
            "factors",
            "analyze query",
            "the settings that a sweep can vary; one row per run; null if not applicable or unknown",
            &[factors::COLUMNS],
        )]
    }

    fn answer(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        let query: sql::Query = self.sql.parse().map_err(analyze_read::Error::Sql)?;
        query.check_tables(&SQL_TABLES.iter().map(|table| table.name).chain(["factors"]).collect::<Vec<_>>())?;
        let runs = select(selection, CapacityRuns::Keep, messages)?;
        let mut tables = Vec::new();
        if query.uses_table("factors") {
            tables.push(("factors", factors::table(factors::FACTORS, &runs)?));
        }
        for table in SQL_TABLES.iter().filter(|table| query.uses_table(table.name)) {
            tables.push((table.name, (table.compute)(selection, messages)?.frame));
        }
        let frame = query.run(&runs, tables, selection, messages)?;
        let notes = notes(&query, &frame, selection, &runs);
        let category_orders = RunColumns::new(runs.runs, selection).category_orders();
        Ok(Answer { category_orders, ..Answer::from_frame(frame)?.with_notes(notes, messages) })
    }

    /// A query chooses its columns itself.
    fn export(&self, selection: &Selection, messages: &mut Messages) -> Result<Answer> {
        self.answer(selection, messages)
    }
}

impl Answer {
    /// Shows every column of a frame under its own name.
    pub fn from_frame(frame: DataFrame) -> Result<Self> {
        let text = layout::preview(&frame, TERMINAL_ROWS_MAX)?;
        Ok(Self::new(frame, text))
    }
}

fn notes(query: &sql::Query, result: &DataFrame, selection: &Selection, runs: &[Run]) -> Vec<String> {
    let mut notes = Vec::new();
    if result.height() == 0 {
        notes.push("the query returned no rows".to_owned());
    }
    if query.uses_table("operations") && !query.uses_column("kind") {
        notes.extend(describe_other_kinds(selection, runs));
    }
    notes
}
