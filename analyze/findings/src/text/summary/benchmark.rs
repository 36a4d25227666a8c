//! The sections about experiments without a fault, which are compared with each other.

use run_folder::manifest::Role;

use super::{Section, describe_setup, describe_shared};
use crate::claims::rivals;
use crate::judge::design::{SettingTable, group};
use crate::judge::series::{AbsentRun, JudgedExperiment, Series};
use crate::judge::variants::{Variant, Variants, arrange_by_setting, compare_benchmark};
use crate::text::{benchmark_headline, overview, settings};

/// The experiments without a fault, or the baselines if there is nothing else.
pub(super) struct Benchmark<'a> {
    shown: Vec<&'a JudgedExperiment<'a>>,
    /// Empty unless their settings tell them apart.
    pub(super) series: Vec<Series<'a>>,
    variants: Vec<Variant>,
    pairs: Vec<Variants>,
}

impl<'a> Benchmark<'a> {
    pub(super) fn new(all: &'a [JudgedExperiment<'a>], absent: &[AbsentRun]) -> Self {
        let has_experiments = all.iter().any(is_experiment);
        let mut shown: Vec<_> = all.iter().collect();
        if has_experiments {
            shown.retain(|judged| is_experiment(judged) && !judged.experiment.has_fault());
        }
        shown.sort_by(|a, b| a.factors().reading_order(b.factors()));
        let series = if has_experiments { Series::by_setting(shown.clone(), absent) } else { Vec::new() };
        let experiments = shown.iter().copied().filter(|judged| is_experiment(judged));
        let repeats = group(experiments, |a, b| a.factors().is_repeat(b.factors()));
        let variants: Vec<_> = repeats.iter().map(|parts| rivals::to_variant(parts, absent)).collect();
        let pairs = if series.is_empty() { Vec::new() } else { compare_benchmark(&variants) };
        Self { shown, series, variants, pairs }
    }

    /// Compares the values of a second setting, each of which has a table of its own.
    pub(super) fn compare_tables(&self) -> Option<String> {
        let table = SettingTable::across(&arrange_by_setting(&self.variants))?;
        let sentence = settings::compare_naming_shared(&table, &self.variants, &self.pairs);
        (!self.pairs.is_empty()).then_some(sentence)
    }

    pub(super) fn sections(&self) -> Vec<Section> {
        if self.series.is_empty() {
            return self.section_by_label().into_iter().collect();
        }
        let sections = self.series.iter().zip(arrange_by_setting(&self.variants)).map(|(series, rows)| {
            let mut title = vec!["No fault".to_owned()];
            title.extend(describe_shared(series));
            title.extend(describe_setup(&series.parts().collect::<Vec<_>>()));
            Section::new(title.join("; "), settings::compare(&rows, &self.variants, &self.pairs), series)
        });
        sections.collect()
    }

    fn section_by_label(&self) -> Option<Section> {
        let table = overview::without_fault(&self.shown.iter().map(|judged| &judged.experiment).collect::<Vec<_>>())?;
        Some(Section {
            title: table.caption.to_owned(),
            experiments: Vec::new(),
            sentences: benchmark_headline(&self.variants)
                .unwrap_or_else(|| "There is nothing to compare them with.".to_owned()),
            table: table.to_text(),
        })
    }
}

fn is_experiment(judged: &JudgedExperiment<'_>) -> bool {
    judged.factors().role == Role::Experiment
}
