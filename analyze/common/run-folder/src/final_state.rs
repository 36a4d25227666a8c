//! The final state: the values of the workload's keys after the last operation, read linearizably at one revision.
//!
//! It is written once, after the tables are closed and the fault is removed. It may be absent: in folders of older
//! recorders, and where the cluster could not answer. The manifest's [`crate::manifest::Store`] has the revision at
//! which it was read, or the reason why it was not. Only `analyze check` reads it.

use crate::table::TableWriter;
use crate::table_row::{TableRow, table_row};
use crate::{Error, RunFolder};

/// A key that existed at the end. Keys that are not listed were absent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FinalKey {
    /// Index of the key.
    pub key: i32,
    /// Revision at which it was last created.
    pub create_revision: i64,
    /// Revision of its last modification.
    pub mod_revision: i64,
    /// Number of writes since its last creation, including that one.
    pub version: i64,
}

// rustfmt would remove the last comma, which the list needs.
#[rustfmt::skip]
table_row!(FinalKey {
    key: i32,
    create_revision: i64,
    mod_revision: i64,
    version: i64,
});

/// Arrow schema of `final_state.parquet`; the columns are the fields of [`FinalKey`] in their order.
pub fn schema() -> arrow_schema::SchemaRef {
    FinalKey::schema()
}

/// Writes the table atomically and returns the number of its rows.
pub fn write(folder: &RunFolder, keys: &[FinalKey]) -> crate::Result<u64> {
    let path = folder.final_state_parquet();
    let new = path.with_extension("parquet.new");
    let mut table = TableWriter::create(new.clone())?;
    table.push(keys)?;
    let rows = table.finish()?;
    std::fs::rename(&new, &path).map_err(Error::io(&path, "cannot move the table into place"))?;
    Ok(rows)
}
