//! Words the headline of a comparison of variants.

use super::doubts::{doubt_sentences, not_ruled_out, reason_clause, shared_advice, shared_reasons};
use super::numbers::{self, factor};
use super::phrases::quantity_name;
use super::{capitalized, enumerate};
use crate::headline::variants::{ComparisonFacts, WorseVariant, has_notable_difference, uncertain_speeds};
use crate::variants::{Variant, Variants, compare_benchmark, extremes};
use crate::{Finding, Quantity};

/// Returns the headline of a comparison of two or more variants. `pairs` has each pair in both orders.
pub fn variants_headline(pairs: &[Variants]) -> String {
    let facts = ComparisonFacts::new(pairs);
    let mut sentences: Vec<_> = facts.worse.iter().flat_map(worse_sentences).collect();
    if sentences.is_empty() {
        let mut names: Vec<&str> = pairs.iter().map(|pair| pair.name.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        let verb = if facts.suspect.is_some() { "is certain" } else { "was found" };
        sentences.push(format!("{} {verb} between {}.", no_difference(&facts), enumerate(&names, 4)));
        if !facts.undecided.is_empty() {
            sentences.push(sentence(not_ruled_out("difference", &facts.undecided)));
        }
    }
    if let Some((pair, finding)) = facts.suspect {
        sentences.push(format!("{} may be worse than {} in {}.", pair.name, pair.other, difference(finding)));
        sentences.extend(doubt_sentences(finding, "they differ").into_iter().map(sentence));
    }
    sentences.join(" ")
}

/// Compares the experiments of a sweep that have no fault, if there are several: how far apart they are, and which of the
/// differences are certain.
pub fn benchmark_headline(variants: &[Variant]) -> Option<String> {
    let pairs = compare_benchmark(variants);
    if pairs.is_empty() {
        return None;
    }
    let quantities = [Quantity::Throughput, Quantity::Median, Quantity::P99];
    let mut ranges = quantities.into_iter().filter_map(|quantity| range_clause(variants, quantity));
    let Some(first) = ranges.next() else { return Some(variants_headline(&pairs)) };
    let mut sentences = vec![format!("Without a fault, {first}.")];
    sentences.extend(ranges.next().map(sentence));

    let no_difference = no_difference(&ComparisonFacts::new(&pairs));
    let uncertain = uncertain_speeds(&pairs);
    if has_notable_difference(&pairs) {
        sentences.push(variants_headline(&pairs));
    } else if uncertain.is_empty() {
        sentences.push(format!("{no_difference} was found in throughput or latency."));
    } else {
        let reasons = shared_reasons(&uncertain, reason_clause);
        let because = if reasons.is_empty() { "" } else { ", because " };
        sentences.push(format!("{no_difference} is certain{because}{reasons}."));
        sentences.extend(shared_advice(&uncertain).map(sentence));
    }
    Some(sentences.join(" "))
}

fn sentence(clause: String) -> String {
    capitalized(&clause) + "."
}

fn range_clause(variants: &[Variant], quantity: Quantity) -> Option<String> {
    let ends = extremes(variants, quantity)?;
    let [low, high] = ends.map(|(variant, level)| format!("{} ({})", numbers::level(quantity, &level), variant.name));
    Some(format!("{} ranged from {low} to {high}", quantity_name(quantity)))
}

fn no_difference(facts: &ComparisonFacts<'_>) -> String {
    facts.margin.map_or("No difference".to_owned(), |margin| format!("No difference beyond {}", factor(margin)))
}

fn worse_sentences(variant: &WorseVariant<'_>) -> Vec<String> {
    let Variants { name, other, .. } = variant.pair;
    let Some((worst, further)) = variant.harms.split_first() else { return Vec::new() };
    let mut sentences = vec![format!("{name} is worse than {other} in {}.", difference(worst))];
    sentences.extend(further.iter().map(|harm| format!("It is also worse in {}.", difference(harm))));
    if !variant.also_worse_than.is_empty() {
        sentences.push(format!("It is also worse than {}.", enumerate(&variant.also_worse_than, 3)));
    }
    if worst.level.as_ref().is_some_and(|level| level.runs() == 1) {
        sentences.push("This was seen in a single run.".to_owned());
    }
    sentences
}

/// Names a quantity and its size in both variants.
fn difference(finding: &Finding) -> String {
    let sizes = [&finding.level, &finding.reference].into_iter().flatten().map(|level| {
        let size = numbers::level(finding.quantity, level);
        match numbers::shares_by_run(level.range()) {
            Some(range) if finding.quantity.is_failed_share() => format!("{size} ({range})"),
            _ => size,
        }
    });
    format!("{}: {}", quantity_name(finding.quantity), sizes.collect::<Vec<_>>().join(" against "))
}
