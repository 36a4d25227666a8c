//! Each quantity is reported as changed, unchanged, or cannot tell.
//!
//! A latency or a throughput *changed* if it differs from its reference by more than a factor of 1.25 and by more than
//! normal variation, and a t test over the repeats has p < 0.01. The level is stricter than the usual 0.05
//! because several quantities are tested at once. It also changed if every run by itself shows a large effect. For tail
//! latency, that means a factor of 6 with one run, 3 with two runs, and 2 with three or more. For the median and
//! throughput, the factors are 2.5, 2 and 1.5.
//!
//! A single run that is compared with itself also shows a change if its own interval lies wholly beyond the margin.
//!
//! It is *unchanged* only if the whole 95 % interval of the ratio lies within the margin. Otherwise the result is
//! *cannot tell*.
//!
//! Lost leases and locks, elections and times without service are counted, not estimated, so a fault's finding states
//! them as they were. Between two variants they differ only if three or more runs of each show it, because such events
//! often happen by chance in one run and not in the next.

use std::collections::BTreeSet;

use stats::intervals::{Bounded, Tested};

use crate::compare::{Answer, Certainty, Contrast, Doubt, Finding, Level, Reference, contrast, pinned};
use crate::observe::OUTAGE_MS_MIN;
use crate::observe::entry::Scale;
use crate::observe::flow::KEPT_SHARE_MIN;
use crate::observe::{MARGIN, Measure, Observation, Observations, Period, Quantity, Rate, Subject, Unit};

/// The smallest noise floor: an open loop keeps its rate within a tenth of a percent, and a difference of one percent
/// does not matter.
pub const NOISE_FLOOR_MIN: f64 = 1.01;
/// The margin after the fault, by when a healthy median has had more time to drift.
const MARGIN_AFTER: f64 = 2.0;
/// The slowest request is harm if it took this many times as long as the slowest of the reference.
const SLOWEST_RATIO: f64 = 3.0;
/// Below its margin, it is possible harm from this time on: during the fault, and after it.
const STALL_MS_MIN: f64 = 30.0;
const STALL_AFTER_MS_MIN: f64 = 200.0;
/// The level of a test, for one pair of variants.
const ALPHA: f64 = 0.01;
/// The fewest runs whose variation is trusted to estimate repeats, and from which counts can differ.
const RUNS_MIN: usize = 3;
/// A smaller share of failed operations is only possible harm.
const FAILED_SHARE_MIN: f64 = 0.0005;
/// A variant in which this much more of the operations failed may be worse, however few runs show it.
const SUSPECT_SHARE_DIFFERENCE: f64 = 0.1;

/// Returns what a fault did in these repeats, most harmful first. `noise` is the noise floor of a quantity's ratio.
pub fn assess(
    runs: &[Observations],
    reference: Reference<'_>,
    noise: impl Fn(Quantity) -> Option<f64>,
) -> Vec<Finding> {
    let findings =
        quantities(runs, &[]).into_iter().map(|quantity| assess_quantity(quantity, runs, reference, noise(quantity)));
    let mut findings: Vec<_> = findings.chain(pinned::assess(runs, reference, noise(Quantity::THROUGHPUT))).collect();
    doubt_gains_at_lower_load(&mut findings);
    // A short stall is worth a mention only where no percentile shows harm.
    let slower = Vec::from_iter(
        findings
            .iter()
            .filter(|finding| finding.is_harm() && finding.ratio.is_some())
            .map(|finding| finding.quantity)
            .filter(|quantity| *quantity != Quantity::ACHIEVED_RATE),
    );
    ranked(findings.into_iter().map(|finding| match finding.quantity {
        Quantity { measure: Measure::Slowest, period: Period::During, .. }
            if slower.iter().any(|other| other.is_app() == finding.quantity.is_app()) =>
        {
            finding.with_sign_of_harm(false)
        }
        _ => finding,
    }))
}

