//! Makes tables: each function builds the options of a command of `analyze`, which validates them.

use std::path::PathBuf;

use analyze::commands::{self, Query, RecoveryOptions};
use analyze_read::{Messages, load};
use pyo3::prelude::*;

use crate::arguments::{Window, choice, grouping, parse};
use crate::errors::Failure;
use crate::selection::Selection;
use crate::tables::Answer;
use crate::work::apart;

/// Adds the functions of this file to the Python module.
pub(crate) fn add_to(module: &Bound<'_, PyModule>) -> PyResult<()> {
    macro_rules! add {
        ($($function:ident),*) => { $(module.add_function(wrap_pyfunction!($function, module)?)?;)* };
    }
    add!(
        app_summary,
        causes,
        cdf,
        check,
        columns,
        compare,
        delta,
        detection,
        etcd,
        events,
        findings,
        gate,
        latency,
        list_runs,
        operations,
        overview,
        placement,
        query,
        recovery,
        samples,
        severity,
        summary,
        throughput,
        verdict
    );
    Ok(())
}

fn compute(
    py: Python<'_>,
    work: impl FnOnce(&mut Messages) -> analyze_read::Result<commands::Answer> + Send + 'static,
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
    compute(py, move |messages| options.export(&selection, messages))
}

fn bin_width(py: Python<'_>, text: &str) -> PyResult<commands::BinWidth> {
    let text = text.to_owned();
    apart(py, move || commands::BinWidth::parse(&text).map_err(|error| Failure::of(error, &Messages::default())))
}

#[pyfunction]
fn list_runs(py: Python<'_>, runs: &Selection, wide: bool) -> PyResult<Answer> {
    answer(py, runs, commands::List { wide, marks_unusual: true })
}

#[pyfunction]
fn summary(
    py: Python<'_>,
    runs: &Selection,
    by: Vec<String>,
    condition: Option<&str>,
    window: Window,
    percentiles: Vec<f64>,
    wide: bool,
) -> PyResult<Answer> {
    let grouping = grouping(py, &by, condition)?;
    answer(py, runs, commands::Summary { grouping, window: window.parse(py)?, wide, percentiles })
}

#[pyfunction]
fn throughput(
    py: Python<'_>,
    runs: &Selection,
    by: Vec<String>,
    condition: Option<&str>,
    window: Window,
    bin: &str,
) -> PyResult<Answer> {
    let grouping = grouping(py, &by, condition)?;
    answer(py, runs, commands::Throughput { grouping, window: window.parse(py)?, bins: bin_width(py, bin)? })
}

#[pyfunction]
fn latency(
    py: Python<'_>,
    runs: &Selection,
    by: Vec<String>,
    condition: Option<&str>,
    window: Window,
    bin: &str,
) -> PyResult<Answer> {
    let grouping = grouping(py, &by, condition)?;
    answer(py, runs, commands::Latency { grouping, window: window.parse(py)?, bins: bin_width(py, bin)? })
}

#[pyfunction]
fn events(py: Python<'_>, runs: &Selection, window: Window) -> PyResult<Answer> {
    answer(py, runs, commands::Events { window: window.parse(py)? })
}

#[pyfunction]
fn operations(py: Python<'_>, runs: &Selection, columns: Vec<String>) -> PyResult<Answer> {
    let selection = runs.asked.clone();
    compute(py, move |messages| commands::operations(&selection, &columns, messages))
}

#[pyfunction]
fn cdf(
    py: Python<'_>,
    runs: &Selection,
    by: Vec<String>,
    condition: Option<&str>,
    window: Window,
    wide: bool,
) -> PyResult<Answer> {
    answer(py, runs, commands::Cdf { grouping: grouping(py, &by, condition)?, window: window.parse(py)?, wide })
}

#[pyfunction]
fn delta(
    py: Python<'_>,
    runs: &Selection,
    by: Vec<String>,
    condition: Option<&str>,
    window: Window,
    wide: bool,
) -> PyResult<Answer> {
    answer(py, runs, commands::Delta { grouping: grouping(py, &by, condition)?, window: window.parse(py)?, wide })
}

#[pyfunction]
fn placement(py: Python<'_>, runs: &Selection, wide: bool) -> PyResult<Answer> {
    answer(py, runs, commands::Placements { wide })
}

#[pyfunction]
fn check(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
    answer(py, runs, commands::Check::default())
}

