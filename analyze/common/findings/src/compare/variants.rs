//! Compares variants of one experiment with each other, such as versions of etcd or numbers of members.

use run_folder::spec::{Effect, FaultKind, FaultSpec};

use crate::compare::rules::{changed, mark_chance, mark_incomplete};
use crate::compare::stretches;
use crate::compare::{Answer, Certainty, Doubt, Finding, Level, compare};
use crate::observe::{Observations, Quantity, Unit};

/// Members wait for a random time before an election, which moved the medians of like runs sevenfold.
const BETWEEN_ELECTIONS: f64 = 10.0;
/// A count or a time differs plainly if each run of one variant has this many times as much as each run of the other,
const PLAIN_RATIO: f64 = 2.5;
/// and also this much more of all requests or leases,
const PLAIN_SHARE: f64 = 0.25;
/// or this much more time without a write.
const PLAIN_GAP_MS: f64 = 2000.0;

/// Two variants and how the first differs from the second.
#[derive(Debug, Clone, PartialEq)]
pub struct Variants {
    /// Name of the variant that the findings describe.
    pub name: String,
    /// Name of their reference.
    pub other: String,
    /// The result of [`crate::compare`].
    pub findings: Vec<Finding>,
}

/// The repeats of one variant.
#[derive(Debug, Clone, Default)]
pub struct Variant {
    /// Its name in sentences.
    pub name: String,
    /// One for each run.
    pub runs: Vec<Observations>,
    /// The faults of each run.
    pub faults: Vec<FaultSpec>,
    /// Whether planned repeats, or the end of a recording, are missing.
    pub is_incomplete: bool,
    /// Its sweep, if it has one.
    pub sweep: Option<String>,
    /// See [`run_folder::manifest::SweepPlace::extension`].
    pub extension: Option<u32>,
}

impl Variant {
    /// Pools a quantity over the runs.
    pub fn level(&self, quantity: Quantity) -> Option<Level> {
        Level::new(quantity, self.runs.iter().filter_map(|run| run.get(quantity)).cloned().collect())
    }

    /// Returns how it differs from `other`. `tests` is the number of pairs that are compared in all.
    pub fn compare(&self, other: &Self, tests: usize, margin: f64) -> Variants {
        let mut findings = self.compare_as_measured(other, tests, margin);
        for finding in &mut findings {
            if let Some(doubt) = self.find_doubt(other, finding) {
                finding.withdraw(doubt);
            }
        }
        if self.has_repeats_to_drop() || other.has_repeats_to_drop() {
            let [own, other] = [self, other].map(Self::without_disturbed_repeats);
            let mut settled = own.compare_as_measured(&other, tests, margin);
            // Events that the other repeats had did happen.
            settled.retain(|settled| {
                let is_decided =
                    settled.answer.is_change() || (settled.ratio.is_some() && settled.answer.doubt().is_none());
                is_decided && own.find_doubt(&other, settled).is_none()
            });
            for finding in findings.iter_mut().filter(|finding| finding.answer.doubt().is_some()) {
                if let Some(settled) = settled.iter().find(|settled| settled.quantity == finding.quantity) {
                    finding.settle(settled.answer);
                }
            }
        }
        findings.sort_by(Finding::reading_order);
        Variants { name: self.name.clone(), other: other.name.clone(), findings }
    }

    fn compare_as_measured(&self, other: &Self, tests: usize, margin: f64) -> Vec<Finding> {
        let by_stretch = stretches::compare(&self.runs, &other.runs, tests, margin);
        let mut findings = stretches::apply(compare(&self.runs, &other.runs, tests, margin), &by_stretch);
        let is_random = chance_factor(&self.faults, &other.faults).is_some();
        if !is_random && !self.may_fail_by_chance() && !other.may_fail_by_chance() {
            findings.iter_mut().for_each(state_plain_difference);
        }
        if self.is_incomplete || other.is_incomplete {
            findings = mark_incomplete(findings);
        }
        if self.runs.len().min(other.runs.len()) == 1 {
            let elections = (self.has_election() && other.has_election()).then_some(BETWEEN_ELECTIONS);
            if let Some(factor) = chance_factor(&self.faults, &other.faults).or(elections) {
                findings = mark_chance(findings, factor);
            }
        }
        share_certainty(&mut findings);
        findings
    }

    /// Returns why an answer may be an artefact. A disturbed variant can win, but not lose; one with a gap only lose.
    fn find_doubt(&self, other: &Self, finding: &Finding) -> Option<Doubt> {
        let quantity = finding.quantity;
        let may_have_drifted = self.sweep == other.sweep && self.extension != other.extension;
        if may_have_drifted && quantity.is_ratio() && finding.ratio.is_some() {
            return Some(Doubt::Drift);
        }
        let looks_worse = self.why_too_slow(quantity).or(other.why_too_fast(quantity));
        let looks_better = self.why_too_fast(quantity).or(other.why_too_slow(quantity));
        match finding.answer {
            Answer::Worse(_) => looks_worse,
            Answer::Better(_) => looks_better,
            // Neither had any harm.
            Answer::Unchanged { certainty: Certainty::Observed, .. } => {
                self.why_too_fast(quantity).or(other.why_too_fast(quantity))
            }
            Answer::Unchanged { .. } => looks_worse.or(looks_better),
            _ => None,
        }
    }

