//! Reads the rows of a run's application.

use std::iter;

use arrow_array::RecordBatch;
use findings::app::AppSummary;
use polars::prelude::DataFrame;
use run_folder::phases::Phases;
use run_folder::{AppRow, app, reader};

use super::{Run, frames, undamaged};
use crate::Result;

impl Run {
    /// Whether the run has rows of an application.
    pub fn has_app(&self) -> bool {
        let manifest = &self.listed.manifest;
        manifest.spec.workload.app.is_some() && manifest.rows.app.is_some()
    }

    /// Returns the name of the run's application.
    pub fn app_name(&self) -> Option<&str> {
        self.listed.manifest.spec.workload.app.as_ref().map(|app| app.name.as_str())
    }

    /// Summarises the application; `None` without one.
    pub fn app_summary(&self, phases: Phases) -> Result<Option<AppSummary>> {
        let path = self.folder.app_parquet();
        undamaged(&path, || Ok(AppSummary::read(&self.folder, &self.listed.manifest, phases)?))
    }

    /// Reads the rows of the application, which the run must have.
    pub fn app_rows(&self) -> Result<Vec<AppRow>> {
        undamaged(&self.folder.app_parquet(), || {
            let mut rows = Vec::new();
            reader::each_app_row(&self.folder, |row| rows.push(row))?;
            Ok(rows)
        })
    }

    /// Reads at least `columns` of the application's rows; a run without one has no rows.
    pub fn app_frame(&self, columns: &[&str]) -> Result<DataFrame> {
        let path = self.folder.app_parquet();
        if self.has_app() {
            frames::whole(frames::frames(path, &|| reader::app(&self.folder, columns))?)
        } else {
            frames::whole(frames::frames(path, &|| Ok(iter::once(Ok(RecordBatch::new_empty(app::schema())))))?)
        }
    }
}
