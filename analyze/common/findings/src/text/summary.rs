//! The summary of a sweep: at its end, at the end of a verdict, at the top of a report, and in notebooks.

mod chance;
mod chosen;
mod doubts;
mod harms;
mod legend;
mod placements;
mod sentences;
mod table;
mod titles;
mod variants;

use terminal_text::TextTable;

pub use self::chosen::NamedVariant;
use self::variants::VariantTable;
use crate::claims::onset::{Conclusion, SeriesClaims};
use crate::claims::side_by_side::Strictness;
pub use crate::claims::side_by_side::{Difference, PairFinding};
use crate::compare::Level;
use crate::compare::design::group;
use crate::compare::series::{AbsentRun, JudgedExperiment, Series, levels_across};
use crate::observe::Quantity;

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
    /// One for each series, and then those that compare series.
    pub sections: Vec<Section>,
    /// What the marks and headings of the tables mean.
    pub legend: Option<String>,
    /// How to check the thresholds that rest on single runs of a random fault.
    pub chance: Option<String>,
}

/// The answer about one series.
#[derive(Debug, Clone, Default)]
pub struct Section {
    /// Its labels and its fault.
    pub title: String,
    /// Where harm begins, and what the largest is. Variants are compared only by the marks of their table.
    pub sentences: String,
    /// Its values, from the mildest fault to the strongest, or with its variants side by side.
    pub table: TextTable,
    /// For each row of the table, the name of its experiment, if it has one.
    pub experiments: Vec<Option<String>>,
    /// The labels of the variants, if it compares any.
    pub variants: Vec<String>,
    /// The rows in which it compares them.
    pub rows: Vec<VariantRow>,
}

/// A row of a table of variants.
#[derive(Debug, Clone)]
pub struct VariantRow {
    /// Its name in exports, such as `slow_member_put_response_p50`.
    pub name: String,
    /// Its subject and its title, as they are printed.
    pub title: String,
    /// What it measures.
    pub quantity: Quantity,
    /// Whether it covers only some requests, such as the puts.
    pub is_part: bool,
    /// One for each variant.
    pub cells: Vec<Option<Cell>>,
    /// Its value without the fault, pooled over the variants.
    pub reference: Option<Level>,
    /// Its mark.
    pub difference: Difference,
    /// The comparisons behind that mark.
    pub findings: Vec<PairFinding>,
}

/// A value in a table of variants.
#[derive(Debug, Clone)]
pub struct Cell {
    /// The value.
    pub level: Level,
    /// The same as it is printed.
    pub text: String,
}

impl Section {
    fn from_series(title: String, series: &Series<'_>, claims: &SeriesClaims<'_>) -> Self {
        let mut candidates: Vec<_> = sentences::doubt_reference(series, claims).into_iter().collect();
        if series.first().experiment.has_fault() {
            candidates.extend(sentences::describe(series, claims));
        } else {
            candidates.push("There is nothing to compare with".to_owned());
        }
        let table = table::build(series);
        let experiments = table::experiments(series);
        Self { title, sentences: join_sentences(candidates), table, experiments, ..Self::default() }
    }

    fn from_variants(title: String, variants: &VariantTable<'_>) -> Self {
        let series = &variants.series;
        let claims = SeriesClaims::new(series);
        let mut candidates: Vec<_> = sentences::doubt_reference(series, &claims).into_iter().collect();
        if matches!(claims.conclusion, Some(Conclusion::AllClear(_))) {
            candidates.extend(sentences::describe(series, &claims));
        }
        let (table, experiments) = variants.build();
        Self {
            title,
            sentences: join_sentences(candidates),
            table,
            experiments,
            variants: series.steps.iter().map(|step| step.factors().label.clone()).collect(),
            rows: variants.rows(),
        }
    }

