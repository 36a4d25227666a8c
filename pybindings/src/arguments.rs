//! Parses string arguments into the typed values of `analyze`.

use std::str::FromStr;

use analyze::commands::{self, TimeWindow, ValueEnum};
use analyze_measure::grouped::Grouping;
use pyo3::prelude::*;

use crate::errors;

pub(crate) fn invalid(py: Python<'_>, argument: &str, text: &str, problem: &str) -> PyErr {
    errors::named(py, "ArgumentError", format!("{argument}=\"{text}\": {problem}"))
}

/// Parses the value of an argument with the command line's parser.
pub(crate) fn parse<T: FromStr<Err = String>>(py: Python<'_>, argument: &str, text: &str) -> PyResult<T> {
    text.parse().map_err(|problem: String| invalid(py, argument, text, &problem))
}

/// Returns the variant that has this name on the command line.
pub(crate) fn choice<T: ValueEnum>(py: Python<'_>, argument: &str, name: &str) -> PyResult<T> {
    T::from_str(name, false).map_err(|_| {
        let known = T::value_variants().iter().filter_map(T::to_possible_value);
        let known: Vec<String> = known.map(|value| format!("{:?}", value.get_name())).collect();
        invalid(py, argument, name, &format!("expected one of {}", known.join(", ")))
    })
}

/// Parses the arguments `by` and `where`.
pub(crate) fn grouping(py: Python<'_>, by: &[String], condition: Option<&str>) -> PyResult<Grouping> {
    Ok(Grouping {
        by: by.iter().map(|key| parse(py, "by", key)).collect::<PyResult<_>>()?,
        condition: condition.map(|sql| parse(py, "where", sql)).transpose()?,
        ..Grouping::default()
    })
}

/// Parses a time on the axis of a run.
pub(crate) fn time_ns(py: Python<'_>, argument: &str, text: Option<String>) -> PyResult<Option<i64>> {
    text.map(|text| commands::parse_time_ns(&text).map_err(|problem| invalid(py, argument, &text, &problem)))
        .transpose()
}

/// The arguments `from_s` and `to_s`.
#[derive(FromPyObject)]
pub(crate) struct Window(Option<String>, Option<String>);

impl Window {
    pub(crate) fn parse(self, py: Python<'_>) -> PyResult<TimeWindow> {
        Ok(TimeWindow { from_ns: time_ns(py, "from_s", self.0)?, to_ns: time_ns(py, "to_s", self.1)? })
    }
}
