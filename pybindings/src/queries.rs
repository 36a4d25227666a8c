//! Makes tables: each function builds the options of a command of `analyze`, which validates them.

use std::path::PathBuf;

use analyze::Messages;
use analyze::commands::{self, Query, RecoveryOptions};
use pyo3::prelude::*;

use crate::arguments::{choice, grouping, parse};
use crate::errors::Failure;
use crate::selection::Selection;
use crate::tables::Answer;
use crate::work::apart;

fn compute(
    py: Python<'_>,
    work: impl FnOnce(&mut Messages) -> analyze::Result<commands::Answer> + Send + 'static,
) -> PyResult<Answer> {
    apart(py, move || {
        let mut messages = Messages::default();
        match work(&mut messages) {
            Ok(answer) => Ok(Answer::of(answer, messages)),
            Err(error) => Err(Failure::of(error, &messages)),
        }
    })
}

fn answer(py: Python<'_>, runs: &Selection, options: impl Query + Send + 'static) -> PyResult<Answer> {
    let selection = runs.asked.clone();
    compute(py, move |messages| options.answer(&selection, messages))
}

#[pyfunction]
pub(crate) fn list_runs(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
    answer(py, runs, commands::List::default())
}

#[pyfunction]
pub(crate) fn summary(py: Python<'_>, runs: &Selection, by: Vec<String>, condition: Option<&str>) -> PyResult<Answer> {
    answer(py, runs, commands::Summary { grouping: grouping(py, &by, condition)?, wide: false })
}

#[pyfunction]
pub(crate) fn throughput(
    py: Python<'_>,
    runs: &Selection,
    by: Vec<String>,
    condition: Option<&str>,
) -> PyResult<Answer> {
    answer(py, runs, commands::Throughput { grouping: grouping(py, &by, condition)? })
}

#[pyfunction]
pub(crate) fn cdf(py: Python<'_>, runs: &Selection, by: Vec<String>, condition: Option<&str>) -> PyResult<Answer> {
    answer(py, runs, commands::Cdf { grouping: grouping(py, &by, condition)? })
}

#[pyfunction]
pub(crate) fn delta(py: Python<'_>, runs: &Selection, by: Vec<String>, condition: Option<&str>) -> PyResult<Answer> {
    answer(py, runs, commands::Delta { grouping: grouping(py, &by, condition)?, wide: false })
}

#[pyfunction]
pub(crate) fn placement(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
    answer(py, runs, commands::Placements::default())
}

#[pyfunction]
pub(crate) fn check(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
    answer(py, runs, commands::Check::default())
}

#[pyfunction]
pub(crate) fn detection(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
    answer(py, runs, commands::Detection::default())
}

#[pyfunction]
pub(crate) fn app_summary(py: Python<'_>, runs: &Selection, by: &str) -> PyResult<Answer> {
    answer(py, runs, commands::App { by: choice(py, "by", by)? })
}

#[pyfunction]
pub(crate) fn causes(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
    answer(py, runs, commands::Causes::default())
}

#[pyfunction]
pub(crate) fn query(py: Python<'_>, runs: &Selection, sql: String) -> PyResult<Answer> {
    answer(py, runs, commands::Sql { sql })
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
    let mut options = commands::Compare { margin, findings, ..Default::default() };
    if !metric.is_empty() {
        options.metrics = metric;
    }
    let [a, b] = [a, b].map(|(name, runs)| (name, runs.asked.clone()));
    compute(py, move |messages| options.answer(a, b, messages))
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
    let mut options = commands::Severity { crossings, begins, certain, ..Default::default() };
    if !metric.is_empty() {
        options.metrics = metric;
    }
    answer(py, runs, options)
}

#[pyfunction]
pub(crate) fn samples(py: Python<'_>, runs: &Selection, metric: Vec<String>) -> PyResult<Answer> {
    answer(py, runs, commands::Samples { metrics: metric })
}

#[pyfunction]
pub(crate) fn recovery(py: Python<'_>, runs: &Selection, by: &str, hold_s: f64, share: f64) -> PyResult<Answer> {
    let rule = RecoveryOptions { hold_s, share };
    answer(py, runs, commands::Recovery { by: choice(py, "by", by)?, rule, wide: false })
}

#[pyfunction]
pub(crate) fn verdict(py: Python<'_>, runs: &Selection, by: &str, hold_s: f64, share: f64) -> PyResult<Answer> {
    let rule = RecoveryOptions { hold_s, share };
    answer(py, runs, commands::Verdict { by: choice(py, "by", by)?, rule, findings: false })
}

#[pyfunction]
pub(crate) fn findings(py: Python<'_>, runs: &Selection, by: &str) -> PyResult<Answer> {
    answer(py, runs, commands::Verdict { by: choice(py, "by", by)?, findings: true, ..Default::default() })
}

#[pyfunction]
pub(crate) fn etcd(py: Python<'_>, runs: &Selection, findings: bool) -> PyResult<Answer> {
    answer(py, runs, commands::Etcd { findings, ..Default::default() })
}

#[pyfunction]
pub(crate) fn gate(py: Python<'_>, runs: &Selection, rules: Vec<String>, file: Option<PathBuf>) -> PyResult<Answer> {
    let rules = rules.iter().map(|rule| parse(py, "rule", rule)).collect::<PyResult<_>>()?;
    answer(py, runs, commands::Gate { file, rules })
}

#[pyfunction]
pub(crate) fn columns(py: Python<'_>, table: Option<String>) -> PyResult<Answer> {
    compute(py, move |_| commands::describe_columns(table.as_deref()))
}
