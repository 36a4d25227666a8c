//! Lists the readings of a latency log that its header and the options allow.

use std::ops::Range;
use std::rc::Rc;

use super::header::{Anchor, Column, Role};
use super::number::Unit;
use super::survey::{Profile, ROWS_MIN, Series};

/// Medians in seconds: no response comes over a network in less time, and no client waits longer.
const POSSIBLE_LATENCY_S: Range<f64> = 20e-6..600.0;
/// From a probe that runs every ten minutes.
const POSSIBLE_OPS_PER_S: Range<f64> = 1.0 / 601.0..1e6;
/// Limit on the unnamed columns that are tried in pairs, as starts and ends.
const CLOCKS_MAX: usize = 4;
/// A loop in a shell starts a program for each operation, and reaches some hundred per second.
pub(super) const SHELL_OPS_PER_S_MAX: f64 = 5000.0;

/// What other files, or the log's name, say about it. Its header takes precedence.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Conventions {
    pub(super) anchor: Option<Anchor>,
    pub(super) latency_unit: Option<Unit>,
    pub(super) has_script_name: bool,
}

/// A column of times or latencies, in one unit.
#[derive(Debug, Clone)]
pub(super) struct Measure<'a> {
    pub(super) column: &'a Column,
    pub(super) series: Rc<Series>,
    pub(super) unit: Unit,
    /// Whether nothing but the size of its numbers gives the unit.
    pub(super) is_inferred: bool,
}

/// Which column has which role and unit, and whether times are starts or ends.
#[derive(Debug, Clone)]
pub(super) struct Reading<'a> {
    pub(super) time: Option<Measure<'a>>,
    pub(super) anchor: Anchor,
    /// Whether nothing but the usual form says that its times are ends.
    pub(super) has_open_anchor: bool,
    /// With `is_difference`, its column has the ends, and its series their distance from the starts.
    pub(super) latency: Measure<'a>,
    pub(super) is_difference: bool,
    /// Whether it gives a column a role that no name, option or form of the older scripts gives it.
    pub(super) is_guess: bool,
}

impl<'a> Reading<'a> {
    fn untimed(latency: Measure<'a>, is_guess: bool) -> Self {
        Self { time: None, anchor: Anchor::Start, has_open_anchor: false, latency, is_difference: false, is_guess }
    }

    /// Returns `None` unless the distance between the two columns could be a latency.
    fn from_span(start: &Measure<'a>, end: Measure<'a>) -> Option<Self> {
        if start.unit != end.unit && start.is_inferred && end.is_inferred {
            return None;
        }
        let scale = start.unit.seconds() / end.unit.seconds();
        let values = start.series.values.iter().zip(&end.series.values).map(|(start, end)| end - start * scale);
        let series =
            Series { values: values.collect(), resolution: end.series.resolution, ..Series::default() }.summarize();
        let is_guess = [start, &end].iter().any(|measure| !matches!(measure.column.role, Role::Time(Some(_))));
        let are_clocks = start.series.is_clock() && end.series.is_clock();
        let is_latency = series.low >= 0.0 && (!is_guess || (series.max > 0.0 && !is_counter(&series)));
        let latency = Measure { series: Rc::new(series), is_inferred: false, ..end };
        let reading = Self { time: Some(start.clone()), is_difference: true, ..Self::untimed(latency, is_guess) };
        let is_span = !is_guess || are_clocks || reading.has_short_requests();
        (is_latency && is_span && reading.median_s() < POSSIBLE_LATENCY_S.end).then_some(reading)
    }

    /// Whether its requests are much shorter than the log, so that starts and ends lie close together in any order.
    fn has_short_requests(&self) -> bool {
        self.time
            .as_ref()
            .is_some_and(|time| 4.0 * self.median_s() < (time.series.high - time.series.low) * time.unit.seconds())
    }

    /// Whether a column has its times or its latencies.
    pub(super) fn uses(&self, column: &Column) -> bool {
        self.time.iter().chain([&self.latency]).any(|measure| measure.column.index == column.index)
    }

    pub(super) fn median_s(&self) -> f64 {
        self.latency.series.median * self.latency.unit.seconds()
    }

    pub(super) fn rate(&self) -> Option<f64> {
        self.time.as_ref().and_then(|time| time.series.rate(time.unit))
    }
}

