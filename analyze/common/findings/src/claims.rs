//! The third stage: chooses what to say about findings.
//!
//! A *measurement* says what the rows hold. A *claim* interprets them, and is made only if its condition is known to hold.
//! Each condition is checked in one place:
//!
//! | claim | condition |
//! |---|---|
//! | no harm was found | [`is_all_clear`] |
//! | unchanged, also with several faults | `compare::rules` and `compare::stretches` |
//! | an action ended the harm | [`action::ActionEffect::find`] |
//! | kept the rate; lost throughput | `observe::rate` |
//! | fell behind | `observe::flow` |
//! | all clients were waiting; there was a leader again | `observe::outage` |
//! | etcd applied writes that timed out | `observe::revisions` |
//! | the fault did this | [`reference::FailingReference::find`] |
//! | other programs may be the cause | [`interference`] |
//! | better or unchanged, despite a disturbed reference or a gap in a log | [`bad_evidence`] |
//! | busy CPUs explain a gain; there is no baseline | [`caveats`] |
//! | the setup limited a run | [`SetupLimit::find`] |
//! | harm begins at a level | [`onset::Extent`] |
//! | the largest harm | [`largest_harm`] |
//! | variants differ | [`side_by_side`] |
//! | worst | `compare::Harm` |

pub(crate) mod action;
mod all_clear;
pub(crate) mod bad_evidence;
pub(crate) mod caveats;
mod evidence;
pub(crate) mod groups;
pub(crate) mod headline;
pub(crate) mod interference;
pub(crate) mod largest;
mod limits;
pub(crate) mod measurement;
pub(crate) mod onset;
pub(crate) mod reference;
pub(crate) mod relevance;
pub(crate) mod shortfall;
pub(crate) mod side_by_side;
pub(crate) mod survival;

pub use all_clear::is_all_clear;
pub use evidence::{Basis, Evidence, RunContext};
pub use largest::largest_harm;
pub use limits::SetupLimit;
pub use shortfall::LateResponses;
