//! Renders the headline of a comparison of variants.

use super::enumerate;
use super::headline::{NAMED_MAX, open_questions};
use super::list::{doubt, doubts, every_run};
use super::numbers::{self, factor};
use crate::variants::{Variant, compare_benchmark, extremes};
use crate::{Answer, Certainty, Finding, Quantity};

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

/// Returns the headline of a comparison of two or more variants. `pairs` has each pair in both orders.
pub fn variants_headline(pairs: &[Variants]) -> String {
    let mut ranked: Vec<(&Variants, &Finding)> =
        pairs.iter().flat_map(|pair| pair.findings.iter().map(move |finding| (pair, finding))).collect();
    ranked.sort_by(|(_, a), (_, b)| a.cmp_by_harm(b));
    let mut sentences = Vec::new();
    let mut named: Vec<&str> = Vec::new();
    for (pair, finding) in ranked.iter().filter(|(_, finding)| finding.is_harm()) {
        if named.len() < NAMED_MAX && !named.contains(&pair.name.as_str()) {
            named.push(&pair.name);
            sentences.push(worse(pair, finding.quantity, pairs));
        }
    }
    let worst = ranked.first().map(|(_, finding)| finding.quantity).filter(|_| !named.is_empty());
    if sentences.is_empty() {
        let mut names: Vec<&str> = pairs.iter().map(|pair| pair.name.as_str()).collect();
        names.sort_unstable();
        names.dedup();
        let open = open_questions(pairs.iter().flat_map(|pair| &pair.findings));
        let open = if open.is_empty() { open } else { format!(", but a difference in {open} cannot be ruled out") };
        let beyond = beyond_margin(pairs);
        let verb = if ranked.iter().any(|(_, finding)| finding.is_suspect()) { "is certain" } else { "was found" };
        sentences.push(format!("No difference{beyond} {verb} between {}{open}.", enumerate(&names, 4)));
    }
    let suspect =
        ranked.iter().find(|(_, finding)| finding.is_suspect() && worst.is_none_or(|worst| finding.quantity < worst));
    if let Some((pair, finding)) = suspect {
        let difference = format!("{} {}", finding.quantity.title(), sizes(finding));
        sentences.push(format!(
            "Cannot tell whether {} is worse than {}: {difference} ({}).",
            pair.name,
            pair.other,
            doubt(finding)
        ));
    }
    sentences.join(" ")
}

/// Compares the experiments of a sweep that have no fault, if there are several: how far apart they are, and which of the
/// differences are certain.
pub fn benchmark_headline(variants: &[Variant]) -> Option<String> {
    let ranges = [Quantity::Throughput, Quantity::Median, Quantity::P99].into_iter().filter_map(|quantity| {
        let ends = extremes(variants, quantity)?;
        let [low, high] =
            ends.map(|(variant, level)| format!("{} ({})", numbers::level(quantity, &level), variant.name));
        Some(format!("{} ranged from {low} to {high}", quantity.title()))
    });
    let ranges = Vec::from_iter(ranges.take(NAMED_MAX));
    let pairs = compare_benchmark(variants);
    let findings = pairs.iter().flat_map(|pair| &pair.findings);
    let open = Vec::from_iter(findings.clone().filter(|finding| {
        finding.quantity.is_about_requests()
            && finding.ratio.is_some()
            && matches!(finding.answer, Answer::CannotTell { .. })
    }));
    let has_harm =
        findings.clone().any(|finding| finding.is_harm() || (finding.is_suspect() && finding.ratio.is_none()));
    let beyond = beyond_margin(&pairs);
    let certainty = match doubts(&open) {
        _ if has_harm || ranges.is_empty() => variants_headline(&pairs),
        _ if open.is_empty() => format!("No difference{beyond} was found in throughput or latency."),
        doubts if doubts.is_empty() => format!("No difference{beyond} is certain."),
        doubts => format!("No difference{beyond} is certain ({doubts})."),
    };
    let opening =
        if ranges.is_empty() { String::new() } else { format!("Without a fault, {}. ", ranges.join(", and ")) };
    (!pairs.is_empty()).then(|| opening + &certainty)
}

/// Names the margin if a difference within it is real, because "no difference" would then be false.
fn beyond_margin(pairs: &[Variants]) -> String {
    let mut findings = pairs.iter().flat_map(|pair| &pair.findings);
    let margin = findings.find_map(|finding| match (finding.answer, finding.ratio?.interval?) {
        (Answer::Unchanged { margin, .. }, (low, _)) if low > 1.0 => Some(margin),
        _ => None,
    });
    margin.map_or(String::new(), |margin| format!(" beyond {}", factor(margin)))
}

/// Says in what a variant is worse than another, and than which others it is worse in `quantity` too.
fn worse(pair: &Variants, quantity: Quantity, pairs: &[Variants]) -> String {
    let harms = pair.findings.iter().filter(|finding| finding.is_harm()).take(NAMED_MAX);
    let reasons: Vec<String> = harms
        .map(|finding| format!("{} {} ({})", finding.quantity.title(), sizes(finding), certainty(finding)))
        .collect();
    let others = pairs.iter().filter(|other| {
        other.name == pair.name
            && other.other != pair.other
            && other.findings.iter().any(|finding| finding.is_harm() && finding.quantity == quantity)
    });
    let others: Vec<&str> = others.map(|other| other.other.as_str()).collect();
    let also =
        if others.is_empty() { String::new() } else { format!(" It is also worse than {}.", enumerate(&others, 3)) };
    format!("{} is worse than {}: {}.{also}", pair.name, pair.other, reasons.join(", and "))
}

fn sizes(finding: &Finding) -> String {
    let sizes = [&finding.level, &finding.reference].into_iter().flatten();
    let sizes = sizes.map(|level| {
        let range = numbers::shares_by_run(level.range()).filter(|_| finding.quantity.is_failed_share());
        numbers::level(finding.quantity, level) + &range.map_or(String::new(), |range| format!(" ({range})"))
    });
    Vec::from_iter(sizes).join(" against ")
}

fn certainty(finding: &Finding) -> String {
    match (finding.answer.certainty(), finding.ratio.and_then(|ratio| Some((ratio.value, ratio.interval?)))) {
        (Some(Certainty::EveryRun | Certainty::Observed), _) => every_run(finding),
        (_, Some((ratio, (low, high)))) => {
            format!("{}, 95 % interval {} to {}", factor(ratio), factor(low), factor(high))
        }
        _ => "p < 0.01 over the runs".to_owned(),
    }
}
