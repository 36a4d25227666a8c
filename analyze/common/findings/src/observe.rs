//! The first stage: reduces the rows of one run to [`Observations`], which hold one value of each [`Quantity`].
//! `catalogue` declares what can be measured.
//!
//! [`summary`] and [`bootstrap`] give the numbers and intervals of each phase, and [`app`] does the same for the rows of an
//! application. [`Estimate`] defines percentiles, and [`flow`] throughput.

mod absence;
pub mod app;
pub mod bootstrap;
mod catalogue;
pub mod cluster;
pub mod distortion;
pub(crate) mod entry;
mod estimate;
pub(crate) mod failures;
pub mod flow;
pub(crate) mod flow_control;
pub(crate) mod groups;
mod held_back;
pub mod log_gaps;
pub mod members;
mod moment;
mod names;
mod no_ops;
mod observations;
pub mod outage;
pub(crate) mod pinned;
mod quantity;
mod rate;
pub mod recovery;
mod requests;
pub mod resources;
mod revisions;
pub(crate) mod stretches;
pub mod summary;
pub(crate) mod watches;

pub use catalogue::{MARGIN, Measure, OUTAGE_MS_MIN, Unit};
pub use estimate::{Estimate, ResponseTimes, is_among_slow};
pub use held_back::HeldBack;
pub use moment::{Moment, Moments};
pub(crate) use no_ops::NoOpCount;
pub use no_ops::{NoOpCounter, NoOps};
pub use observations::{Observation, Observations, StaleReads, why_unmeasured, why_unsampled};
pub use quantity::{Period, Quantity, Subject};
pub use rate::Rate;
pub use requests::PhaseLevels;
