//! The summary of a sweep: at its end, at the end of a verdict, at the top of a report, and in notebooks.

mod chance;
mod comparison;
mod doubts;
mod harms;
mod legend;
mod sentences;
mod table;
mod titles;

use terminal_text::TextTable;

use super::capitalized;
use crate::claims::onset::{Conclusion, SeriesClaims};
use crate::claims::rivals::{self, Rivalry};
use crate::compare::series::{AbsentRun, JudgedExperiment, Series};

/// The limits of the answer above a table.
const SENTENCES_MAX: usize = 2;
const WORDS_MAX: usize = 45;

/// What a sweep shows, in the order in which it is read.
#[derive(Debug, Clone)]
pub struct Summary {
    /// Incidents, and reasons to doubt the rest.
    pub doubts: Vec<String>,
    /// What all series have in common, and what the controls show unless that is harm.
    pub setup: Vec<String>,
    /// One for each series, and then those that compare curves.
    pub sections: Vec<Section>,
    /// What the marks and headings of the tables mean.
    pub legend: Option<String>,
    /// How to check the thresholds that rest on single runs of a random fault.
    pub chance: Option<String>,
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
    /// For each row of the table, the name of its experiment, if it has one.
    pub experiments: Vec<Option<String>>,
}

impl Section {
    fn new(title: String, series: &Series<'_>, claims: &SeriesClaims<'_>, rivalries: &[Rivalry]) -> Self {
        let mut candidates = Vec::from_iter(sentences::doubt_reference(series, claims));
        if series.has_variants() && series.first().is_experiment() {
            candidates.extend(comparison::describe(series, rivalries));
            if matches!(claims.conclusion, Some(Conclusion::AllClear(_))) {
                candidates.truncate(1);
                candidates.extend(sentences::describe(series, claims));
            }
        } else if series.first().experiment.has_fault() && !series.has_variants() {
            candidates.extend(sentences::describe(series, claims));
        } else {
            candidates.push("There is nothing to compare with".to_owned());
        }
        candidates.truncate(SENTENCES_MAX);
        if count_words(&candidates) > WORDS_MAX {
            candidates.truncate(1);
        }
        let sentences = candidates.join(". ") + ".";
        Self { title, sentences, table: table::build(series), experiments: table::experiments(series) }
    }
}

fn count_words(sentences: &[String]) -> usize {
    sentences.iter().flat_map(|sentence| sentence.split_whitespace()).count()
}

impl Summary {
    /// Summarises the experiments, controls and baselines of one sweep.
    pub fn new(experiments: &[JudgedExperiment<'_>], absent: &[AbsentRun]) -> Self {
        let all = Series::arrange(experiments, absent);
        let shared = titles::describe_setup(&all.iter().flat_map(Series::parts).collect::<Vec<_>>());
        let claims: Vec<_> = all.iter().map(SeriesClaims::new).collect();
        let mut sections = Vec::new();
        for ((series, claims), title) in all.iter().zip(&claims).zip(titles::describe_all(&all, &shared)) {
            sections.push(Section::new(title, series, claims, &Rivalry::find_all(series, 1, absent)));
        }
        for (series, rivalries) in rivals::compare_across(&all, absent) {
            let title = format!("Side by side. {}", titles::describe(&series, &shared));
            sections.push(Section::new(title, &series, &SeriesClaims::new(&series), &rivalries));
        }
        let setup = (!shared.is_empty()).then(|| capitalized(&shared.join("; ")) + ".");
        Self {
            doubts: doubts::describe(experiments, &all, absent),
            setup: setup.into_iter().chain(doubts::describe_controls(experiments, absent)).collect(),
            legend: legend::describe(&all, &sections.iter().map(|section| &section.table).collect::<Vec<_>>()),
            chance: chance::describe(&all, &claims),
            sections,
        }
    }

    /// Returns all that it says outside of its tables.
    pub fn sentences(&self) -> Vec<String> {
        let sections = self.sections.iter().map(|section| format!("{}: {}", section.title, section.sentences));
        self.doubts.iter().chain(&self.setup).cloned().chain(sections).chain(self.chance.clone()).collect()
    }

    /// Returns it as text for a terminal or a notebook.
    pub fn to_text(&self) -> TextTable {
        let mut text = TextTable::from_sentences([&self.doubts[..], &self.setup].concat());
        for Section { title, sentences, table, .. } in &self.sections {
            let mut blocks = table::to_blocks(table);
            blocks[0].leads = vec![title.clone(), sentences.clone()];
            text.appendices.extend(blocks);
        }
        let legends = self.legend.iter().chain(&self.chance).cloned().collect();
        text.appendices.push(TextTable { legends, ..TextTable::default() });
        text
    }
}
