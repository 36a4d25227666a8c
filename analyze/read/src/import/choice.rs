//! Weighs the readings of a latency log against its rows. If more than one fits, [`question`](super::question) offers them.

use std::cmp::Reverse;

use super::header::{Anchor, Role};
use super::intervals;
use super::layout::shortened;
use super::lines::Line;
use super::number::Unit;
use super::question::COLUMNS_HINT;
use super::reading::{self, Conventions, Measure, Reading, keep_best};
use super::rules::{self, CLIENTS_MAX, Misfits};
use super::statuses::{self, Statuses};
use super::survey::Profile;
use super::table::Table;

/// Each reading is tested against all rows, so their number limits the time that an import takes.
const READINGS_MAX: usize = 100;
const NEEDS_HINT: &str = "hint: a log needs a row for each request, with its latency or with its start and end";

/// A reading of the times and latencies, with its evidence.
#[derive(Debug, Clone)]
pub(super) struct Choice<'a> {
    pub(super) reading: Reading<'a>,
    /// Why times that could have been ends are starts.
    pub(super) sign_of_starts: Option<&'static str>,
    misfits: Misfits,
    pub(super) has_script_form: bool,
}

/// The readings that fit one table. Each of its choices can go with each of its statuses.
pub(super) struct Candidates<'a> {
    pub(super) table: &'a Table,
    pub(super) profiles: &'a [Profile<'a>],
    pub(super) choices: Vec<Choice<'a>>,
    pub(super) statuses: Vec<Statuses<'a>>,
}

impl<'a> Candidates<'a> {
    /// Returns the readings that fit, or why there is none.
    pub(super) fn weigh(
        table: &'a Table,
        profiles: &'a [Profile<'a>],
        conventions: Conventions,
    ) -> Result<Self, String> {
        let has_header = table.layout.has_header();
        intervals::check_has_one_metric(profiles)?;
        let readings = reading::list(profiles, has_header, conventions)?;
        check_is_log(&readings, profiles, &table.layout.first)?;
        let mut choices = if readings[0].time.as_ref().is_some_and(|time| time.series.count == 0) {
            // The parser says what is wrong with the timestamps.
            vec![Choice::new(&readings[0], Misfits::UNEXPLAINED)]
        } else {
            weigh_evidence(&readings)
        };
        keep_best(&mut choices, |choice| Reverse(rules::doubts(&choice.reading).len()));
        if conventions.has_script_name && !has_header && table.columns.len() <= 2 {
            prefer_script_form(&mut choices);
        }
        let is_clear = has_header && choices.len() == 1 && !choices[0].reading.is_guess;
        Ok(Self { table, profiles, choices, statuses: statuses::list(profiles, is_clear)? })
    }

    /// Whether only one reading fits, and names or evidence support it.
    pub(super) fn are_settled(&self) -> bool {
        let ([choice], [statuses]) = (&self.choices[..], &self.statuses[..]) else { return false };
        let reading = &choice.reading;
        let has_no_times = reading.time.as_ref().is_some_and(|time| time.series.count == 0);
        let is_supported =
            Misfits::UNEXPLAINED.loses_to(choice.misfits) || (rules::doubts(reading).is_empty() && !reading.is_guess);
        has_no_times
            || (is_supported
                && !statuses.is_guess
                && intervals::find_signs(reading, statuses, self.profiles).is_empty())
    }
}

/// Refuses a file that has no reading, too many, or only summaries.
fn check_is_log(readings: &[Reading<'_>], profiles: &[Profile<'_>], first: &Line) -> Result<(), String> {
    if readings.len() > READINGS_MAX {
        return Err(format!("too many columns could have the latencies\nhint: {COLUMNS_HINT}"));
    }
    let summary = profiles.iter().find(|profile| matches!(profile.column.role, Role::Rate | Role::Average));
    let problem = match summary {
        Some(summary) if readings.iter().all(|reading| reading.latency.column.is_unknown()) => {
            format!("the column {:?} suggests that its rows are not single requests", summary.column.name)
        }
        _ if readings.is_empty() => format!(
            "line {} is not a recognized header, or no column fits as a latency: {:?}",
            first.number,
            shortened(&first.text)
        ),
        _ => return Ok(()),
    };
    Err(format!("{problem}\n{NEEDS_HINT}; if this one has that, name the columns with --column"))
}