pub(super) fn assess_quantity(
    quantity: Quantity,
    runs: &[Observations],
    reference: Reference<'_>,
    noise: Option<f64>,
) -> Finding {
    let sides = Sides::new(quantity, runs, quantity.in_reference(), reference);
    let rule = RatioRule { margin: MARGIN, alpha: ALPHA, noise };
    let finding = match quantity.scale() {
        Scale::Ratio { large } if quantity == Quantity::ACHIEVED_RATE => {
            Finding { answer: sides.judge_rate(), has_sign_of_harm: false, ..sides.judge_ratio(large, rule) }
        }
        Scale::Ratio { large } => sides.judge_ratio(large, rule),
        Scale::Difference { margin } if quantity.is_failed_share() => sides.judge_failures(margin),
        Scale::Difference { margin } if quantity.measure == Measure::Slowest => sides.judge_slowest(margin),
        // The time for which the member was meant to be down is no harm.
        Scale::Difference { margin } if quantity == Quantity::MEMBER_AWAY => {
            sides.judge_observed(|run| run.since_restart_ms > Some(margin), margin)
        }
        Scale::Difference { margin } => sides.judge_observed(|run| run.value > margin, margin),
        Scale::Sampled => sides.judge_observed(|run| run.is_raised, 0.0),
    };
    Finding { noise, ..finding }
}

/// Pools a quantity and pairs it with its reference, without judging it.
pub fn measure(quantity: Quantity, runs: &[Observations], reference: Reference<'_>, noise: Option<f64>) -> Finding {
    let sides = Sides::new(quantity, runs, quantity, reference);
    let doubt = sides.both().err().unwrap_or(Doubt::NotJudged);
    Finding { noise, ..sides.finding(Answer::cannot_tell(doubt)) }
}

/// Withdraws better latencies of a closed loop whose throughput fell.
fn doubt_gains_at_lower_load(findings: &mut [Finding]) {
    for throughput in
        [Quantity::THROUGHPUT, Quantity::PINNED_THROUGHPUT, Quantity::THROUGHPUT.with_subject(Subject::Application)]
    {
        let has_fallen = findings
            .iter()
            .any(|found| found.quantity == throughput && found.ratio.is_some() && found.severity() > MARGIN);
        for finding in findings.iter_mut().filter(|finding| finding.quantity.is_app() == throughput.is_app()) {
            if has_fallen && finding.quantity.quantile().is_some() && matches!(finding.answer, Answer::Better(_)) {
                finding.answer = Answer::cannot_tell(Doubt::LowerLoad);
            }
        }
    }
}

/// Returns how a variant differs from the runs in `other`, most harmful first. `pairs` is the number of pairs
/// of variants that are compared in all, and `margin` the factor within which latencies count as the same.
pub fn compare(runs: &[Observations], other: &[Observations], pairs: usize, margin: f64) -> Vec<Finding> {
    let alpha = ALPHA / pairs.max(1) as f64;
    let findings = quantities(runs, other)
        .into_iter()
        .filter_map(|quantity| compare_quantity(quantity, runs, other, alpha, margin))
        .chain(pinned::compare(runs, other, alpha, margin));
    ranked(findings.map(|finding| Finding { compares_variants: true, ..finding }))
}

/// Compares one quantity, if both variants have it. `alpha` is the level of its test.
pub(super) fn compare_quantity(
    quantity: Quantity,
    runs: &[Observations],
    other: &[Observations],
    alpha: f64,
    margin: f64,
) -> Option<Finding> {
    let sides = Sides::new(quantity, runs, quantity, Reference::Independent(other));
    match quantity.scale() {
        _ if sides.runs == 0 || !other.iter().any(|run| run.applies(quantity)) => None,
        _ if quantity == Quantity::ACHIEVED_RATE && !sides.can_differ_in_rate() => None,
        Scale::Ratio { large } => Some(sides.judge_ratio(large, RatioRule { margin, alpha, noise: None })),
        Scale::Difference { margin } => Some(sides.judge_difference(margin, alpha)),
        Scale::Sampled => None,
    }
}

