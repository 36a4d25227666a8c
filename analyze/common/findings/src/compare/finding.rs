//! A conclusion about one quantity.

use std::cmp::Ordering;
use std::sync::Arc;

use stats::intervals::{Bounded, mean};

use crate::compare::{Against, Contrast, Split, contrast};
use crate::observe::entry::Scale;
use crate::observe::{Moments, Observation, Quantity, Rate, Unit};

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

/// The size of a quantity over one or several runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Level {
    /// The geometric mean of latencies and throughput, the share among all operations or leases, else the mean.
    pub value: f64,
    /// The 95 % interval of this value, for latencies and throughput: over repeats, or within the only run.
    pub interval: Option<(f64, f64)>,
    /// The evidence: one observation for each run that measured the quantity.
    pub observations: Vec<Observation>,
    /// All repeats, including those without an observation.
    pub(crate) repeats: usize,
}

impl Level {
    /// Pools the observations of runs; `None` without any.
    pub fn new(quantity: Quantity, observations: Vec<Observation>) -> Option<Self> {
        let values: Vec<f64> = observations.iter().map(|run| run.value).collect();
        let only_interval = observations.first()?.interval.filter(|_| values.len() == 1);
        let mut level = Self { value: mean(&values), interval: None, observations, repeats: values.len() };
        if let Scale::Ratio { .. } = quantity.scale() {
            level.value = stats::mean_of_repeats(&values)?;
            level.interval = stats::ratio_interval(&values).or(only_interval).filter(|_| !level.is_lower_bound());
        } else if quantity.unit() == Unit::Share {
            level.value = level.events() as f64 / level.count() as f64;
        }
        Some(level)
    }

    /// Compares the runs with those of a reference, or else pools them. The intervals within different runs say nothing
    /// about how much runs differ, so only paired runs keep theirs.
    pub(super) fn contrast(
        &self,
        reference: Option<&Self>,
        is_paired: bool,
        scale: contrast::Scale,
    ) -> Option<Contrast> {
        let against = match reference.map(Self::bounded_values) {
            None => Against::Nothing,
            Some(values) if is_paired => Against::Paired(&values.into_iter().map(|run| vec![run]).collect::<Vec<_>>()),
            Some(values) => Against::Shared(&[values]),
        };
        let contrast = Contrast::new(&self.bounded_values(), against, scale)?;
        Some(if is_paired { contrast } else { Contrast { within: None, ..contrast } })
    }

    fn bounded_values(&self) -> Vec<Bounded> {
        self.observations.iter().map(|run| Bounded { value: run.value, interval: run.interval }).collect()
    }

    /// Whether in each run a percentile is more than the slowest operation under another name.
    pub fn supports(&self, quantity: Quantity) -> bool {
        let Some(quantile) = quantity.quantile() else { return true };
        self.observations.iter().all(|run| stats::is_supported(run.count as usize, quantile))
    }

    /// Returns the value of each run.
    pub fn values(&self) -> impl Iterator<Item = f64> {
        self.observations.iter().map(|run| run.value)
    }

    /// Returns the lowest and the highest value of the runs.
    pub fn range(&self) -> (f64, f64) {
        (self.values().fold(f64::INFINITY, f64::min), self.values().fold(0.0, f64::max))
    }

    /// Returns the lowest and the highest ratio of a run to its own reference or, if they are not paired, to any.
    pub(super) fn ratio_range(&self, reference: &Self, is_paired: bool) -> (f64, f64) {
        if is_paired {
            let ratios = self.values().zip(reference.values()).map(|(value, usual)| value / usual);
            return ratios.fold((f64::INFINITY, 0.0), |(low, high), ratio| (ratio.min(low), ratio.max(high)));
        }
        let (least, most) = self.range();
        let (reference_least, reference_most) = reference.range();
        (least / reference_most, most / reference_least)
    }

    /// Returns the number of runs that measured the quantity.
    pub fn runs(&self) -> usize {
        self.observations.len()
    }

    /// Returns the events of all runs together, for counts and shares.
    pub fn events(&self) -> u64 {
        self.observations.iter().map(|run| (run.value * run.count.max(1) as f64).round() as u64).sum()
    }

    /// Returns the operations or leases of all runs together.
    pub fn count(&self) -> u64 {
        self.observations.iter().map(|run| run.count).sum()
    }

    /// Whether the true value may be higher.
    pub fn is_lower_bound(&self) -> bool {
        self.observations.iter().any(|run| run.is_lower_bound)
    }

    /// Whether it is a percentile that falls, in some run, among requests that failed without timing out.
    pub fn has_failed_early(&self) -> bool {
        self.observations.iter().any(|run| run.has_failed_early)
    }

    /// Returns the rate of each run that has one.
    pub(crate) fn rates(&self) -> Vec<Rate> {
        self.observations.iter().filter_map(|run| run.rate).collect()
    }

    /// Pools the runs that lost throughput at a fixed rate, and counts them; `None` without any.
    pub fn lost_rate(&self) -> Option<(Rate, usize)> {
        let mut lost = self.rates();
        lost.retain(|rate| rate.is_lost);
        Some((Rate::pool(&lost)?, lost.len()))
    }

    /// Returns when it happened in the runs that had a considerable part of it.
    pub fn moments(&self) -> Moments {
        let affected = self.observations.iter().filter(|run| run.value >= self.range().1 / 10.0);
        affected.flat_map(|run| run.moments.iter().copied()).collect()
    }

    /// Returns the programs, events or members that the runs name, each once.
    pub(crate) fn names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        for name in self.observations.iter().flat_map(|run| &run.names) {
            if !names.contains(&name.as_str()) {
                names.push(name.as_str());
            }
        }
        names
    }

    /// Returns the member that all runs with a value above 0 name, if they agree.
    pub fn member(&self) -> Option<&str> {
        let mut members = self.observations.iter().filter(|run| run.value > 0.0).map(|run| run.member.as_deref());
        let first = members.next()?;
        first.filter(|_| members.all(|member| member == first))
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
        self.level.as_ref()?.contrast(Some(reference), self.is_paired, scale)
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