/// Returns the readings in which the latencies and the rate are possible.
pub(super) fn list<'a>(
    profiles: &[Profile<'a>],
    has_header: bool,
    conventions: Conventions,
) -> Result<Vec<Reading<'a>>, String> {
    let times = time_columns(profiles, has_header);
    let latencies = latency_columns(profiles, has_header);
    let mut readings = Vec::new();
    for latency in latencies {
        let is_guess =
            latency.column.role != Role::Latency || (profiles.len() > 1 && may_be_clock(latency, has_header));
        let mut clocks = times.clone();
        clocks.retain(|time| time.column.index != latency.column.index);
        let is_sure = clocks.iter().any(|time| is_sure_time(time, has_header));
        for measure in latency_measures(latency, conventions) {
            let untimed = Reading::untimed(measure, is_guess);
            for clock in &clocks {
                let known =
                    if let Role::Time(Some(anchor)) = clock.column.role { Some(anchor) } else { conventions.anchor };
                let timed = Reading {
                    anchor: known.unwrap_or(Anchor::End),
                    has_open_anchor: known.is_none(),
                    ..untimed.clone()
                };
                for time in time_measures(clock, has_header)? {
                    readings.push(Reading { time: Some(time), is_guess: is_guess || !is_sure, ..timed.clone() });
                }
            }
            if !is_sure && clocks.iter().all(|time| time.series.epoch_unit().is_none()) {
                let may_have_times = !clocks.is_empty() || profiles.iter().any(has_times_of_day);
                readings.push(Reading { is_guess: is_guess || may_have_times, ..untimed });
            }
        }
    }
    Ok(compare_with_differences(readings, differences(profiles, has_header)?, has_header, profiles.len()))
}

/// Prefers a column that repeats the time from start to end, and else takes that time if no column is named a latency.
fn compare_with_differences<'a>(
    mut readings: Vec<Reading<'a>>,
    differences: Vec<Reading<'a>>,
    has_header: bool,
    columns: usize,
) -> Vec<Reading<'a>> {
    let is_named = readings
        .iter()
        .map(|reading| reading.latency.column)
        .any(|column| column.role == Role::Latency && (has_header || column.is_stated));
    let mut similar = readings.clone();
    similar.retain(|reading| differences.iter().any(|difference| repeats(reading, difference, 1.0)));
    let mut certain = similar.clone();
    certain.retain(|reading| {
        // The older form `start,end,latency` has one unit.
        let has_one_unit = reading.time.as_ref().is_some_and(|time| time.unit == reading.latency.unit);
        let has_older_form = !has_header && columns == 3 && has_one_unit;
        is_named || has_older_form || differences.iter().any(|difference| repeats(reading, difference, 0.0))
    });
    if !certain.is_empty() {
        return certain
            .into_iter()
            .map(|reading| Reading { is_guess: false, has_open_anchor: false, ..reading })
            .collect();
    }
    if !is_named {
        if differences.iter().any(|difference| !difference.is_guess) {
            readings = similar;
        }
        readings.extend(differences);
    }
    readings
}

/// Returns the named columns that have times, ends before starts; or else those that could have any.
fn time_columns<'a, 'b>(profiles: &'b [Profile<'a>], has_header: bool) -> Vec<&'b Profile<'a>> {
    if may_be_swapped(profiles, has_header) {
        return profiles.iter().filter(|profile| profile.series.low < profile.series.max).collect();
    }
    let mut times: Vec<_> = profiles.iter().filter(|profile| profile.column.is_time()).collect();
    keep_best(&mut times, |time| (time.column.is_stated, time.series.is_clock()));
    keep_best(&mut times, |time| if let Role::Time(anchor) = time.column.role { anchor } else { None });
    if times.iter().all(|time| !time.column.is_stated && !time.series.is_clock()) {
        let mut others: Vec<_> = profiles.iter().filter(|profile| could_have_times(profile, has_header)).collect();
        keep_best(&mut others, |time| (time.series.epoch_unit().is_some(), !time.series.has_row_numbers()));
        // A long stall can leave most lines out of order.
        if others.iter().all(|time| time.series.has_row_numbers() || !only_counts_up(&time.series)) {
            others
                .extend(profiles.iter().filter(|profile| profile.has_distinct_numbers() && !profile.series.is_clock()));
        }
        if times.is_empty() || others.iter().any(|time| time.series.epoch_unit().is_some()) {
            return others;
        }
    }
    times
}

