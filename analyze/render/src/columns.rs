//! Documents every column of every table, for `analyze columns` and `docs/columns.md`.
//!
//! The columns are described where the rows of a table are declared; a test compares them with the columns of real
//! tables in both directions.

mod files;

use analyze_measure::per_run::samples;
use analyze_measure::per_run::timeouts;
use analyze_measure::table_row::{Cells, Documented, TableRow, table_row};
use analyze_measure::{grouped, sql};
use analyze_tables::conclusions::compare::CompareRow;
use analyze_tables::conclusions::trends::{SettingRow, StrengthRow};
use analyze_tables::effects::{app, levels};
use analyze_tables::layout::TextTable;
use analyze_tables::markdown;
use polars::prelude::*;

/// The columns of a table.
#[derive(Debug, Clone)]
pub struct DocumentedTable {
    /// Name of the command that prints the table, or of the file that contains it.
    pub name: &'static str,
    /// Where it comes from: the command as typed, or the file.
    pub from: &'static str,
    /// What a row stands for.
    pub row: &'static str,
    /// The names that each placeholder stands for.
    pub placeholders: Vec<(&'static str, Vec<String>)>,
    /// The columns in order.
    pub columns: Vec<Documented>,
}

/// Describes the tables of plots, comparisons and files. Every other table is described by its command.
#[rustfmt::skip]
pub fn other_tables() -> Vec<DocumentedTable> {
    vec![
        DocumentedTable::new("compare", "analyze compare",
            "which side is worse; one row per pair of experiments and quantity",
            &[&CompareRow::describe()]),
        DocumentedTable::new("phases", "analyze plot --kind phases --format csv",
            "latency before, during and after the fault; one row per label, phase and quantile; \
             runs with a leader change have separate rows",
            &[&levels::LevelRow::describe()]),
        DocumentedTable::new("timeouts", "analyze plot --kind timeouts --format csv",
            "needless elections and failover time; one row per etcd timeout setting, fault and sweep",
            &[&timeouts::TimeoutsRow::describe()]),
        DocumentedTable::new("app-severity", "analyze plot --kind app-severity --format csv",
            "application failures and downtime; one row per application, fault, target and fault strength",
            &[&app::severity::AppSeverityRow::describe()]),
        DocumentedTable::new("settings", "analyze plot --kind settings --format csv",
            "performance and resources by the setting that differs; one row per label",
            &[&SettingRow::describe()]),
        DocumentedTable::new("strengths", "analyze plot --kind overview --format csv",
            "performance during the fault, by its strength; one row per label and metric",
            &[&StrengthRow::describe()]),
        DocumentedTable::new("columns", "analyze columns",
            "column descriptions; one row per column",
            &[&ColumnRow::describe()]),
        DocumentedTable::new("groups", "analyze summary, throughput, cdf or delta with --by",
            "the columns that --by adds to a command's table; --by also accepts kind, phase, outcome, error and worker \
             of the table operations, and columns of the table factors",
            &[grouped::COLUMNS]),
        DocumentedTable::new("appended", "CSV, JSON, Parquet and Python",
            "follow the columns of each table about runs, unless it has them. So do fault_kind, fault_value, repeat \
             (in rows of single runs) and each other column of the table factors that differs between the selected runs. \
             They are null where the runs of a row differ",
            &[sql::run_columns::COLUMNS]),
        DocumentedTable::new("operations", "operations.parquet of a run folder",
            "one row per scheduled operation, including failed, timed-out and unsent ones",
            &[files::OPERATIONS, sql::recorded::OPERATIONS]),
        DocumentedTable::new("faults", "faults.parquet of a run folder",
            "one row per fault and target member, plus one each time the fault moved to follow a leader change",
            &[files::FAULTS, sql::recorded::FAULTS]),
        DocumentedTable::new("samples.parquet", "samples.parquet of a run folder",
            "metrics of the members and the host; one row per sampled value; in SQL this table is samples",
            &[files::SAMPLES, sql::recorded::SAMPLES]),
        DocumentedTable::new("app.parquet", "app.parquet of a run folder",
            "one row per application request or event; in SQL this table is app",
            &[files::APP, sql::recorded::APP]),
        DocumentedTable::new("final_state", "final_state.parquet of a run folder",
            "one row per key that existed at the end of the run",
            &[files::FINAL_STATE]),
    ]
}

impl DocumentedTable {
    /// Describes a table. A column that is in several lists counts once.
    pub fn new(name: &'static str, from: &'static str, row: &'static str, lists: &[&[Documented]]) -> Self {
        let mut names = PlHashSet::default();
        let columns = lists.concat().into_iter().filter(|column| names.insert(column.name)).collect();
        Self { name, from, row, placeholders: Vec::new(), columns }
    }

