//! The summary of a sweep: at its end, at the end of a verdict, at the top of a report, and in notebooks.

mod chance;
mod doubts;
mod sentences;
mod table;

pub use chance::CHECK_REPEATS;
use run_folder::manifest::Role;
use run_folder::sweep::PlanChanges;
use terminal_text::TextTable;

use super::numbers::counted;
use super::{benchmark_headline, capitalized, clients_in_words, fault, load, overview, variants_headline};
use crate::claims::onset::SeriesClaims;
use crate::claims::rivals;
use crate::judge::design::{describe_differences, group, with_details};
use crate::judge::series::{AbsentRun, JudgedExperiment, Series};

/// The most comparisons of variants that get sentences.
const COMPARISONS_MAX: usize = 3;

/// What a sweep shows, in the order in which it is read.
#[derive(Debug, Clone)]
pub struct Summary {
    /// Incidents, and reasons to doubt the rest.
    pub doubts: Vec<String>,
    /// What all series have in common.
    pub setup: Option<String>,
    /// Which target or setting is worse.
    pub comparisons: Vec<String>,
    /// One for each series, and one for the experiments without a fault.
    pub sections: Vec<Section>,
    /// The levels around the thresholds that rest on single runs of a random fault, for each such kind of fault.
    pub uncertain_levels: Vec<PlanChanges>,
    /// What the controls show, unless that is harm.
    controls: Option<String>,
    /// What the marks and headings of the tables mean.
    pub legends: Vec<String>,
}

/// The answer about one series.
#[derive(Debug, Clone)]
pub struct Section {
    /// Its labels and its fault.
    pub title: String,
    /// Where each kind of harm begins.
    pub sentences: String,
    /// Its values, from the mildest fault to the strongest.
    pub table: TextTable,
}