/// Withdraws every reassuring answer, because planned runs or the end of a recording are missing. Harm remains harm.
pub fn mark_incomplete(findings: Vec<Finding>) -> Vec<Finding> {
    ranked(findings.into_iter().map(|finding| match finding.answer {
        Answer::Unchanged { .. } | Answer::KeptUp | Answer::Better(_) => {
            Finding { answer: Answer::cannot_tell(Doubt::Incomplete), ..finding }
        }
        _ => finding,
    }))
}

/// Withdraws the differences between single runs that are within `factor`.
pub(crate) fn mark_chance(findings: Vec<Finding>, factor: f64) -> Vec<Finding> {
    ranked(findings.into_iter().map(|finding| match (finding.answer, finding.ratio) {
        (_, Some(ratio)) if ratio.value.ln().abs() > factor.ln() && ratio.value > 0.0 => finding,
        (Answer::Worse(_) | Answer::Better(_), _) => Finding { answer: undecided(1, None, |_| false), ..finding },
        _ => finding,
    }))
}

pub(crate) fn ranked(findings: impl Iterator<Item = Finding>) -> Vec<Finding> {
    let mut findings: Vec<Finding> = findings.collect();
    findings.sort_by(Finding::reading_order);
    findings
}

/// Returns the quantities that apply to some run, with one percentile for each tail: the highest that all runs support.
/// The outage during the fault is among them only if it is not the longest anyway.
fn quantities(runs: &[Observations], others: &[Observations]) -> BTreeSet<Quantity> {
    let mut quantities: BTreeSet<Quantity> = runs.iter().chain(others).flat_map(Observations::quantities).collect();
    for subject in [Subject::Requests, Subject::Application] {
        let [p99, p90, during, longest] = [Quantity::P99, Quantity::P90, Quantity::GAP_DURING, Quantity::LONGEST_GAP]
            .map(|quantity| quantity.with_subject(subject));
        let mut tails = runs.iter().chain(others).filter_map(|run| run.get(p99));
        quantities.remove(if tails.all(|run| stats::is_supported(run.count as usize, 0.99)) { &p90 } else { &p99 });
        let mut gaps = runs.iter().chain(others).filter_map(|run| run.get(during).zip(run.get(longest)));
        if !gaps.any(|(during, longest)| during.value > OUTAGE_MS_MIN && during.value < longest.value) {
            quantities.remove(&during);
        }
    }
    quantities.retain(|&quantity| runs.iter().chain(others).any(|run| adds_to_its_part(quantity, run)));
    quantities
}

/// False if the quantity includes another one, and is no larger in this run.
fn adds_to_its_part(quantity: Quantity, run: &Observations) -> bool {
    let Some(part) = quantity.included() else { return true };
    run.get(quantity).zip(run.get(part)).is_some_and(|(whole, part)| whole.value > part.value)
}

#[derive(Debug, Clone, Copy)]
struct RatioRule {
    margin: f64,
    alpha: f64,
    noise: Option<f64>,
}

impl RatioRule {
    /// Whether a test of logarithms shows a change, or that there is none beyond the margin.
    fn is_settled_by(self, test: Tested) -> bool {
        let margin = self.margin.ln();
        (test.p < self.alpha && test.mean.abs() > margin) || (test.low >= -margin && test.high <= margin)
    }
}

/// The two sides of a comparison of one quantity.
#[derive(Debug)]
struct Sides {
    quantity: Quantity,
    level: Option<Level>,
    reference: Option<Level>,
    is_paired: bool,
    is_closed_loop: bool,
    /// Runs of the changed side to which the quantity applies.
    runs: usize,
    /// Whether every run of both sides measured it.
    is_complete: bool,
    why_unmeasured: Option<&'static str>,
}

