//! Documents every column of every table, for `analyze columns` and `docs/columns.md`.
//!
//! The columns are described where the rows of a table are declared; a test compares them with the columns of real
//! tables in both directions.

mod files;

use polars::prelude::*;

use crate::conclusions::{check, etcd, finding_rows, verdict};
use crate::gate::evaluate::GateRow;
use crate::output::markdown;
use crate::output::text::{TextTable, wrapped};
use crate::tables::table_row::{Documented, TableRow, table_row};
use crate::tables::{
    app, causes, cdf, compare, delta, detection, factors, latency, levels, placement, recovery, runs, samples,
    severity, summary, throughput, timeouts,
};
use crate::{grouped, sql};

/// The columns of a table.
#[derive(Debug, Clone, Copy)]
pub struct DocumentedTable {
    /// Name of the command that prints the table, or of the file that contains it.
    pub name: &'static str,
    /// Where it comes from: the command as typed, or the file.
    pub from: &'static str,
    /// What a row stands for.
    pub row: &'static str,
    /// The names that each placeholder stands for.
    pub placeholders: &'static [(&'static str, &'static [&'static str])],
    /// The columns in order, in one or several lists.
    pub columns: &'static [&'static [Documented]],
}

/// Columns of [`throughput::ThroughputRow`] up to `second`, and after `member`.
const THROUGHPUT: (&[Documented], &[Documented]) = throughput::ThroughputRow::COLUMNS.split_at(3);
/// Columns of [`recovery::RecoveryRow`] up to `dipped`, and after the times.
const RECOVERY: (&[Documented], &[Documented]) = recovery::RecoveryRow::COLUMNS.split_at(6);
/// Columns of [`verdict::VerdictRow`] up to `runs`; then, after the effects, up to `fsync_judged`; then the rest.
const VERDICT: (&[Documented], &[Documented]) = verdict::VerdictRow::COLUMNS.split_at(7);
const VERDICT_EFFECTS: (&[Documented], &[Documented]) = VERDICT.1.split_at(14);

