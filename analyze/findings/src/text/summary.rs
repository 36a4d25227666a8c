//! The summary of a sweep: at its end, at the end of a verdict, at the top of a report, and in notebooks.

mod benchmark;
mod chance;
mod doubts;
mod harms;
mod sentences;
mod table;

pub use chance::CHECK_REPEATS;
use run_folder::sweep::Options;
use terminal_text::TextTable;

use self::benchmark::Benchmark;
use super::numbers::counted;
use super::{capitalized, clients_in_words, fault, load, overview, settings, variants_headline};
use crate::claims::onset::SeriesClaims;
use crate::claims::rivals::{self, Rivalry};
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
    pub uncertain_levels: Vec<Options>,
    /// What the controls show, unless that is harm.
    controls: Option<String>,
    /// What the marks and headings of the tables mean.
    pub legend: Option<String>,
}

/// The answer about one series.
#[derive(Debug, Clone)]
pub struct Section {
    /// Its labels and its fault.
    pub title: String,
    /// Where harm begins, or which setting is better.
    pub sentences: String,
    /// Its values, from the mildest fault to the strongest.
    pub table: TextTable,
    /// For each row of the table, the name of its experiment, if it has one. Empty if the rows begin with these names.
    pub experiments: Vec<Option<String>>,
}

impl Section {
    fn new(title: String, sentences: String, series: &Series<'_>) -> Self {
        Self { title, sentences, table: table::build(series), experiments: table::experiments(series) }
    }
}

impl Summary {
    /// Summarises the experiments, controls and baselines of one sweep.
    pub fn new(experiments: &[JudgedExperiment<'_>], absent: &[AbsentRun]) -> Self {
        let series = Series::arrange(experiments, absent);
        let setup = describe_setup(&series.iter().flat_map(Series::parts).collect::<Vec<_>>());
        let claims: Vec<_> = series.iter().map(SeriesClaims::new).collect();
        let sections = series
            .iter()
            .zip(&claims)
            .zip(titles(&series, &setup))
            .map(|((series, claims), title)| Section::new(title, sentences::describe(series, claims), series));
        let benchmark = Benchmark::new(experiments, absent);
        let all_series = [&series[..], &benchmark.series].concat();
        Self {
            doubts: doubts::describe(experiments, &all_series, absent),
            comparisons: describe_comparisons(&series, absent).into_iter().chain(benchmark.compare_tables()).collect(),
            sections: sections.chain(benchmark.sections()).collect(),
            setup: (!setup.is_empty()).then(|| capitalized(&setup.join("; ")) + "."),
            uncertain_levels: chance::find_levels(&series, &claims),
            controls: doubts::describe_controls(experiments, absent),
            legend: table::legend(&all_series),
        }
    }

    /// Returns the sentences that follow the sections.
    pub fn closing(&self) -> Vec<String> {
        self.uncertain_levels.iter().map(chance::describe).chain(self.controls.clone()).collect()
    }

    /// Returns all that it says outside of its tables.
    pub fn sentences(&self) -> Vec<String> {
        let opening = self.doubts.iter().chain(&self.setup).chain(&self.comparisons).cloned();
        let sections = self.sections.iter().map(|section| format!("{}: {}", section.title, section.sentences));
        opening.chain(sections).chain(self.closing()).collect()
    }

    /// Returns it as text for a terminal or a notebook.
    pub fn to_text(&self) -> TextTable {
        let opening = self.doubts.iter().chain(&self.setup).chain(&self.comparisons);
        let mut text = TextTable::from_sentences(opening.cloned().collect());
        for Section { title, sentences, table, .. } in &self.sections {
            let mut blocks = table::to_blocks(table);
            blocks[0].leads = vec![title.clone(), sentences.clone()];
            text.appendices.extend(blocks);
        }
        let closing = TextTable::from_sentences(self.closing());
        text.appendices.push(TextTable { legends: Vec::from_iter(self.legend.clone()), ..closing });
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
    let conditions = &manifest.spec.cluster.conditions;
    let mut circumstances = vec![load::describe(&manifest.spec.workload), clients_in_words(manifest)];
    if load::describe_conditions(conditions).is_some() {
        circumstances.extend(conditions.options().iter().map(|(name, value)| format!("{name} {value}")));
    }
    circumstances.push(format!("{} each", counted(judged.manifests.len() as u64, "run")));
    circumstances.retain(|circumstance| !circumstance.is_empty());
    circumstances
}

/// Names the settings that set a series apart from related ones, unless they are among its [`circumstances`].
fn describe_shared(series: &Series<'_>) -> Option<String> {
    const DESCRIBED: [&str; 8] = ["attach", "clients", "disk-latency", "load.", "pacing", "rate_per_s", "rtt", "zone"];
    let mut shared = series.shared.clone();
    shared.retain(|setting| !DESCRIBED.iter().any(|key| setting.key.starts_with(key)));
    (!shared.is_empty()).then(|| settings::list(&shared))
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
    } else if series.varies_setting() {
        // The rows may differ in the length of the fault, or in whether there is only one follower.
        let mut manifest = series.parts().last().map_or(first, |part| &part.experiment).manifest.clone();
        manifest.spec.fault.iter_mut().for_each(|fault| fault.for_ms = None);
        capitalized(&fault::describe_faults(&manifest, &[]))
    } else {
        format!("{} in several places", capitalized(first.factors.fault.as_deref().unwrap_or_default()))
    };
    let mut details = describe_setup(&series.parts().collect::<Vec<_>>());
    details.retain(|detail| !setup.contains(detail));
    details.extend(describe_shared(series));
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
        comparisons.iter().take(COMPARISONS_MAX).map(|rivalry| describe_rivalry(rivalry, series)).collect();
    if comparisons.len() > COMPARISONS_MAX {
        sentences.push("For the other variants, see the tables, or use `analyze compare`.".to_owned());
    }
    sentences
}

/// Compares variants by their settings, or else by their labels. Of curves, it names the strength that it compares.
fn describe_rivalry(Rivalry { variants, pairs }: &Rivalry, series: &[Series<'_>]) -> String {
    let Some(sentences) = settings::headline(variants, pairs) else { return variants_headline(pairs) };
    let faults: Vec<_> = series.iter().flat_map(Series::parts).map(|part| &part.factors().fault).collect();
    match variants[0].faults.first() {
        Some(fault) if faults.iter().any(|other| *other != faults[0]) => {
            format!("{}: {sentences}", capitalized(&fault.in_words()))
        }
        _ => sentences,
    }
}
