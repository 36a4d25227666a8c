//! `analyze columns`: explains the columns of tables.

use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::Answer;
use crate::columns::{self, DocumentedTable, TABLES};
use crate::load::sort_by_likeness;
use crate::output::{self, Destination, Format};
use crate::{Error, Result};

#[derive(Debug, Args)]
pub(crate) struct Columns {
    /// A table, as in summary or delta, or a file of run folders, as in operations; without it all of them
    #[arg(value_name = "TABLE")]
    table: Option<String>,
    /// Format of the list; names with placeholders are written out in json, csv and parquet
    #[arg(long, value_enum, default_value = "table")]
    format: ColumnsFormat,
    /// File to write instead of standard output
    #[arg(long, short, value_name = "FILE")]
    output: Option<PathBuf>,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum ColumnsFormat {
    /// Aligned text columns
    Table,
    /// An array of objects
    Json,
    /// With a header
    Csv,
    /// Apache Parquet
    Parquet,
    /// A page in Markdown
    Markdown,
}

impl Columns {
    pub(super) fn write(&self) -> Result<()> {
        let table = self.table.as_deref();
        let to = Destination::new(self.output.clone());
        let format = match self.format {
            ColumnsFormat::Markdown => {
                return output::write_bytes(columns::markdown(&find_tables(table)?).as_bytes(), &to);
            }
            ColumnsFormat::Table => Format::Table,
            ColumnsFormat::Json => Format::Json,
            ColumnsFormat::Csv => Format::Csv,
            ColumnsFormat::Parquet => Format::Parquet,
        };
        let Answer { frame, text, .. } = describe_columns(table)?;
        output::write(&frame, &text, format, &to)
    }
}

/// Returns what the columns of a table mean; without a name, of all tables.
pub fn describe_columns(table: Option<&str>) -> Result<Answer> {
    let tables = find_tables(table)?;
    Ok(Answer::new(columns::table(&tables)?, columns::text(&tables)))
}

fn find_tables(name: Option<&str>) -> Result<Vec<&'static DocumentedTable>> {
    let Some(name) = name else { return Ok(TABLES.iter().collect()) };
    let documented_as = match name {
        "runs" => "list",
        "samples_by_second" => "samples",
        "app_summary" => "app",
        name => name,
    };
    if let Some(table) = TABLES.iter().find(|table| table.name == documented_as) {
        return Ok(vec![table]);
    }
    let mut near: Vec<&str> = TABLES.iter().map(|table| table.name).collect();
    sort_by_likeness(&mut near, name);
    Err(Error::usage(format!("{name}: no such table; the tables are {}", near.join(", "))))
}
