//! Compares two sides in anything that was recorded.

pub mod differences;
pub mod pairing;
mod rows;

use std::collections::BTreeSet;

use analyze_measure::model::ids;
use analyze_read::numbers::counted;
use findings::Quantity;
use findings::agreement::EffectComparison;
use findings::text::summary::Summary;
use findings::text::{enumerate, interference};
use findings::variants::Variants;
use pairing::Pairing;
pub use rows::CompareRow;

use super::finding_rows::{self, FindingRow};
use super::variant_rows::append_from_table;
use super::variants::{judge_variant, observe_variant};

/// The metrics whose effects are compared by default.
pub const USUAL: [Quantity; 4] = [Quantity::THROUGHPUT, Quantity::MEDIAN, Quantity::P99, Quantity::FAILED];
/// If a side has a longer name, the columns are headed A and B.
const HEADING_CHARS_MAX: usize = 20;
/// The columns of B and of A in a table of variants.
const B_AGAINST_A: [usize; 2] = [1, 0];

/// The comparison of an experiment of A with its counterpart in B.
#[derive(Debug)]
pub struct LabelFindings {
    /// The names of both experiments.
    pub names: [String; 2],
    /// Their numbers of runs.
    pub runs: [usize; 2],
    /// B against A.
    pub pair: Variants,
    /// What the fault did to each requested metric in B, against what it did in A.
    pub effects: Vec<(Quantity, EffectComparison)>,
}

impl LabelFindings {
    /// Names both experiments.
    pub fn name(&self) -> String {
        let [a, b] = &self.names;
        if a == b { a.clone() } else { format!("{a} and {b}") }
    }
}

/// The findings of each label that both sides have.
#[derive(Debug)]
pub struct Conclusion {
    /// The names of A and B in text.
    pub sides: [String; 2],
    /// The findings for each label.
    pub labels: Vec<LabelFindings>,
    /// A table of variants for each label. Its doubts are the conditions of the sides that can explain a difference.
    pub summary: Summary,
}

impl Conclusion {
    /// Compares each pair. It pools runs with and without a leader change, because that may be the difference.
    pub fn new(pairing: &Pairing<'_>, sides: [String; 2], metrics: &[Quantity], margin: f64) -> Self {
        let has_long_name = sides.iter().any(|name| name.chars().count() > HEADING_CHARS_MAX);
        let headings = if has_long_name { ["A", "B"].map(str::to_owned) } else { sides.clone() };
        let mut labels = Vec::new();
        let mut tables = Vec::new();
        for arms in &pairing.pairs {
            let [a, b] = arms.each_ref().map(|arm| observe_variant(arm.name.clone(), &arm.runs, arm.analysis));
            let effects = metrics.iter().map(|&metric| {
                let sides = arms.each_ref().map(|arm| arm.analysis.study().effect(&ids(&arm.runs), metric));
                (metric, EffectComparison::new(sides.each_ref(), margin))
            });
            labels.push(LabelFindings {
                runs: arms.each_ref().map(|arm| arm.runs.len()),
                pair: b.compare(&a, pairing.pairs.len(), margin),
                names: [a.name, b.name],
                effects: effects.collect(),
            });
            let columns = arms.iter().zip(&headings);
            tables.push(columns.map(|(arm, name)| judge_variant(name.clone(), &arm.runs, arm.analysis)).collect());
        }

        let mut summary = Summary::from_variants("", &tables, margin);
        summary.doubts = caveats(pairing, &sides);
        if has_long_name {
            summary.setup.insert(0, format!("A is {}, and B is {}.", sides[0], sides[1]));
        }
        if labels.len() > 1 {
            for (section, label) in summary.sections.iter_mut().zip(&labels) {
                section.title = format!("{}. {}", label.name(), section.title);
            }
        }
        Self { sides, labels, summary }
    }

    /// Returns the comparison of each effect, with its label and metric.
    pub fn effects(&self) -> impl Iterator<Item = (&LabelFindings, Quantity, &EffectComparison)> + Clone {
        self.labels.iter().flat_map(|label| label.effects.iter().map(move |(metric, effect)| (label, *metric, effect)))
    }

    /// Returns what the text says, as notes that accompany the other formats.
    pub fn notes(&self) -> Vec<String> {
        let differences = self
            .labels
            .iter()
            .zip(&self.summary.sections)
            .map(|(label, section)| format!("{}: {}", label.name(), section.list_differences(&self.sides)));
        differences.chain(self.summary.doubts.clone()).collect()
    }

    /// Returns every finding of B against A.
    pub fn finding_rows(&self) -> Vec<FindingRow> {
        let mut all = Vec::new();
        for (label, section) in self.labels.iter().zip(&self.summary.sections) {
            let [name_a, name_b] = &label.names;
            let pair = Variants { name: format!("B, {name_b}"), other: format!("A, {name_a}"), ..label.pair.clone() };
            let mut rows = finding_rows::variant_rows(&pair, None);
            append_from_table(&mut rows, section, B_AGAINST_A);
            all.extend(rows);
        }
        all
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
