//! Lists the ways in which a log's columns may say which requests failed.

use itertools::Itertools;

use super::header::{Column, Role};
use super::layout::shortened;
use super::number::is_number;
use super::survey::Profile;
use super::words::{self, Report, StatusColumn};

/// A server responds with no more different statuses than this.
const HTTP_STATUSES_MAX: usize = 10;

/// One way to tell failures from successes. A request failed if any of its columns says so.
#[derive(Debug, Clone, Default)]
pub(super) struct Statuses<'a> {
    pub(super) columns: Vec<(&'a Profile<'a>, StatusColumn)>,
    /// Whether the names and the cells leave its meaning open.
    pub(super) is_guess: bool,
}

impl<'a> Statuses<'a> {
    fn guess(profile: &'a Profile<'a>, status: StatusColumn) -> Self {
        Self { columns: vec![(profile, status)], is_guess: true }
    }

    /// Returns the type that it gives a column, if it uses that.
    pub(super) fn type_of(&self, column: &Column) -> Option<StatusColumn> {
        self.columns.iter().find(|(profile, _)| profile.column.index == column.index).map(|(_, status)| *status)
    }

    /// Returns the number of failed requests; `None` without a column.
    pub(super) fn count_failures(&self) -> Option<usize> {
        self.columns.first()?;
        Some(self.reports().into_iter().filter(|report| *report == Report::Failure).count())
    }

    /// Returns what the columns together say about each row.
    fn reports(&self) -> Vec<Report> {
        let columns = self.columns.iter().map(|(profile, status)| profile.reports(*status));
        columns
            .reduce(|all, next| all.into_iter().zip(next).map(|(one, other)| one.max(other)).collect())
            .unwrap_or_default()
    }

    /// Returns for each row whether it failed; `None` if that is unknown for any.
    fn failures(&self) -> Option<Vec<bool>> {
        self.reports().into_iter().map(Report::is_failure).collect()
    }
}

/// Returns at least one way. In a log that `is_clear`, a header names the times and latencies.
pub(super) fn list<'a>(profiles: &'a [Profile<'a>], is_clear: bool) -> Result<Vec<Statuses<'a>>, String> {
    let mut named = Statuses::default();
    for profile in profiles {
        if let Role::Status(status) = profile.column.role {
            check_has_successes(profile, status)?;
            named.columns.push((profile, status));
        }
    }
    if named.columns.is_empty() { list_unnamed(profiles, is_clear) } else { Ok(list_with_rivals(named, profiles)) }
}

/// Returns the named columns together, and each column that alone gives other failures.
fn list_with_rivals<'a>(named: Statuses<'a>, profiles: &'a [Profile<'a>]) -> Vec<Statuses<'a>> {
    let is_complete = named.failures().is_some();
    let stated = named.columns.iter().filter(|(profile, _)| profile.column.is_stated).count();
    if is_complete && stated == named.columns.len() {
        return vec![named];
    }
    let together = named.reports();
    let mut rivals = Vec::new();
    for profile in profiles {
        let types = match profile.column.role {
            Role::Status(status) if profile.fits(status) => vec![status],
            Role::Status(_) => profile.status_types(),
            Role::Unknown if stated == 0 && profile.words.keys().any(|word| words::names_failure(word)) => {
                profile.status_types()
            }
            _ => Vec::new(),
        };
        let types =
            types.into_iter().filter(|status| !is_complete || contradicts(&profile.reports(*status), &together));
        rivals.extend(types.map(|status| Statuses::guess(profile, status)));
    }
    if is_complete || rivals.is_empty() {
        // If a row has no meaning, the parser names its line.
        rivals.insert(0, named);
    }
    rivals.into_iter().unique_by(Statuses::failures).collect()
}

/// Whether a column has a cell that says the opposite of all named columns together.
fn contradicts(alone: &[Report], together: &[Report]) -> bool {
    alone.iter().zip(together).any(|(alone, together)| match alone {
        Report::Success => *together == Report::Failure,
        Report::Failure => *together != Report::Failure,
        _ => false,
    })
}