/// Every table, in the order of the documentation.
#[rustfmt::skip]
pub const TABLES: &[DocumentedTable] = &[
    table_of("list", "analyze list", "one row a run, also an unfinished or failed one; the table runs of SQL", &[runs::RunRow::COLUMNS]),
    table_of("summary", "analyze summary", "one row a run, kind of operation and phase",
        &[summary::SummaryRow::COLUMNS, summary::Times::COLUMNS, summary::DueTimes::COLUMNS])
        .with(&[("{time}", &["service", "response"])]),
    table_of("throughput", "analyze throughput", "one row a run and second; with --by member also a member",
        &[THROUGHPUT.0, grouped::COLUMNS.split_at(1).0, THROUGHPUT.1]),
    table_of("delta", "analyze delta", "one row a label (with --by run a run), kind and comparison",
        &[delta::DeltaRow::COLUMNS, delta::Effect::COLUMNS])
        .with(&[("{metric}", &delta::METRICS)]),
    table_of("cdf", "analyze cdf", "one row a run, kind, phase, time and fraction of a dense grid",
        &[cdf::CdfRow::COLUMNS]),
    table_of("latency", "analyze plot --kind latency --format csv",
        "one row a run and bin of time, an operation in the bin in which it was due",
        &[latency::LatencyRow::COLUMNS, latency::Quantiles::COLUMNS])
        .with(&[("{time}", &["response", "service"])]),
    table_of("severity", "analyze severity",
        "one row a family, target, kind, comparison, metric and value of the fault",
        &[severity::CurveName::COLUMNS, severity::SeverityRow::COLUMNS]),
    table_of("crossings", "analyze severity --crossings",
        "one row a family, target, kind, comparison, metric and threshold",
        &[severity::CurveName::COLUMNS, severity::crossings::CrossingRow::COLUMNS]),
    table_of("placement", "analyze placement",
        "one row a fault, target, traffic, place of the clients, kind and comparison",
        &[placement::Placed::COLUMNS, placement::PlacedEffect::COLUMNS, placement::PlacementRow::COLUMNS,
            placement::TimesHealthy::COLUMNS])
        .with(&[("{metric}", &placement::METRICS)]),
    table_of("phases", "analyze plot --kind phases --format csv",
        "one row a label, kind, phase, time and quantile; labels in which the leader changed apart",
        &[levels::LevelRow::COLUMNS]),
    table_of("timeouts", "analyze plot --kind timeouts --format csv",
        "one row a pair of etcd's timeouts, fault and sweep",
        &[timeouts::TimeoutsRow::COLUMNS]),
    table_of("samples", "analyze samples", "one row a run, second, member and metric; the table samples_by_second of SQL, whose samples is samples.parquet", &[samples::COLUMNS]),
    table_of("compare", "analyze compare", "one row a kind, part and metric that both runs have",
        &[compare::COLUMNS_OF_RUNS]),
    table_of("compare-sets", "analyze compare, of sets of runs",
        "one row a label, kind, part and metric that both sets have",
        &[compare::CompareRow::COLUMNS]),
    table_of("recovery", "analyze recovery",
        "one row a label (with --by run a run) and kind of operation; numbers of a label are medians over its runs, of an \
         even number the mean of the two middle ones; those not seen rank last",
        &[factors::COLUMNS, RECOVERY.0, recovery::TIME_COLUMNS, recovery::Levels::COLUMNS, RECOVERY.1,
            recovery::LabelRecoveryRow::COLUMNS])
        .with(&[("{time}", &recovery::TIMES)]),
    table_of("detection", "analyze detection",
        "one row a run; times count from the fault's injection, with several faults from that of the first",
        &[factors::COLUMNS, detection::DetectionRow::COLUMNS, detection::FirstSign::COLUMNS])
        .with(&[("{sign}", &detection::SIGNS)]),
    table_of("etcd", "analyze etcd", "one row a fault and etcd", &[etcd::EtcdRow::COLUMNS, recovery::TIME_COLUMNS])
        .with(&[("{time}", &["recovery", "member_caught_up"])]),
    table_of("causes", "analyze causes", "one row a run, member and sampled metric",
        &[factors::COLUMNS, causes::CausesRow::COLUMNS]),
    table_of("app", "analyze app",
        "one row a label (with --by run a run), name and phase; the table app_summary of SQL, whose app is app.parquet",
        &[factors::COLUMNS, app::AppSummaryRow::COLUMNS]),
    table_of("app-severity", "analyze plot --kind app-severity --format csv",
        "one row an application, fault, target and value of the fault", &[app::severity::AppSeverityRow::COLUMNS]),
    table_of("verdict", "analyze verdict", "one row a label, a run or a sweep, as --by says",
        &[factors::COLUMNS, VERDICT.0, verdict::EFFECT_COLUMNS, VERDICT_EFFECTS.0, verdict::TIME_COLUMNS,
            VERDICT_EFFECTS.1, verdict::SweepVerdictRow::COLUMNS])
        .with(&[("{effect}", &["throughput", "response_p50", "response_p99"]),
            ("{latency}", &["response_p50", "response_p99"])]),
    table_of("findings", "analyze verdict, etcd or compare with --findings",
        "one row a finding of a run, a label or a pair of variants", &[finding_rows::FindingRow::COLUMNS]),
    table_of("check", "analyze check", "one row a run and check", &[check::CheckRow::COLUMNS]),
    table_of("gate", "analyze gate", "one row a rule and run, or a rule and label", &[GateRow::COLUMNS]),
    table_of("columns", "analyze columns", "one row a column of a table", &[ColumnRow::COLUMNS]),
    table_of("groups", "analyze summary, throughput, cdf or delta with --by",
        "the rows of that table, with a column for each key: one of these, or a column of factors", &[grouped::COLUMNS]),
    table_of("factors", "analyze query",
        "one row a run, with what a plan can vary; null where it does not apply or is not known", &[sql::factors::COLUMNS]),
    table_of("operations", "operations.parquet of a run folder",
        "one row an operation that was due, also failed, timed-out and never-sent ones", &[files::OPERATIONS, sql::recorded::OPERATIONS]),
    table_of("faults", "faults.parquet of a run folder",
        "one row a fault and member that it was to hit, and another each time that it moved with the leadership",
        &[files::FAULTS, sql::recorded::FAULTS]),
    table_of("samples.parquet", "samples.parquet of a run folder", "one row a measured value; the table samples of SQL",
        &[files::SAMPLES, sql::recorded::SAMPLES]),
    table_of("app.parquet", "app.parquet of a run folder",
        "one row a request to the application, or something that happened to it; the table app of SQL",
        &[files::APP, sql::recorded::APP]),
    table_of("final_state", "final_state.parquet of a run folder", "one row a key that was there at the end",
        &[files::FINAL_STATE]),
];

const fn table_of(
    name: &'static str,
    from: &'static str,
    row: &'static str,
    columns: &'static [&'static [Documented]],
) -> DocumentedTable {
    DocumentedTable { name, from, row, placeholders: &[], columns }
}

impl DocumentedTable {
    const fn with(self, placeholders: &'static [(&'static str, &'static [&'static str])]) -> Self {
        Self { placeholders, ..self }
    }

    /// Returns the columns with their placeholders. Leaves out fields that stand for several columns, which are documented
    /// elsewhere.
    pub fn patterns(&self) -> impl Iterator<Item = &'static Documented> {
        self.columns.iter().flat_map(|columns| columns.iter()).filter(|column| !column.meaning.is_empty())
    }

    /// Returns every name that a column may have, in order, with its documentation.
    pub fn names(&self) -> Vec<(String, &'static Documented)> {
        let names_of = |column: &'static Documented| {
            let used = self.placeholders.iter().find(|(placeholder, _)| column.name.contains(placeholder));
            let (placeholder, names) = used.copied().unwrap_or(("{}", &[""]));
            names.iter().map(move |name| (column.name.replace(placeholder, name), column))
        };
        self.patterns().flat_map(names_of).collect()
    }
}