impl Sides {
    fn new(quantity: Quantity, runs: &[Observations], compared: Quantity, reference: Reference<'_>) -> Self {
        let mut changed = measured(runs, quantity);
        let (Reference::Paired(others) | Reference::Independent(others)) = reference;
        let mut references = measured(others, compared);
        let applicable = runs.iter().filter(|run| run.applies(quantity)).count();
        let is_complete = changed.len() == applicable
            && references.len() == others.iter().filter(|run| run.applies(compared)).count();
        let is_paired = matches!(reference, Reference::Paired(_));
        if is_paired && matches!(quantity.scale(), Scale::Ratio { .. }) && !references.is_empty() {
            let pairs = runs.iter().zip(others);
            (changed, references) =
                pairs.filter_map(|(run, other)| run.get(quantity).cloned().zip(other.get(compared).cloned())).unzip();
        }
        let level = Level::new(quantity, changed).map(|level| Level { repeats: runs.len(), ..level });
        let reference = Level::new(quantity, references).map(|level| Level { repeats: others.len(), ..level });
        let reasons = runs.iter().map(|run| run.why_unmeasured(quantity));
        let why_unmeasured = reasons.chain(others.iter().map(|run| run.why_unmeasured(compared))).flatten().next();
        let is_closed_loop = runs.iter().any(|run| run.applies(Quantity::THROUGHPUT));
        Self { quantity, level, reference, is_paired, is_closed_loop, runs: applicable, is_complete, why_unmeasured }
    }

    fn finding(self, answer: Answer) -> Finding {
        let ratio = self.ratio();
        let Self { quantity, level, reference, is_paired, runs, why_unmeasured, .. } = self;
        Finding {
            quantity,
            answer,
            level,
            reference,
            ratio,
            noise: None,
            is_paired,
            runs,
            why_unmeasured,
            has_sign_of_harm: false,
            compares_variants: false,
            split: None,
        }
    }

    fn ratio(&self) -> Option<Bounded> {
        let (level, reference) = self.both().ok()?;
        if !self.quantity.is_ratio() || reference.value <= 0.0 {
            return None;
        }
        let is_exact = !level.is_lower_bound() && !reference.is_lower_bound();
        let logs = if is_exact { self.contrast(contrast::Scale::Logarithm) } else { None };
        let interval = logs.and_then(|logs| logs.interval()).map(|(low, high)| (low.exp(), high.exp()));
        Some(Bounded { value: level.value / reference.value, interval })
    }

    fn both(&self) -> Result<(&Level, &Level), Doubt> {
        Ok((self.level.as_ref().ok_or(Doubt::NotMeasured)?, self.reference.as_ref().ok_or(Doubt::NoReference)?))
    }

