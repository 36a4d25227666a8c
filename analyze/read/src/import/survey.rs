//! Collects what each column of a latency log holds, over all rows.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;

use itertools::Itertools;

use super::header::{Column, Role};
use super::number::{DecimalMark, Time, Unit, is_number};
use super::table::{RowError, Table};
use super::words::{self, Report, StatusColumn, is_among};
use crate::{Error, Result};

/// Fewer rows have no meaningful rate or trend.
pub(super) const ROWS_MIN: usize = 20;
/// Limit on the distinct cells that are kept of a column.
const WORDS_MAX: usize = 100;
/// Stands for any further cell. In a status, these are error messages.
const UNLISTED: u8 = u8::MAX;

/// The numbers of a column.
#[derive(Debug, Clone, Default)]
pub(super) struct Series {
    /// One for each row, in the column's unit, or else in milliseconds if cells have units; NaN for other cells.
    pub(super) values: Vec<f64>,
    pub(super) has_units: bool,
    /// The power of ten of the last digit that any cell uses.
    pub(super) resolution: f64,
    pub(super) count: usize,
    /// The range of the values without the outer hundredths, which may be stray.
    pub(super) low: f64,
    pub(super) high: f64,
    /// The median of the values above 0, since whole milliseconds may be 0.
    pub(super) median: f64,
    pub(super) min: f64,
    pub(super) max: f64,
    /// Whether it moves on as a clock does, which concurrent requests log a little out of order. It may begin again for
    /// each client, or have the newest line first.
    pub(super) is_ordered: bool,
    /// Whether it rises throughout, or within the lines of each client, unlike a latency that a fault raises.
    pub(super) counts_up: bool,
    /// Whether it hardly ever differs from the row above, like a setting and unlike a measurement.
    pub(super) is_constant: bool,
}

impl Series {
    fn add(&mut self, column: &Column, cell: &str, mark: DecimalMark) {
        let time = if cell.starts_with(char::is_alphabetic) { None } else { Time::parse_timestamp(cell, mark) };
        let Some(time) = time.filter(|time| !column.is_time() || !time.number.is_rounded()) else {
            return self.values.push(f64::NAN);
        };
        let scale = time.unit.map_or(1.0, |unit| unit.seconds() / column.base_unit().seconds());
        self.has_units |= time.unit.is_some();
        self.resolution = self.resolution.min(time.number.resolution() * scale);
        self.values.push(time.number.value() * scale);
    }

    pub(super) fn summarize(mut self) -> Self {
        let mut valid: Vec<f64> = self.values.iter().copied().filter(|value| !value.is_nan()).collect();
        self.count = valid.len();
        if valid.is_empty() {
            return self;
        }
        let rises_overall = share(&valid, self.count.div_ceil(2), f64::lt) >= 0.9;
        let rises_in_blocks = share(&valid, 1, f64::lt) >= 0.95;
        let never_falls = valid.is_sorted() && valid[0] < valid[self.count - 1];
        let is_newest_first = self.count >= ROWS_MIN && share(&valid, self.count.div_ceil(2), f64::gt) >= 0.9;
        self.is_ordered = rises_overall || rises_in_blocks || never_falls || is_newest_first;
        let lag = self.count.div_ceil(ROWS_MIN);
        self.counts_up = rises_in_blocks
            || (rises_overall && share(&valid, lag, f64::le) >= 0.99 && share(&valid, lag, f64::lt) >= 0.5);
        self.is_constant = self.count >= ROWS_MIN && share(&valid, 1, f64::eq) >= 0.95;
        let stray = if self.count < ROWS_MIN { 0 } else { self.count.div_ceil(100) };
        let zeros = valid.iter().filter(|value| **value == 0.0).count();
        let last = self.count - 1;
        let ranks = [0, stray, zeros.midpoint(last).min(last), last - stray, last];
        [self.min, self.low, self.median, self.high, self.max] =
            ranks.map(|rank| *valid.select_nth_unstable_by(rank, f64::total_cmp).1);
        self
    }

    /// Returns the requests a second if these are times in `unit`.
    pub(super) fn rate(&self, unit: Unit) -> Option<f64> {
        let steps = self.count.saturating_sub(1 + 2 * self.count.div_ceil(100));
        (self.count >= ROWS_MIN).then(|| steps as f64 / ((self.high - self.low) * unit.seconds()))
    }

