//! Selects and finds runs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use analyze_read::Messages;
use analyze_read::bundle::Unpacked;
use analyze_read::load::{self, CapacityRuns, Entry, Pattern, Terms};
use pyo3::prelude::*;
use run_folder::Status;

use crate::errors::{self, Failure};
use crate::given_paths;
use crate::work::apart;

/// A results folder, a run folder, or a bundle, which stays unpacked as long as this object exists.
#[pyclass(frozen, module = "laggard._core")]
pub(crate) struct Place {
    /// The folder; for a bundle, the results folder in it.
    #[pyo3(get)]
    path: PathBuf,
    /// The temporary folder is removed with the last reference.
    pub(crate) unpacked: Option<Arc<Unpacked>>,
}

#[pymethods]
impl Place {
    #[new]
    fn new(py: Python<'_>, path: PathBuf) -> PyResult<Self> {
        if path.is_dir() {
            return Ok(Self { path, unpacked: None });
        }
        apart(py, move || {
            load::check_file(&path)?;
            let unpacked = Unpacked::new(&path)?;
            given_paths::remember(&unpacked.results(), &path);
            Ok::<_, analyze_read::Error>(Self { path: unpacked.results(), unpacked: Some(Arc::new(unpacked)) })
        })
    }
}

/// Results folders or run folders.
#[derive(FromPyObject)]
enum Paths {
    One(PathBuf),
    Several(Vec<PathBuf>),
}

/// Selects runs of one or more folders.
#[pyclass(frozen, module = "laggard._core")]
pub(crate) struct Selection {
    pub(crate) asked: load::Selection,
}

/// A run folder.
#[pyclass(frozen, get_all, module = "laggard._core")]
pub(crate) struct FoundRun {
    /// Name of the folder.
    name: String,
    /// Label of the run.
    label: String,
    /// The folder.
    path: PathBuf,
    /// The manifest's text, JSON.
    manifest: String,
}

/// The result of [`Selection::find`]: valid runs, the reasons why others are left out, and the class of `laggard.errors`
/// that is raised with the first reason if no run is valid.
type Found = (Vec<FoundRun>, Vec<String>, &'static str);

#[pymethods]
impl Selection {
    #[new]
    #[pyo3(signature = (path, names, patterns, sweep, include_failed, of_kind=None))]
    fn new(
        py: Python<'_>,
        path: Paths,
        names: BTreeSet<String>,
        patterns: Vec<String>,
        sweep: Option<String>,
        include_failed: bool,
        of_kind: Option<&str>,
    ) -> PyResult<Self> {
        let patterns = patterns.iter().map(|text| parsed(py, text)).collect::<PyResult<Vec<_>>>()?;
        let sweep = sweep.map(|sweep| sweep.parse().unwrap_or_else(|never| match never {}));
        let of_kind = of_kind.map(|kind| {
            let wrong = |problem| errors::named(py, "ArgumentError", format!("of={kind:?}: {problem}"));
            load::parse_kind(kind).map_err(wrong)
        });
        let of_kind = of_kind.transpose()?;
        let all = match path {
            Paths::One(path) => load::Selection::of(path),
            Paths::Several(paths) => apart(py, move || analyze::commands::select_paths(&paths))?,
        };
        let names = if names.is_empty() { all.names } else { names };
        let asked = load::Selection { names, patterns, sweep, include_failed, of_kind, ..all };
        Ok(Self { asked })
    }

    /// Returns a copy that knows the labels which each filter behind its names lets pass.
    fn with_filters(&self, py: Python<'_>, filters: Vec<Vec<String>>) -> PyResult<Self> {
        let filters = filters.iter().map(|globs| globs.iter().map(|glob| parsed(py, glob)).collect());
        Ok(Self { asked: load::Selection { filters: filters.collect::<PyResult<_>>()?, ..self.asked.clone() } })
    }

    /// Returns a copy that knows how the user wrote its paths.
    fn with_given_paths(&self, given_paths: BTreeMap<PathBuf, PathBuf>) -> Self {
        Self { asked: load::Selection { given_paths, ..self.asked.clone() } }
    }

    /// Finds the runs. Runs whose number of rows differs from the manifest are included, so that they can be checked.
    fn find(&self, py: Python<'_>) -> PyResult<Found> {
        let asked = self.asked.clone();
        apart(py, move || {
            let matches = load::find(&asked)?;
            let load::Selection { include_failed, of_kind, .. } = asked;
            let terms = Terms { include_failed, capacity: CapacityRuns::Keep, must_be_whole: false, of_kind };
            let mut messages = Messages::default();
            let opened = load::open_as(&matches.entries, terms, &mut messages, |Entry { folder, .. }, _| {
                let path = folder.manifest_json();
                let manifest = std::fs::read_to_string(&path).map_err(analyze_read::Error::unreadable(&path))?;
                let (name, label) = (folder.name(), folder.label().to_string());
                Ok(FoundRun { name, label, path: folder.dir().to_path_buf(), manifest })
            });
            matches.report_folders(&mut messages);
            let notes = messages.warnings.iter().map(errors::message_text);
            let left_out = messages.errors.iter().map(errors::error_text).chain(notes).collect();
            // Without valid runs and errors, each folder has a warning, in the same order.
            let first_status = matches.entries.first().and_then(|entry| Some(&entry.manifest.as_ref()?.status));
            let class = match (messages.errors.first(), first_status) {
                (Some(error), _) => errors::class_of(error),
                (None, Some(Status::Running)) => "UnfinishedRunError",
                (None, Some(Status::Failed { .. })) => "FailedRunError",
                (None, _) => "NoRunsError",
            };
            Ok::<_, Failure>((opened, left_out, class))
        })
    }
}

fn parsed(py: Python<'_>, text: &str) -> PyResult<Pattern> {
    let wrong = |problem: String| errors::named(py, "PatternError", format!("pattern {text:?}: {problem}"));
    text.parse::<Pattern>().map_err(wrong)
}

/// Returns the labels that a glob matches, by the same rules as everywhere else.
#[pyfunction]
pub(crate) fn matching(py: Python<'_>, pattern: &str, labels: Vec<String>) -> PyResult<Vec<String>> {
    let pattern = parsed(py, pattern)?;
    let matches = |label: &String| pattern.matches(label);
    Ok(labels.into_iter().filter(matches).collect())
}