/// Whether two columns without a header lack the older scripts' form, which begins with a clock.
fn may_be_swapped(profiles: &[Profile<'_>], has_header: bool) -> bool {
    let [first, second] = profiles else { return false };
    let is_open = !has_header && !first.column.is_stated && !second.column.is_stated;
    let begins_with_clock = match second.series.epoch_unit() {
        Some(_) => first.series.epoch_unit().is_some(),
        None => only_counts_up(&first.series),
    };
    is_open && first.column.is_time() && first.series.count >= ROWS_MIN && !begins_with_clock
}

fn could_have_times(profile: &Profile<'_>, has_header: bool) -> bool {
    is_open_to_times(profile, has_header) && profile.series.is_clock()
}

/// Whether nothing but its numbers can rule out that a column has times.
fn is_open_to_times(profile: &Profile<'_>, has_header: bool) -> bool {
    let Profile { column, series, .. } = profile;
    let is_open = column.role == Role::Unknown || column.stem == "elapsed" || !has_header;
    // pandas saves its index without a name.
    let is_index = has_header && column.name == "1" && series.has_row_numbers();
    is_open && !column.is_stated && !is_index && series.count > 0
}

fn is_sure_time(time: &Profile<'_>, has_header: bool) -> bool {
    time.column.is_time() && (has_header || time.column.is_stated || !time.series.has_row_numbers())
}

/// Whether a column without a role has times in a format that cannot be read.
pub(super) fn has_times_of_day(profile: &Profile<'_>) -> bool {
    let cell = profile.words.keys().next_back().map_or("", String::as_str);
    let has_time =
        cell.as_bytes().windows(5).any(|text| matches!(text, [b'0'..=b'9', b':', b'0'..=b'5', _, b':' | b'.']));
    profile.column.role == Role::Unknown && has_time
}

/// Whether a latency by its name or its position counts up. `elapsed` is also a name for the run's clock.
fn may_be_clock(profile: &Profile<'_>, has_header: bool) -> bool {
    let Profile { column, series, .. } = profile;
    !column.is_stated && if has_header { column.stem == "elapsed" && series.counts_up } else { only_counts_up(series) }
}

/// Returns the named columns that have latencies, or else all that could have any.
fn latency_columns<'a, 'b>(profiles: &'b [Profile<'a>], has_header: bool) -> Vec<&'b Profile<'a>> {
    if may_be_swapped(profiles, has_header) {
        return profiles.iter().filter(|profile| !is_counter(&profile.series)).collect();
    }
    let mut named: Vec<_> = profiles.iter().filter(|profile| profile.column.role == Role::Latency).collect();
    keep_best(&mut named, |latency| latency.column.is_stated);
    // A latency that never varies may be a setting, such as the injected delay.
    let is_settled = named
        .iter()
        .any(|latency| latency.column.is_stated || !(latency.series.is_constant || may_be_clock(latency, has_header)));
    if is_settled || (profiles.len() == 1 && !named.is_empty()) {
        return named;
    }
    named.retain(|latency| !may_be_clock(latency, has_header) || !is_counter(&latency.series));
    let mut others: Vec<_> = profiles.iter().filter(|profile| could_have_latencies(profile)).collect();
    if named.iter().any(|latency| latency.series.is_constant) {
        others.retain(|other| other.column.is_unknown() && !other.series.is_constant && !other.series.counts_up);
    }
    // Only a request that failed may lack its latency.
    if !profiles.iter().any(Profile::may_be_status) {
        keep_best(&mut others, |other| !other.words.contains_key(""));
    }
    named.append(&mut others);
    named
}

fn could_have_latencies(profile: &Profile<'_>) -> bool {
    let Profile { column, series, .. } = profile;
    let is_open = column.is_unknown() || (column.role == Role::Time(None) && !column.is_stated);
    let is_status = profile.may_be_status() || profile.words.keys().eq(["200"]);
    is_open && !is_status && 2 * series.count > series.values.len() && series.max > 0.0 && !is_counter(series)
}

/// Whether a column cannot have latencies, even if the lines were sorted by it.
fn is_counter(series: &Series) -> bool {
    series.epoch_unit().is_some() || (series.count >= ROWS_MIN && series.has_equal_steps())
}

/// Whether a column is a clock or a counter.
fn only_counts_up(series: &Series) -> bool {
    series.epoch_unit().is_some() || (series.counts_up && series.count >= ROWS_MIN)
}

/// Keeps the items with the highest rank.
pub(super) fn keep_best<T, R: Ord>(items: &mut Vec<T>, rank: impl Fn(&T) -> R) {
    let best = items.iter().map(&rank).max();
    items.retain(|item| Some(rank(item)) == best);
}

/// Returns the column in its known unit, or else in each possible one, from the longest.
fn measures<'a>(profile: &Profile<'a>, known: Option<Unit>, is_possible: impl Fn(Unit) -> bool) -> Vec<Measure<'a>> {
    let Profile { column, series, .. } = profile;
    let is_settled = series.has_units || column.is_unit_stated || series.max == 0.0;
    let known = if is_settled { Some(column.base_unit()) } else { known };
    let units = Unit::ALL.into_iter().filter(|unit| known.map_or_else(|| is_possible(*unit), |known| known == *unit));
    units.map(|unit| Measure { column, series: Rc::clone(series), unit, is_inferred: known.is_none() }).collect()
}

