//! `analyze columns`: explains the columns of tables.

use std::path::PathBuf;

use analyze_read::load::sort_by_likeness;
use analyze_read::{Error, Result};
use analyze_render::columns::{self, DocumentedTable};
use analyze_render::output::{self, CommandFiles, Format};
use clap::{Args, ValueEnum};
use cli_help::FormatShortcuts;

use super::{Answer, SQL_TABLES, TABLES};

#[derive(Debug, Args)]
pub(crate) struct Columns {
    /// Table to describe, such as summary or operations
    ///
    /// Accepts a command's table or a file in a run folder. By default, all tables are described.
    #[arg(value_name = "TABLE")]
    table: Option<String>,
    /// Output format: table, json, csv, parquet or markdown
    ///
    /// In json, csv and parquet, placeholders in column names are expanded.
    ///
    /// Default: the format that the extension of --output names, or else table.
    #[arg(long, value_enum)]
    format: Option<ColumnsFormat>,
    #[command(flatten)]
    shortcuts: FormatShortcuts,
    /// Write to this file instead of standard output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum ColumnsFormat {
    /// Aligned text columns
    Table,
    /// An array of objects
    Json,
    /// CSV with a header row
    Csv,
    /// Apache Parquet
    Parquet,
    /// A Markdown page
    Markdown,
}

impl From<ColumnsFormat> for Format {
    fn from(format: ColumnsFormat) -> Self {
        match format {
            ColumnsFormat::Table => Self::Table,
            ColumnsFormat::Json => Self::Json,
            ColumnsFormat::Csv => Self::Csv,
            ColumnsFormat::Parquet => Self::Parquet,
            ColumnsFormat::Markdown => Self::Markdown,
        }
    }
}

impl Columns {
    pub(super) fn write(&self) -> Result<()> {
        let table = self.table.as_deref();
        let format = self.shortcuts.resolve(self.format).map(Format::from);
        let (to, format) = CommandFiles::default().destination(self.output.as_deref(), format)?;
        if format == Format::Markdown {
            return output::write_bytes(columns::markdown(&find_tables(table)?).as_bytes(), &to);
        }
        let Answer { frame, mut text, .. } = describe_columns(table)?;
        output::write(&frame, &mut text, format, &to)
    }
}

/// Returns what the columns of a table mean; without a name, of all tables.
pub fn describe_columns(table: Option<&str>) -> Result<Answer> {
    let tables = find_tables(table)?;
    Ok(Answer::new(columns::table(&tables)?, columns::text(&tables)))
}

fn find_tables(name: Option<&str>) -> Result<Vec<&'static DocumentedTable>> {
    let Some(name) = name else { return Ok(TABLES.iter().collect()) };
    // SQL has other names for some tables.
    let described = SQL_TABLES.iter().find(|table| table.name == name).map(|table| (table.describe)());
    let documented_as =
        described.map_or(name, |tables| tables.iter().find(|table| table.name == name).unwrap_or(&tables[0]).name);
    if let Some(table) = TABLES.iter().find(|table| table.name == documented_as) {
        return Ok(vec![table]);
    }
    let mut near: Vec<&str> = TABLES.iter().map(|table| table.name).collect();
    sort_by_likeness(&mut near, name);
    Err(Error::usage(format!("unknown table {name:?}\nhint: use one of {}", near.join(", "))))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use run_folder::{fault, final_state, operation, sample};

    use super::*;

    #[test]
    fn no_table_documents_a_column_twice_or_leaves_out_what_it_is() {
        let mut tables = BTreeSet::new();
        for table in TABLES.iter() {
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
        for table in TABLES.iter() {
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
            let recorded = documented.into_iter().filter(|(_, column)| !column.meaning.starts_with("not in the file"));
            let documented: Vec<String> = recorded.map(|(name, _)| name).collect();
            let found: Vec<&str> = schema.fields().iter().map(|field| field.name().as_str()).collect();
            assert_eq!(documented, found, "{table}");
        }
    }
}
