//! Makes plots and reports.

use std::path::{Path, PathBuf};

use analyze::commands;
use analyze_measure::sql::run_columns::RunColumns;
use analyze_read::Messages;
use analyze_render::output::image;
use analyze_render::plots::{Rename, Scene};
use pyo3::prelude::*;
use run_folder::output::{FileType, OpenError, OutputFile, OutputTypes, Refusal};
use run_folder::units::Quantity;

use crate::arguments::{choice, grouping, invalid, parse, time_ns};
use crate::errors::{Failure, message_text, named, warning_texts};
use crate::selection::Selection;
use crate::tables::Answer;
use crate::work::apart;

/// A picture with its tables.
#[pyclass(frozen, module = "laggard._core")]
pub(crate) struct Picture {
    /// The SVG text.
    #[pyo3(get)]
    svg: String,
    /// Its context, notes and warnings.
    #[pyo3(get)]
    caption: String,
    /// The run, for kinds that draw one picture per run.
    #[pyo3(get)]
    run: Option<String>,
    tables: Vec<(&'static str, Py<Answer>)>,
    scene: Option<Scene>,
}

#[pymethods]
impl Picture {
    /// What it shows, as JSON; `None` if its kind has no such description.
    #[getter]
    fn scene(&self) -> Option<String> {
        self.scene.as_ref().map(Scene::to_json)
    }

