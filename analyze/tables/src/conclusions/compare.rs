//! Says which of two sides is worse, in anything that was recorded.

pub mod differences;
pub mod pairing;
mod rows;

use std::collections::BTreeSet;

use analyze_measure::model::ids;
use analyze_read::numbers::counted;
use findings::agreement::{Agreement, EffectComparison};
use findings::text::{enumerate, interference, variants_headline};
use findings::variants::{Variants, compare_all};
use findings::{Finding, Quantity};
use pairing::Pairing;
pub use rows::CompareRow;

use super::finding_rows::{self, FindingRow};
use super::variants::{self, observe_variant};

/// The metrics whose effects are compared by default.
pub const USUAL: [Quantity; 4] = [Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P99, Quantity::FAILED];
/// The most labels whose differences are spelled out.
const LABELS_MAX: usize = 3;

/// The comparison of an experiment of A with its counterpart in B.
#[derive(Debug)]
pub struct LabelFindings {
    /// The names of both experiments.
    pub names: [String; 2],
    /// Their numbers of runs.
    pub runs: [usize; 2],
    /// B against A, and A against B.
    pub pairs: Vec<Variants>,
    /// What the fault did to each requested metric in B, against what it did in A.
    pub effects: Vec<(Quantity, EffectComparison)>,
}

impl LabelFindings {
    /// Names both experiments.
    pub fn name(&self) -> String {
        let [a, b] = &self.names;
        if a == b { a.clone() } else { format!("{a} and {b}") }
    }

    /// Says which is worse, among several labels.
    fn headline(&self) -> String {
        let [a, b] = &self.names;
        let prefix = if a == b { format!("{a}: ") } else { String::new() };
        prefix + &variants_headline(&self.pairs)
    }
}

/// The findings of each label that both sides have.
#[derive(Debug)]
pub struct Conclusion {
    /// The names of A and B in text.
    pub sides: [String; 2],
    /// The findings for each label.
    pub labels: Vec<LabelFindings>,
    /// Sentences about the conditions of the sides that can explain a difference.
    caveats: Vec<String>,
}

impl Conclusion {
    /// Compares each pair. It pools runs with and without a leader change, because that may be the difference.
    pub fn new(pairing: &Pairing<'_>, sides: [String; 2], metrics: &[Quantity], margin: f64) -> Self {
        let labels = pairing.pairs.iter().map(|arms| {
            let names = arms.each_ref().map(|arm| arm.name.clone());
            let subjects = if pairing.pairs.len() > 1 && names[0] != names[1] { &names } else { &sides };
            let variants =
                [1, 0].map(|side| observe_variant(subjects[side].clone(), &arms[side].runs, arms[side].analysis));
            let pairs = compare_all(&variants, pairing.pairs.len(), margin);
            let effects = metrics.iter().map(|&metric| {
                let sides = arms.each_ref().map(|arm| arm.analysis.study().effect(&ids(&arm.runs), metric));
                (metric, EffectComparison::new(sides.each_ref(), margin))
            });
            LabelFindings { names, runs: arms.each_ref().map(|arm| arm.runs.len()), pairs, effects: effects.collect() }
        });
        Self { labels: labels.collect(), caveats: caveats(pairing, &sides), sides }
    }

    /// Whether a side is worse in some label.
    pub(crate) fn has_difference(&self) -> bool {
        self.ranked().first().is_some_and(|(.., worst)| worst.is_harm())
    }

    /// Returns the labels that differ or may differ, the worst first.
    fn ranked(&self) -> Vec<(&LabelFindings, &Finding)> {
        let labels =
            self.labels.iter().filter_map(|label| Some((label, variants::worst(&label.pairs)?.findings.first()?)));
        let mut labels: Vec<_> = labels.filter(|(.., worst)| worst.may_be_harm()).collect();
        labels.sort_by(|(.., a), (.., b)| a.reading_order(b));
        labels
    }

    /// Returns the comparison of each effect, with its label and metric.
    pub fn effects(&self) -> impl Iterator<Item = (&LabelFindings, Quantity, &EffectComparison)> + Clone {
        self.labels.iter().flat_map(|label| label.effects.iter().map(move |(metric, effect)| (label, *metric, effect)))
    }

    /// Returns the conclusion in sentences, the most important first.
    pub fn sentences(&self) -> Vec<String> {
        [self.differences(), self.caveats.clone()].concat()
    }

    fn differences(&self) -> Vec<String> {
        let [a, b] = &self.sides;
        let effects: Vec<_> = self.effects().map(|(.., effect)| effect).filter(|effect| effect.is_relative).collect();
        let differing = effects.iter().filter(|effect| effect.agreement == Agreement::Differ).count();
        if differing > 0 && !self.has_difference() {
            return vec![format!(
                "Relative to their time without the fault, {a} and {b} differ in {differing} of {}. Their values do not \
                 show that either is worse.",
                counted(effects.len(), "effect")
            )];
        }
        if self.labels.len() <= 1 {
            return self.labels.iter().map(|label| variants_headline(&label.pairs)).collect();
        }
        let ranked = self.ranked();
        let mut sentences = Vec::new();
        if !self.has_difference() {
            sentences.push(format!(
                "No difference {} between {a} and {b} for any of the {} labels, but one may still exist.",
                if ranked.is_empty() { "was found" } else { "is certain" },
                self.labels.len()
            ));
        }
        let worst = ranked.iter().take(LABELS_MAX);
        sentences.extend(worst.map(|(label, _)| label.headline()));
        sentences.extend(
            (ranked.len() > LABELS_MAX)
                .then(|| format!("They differ, or may differ, for {} more of the labels.", ranked.len() - LABELS_MAX)),
        );
        sentences
    }

    /// Returns every finding of B against A.
    pub fn finding_rows(&self) -> Vec<FindingRow> {
        let rows = self.labels.iter().flat_map(|LabelFindings { names: [name_a, name_b], pairs, .. }| {
            let pair = Variants { name: format!("B, {name_b}"), other: format!("A, {name_a}"), ..pairs[0].clone() };
            finding_rows::variant_rows(&pair, None)
        });
        rows.collect()
    }
}

fn caveats(pairing: &Pairing<'_>, names: &[String; 2]) -> Vec<String> {
    let [name_a, name_b] = names;
    let sides = pairing.runs().map(|runs| Vec::from_iter(runs.into_iter().map(|run| &run.listed.manifest)));
    let [a, b] = sides.each_ref().map(|runs| {
        let names = runs.iter().map(|run| run.congestion_control().unwrap_or_else(|| "unknown".to_owned()));
        enumerate(&Vec::from_iter(BTreeSet::from_iter(names)), runs.len())
    });
    let mut caveats =
        Vec::from_iter((a != b).then(|| format!("TCP's congestion control is {a} in {name_a}, and {b} in {name_b}.")));
    for (name, runs) in names.iter().zip(&sides) {
        caveats
            .extend(interference::describe_runs(runs, "run").map(|load| format!("{name} may be distorted: {load}.")));
    }
    let unpaired = pairing.unpaired.iter().map(Vec::len).sum::<usize>();
    caveats.extend(
        (unpaired > 0).then(|| format!("This leaves out {} without a counterpart.", counted(unpaired, "experiment"))),
    );
    caveats
}