    fn why_too_slow(&self, quantity: Quantity) -> Option<Doubt> {
        let run = self.runs.iter().find(|run| run.distortion.may_worsen(quantity))?;
        Some(if run.distortion.is_saturated { Doubt::ClientSaturated } else { Doubt::Disturbed })
    }

    fn why_too_fast(&self, quantity: Quantity) -> Option<Doubt> {
        self.runs.iter().any(|run| run.distortion.may_hide(quantity)).then_some(Doubt::LogGap)
    }

    /// Whether some repeats were disturbed while they were measured, but not all.
    fn has_repeats_to_drop(&self) -> bool {
        self.runs.iter().any(is_disturbed) && !self.runs.iter().all(is_disturbed)
    }

    fn without_disturbed_repeats(&self) -> Self {
        let mut variant = self.clone();
        if self.has_repeats_to_drop() {
            variant.runs.retain(|run| !is_disturbed(run));
        }
        variant
    }

    /// Whether the failures and outages of its few runs may be chance. An election takes a random time. And when a member
    /// wakes from a pause, the requests that waited for it are lost in some runs and answered in others.
    fn may_fail_by_chance(&self) -> bool {
        let has_pause = self.faults.iter().any(|fault| fault.effect == Effect::Pause);
        self.has_election() || (has_pause && self.runs.len() == 1)
    }

    fn has_election(&self) -> bool {
        self.level(Quantity::LEADER_CHANGES).is_some_and(|changes| changes.events() > 0)
    }
}

/// States a large difference in failures or in the time without a write, however few the runs are.
fn state_plain_difference(finding: &mut Finding) {
    let (Some(level), Some(reference)) = (&finding.level, &finding.reference) else { return };
    let least_difference = match finding.quantity {
        Quantity::LONGEST_GAP | Quantity::GAP_DURING => PLAIN_GAP_MS,
        quantity if quantity.unit() == Unit::Share => PLAIN_SHARE,
        _ => return,
    };
    if finding.answer.doubt() != Some(Doubt::TooFewRuns) {
        return;
    }
    let is_worse = level.value > reference.value;
    let (higher, lower) = if is_worse { (level, reference) } else { (reference, level) };
    let (least, _) = higher.range();
    let (_, most) = lower.range();
    if least - most >= least_difference && least >= PLAIN_RATIO * most {
        finding.answer = changed(is_worse, Certainty::EveryRun);
    }
}

/// At a fixed rate, the requests that failed are missing from the throughput. So if they explain its difference, and one
/// of the two is certain, the other is too.
fn share_certainty(findings: &mut [Finding]) {
    let find = |quantity| findings.iter().position(|finding| finding.quantity == quantity);
    let (Some(failed), Some(rate)) = (find(Quantity::FAILED), find(Quantity::ACHIEVED_RATE)) else { return };
    let (Some(own), Some(other)) = (&findings[failed].level, &findings[failed].reference) else { return };
    let Some(ratio) = findings[rate].ratio else { return };
    let explained = ((1.0 - own.value) / (1.0 - other.value)).ln() / ratio.value.ln();
    if explained.is_nan() || explained < 0.5 {
        return;
    }
    for (certain, open) in [(failed, rate), (rate, failed)] {
        let lacks_runs = matches!(findings[open].answer.doubt(), Some(Doubt::TooFewRuns | Doubt::RunsVary));
        if findings[certain].answer.is_change() && lacks_runs {
            findings[open].answer = findings[certain].answer;
        }
    }
}

fn is_disturbed(run: &Observations) -> bool {
    run.distortion.may_worsen(Quantity::SLOWEST)
}

/// Returns the factor by which single runs with these faults may differ by chance, if either drops packets at random.
/// Such a run has only a handful of TCP stalls, which decide its percentiles.
pub fn chance_factor(a: &[FaultSpec], b: &[FaultSpec]) -> Option<f64> {
    /// The medians of recorded repeats with 20 % loss differ fivefold.
    const BETWEEN_DIFFERENT_FAULTS: f64 = 10.0;
    let is_random = a.iter().chain(b).any(|fault| random_kind(fault.effect).is_some());
    let [a, b] = [a, b].map(|faults| Vec::from_iter(faults.iter().map(|fault| (fault.effect, &fault.target))));
    (is_random && !a.is_empty() && !b.is_empty()).then_some(if a == b {
        f64::INFINITY
    } else {
        BETWEEN_DIFFERENT_FAULTS
    })
}

/// Returns the kind of a fault that drops packets at random.
pub(crate) fn random_kind(effect: Effect) -> Option<FaultKind> {
    match effect {
        Effect::Loss { .. } => Some(FaultKind::Loss),
        Effect::Gemodel { .. } => Some(FaultKind::Gemodel),
        Effect::Corrupt { .. } => Some(FaultKind::Corrupt),
        _ => None,
    }
}

/// Returns the number of unordered pairs.
pub fn count_pairs(variants: usize) -> usize {
    variants * variants.saturating_sub(1) / 2
}
