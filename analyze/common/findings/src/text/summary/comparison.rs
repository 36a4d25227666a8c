//! Words which variant of a series is better, and at what price.

use super::{SENTENCES_MAX, WORDS_MAX, count_words, harms, sentences};
use crate::claims::rivals::Rivalry;
use crate::claims::tradeoff::Tradeoff;
use crate::compare::design::{Choice, Setting, group};
use crate::compare::series::{Series, Step};
use crate::compare::{Answer, Doubt, Finding};
use crate::observe::{MARGIN, Quantity, Unit};
use crate::text::doubts::reason_clause;
use crate::text::{capitalized, enumerate, numbers, settings};

/// The most gains, and the most costs, that a sentence names.
const CHANGES_MAX: usize = 2;
const SPEEDS: [Quantity; 4] = [Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P90, Quantity::P99];

/// Returns a sentence for each dimension, those with a certain difference first, in as much detail as fits. If there is
/// room, another one says what the fault did to the better variant.
pub(super) fn describe(series: &Series<'_>, rivalries: &[Rivalry]) -> Vec<String> {
    let mut comparisons: Vec<_> = rivalries
        .iter()
        .map(|rivalry| Comparison { series, rivalry, tradeoff: Tradeoff::find(&rivalry.pairs) })
        .collect();
    comparisons.sort_by_key(|comparison| match &comparison.tradeoff {
        Some(tradeoff) => u8::from(!tradeoff.is_certain()),
        None => 2,
    });
    comparisons.truncate(SENTENCES_MAX);
    let mut sentences = Vec::new();
    for changes_max in (1..=CHANGES_MAX).rev() {
        sentences = comparisons.iter().map(|comparison| comparison.describe(changes_max)).collect();
        if let [only] = comparisons.as_slice() {
            sentences.extend(only.describe_better_variant().or_else(|| only.describe_shared_failures()));
        }
        if count_words(&sentences) <= WORDS_MAX {
            break;
        }
    }
    if let [only] = comparisons.as_slice()
        && count_words(&sentences) > WORDS_MAX
    {
        sentences.truncate(1);
        sentences.extend(only.describe_shared_failures());
    }
    sentences
}

struct Comparison<'a> {
    series: &'a Series<'a>,
    rivalry: &'a Rivalry,
    tradeoff: Option<Tradeoff<'a>>,
}

