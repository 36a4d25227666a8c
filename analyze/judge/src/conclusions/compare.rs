//! Says which of two sides is worse, in anything that was recorded.

use std::collections::BTreeSet;

use analyze_measure::table_row::{TableRow, table_row};
use analyze_read::numbers::counted;
use findings::text::{enumerate, interference, variants_headline};
use findings::variants::{Variants, compare_all};
use findings::{Answer, Doubt, Finding, Level};
use polars::prelude::{DataFrame, PolarsResult};

use super::finding_rows::{self, FindingRow};
use super::variants::{self, observe_variant};
use crate::effects::answers::{self, MetricAnswer};
use crate::effects::compare::pairing::Pairing;
use crate::effects::compare::{CompareRow, Verdict, main_rows};
use crate::effects::delta::Compared;

/// The most labels whose differences are spelled out.
const LABELS_MAX: usize = 3;

table_row! {
    /// What the text of a comparison shows of a metric.
    #[derive(Default)]
    pub struct ValueColumns {
        value_a: Option<f64>, "number",
            "the metric itself in A during any fault, over all repeats and kinds of operation. This and the following \
             columns are null where the text has no such value, as in rows about the time after the fault";
        value_b: Option<f64>, "number", "the same in B";
        value_a_is_at_least: Option<bool>, "yes/no", "whether value_a is a lower bound";
        value_b_is_at_least: Option<bool>, "yes/no", "the same for value_b";
        change: Option<f64>, "factor", "value_b / value_a; latency and throughput only";
        change_low: Option<f64>, "factor", "lower 95 % confidence limit of the change";
        change_high: Option<f64>, "factor", "upper 95 % confidence limit of the change";
        answer: Option<Answer>, "text", "how value_b compares with value_a: worse, better, unchanged or cannot tell";
        reason: Option<Doubt>, "text", "why the answer is \"cannot tell\"";
        remark: Option<String>, "text",
            "in a word or two, why the answer is not the one that the change and its interval suggest";
    }
}

impl ValueColumns {
    fn new(finding: &Finding) -> Self {
        let change = finding.known_ratio();
        let interval = change.and_then(|change| change.interval);
        let MetricAnswer { answer, reason, remark } = MetricAnswer::new(finding, interval);
        Self {
            value_a: finding.reference.as_ref().map(|level| level.value),
            value_b: finding.level.as_ref().map(|level| level.value),
            value_a_is_at_least: finding.reference.as_ref().map(Level::is_lower_bound),
            value_b_is_at_least: finding.level.as_ref().map(Level::is_lower_bound),
            change: change.map(|change| change.value),
            change_low: interval.map(|(low, _)| low),
            change_high: interval.map(|(_, high)| high),
            answer,
            reason,
            remark,
        }
    }
}

/// The comparison of an experiment of A with its counterpart in B.
#[derive(Debug)]
pub struct LabelFindings {
    /// The names of both experiments.
    pub names: [String; 2],
    /// Their numbers of runs.
    pub runs: [usize; 2],
    /// B against A, and A against B.
    pub pairs: Vec<Variants>,
}

impl LabelFindings {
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
    /// Compares each pair. Unlike the table of effects, it pools runs with and without a leader change, because that may
    /// be the difference.
    pub fn new(pairing: &Pairing<'_>, sides: [String; 2], margin: f64) -> Self {
        let labels = pairing.pairs.iter().map(|arms| {
            let names = arms.each_ref().map(|arm| arm.name.clone());
            let subjects = if pairing.pairs.len() > 1 && names[0] != names[1] { &names } else { &sides };
            let variants =
                [1, 0].map(|side| observe_variant(subjects[side].clone(), &arms[side].runs, arms[side].analysis));
            let pairs = compare_all(&variants, pairing.pairs.len(), margin);
            LabelFindings { names, runs: arms.each_ref().map(|arm| arm.runs.len()), pairs }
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

    /// Returns the conclusion in sentences, the most important first. `effects` are the rows that are shown with it.
    pub fn sentences(&self, effects: &[CompareRow]) -> Vec<String> {
        [self.differences(&main_rows(effects)), self.caveats.clone()].concat()
    }

    fn differences(&self, effects: &[&CompareRow]) -> Vec<String> {
        let [a, b] = &self.sides;
        let differing = effects.iter().filter(|row| row.verdict == Verdict::Differ).count();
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

    /// Returns the columns that have the values and the answer of each row's metric.
    pub fn value_columns(&self, effects: &[CompareRow]) -> PolarsResult<DataFrame> {
        let rows = effects.iter().map(|row| self.find(row).map(ValueColumns::new).unwrap_or_default());
        ValueColumns::frame(&rows.collect::<Vec<_>>())
    }

    fn find(&self, row: &CompareRow) -> Option<&Finding> {
        if !row.is_total || row.compared == Compared::AfterBefore.as_str() {
            return None;
        }
        // Two single runs have no names in their rows.
        let is_own = |label: &&LabelFindings| row.experiment_a.as_ref().is_none_or(|name| *name == label.names[0]);
        answers::find(&self.labels.iter().find(is_own)?.pairs[0].findings, row.metric)
    }

    /// Returns every finding of B against A.
    pub fn rows(&self) -> Vec<FindingRow> {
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
    let unpaired = pairing.unpaired.iter().map(Vec::len).sum();
    caveats.extend(
        (unpaired > 0).then(|| format!("This leaves out {} without a counterpart.", counted(unpaired, "experiment"))),
    );
    caveats
}
