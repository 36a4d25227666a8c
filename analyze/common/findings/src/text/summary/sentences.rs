//! Words where the harm of a series begins, and what the largest is.

use super::table::step_name;
use crate::claims::onset::{Conclusion, Extent, Onset, SeriesClaims, Symptom};
use crate::compare::design::group;
use crate::compare::series::{Series, scale};
use crate::compare::{Finding, Level};
use crate::observe::{Quantity, Rate, Unit};
use crate::text::clause::{clause, starts_with_name};
use crate::text::doubts::not_ruled_out;
use crate::text::phrases::in_some_runs;
use crate::text::{Vocabulary, capitalized, enumerate, numbers, reference};

/// Says where harm begins, and what the largest one is. The table has the rest.
pub(super) fn describe(series: &Series<'_>, claims: &SeriesClaims<'_>) -> Vec<String> {
    let wording = Wording { series, vocabulary: vocabulary(series) };
    let mut together = group(&claims.onsets, |a, b| a.extent == b.extent);
    let later = usize::from(claims.earlier_harm.is_none()).min(together.len());
    let largest = |onsets: &[&Onset<'_>]| onsets.iter().map(|onset| onset.largest().size).fold(0.0, f64::max);
    together[later..].sort_by(|a, b| largest(b).total_cmp(&largest(a)));
    let all_largest = claims.onsets.iter().max_by(|a, b| a.largest().size.total_cmp(&b.largest().size));

    let mut sentences = Vec::from_iter(claims.earlier_harm.and_then(|(step, harm)| wording.other_harm(step, harm)));
    for onsets in &together {
        let largest = all_largest.filter(|largest| largest.extent == onsets[0].extent);
        sentences.push(capitalized(&wording.onsets(onsets, largest)));
    }
    sentences.extend(claims.suspicions.iter().map(|onset| capitalized(&wording.suspicion(onset))));
    sentences.extend(claims.later_harm.and_then(|(step, harm)| wording.other_harm(step, harm)));
    sentences.extend(claims.conclusion.iter().map(|conclusion| capitalized(&describe_conclusion(conclusion))));
    sentences.extend(claims.has_no_failures.then(|| format!("No {} failed", wording.vocabulary.operation())));
    sentences
}

/// Says that the harm cannot be blamed on the fault, if that is so.
pub(super) fn doubt_reference(series: &Series<'_>, claims: &SeriesClaims<'_>) -> Option<String> {
    let vocabulary = vocabulary(series);
    Some(capitalized(&reference::with_consequence(
        claims.failing_reference.as_ref()?,
        vocabulary.noun,
        vocabulary.operation(),
    )))
}

fn vocabulary<'a>(series: &Series<'a>) -> Vocabulary<'a> {
    let first = series.first();
    Vocabulary::new(first.kind, "", &first.experiment.manifest.spec)
}

fn describe_conclusion(conclusion: &Conclusion) -> String {
    match conclusion {
        Conclusion::AllClear(undecided) if undecided.is_empty() => "no harm to requests was found".to_owned(),
        Conclusion::AllClear(undecided) => {
            format!("no harm to requests was found, but {}", not_ruled_out("change", undecided))
        }
        Conclusion::NotRuledOut => "harm was neither found nor ruled out".to_owned(),
        Conclusion::NoReference => "there is no time without the fault to compare with".to_owned(),
    }
}

struct Wording<'a> {
    series: &'a Series<'a>,
    vocabulary: Vocabulary<'a>,
}

