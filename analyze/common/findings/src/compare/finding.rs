//! A conclusion about one quantity.

use std::cmp::Ordering;
use std::sync::Arc;

use stats::intervals::Bounded;

use crate::compare::{Contrast, Level, Split, contrast};
use crate::observe::Quantity;
use crate::observe::entry::Scale;

/// What the runs show about one quantity.
#[derive(Debug, Clone, PartialEq)]
pub struct Finding {
    /// What was measured.
    pub quantity: Quantity,
    /// Whether it changed.
    pub answer: Answer,
    /// Its size; absent if no run measured it.
    pub level: Option<Level>,
    /// What it is compared with: before the fault, the baselines, or the other variant.
    pub reference: Option<Level>,
    /// Level by reference with its 95 % confidence interval, for latencies and throughput. Readers get
    /// [`Self::ratio_interval`].
    pub ratio: Option<Bounded>,
    /// The largest ratio that runs without a fault show, as a factor above 1.
    pub noise: Option<f64>,
    /// Whether each run has a reference of its own.
    pub(crate) is_paired: bool,
    /// The runs to which the quantity applies, whether they measured it or not.
    pub runs: usize,
    /// Why some or all runs did not measure it.
    pub why_unmeasured: Option<&'static str>,
    /// Whether the runs point to harm in another way than by the size of its mean.
    pub(crate) has_sign_of_harm: bool,
    /// Whether the reference is another variant, rather than a time without a fault.
    pub compares_variants: bool,
    /// Who was hurt, if it was not all requests alike.
    pub split: Option<Arc<Split>>,
}

/// Whether a quantity changed.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Answer {
    /// It changed for the worse.
    Worse(Certainty),
    /// It changed for the better.
    Better(Certainty),
    /// It did not change by more than the margin.
    Unchanged {
        /// A factor for latencies and throughput, else a difference in the quantity's unit.
        margin: f64,
        /// What shows that.
        certainty: Certainty,
    },
    /// The cluster kept a fixed rate.
    KeptUp,
    /// It did not keep the rate, but that is no harm: the shortfall is small, or was there without the fault.
    FellShort,
    /// The runs do not tell.
    CannotTell {
        /// Why not.
        doubt: Doubt,
        /// How many more repeats would probably settle it; absent if they would not help.
        more_repeats: Option<u32>,
    },
}

/// What an answer rests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Certainty {
    /// It was counted or timed in these runs; it is no estimate.
    Observed,
    /// An interval over repeats.
    BetweenRuns,
    /// An interval within a single run; the next run may differ.
    WithinRun,
    /// No interval shows it, but every run shows a large effect by itself.
    EveryRun,
    /// The undisturbed repeats or seconds show it, although the numbers, which cover all of them, do not.
    UndisturbedPart,
    /// There are too few requests to judge p99, but p90 shows it.
    LowerTail,
}

/// Why the runs do not tell whether a quantity changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doubt {
    /// Some or all runs did not measure it.
    NotMeasured,
    /// It was measured on request, but no rule judges it.
    NotJudged,
    /// Planned runs, or the end of a recording, are missing.
    Incomplete,
    /// There is neither a time before the fault nor a baseline.
    NoReference,
    /// Too few operations support it.
    TooFewOperations,
    /// So few requests failed that it may be chance.
    TooFewFailures,
    /// The same groups of requests failed as often before the fault.
    FailedBefore,
    /// The load generator may have caused or hidden a difference.
    ClientSaturated,
    /// So may other programs.
    Disturbed,
    /// Other programs slowed down the time without the fault, which may hide harm.
    DisturbedReference,
    /// An imported log has an unusual time without requests.
    LogGap,
    /// One variant was added to the sweep later, when the machine's speed may have been another.
    Drift,
    /// The clients of a closed loop sent fewer requests, which makes these faster.
    LowerLoad,
    /// Only a lower bound is known.
    LowerBound,
    /// Runs without a fault differ as much.
    WithinNoise,
    /// Nearly all requests were slower, but by less than the margin.
    SmallShift,
    /// A request stalled, but not for longer than on a busy machine.
    ShortStall,
    /// It is unchanged over the whole time of several faults, but not in each stretch of it.
    Stretches,
    /// There are too few runs to show how much they vary.
    TooFewRuns,
    /// The runs vary too much.
    RunsVary,
}