/// Drops the columns and units that leave twice as much of a pattern unexplained as a rival does.
fn weigh_evidence<'a>(readings: &[Reading<'a>]) -> Vec<Choice<'a>> {
    if let [only @ Reading { is_guess: false, has_open_anchor: false, .. }] = readings {
        return vec![Choice::new(only, Misfits::UNEXPLAINED)];
    }
    let all: Vec<_> = readings.iter().map(Choice::with_best_anchor).collect();
    let choices: Vec<_> =
        all.iter().filter(|choice| !all.iter().any(|rival| choice.loses_to(rival))).cloned().collect();
    if choices.is_empty() {
        // Rules that contradict each other decide nothing.
        return all.into_iter().map(|choice| Choice { misfits: Misfits::UNEXPLAINED, ..choice }).collect();
    }
    choices
}

impl<'a> Choice<'a> {
    fn new(reading: &Reading<'a>, misfits: Misfits) -> Self {
        Self { reading: reading.clone(), sign_of_starts: None, misfits, has_script_form: false }
    }

    /// Keeps ends unless the rows refute them.
    fn with_best_anchor(reading: &Reading<'a>) -> Self {
        let choice = Self::new(reading, Misfits::new(reading));
        if !reading.has_open_anchor {
            return choice;
        }
        let starts = Reading { anchor: Anchor::Start, has_open_anchor: false, ..reading.clone() };
        let as_starts = Misfits::new(&starts);
        match (choice.misfits.sign_of_starts(as_starts), as_starts.loses_to(choice.misfits)) {
            (Some(sign), false) => Self { sign_of_starts: Some(sign), ..Self::new(&starts, as_starts) },
            (None, true) => Self::new(&Reading { anchor: Anchor::End, ..starts }, choice.misfits),
            _ => choice,
        }
    }

    fn loses_to(&self, rival: &Self) -> bool {
        let column = self.reading.latency.column;
        let is_comparable = if rival.reading.latency.column.index == column.index {
            self.reading.is_difference == rival.reading.is_difference
        } else {
            // Of two named latencies, one may include a wait that the timestamps do not show. Starts and ends that lie
            // close together are evidence themselves. Swapped columns have other patterns to explain.
            let is_firm = column.role == Role::Latency || self.reading.is_difference;
            !is_firm && !rival.reading.uses(column) && rules::doubts(&rival.reading).is_empty()
        };
        is_comparable && self.misfits.loses_to(rival.misfits)
    }
}

/// A file with a name of the older scripts has their form, unless its latencies could be a script's seconds.
fn prefer_script_form(choices: &mut Vec<Choice<'_>>) {
    for choice in choices.iter_mut() {
        choice.has_script_form = has_script_form(&choice.reading);
    }
    let may_have_seconds = choices.iter().map(|choice| &choice.reading).any(|reading| {
        reading.latency.unit == Unit::Seconds && !is_whole(&reading.latency) && has_few_clients(reading)
    });
    if !may_have_seconds {
        keep_best(choices, |choice| choice.has_script_form);
    }
}

fn is_whole(measure: &Measure<'_>) -> bool {
    measure.series.resolution >= 1.0
}

fn has_few_clients(reading: &Reading<'_>) -> bool {
    reading.rate().unwrap_or(0.0) * reading.median_s() < CLIENTS_MAX
}

/// Whether a log without a header is read as the older scripts write it, in milliseconds.
fn has_script_form(reading: &Reading<'_>) -> bool {
    let has_script_clock = reading.time.as_ref().is_none_or(|time| {
        // The whole seconds of a probe would give a fast and short log.
        let is_long = time.series.high - time.series.low >= 10_000.0;
        let rate = reading.rate().unwrap_or(2.0);
        let counts_from_start = is_whole(time) && rate >= 2.0 && (rate < 200.0 || is_long);
        time.unit == Unit::Milliseconds && (time.series.epoch_unit().is_some() || counts_from_start)
    });
    let is_documented = is_whole(&reading.latency) && reading.time.as_ref().is_none_or(is_whole);
    let is_ordinary = reading.median_s() < 1.0 && has_few_clients(reading);
    !reading.is_guess
        && reading.latency.unit == Unit::Milliseconds
        && has_script_clock
        && (is_documented || is_ordinary)
}