/// Returns the columns whose cells could be a status, although their names do not say so.
fn list_unnamed<'a>(profiles: &'a [Profile<'a>], is_clear: bool) -> Result<Vec<Statuses<'a>>, String> {
    let unknown = profiles.iter().filter(|profile| profile.column.is_unknown());
    let with_outcomes: Vec<_> = unknown.clone().filter(|profile| profile.has_outcomes()).collect();
    let Some(first) = with_outcomes.first() else {
        if let Some(profile) = unknown.clone().find(|profile| profile.has_episode() && !profile.is_boolean()) {
            let column = profile.column;
            return Err(format!(
                "{}; if it says something else, use {}",
                ask_for_word(profile),
                column.option("unused")
            ));
        }
        let with_flags = unknown.filter(|profile| if is_clear { profile.is_boolean() } else { profile.has_flags() });
        // Flags may also mean anything else.
        return Ok(with_flags.flat_map(list_guesses).chain([Statuses::default()]).collect());
    };
    let mut guesses: Vec<_> = with_outcomes.iter().copied().flat_map(list_guesses).collect();
    match &mut guesses[..] {
        [] => return Err(ask_for_word(first)),
        [only] => {
            let (profile, status) = only.columns[0];
            // Numbers such as 200 and 500 could also be sizes.
            only.is_guess = status != StatusColumn::Status || profile.words.keys().all(|word| is_number(word));
        }
        _ => {}
    }
    let without = with_outcomes.iter().all(|profile| may_have_amounts(profile)).then(Statuses::default);
    Ok(guesses.into_iter().unique_by(Statuses::failures).chain(without).collect())
}

/// Asks which word of a column means a success.
fn ask_for_word(profile: &Profile<'_>) -> String {
    let words = profile.words.keys().take(5).map(|word| format!("{:?}", shortened(word))).join(", ");
    let usual = profile.usual_word().map_or("", |(word, _)| word);
    format!(
        "the column {:?} may say which requests failed, but has unknown words: {words}\n\
         hint: name the word for a success, as in {}",
        profile.column.name,
        profile.column.success_option(usual)
    )
}

/// Whether numbers in the range of HTTP statuses are too varied for these, or lack their 200.
fn may_have_amounts(profile: &Profile<'_>) -> bool {
    profile.words.keys().all(|word| is_number(word))
        && (profile.words.len() > HTTP_STATUSES_MAX || !profile.words.contains_key("200"))
}

fn list_guesses<'a>(profile: &'a Profile<'a>) -> impl Iterator<Item = Statuses<'a>> {
    profile.status_types().into_iter().map(move |status| Statuses::guess(profile, status))
}

/// In a column of errors or exit codes, any unknown word is a failure. If all are, one probably means a success.
fn check_has_successes(profile: &Profile<'_>, status: StatusColumn) -> Result<(), String> {
    let column = profile.column;
    let mut cells = profile.words.keys().filter(|cell| **cell != column.name);
    let is_open_ended = matches!(status, StatusColumn::Error | StatusColumn::ExitCode);
    if !is_open_ended
        || column.is_stated
        || !profile.has_all_words()
        || cells.clone().any(|cell| status.is_failure(cell) != Ok(true))
    {
        return Ok(());
    }
    let Some(cell) = cells.find(|cell| words::may_mean_success(cell)) else { return Ok(()) };
    let remedy = if profile.fits(StatusColumn::Status) {
        format!("use {}", column.option("status"))
    } else {
        "replace it with 0".to_owned()
    };
    Err(format!(
        "every request would count as failed, including those with {:?} in the column {:?}\n\
         hint: if that means a success, {remedy}; if all requests did fail, confirm it with {}",
        shortened(cell),
        column.name,
        column.option(status.name())
    ))
}