    /// Sets the names that a placeholder stands for.
    pub fn with(mut self, placeholder: &'static str, names: &[impl ToString]) -> Self {
        self.placeholders.push((placeholder, names.iter().map(ToString::to_string).collect()));
        self
    }

    /// Returns the columns with their placeholders.
    pub(crate) fn patterns(&self) -> impl Iterator<Item = Documented> {
        self.columns.iter().copied()
    }

    /// Returns every name that a column may have, in order, with its documentation.
    pub fn names(&self) -> Vec<(String, Documented)> {
        let names_of = |column: Documented| {
            let used = self.placeholders.iter().find(|(placeholder, _)| column.name.contains(placeholder));
            let (placeholder, names) = used.cloned().unwrap_or(("{}", vec![String::new()]));
            names.into_iter().map(move |name| (column.name.replace(placeholder, &name), column))
        };
        self.patterns().flat_map(names_of).collect()
    }
}

table_row! {
    struct ColumnRow {
        table: &'static str, "text", "name of the table";
        from: &'static str, "text", "command or file that the table comes from";
        row: &'static str, "text", "what each row of the table represents";
        column: String, "text", "name of the column";
        unit: &'static str, "text",
            "unit or type of the column: a unit, count, share (0 to 1), factor, number, text, yes/no or UTC";
        meaning: &'static str, "text", "what the column's values mean, and when they are null";
        wide: bool, "yes/no", "whether exports have the column only with --wide";
    }
}

/// Returns the documentation as a table.
pub fn table(tables: &[&DocumentedTable]) -> PolarsResult<DataFrame> {
    let rows_of = |table: &&DocumentedTable| {
        let DocumentedTable { name, from, row, .. } = **table;
        let row = move |(column, Documented { unit, meaning, is_wide, .. }): (String, Documented)| ColumnRow {
            table: name,
            from,
            row,
            column,
            unit,
            meaning,
            wide: is_wide,
        };
        table.names().into_iter().map(row)
    };
    ColumnRow::frame(&tables.iter().flat_map(rows_of).collect::<Vec<_>>())
}

fn meaning(column: &Documented) -> String {
    format!("{}{}", if column.is_wide { "with --wide: " } else { "" }, column.meaning)
}

/// Returns the documentation as a printed table, with placeholders.
pub fn text(tables: &[&DocumentedTable]) -> TextTable {
    let rows: Vec<_> = tables.iter().flat_map(|table| table.patterns().map(move |column| (table, column))).collect();
    let mut text = TextTable::for_groups(&rows, |(table, _)| format!("{} ({})", table.name, table.from))
        .text("column", |(_, column)| column.name.to_owned())
        .text("unit", |(_, column)| column.unit.to_owned())
        .prose("meaning", |(_, column)| meaning(column))
        .table();
    for (placeholder, names) in tables.iter().flat_map(|table| &table.placeholders).collect::<PlIndexSet<_>>() {
        text.note(&format!("{placeholder}: {}", names.join(", ")));
    }
    if let [table] = tables {
        text.note(table.row);
    }
    text.note("missing values are null (empty in CSV), never zero and never NaN");
    text
}

/// Returns the documentation as the page `docs/columns.md`.
pub fn markdown(tables: &[&DocumentedTable]) -> String {
    let mut page =
        "# Columns\n\nGenerated by `analyze columns --format markdown`. Missing values are null (empty in CSV), never \
         zero and never NaN. Python has `wide=True` for `--wide`, and SQL has all columns.\n"
            .to_owned();
    for table in tables {
        page += &format!("\n## {}\n\n`{}`: {}.\n\n", table.name, table.from, table.row);
        let cells = |column: Documented| vec![column.name.to_owned(), column.unit.to_owned(), meaning(&column)];
        page += &markdown::table(&["column", "unit", "meaning"], &table.patterns().map(cells).collect::<Vec<_>>());
        for (placeholder, names) in &table.placeholders {
            page += &format!("\n`{placeholder}` is one of `{}`.\n", names.join("`, `"));
        }
        if table.name == "samples" {
            page += &describe_metrics();
        }
    }
    page
}

fn describe_metrics() -> String {
    let rows = samples::METRICS.iter().map(|metric| {
        [metric.name, metric.meaning, metric.etcd_name().unwrap_or_default()].map(str::to_owned).to_vec()
    });
    let table = markdown::table(&["metric", "meaning", "etcd's name"], &rows.collect::<Vec<_>>());
    format!(
        "\nWhere the last column is empty, the metric comes from Laggard's own status requests and probes.\n\n{table}"
    )
}