    fn judge_ratio(self, large: [f64; 3], mut rule: RatioRule) -> Finding {
        let is_after = self.quantity.is_repeated_after_fault();
        if is_after {
            rule.margin = rule.margin.max(MARGIN_AFTER);
        }
        let (level, reference) = match self.both() {
            Ok(both) => both,
            Err(doubt) => return self.finding(Answer::cannot_tell(doubt)),
        };
        if level.values().chain(reference.values()).any(|value| value == 0.0) {
            let answer = self.judge_standstill(level, reference);
            return self.finding(answer);
        }
        let contrast = self.contrast(contrast::Scale::Logarithm);
        let test = contrast.as_ref().and_then(Contrast::test);
        let interval = contrast.as_ref().and_then(Contrast::interval);
        let ratio = level.value / reference.value;
        let margin = rule.margin.ln();
        let runs = level.runs().min(reference.runs());
        let by_interval = if test.is_some() { Certainty::BetweenRuns } else { Certainty::WithinRun };

        let is_shown_by_interval = match test {
            Some(test) => test.p < rule.alpha && test.mean.abs() > margin,
            None => interval.is_some_and(|(low, high)| low > margin || high < -margin),
        };
        let large = large[runs.min(RUNS_MIN) - 1].max(rule.margin);
        let (lowest, highest) = level.ratio_range(reference, self.is_paired);
        let is_shown_by_every_run = lowest >= large || highest <= 1.0 / large;
        let is_within_margin = interval.is_some_and(|(low, high)| low >= -margin && high <= margin);
        let stands_out = contrast.as_ref().is_some_and(|pooled| pooled.exceeds_measured_variation(self.is_closed_loop));

        let is_worse = (ratio > 1.0) != self.quantity.is_lower_worse();
        let is_shifted = !is_after && self.is_shifted(level, reference);
        let answer = if let Some(doubt) = self.bias(level, reference, ratio, is_within_margin) {
            Answer::cannot_tell(doubt)
        } else if is_within_margin && is_shifted {
            Answer::cannot_tell(Doubt::SmallShift)
        } else if is_within_margin {
            Answer::Unchanged { margin: rule.margin, certainty: by_interval }
        } else if ratio.ln().abs() > margin && rule.noise.is_some_and(|noise| ratio.ln().abs() <= noise.ln()) {
            Answer::cannot_tell(Doubt::WithinNoise)
        } else if is_shown_by_interval || is_shown_by_every_run {
            let certainty = if is_shown_by_interval { by_interval } else { Certainty::EveryRun };
            changed(is_worse, certainty)
        } else {
            undecided(runs, contrast, |test| rule.is_settled_by(test))
        };
        let is_exact = !level.is_lower_bound() && !reference.is_lower_bound();
        let is_probable = ratio.ln().abs() > margin && is_exact && stands_out;
        // One stall in a baseline can raise the noise floor above an effect that every run shows.
        let has_sign_of_harm = is_shifted || (is_worse && (is_probable || is_shown_by_every_run));
        self.finding(answer).with_sign_of_harm(has_sign_of_harm)
    }

    /// Whether in every run nine tenths of the requests were slower than nine tenths of its reference.
    fn is_shifted(&self, level: &Level, reference: &Level) -> bool {
        level.observations.iter().enumerate().all(|(index, run)| {
            let references =
                if self.is_paired { &reference.observations[index..=index] } else { &reference.observations };
            references.iter().all(|usual| run.bulk_ms.zip(usual.bulk_ms).is_some_and(|(own, usual)| own.0 > usual.1))
        })
    }

    /// The rate is known, so one run that lost throughput is harm, unless the reference lost as much.
    fn judge_rate(&self) -> Answer {
        let Some(level) = &self.level else { return Answer::cannot_tell(Doubt::NotMeasured) };
        match (level.lost_rate(), self.reference.as_ref().and_then(Level::lost_rate)) {
            (Some((own, _)), Some((usual, _))) if own.ops_per_s >= KEPT_SHARE_MIN * usual.ops_per_s => {
                Answer::FellShort
            }
            (Some(_), _) => Answer::Worse(Certainty::Observed),
            (None, _) if level.rates().iter().any(|rate| !rate.is_kept) => Answer::FellShort,
            (None, _) if self.is_complete => Answer::KeptUp,
            (None, _) => Answer::cannot_tell(Doubt::NotMeasured),
        }
    }

    /// Whether two variants had the same rate, and one of them lost throughput. Otherwise their throughputs show only their loads.
    fn can_differ_in_rate(&self) -> bool {
        let [Some(own), Some(other)] = [&self.level, &self.reference].map(|side| Rate::pool(&side.as_ref()?.rates()))
        else {
            return false;
        };
        (own.is_lost || other.is_lost)
            && own.due_per_s.min(other.due_per_s) >= KEPT_SHARE_MIN * own.due_per_s.max(other.due_per_s)
    }

    fn judge_slowest(self, margin: f64) -> Finding {
        if let Ok((level, reference)) = self.both() {
            let (least, most) = level.range();
            let limit = SLOWEST_RATIO * reference.range().1;
            if (margin..limit).contains(&most) {
                return self.finding(Answer::cannot_tell(Doubt::WithinNoise));
            }
            let floor = if self.quantity.is_repeated_after_fault() { STALL_AFTER_MS_MIN } else { STALL_MS_MIN };
            if most <= margin && least > limit.max(floor) {
                return self.finding(Answer::cannot_tell(Doubt::ShortStall)).with_sign_of_harm(true);
            }
        }
        self.judge_observed(|run| run.value > margin, margin)
    }

