//! Prints the comparison of etcd's versions and flags.

use crate::conclusions::etcd::{EtcdRow, Experiment};
use crate::conclusions::variants;
use polars::prelude::PlIndexSet;

use super::delta::percent;
use super::recovery::time_or_bound as in_words;
use crate::layout::{Importance, TextTable, or_missing};

/// Returns the printed table below the conclusion of each experiment.
pub fn table(experiments: &[Experiment]) -> TextTable {
    let rows: Vec<(&Experiment, &EtcdRow)> =
        experiments.iter().flat_map(|experiment| experiment.rows.iter().map(move |row| (experiment, row))).collect();
    let mut text = TextTable::for_groups(&rows, |(experiment, _)| title(experiment, experiments))
        .text("etcd", |(_, row)| row.etcd.clone())
        .count("runs", |(_, row)| Some(row.runs))
        .right("new leader", |(_, row)| format!("{} of {}", row.runs_with_election, row.runs));
    if rows.iter().any(|(_, row)| row.leases.is_some()) {
        text = text.right("leases lost", |(_, row)| {
            or_missing(row.leases_lost.zip(row.leases).map(|(lost, all)| format!("{lost} of {all}")).as_deref())
        });
    }
    if rows.iter().any(|(_, row)| row.lock_lost.is_some()) {
        text = text.count("lock lost", |(_, row)| row.lock_lost);
    }
    if rows.iter().any(|(_, row)| row.watch_late_s.is_some()) {
        text = text.number("watch, s", |(_, row)| row.watch_late_s);
    }
    if rows.iter().any(|(_, row)| row.during_ops_per_s.is_some()) {
        text = text.number("ops/s", |(_, row)| row.during_ops_per_s);
    }
    text = text
        .right("failed", |(_, row)| or_missing(row.during_not_ok_share.map(percent).as_deref()))
        .bounded("p50, ms", |(_, row)| {
            Some((row.during_response_due_p50_ms?, row.during_response_due_bound_from == Some("p50")))
        })
        .bounded("p99, ms", |(_, row)| {
            Some((row.during_response_due_p99_ms?, row.during_response_due_bound_from.is_some()))
        })
        .right("cores", |(_, row)| or_missing(row.cpu_cores.map(|cores| format!("{cores:.2}")).as_deref()))
        .count("MiB", |(_, row)| row.memory_peak_mib.map(|mib| mib.round() as u64));
    let has_recovery = rows.iter().any(|(_, row)| row.longest_gap_s.or(row.throughput_recovery_s).is_some());
    if has_recovery {
        text = text
            .right("no write, s", |(_, row)| in_words(row.longest_gap_s))
            .right("throughput", |(_, row)| in_words(row.throughput_recovery_s))
            .under("back to normal after, s")
            .right("members", |(_, row)| in_words(row.member_caught_up_s))
            .under("back to normal after, s");
    }
    let mut text = text.table().with_importance(Importance::Low, &["cores", "MiB"]);
    for experiment in experiments {
        let name = if experiments.len() > 1 { format!("{}: ", title(experiment, experiments)) } else { String::new() };
        text.lead(&format!("{name}{}", experiment.headline()));
        text.lead("");
    }
    if let [experiment] = experiments {
        variants::lines(&experiment.pairs).iter().for_each(|line| text.note(line));
        text.note("");
    }
    text.legend(
        "new leader: runs with a leader change; failed, p50 and p99: measured during any fault, as in the overview",
    );
    if rows.iter().any(|(_, row)| row.during_response_due_bound_from.is_some()) {
        text.legend(super::delta::NOTE_BOUND);
    }
    text.legend("cores: CPU use of all members together; MiB: peak memory of the largest member");
    if has_recovery {
        text.legend(
            "no write: the longest in any run; back to normal: mean, from the end of the fault; >: ongoing when the run ended",
        );
    }
    if rows.iter().any(|(experiment, row)| row.sweep.is_none() || row.sweep != experiment.rows[0].sweep) {
        text.note(
            "these runs are not from one sweep, so a change in the host's speed can look like a difference in etcd",
        );
    }
    text.hint("use --findings to list all findings for each pair of etcd versions or flag sets");
    let known_faults: PlIndexSet<_> = experiments.iter().flat_map(|experiment| &experiment.known_faults).collect();
    known_faults.iter().for_each(|fault| text.note(&format!("known issue in {fault}")));
    text
}

fn title(experiment: &Experiment, all: &[Experiment]) -> String {
    let is_ambiguous = all.iter().filter(|other| other.name() == experiment.name()).count() > 1;
    experiment.name() + &super::sweep_suffix(experiment.rows[0].sweep.as_deref(), is_ambiguous)
}
