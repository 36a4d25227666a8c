//! Makes plots and reports.

use analyze::Messages;
use analyze::commands::{self, ValueEnum};
use pyo3::prelude::*;

use crate::errors::{self, Failure, in_python};
use crate::selection::Selection;
use crate::tables::Answer;
use crate::work::apart;

/// A picture with its tables.
#[pyclass(frozen, module = "laggard._core")]
pub(crate) struct Picture {
    /// The SVG text.
    #[pyo3(get)]
    svg: String,
    /// The run, for kinds that draw one picture per run.
    #[pyo3(get)]
    run: Option<String>,
    tables: Vec<(&'static str, Py<Answer>)>,
}

#[pymethods]
impl Picture {
    /// The plotted tables by name; the first is the main one.
    #[getter]
    fn tables(&self, py: Python<'_>) -> Vec<(&'static str, Py<Answer>)> {
        self.tables.iter().map(|(name, table)| (*name, table.clone_ref(py))).collect()
    }
}

/// Returns the value that has this name on the command line.
fn named<T: ValueEnum>(py: Python<'_>, argument: &str, name: &str) -> PyResult<T> {
    T::from_str(name, false).map_err(|_| {
        let known = T::value_variants().iter().filter_map(T::to_possible_value);
        let known: Vec<String> = known.map(|value| format!("{:?}", value.get_name())).collect();
        errors::named(py, "ArgumentError", format!("{argument}={name:?}: takes one of {}", known.join(", ")))
    })
}

/// A picture before its conversion to Python objects.
type Drawn = (String, Option<String>, Vec<(&'static str, Answer)>);

#[pyfunction]
pub(crate) fn draw(
    py: Python<'_>,
    runs: &Selection,
    kind: &str,
    scale: Option<&str>,
) -> PyResult<(Vec<Picture>, Vec<String>, Vec<String>)> {
    let kind = named(py, "kind", kind)?;
    let scale = scale.map(|scale| named(py, "scale", scale)).transpose()?;
    let asked = runs.asked.clone();
    let (drawn, notes, unreadable) = apart(py, move || {
        let mut messages = Messages::default();
        let drawn = commands::draw(&asked, kind, scale, &Default::default(), &mut messages)
            .map_err(|error| Failure::of(error, &messages))?;
        let mut notes: Vec<String> = messages.notes.iter().map(|note| in_python(note)).collect();
        let mut pictures: Vec<Drawn> = Vec::with_capacity(drawn.len());
        for picture in drawn {
            let tables = picture.tables.iter().map(|data| Ok((data.name, Answer::of_data(data)?)));
            let tables = tables.collect::<analyze::Result<Vec<_>>>()?;
            notes.extend(picture.notes.iter().map(|note| in_python(note)));
            pictures.push((picture.svg, picture.run, tables));
        }
        Ok::<_, Failure>((pictures, notes, messages.errors.iter().map(ToString::to_string).collect()))
    })?;
    let pictures = drawn.into_iter().map(|(svg, run, tables)| {
        let tables = tables.into_iter().map(|(name, table)| Ok((name, Py::new(py, table)?)));
        Ok(Picture { svg, run, tables: tables.collect::<PyResult<Vec<_>>>()? })
    });
    Ok((pictures.collect::<PyResult<Vec<_>>>()?, notes, unreadable))
}

/// Returns the report as HTML, with notes about it.
#[pyfunction]
pub(crate) fn report(py: Python<'_>, runs: &Selection) -> PyResult<(String, Vec<String>, Vec<String>)> {
    let asked = runs.asked.clone();
    apart(py, move || {
        let mut messages = Messages::default();
        let page = commands::page(&asked, &mut messages).map_err(|error| Failure::of(error, &messages))?;
        let notes = messages.notes.iter().map(|note| in_python(note)).collect();
        Ok::<_, Failure>((page, notes, messages.errors.iter().map(ToString::to_string).collect()))
    })
}
