//! Turns recorded runs into conclusions, for both the recorder and the analyzer.
//!
//! [`design`] decides which runs belong together. Then, in the order of the data flow:
//!
//! 1. [`summary`] and [`bootstrap`] reduce a run's operations to numbers and intervals for each phase, and [`app`]
//!    does the same for the rows of its application. [`Estimate`] defines percentiles, and [`flow`] throughput.
//! 2. [`Observations`] hold one value of each [`Quantity`] for a run.
//! 3. [`assess`] (a fault against its reference) and [`compare`] (one variant against another) turn the observations of
//!    repeats into [`Finding`]s, most harmful first. [`Contrast`] is the effect over repeats.
//!    A [`Split`] says which [`groups`] of requests were hurt.
//! 4. `relevance` and `headline` choose what to say, and [`text`] words it. No other code writes sentences about findings.
//!
//! [`recording`] does all of this for run folders, and [`overview`] has the tables that summarise a sweep.

pub mod absence;
pub mod app;
mod assessment;
pub mod bootstrap;
mod contrast;
pub mod design;
mod estimate;
pub mod failures;
mod finding;
pub mod flow;
pub mod groups;
mod headline;
mod held_back;
mod no_ops;
mod observations;
pub mod outage;
pub mod overview;
mod period;
mod quantity;
pub mod recording;
pub mod recovery;
mod relevance;
mod requests;
pub mod resources;
mod split;
mod standing_failures;
pub mod summary;
pub mod text;
pub mod variants;
pub mod watches;

pub use assessment::{MARGIN, NOISE_FLOOR_MIN, Reference, assess, compare, mark_incomplete};
pub use contrast::{Against, Contrast, REPEATS_MAX, Scale};
pub use estimate::{Estimate, ResponseTimes};
pub use finding::{Answer, Certainty, Doubt, Finding, Level};
pub use held_back::HeldBack;
pub use no_ops::NoOps;
pub use observations::{Observation, Observations, StaleReads};
pub use period::{Period, Periods};
pub use quantity::{Quantity, Unit};
pub use requests::PhaseLevels;
pub use split::{Split, add_group_findings};