    /// The plotted tables by name; the first is the main one.
    #[getter]
    fn tables(&self, py: Python<'_>) -> Vec<(&'static str, Py<Answer>)> {
        self.tables.iter().map(|(name, table)| (*name, table.clone_ref(py))).collect()
    }
}

/// A picture before its conversion to Python objects.
type Drawn = (analyze_render::plots::Picture, Option<String>, Vec<(&'static str, Answer)>);

/// Further arguments of `plot`, as a dictionary.
#[derive(Default, FromPyObject)]
#[pyo3(from_item_all)]
pub(crate) struct PlotArgs {
    app: bool,
    from_s: Option<String>,
    to_s: Option<String>,
    title: Option<String>,
    width: Option<String>,
    metric: Option<Vec<String>>,
    y_min: Option<String>,
    y_max: Option<String>,
    limit: Vec<String>,
    xscale: Option<String>,
    yscale: Option<String>,
    xlabel: Option<Vec<String>>,
    ylabel: Option<Vec<String>>,
    rename: Vec<(String, String)>,
    no_notes: bool,
}

fn y_limit(py: Python<'_>, argument: &str, text: Option<String>) -> PyResult<Option<Quantity>> {
    text.map(|text| commands::parse_y_limit(&text).map_err(|problem| invalid(py, argument, &text, &problem)))
        .transpose()
}

#[pyfunction]
#[pyo3(signature = (runs, kind, scale, by, condition, args=None))]
pub(crate) fn draw(
    py: Python<'_>,
    runs: &Selection,
    kind: Option<&str>,
    scale: Option<&str>,
    by: Vec<String>,
    condition: Option<&str>,
    args: Option<PlotArgs>,
) -> PyResult<(Vec<Picture>, Vec<String>, Vec<String>)> {
    let args = args.unwrap_or_default();
    let options = commands::PlotOptions {
        kind: kind.map(|kind| choice(py, "kind", kind)).transpose()?,
        scale: scale.map(|scale| choice(py, "scale", scale)).transpose()?,
        grouping: grouping(py, &by, condition)?,
        app: args.app,
        from_ns: time_ns(py, "from_s", args.from_s)?,
        to_ns: time_ns(py, "to_s", args.to_s)?,
        title: args.title,
        metrics: args.metric.unwrap_or_default(),
        y_min: y_limit(py, "y_min", args.y_min)?,
        y_max: y_limit(py, "y_max", args.y_max)?,
        limits: args.limit.iter().map(|limit| parse(py, "limit", limit)).collect::<PyResult<_>>()?,
        xscale: args.xscale.map(|scale| choice(py, "xscale", &scale)).transpose()?,
        yscale: args.yscale.map(|scale| choice(py, "yscale", &scale)).transpose()?,
        xlabels: args.xlabel.unwrap_or_default(),
        ylabels: args.ylabel.unwrap_or_default(),
        renames: args.rename.into_iter().map(|(old, new)| Rename { old, new }).collect(),
        no_notes: args.no_notes,
        is_data_only: false,
        width: args.width.map(|width| parse(py, "width", &width)).transpose()?,
    };
    let asked = runs.asked.clone();
    let (drawn, notes, warnings) = apart(py, move || {
        let mut messages = Messages::default();
        let drawn = commands::draw(&asked, &options, &mut messages).map_err(|error| Failure::of(error, &messages))?;
        let notes: Vec<String> = messages.notes.iter().chain(&messages.warnings).map(message_text).collect();
        let run_columns = RunColumns::load(&asked)?;
        let mut pictures: Vec<Drawn> = Vec::with_capacity(drawn.len());
        for drawn in drawn {
            let tables = drawn.tables.iter().map(|data| Ok((data.name, Answer::from_data(data, &run_columns)?)));
            let tables = tables.collect::<analyze_read::Result<Vec<_>>>()?;
            pictures.push((drawn.picture, drawn.run, tables));
        }
        Ok::<_, Failure>((pictures, notes, warning_texts(&messages)))
    })?;
    let pictures = drawn.into_iter().map(|(picture, run, tables)| {
        let tables = tables.into_iter().map(|(name, table)| Ok((name, Py::new(py, table)?)));
        Ok(Picture {
            svg: picture.svg,
            caption: picture.caption,
            scene: picture.scene,
            run,
            tables: tables.collect::<PyResult<Vec<_>>>()?,
        })
    });
    Ok((pictures.collect::<PyResult<Vec<_>>>()?, notes, warnings))
}

/// Returns the report as HTML, with notes about it.
#[pyfunction]
#[pyo3(signature = (runs, title=None, note=None))]
pub(crate) fn report(
    py: Python<'_>,
    runs: &Selection,
    title: Option<String>,
    note: Option<String>,
) -> PyResult<(String, Vec<String>, Vec<String>)> {
    let asked = runs.asked.clone();
    apart(py, move || {
        let mut messages = Messages::default();
        let page = commands::page(&asked, title.as_deref(), note.as_deref(), &mut messages)
            .map_err(|error| Failure::of(error, &messages))?;
        let notes = messages.notes.iter().map(message_text).collect();
        Ok::<_, Failure>((page, notes, warning_texts(&messages)))
    })
}

/// Saves a plot in the format that the path's suffix names, and returns any warnings.
#[pyfunction]
pub(crate) fn write_image(py: Python<'_>, path: PathBuf, svg: String) -> PyResult<Vec<String>> {
    let file = open_output(py, &path, FileType::IMAGES)?;
    let (file, content, warnings) = apart(py, move || {
        let mut messages = Messages::default();
        let content = image::encode(&svg, &file, &mut messages)?;
        Ok::<_, Failure>((file, content, warning_texts(&messages)))
    })?;
    py.detach(|| file.write(&content))?;
    Ok(warnings)
}

/// Raises the error that [`write_file`] would raise, so that no report is made in vain.
#[pyfunction]
pub(crate) fn check_file(py: Python<'_>, path: PathBuf) -> PyResult<()> {
    open_output(py, &path, &[FileType::Html]).map(drop)
}

/// Saves a report in the same way as `analyze`.
#[pyfunction]
pub(crate) fn write_file(py: Python<'_>, path: PathBuf, text: &str) -> PyResult<()> {
    let file = open_output(py, &path, &[FileType::Html])?;
    Ok(py.detach(|| file.write(text.as_bytes()))?)
}

fn open_output(py: Python<'_>, path: &Path, types: &[FileType]) -> PyResult<OutputFile> {
    // The inputs are recordings and bundles, which no picture or page may replace anyway.
    OutputFile::open(path, &OutputTypes::by_name(types), &[]).map_err(|error| match error {
        OpenError::Refused(refusal @ Refusal::Name { .. }) => {
            named(py, "ArgumentError", format!("{} {refusal}\nhint: {}", path.display(), refusal.hint()))
        }
        OpenError::Refused(refusal) => {
            named(py, "OutputError", format!("writing {} {refusal}\nhint: {}", path.display(), refusal.hint()))
        }
        OpenError::Io(error) => error.into(),
    })
}