/// If the header's unit is impossible, the possible ones are its rivals.
fn latency_measures<'a>(latency: &Profile<'a>, conventions: Conventions) -> Vec<Measure<'a>> {
    let named = latency.column.unit.or(conventions.latency_unit);
    let mut all = measures(latency, named, |unit| is_possible_latency(latency, unit));
    if named.is_some_and(|unit| !is_possible_latency(latency, unit)) {
        all.extend(measures(latency, None, |unit| is_possible_latency(latency, unit)));
    }
    // A unit that an option or the cells state is the same in both lists.
    all.dedup_by_key(|measure| measure.unit);
    all
}

fn is_possible_latency(latency: &Profile<'_>, unit: Unit) -> bool {
    POSSIBLE_LATENCY_S.contains(&(latency.series.median * unit.seconds()))
}

fn time_measures<'a>(time: &Profile<'a>, has_header: bool) -> Result<Vec<Measure<'a>>, String> {
    let Profile { column, series, .. } = time;
    if series.count >= ROWS_MIN && series.low == series.max && !series.has_units && !column.is_unit_stated {
        return Err(format!(
            "every line has the same timestamp ({}), probably because of an overflow in the program that wrote the file",
            series.max
        ));
    }
    let epoch = series.epoch_unit();
    let known = column.unit.filter(|named| {
        epoch.is_none_or(|unit| unit == *named) || series.rate(*named).is_none_or(|rate| rate <= SHELL_OPS_PER_S_MAX)
    });
    // A clock that began at boot may look like an epoch time in a longer unit.
    let epoch = epoch.filter(|unit| series.rate(*unit).is_none_or(|rate| rate >= POSSIBLE_OPS_PER_S.start));
    let only = epoch.or((!has_header && series.has_row_numbers()).then_some(Unit::Seconds));
    Ok(measures(time, known, |unit| match only {
        Some(only) => unit == only,
        None => series.rate(unit).is_none_or(|rate| POSSIBLE_OPS_PER_S.contains(&rate)),
    }))
}

/// Returns the readings in which the latency is the time between two columns.
fn differences<'a>(profiles: &[Profile<'a>], has_header: bool) -> Result<Vec<Reading<'a>>, String> {
    let [starts, ends] = [Anchor::Start, Anchor::End].map(|anchor| {
        let mut clocks: Vec<_> =
            profiles.iter().filter(|profile| profile.column.role == Role::Time(Some(anchor))).collect();
        if clocks.is_empty() {
            clocks.extend(profiles.iter().filter(|profile| is_open_to_times(profile, has_header)));
            clocks.retain(|clock| clock.series.is_clock() || !(clock.series.is_constant || clock.may_be_status()));
            clocks.sort_by_key(|clock| !clock.series.is_clock());
            clocks.truncate(CLOCKS_MAX);
        }
        keep_best(&mut clocks, |clock| (clock.column.is_stated, !clock.series.has_row_numbers()));
        clocks
    });
    let mut readings = Vec::new();
    for start in starts {
        for end in ends.iter().filter(|end| end.column.index != start.column.index) {
            for time in time_measures(start, has_header)? {
                readings.extend(
                    time_measures(end, has_header)?.into_iter().filter_map(|end| Reading::from_span(&time, end)),
                );
            }
        }
    }
    Ok(readings)
}

/// Whether a reading's latencies are the times from start to end, within a tenth and some `ticks` of the clock,
/// in nine of ten rows.
fn repeats(reading: &Reading<'_>, difference: &Reading<'_>, ticks: f64) -> bool {
    let Measure { column, series, unit, .. } = &difference.latency;
    let has_same_ends =
        reading.time.as_ref().is_some_and(|time| time.column.index == column.index && time.unit == *unit);
    // The time since a small number, such as a client's, repeats any clock.
    let has_starts = !difference.is_guess || series.count < ROWS_MIN || difference.has_short_requests();
    if !has_same_ends || !has_starts || reading.anchor != Anchor::End {
        return false;
    }
    let scale = reading.latency.unit.seconds() / unit.seconds();
    let pairs = reading.latency.series.values.iter().zip(&series.values);
    let equal =
        pairs.filter(|(latency, span)| (*latency * scale - *span).abs() <= ticks * series.resolution + *span / 10.0);
    10 * equal.count() >= 9 * series.count
}