table_row! {
    struct ColumnRow {
        table: &'static str, "text", "name of the table";
        from: &'static str, "text", "where it comes from, as one types it";
        row: &'static str, "text", "what a row of it is";
        column: String, "text", "name of the column";
        unit: &'static str, "text", "its unit, or count, share (0 to 1), factor, number, text, yes/no, UTC";
        meaning: &'static str, "text", "what its values mean, and when they are null";
    }
}

/// Returns the documentation as a table.
pub fn table(tables: &[&DocumentedTable]) -> PolarsResult<DataFrame> {
    let rows_of = |table: &&DocumentedTable| {
        let DocumentedTable { name, from, row, .. } = **table;
        let row = move |(column, Documented { unit, meaning, .. }): (String, &'static Documented)| ColumnRow {
            table: name,
            from,
            row,
            column,
            unit,
            meaning,
        };
        table.names().into_iter().map(row)
    };
    ColumnRow::frame(&tables.iter().flat_map(rows_of).collect::<Vec<_>>())
}

/// Width of the column with meanings, so that a line fits most terminals.
const MEANING_CHARS_MAX: usize = 66;

/// Returns the documentation as a printed table, with placeholders.
pub fn text(tables: &[&DocumentedTable]) -> TextTable {
    let mut lines: Vec<(String, [&str; 2], String)> = Vec::new();
    for (table, column) in tables.iter().flat_map(|table| table.patterns().map(move |column| (table, column))) {
        let group = format!("{} ({})", table.name, table.from);
        let mut names = [column.name, column.unit];
        for line in wrapped(column.meaning, MEANING_CHARS_MAX) {
            lines.push((group.clone(), std::mem::take(&mut names), line));
        }
    }
    let mut text = TextTable::of_groups(&lines, |(group, ..)| group.clone())
        .text("column", |(_, names, _)| names[0].to_owned())
        .text("unit", |(_, names, _)| names[1].to_owned())
        .text("meaning", |(.., line)| line.clone())
        .table();
    for (placeholder, names) in tables.iter().flat_map(|table| table.placeholders).collect::<PlIndexSet<_>>() {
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
    let mut page = "# Columns\n\nMade by `analyze columns --format markdown`; change the tables listed in `analyze/src/columns.rs`. Missing values are null \
                    (empty in CSV), never zero and never NaN.\n"
        .to_owned();
    for table in tables {
        page += &format!("\n## {}\n\n`{}`: {}.\n\n", table.name, table.from, table.row);
        let cells = |column: &Documented| [column.name, column.unit, column.meaning].map(str::to_owned).into();
        page += &markdown::table(&["column", "unit", "meaning"], &table.patterns().map(cells).collect::<Vec<_>>());
        for (placeholder, names) in table.placeholders {
            page += &format!("\n`{placeholder}` is one of `{}`.\n", names.join("`, `"));
        }
    }
    page
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use run_folder::{fault, final_state, operation, sample};

    use super::*;

    #[test]
    fn no_table_documents_a_column_twice_or_leaves_out_what_it_is() {
        let mut tables = BTreeSet::new();
        for table in TABLES {
            assert!(tables.insert(table.name), "{} is there twice", table.name);
            let mut names = BTreeSet::new();
            for (name, column) in table.names() {
                assert!(!name.contains(['{', '}']), "{}: {name} has a placeholder that stands for nothing", table.name);
                assert!(names.insert(name.clone()), "{}: {name} is there twice", table.name);
                assert!(!column.unit.is_empty() && !column.meaning.is_empty(), "{}: {name}", table.name);
            }
        }
    }

    #[test]
    fn units_are_those_that_names_end_in() {
        for table in TABLES {
            for (name, column) in table.names() {
                let ends = [("_ms", "ms"), ("_s", "s"), ("_ns", "ns"), ("_us", "us"), ("_percent", "percent")];
                let end = ends.into_iter().find(|(end, _)| name.ends_with(end));
                match end {
                    _ if column.unit.starts_with("as its name") => {}
                    _ if name.ends_with("_per_s") => assert!(column.unit.contains("/s"), "{}: {name}", table.name),
                    Some((_, unit)) => assert_eq!(column.unit, unit, "{}: {name}", table.name),
                    None => {}
                }
            }
        }
    }

    #[test]
    fn recorded_files_have_the_columns_that_are_documented() {
        for (table, schema) in [
            ("operations", operation::schema()),
            ("faults", fault::schema()),
            ("samples.parquet", sample::schema()),
            ("app.parquet", run_folder::app::schema()),
            ("final_state", final_state::schema()),
        ] {
            let documented = TABLES.iter().find(|known| known.name == table).expect(table).names();
            let recorded = documented.into_iter().filter(|(_, column)| !column.meaning.starts_with("in SQL only"));
            let documented: Vec<String> = recorded.map(|(name, _)| name).collect();
            let found: Vec<&str> = schema.fields().iter().map(|field| field.name().as_str()).collect();
            assert_eq!(documented, found, "{table}");
        }
    }
}
