//! Warns as soon as a finished run shows that the rest of its sweep will not go well.

use std::path::Path;

use findings::recording::Overload;
use recorder_cluster::hosts;
use run_folder::manifest::Role;
use run_folder::{Manifest, SweepManifest};
use terminal_text::bytes_in_words;

use super::progress::SweepProgress;
use crate::ui::{once, terminal};

/// Warns once in a sweep that the cluster fails without a fault, and suggests a lower rate.
pub(super) fn warn_of_overload(manifest: &Manifest, overload: &Overload, results: &Path) {
    let Some(place) = &manifest.sweep else { return };
    // An experiment without a fault is no reference, and may be meant to overload the cluster.
    let is_reference = place.role == Role::Baseline || manifest.spec.fault.is_some();
    if !is_reference || !once::insert("overload") {
        return;
    }
    terminal::line(format_args!("warning: {}, so this load cannot show what a fault does", overload.description));
    let Some(rate) = sustainable_rate(overload.ops_per_s) else { return };
    match SweepManifest::read(results, &place.sweep) {
        Ok(SweepManifest { definition: Some(mut definition), parts: None, .. }) if !hosts::is_client_host() => {
            definition.changes.remove(&["concurrency", "load"]);
            definition.changes.set("rate", &rate);
            terminal::line(format_args!("hint: to start again with less load: `{}`", definition.command(results)));
        }
        _ => terminal::line(format_args!("hint: use a rate of {rate} or less")),
    }
}

/// Returns half of an overloaded cluster's throughput, rounded down to one digit.
fn sustainable_rate(ops_per_s: f64) -> Option<f64> {
    let half = (ops_per_s / 2.0) as u64;
    let unit = 10_u64.pow(half.checked_ilog10()?);
    Some((half / unit * unit) as f64)
}

/// Warns once in a sweep if its later runs would fill the database, were they to write as fast as this one.
pub(super) fn warn_of_quota(manifest: &Manifest, progress: SweepProgress) {
    let Some(space) = manifest.space else { return };
    let grown_bytes = space.after_bytes.saturating_sub(space.before_bytes);
    let free_bytes = space.allowed_bytes.saturating_sub(space.after_bytes);
    let own_ms = progress.left.ms.saturating_sub(progress.after.ms).max(1);
    let later_runs = progress.after.ms as f64 / own_ms as f64;
    if grown_bytes as f64 * later_runs > free_bytes as f64 && once::insert("quota") {
        terminal::line(format_args!(
            "warning: the sweep will probably not fit into etcd's quota, and then stop early: this run added {} to the \
             database, and {} may still be used\nhint: write less with --rate or --duration, or make room and resume \
             when it stops",
            bytes_in_words(grown_bytes),
            bytes_in_words(free_bytes)
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggested_rate_is_a_round_half_of_the_throughput() {
        assert_eq!([110.0, 3_999.0, 2.5, 1.0].map(sustainable_rate), [Some(50.0), Some(1_000.0), Some(1.0), None]);
    }
}