    /// Returns the unit in which these are times since the Unix epoch.
    pub(super) fn epoch_unit(&self) -> Option<Unit> {
        if self.count < ROWS_MIN || self.low > 0.98 * self.high { Unit::of_epoch(self.median) } else { None }
    }

    pub(super) fn is_clock(&self) -> bool {
        self.count > 0 && (self.is_ordered || self.epoch_unit().is_some())
    }

    /// Whether each value exceeds the one before it by the same amount.
    pub(super) fn has_equal_steps(&self) -> bool {
        let mut steps = self.values.windows(2).map(|pair| pair[1] - pair[0]);
        steps.next().is_some_and(|first| first > 0.0 && steps.all(|step| step == first))
    }

    pub(super) fn has_row_numbers(&self) -> bool {
        self.count > 2 && matches!(self.values[..], [0.0, 1.0, ..] | [1.0, 2.0, ..]) && self.has_equal_steps()
    }
}

/// Returns the share of the values for which `holds` with the one `lag` rows later; 1 if there is no such pair.
fn share(values: &[f64], lag: usize, holds: fn(&f64, &f64) -> bool) -> f64 {
    let later = &values[lag..];
    let misses = values.iter().zip(later).filter(|(earlier, later)| !holds(earlier, later)).count();
    1.0 - misses as f64 / later.len().max(1) as f64
}

/// The contents of a column.
#[derive(Debug)]
pub(super) struct Profile<'a> {
    pub(super) column: &'a Column,
    pub(super) series: Rc<Series>,
    /// Each different cell with its number, unless the column has times or latencies.
    pub(super) words: BTreeMap<String, u8>,
    /// For each row, the number of its word, or else [`UNLISTED`].
    word_of_row: Vec<u8>,
}

impl<'a> Profile<'a> {
    fn new(column: &'a Column) -> Self {
        Self { column, series: Rc::default(), words: BTreeMap::new(), word_of_row: Vec::new() }
    }

    fn add_word(&mut self, cell: &str) {
        let number = self.words.get(cell).copied().unwrap_or_else(|| self.list_word(cell));
        self.word_of_row.push(number);
    }

    fn list_word(&mut self, cell: &str) -> u8 {
        // A column has few words for a success, but the first of them may follow many different errors.
        let is_wanted = self.has_all_words() || (cell.len() <= 12 && StatusColumn::Error.is_failure(cell) == Ok(false));
        match u8::try_from(self.words.len()) {
            Ok(number) if is_wanted && number < UNLISTED => *self.words.entry(cell.to_owned()).or_insert(number),
            _ => UNLISTED,
        }
    }

    /// Returns what each row says if the column is of this type.
    pub(super) fn reports(&self, status: StatusColumn) -> Vec<Report> {
        let mut by_word = [Report::Failure; 256];
        for (word, number) in &self.words {
            by_word[usize::from(*number)] = status.report(word);
        }
        self.word_of_row.iter().map(|number| by_word[usize::from(*number)]).collect()
    }

    /// Whether all its cells have a meaning if the column is of this type.
    pub(super) fn fits(&self, status: StatusColumn) -> bool {
        self.words.keys().all(|word| status.is_failure(word).is_ok())
    }

    /// Whether it has so few different cells that all were listed.
    pub(super) fn has_all_words(&self) -> bool {
        self.words.len() < WORDS_MAX
    }

    fn has_word(&self, wanted: &str) -> bool {
        self.words.keys().any(|word| is_among(&word.to_lowercase(), wanted))
    }

    /// Whether it has words or HTTP codes for successes or failures.
    pub(super) fn has_outcomes(&self) -> bool {
        let mut cells = self.words.keys();
        let has_codes = self.has_word("200 503")
            && self.fits(StatusColumn::Success)
            && cells.clone().any(|cell| StatusColumn::Success.report(cell) == Report::Failure);
        let has_errors = self.words.contains_key("") && cells.clone().any(|cell| words::mentions_failure(cell));
        has_codes || has_errors || self.has_word("ok success") || cells.any(|cell| words::names_failure(cell))
    }

    /// Returns the most frequent cell, and its share of the rows.
    pub(super) fn usual_word(&self) -> Option<(&str, f64)> {
        let counts = self.word_of_row.iter().counts();
        let (word, number) = self.words.iter().max_by_key(|(_, number)| counts[number])?;
        Some((word, counts[number] as f64 / self.word_of_row.len() as f64))
    }

