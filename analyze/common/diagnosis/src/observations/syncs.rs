//! A member's syncs, which most rules look at.

use telemetry::metrics::Metric;

use crate::cluster::member::Member;
use crate::input::page::Histogram;
use crate::span::Span;
use crate::words::{counted, duration};

/// etcd's documentation asks for a 99th percentile below this.
pub(super) const SLOW_MEAN_S: f64 = 0.01;
/// A bucket's bound. Longer operations delay heartbeats.
pub(super) const STALL_S: f64 = 0.128;
/// A bucket's bound. A single longer sync can cause an election, and etcd logs it.
pub(super) const LONG_STALL_S: f64 = 1.024;
pub(super) const OPERATIONS: [(Metric, &str); 2] = [(Metric::WalSync, "WAL sync"), (Metric::WalWrite, "WAL write")];

pub(super) fn mean_sync_s(member: &Member, span: Span) -> Option<f64> {
    member.metrics.samples(Metric::WalSync, span)?.value.mean()
}

/// Describes the durations of some operations.
pub(super) fn describe(samples: &Histogram, noun: &str) -> String {
    let operations = counted(samples.count() as u64, noun);
    let mut text = match samples.mean() {
        Some(mean_s) => format!("{operations} took {} on average", duration(mean_s)),
        None => format!("{operations} of unknown duration"),
    };
    let tails = [STALL_S, 0.512, LONG_STALL_S].map(|bound| (samples.count_above(bound), bound));
    for (count, bound) in tails.into_iter().filter(|(count, _)| *count > 0.0) {
        text += &format!(", {count:.0} of them over {}", duration(bound));
    }
    text
}

/// Says so if a member's syncs were measured and normal.
pub(super) fn describe_normal(member: &Member, span: Span) -> Option<String> {
    let syncs = member.metrics.samples(Metric::WalSync, span).filter(|syncs| syncs.value.count() > 0.0)?;
    let measured = OPERATIONS.iter().filter_map(|(metric, _)| member.metrics.samples(*metric, span));
    let is_normal = measured.filter(|samples| samples.value.count() > 0.0).all(|samples| {
        samples.value.mean().is_some_and(|mean_s| mean_s < SLOW_MEAN_S / 2.0)
            && samples.value.count_above(STALL_S) == 0.0
    });
    is_normal.then(|| {
        format!("A slow disk on {}: its syncs were normal ({}).", member.label, describe(&syncs.value, "WAL sync"))
    })
}