impl Comparison<'_> {
    fn describe(&self, changes_max: usize) -> String {
        let Some(tradeoff) = &self.tradeoff else { return self.describe_similarity() };
        let [earlier, later] = tradeoff.steps.map(|step| &self.series.steps[step]);
        let doubt = tradeoff.findings().next().and_then(|finding| finding.answer.doubt());
        let doubt = if tradeoff.is_certain() { None } else { doubt };
        if let Some(doubt @ (Doubt::Disturbed | Doubt::ClientSaturated)) = doubt {
            let slower = if tradeoff.gains.is_empty() { later } else { earlier };
            let cause = if doubt == Doubt::Disturbed { "Other programs" } else { "A saturated load generator" };
            let runs = settings::list(&slower.choices.concat());
            return format!("{cause} disturbed the result with {runs}, so it cannot be compared");
        }
        let gains = describe_changes(&tradeoff.gains, true, changes_max);
        let costs = describe_changes(&tradeoff.costs, false, changes_max);
        let changes: Vec<_> = gains.into_iter().chain(costs).collect();
        let (varied, shared) = self.split(later);
        let context = if shared.is_empty() { String::new() } else { format!("with {}, ", settings::list(&shared)) };
        let remark = match doubt {
            Some(doubt) => format!(" (not certain: {})", reason_clause(doubt)),
            None => [earlier, later].into_iter().find_map(describe_pinning).unwrap_or_default(),
        };
        let replaced = self.split(earlier).0;
        // A bare value is clear only if it is one setting's, and reads like the other value.
        let is_clear = matches!(replaced.as_slice(), [setting] if setting.key != "attach");
        let replaced = if is_clear { settings::cell(&replaced) } else { settings::list(&replaced) };
        capitalized(&format!(
            "{context}{} instead of {replaced} {}{remark}",
            settings::list(&varied),
            changes.join(", but ")
        ))
    }

    fn describe_better_variant(&self) -> Option<String> {
        let tradeoff = self.tradeoff.as_ref().filter(|tradeoff| tradeoff.is_certain())?;
        let [earlier, later] = tradeoff.steps.map(|step| &self.series.steps[step]);
        let better = match [&tradeoff.gains, &tradeoff.costs].map(|side| side.iter().any(|finding| finding.is_harm())) {
            [true, false] => later,
            [false, true] => earlier,
            _ => return None,
        };
        if !better.parts[0].experiment.has_fault() {
            return None;
        }
        let step = Step { choices: Vec::new(), ..better.clone() };
        let alone = Series { steps: vec![step], is_incomplete: self.series.is_incomplete, shared: Vec::new() };
        sentences::describe_variant(&alone, &settings::list(&better.choices.concat()))
    }

    /// A low median must not make a variant with failures look healthy.
    fn describe_shared_failures(&self) -> Option<String> {
        let tradeoff = self.tradeoff.as_ref()?;
        let have_failures = tradeoff.steps.iter().all(|&step| {
            let failed = self.series.steps[step].parts[0].finding(Quantity::FAILED);
            failed.and_then(|finding| finding.level.as_ref()).is_some_and(|level| level.value > 0.0)
        });
        have_failures.then(|| "Requests failed with both".to_owned())
    }

    /// Returns a step's settings that are compared, and its others.
    fn split(&self, step: &Step<'_>) -> (Choice, Vec<Setting>) {
        let mut varied = Vec::new();
        let mut shared = Vec::new();
        for (dimension, choice) in step.choices.iter().enumerate() {
            let side = if self.rivalry.dimensions.contains(&dimension) { &mut varied } else { &mut shared };
            side.extend_from_slice(choice);
        }
        (varied, shared)
    }

    /// Says how close the variants are, if that was measured well, and otherwise why no difference is certain.
    fn describe_similarity(&self) -> String {
        let mut steps: Vec<_> = self.rivalry.pairs.iter().map(|pair| pair.steps[0]).collect();
        steps.sort_unstable();
        let choices = group(steps.into_iter().map(|step| self.split(&self.series.steps[step]).0), Choice::eq);
        let variants = settings::phrase(&choices.iter().map(|equal| &equal[0][..]).collect::<Vec<_>>());
        let findings = self.rivalry.findings();
        let speeds = findings.clone().filter(|finding| SPEEDS.contains(&finding.quantity));
        let doubts = findings.clone().filter_map(|finding| finding.answer.doubt());
        let flaw = doubts.clone().find(|doubt| doubt.is_bad_evidence() || *doubt == Doubt::Incomplete);
        let close: Vec<_> = SPEEDS
            .into_iter()
            .filter_map(|quantity| Some((quantity, find_spread(self.rivalry, quantity).filter(|by| *by <= MARGIN)?)))
            .collect();
        let has_median = close.iter().any(|(quantity, _)| *quantity == Quantity::MEDIAN);
        if flaw.is_none() && has_median {
            let names: Vec<_> = close.iter().map(|(quantity, _)| quantity.noun()).collect();
            let percent = (100.0 * close.iter().map(|(_, spread)| spread - 1.0).fold(0.0, f64::max)).ceil();
            let names = capitalized(&enumerate(&names, names.len()));
            return format!("{names} differed by at most {percent} % between {variants}");
        }
        let mut open = speeds.filter(|finding| !matches!(finding.answer, Answer::Unchanged { .. }));
        let doubt = flaw.or_else(|| open.find_map(|finding| finding.answer.doubt()));
        let because = doubt.map(|doubt| format!(", because {}", reason_clause(doubt))).unwrap_or_default();
        match self.describe_extremes() {
            Some(values) if matches!(doubt, Some(Doubt::TooFewRuns | Doubt::RunsVary)) => {
                format!("{values}, but that may be chance{because}")
            }
            _ => format!("It is unknown whether {variants} differ{because}"),
        }
    }

    /// Gives the worst and the best value of the first speed that differs by more than the margin.
    fn describe_extremes(&self) -> Option<String> {
        let mut speeds = SPEEDS.into_iter();
        let quantity = speeds.find(|&speed| find_spread(self.rivalry, speed).is_some_and(|spread| spread > MARGIN))?;
        let findings = self.rivalry.pairs.iter().filter_map(|pair| {
            let finding = pair.findings.iter().find(|finding| finding.quantity == quantity)?;
            Some((pair.steps, finding, finding.known_ratio()?.value))
        });
        let (steps, finding, _) = findings.max_by(|(.., a), (.., b)| a.total_cmp(b))?;
        let [high, low] =
            [finding.level.as_ref()?, finding.reference.as_ref()?].map(|level| harms::amount(quantity, level));
        let [first, second] = steps.map(|step| settings::list(&self.series.steps[step].choices.concat()));
        Some(format!("{} was {high} with {first}, and {low} with {second}", capitalized(&quantity.noun())))
    }
}

/// Returns the largest ratio between two variants; `None` unless all are exact.
fn find_spread(rivalry: &Rivalry, quantity: Quantity) -> Option<f64> {
    let findings = rivalry.findings().filter(|finding| finding.quantity == quantity);
    let ratios: Option<Vec<_>> = findings.map(|finding| Some(finding.known_ratio()?.value)).collect();
    ratios?.into_iter().reduce(f64::max)
}

/// A total hides the clients that are pinned to the slow member.
fn describe_pinning(step: &Step<'_>) -> Option<String> {
    let part = step.parts[0];
    let pinned = part.finding(Quantity::PINNED_THROUGHPUT).filter(|finding| finding.is_harm())?.ratio?.value;
    let total = part.finding(Quantity::THROUGHPUT)?.ratio?.value;
    let kept = numbers::value(Unit::Share, pinned);
    (MARGIN * pinned < total)
        .then(|| format!("; but when pinned, the slowest member's clients kept only {kept} of their rate"))
}

/// Says how the first of these quantities changed from the earlier step to the later one. A gain is a harm of the
/// earlier step.
fn describe_changes(findings: &[&Finding], is_gain: bool, changes_max: usize) -> Option<String> {
    let mut clauses = Vec::new();
    let mut last_verb = String::new();
    for finding in findings.iter().take(changes_max) {
        let (Some(worse), Some(better)) = (&finding.level, &finding.reference) else { continue };
        let [from, to] = if is_gain { [worse, better] } else { [better, worse] };
        let modal = if finding.is_harm() { "" } else { "may have " };
        let verb = format!("{modal}{} ", if to.value > from.value { "raised" } else { "lowered" });
        let [from, to] = [from, to].map(|level| harms::amount(finding.quantity, level).replace('>', "at least"));
        let shown_verb = if verb == last_verb { "" } else { &verb };
        clauses.push(format!("{shown_verb}{} from {from} to {to}", finding.quantity.noun()));
        last_verb = verb;
    }
    (!clauses.is_empty()).then(|| clauses.join(" and "))
}
