//! Checks whether the files of a recording agree with each other.

use super::logs;
use super::operations::Request;
use super::reading::SHELL_OPS_PER_S_MAX;
use super::source::Source;
use super::texts::Pairs;
use crate::Result;

/// The files with a name for each value.
#[derive(Debug)]
pub(super) struct Texts {
    pub(super) metadata: Pairs,
    pub(super) summary: Pairs,
    pub(super) benchmark: Pairs,
}

impl Texts {
    pub(super) fn each(&self) -> [(&'static str, &Pairs); 3] {
        [("summary.txt", &self.summary), ("benchmark.log", &self.benchmark), ("metadata.txt", &self.metadata)]
    }

    pub(super) fn number(&self, key: &str) -> Option<f64> {
        self.each().into_iter().find_map(|(_, pairs)| pairs.number(key))
    }
}

/// Compares the values that several files have. The log takes precedence.
pub(super) fn cross_check(source: &Source, requests: &[Request], texts: &Texts, notes: &mut Vec<String>) -> Result<()> {
    let answers = requests.iter().filter(|request| request.is_acknowledged());
    let lines = answers.clone().count() as u64;
    let log = source.latency_log().map(|path| super::lines::name(&path)).unwrap_or_default();
    if let Some(path) = source.file("throughput.csv") {
        match logs::throughput(&path)? {
            // The scripts count once a second, and never after the last put.
            Some((sum, most)) if sum <= lines && lines - sum <= 2 * most => {}
            // The recorder leaves out all responses that arrived after the workload.
            Some((sum, _)) if sum <= lines && texts.metadata.is_recorded() => {}
            // It also counts late responses to its warm-up, which are not in the log.
            Some(_) if texts.metadata.is_recorded() && texts.metadata.number("warm_up") > Some(0.0) => {}
            Some((sum, _)) => notes.push(format!("throughput.csv: has {sum} operations, but {log} has {lines}")),
            None => {
                notes.push("throughput.csv: ignored, because some lines are not in the format second,ops".to_owned())
            }
        }
    }
    let (Some(first), Some(last_ns)) = (answers.clone().next(), answers.clone().map(|answer| answer.end_ns).max())
    else {
        return Ok(());
    };
    let elapsed_ms = (last_ns - first.start_ns) as f64 / 1e6;
    let ops_per_s = lines as f64 * 1e3 / elapsed_ms;
    if lines >= 20 && ops_per_s > SHELL_OPS_PER_S_MAX && texts.metadata.is_of_script() {
        notes.push(format!(
            "{log}: {ops_per_s:.0} operations per second is implausibly high for the older benchmark scripts; \
             check the timestamps"
        ));
    }
    let is_said = |key: &str| texts.each().iter().any(|(_, pairs)| pairs.number(key).is_some());
    let mut took_ns: Vec<i64> = Vec::new();
    // The recorder's percentiles include failures, whose times the logs lack.
    let ranks_failures = texts.metadata.is_recorded() && lines < requests.len() as u64;
    if !ranks_failures && ["p50_ms", "p95_ms", "p99_ms", "max_ms"].into_iter().any(is_said) {
        took_ns = answers.map(|answer| answer.end_ns - answer.start_ns).collect();
        took_ns.sort_unstable();
    }
    let quantile = |share: f64| {
        let rank = (share * took_ns.len() as f64).ceil() as usize;
        took_ns.get(rank.saturating_sub(1)).map(|ns| *ns as f64 / 1e6)
    };
    // Tolerance for each key: milliseconds are whole, and scripts begin to count a little earlier.
    let known = [
        ("p50_ms", quantile(0.5), 1.0, 0.02),
        ("p95_ms", quantile(0.95), 1.0, 0.02),
        ("p99_ms", quantile(0.99), 1.0, 0.02),
        ("max_ms", quantile(1.0), 1.0, 0.0),
        ("elapsed_ms", Some(elapsed_ms), 5000.0, 0.1),
        ("total_ops", Some(lines as f64), requests.len() as f64 - lines as f64, 0.0),
    ];
    for (name, pairs) in texts.each() {
        for (key, value, slack, share) in known {
            if let (Some(said), Some(value)) = (pairs.number(key), value)
                && (said - value).abs() > slack + share * value
            {
                notes.push(format!(
                    "{name}: {key} is {said}, but {log} gives {}; using the value from {log}",
                    (value * 10.0).round() / 10.0
                ));
            }
        }
    }
    Ok(())
}
