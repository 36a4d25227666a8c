//! Compares variants of one experiment, such as versions of etcd, in everything that was recorded.

use findings::Observations;
use findings::text::{self, Variants};

use run_folder::phases::Phase;

use super::observed::observe;
use crate::model::{Analysis, Pooling, RunAnalysis};

/// The repeats of one variant.
#[derive(Debug, Clone)]
pub struct Variant {
    /// Its name in sentences.
    pub name: String,
    /// One for each run.
    pub runs: Vec<Observations>,
    is_incomplete: bool,
}

impl Variant {
    /// Observes runs under their fault, or as a whole if they have none.
    pub fn new(name: String, runs: &[&RunAnalysis], analysis: &Analysis) -> Self {
        let observed =
            runs.iter().map(|run| observe(run, if run.factors.fault.is_some() { Phase::During } else { Phase::All }));
        Self { name, runs: observed.collect(), is_incomplete: analysis.describe_gaps(runs, Pooling::Variant).is_some() }
    }
}

/// Compares each variant with each other one, in both orders. `experiments` is the number of such comparisons that are
/// read together, which makes each stricter.
pub fn compare(variants: &[Variant], experiments: usize, margin: f64) -> Vec<Variants> {
    let tests = experiments * variants.len() * variants.len().saturating_sub(1) / 2;
    let mut pairs = Vec::new();
    for (at, variant) in variants.iter().enumerate() {
        for other in variants[..at].iter().chain(&variants[at + 1..]) {
            let mut findings = findings::compare(&variant.runs, &other.runs, tests, margin);
            if variant.is_incomplete || other.is_incomplete {
                findings = findings::mark_incomplete(findings);
            }
            pairs.push(Variants { name: variant.name.clone(), other: other.name.clone(), findings });
        }
    }
    pairs
}

/// Returns the pair with the most harmful finding; of equal ones the first.
pub fn worst(pairs: &[Variants]) -> Option<&Variants> {
    let ranked = pairs.iter().filter_map(|pair| Some((pair, pair.findings.first()?)));
    ranked.min_by(|(_, a), (_, b)| a.cmp_by_harm(b)).map(|(pair, _)| pair)
}

/// Returns the aligned list of the worst pair's findings, below a line that names the pair.
pub fn lines(pairs: &[Variants]) -> Vec<String> {
    let Some(pair) = worst(pairs) else { return Vec::new() };
    [vec![format!("{} compared with {}:", pair.name, pair.other)], text::list(&pair.findings)].concat()
}