impl Wording<'_> {
    /// Names steps of a curve, as in `at 5 % and 20 %`.
    fn steps(&self, steps: &[usize]) -> String {
        let names: Vec<_> = steps.iter().map(|&step| step_name(self.series, step)).collect();
        format!("at {}", enumerate(&names, names.len()))
    }

    /// Says in which steps something happened, unless the series has only one.
    fn place(&self, steps: &[usize], what: &str) -> String {
        if self.series.steps.len() == 1 { what.to_owned() } else { format!("{}, {what}", self.steps(steps)) }
    }

    /// Describes symptoms that have the same extent, and the size of the series' `largest` harm if that is among them.
    fn onsets(&self, onsets: &[&Onset<'_>], largest: Option<&Onset<'_>>) -> String {
        let extent = &onsets[0].extent;
        let first = extent.harmed[0];
        let is_mildest = extent.others.iter().chain(&extent.suspect).all(|&step| step > first);
        let is_already = self.series.is_curve() && is_mildest && extent.is_unbroken();
        let has_value = is_already || extent.harmed.len() == 1;
        let has_failures = onsets.iter().any(|onset| onset.symptom == Symptom::Failures);
        let symptoms: Vec<_> =
            onsets.iter().map(|onset| self.symptom(onset, has_value.then_some(0), has_failures)).collect();
        let what = enumerate(&symptoms, symptoms.len());
        let text = if is_already {
            format!("already at {}, {what}", step_name(self.series, first))
        } else if self.series.is_curve() && extent.has_threshold() {
            let level = step_name(self.series, first);
            let is_limit = scale(self.series.first().factors()).is_some_and(|scale| scale.is_falling);
            if is_limit { format!("at {level} and less, {what}") } else { format!("from {level}, {what}") }
        } else {
            self.place(&extent.harmed, &what)
        };
        let climax = largest.filter(|onset| !has_value || onset.largest().position > 0).map(|onset| {
            let position = onset.largest().position;
            format!("; {}", self.place(&[extent.harmed[position]], &self.symptom(onset, Some(position), false)))
        });
        text + &self.qualification(extent) + &climax.unwrap_or_default()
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
            let returns = exceptions.last() < extent.harmed.last();
            text += &if returns {
                format!(" (with a gap {})", self.steps(&exceptions))
            } else {
                format!(", but that was not found {}", self.steps(&exceptions))
            };
        }
        text
    }

    /// With a `position` among the harmed steps, the sentence is about that step, and gives its value. With
    /// `has_failures`, it names failures during the fault.
    fn symptom(&self, onset: &Onset<'_>, position: Option<usize>, has_failures: bool) -> String {
        let has_value = position.is_some();
        let harm = onset.harms[position.unwrap_or(0)];
        let exact = harm.level.as_ref().filter(|level| !level.is_lower_bound());
        let is_total = matches!(harm.quantity, Quantity::MEDIAN | Quantity::P90 | Quantity::P99);
        let request = self.vocabulary.operation();
        let harmed = position.map_or(&onset.extent.harmed[..], |position| &onset.extent.harmed[position..=position]);
        let share = harm
            .level
            .as_ref()
            .filter(|_| has_value)
            .map(|level| format!("{} of ", numbers::level(harm.quantity, level)));
        let share = share.unwrap_or_default();
        match (onset.symptom, exact) {
            (Symptom::Latency, Some(level)) if has_value && is_total => {
                format!("the {} rose to {}", harm.quantity.title(), numbers::value(Unit::Ms, level.value))
            }
            (Symptom::Latency, None)
                if has_value
                    && is_total
                    && let Some(bound) = &harm.level =>
            {
                format!("the {} rose to {}", harm.quantity.title(), numbers::level(harm.quantity, bound))
            }
            (Symptom::Latency, _) => "latency rose".to_owned(),
            (Symptom::Throughput, Some(level)) if has_value && harm.quantity == Quantity::THROUGHPUT => {
                format!("throughput fell to {}", numbers::level(harm.quantity, level))
            }
            (Symptom::Throughput, _) => {
                has_value.then(|| self.lost_rate(harmed[0])).flatten().unwrap_or_else(|| "throughput fell".to_owned())
            }
            (Symptom::MemberThroughput, _) => match harm.ratio.filter(|_| has_value) {
                Some(kept) => {
                    let kept = numbers::value(Unit::Share, kept.value);
                    format!("the slowest member's clients kept {kept} of their throughput")
                }
                None => "the slowest member's clients lost throughput".to_owned(),
            },
            (Symptom::Failures, _) => format!("{share}{request}s failed{}", self.repeats(harmed, Quantity::FAILED)),
            (Symptom::LateFailures, _) => format!(
                "{} failed after the {}{}",
                if has_failures { "others".to_owned() } else { format!("{share}{request}s") },
                self.vocabulary.noun,
                self.repeats(harmed, Quantity::FAILED.after())
            ),
            (Symptom::LeaderChange, _) => {
                format!("the leader changed{}", self.repeats(harmed, Quantity::LEADER_CHANGES))
            }
        }
    }

    /// Says how much of a fixed rate was answered; `None` unless some of it was lost.
    fn lost_rate(&self, step: usize) -> Option<String> {
        let rates: Vec<_> = self.levels(step, Quantity::ACHIEVED_RATE).flat_map(Level::rates).collect();
        let rate = Rate::pool(&rates).filter(|rate| rate.is_lost)?;
        let only = if rate.ops_per_s > 0.0 { "only " } else { "" };
        Some(format!("{only}{rate} {}s a second were answered", self.vocabulary.operation()))
    }

    fn levels(&self, step: usize, quantity: Quantity) -> impl Iterator<Item = &Level> {
        let findings = self.series.steps[step].findings().filter(move |finding| finding.quantity == quantity);
        findings.flat_map(|finding: &Finding| &finding.level)
    }

    /// Says how many repeats had failures or a leader change, unless all of them did.
    fn repeats(&self, steps: &[usize], quantity: Quantity) -> String {
        let describe = |step: usize| {
            let affected = self.levels(step, quantity).flat_map(Level::values).filter(|value| *value > 0.0).count();
            in_some_runs(affected, self.series.steps[step].runs())
        };
        let first = describe(steps[0]);
        if steps.iter().all(|&step| describe(step) == first) { first } else { " in some runs".to_owned() }
    }

    fn other_harm(&self, step: usize, harm: &Finding) -> Option<String> {
        let text = self.place(&[step], &clause(harm, self.vocabulary)?);
        Some(if self.series.steps.len() == 1 && starts_with_name(harm) { text } else { capitalized(&text) })
    }

    fn suspicion(&self, onset: &Onset<'_>) -> String {
        let Vocabulary { noun, .. } = self.vocabulary;
        let request = self.vocabulary.operation();
        let suspect = &onset.extent.suspect;
        let what = match onset.symptom {
            Symptom::Latency => "latency may have risen".to_owned(),
            Symptom::Throughput => "throughput may have fallen".to_owned(),
            Symptom::MemberThroughput => "one member's clients may have lost throughput".to_owned(),
            Symptom::Failures => format!(
                "some {request}s failed{}, perhaps not because of the {noun}",
                self.repeats(suspect, Quantity::FAILED)
            ),
            Symptom::LateFailures => format!(
                "some {request}s failed after the {noun}{}, perhaps not because of it",
                self.repeats(suspect, Quantity::FAILED.after())
            ),
            Symptom::LeaderChange => "the leader may have changed".to_owned(),
        };
        self.place(suspect, &what)
    }
}
