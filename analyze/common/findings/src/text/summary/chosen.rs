//! Sets variants side by side that a command has chosen, such as the two sides of `compare`.

use super::variants::VariantTable;
use super::{Difference, Section, Summary, legend, titles};
use crate::claims::side_by_side::Strictness;
use crate::compare::design::Setting;
use crate::compare::series::{JudgedExperiment, Series, Step};

/// A column of a table of variants.
#[derive(Debug, Clone)]
pub struct NamedVariant<'a> {
    /// Its heading.
    pub name: String,
    /// Its runs, in groups of repeats. There is at least one.
    pub parts: Vec<JudgedExperiment<'a>>,
}

impl Summary {
    /// Makes a section of each list of variants, with `heading` above their names. Values within `margin` count as equal.
    pub fn from_variants(heading: &str, tables: &[Vec<NamedVariant<'_>>], margin: f64) -> Self {
        let all: Vec<_> = tables.iter().map(|variants| arrange(heading, variants)).collect();
        let shared = titles::describe_setup(&all.iter().flat_map(Series::parts).collect::<Vec<_>>());
        let strictness = Strictness { tables: tables.len(), margin };
        let variant_tables: Vec<_> =
            all.iter().map(|series| VariantTable::new(series.clone(), strictness).without_references()).collect();
        let sections: Vec<_> = variant_tables
            .iter()
            .map(|table| Section::from_variants(titles::describe(&table.series, &shared), table))
            .collect();
        Self {
            doubts: Vec::new(),
            setup: titles::to_sentence(&shared).into_iter().collect(),
            legend: legend::describe(&all, &variant_tables, &sections),
            chance: None,
            sections,
        }
    }
}

impl Section {
    /// Lists the marked rows in one line, for an export. `names` has one for each variant.
    pub fn list_differences(&self, names: &[String]) -> String {
        let marked = self.rows.iter().filter(|row| row.difference > Difference::NotFound).map(|row| {
            let cells = row.cells.iter().zip(names);
            let values: Vec<_> =
                cells.filter_map(|(cell, name)| Some(format!("{} with {name}", cell.as_ref()?.text))).collect();
            format!("{}: {} ({})", row.title, values.join(", "), row.difference.as_str())
        });
        marked.reduce(|earlier, next| format!("{earlier}; {next}")).unwrap_or_else(|| legend::NO_DIFFERENCE.to_owned())
    }
}

fn arrange<'a>(heading: &str, variants: &'a [NamedVariant<'a>]) -> Series<'a> {
    let steps = variants.iter().map(|variant| Step {
        strength: None,
        choices: vec![vec![Setting::from_name(heading, &variant.name)]],
        parts: variant.parts.iter().collect(),
    });
    let is_incomplete = variants.iter().flat_map(|variant| &variant.parts).any(|part| part.column.is_incomplete());
    Series { steps: steps.collect(), is_incomplete, shared: Vec::new() }
}
