//! Says which thresholds rest on single runs of a random fault, and how to check them.

use run_folder::sweep::Options;

use crate::claims::onset::SeriesClaims;
use crate::compare::design::{effect_order, group};
use crate::compare::series::Series;
use crate::compare::variants::random_kind;

/// The repeats that are advised.
const CHECK_REPEATS: u32 = 5;

/// Returns the levels around these thresholds, as the options of a sweep for each kind of fault.
fn find_levels(all: &[Series<'_>], claims: &[SeriesClaims<'_>]) -> Vec<Options> {
    let steps = all
        .iter()
        .zip(claims)
        .flat_map(|(series, claims)| claims.chance_steps(series).into_iter().map(|step| &series.steps[step]));
    let effects = steps.filter_map(|step| Some(step.parts.first()?.factors().condition.faults.first()?.effect));
    let kinds = group(effects, |a, b| a.kind() == b.kind()).into_iter().filter_map(|mut effects| {
        effects.sort_by(|a, b| effect_order(*a, *b));
        let mut values: Vec<_> = effects.iter().filter_map(|effect| effect.typed_value()).collect();

        values.dedup();
        if values.iter().all(|value| !value.contains(',')) {
            values = vec![values.join(",")];
        }
        let mut levels = Options::default();
        levels.set("fault", &random_kind(effects[0])?);
        levels.0.insert("value".to_owned(), values);
        Some(levels)
    });
    kinds.collect()
}

pub(super) fn describe(all: &[Series<'_>], claims: &[SeriesClaims<'_>]) -> Option<String> {
    let sweeps = find_levels(all, claims).into_iter();
    let options: Vec<_> =
        sweeps.map(|levels| format!("`{} --repeat {CHECK_REPEATS}`", levels.arguments().join(" "))).collect();
    (!options.is_empty()).then(|| {
        format!(
            "Loss is random, so a threshold may be chance. To check, record a sweep with {}.",
            options.join(" and ")
        )
    })
}