impl Certainty {
    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Observed => "observed",
            Self::BetweenRuns => "between-run",
            Self::WithinRun => "within-run",
            Self::EveryRun => "every run",
            Self::UndisturbedPart => "undisturbed part",
            Self::LowerTail => "by p90",
        }
    }
}

impl Doubt {
    /// Returns the reason, for tables and sentences.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NotMeasured => "not measured",
            Self::NotJudged => "only the median and one tail are judged",
            Self::Incomplete => "the recording is incomplete",
            Self::NoReference => "nothing to compare with",
            Self::TooFewOperations => "too few operations",
            Self::TooFewFailures => "too few failures",
            Self::FailedBefore => "the same clients already failed before the fault",
            Self::ClientSaturated => "the load generator was saturated",
            Self::Disturbed => "other programs loaded the machine",
            Self::DisturbedReference => "other programs disturbed the time without the fault",
            Self::LogGap => "the log has a gap",
            Self::Drift => "one was added to the sweep later, and a machine's speed drifts",
            Self::LowerLoad => "the load was lower",
            Self::LowerBound => "only a lower bound is known",
            Self::WithinNoise => "runs without a fault differ as much",
            Self::SmallShift => "nearly all requests were slower, but only slightly",
            Self::ShortStall => "healthy machines sometimes stall as long",
            Self::Stretches => "it may have changed in one stretch",
            Self::TooFewRuns => "too few runs",
            Self::RunsVary => "the runs vary too much",
        }
    }

    /// Whether the numbers themselves may mislead.
    pub fn is_bad_evidence(self) -> bool {
        matches!(self, Self::ClientSaturated | Self::Disturbed | Self::DisturbedReference | Self::LogGap | Self::Drift)
    }
}

impl Answer {
    pub(crate) fn cannot_tell(doubt: Doubt) -> Self {
        Self::CannotTell { doubt, more_repeats: None }
    }

    /// Returns the name in tables.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Worse(_) => "worse",
            Self::Better(_) => "better",
            Self::Unchanged { .. } => "unchanged",
            Self::KeptUp => "kept up",
            Self::FellShort => "fell short",
            Self::CannotTell { .. } => "cannot tell",
        }
    }

    /// Returns why it cannot be told.
    pub fn doubt(self) -> Option<Doubt> {
        if let Self::CannotTell { doubt, .. } = self { Some(doubt) } else { None }
    }

    /// Whether it is worse or better.
    pub fn is_change(self) -> bool {
        matches!(self, Self::Worse(_) | Self::Better(_))
    }

    /// Returns what the answer rests on; `None` if it cannot be told.
    pub fn certainty(self) -> Option<Certainty> {
        match self {
            Self::Worse(certainty) | Self::Better(certainty) | Self::Unchanged { certainty, .. } => Some(certainty),
            Self::KeptUp | Self::FellShort => Some(Certainty::Observed),
            Self::CannotTell { .. } => None,
        }
    }
}

/// An undecided difference is worth a mention in a headline from this ratio on.
const SUSPECT_RATIO: f64 = 2.0;

impl Finding {
    pub(crate) fn with_sign_of_harm(self, has_sign_of_harm: bool) -> Self {
        Self { has_sign_of_harm, ..self }
    }

    /// Replaces an answer that rests on bad evidence. What was harm remains [suspect](Self::is_suspect).
    pub(crate) fn withdraw(&mut self, doubt: Doubt) {
        self.has_sign_of_harm |= self.is_harm();
        self.answer = Answer::cannot_tell(doubt);
    }

    /// Takes the answer of the undisturbed repeats or seconds, if it is another one.
    pub(crate) fn settle(&mut self, answer: Answer) {
        if std::mem::discriminant(&answer) == std::mem::discriminant(&self.answer) {
            return;
        }
        let certainty = Certainty::UndisturbedPart;
        self.answer = match answer {
            Answer::Worse(_) => Answer::Worse(certainty),
            Answer::Better(_) => Answer::Better(certainty),
            Answer::Unchanged { margin, .. } => Answer::Unchanged { margin, certainty },
            other => other,
        };
    }

    /// Whether its answer was withdrawn, because its numbers may mislead.
    pub fn has_bad_evidence(&self) -> bool {
        self.answer.doubt().is_some_and(Doubt::is_bad_evidence)
    }

