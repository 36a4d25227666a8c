//! Says which of two sides is worse, in anything that was recorded.

use std::collections::BTreeSet;

use findings::Finding;
use findings::text::{enumerate, interference, variants_headline};
use findings::variants::{Variants, compare_all};

use super::finding_rows::{self, FindingRow};
use super::variants::{self, observe_variant};
use crate::effects::compare::pairing::Pairing;
use crate::effects::compare::{CompareRow, Verdict, main_rows};
use crate::numbers::counted;

/// The most labels whose differences are spelled out.
const LABELS_MAX: usize = 4;

/// The comparison of an experiment of A with its counterpart in B.
#[derive(Debug)]
struct LabelFindings {
    name_a: String,
    name_b: String,
    /// B against A, and A against B.
    pairs: Vec<Variants>,
}

impl LabelFindings {
    fn name(&self) -> String {
        let Self { name_a, name_b, .. } = self;
        if name_a == name_b { name_a.clone() } else { format!("{name_a} (A) and {name_b} (B)") }
    }
}

/// The findings of each label that both sides have.
#[derive(Debug)]
pub struct Conclusion {
    labels: Vec<LabelFindings>,
    /// Sentences about the conditions of the sides that can explain a difference.
    caveats: Vec<String>,
}

impl Conclusion {
    /// Compares each pair. Unlike the table of effects, it pools runs with and without a leader change, because that may
    /// be the difference.
    pub fn new(pairing: &Pairing<'_>, margin: f64) -> Self {
        let labels = pairing.pairs.iter().map(|[a, b]| {
            let sides =
                [("B", b), ("A", a)].map(|(side, arm)| observe_variant(side.to_owned(), &arm.runs, arm.analysis));
            let pairs = compare_all(&sides, pairing.pairs.len(), margin);
            LabelFindings { name_a: a.name.clone(), name_b: b.name.clone(), pairs }
        });
        Self { labels: labels.collect(), caveats: caveats(pairing) }
    }

    /// Whether a side is worse in some label.
    pub fn has_difference(&self) -> bool {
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

    /// Returns the conclusion in sentences, the most important first. `effects` are the rows that are shown with it.
    pub fn sentences(&self, effects: &[CompareRow]) -> Vec<String> {
        [self.differences(&main_rows(effects)), self.caveats.clone()].concat()
    }

    fn differences(&self, effects: &[&CompareRow]) -> Vec<String> {
        let differing = effects.iter().filter(|row| row.verdict == Verdict::Differ).count();
        if differing > 0 && !self.has_difference() {
            return vec![format!(
                "A and B differ in {differing} of {}. Their absolute values do not show that either side is worse.",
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
                "No difference {} between A and B for any of the {} labels, but one may still exist.",
                if ranked.is_empty() { "was found" } else { "is certain" },
                self.labels.len()
            ));
        }
        let worst = ranked.iter().take(LABELS_MAX);
        sentences.extend(worst.map(|(label, _)| format!("{}: {}", label.name(), variants_headline(&label.pairs))));
        sentences.extend(
            (ranked.len() > LABELS_MAX).then(|| {
                format!("A and B differ, or may differ, for {} more of the labels.", ranked.len() - LABELS_MAX)
            }),
        );
        sentences
    }

    /// Returns the list of findings, if a single label is compared.
    pub fn lines(&self) -> Vec<String> {
        if let [label] = &self.labels[..] { variants::lines(&label.pairs) } else { Vec::new() }
    }

    /// Returns every finding of B against A.
    pub fn rows(&self) -> Vec<FindingRow> {
        let rows = self.labels.iter().flat_map(|LabelFindings { name_a, name_b, pairs }| {
            let pair = Variants { name: format!("B, {name_b}"), other: format!("A, {name_a}"), ..pairs[0].clone() };
            finding_rows::variant_rows(&pair, None)
        });
        rows.collect()
    }
}

fn caveats(pairing: &Pairing<'_>) -> Vec<String> {
    let sides = pairing.runs().map(|runs| Vec::from_iter(runs.into_iter().map(|run| &run.listed.manifest)));
    let [a, b] = sides.each_ref().map(|runs| {
        let names = runs.iter().map(|run| run.congestion_control().unwrap_or_else(|| "unknown".to_owned()));
        enumerate(&Vec::from_iter(BTreeSet::from_iter(names)), runs.len())
    });
    let mut caveats = Vec::from_iter((a != b).then(|| format!("TCP's congestion control is {a} in A, and {b} in B.")));
    for (name, runs) in ["A", "B"].into_iter().zip(&sides) {
        caveats
            .extend(interference::describe_runs(runs, "run").map(|load| format!("{name} may be distorted: {load}.")));
    }
    let unpaired = pairing.unpaired.iter().map(Vec::len).sum();
    caveats.extend(
        (unpaired > 0).then(|| format!("This leaves out {} without a counterpart.", counted(unpaired, "experiment"))),
    );
    caveats
}
