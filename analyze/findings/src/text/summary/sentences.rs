//! Words where the harm of a series begins.

use super::table::step_name;
use crate::claims::onset::{Extent, Onset, Reassurance, SeriesClaims, Symptom};
use crate::judge::design::group;
use crate::judge::series::Series;
use crate::observe::{Quantity, Unit};
use crate::text::clause::{clause, starts_with_name};
use crate::text::doubts::not_ruled_out;
use crate::text::{Subject, capitalized, enumerate, numbers, reference};

/// The most steps that a clause names.
const NAMED_MAX: usize = 3;

/// Returns a sentence about the first harm, and one about the rest. Doubts about the reference precede them.
pub(super) fn describe(series: &Series<'_>) -> String {
    let first = series.first();
    let wording = Wording { series, subject: Subject::new(first.kind, "", &first.experiment.manifest.spec) };
    let claims = SeriesClaims::new(series);
    let mut clauses = Vec::new();
    let mut keeps_case = false;
    if let Some((step, harm)) = claims.other_harm {
        keeps_case = series.steps.len() == 1 && starts_with_name(harm);
        clauses.extend(clause(harm, wording.subject).map(|what| wording.place(&[step], &what)));
    }
    let together = group(&claims.onsets, |a, b| a.extent == b.extent);
    clauses.extend(together.iter().map(|onsets| wording.onsets(onsets)));
    clauses.extend(claims.suspicions.iter().map(|onset| wording.suspicion(onset)));
    clauses.extend(claims.reassurance.iter().map(|reassurance| wording.reassurance(reassurance)));

    let mut sentences = Vec::new();
    if let Some(failing) = &claims.failing_reference {
        let subject = wording.subject;
        sentences.push(capitalized(&reference::with_consequence(failing, subject.noun, subject.operation())) + ".");
    }
    if let Some((earliest, rest)) = clauses.split_first() {
        sentences.push(if keeps_case { earliest.clone() } else { capitalized(earliest) } + ".");
        sentences.extend((!rest.is_empty()).then(|| capitalized(&rest.join("; ")) + "."));
    }
    sentences.join(" ")
}

struct Wording<'a> {
    series: &'a Series<'a>,
    subject: Subject<'a>,
}

impl Wording<'_> {
    /// Names steps, as in `at 5 % and 20 %` and `in slow-leader`.
    fn steps(&self, steps: &[usize]) -> String {
        let names: Vec<_> = steps.iter().map(|&step| step_name(self.series, step)).collect();
        if self.series.is_curve() {
            format!("at {}", enumerate(&names, names.len()))
        } else if steps.len() == self.series.steps.len() {
            if steps.len() == 2 { "in both".to_owned() } else { format!("in all {}", steps.len()) }
        } else {
            format!("in {}", enumerate(&names, NAMED_MAX))
        }
    }

    /// Says in which steps something happened, unless the series has only one.
    fn place(&self, steps: &[usize], what: &str) -> String {
        if self.series.steps.len() == 1 { what.to_owned() } else { format!("{}, {what}", self.steps(steps)) }
    }

    /// Describes symptoms that have the same extent.
    fn onsets(&self, onsets: &[&Onset<'_>]) -> String {
        let extent = &onsets[0].extent;
        let first = extent.harmed[0];
        let is_mildest = extent.others.iter().chain(&extent.suspect).all(|&step| step > first);
        let is_already = self.series.is_curve() && is_mildest && extent.is_unbroken();
        let has_value = is_already || extent.harmed.len() == 1;
        let symptoms: Vec<_> = onsets.iter().map(|onset| self.symptom(onset, has_value)).collect();
        let what = enumerate(&symptoms, symptoms.len());
        let text = if is_already {
            format!("already at {}, {what}", step_name(self.series, first))
        } else if self.series.is_curve() && extent.is_unbroken() && extent.harmed.len() > 1 {
            format!("from {}, {what}", step_name(self.series, first))
        } else {
            self.place(&extent.harmed, &what)
        };
        text + &self.qualification(extent)
    }

    /// Says what keeps the harmed steps from being the whole story.
    fn qualification(&self, extent: &Extent) -> String {
        let mut text = String::new();
        let mut milder = self.series.steps[..extent.harmed[0]].iter();
        if !extent.suspect.is_empty() {
            text += &format!(" (perhaps also {})", self.steps(&extent.suspect));
        } else if milder.any(|step| step.parts.is_empty()) {
            text += " (a milder level is missing)";
        }
        let exceptions = extent.exceptions();
        if self.series.is_curve() && !exceptions.is_empty() {
            text += &format!(", but that was not found {}", self.steps(&exceptions));
        }
        text
    }

    /// With `has_value`, a latency gets its value at the first harmed step.
    fn symptom(&self, onset: &Onset<'_>, has_value: bool) -> String {
        let is_only_pinned = onset
            .harms
            .iter()
            .all(|harm| matches!(harm.quantity, Quantity::PinnedThroughput | Quantity::StretchPinnedThroughput));
        let harm = onset.harms[0];
        let exact = harm.level.as_ref().filter(|level| !level.is_lower_bound());
        let is_total = matches!(harm.quantity, Quantity::Median | Quantity::P90 | Quantity::P99);
        match (onset.symptom, exact) {
            (Symptom::Latency, Some(level)) if has_value && is_total => {
                format!("the {} rose to {}", harm.quantity.title(), numbers::value(Unit::Ms, level.value))
            }
            (Symptom::Latency, _) => "latency rose".to_owned(),
            (Symptom::Throughput, _) if is_only_pinned => "one member's clients lost throughput".to_owned(),
            (Symptom::Throughput, _) => "throughput fell".to_owned(),
            (Symptom::Failures, _) => format!("{}s failed", self.subject.operation()),
            (Symptom::LeaderChange, _) => "the leader changed".to_owned(),
        }
    }

    fn suspicion(&self, onset: &Onset<'_>) -> String {
        let what = match onset.symptom {
            Symptom::Latency => "latency may have risen".to_owned(),
            Symptom::Throughput => "throughput may have fallen".to_owned(),
            Symptom::Failures => format!("some {}s failed, perhaps not because of the fault", self.subject.operation()),
            Symptom::LeaderChange => "the leader may have changed".to_owned(),
        };
        self.place(&onset.extent.suspect, &what)
    }

    fn reassurance(&self, reassurance: &Reassurance) -> String {
        match reassurance {
            Reassurance::NoFailures => format!("no {} failed", self.subject.operation()),
            Reassurance::AllClear(undecided) if undecided.is_empty() => "no harm to requests was found".to_owned(),
            Reassurance::AllClear(undecided) => {
                format!("no harm to requests was found, but {}", not_ruled_out("change", undecided))
            }
            Reassurance::NotRuledOut => "no harm is certain, but it is not ruled out".to_owned(),
            Reassurance::NoReference => "there is no time without the fault to compare with".to_owned(),
        }
    }
}
