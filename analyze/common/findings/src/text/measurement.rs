//! Words what the clients got, against what they got without the fault.

use super::clause::{FEW, unacknowledged};
use super::phrases::{in_some_runs, main_reason};
use super::{Vocabulary, join_clauses, numbers};
use crate::claims::Basis;
use crate::claims::measurement::Measurement;
use crate::compare::design::with_details;
use crate::compare::{Answer, Doubt, Finding, Level};
use crate::observe::{Quantity, Unit};

/// How a measurement is worded.
#[derive(Debug, Clone, Copy)]
pub(super) struct MeasurementWording<'a> {
    pub(super) vocabulary: Vocabulary<'a>,
    pub(super) basis: Basis<'a>,
    /// Whether each number is followed by its reference.
    pub(super) has_references: bool,
    /// Whether each uncertain change is followed by its doubt.
    pub(super) marks_doubts: bool,
}

impl MeasurementWording<'_> {
    /// Returns all its numbers in one sentence.
    pub(super) fn describe(self, measurement: &Measurement<'_>) -> String {
        join_clauses(&self.clauses(measurement)) + &self.scope(measurement)
    }

    /// Returns a clause for each finding.
    fn clauses(self, measurement: &Measurement<'_>) -> Vec<String> {
        let mut clauses = Vec::new();
        let mut is_first_ratio = true;
        for finding in &measurement.findings {
            let Some(level) = &finding.level else { continue };
            if finding.quantity == Quantity::FAILED {
                clauses.push(self.failures(finding, level, measurement));
            } else {
                let change = if measurement.has_failures() { None } else { throughput_change(finding) };
                clauses.push(self.speed(finding, level, is_first_ratio, self.doubt(finding, measurement).or(change)));
                is_first_ratio = false;
            }
        }
        if measurement.lacks_requests {
            clauses.push("latency is unknown, because no request is known to have run in that time".to_owned());
        }
        clauses
    }

    fn scope(self, measurement: &Measurement<'_>) -> String {
        let runs = measurement.findings.first().map_or(1, |finding| finding.runs);
        if self.gives_ranges() && runs > 1 { format!(" (over {runs} runs)") } else { String::new() }
    }

    /// Runs that are compared with nothing show how much they vary instead.
    fn gives_ranges(self) -> bool {
        matches!(self.basis, Basis::Whole(_) | Basis::Untimed)
    }

    fn failures(self, finding: &Finding, level: &Level, measurement: &Measurement<'_>) -> String {
        let request = self.vocabulary.operation();
        let mut text = match level.events() {
            0 if level.is_lower_bound() => format!("no {request} is known to have failed"),
            0 if measurement.has_later_failures => {
                format!("no {request} failed while the {} lasted", self.vocabulary.noun)
            }
            0 => format!("no {request} failed"),
            // A share would hide how little happens in a short stretch.
            failed if measurement.stretch.is_some() && level.count() < 100 => {
                format!("{failed} of the {} got no acknowledgement", numbers::counted(level.count(), request))
            }
            _ => unacknowledged(level, request),
        };
        if level.events() > 0 {
            let runs = in_some_runs(level.values().filter(|share| *share > 0.0).count(), level.runs());
            let runs = (!runs.is_empty()).then(|| format!("all{runs}"));
            text = with_details(&text, &runs.into_iter().chain(main_reason(level)).collect::<Vec<_>>());
        }
        if let Some(usual) = finding.reference.as_ref().filter(|usual| self.has_references && usual.events() > 0) {
            text +=
                &format!(" against {} without the {}", numbers::level(Quantity::FAILED, usual), self.vocabulary.noun);
        }
        match level.observations.iter().map(|run| run.applied).sum() {
            0 => text,
            1 if level.events() == 1 => text + ", although etcd applied it",
            applied if applied == level.events() => text + ", although etcd applied all of them",
            applied => format!("{text}, although etcd applied at least {applied} of these {}", level.events()),
        }
    }

    /// Describes a throughput or a percentile. The `remark` follows a change.
    fn speed(self, finding: &Finding, level: &Level, is_first: bool, remark: Option<String>) -> String {
        let request = self.vocabulary.operation();
        let count = level.count();
        let subject = if is_first { format!(" of {request}s") } else { String::new() };
        let (what, or_more) = match finding.quantity {
            Quantity::THROUGHPUT => ("throughput was".to_owned(), ""),
            Quantity::MEDIAN if count == 1 => (format!("the only {request} took"), ""),
            Quantity::MEDIAN if count < FEW => (format!("the median of only {count} {request}s was"), ""),
            Quantity::MEDIAN => (format!("the median {request} took"), ""),
            _ if count < FEW => (format!("the slowest {request} took"), ""),
            tail if self.gives_ranges() && level.runs() > 1 => (format!("the {} was", tail.title()), ""),
            Quantity::P99 => (format!("the slowest 1 %{subject} took"), " or more"),
            _ => (format!("the slowest 10 %{subject} took"), " or more"),
        };
        let unit = finding.quantity.unit();
        let value = numbers::value(unit, level.value);
        let mut text = if level.is_lower_bound() {
            format!("{what} at least {value}")
        } else if self.gives_ranges() {
            format!("{what} {}{or_more}", numbers::range(unit, level.range()))
        } else {
            format!("{what} {value}{or_more}")
        };
        if !self.has_references {
            return text;
        }
        let Some(reference) = &finding.reference else { return text };
        let usual = numbers::level(finding.quantity, reference);
        if self.basis == Basis::Thirds && is_first {
            text += &format!(" in the middle third of the run against {usual} in the first");
        } else if self.basis == Basis::Thirds {
            text += &format!(" against {usual}");
        } else if usual == numbers::level(finding.quantity, level) {
            return format!("{text} (as without the {})", self.vocabulary.noun);
        } else {
            text += &format!(" instead of {usual}");
        }
        with_details(&text, remark.as_slice())
    }

    fn doubt(self, finding: &Finding, measurement: &Measurement<'_>) -> Option<String> {
        if finding.answer == Answer::cannot_tell(Doubt::LowerLoad) {
            return Some("at this lower load".to_owned());
        }
        (self.marks_doubts && measurement.may_be_chance(finding)).then(|| "possibly by chance".to_owned())
    }
}

/// Returns the change of a throughput, as in `26 % less`.
fn throughput_change(finding: &Finding) -> Option<String> {
    let ratio = finding.ratio.filter(|ratio| finding.quantity == Quantity::THROUGHPUT && ratio.value > 0.0)?.value;
    let direction = if ratio < 1.0 { "less" } else { "more" };
    Some(format!("{} {direction}", numbers::value(Unit::Share, (ratio - 1.0).abs())))
}
