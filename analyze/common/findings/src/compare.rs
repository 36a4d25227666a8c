//! The second stage: turns the observations of repeats into [`Finding`]s.
//!
//! [`design`] decides which runs belong together. [`assess`] compares a fault with its reference, and [`compare`] one variant
//! with another; [`agreement`] compares two such effects. An [`Assessment`] adds who was hurt and when, and [`Harm`] orders experiments.

pub mod agreement;
mod assessment;
pub(crate) mod column;
mod contrast;
pub mod design;
mod finding;
mod harm;
mod interval;
mod level;
mod limits;
pub mod over_time;
pub mod overview;
mod pinned;
mod references;
mod rules;
pub mod sampled;
pub(crate) mod series;
pub(crate) mod split;
mod standing_failures;
mod stretches;
pub mod variants;
mod watches;

pub use assessment::Assessment;
pub use contrast::{Against, Contrast, IntervalKind, REPEATS_MAX, Scale};
pub use finding::{Answer, Certainty, Doubt, Finding};
pub use harm::Harm;
pub use level::{Level, pool_values};
pub use references::{Reference, References};
pub use rules::{NOISE_FLOOR_MIN, assess, compare, mark_incomplete, measure};
pub use series::{AbsentRun, JudgedExperiment};
pub use split::Split;
pub(crate) use stretches::StretchFindings;