    /// Judges values of which some are 0 and have no logarithm: throughput when clients got nothing done.
    fn judge_standstill(&self, level: &Level, reference: &Level) -> Answer {
        let (least, most) = level.range();
        let (reference_least, reference_most) = reference.range();
        match self.quantity.measure {
            Measure::Throughput | Measure::AchievedRate if reference_least > 0.0 && (most == 0.0 || self.is_paired) => {
                Answer::Worse(Certainty::Observed)
            }
            Measure::Throughput | Measure::AchievedRate if reference_most == 0.0 && least > 0.0 => {
                Answer::Better(Certainty::Observed)
            }
            _ => Answer::cannot_tell(Doubt::TooFewOperations),
        }
    }

    fn contrast(&self, scale: contrast::Scale) -> Option<Contrast> {
        let (level, reference) = self.both().ok()?;
        level.contrast(reference, self.is_paired, scale)
    }

    /// Returns why the measured ratio could be an artefact. A value that is too low hides a rise, and one that is too
    /// high feigns one, so each still allows a conclusion in the other direction.
    fn bias(&self, level: &Level, reference: &Level, ratio: f64, is_within_margin: bool) -> Option<Doubt> {
        let (higher, lower) = if ratio > 1.0 { (level, reference) } else { (reference, level) };
        if lower.is_lower_bound() || (is_within_margin && higher.is_lower_bound()) {
            Some(Doubt::LowerBound)
        } else if !higher.supports(self.quantity) || (is_within_margin && !lower.supports(self.quantity)) {
            Some(Doubt::TooFewOperations)
        } else {
            (is_within_margin && !self.is_complete).then_some(Doubt::NotMeasured)
        }
    }

    fn judge_failures(self, margin: f64) -> Finding {
        let Some(level) = &self.level else { return self.finding(Answer::cannot_tell(Doubt::NotMeasured)) };
        let usual = self.reference.as_ref().map_or(0.0, |reference| reference.value);
        let is_beyond_chance = self.reference.as_ref().is_none_or(|reference| {
            stats::fisher_more((level.events(), level.count()), (reference.events(), reference.count())) < ALPHA
        });
        // Failures come in bursts, which Fisher's test does not expect, so the share must also have grown clearly.
        let is_more = level.value >= (2.0 * usual).min(usual + 5.0 * margin).max(FAILED_SHARE_MIN) && is_beyond_chance;
        let lowest = stats::probability_at_least(level.events(), level.count());
        let highest = stats::probability_at_most(level.events(), level.count());
        let has_sign_of_harm = usual == 0.0 && level.events() > 0;
        let answer = if is_more || (usual == 0.0 && level.value > margin) {
            Answer::Worse(Certainty::Observed)
        } else if level.is_lower_bound() {
            Answer::cannot_tell(Doubt::LowerBound)
        } else if !self.is_complete {
            Answer::cannot_tell(Doubt::NotMeasured)
        } else if usual - highest > margin {
            Answer::Better(Certainty::Observed)
        } else if has_sign_of_harm {
            Answer::cannot_tell(Doubt::TooFewFailures)
        } else if highest - usual <= margin && usual - lowest <= margin {
            Answer::Unchanged { margin, certainty: Certainty::Observed }
        } else if (level.value - usual).abs() <= margin {
            let missing = (3.0 / margin / level.count() as f64 - 1.0) * level.runs() as f64;
            Answer::CannotTell { doubt: Doubt::TooFewOperations, more_repeats: Some((missing.ceil() as u32).max(1)) }
        } else {
            undecided(level.runs(), None, |_| false)
        };
        self.finding(answer).with_sign_of_harm(has_sign_of_harm)
    }