    /// Returns what the runs showed of the same quantity before their faults began, if anything.
    pub(crate) fn before_fault(&self) -> Option<Self> {
        let runs = self.level.iter().flat_map(|level| &level.observations);
        let level = Level::new(self.quantity, runs.filter_map(|run| run.earlier.as_deref().cloned()).collect())?;
        (level.value > 0.0).then_some(Self { level: Some(level), reference: None, split: None, ..self.clone() })
    }

    /// Returns the ratio, unless its reference is only a lower bound.
    pub fn known_ratio(&self) -> Option<Bounded> {
        self.ratio.filter(|_| !self.reference.as_ref().is_some_and(Level::is_lower_bound))
    }

    /// Returns the mean difference from the reference on a scale; `None` without an exact reference.
    pub fn contrast(&self, scale: contrast::Scale) -> Option<Contrast> {
        let reference = self.reference.as_ref().filter(|reference| !reference.is_lower_bound())?;
        self.level.as_ref()?.contrast(reference, self.is_paired, scale)
    }

    /// Whether the level, and so the ratio, may be higher.
    pub fn is_lower_bound(&self) -> bool {
        self.level.as_ref().is_some_and(Level::is_lower_bound)
    }

    /// Whether both sides have enough requests for the quantity.
    pub fn is_supported(&self) -> bool {
        self.level.iter().chain(&self.reference).all(|side| side.supports(self.quantity))
    }

    /// Whether it is harm that the runs show.
    pub fn is_harm(&self) -> bool {
        self.quantity.is_harm() && matches!(self.answer, Answer::Worse(_))
    }

    /// Whether the runs cannot tell, but their values are far worse than the reference.
    pub fn is_suspect(&self) -> bool {
        self.quantity.is_harm() && self.looks_worse()
    }

    /// As [`Self::is_suspect`], also for a quantity that is no harm in itself.
    pub(crate) fn looks_worse(&self) -> bool {
        let Answer::CannotTell { doubt, .. } = self.answer else { return false };
        let (Some(level), Some(reference)) = (&self.level, &self.reference) else {
            return self.has_sign_of_harm && doubt.is_bad_evidence();
        };
        self.has_sign_of_harm
            || !matches!(doubt, Doubt::WithinNoise | Doubt::FailedBefore)
                && match self.quantity.scale() {
                    Scale::Ratio { .. } => self.severity() >= SUSPECT_RATIO,
                    Scale::Difference { margin } => {
                        level.value - reference.value > margin && level.value >= SUSPECT_RATIO * reference.value
                    }
                    Scale::Sampled => false,
                }
    }

    /// Whether only a lack of repeats keeps a change from being certain: its whole interval is on one side.
    pub(crate) fn is_probable(&self) -> bool {
        let interval = self.ratio.and_then(|ratio| ratio.interval);
        matches!(self.answer, Answer::CannotTell { doubt: Doubt::RunsVary | Doubt::TooFewRuns, .. })
            && interval.is_some_and(|(low, high)| low > 1.0 || high < 1.0)
    }

    /// Whether it is harm, or [suspect](Self::is_suspect).
    pub fn may_be_harm(&self) -> bool {
        self.is_harm() || self.is_suspect()
    }

    /// Returns a number that orders findings about one quantity: higher is worse.
    pub fn severity(&self) -> f64 {
        match (self.ratio, &self.level) {
            (Some(ratio), _) if self.quantity.is_lower_worse() => 1.0 / ratio.value,
            (Some(ratio), _) => ratio.value,
            // Any throughput is better than a reference of none.
            (None, _) if self.quantity.is_lower_worse() => 0.0,
            (None, level) => level.as_ref().map_or(0.0, |level| level.value),
        }
    }

    /// Orders findings for reading: harm, suspected harm, other changes, open questions, and what is unchanged; within
    /// each the worst first.
    pub fn reading_order(&self, other: &Self) -> Ordering {
        let order = (self.group(), self.quantity).cmp(&(other.group(), other.quantity));
        order.then_with(|| other.severity().total_cmp(&self.severity()))
    }

    fn group(&self) -> u8 {
        match self.answer {
            _ if self.is_harm() => 0,
            _ if self.is_suspect() => 1,
            Answer::Worse(_) | Answer::Better(_) | Answer::FellShort => 2,
            Answer::CannotTell { .. } => 3,
            Answer::Unchanged { .. } | Answer::KeptUp => 4,
        }
    }
}
