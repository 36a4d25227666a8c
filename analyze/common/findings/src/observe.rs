//! The first stage: reduces the rows of one run to [`Observations`], which hold one value of each [`Quantity`].
//!
//! [`summary`] and [`bootstrap`] give the numbers and intervals of each phase, and [`app`] does the same for the rows of an
//! application. [`Estimate`] defines percentiles, and [`flow`] throughput.

mod absence;
pub mod app;
pub mod bootstrap;
pub mod cluster;
pub mod distortion;
mod estimate;
pub(crate) mod failures;
pub mod flow;
pub(crate) mod flow_control;
pub(crate) mod groups;
mod held_back;
pub mod log_gaps;
pub mod members;
mod no_ops;
mod observations;
pub mod outage;
mod period;
pub(crate) mod pinned;
pub(crate) mod quantity;
mod rate;
pub mod recovery;
mod requests;
pub mod resources;
mod revisions;
pub(crate) mod stretches;
pub mod summary;
pub(crate) mod watches;

pub use estimate::{Estimate, ResponseTimes};
pub use held_back::HeldBack;
pub(crate) use no_ops::NoOpCount;
pub use no_ops::{NoOpCounter, NoOps};
pub use observations::{Observation, Observations, StaleReads, why_unmeasured, why_unsampled};
pub use period::{Period, Periods};
pub use quantity::{MARGIN, OUTAGE_MS_MIN, Quantity, Unit};
pub use rate::Rate;
pub use requests::PhaseLevels;