    /// Returns its title with its sentences.
    fn describe(&self) -> String {
        if self.sentences.is_empty() {
            format!("{}.", self.title)
        } else {
            format!("{}: {}", self.title, self.sentences)
        }
    }
}

/// Joins as many of the first sentences as fit.
fn join_sentences(mut sentences: Vec<String>) -> String {
    sentences.truncate(SENTENCES_MAX);
    if sentences.iter().flat_map(|sentence| sentence.split_whitespace()).count() > WORDS_MAX {
        sentences.truncate(1);
    }
    sentences.iter().map(|sentence| format!("{sentence}.")).collect::<Vec<_>>().join(" ")
}

/// Compares the variants that are in different series. Their own tables have all levels, so a level is repeated here only
/// if they may differ at it, or if it is the strongest.
fn compare_across<'a>(all: &[&Series<'a>], absent: &[AbsentRun]) -> Vec<VariantTable<'a>> {
    let mut tables = Vec::new();
    for levels in levels_across(all, absent) {
        let count = levels.len();
        for (index, series) in levels.into_iter().enumerate() {
            let table = VariantTable::new(series, Strictness::for_tables(count));
            if index + 1 == count || table.comparison.difference() > Difference::NotFound {
                tables.push(table);
            }
        }
    }
    tables
}

impl Summary {
    /// Summarises the experiments, controls and baselines of one sweep.
    pub fn new(experiments: &[JudgedExperiment<'_>], absent: &[AbsentRun]) -> Self {
        let all = Series::arrange(experiments, absent);
        let shared = titles::describe_setup(&all.iter().flat_map(Series::parts).collect::<Vec<_>>());
        let claims: Vec<_> = all.iter().map(SeriesClaims::new).collect();
        let mut sections = Vec::new();
        let mut variant_tables = Vec::new();
        for ((series, claims), title) in all.iter().zip(&claims).zip(titles::describe_all(&all, &shared)) {
            if series.has_variants() {
                let variants = VariantTable::new(series.clone(), Strictness::for_tables(1));
                sections.push(Section::from_variants(title, &variants));
                variant_tables.push(variants);
            } else if !series.is_placement() || placements::needs_own_table(series) {
                sections.push(Section::from_series(title, series, claims));
            }
        }
        let (placed, others): (Vec<_>, Vec<_>) = all.iter().partition(|series| series.is_placement());
        for variants in compare_across(&others, absent) {
            let title = format!("Side by side. {}", titles::describe(&variants.series, &shared));
            sections.push(Section::from_variants(title, &variants));
            variant_tables.push(variants);
        }
        for curves in group(placed, |a, b| a.kind_of_faults() == b.kind_of_faults()) {
            sections.extend(placements::sections(curves));
        }
        let setup = titles::to_sentence(&shared);
        Self {
            doubts: doubts::describe(experiments, &all, absent),
            setup: setup.into_iter().chain(doubts::describe_controls(experiments, absent)).collect(),
            legend: legend::describe(&all, &variant_tables, &sections),
            chance: chance::describe(&all, &claims),
            sections,
        }
    }

    /// Returns all that it says outside of its tables.
    pub fn sentences(&self) -> Vec<String> {
        let sections = self.sections.iter().map(Section::describe);
        self.doubts.iter().chain(&self.setup).cloned().chain(sections).chain(self.chance.clone()).collect()
    }

    /// Returns it as text for a terminal or a notebook.
    pub fn to_text(&self) -> TextTable {
        let mut text = TextTable::from_sentences([&self.doubts[..], &self.setup].concat());
        for Section { title, sentences, table, .. } in &self.sections {
            let mut blocks = table::to_blocks(table);
            blocks[0].leads = [title, sentences].into_iter().filter(|lead| !lead.is_empty()).cloned().collect();
            text.appendices.extend(blocks);
        }
        let legends = self.legend.iter().chain(&self.chance).cloned().collect();
        text.appendices.push(TextTable { legends, ..TextTable::default() });
        text
    }
}
