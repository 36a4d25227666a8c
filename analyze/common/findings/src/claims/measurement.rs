//! Chooses the numbers that say what the clients got.

use super::all_clear::points_to_harm;
use crate::compare::{Answer, Assessment, Doubt, Finding, StretchFindings};
use crate::observe::stretches::StretchTime;
use crate::observe::{MARGIN, Period, Quantity};

/// A closed loop begins with its throughput. An open loop has none, and so begins with its failures.
const ORDER: [Quantity; 5] = [Quantity::THROUGHPUT, Quantity::FAILED, Quantity::MEDIAN, Quantity::P99, Quantity::P90];

/// The most numbers of one sentence.
const NUMBERS_MAX: usize = 2;

/// What the clients got.
#[derive(Debug, Clone)]
pub(crate) struct Measurement<'a> {
    /// Each has a level.
    pub(crate) findings: Vec<&'a Finding>,
    /// The stretch that they are about; `None` for the whole time of the faults.
    pub(crate) stretch: Option<&'a StretchTime>,
    pub(crate) lacks_requests: bool,
    /// Whether requests failed after the fault, so that it matters that these numbers end with it.
    pub(crate) has_later_failures: bool,
}

impl<'a> Measurement<'a> {
    /// Measures the worst stretch if one points to harm, and otherwise the whole time.
    pub(super) fn new(assessment: &'a Assessment) -> Self {
        let whole = Self::from_findings(&assessment.findings);
        let worst = if assessment.stretches.len() > 1 { StretchFindings::worst(&assessment.stretches) } else { None };
        worst.map_or(whole, Self::from_stretch)
    }

    pub(crate) fn from_stretch(stretch: &'a StretchFindings) -> Self {
        Self { stretch: Some(&stretch.time), ..Self::from_findings(&stretch.findings) }
    }

    fn from_findings(all: &'a [Finding]) -> Self {
        let get = |quantity| all.iter().find(|finding| finding.quantity == quantity && finding.level.is_some());
        let median = get(Quantity::MEDIAN).and_then(|median| median.level.as_ref());
        let is_closed_loop = get(Quantity::THROUGHPUT).is_some();
        let findings = ORDER.into_iter().filter_map(get).filter(|finding| match finding.quantity {
            Quantity::THROUGHPUT => true,
            Quantity::FAILED => !is_closed_loop || finding.severity() > 0.0,
            // Requests that failed immediately have no latency.
            _ if finding.level.as_ref().is_some_and(|level| level.has_failed_early()) => false,
            Quantity::MEDIAN => true,
            _ => median.is_some_and(|median| !median.is_lower_bound() && median.count() > 1),
        });
        Self {
            findings: findings.collect(),
            stretch: None,
            lacks_requests: median.is_none() && get(Quantity::FAILED).is_none(),
            has_later_failures: get(Quantity::FAILED.after()).is_some_and(|failed| failed.severity() > 0.0),
        }
    }

    /// Returns the numbers of its sentence, with those first that show harm or may, and any others.
    pub(crate) fn divide(&self) -> (Self, Option<Self>) {
        let mut findings = self.findings.clone();
        findings.sort_by_key(|finding| {
            let may_be_harm = points_to_harm(finding) || finding.answer.doubt() == Some(Doubt::Disturbed);
            (!finding.is_harm(), !may_be_harm)
        });
        let further = findings.split_off(findings.len().min(NUMBERS_MAX));
        let further = (!further.is_empty()).then(|| Self { findings: further, ..self.clone() });
        (Self { findings, ..self.clone() }, further)
    }

    pub(crate) fn has_failures(&self) -> bool {
        self.findings.iter().any(|finding| finding.quantity == Quantity::FAILED && finding.severity() > 0.0)
    }

    pub(super) fn shows_harm(&self) -> bool {
        self.findings.iter().any(|finding| finding.is_harm())
    }

    /// Returns the numbers that point to harm without showing it.
    pub(super) fn doubtful(&self) -> Vec<&'a Finding> {
        // Other programs get a sentence of their own.
        let doubts = self.findings.iter().copied().filter_map(|finding| Some((finding, finding.answer.doubt()?)));
        let open = doubts.filter(|(_, doubt)| *doubt != Doubt::Disturbed).map(|(finding, _)| finding);
        open.filter(|finding| finding.reference.is_some() && points_to_harm(finding)).collect()
    }

    /// Whether a number suggests a change that may be chance. Latencies within the margin suggest none, and a tail is no
    /// chance if even the median has overtaken its usual value.
    pub(crate) fn may_be_chance(&self, finding: &Finding) -> bool {
        use Doubt::{RunsVary, TooFewOperations, TooFewRuns, WithinNoise};
        let is_exact = finding.level.as_ref().is_some_and(|level| !level.is_lower_bound());
        let suggests_change = finding.quantity == Quantity::THROUGHPUT || finding.severity().ln().abs() > MARGIN.ln();
        let is_open = matches!(
            finding.answer,
            Answer::CannotTell { doubt: RunsVary | TooFewOperations | TooFewRuns | WithinNoise, .. }
        );
        let median = self.findings.iter().find(|median| median.quantity == Quantity::MEDIAN && median.is_harm());
        let is_overtaken = matches!(finding.quantity, Quantity::P99 | Quantity::P90)
            && median
                .and_then(|median| median.level.as_ref())
                .zip(finding.reference.as_ref())
                .is_some_and(|(median, usual)| median.value > MARGIN * usual.value);
        is_exact && suggests_change && is_open && !is_overtaken
    }

    /// Whether a measurement already stands for a quantity.
    pub(super) fn covers(quantity: Quantity) -> bool {
        ORDER.contains(&quantity) || quantity.period == Period::Stretch
    }
}
