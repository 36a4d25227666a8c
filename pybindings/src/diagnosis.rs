//! Diagnoses logs and metrics.

use std::path::PathBuf;

use analyze::commands;
use analyze_read::Error;
use pyo3::prelude::*;

use crate::errors::Failure;
use crate::work::apart;

/// Returns the diagnosis as text, JSON, SVG and HTML, and the notes on its input.
#[pyfunction]
pub(crate) fn diagnose(py: Python<'_>, paths: Vec<PathBuf>) -> PyResult<(String, String, String, String, Vec<String>)> {
    let rendered = apart(py, move || {
        commands::diagnose(&paths).map_err(|error| match error {
            // There are no runs here.
            Error::Nothing(_) => Failure { class: "ArgumentError", ..error.into() },
            _ => error.into(),
        })
    })?;
    Ok((rendered.text, rendered.json, rendered.svg, rendered.html, rendered.notes))
}
