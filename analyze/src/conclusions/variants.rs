//! Compares variants of one experiment, such as versions of etcd, in everything that was recorded.

use findings::Observations;
use findings::text::{self, Variants};
use polars::prelude::PolarsResult;
use run_folder::phases::Phase;

use super::observed::{RunContext, Tables};

/// The repeats of one variant.
#[derive(Debug, Clone)]
pub struct Variant {
    /// Its name in sentences.
    pub name: String,
    /// One for each run.
    pub runs: Vec<Observations>,
}

impl Variant {
    /// Observes runs under their fault, or as a whole if they have none.
    pub fn new(name: String, runs: &[&RunContext], tables: &Tables<'_>) -> PolarsResult<Self> {
        let runs = runs
            .iter()
            .map(|run| tables.observe(run, if run.factors.fault.is_some() { Phase::During } else { Phase::All }));
        Ok(Self { name, runs: runs.collect::<PolarsResult<_>>()? })
    }
}

/// Compares each variant with each other one, in both orders. `experiments` is the number of such comparisons that are
/// read together, which makes each stricter.
pub fn compare(variants: &[Variant], experiments: usize, margin: f64) -> Vec<Variants> {
    let tests = experiments * variants.len() * variants.len().saturating_sub(1) / 2;
    let mut pairs = Vec::new();
    for (at, variant) in variants.iter().enumerate() {
        for other in variants[..at].iter().chain(&variants[at + 1..]) {
            let findings = findings::compare(&variant.runs, &other.runs, tests, margin);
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
    [vec![format!("{} against {}:", pair.name, pair.other)], text::list(&pair.findings)].concat()
}
