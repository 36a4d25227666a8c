//! Makes tables: each function types a command of `analyze`, whose checks of arguments so hold here, too.

use std::ffi::OsString;
use std::path::PathBuf;

use analyze::{Messages, commands, load};
use pyo3::prelude::*;

use crate::errors::Failure;
use crate::selection::Selection;
use crate::tables::Answer;
use crate::work::apart;

/// Returns the table of a command, as in `["delta", "--by=run"]`, of these runs.
#[pyfunction]
pub(crate) fn table(py: Python<'_>, runs: &Selection, command: Vec<OsString>) -> PyResult<Answer> {
    answer(py, vec![runs.asked.clone()], command)
}

fn answer(py: Python<'_>, runs: Vec<load::Selection>, command: Vec<OsString>) -> PyResult<Answer> {
    apart(py, move || {
        let mut messages = Messages::default();
        match commands::table(&command, &runs, &mut messages) {
            Ok(answer) => Ok(Answer::of(answer, messages)),
            Err(error) => Err(Failure::of(error, &messages)),
        }
    })
}

/// Formats the words of a command.
macro_rules! words {
    ($($word:literal),*) => { vec![$(OsString::from(format!($word))),*] };
}

fn metrics(metric: Vec<String>) -> impl Iterator<Item = OsString> {
    metric.into_iter().map(|name| format!("--metric={name}").into())
}

/// Makes a function for each command without options.
macro_rules! without_options {
    ($($function:ident: $command:literal),*) => { $(
        #[pyfunction]
        pub(crate) fn $function(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
            table(py, runs, words![$command])
        }
    )* };
}

// Released functions. A later table needs none here: `laggard` calls `table` with its command.

without_options!(
    list_runs: "list", summary: "summary", cdf: "cdf", placement: "placement", check: "check", detection: "detection",
    causes: "causes"
);

#[pyfunction]
pub(crate) fn throughput(py: Python<'_>, runs: &Selection, by: &str) -> PyResult<Answer> {
    table(py, runs, words!["throughput", "--by={by}"])
}

#[pyfunction]
pub(crate) fn delta(py: Python<'_>, runs: &Selection, by: &str) -> PyResult<Answer> {
    table(py, runs, words!["delta", "--by={by}"])
}

#[pyfunction]
pub(crate) fn compare(
    py: Python<'_>,
    a: (String, PyRef<'_, Selection>),
    b: (String, PyRef<'_, Selection>),
    metric: Vec<String>,
    margin: f64,
    findings: bool,
) -> PyResult<Answer> {
    let ((a, runs_a), (b, runs_b)) = (a, b);
    let mut command = words!["compare", "--margin={margin}", "--", "{a}", "{b}"];
    command.splice(1..1, metrics(metric).chain(findings.then(|| "--findings".into())));
    answer(py, vec![runs_a.asked.clone(), runs_b.asked.clone()], command)
}

#[pyfunction]
pub(crate) fn severity(
    py: Python<'_>,
    runs: &Selection,
    metric: Vec<String>,
    crossings: bool,
    begins: f64,
    certain: f64,
) -> PyResult<Answer> {
    let mut command = words!["severity", "--begins={begins}", "--certain={certain}"];
    command.extend(metrics(metric));
    command.extend(crossings.then(|| "--crossings".into()));
    table(py, runs, command)
}

#[pyfunction]
pub(crate) fn samples(py: Python<'_>, runs: &Selection, metric: Vec<String>) -> PyResult<Answer> {
    table(py, runs, words!["samples"].into_iter().chain(metrics(metric)).collect())
}

#[pyfunction]
pub(crate) fn recovery(py: Python<'_>, runs: &Selection, by: &str, hold_s: f64, share: f64) -> PyResult<Answer> {
    table(py, runs, words!["recovery", "--by={by}", "--hold={hold_s}", "--share={share}"])
}

#[pyfunction]
pub(crate) fn verdict(py: Python<'_>, runs: &Selection, by: &str, hold_s: f64, share: f64) -> PyResult<Answer> {
    table(py, runs, words!["verdict", "--by={by}", "--hold={hold_s}", "--share={share}"])
}

#[pyfunction]
pub(crate) fn gate(py: Python<'_>, runs: &Selection, rules: Vec<String>, file: Option<PathBuf>) -> PyResult<Answer> {
    let rules = rules.into_iter().map(|rule| format!("--rule={rule}").into());
    let mut command: Vec<OsString> = words!["gate"].into_iter().chain(rules).collect();
    command.extend(file.into_iter().flat_map(|file| ["--".into(), file.into_os_string()]));
    table(py, runs, command)
}

#[pyfunction]
pub(crate) fn columns(py: Python<'_>, table: Option<String>) -> PyResult<Answer> {
    answer(py, Vec::new(), words!["columns", "--"].into_iter().chain(table.map(OsString::from)).collect())
}
