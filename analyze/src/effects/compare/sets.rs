//! Compares two sets of runs label by label, with intervals between runs.
//!
//! Each run gives one effect. The effects of a label's repeats are averaged as logarithms; those of `not_ok_share`,
//! which are differences, are averaged as they are and compared by difference. The ratio of two labels has the interval
//! of Welch's t test (B. L. Welch, "The generalization of 'Student's' problem when several different population
//! variances are involved", Biometrika 34(1/2), 1947), widened by the variation of the baselines that full runs of a
//! set share. Where a label has one run in a set, its within-run interval replaces the one between runs, and the result
//! is labelled accordingly. Intervals of differences are combined from those of the two sides (G. Y. Zou and A. Donner,
//! "Construction of confidence limits about effect measures: a general approach", Statistics in Medicine 27(10), 2008).

mod effects;
mod rows;

use std::collections::BTreeSet;

use polars::prelude::*;

use super::CompareRow;
use crate::model::Analysis;
use crate::tables::group_by::{join_items, keys};
use crate::tables::metric::Metric;

use effects::{Effects, Key, effects, levels_where_needed};

/// Default metrics for comparing sets.
pub const USUAL: [Metric; 4] = [Metric::Throughput, Metric::P50, Metric::P99, Metric::NotOkShare];

/// One set of runs, with the runs that they are compared with.
pub struct Set {
    /// Name of the set.
    pub name: String,
    /// Its selected runs belong to the set.
    pub analysis: Analysis,
}

/// How the labels of the two sets were matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Matched {
    /// By name.
    ByLabel,
    /// By the value of the fault: no label is in both sets, and each set is one family.
    ByValue,
    /// Each set has only one label.
    One,
}

/// The comparison of two sets.
pub struct Compared {
    /// The compared effects; all rows of a label are neighbours.
    pub rows: Vec<CompareRow>,
    /// How labels were matched.
    pub matched: Matched,
    /// Labels that only A has, and labels of which only A has runs with, or without, a leader change.
    pub only_a: Vec<String>,
    /// The same for B.
    pub only_b: Vec<String>,
}

/// Compares two sets, one row for each label, kind, part and metric that both have. Runs of a label with different
/// workloads, clusters or faults have their own rows and are compared with corresponding runs of the other set where
/// there are any. Full runs that lack baselines in one of the sets are compared by their values.
pub fn compare_sets(a: &Set, b: &Set, metrics: &[Metric], margin: f64) -> PolarsResult<Compared> {
    let mut of_a = effects(&a.analysis, &b.analysis, metrics)?;
    let mut of_b = effects(&b.analysis, &a.analysis, metrics)?;
    // A ratio in one set cannot be compared with a value in the other.
    levels_where_needed(&a.analysis, &mut of_a, &of_b, metrics)?;
    levels_where_needed(&b.analysis, &mut of_b, &of_a, metrics)?;
    let matched = matched(&of_a, &of_b);
    let candidates = join(&of_a, &of_b, matched)?;
    let repeats = join(&of_a, &of_a, Matched::ByLabel)?;
    let pairs = of_a.iter().enumerate().filter_map(|(i, a)| Some((a, counterpart(a, &repeats[i], &candidates[i])?)));
    let mut pairs: Vec<(&Effects, &Effects)> =
        pairs.filter(|(a, b)| !(a.is_nothing() && b.is_nothing() && a.key.metric.is_latency())).collect();
    // All rows of a label are neighbours, ordered by part.
    let subject = |key: &Key| (key.label.clone(), key.condition.clone(), key.has_changed);
    let subjects: PlIndexSet<_> = pairs.iter().map(|(a, _)| subject(&a.key)).collect();
    pairs.sort_by_cached_key(|(Effects { key, .. }, _)| {
        let part = ["during/before", "after/before", "during/baseline"].iter().position(|part| *part == key.compared);
        (subjects.get_index_of(&subject(key)), key.kind == "all", key.kind.clone(), part)
    });
    let only_a = only(&of_a, &pairs.iter().map(|(a, _)| *a).collect::<Vec<_>>());
    let only_b = only(&of_b, &pairs.iter().map(|(_, b)| *b).collect::<Vec<_>>());
    let rows = pairs.into_iter().map(|pair| rows::row(pair, (&a.name, &b.name), margin)).collect();
    Ok(Compared { rows, matched, only_a, only_b })
}

