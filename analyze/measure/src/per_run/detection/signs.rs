//! Finds the first signs by which members themselves noticed a fault.

use std::collections::BTreeMap;

use findings::cluster::Sampled;
use polars::prelude::*;
use run_folder::sample::{etcd, metric, sign};

use crate::per_run::sampled::rows;

/// Signs from counters of the `/metrics` page, with their names.
const COUNTERS: [(&str, &str); 4] = [
    (etcd::LATE_HEARTBEATS, "counted_late_heartbeats"),
    (etcd::SLOW_APPLIES, "counted_slow_applies"),
    (etcd::SLOW_READ_INDEXES, "counted_slow_read_indexes"),
    (etcd::LEADER_CHANGES, "counted_leader_changes"),
];
/// Fsyncs of the write-ahead log that took longer than [`FSYNC_LABEL`], from etcd's histogram.
const SLOW_FSYNCS: &str = "counted_slow_fsyncs";
const FSYNC_LABEL: &str = "le=0.128";
pub(super) const COUNT: usize = sign::ALL.len() + COUNTERS.len() + 1;
/// The time within which signs are counted.
const SECOND_NS: i64 = 1_000_000_000;

/// Returns the names of all signs; those of logs without their common prefix.
pub(super) const fn names() -> [&'static str; COUNT] {
    let mut names = [SLOW_FSYNCS; COUNT];
    let mut at = 0;
    while at < sign::ALL.len() {
        names[at] = sign::ALL[at].split_at("sign_".len()).1;
        at += 1;
    }
    let mut counter = 0;
    while counter < COUNTERS.len() {
        names[at + counter] = COUNTERS[counter].1;
        counter += 1;
    }
    names
}

/// The first occurrence of a sign that counts.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct First {
    pub(super) time_ns: i64,
    pub(super) member: usize,
}

/// Signs that were noticed at the same time.
#[derive(Debug, Clone, Copy, PartialEq)]
struct Noticed {
    /// Earliest time at which they may have occurred: the counter's previous sample, or the time of the log line.
    since_ns: i64,
    time_ns: i64,
    /// Their number; where a counter was not read for longer than a second, the number per second.
    signs: f64,
}

impl Noticed {
    fn at_once((time_ns, signs): (i64, f64)) -> Self {
        Self { since_ns: time_ns, time_ns, signs }
    }

    fn between((since_ns, before): (i64, f64), (time_ns, after): (i64, f64)) -> Self {
        let seconds = ((time_ns - since_ns) as f64 / SECOND_NS as f64).max(1.0);
        Self { since_ns, time_ns, signs: (after - before) / seconds }
    }
}

type Series = Vec<Noticed>;

#[derive(Debug, Default)]
pub(super) struct Signs {
    /// By position in [`names`] and by member, ordered by time.
    series: BTreeMap<(usize, usize), Series>,
    has_logs: bool,
    has_counters: bool,
}

impl Signs {
    pub(super) fn of(samples: &DataFrame, members: usize) -> PolarsResult<Self> {
        let mut signs = Self::default();
        let mut counters: BTreeMap<(usize, usize), Vec<(i64, f64)>> = BTreeMap::new();
        // The fsyncs of a member at a time: all, and the fast ones.
        let mut fsyncs: BTreeMap<(usize, i64), (Option<f64>, Option<f64>)> = BTreeMap::new();
        for row in rows(samples, |_| true)? {
            let Some(member) = row.member_of(members) else { continue };
            let Sampled { time_ns, metric, label, value, .. } = row;
            if let Some(at) = sign::ALL.iter().position(|name| *name == metric) {
                signs.series.entry((at, member)).or_default().push(Noticed::at_once((time_ns, value)));
            } else if metric == metric::LOG_LINES {
                signs.has_logs = true;
            } else if let Some(at) = COUNTERS.iter().position(|(name, _)| *name == metric) {
                counters.entry((sign::ALL.len() + at, member)).or_default().push((time_ns, value));
            } else {
                match metric.strip_prefix(etcd::WAL_FSYNC) {
                    Some("_count") => fsyncs.entry((member, time_ns)).or_default().0 = Some(value),
                    Some("_bucket") if label == FSYNC_LABEL => {
                        fsyncs.entry((member, time_ns)).or_default().1 = Some(value);
                    }
                    _ => {}
                }
            }
        }
        for ((member, time_ns), counts) in fsyncs {
            if let (Some(all), Some(fast)) = counts {
                counters.entry((COUNT - 1, member)).or_default().push((time_ns, all - fast));
            }
        }
        signs.has_counters = !counters.is_empty();
        for (key, mut counted) in counters {
            counted.sort_by_key(|&(time_ns, _)| time_ns);
            // A counter that decreased belongs to a restarted member.
            let rises = counted.windows(2).map(|pair| Noticed::between(pair[0], pair[1]));
            signs.series.insert(key, rises.filter(|rise| rise.signs > 0.0).collect());
        }
        signs.series.values_mut().for_each(|series| series.sort_by_key(|noticed| noticed.time_ns));
        Ok(signs)
    }

    pub(super) fn sources(&self) -> Option<&'static str> {
        match (self.has_logs, self.has_counters) {
            (true, true) => Some("logs and counters"),
            (true, false) => Some("logs"),
            (false, true) => Some("counters"),
            (false, false) => None,
        }
    }

    /// Returns the first sign of each kind that counts, from the injection until `until_ns`, in the order of [`names`].
    pub(super) fn firsts(&self, from_ns: i64, until_ns: i64) -> [Option<First>; COUNT] {
        let of_member = |((at, member), series): (&(usize, usize), &Series)| {
            first(series, from_ns, until_ns).map(|time_ns| (*at, First { time_ns, member: *member }))
        };
        let mut firsts = [None; COUNT];
        for (at, found) in self.series.iter().filter_map(of_member) {
            if firsts[at].is_none_or(|known: First| found.time_ns < known.time_ns) {
                firsts[at] = Some(found);
            }
        }
        firsts
    }
}

/// Returns when a member had shown more of a sign within a second than within any second from time 0 to the injection.
/// Increases of a counter between samples on both sides of the injection may have occurred before it.
fn first(series: &Series, from_ns: i64, until_ns: i64) -> Option<i64> {
    let usual = within_a_second(series, 0, from_ns).map(|(_, signs)| signs).fold(0.0, f64::max);
    let since: Series = series.iter().filter(|noticed| noticed.since_ns >= from_ns).copied().collect();
    within_a_second(&since, from_ns, until_ns).find(|&(_, signs)| signs > usual).map(|(time_ns, _)| time_ns)
}

/// Returns the times of signs between two times, each with the number of signs in the second that ends there.
fn within_a_second(series: &Series, from_ns: i64, to_ns: i64) -> impl Iterator<Item = (i64, f64)> + '_ {
    let upto = |ns: i64| series.partition_point(|noticed| noticed.time_ns < ns);
    let inside = &series[upto(from_ns).min(upto(to_ns))..upto(to_ns)];
    inside.iter().enumerate().map(|(at, &Noticed { time_ns, .. })| {
        let recent = inside[..=at].iter().rev().take_while(move |then| time_ns - then.time_ns < SECOND_NS);
        (time_ns, recent.map(|noticed| noticed.signs).sum())
    })
}