    /// Judges what was counted or timed: one bad run is harm, but only all runs together show that there was none.
    fn judge_observed(self, is_bad: impl Fn(&Observation) -> bool, margin: f64) -> Finding {
        let answer = match &self.level {
            Some(level) if level.observations.iter().any(|run| is_bad(run) || (run.count > 0 && run.value > 0.0)) => {
                Answer::Worse(Certainty::Observed)
            }
            Some(level) if level.is_lower_bound() => Answer::cannot_tell(Doubt::LowerBound),
            Some(_) if self.is_complete => Answer::Unchanged { margin, certainty: Certainty::Observed },
            _ => Answer::cannot_tell(Doubt::NotMeasured),
        };
        self.finding(answer)
    }

    fn judge_difference(self, margin: f64, alpha: f64) -> Finding {
        let Ok((level, reference)) = self.both() else {
            return self.finding(Answer::cannot_tell(Doubt::NotMeasured));
        };
        let is_worse = level.value > reference.value;
        let (higher, lower) = if is_worse { (level, reference) } else { (reference, level) };
        let runs = level.runs().min(reference.runs());
        let contrast = self.contrast(contrast::Scale::Linear);
        let test = contrast.as_ref().and_then(Contrast::test).filter(|_| runs >= RUNS_MIN);
        let is_shown = |test: Tested| test.p < alpha && test.mean.abs() > margin && higher.value > MARGIN * lower.value;
        let is_within_margin = |test: Tested| test.low >= -margin && test.high <= margin;
        let (least, _) = higher.range();
        let (_, most) = lower.range();
        let is_apart = runs >= RUNS_MIN && least - most > margin && least >= 2.0 * most;
        let is_exact = self.is_complete && !higher.is_lower_bound();
        // Shares are estimates unless nothing at all was lost.
        let negligible = if self.quantity.unit() == Unit::Share { 0.0 } else { margin };

        let answer = if lower.is_lower_bound() {
            Answer::cannot_tell(Doubt::LowerBound)
        } else if is_apart {
            changed(is_worse, Certainty::EveryRun)
        } else if test.is_some_and(is_shown) {
            changed(is_worse, Certainty::BetweenRuns)
        } else if is_exact && level.range().1.max(reference.range().1) <= negligible {
            Answer::Unchanged { margin: negligible, certainty: Certainty::Observed }
        } else if is_exact && test.is_some_and(is_within_margin) {
            Answer::Unchanged { margin, certainty: Certainty::BetweenRuns }
        } else if !self.is_complete {
            Answer::cannot_tell(Doubt::NotMeasured)
        } else {
            undecided(runs, contrast, |test| is_shown(test) || is_within_margin(test))
        };
        // A share above one half cannot double, which is what makes other differences suspect.
        let fails_more = self.quantity.is_failed_share() && level.value - reference.value > SUSPECT_SHARE_DIFFERENCE;
        self.finding(answer).with_sign_of_harm(fails_more)
    }
}

fn measured(runs: &[Observations], quantity: Quantity) -> Vec<Observation> {
    runs.iter().filter_map(|run| run.get(quantity)).cloned().collect()
}

pub(super) fn changed(is_worse: bool, certainty: Certainty) -> Answer {
    if is_worse { Answer::Worse(certainty) } else { Answer::Better(certainty) }
}

/// Returns the answer of runs that show neither a change nor its absence, with the repeats after which a test would
/// probably be `settled`.
fn undecided(runs: usize, contrast: Option<Contrast>, is_settled: impl Fn(Tested) -> bool) -> Answer {
    let recorded = runs as u32;
    let least = recorded.max(RUNS_MIN as u32 - 1) + 1;
    let needed = match contrast {
        Some(contrast) => contrast.repeats_needed(recorded, least, |expected| expected.test().is_some_and(&is_settled)),
        None => Some(least),
    };
    let doubt = if runs < RUNS_MIN { Doubt::TooFewRuns } else { Doubt::RunsVary };
    Answer::CannotTell { doubt, more_repeats: needed.map(|needed| needed - recorded) }
}