/// Returns for each of `left` the effects in `right` that are about the same label and number, under any condition.
fn join<'a>(left: &[Effects], right: &'a [Effects], matched: Matched) -> PolarsResult<Vec<Vec<&'a Effects>>> {
    let [left_keys, right_keys] = [left, right].map(|side| {
        keys!(side, |Effects { key, value, .. }| {
            "label" => (matched == Matched::ByLabel).then_some(key.label.as_str()),
            "value" => value.filter(|_| matched == Matched::ByValue),
            "leader_changed" => key.has_changed,
            "kind" => key.kind.as_str(),
            "compared" => key.compared,
            "metric" => key.metric.column(),
        })
    });
    join_items(&left_keys?, &Vec::from_iter(right), &right_keys?)
}

/// Returns the candidate with the condition of `a`. The sets may have been recorded under different conditions: these
/// are matched where each set has exactly one left. `repeats` are `a` and its like in its own set.
fn counterpart<'a>(a: &Effects, repeats: &[&Effects], candidates: &[&'a Effects]) -> Option<&'a Effects> {
    if let Some(same) = candidates.iter().find(|b| b.key.condition == a.key.condition) {
        return Some(same);
    }
    let left_a = repeats.iter().filter(|a| candidates.iter().all(|b| a.key.condition != b.key.condition)).count();
    let mut left_b = candidates.iter().filter(|b| repeats.iter().all(|a| a.key.condition != b.key.condition));
    let only = left_b.next().copied();
    only.filter(|_| left_a == 1 && left_b.next().is_none())
}

/// Describes the effects of a set without a counterpart; `paired` are those that have one.
fn only(effects: &[Effects], paired: &[&Effects]) -> Vec<String> {
    let mut labels: Vec<String> = Vec::new();
    for Effects { key: Key { label, has_changed, .. }, .. } in effects {
        let own: Vec<&&Effects> = paired.iter().filter(|paired| paired.key.label == *label).collect();
        let shown = match (own.is_empty(), has_changed) {
            (true, false) => label.clone(),
            (_, true) => format!("{label} (runs with a leader change)"),
            (false, false) => format!("{label} (runs without a leader change)"),
        };
        if !own.iter().any(|paired| paired.key.has_changed == *has_changed) && !labels.contains(&shown) {
            labels.push(shown);
        }
    }
    labels
}

fn matched(a: &[Effects], b: &[Effects]) -> Matched {
    let [labels_a, labels_b] = [a, b].map(|set| BTreeSet::from_iter(set.iter().map(|effects| &effects.key.label)));
    if !labels_a.is_disjoint(&labels_b) {
        return Matched::ByLabel;
    }
    if labels_a.len() == 1 && labels_b.len() == 1 {
        return Matched::One;
    }
    let is_family = |effects: &[Effects]| {
        let families: BTreeSet<_> = effects.iter().map(|effects| &effects.family).collect();
        families.len() == 1 && effects.iter().all(|effects| effects.value.is_some())
    };
    if is_family(a) && is_family(b) { Matched::ByValue } else { Matched::ByLabel }
}

/// Returns the subject of one of the rows: the label, with the sweeps where a label has several rows for the same
/// comparison.
pub fn name(row: &CompareRow, rows: &[CompareRow]) -> String {
    let (a, b) = (row.label_a.as_deref().unwrap_or_default(), row.label_b.as_deref().unwrap_or_default());
    let name = if a == b { a.to_owned() } else { format!("{a} and {b}") };
    let has_several = rows.iter().any(|other| {
        other.label_a == row.label_a && (&other.sweeps_a, &other.sweeps_b) != (&row.sweeps_a, &row.sweeps_b)
    });
    let no_sweep = || "no sweep".to_owned();
    match (&row.sweeps_a, &row.sweeps_b) {
        _ if !has_several => name,
        (Some(a), Some(b)) if a == b => format!("{name} ({a})"),
        (a, b) => format!("{name} ({} and {})", a.clone().unwrap_or_else(no_sweep), b.clone().unwrap_or_else(no_sweep)),
    }
}