#[pyfunction]
fn detection(py: Python<'_>, runs: &Selection, wide: bool) -> PyResult<Answer> {
    answer(py, runs, commands::Detection { wide })
}

#[pyfunction]
fn app_summary(py: Python<'_>, runs: &Selection, by: &str, wide: bool) -> PyResult<Answer> {
    answer(py, runs, commands::App { by: choice(py, "by", by)?, wide })
}

#[pyfunction]
fn causes(py: Python<'_>, runs: &Selection) -> PyResult<Answer> {
    answer(py, runs, commands::Causes::default())
}

#[pyfunction]
fn query(py: Python<'_>, runs: &Selection, sql: String) -> PyResult<Answer> {
    answer(py, runs, commands::Sql { sql })
}

#[pyfunction]
fn compare(
    py: Python<'_>,
    a: (String, String, PyRef<'_, Selection>),
    b: (String, String, PyRef<'_, Selection>),
    metric: Vec<String>,
    margin: f64,
    findings: bool,
    wide: bool,
) -> PyResult<Answer> {
    let mut options = commands::Compare { margin, findings, wide, ..Default::default() };
    if !metric.is_empty() {
        options.metrics = metric;
    }
    let [a, b] =
        [a, b].map(|(kind, name, runs)| commands::NamedSelection { kind, name, selection: runs.asked.clone() });
    compute(py, move |messages| options.answer(a, b, messages))
}

#[pyfunction]
fn severity(
    py: Python<'_>,
    runs: &Selection,
    metric: Vec<String>,
    crossings: bool,
    begins: f64,
    certain: f64,
    wide: bool,
) -> PyResult<Answer> {
    let mut options = commands::Severity { crossings, begins, certain, wide, ..Default::default() };
    if !metric.is_empty() {
        options.metrics = metric;
    }
    answer(py, runs, options)
}

#[pyfunction]
fn samples(py: Python<'_>, runs: &Selection, metric: Vec<String>, window: Window) -> PyResult<Answer> {
    answer(py, runs, commands::Samples { metrics: metric, window: window.parse(py)? })
}

#[pyfunction]
fn recovery(py: Python<'_>, runs: &Selection, by: &str, hold_s: f64, share: f64, wide: bool) -> PyResult<Answer> {
    let rule = RecoveryOptions { hold_s, share };
    answer(py, runs, commands::Recovery { by: choice(py, "by", by)?, rule, wide })
}

#[pyfunction]
fn verdict(py: Python<'_>, runs: &Selection, by: &str, hold_s: f64, share: f64, wide: bool) -> PyResult<Answer> {
    let rule = RecoveryOptions { hold_s, share };
    answer(py, runs, commands::Verdict { by: choice(py, "by", by)?, rule, wide, ..Default::default() })
}

#[pyfunction]
fn overview(py: Python<'_>, runs: &Selection, wide: bool) -> PyResult<Answer> {
    answer(py, runs, commands::Verdict { overview: true, wide, ..Default::default() })
}

#[pyfunction]
fn findings(py: Python<'_>, runs: &Selection, by: &str, hold_s: f64, share: f64) -> PyResult<Answer> {
    let rule = RecoveryOptions { hold_s, share };
    answer(py, runs, commands::Verdict { by: choice(py, "by", by)?, rule, findings: true, ..Default::default() })
}

#[pyfunction]
fn etcd(py: Python<'_>, runs: &Selection, findings: bool, hold_s: f64, share: f64) -> PyResult<Answer> {
    answer(py, runs, commands::Etcd { findings, rule: RecoveryOptions { hold_s, share } })
}

#[pyfunction]
fn gate(py: Python<'_>, runs: &Selection, rules: Vec<String>, file: Option<PathBuf>) -> PyResult<Answer> {
    let rules = rules.iter().map(|rule| parse(py, "rule", rule)).collect::<PyResult<_>>()?;
    let mut selection = runs.asked.clone();
    compute(py, move |messages| {
        // `laggard.open` has left damaged runs out of the names, and the gate must not pass for that.
        selection.damaged = load::find(&selection)?.find_damaged();
        commands::Gate { file, rules }.export(&selection, messages)
    })
}

#[pyfunction]
fn columns(py: Python<'_>, table: Option<String>) -> PyResult<Answer> {
    compute(py, move |_| commands::describe_columns(table.as_deref()))
}