impl Summary {
    /// Summarises the experiments, controls and baselines of one sweep.
    pub fn new(experiments: &[JudgedExperiment<'_>], absent: &[AbsentRun]) -> Self {
        let series = Series::arrange(experiments, absent);
        let setup = describe_setup(&series.iter().flat_map(Series::parts).collect::<Vec<_>>());
        let claims: Vec<_> = series.iter().map(SeriesClaims::new).collect();
        let sections = series.iter().zip(&claims).zip(titles(&series, &setup)).map(|((series, claims), title)| {
            Section { title, sentences: sentences::describe(series, claims), table: table::build(series) }
        });
        Self {
            doubts: doubts::describe(experiments, absent),
            comparisons: describe_comparisons(&series, absent),
            sections: sections.chain(describe_benchmark(experiments, absent)).collect(),
            setup: (!setup.is_empty()).then(|| capitalized(&setup.join("; ")) + "."),
            uncertain_levels: chance::find_levels(&series, &claims),
            controls: doubts::describe_controls(experiments, absent),
            legends: table::legends(&series),
        }
    }

    /// Returns the sentences that follow the sections.
    pub fn closing(&self) -> Vec<String> {
        self.uncertain_levels.iter().map(chance::describe).chain(self.controls.clone()).collect()
    }

    /// Returns it as text for a terminal or a notebook.
    pub fn to_text(&self) -> TextTable {
        let opening = self.doubts.iter().chain(&self.setup).chain(&self.comparisons);
        let mut text = TextTable::from_sentences(opening.cloned().collect());
        for Section { title, sentences, table } in &self.sections {
            text.appendices.push(TextTable { leads: vec![title.clone(), sentences.clone()], ..table.clone() });
        }
        let closing = TextTable::from_sentences(self.closing());
        text.appendices.push(TextTable { legends: self.legends.clone(), ..closing });
        text
    }
}

/// Returns the circumstances that all these experiments share.
fn describe_setup(experiments: &[&JudgedExperiment<'_>]) -> Vec<String> {
    let Some((first, others)) = experiments.split_first() else { return Vec::new() };
    let mut shared = circumstances(first);
    shared.retain(|own| others.iter().all(|other| circumstances(other).contains(own)));
    // The title of a whole-run fault says so.
    let mut timed: Vec<_> = experiments.iter().map(|judged| &judged.experiment.manifest).collect();
    if !timed.iter().all(|manifest| fault::is_whole_run(manifest)) {
        timed.retain(|manifest| !fault::is_whole_run(manifest));
    }
    let length = fault::describe_length(timed[0]);
    if timed.iter().all(|manifest| fault::describe_length(manifest) == length) {
        shared.extend(length);
    }
    shared
}

fn circumstances(judged: &JudgedExperiment<'_>) -> Vec<String> {
    let manifest = &judged.experiment.manifest;
    let mut circumstances = vec![
        load::describe(&manifest.spec.workload),
        clients_in_words(manifest),
        load::describe_conditions(&manifest.spec.cluster.conditions).unwrap_or_default(),
        format!("{} each", counted(judged.manifests.len() as u64, "run")),
    ];
    circumstances.retain(|circumstance| !circumstance.is_empty());
    circumstances
}

/// Returns a different title for each series.
fn titles(all: &[Series<'_>], setup: &[String]) -> Vec<String> {
    let mut titles: Vec<String> = all.iter().map(|series| title(series, setup)).collect();
    for namesakes in group(0..all.len(), |&a, &b| titles[a] == titles[b]) {
        let conditions: Vec<_> =
            namesakes.iter().map(|&index| all[index].first().factors().condition.without_strength()).collect();
        for (index, differences) in namesakes.into_iter().zip(describe_differences(&conditions)) {
            titles[index] = with_details(&titles[index], &differences);
        }
    }
    titles
}

/// Names a series by a pattern of its labels and by its fault, followed by what `setup` does not say.
fn title(series: &Series<'_>, setup: &[String]) -> String {
    let first = &series.first().experiment;
    let faults = fault::describe_faults(&first.manifest, &[]);
    let name = if series.is_curve() {
        let faults = fault::describe_without_strength(&first.manifest);
        if series.parts().all(|part| part.factors().family == first.factors.family) {
            format!("{}: {faults}", first.factors.family.replace('#', "*"))
        } else {
            capitalized(&faults)
        }
    } else if series.steps.len() == 1 {
        format!("{}: {faults}", first.label)
    } else if series.parts().all(|part| fault::describe_faults(&part.experiment.manifest, &[]) == faults) {
        capitalized(&faults)
    } else {
        format!("{} in several places", capitalized(first.factors.fault.as_deref().unwrap_or_default()))
    };
    let mut details = describe_setup(&series.parts().collect::<Vec<_>>());
    details.retain(|detail| !setup.contains(detail));
    let window = fault::is_whole_run(&first.manifest).then(|| " for the whole run".to_owned());
    [name + &window.unwrap_or_default()].into_iter().chain(details).collect::<Vec<_>>().join("; ")
}

fn describe_comparisons(series: &[Series<'_>], absent: &[AbsentRun]) -> Vec<String> {
    // In a closed loop, the share of throughput that remains is the better measure of a target.
    let by_share = overview::target_conclusions(series.iter().flat_map(Series::parts).map(|part| &part.experiment));
    if !by_share.is_empty() {
        return by_share;
    }
    let comparisons = rivals::compare(series, absent);
    let mut sentences: Vec<_> =
        comparisons.iter().take(COMPARISONS_MAX).map(|pairs| variants_headline(pairs)).collect();
    if comparisons.len() > COMPARISONS_MAX {
        sentences.push("For the other variants, see the tables, or use `analyze compare`.".to_owned());
    }
    sentences
}

/// Describes the experiments without a fault, or the baselines if there is nothing else.
fn describe_benchmark(experiments: &[JudgedExperiment<'_>], absent: &[AbsentRun]) -> Option<Section> {
    let has_experiments = experiments.iter().any(|judged| judged.factors().role == Role::Experiment);
    let mut shown: Vec<_> = experiments.iter().collect();
    if has_experiments {
        shown.retain(|judged| judged.factors().role == Role::Experiment && !judged.experiment.has_fault());
    }
    shown.sort_by(|a, b| a.factors().reading_order(b.factors()));
    let table = overview::without_fault(&shown.iter().map(|judged| &judged.experiment).collect::<Vec<_>>())?;
    shown.retain(|judged| judged.factors().role == Role::Experiment);
    let variants: Vec<_> = group(shown, |a, b| a.factors().is_repeat(b.factors()))
        .iter()
        .map(|parts| rivals::to_variant(parts, absent))
        .collect();
    Some(Section {
        title: table.caption.to_owned(),
        sentences: benchmark_headline(&variants).unwrap_or_else(|| "There is nothing to compare them with.".to_owned()),
        table: table.to_text(),
    })
}
