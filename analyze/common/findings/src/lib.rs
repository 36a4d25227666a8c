//! Turns recorded runs into conclusions, for both the recorder and the analyzer.
//!
//! The data flow through these stages from the bottom to the top. Each uses only those below it.
//!
//! - `recording` takes run folders through all stages, for both programs.
//! - `text` words statements and findings. It decides nothing, and no other code writes sentences about findings.
//! - `claims` chooses what to say. An interpretation is made only if its condition holds.
//! - `compare` compares repeats with their reference, which gives a [`Finding`] for each [`Quantity`].
//! - `observe` reduces the rows of one run to [`Observations`].

mod claims;
mod compare;
mod observe;
pub mod recording;
pub mod text;

pub use claims::{Basis, Evidence, LateResponses, RunContext, SetupLimit, is_all_clear, largest_harm};
pub use compare::{
    AbsentRun, Against, Answer, Assessment, Certainty, Contrast, Doubt, Finding, Harm, IntervalKind, JudgedExperiment,
    Level, NOISE_FLOOR_MIN, REPEATS_MAX, Reference, References, Scale, Split, agreement, assess, compare, design,
    mark_incomplete, measure, over_time, overview, pool_values, sampled, variants,
};
pub use observe::groups::GROUP_REQUESTS_MIN;
pub use observe::{
    Estimate, HeldBack, MARGIN, Measure, Moment, Moments, NoOpCounter, NoOps, OUTAGE_MS_MIN, Observation, Observations,
    Period, PhaseLevels, Quantity, Rate, ResponseTimes, StaleReads, Subject, Unit, app, bootstrap, cluster, distortion,
    flow, is_among_slow, log_gaps, members, outage, recovery, resources, summary, why_unmeasured, why_unsampled,
};
