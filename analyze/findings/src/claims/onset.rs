//! Finds where in a series each kind of harm begins, and what else is said about the series.

use std::collections::BTreeSet;

use super::all_clear::points_to_harm;
use super::reference::FailingReference;
use super::relevance::{distinct_harms, undecided};
use crate::judge::series::{Series, Step};
use crate::judge::{Finding, Level};
use crate::observe::Quantity;

/// A kind of harm whose beginning is named.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Symptom {
    Latency,
    Throughput,
    Failures,
    LeaderChange,
}

impl Symptom {
    const ALL: [Self; 4] = [Self::Latency, Self::Throughput, Self::Failures, Self::LeaderChange];

    fn from_finding(finding: &Finding) -> Option<Self> {
        let quantity = finding.quantity;
        match quantity.measure() {
            _ if quantity.is_app() => None,
            Quantity::Failed => Some(Self::Failures),
            Quantity::Throughput | Quantity::FellBehind => Some(Self::Throughput),
            Quantity::LeaderChanges => Some(Self::LeaderChange),
            // Requests that failed immediately did not wait.
            _ if finding.level.as_ref().is_some_and(Level::has_failed_early) => None,
            _ if quantity.quantile().is_some() && quantity == quantity.during() => Some(Self::Latency),
            _ => None,
        }
    }

    fn findings<'a>(self, step: &Step<'a>) -> impl Iterator<Item = &'a Finding> {
        step.findings().filter(move |finding| Self::from_finding(finding) == Some(self))
    }

    /// Returns the finding that shows it best: the largest change among those that the table has.
    fn find_harm<'a>(self, step: &Step<'a>) -> Option<&'a Finding> {
        let harms = self.findings(step).filter(|finding| finding.is_harm());
        let is_shown = |harm: &Finding| {
            matches!(harm.quantity, Quantity::Median | Quantity::P99 | Quantity::Throughput | Quantity::AchievedRate)
        };
        harms.max_by(|a, b| is_shown(a).cmp(&is_shown(b)).then(a.severity().total_cmp(&b.severity())))
    }
}

/// Which steps of a series have a symptom. Each recorded step is in one of the lists, as its index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Extent {
    /// Their verdicts have the harm.
    pub(crate) harmed: Vec<usize>,
    /// They point to it, without showing it.
    pub(crate) suspect: Vec<usize>,
    /// It was not found in them, which need not mean that they are unharmed.
    pub(crate) others: Vec<usize>,
}

impl Extent {
    /// Returns the steps after the first harmed one in which the harm was not found.
    pub(crate) fn exceptions(&self) -> Vec<usize> {
        let Some(first) = self.harmed.first() else { return Vec::new() };
        self.others.iter().copied().filter(|step| step > first).collect()
    }

    /// Whether each recorded step from the first harmed one on has the harm.
    pub(crate) fn is_unbroken(&self) -> bool {
        self.harmed.first().is_some_and(|first| self.others.iter().chain(&self.suspect).all(|step| step < first))
    }
}

/// A symptom, and where it was found.
#[derive(Debug)]
pub(crate) struct Onset<'a> {
    pub(crate) symptom: Symptom,
    pub(crate) extent: Extent,
    /// One for each harmed step.
    pub(crate) harms: Vec<&'a Finding>,
}

impl<'a> Onset<'a> {
    fn new(symptom: Symptom, series: &Series<'a>) -> Self {
        let mut onset = Self { symptom, extent: Extent::default(), harms: Vec::new() };
        for (index, step) in series.steps.iter().enumerate().filter(|(_, step)| !step.parts.is_empty()) {
            if let Some(harm) = symptom.find_harm(step) {
                onset.extent.harmed.push(index);
                onset.harms.push(harm);
            } else if symptom.findings(step).any(|finding| points_to_harm(finding)) {
                onset.extent.suspect.push(index);
            } else {
                onset.extent.others.push(index);
            }
        }
        onset
    }
}

/// What is said about a series.
#[derive(Debug)]
pub(crate) struct SeriesClaims<'a> {
    /// Present if the harm cannot be blamed on the fault.
    pub(crate) failing_reference: Option<FailingReference>,
    /// The symptoms that were found, the earliest first.
    pub(crate) onsets: Vec<Onset<'a>>,
    /// Those that are only suspected, as far as they add something.
    pub(crate) suspicions: Vec<Onset<'a>>,
    /// Another harm, with its step, if it comes before any symptom.
    pub(crate) other_harm: Option<(usize, &'a Finding)>,
    pub(crate) reassurance: Option<Reassurance>,
}

/// The last thing that is said about a series.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Reassurance {
    /// There is harm, but every request is known to have succeeded.
    NoFailures,
    /// No harm was found, although these quantities may have changed.
    AllClear(BTreeSet<Quantity>),
    /// Nothing shows harm, but the condition of an all-clear does not hold.
    NotRuledOut,
    NoReference,
}

impl<'a> SeriesClaims<'a> {
    pub(crate) fn new(series: &Series<'a>) -> Self {
        let all = Symptom::ALL.map(|symptom| Onset::new(symptom, series));
        let (mut onsets, mut suspicions): (Vec<_>, Vec<_>) = all.into_iter().partition(|onset| !onset.harms.is_empty());
        onsets.sort_by_key(|onset| onset.extent.harmed[0]);
        suspicions.retain(|onset| {
            !onset.extent.suspect.is_empty()
                && (onsets.is_empty() || matches!(onset.symptom, Symptom::Failures | Symptom::Throughput))
        });
        let first_harmed = onsets.first().map_or(series.steps.len(), |onset| onset.extent.harmed[0]);
        let other_harm = series.steps[..first_harmed]
            .iter()
            .enumerate()
            .find_map(|(index, step)| Some((index, *distinct_harms(&step.findings().collect::<Vec<_>>()).first()?)));
        let has_harm = !onsets.is_empty() || other_harm.is_some();
        Self {
            failing_reference: FailingReference::find(series.parts().flat_map(|part| &part.findings)),
            reassurance: Reassurance::find(series, has_harm, !suspicions.is_empty()),
            onsets,
            suspicions,
            other_harm,
        }
    }
}

impl Reassurance {
    fn find(series: &Series<'_>, has_harm: bool, has_suspicion: bool) -> Option<Self> {
        let findings = series.parts().flat_map(|part| &part.findings);
        if findings.clone().all(|finding| finding.reference.is_none()) {
            Some(Self::NoReference)
        } else if has_harm {
            let has_no_failures = !series.is_incomplete && failures(series).all(is_known_zero);
            has_no_failures.then_some(Self::NoFailures)
        } else if !series.is_incomplete && series.parts().all(|part| part.is_all_clear) {
            let is_named = |finding: &&Finding| match Symptom::from_finding(finding) {
                // The table shows that none failed, unless that was not recorded.
                Some(Symptom::Failures) => finding.level.is_none(),
                symptom => symptom.is_some() && finding.ratio.is_some(),
            };
            Some(Self::AllClear(undecided(findings.filter(is_named))))
        } else {
            (!has_suspicion).then_some(Self::NotRuledOut)
        }
    }
}

fn failures<'a>(series: &Series<'a>) -> impl Iterator<Item = &'a Finding> {
    series.steps.iter().flat_map(|step| Symptom::Failures.findings(step))
}

fn is_known_zero(failures: &Finding) -> bool {
    let level = failures.level.as_ref();
    level.is_some_and(|level| level.events() == 0 && !level.is_lower_bound() && level.runs() == failures.runs)
}
