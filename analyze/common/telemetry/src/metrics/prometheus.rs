//! The responses of Prometheus' HTTP API.

use std::collections::BTreeMap;

use serde::Deserialize;

/// The labels of a series, with its name as `__name__`.
pub type Labels = BTreeMap<String, String>;

/// A response with data of the type `T`.
#[derive(Debug, Deserialize)]
pub struct Response<T> {
    /// The result, unless there is an error.
    pub data: Option<T>,
    /// The server's error message.
    pub error: Option<String>,
    /// Reasons why the result may be incomplete.
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// The data of a query.
#[derive(Debug, Deserialize)]
pub struct QueryResult {
    /// The matching series.
    pub result: Vec<Series>,
}

/// A series with its samples: seconds of the Unix epoch, and the value as text.
#[derive(Debug, Deserialize)]
pub struct Series {
    /// Its labels.
    pub metric: Labels,
    /// The samples of a range.
    #[serde(default)]
    pub values: Vec<(f64, String)>,
    /// The sample of an instant.
    pub value: Option<(f64, String)>,
}