    /// Whether it has one word until a few others appear for a while, as a status does in any language.
    pub(super) fn has_episode(&self) -> bool {
        let first_quarter = &self.word_of_row[..self.word_of_row.len() / 4];
        self.series.count == 0
            && self.word_of_row.len() >= ROWS_MIN
            && (2..=5).contains(&self.words.len())
            && first_quarter.iter().all_equal()
            && self.usual_word().is_some_and(|(_, share)| share >= 0.8)
    }

    /// Whether it has two truth values.
    pub(super) fn is_boolean(&self) -> bool {
        self.words.len() > 1 && self.words.keys().all(|word| is_among(&word.to_lowercase(), "0 1 false true no yes"))
    }

    /// Whether it has two truth values, or mostly 0 as exit codes do.
    pub(super) fn has_flags(&self) -> bool {
        let zeros = self.words.get("0").map_or(0, |zero| self.word_of_row.iter().filter(|word| *word == zero).count());
        self.is_boolean() || ((2..WORDS_MAX).contains(&self.words.len()) && 2 * zeros > self.word_of_row.len())
    }

    /// Whether its name or its cells could say which requests failed.
    pub(super) fn may_be_status(&self) -> bool {
        matches!(self.column.role, Role::Status(_)) || self.has_outcomes() || self.has_flags()
    }

    /// Whether many of its cells differ, as times do in any order.
    pub(super) fn has_distinct_numbers(&self) -> bool {
        self.series.count > 0 && 2 * self.words.len() > self.series.count.min(2 * ROWS_MIN)
    }

    /// Returns the types of status that fit all its cells.
    pub(super) fn status_types(&self) -> Vec<StatusColumn> {
        let has_numbers = self.words.keys().all(|word| is_number(word));
        let fitting: &[StatusColumn] = if !self.has_flags() && self.fits(StatusColumn::Status) {
            &[StatusColumn::Status]
        } else if has_numbers && self.has_word("200") {
            &[StatusColumn::Success]
        } else if has_numbers && self.has_word("0 0.0 1 1.0") {
            &[StatusColumn::ExitCode, StatusColumn::Success]
        } else if self.has_flags() {
            &[StatusColumn::Error, StatusColumn::Success]
        } else if self.words.len() > 1 && self.has_word("0 ok success") != self.words.contains_key("") {
            // One cell means a success, and all others name errors.
            &[StatusColumn::Error]
        } else {
            &[]
        };
        fitting.iter().copied().filter(|status| self.fits(*status)).collect()
    }
}

/// Reads all rows, and returns a profile for each column. Invalid rows are reported when the requests are parsed.
pub(super) fn survey<'a>(table: &'a Table, path: &Path) -> Result<Vec<Profile<'a>>> {
    let mut profiles: Vec<Profile<'_>> = table.columns.iter().map(Profile::new).collect();
    let mut numbers = vec![Series { resolution: f64::INFINITY, ..Series::default() }; profiles.len()];
    let time = table.columns.iter().find(|column| column.is_time());
    let mut rows = table.layout.rows(path)?;
    while let Some(row) = rows.next()? {
        let cells = match table.align(&row) {
            Ok(cells) if *cells != table.layout.names => cells,
            Err(RowError::Ambiguous(problem)) if row.is_ended => {
                return Err(Error::import(path, format!("line {} {problem}", row.number)));
            }
            _ => continue,
        };
        let is_complete = row.is_ended && time.is_none_or(|time| is_number(time.cell(&cells)));
        for (profile, series) in profiles.iter_mut().zip(&mut numbers) {
            let Column { role, index, .. } = *profile.column;
            let cell = profile.column.cell(&cells);
            if matches!(role, Role::Latency | Role::Time(_) | Role::Rate | Role::Unknown) {
                series.add(profile.column, cell, table.marks[index].unwrap_or(DecimalMark::Point));
            }
            if is_complete && matches!(role, Role::Status(_) | Role::Operation | Role::Unknown) {
                profile.add_word(cell);
            }
        }
    }
    for (profile, series) in profiles.iter_mut().zip(numbers) {
        profile.series = Rc::new(series.summarize());
    }
    Ok(profiles)
}
