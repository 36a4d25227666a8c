//! Says which of two sides is worse, in anything that was recorded.

use std::collections::BTreeSet;

use findings::Finding;
use findings::text::{Variants, enumerate, interference, variants_headline};
use findings::variants::compare_all;

use super::finding_rows::{self, FindingRow};
use super::variants::{self, observe_variant};
use crate::effects::compare::pairing::Pairing;
use crate::numbers::counted;

/// The most labels whose differences are spelled out.
const LABELS_MAX: usize = 4;

/// The findings of each label that both sides have.
#[derive(Debug)]
pub struct Conclusion {
    labels: Vec<(String, Vec<Variants>)>,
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
            (a.name.clone(), compare_all(&sides, pairing.pairs.len(), margin))
        });
        Self { labels: labels.collect(), caveats: caveats(pairing) }
    }

    /// Whether a side is worse in some label.
    pub fn has_difference(&self) -> bool {
        self.ranked().first().is_some_and(|(.., worst)| worst.is_harm())
    }

    /// Returns the labels that differ or may differ, the worst first.
    fn ranked(&self) -> Vec<(&str, &[Variants], &Finding)> {
        let labels = self
            .labels
            .iter()
            .filter_map(|(label, pairs)| Some((label.as_str(), &pairs[..], variants::worst(pairs)?.findings.first()?)));
        let mut labels: Vec<_> = labels.filter(|(.., worst)| worst.is_harm() || worst.is_suspect()).collect();
        labels.sort_by(|(.., a), (.., b)| a.cmp_by_harm(b));
        labels
    }

    /// Returns the conclusion in sentences, the most important first.
    pub fn sentences(&self) -> Vec<String> {
        [self.differences(), self.caveats.clone()].concat()
    }

    fn differences(&self) -> Vec<String> {
        if self.labels.len() <= 1 {
            return self.labels.iter().map(|(_, pairs)| variants_headline(pairs)).collect();
        }
        let ranked = self.ranked();
        let mut sentences = Vec::new();
        if !self.has_difference() {
            sentences.push(format!(
                "No difference was found between A and B for any of the {} labels, but one may still exist.",
                self.labels.len()
            ));
        }
        sentences.extend(
            ranked.iter().take(LABELS_MAX).map(|(label, pairs, _)| format!("{label}: {}", variants_headline(pairs))),
        );
        sentences.extend(
            (ranked.len() > LABELS_MAX).then(|| {
                format!("A and B differ, or may differ, for {} more of the labels.", ranked.len() - LABELS_MAX)
            }),
        );
        sentences
    }

    /// Returns the list of findings, if a single label is compared.
    pub fn lines(&self) -> Vec<String> {
        if let [(_, pairs)] = &self.labels[..] { variants::lines(pairs) } else { Vec::new() }
    }

    /// Returns every finding of B against A.
    pub fn rows(&self) -> Vec<FindingRow> {
        let rows = self.labels.iter().flat_map(|(label, pairs)| {
            finding_rows::variant_rows(&Variants { name: format!("B, {label}"), ..pairs[0].clone() }, None)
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
