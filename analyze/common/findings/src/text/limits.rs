//! Says what in the setup limited runs, and which option removes the limit.

use std::collections::{BTreeMap, BTreeSet};

use super::enumerate;
use crate::claims::SetupLimit;

/// Returns one note for each limit, given the label and the limit of each limited run.
pub fn notes<'a>(runs: impl Iterator<Item = (&'a str, SetupLimit)>) -> Vec<String> {
    let mut labels: BTreeMap<SetupLimit, BTreeSet<&str>> = BTreeMap::new();
    for (label, limit) in runs {
        labels.entry(limit).or_default().insert(label);
    }
    let notes = labels.into_iter().map(|(limit, labels)| {
        let labels: Vec<_> = labels.into_iter().collect();
        format!("in {}, {}; to avoid that, record with {}", enumerate(&labels, 2), cause(limit), remedy(limit))
    });
    notes.collect()
}

fn cause(limit: SetupLimit) -> &'static str {
    match limit {
        SetupLimit::FlowControl => {
            "writes filled gRPC's flow-control window of 64 KiB, a limit that a cluster with TLS does not have"
        }
        SetupLimit::BusyCpus { .. } => {
            "the closed loop kept the shared CPUs busy, so small effects may come from the machine"
        }
    }
}

fn remedy(limit: SetupLimit) -> &'static str {
    match limit {
        SetupLimit::FlowControl => "more --connections, or in a sandbox with --tls",
        SetupLimit::BusyCpus { lacks_round_trip: true } => "--rtt 10ms and few clients, or with a fixed --rate",
        SetupLimit::BusyCpus { lacks_round_trip: false } => "a lower --concurrency, or with a fixed --rate",
    }
}
