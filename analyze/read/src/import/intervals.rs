//! Notices logs whose rows may not be single requests.

use super::header::Role;
use super::number::is_number;
use super::reading::Reading;
use super::statuses::Statuses;
use super::survey::Profile;

/// Programs do not summarize shorter intervals than a tenth of a second.
const INTERVALS_PER_S_MAX: f64 = 11.0;

/// Refuses a file that has a row for each metric of a request.
pub(super) fn check_has_one_metric(profiles: &[Profile<'_>]) -> Result<(), String> {
    let Some(Profile { column, .. }) = profiles.iter().find(|profile| names_metrics(profile)) else { return Ok(()) };
    Err(format!(
        "the column {:?} names several metrics, so its rows are not single requests\n\
         hint: keep only the rows with the duration of a request; if each row is a request, use {}",
        column.name,
        column.option("unused")
    ))
}

/// Returns the unused columns that may count the requests of an interval.
pub(super) fn find_signs<'a>(
    reading: &Reading<'_>,
    statuses: &Statuses<'_>,
    profiles: &'a [Profile<'a>],
) -> Vec<&'a Profile<'a>> {
    // An interval has no single outcome.
    let may_have_intervals = statuses.columns.is_empty() && has_steady_rows(reading);
    let unused = profiles.iter().filter(|profile| !reading.uses(profile.column));
    unused.filter(|profile| may_have_intervals && may_count_requests(profile)).collect()
}

fn names_metrics(profile: &Profile<'_>) -> bool {
    profile.column.is_unknown()
        && profile.column.stem.contains("metric")
        && profile.words.keys().filter(|word| !word.is_empty() && !is_number(word)).count() > 1
}

fn may_count_requests(profile: &Profile<'_>) -> bool {
    let Profile { column, series, .. } = profile;
    match column.role {
        Role::Rate => series.median >= 2.0 && !series.has_row_numbers(),
        Role::Unknown => {
            column.unit.is_none() && series.resolution >= 1.0 && series.median >= 2.0 && !series.is_clock()
        }
        _ => false,
    }
}

/// Whether nine of ten steps between different times have the usual length, within a fifth.
fn has_steady_rows(reading: &Reading<'_>) -> bool {
    let Some(time) = &reading.time else { return false };
    if reading.rate().is_none_or(|rate| rate > INTERVALS_PER_S_MAX) {
        return false;
    }
    let steps = time.series.values.windows(2).map(|pair| (pair[1] - pair[0]).abs());
    let steps: Vec<f64> = steps.filter(|step| *step > 0.0).collect();
    let usual = stats::median(steps.clone()).unwrap_or(0.0);
    10 * steps.iter().filter(|step| (*step - usual).abs() <= usual / 5.0).count() >= 9 * steps.len()
}
