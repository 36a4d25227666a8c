//! Asks which reading of a latency log is right, with a command for each.

use std::time::Duration;

use itertools::Itertools;

use super::choice::Candidates;
use super::header::{self, Anchor, Role};
use super::number::DecimalMark;
use super::reading::{Reading, has_times_of_day, keep_best};
use super::statuses::Statuses;
use super::survey::Profile;
use super::{intervals, rules};

pub(super) const COLUMNS_HINT: &str =
    "say what the columns hold, as in --column 1=end_ms --column 2=latency_ms --column 3=status";

/// One reading of a whole log.
struct Offer<'a> {
    candidates: &'a Candidates<'a>,
    reading: &'a Reading<'a>,
    statuses: &'a Statuses<'a>,
    /// The columns that suggest rows of intervals.
    interval_signs: Vec<&'a Profile<'a>>,
}

/// Returns the question for the readings of all tables, of which there is at least one.
pub(super) fn ask(all: &[Candidates<'_>], command: &str) -> String {
    let mut offers = Vec::new();
    for candidates in all {
        for (choice, statuses) in candidates.choices.iter().cartesian_product(&candidates.statuses) {
            let interval_signs = intervals::find_signs(&choice.reading, statuses, candidates.profiles);
            offers.push(Offer { candidates, reading: &choice.reading, statuses, interval_signs });
        }
    }
    keep_best(&mut offers, |offer| !rules::has_too_many_gaps(offer.reading));
    let mut text = match (&offers[..], rules::doubts(offers[0].reading).pop()) {
        ([_], Some(doubt)) => format!("only this reading is possible, but {doubt}; if it is right, run its command:"),
        ([_], None) => "this reading fits the rows, but they do not prove it; if it is right, run its command:".into(),
        _ => format!("{} readings fit the rows; run the command of the right one:", offers.len()),
    };
    for offer in &offers {
        text += &format!("\n  {}:\n    {command} {}", offer.describe(), offer.options().join(" "));
    }
    let signs = offers.iter().flat_map(|offer| &offer.interval_signs).map(|profile| profile.column);
    let signs: Vec<_> = signs.unique_by(|column| column.index).collect();
    let unread_times = all[0].profiles.iter().find(|profile| has_times_of_day(profile) && profile.series.count == 0);
    if let Some(Profile { column, .. }) = unread_times
        && offers.iter().all(|offer| offer.reading.time.is_none())
    {
        text += &format!(
            "\nhint: the times in the column {:?} cannot be read; to use them, as --inject-at must, convert them to \
             numbers or to times such as 2024-08-17T14:15:03.25Z",
            column.name
        );
    } else if !signs.is_empty() {
        text += &format!(
            "\nhint: if {} counts the requests of a row, the rows are intervals, but a log needs \
             a row for each request",
            header::list(signs).replace(", ", " or ")
        );
    } else if offers.iter().any(|offer| offer.reading.is_guess || offer.statuses.is_guess) {
        text += &format!("\nhint: otherwise {COLUMNS_HINT}");
    }
    text
}

impl Offer<'_> {
    /// Returns the options that leave only this reading.
    fn options(&self) -> Vec<String> {
        let profiles = self.candidates.profiles.iter();
        let columns = profiles.filter_map(|profile| Some(profile.column.option(&self.meaning(profile)?).to_string()));
        let mark = self.candidates.table.distinguishing_mark.map(|mark| match mark {
            DecimalMark::Point => "--decimal point".to_owned(),
            DecimalMark::Comma => "--decimal comma".to_owned(),
        });
        columns.chain(mark).collect()
    }

    /// Returns what `--column` must say about a column, if anything.
    fn meaning(&self, profile: &Profile<'_>) -> Option<String> {
        let Self { reading, .. } = self;
        let column = profile.column;
        if let Some(time) = reading.time.as_ref().filter(|time| time.column.index == column.index) {
            let role = match reading.anchor {
                _ if reading.has_open_anchor => "time",
                Anchor::Start => "start",
                Anchor::End => "end",
            };
            Some(format!("{role}_{}", time.unit.symbol()))
        } else if column.index == reading.latency.column.index {
            let role = if reading.is_difference { "end" } else { "latency" };
            Some(format!("{role}_{}", reading.latency.unit.symbol()))
        } else if let Some(status) = self.statuses.type_of(column) {
            Some(status.name().to_owned())
        } else {
            self.could_be_used(profile).then(|| "unused".to_owned())
        }
    }

    /// Whether another reading would use a column that this one ignores.
    fn could_be_used(&self, profile: &Profile<'_>) -> bool {
        let column = profile.column;
        let is_stated_rival = column.is_stated && (column.is_time() || column.role == Role::Latency);
        let is_clock = profile.series.is_clock() || profile.has_distinct_numbers() || has_times_of_day(profile);
        let is_status = matches!(column.role, Role::Status(_))
            || self.candidates.statuses.iter().any(|statuses| statuses.type_of(column).is_some());
        let is_interval_sign = self.interval_signs.iter().any(|sign| sign.column.index == column.index);
        is_stated_rival || is_status || is_interval_sign || (self.reading.time.is_none() && is_clock)
    }

    /// Says what the reading would mean.
    fn describe(&self) -> String {
        let Self { reading, .. } = self;
        let max_s = reading.latency.series.max * reading.latency.unit.seconds();
        let [median, max] =
            [reading.median_s(), max_s].map(|s| Duration::try_from_secs_f64(s).unwrap_or(Duration::MAX));
        let mut text = format!("median {median:.1?}, slowest {max:.1?}");
        if reading.time.is_none() {
            text += ", no timestamps";
        }
        if let Some(rate) = reading.rate() {
            text += &format!(", {rate:.*} requests a second", if rate < 0.5 { 4 } else { 1 });
        }
        match self.statuses.count_failures() {
            Some(failures) => text += &format!(", {failures} failed"),
            None if self.candidates.statuses.len() > 1 => text += ", no column for failures",
            None => {}
        }
        if self.candidates.table.distinguishing_mark == Some(DecimalMark::Comma) {
            text += ", with decimal commas";
        }
        text
    }
}
