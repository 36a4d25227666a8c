//! Finds where in a series each kind of harm begins, and what else is said about the series.

use std::collections::BTreeSet;

use super::all_clear::points_to_harm;
use super::largest;
use super::reference::FailingReference;
use super::relevance::{distinct_harms, harm_kind, undecided};
use crate::compare::design::group;
use crate::compare::series::{Series, Step};
use crate::compare::variants::random_kind;
use crate::compare::{Finding, Level};
use crate::observe::{Measure, Period, Quantity, Subject};

/// A kind of harm whose beginning is named.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Symptom {
    Latency,
    Throughput,
    /// That of the pinned clients that lost the most.
    MemberThroughput,
    /// Failures after the fault.
    LateFailures,
    LeaderChange,
    Failures,
}

impl Symptom {
    const ALL: [Self; 6] = [
        Self::Latency,
        Self::Throughput,
        Self::MemberThroughput,
        Self::Failures,
        Self::LateFailures,
        Self::LeaderChange,
    ];

    fn from_finding(finding: &Finding) -> Option<Self> {
        let quantity = finding.quantity;
        match quantity.measure {
            _ if quantity.is_app() => None,
            Measure::Failed if quantity.period == Period::After => Some(Self::LateFailures),
            Measure::Failed => Some(Self::Failures),
            Measure::Throughput if quantity.subject == Subject::PinnedClients => Some(Self::MemberThroughput),
            Measure::Throughput | Measure::AchievedRate | Measure::FellBehind => Some(Self::Throughput),
            Measure::LeaderChanges => Some(Self::LeaderChange),
            // Requests that failed immediately did not wait.
            _ if finding.level.as_ref().is_some_and(Level::has_failed_early) => None,
            _ if quantity.quantile().is_some() && !quantity.is_repeated_after_fault() => Some(Self::Latency),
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
            matches!(harm.quantity, Quantity::MEDIAN | Quantity::P99 | Quantity::THROUGHPUT | Quantity::ACHIEVED_RATE)
        };
        harms.max_by(|a, b| is_shown(a).cmp(&is_shown(b)).then(a.severity().total_cmp(&b.severity())))
    }
}

/// Returns the harms of a step that are no [`Symptom`], such as an outage or a slow recovery: one of each kind for each
/// of its parts.
pub(crate) fn other_harms<'a>(step: &Step<'a>) -> Vec<&'a Finding> {
    let is_other = |harm: &&Finding| match harm.quantity {
        quantity if quantity.is_incident() => true,
        Quantity::SLOWEST => Symptom::Latency.find_harm(step).is_none(),
        quantity if quantity == Quantity::MEDIAN.after() => {
            !step.findings().any(|other| other.quantity == Quantity::CLIENTS_NOT_RECOVERED && other.is_harm())
        }
        quantity => {
            Symptom::from_finding(harm).is_none()
                && (quantity.quantile().is_none() || quantity.is_repeated_after_fault())
        }
    };
    let kinds = step.parts.iter().flat_map(|part| {
        let harms = distinct_harms(&part.findings.iter().collect::<Vec<_>>());
        group(harms.into_iter().filter(is_other), |a, b| harm_kind(a.quantity) == harm_kind(b.quantity))
    });
    let typical =
        kinds.filter_map(|alike| alike.into_iter().min_by_key(|harm| harm_kind(harm.quantity) != harm.quantity));
    typical.collect()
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

    /// Whether the harm may be said to begin at its first step: nearly all stronger ones have it, and the others can be named.
    pub(crate) fn has_threshold(&self) -> bool {
        let exceptions = self.exceptions();
        self.harmed.len() > exceptions.len() + 1
            && exceptions.last() < self.harmed.last()
            && self.suspect.last() < self.harmed.first()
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

/// Where a symptom was worst.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Largest {
    /// Among the harmed steps.
    pub(crate) position: usize,
    /// See [`largest::size`].
    pub(crate) size: f64,
}

impl<'a> Onset<'a> {
    /// Of equal harms, it takes the earliest.
    pub(crate) fn largest(&self) -> Largest {
        let sizes =
            self.harms.iter().enumerate().map(|(position, harm)| Largest { position, size: largest::size(harm) });
        sizes.rev().max_by(|a, b| a.size.total_cmp(&b.size)).expect("an onset has a harm")
    }

