//! Rows of `app.parquet`: what the application of a run did. Runs without an application have no such file.

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, IntoStaticStr};

use crate::table_row::{TableRow, Text, table_row};

table_row! {
    /// A request to the application, or something that happened to it. Times are nanoseconds after the run's time 0.
    #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
    pub struct AppRow {
        /// What the row describes.
        pub kind: AppKind,
        /// Name of the probe, operation or event; for other kinds, of the program.
        pub name: String,
        /// The program that reported it; absent for probes.
        pub program: Option<String>,
        /// Number of the program's or probe's copy, from 0.
        pub copy: i32,
        /// When the probe was due, the operation began, or the event was seen.
        pub intended_ns: i64,
        /// When the probe or operation ended; for other kinds, equal to `intended_ns`.
        pub end_ns: i64,
        /// Result of the probe or operation.
        pub outcome: Option<AppOutcome>,
        /// Why a probe or operation failed, how a program exited, or which members an alert names.
        pub detail: Option<String>,
    }
}

/// An alert rule that a program of the application watches. When it fires, there is an event with its name.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AlertRule {
    /// The alert's name.
    pub name: String,
    /// How long a fault must last to be sure to reach the alert, in seconds.
    pub needs_s: f64,
    /// Why it is unable to fire.
    pub obstacle: Option<String>,
}

/// The kind of an [`AppRow`].
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display, EnumString, IntoStaticStr,
)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum AppKind {
    /// A request of the recorder to the application.
    Probe,
    /// An operation that a program reported.
    Operation,
    /// A log line matched the pattern of an event, or an alert started firing.
    Event,
    /// A copy exited.
    Exit,
    /// A copy was started again.
    Restart,
    /// A copy became active. Copies that already are get this row when the warm-up begins.
    Active,
    /// A copy stopped being active, or exited while it was.
    Inactive,
}

/// The result of a probe, or of an application's operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, Display, EnumString, IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum AppOutcome {
    /// It succeeded.
    Ok,
    /// It ended with an error.
    Failed,
    /// It had no response by its deadline.
    TimedOut,
    /// It was not sent, because too many were outstanding.
    Unsent,
    /// The run was stopped before its response.
    Interrupted,
}

macro_rules! stored_as_text {
    ($($name:ty),*) => {$(
        impl Text for $name {
            fn text(&self) -> &str {
                <&'static str>::from(*self)
            }
            fn from_text(text: &str) -> Option<Self> {
                text.parse().ok()
            }
        }
    )*};
}
stored_as_text!(AppKind, AppOutcome);

/// Arrow schema of `app.parquet`; the columns are the fields of [`AppRow`] in their order.
pub fn schema() -> arrow_schema::SchemaRef {
    AppRow::schema()
}