    fn new(symptom: Symptom, series: &Series<'a>) -> Self {
        let mut onset = Self { symptom, extent: Extent::default(), harms: Vec::new() };
        for (index, step) in series.steps.iter().enumerate().filter(|(_, step)| !step.parts.is_empty()) {
            if let Some(harm) = symptom.find_harm(step) {
                onset.extent.harmed.push(index);
                onset.harms.push(harm);
            } else if symptom.findings(step).any(points_to_harm) {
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
    /// The first of the [`other_harms`] with its step, if that comes before any symptom.
    pub(crate) earlier_harm: Option<(usize, &'a Finding)>,
    /// Otherwise the most serious of them that is no incident, where it begins. Incidents precede all series.
    pub(crate) later_harm: Option<(usize, &'a Finding)>,
    pub(crate) conclusion: Option<Conclusion>,
    /// Whether every request is known to have succeeded, unless the conclusion covers that.
    pub(crate) has_no_failures: bool,
}

/// What is said about a series without any harm.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Conclusion {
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
            !onset.extent.suspect.is_empty() && (onsets.is_empty() || onset.symptom != Symptom::Latency)
        });
        let first_symptom = onsets.first().map_or(series.steps.len(), |onset| onset.extent.harmed[0]);
        let steps = series.steps.iter().enumerate();
        let harms = steps.flat_map(|(index, step)| other_harms(step).into_iter().map(move |harm| (index, harm)));
        let earlier_harm = harms.clone().next().filter(|&(step, _)| step < first_symptom);
        let later_harms = harms.filter(|(_, harm)| earlier_harm.is_none() && !harm.quantity.is_incident());
        let findings = series.parts().flat_map(|part| &part.findings);
        let conclusion = Conclusion::find(series, findings.clone().any(Finding::is_harm), !suspicions.is_empty());
        let mut failures =
            findings.clone().filter(|finding| finding.quantity.is_failed_share() && !finding.quantity.is_app());
        Self {
            failing_reference: FailingReference::find(findings),
            earlier_harm,
            later_harm: later_harms.min_by_key(|(_, harm)| harm.quantity),
            has_no_failures: !series.is_incomplete
                && failures.all(is_known_zero)
                && !matches!(conclusion, Some(Conclusion::AllClear(_))),
            conclusion,
            onsets,
            suspicions,
        }
    }

    /// Returns the steps on both sides of each threshold that rests on a single run of a random fault.
    pub(crate) fn chance_steps(&self, series: &Series<'_>) -> BTreeSet<usize> {
        let fault = series.first().factors().condition.faults.first();
        if !series.is_curve() || fault.and_then(|fault| random_kind(fault.effect)).is_none() {
            return BTreeSet::new();
        }
        // At the mildest level, a harm has no threshold.
        let onsets = self.onsets.iter().filter(|onset| onset.symptom != Symptom::LateFailures);
        let firsts = onsets.map(|onset| onset.extent.harmed[0]).filter(|&first| first > 0);
        let pairs = firsts.map(|first| [first - 1, first]);
        pairs.filter(|pair| pair.iter().any(|&step| series.steps[step].runs() == 1)).flatten().collect()
    }
}

impl Conclusion {
    fn find(series: &Series<'_>, has_harm: bool, has_suspicion: bool) -> Option<Self> {
        let findings = series.parts().flat_map(|part| &part.findings);
        if findings.clone().all(|finding| finding.reference.is_none()) {
            Some(Self::NoReference)
        } else if has_harm {
            None
        } else if !series.is_incomplete && series.parts().all(|part| part.is_all_clear) {
            let is_named = |finding: &&Finding| match Symptom::from_finding(finding) {
                // The table shows that none failed, unless that was not recorded.
                Some(Symptom::Failures | Symptom::LateFailures) => finding.level.is_none(),
                symptom => symptom.is_some() && finding.ratio.is_some(),
            };
            Some(Self::AllClear(undecided(findings.filter(is_named))))
        } else {
            (!has_suspicion).then_some(Self::NotRuledOut)
        }
    }
}

fn is_known_zero(failures: &Finding) -> bool {
    let level = failures.level.as_ref();
    level.is_some_and(|level| level.events() == 0 && !level.is_lower_bound() && level.runs() == failures.runs)
}
