//! Formats a benchmark's results as a table.

use std::collections::BTreeSet;

use findings::text::numbers::counted;
use terminal_text::{TextTable, Width, wrap_message};

use super::ranges::Range;
use super::report::{KindReport, Report};
use super::results::Latency;
use crate::plan::bench::BenchKind;

/// Returns one value of a distribution.
type Value = fn(&Latency) -> Option<f64>;

/// The rows of a distribution, each with the highest quantile that it depends on.
const STATISTICS: [(&str, Value, f64); 9] = [
    ("min", |latency| latency.min_ms, 0.0),
    ("mean", |latency| latency.mean_ms, 1.0),
    ("standard deviation", |latency| latency.stddev_ms, 1.0),
    ("median", |latency| latency.median_ms, 0.5),
    ("p90", |latency| latency.p90_ms, 0.9),
    ("p95", |latency| latency.p95_ms, 0.95),
    ("p99", |latency| latency.p99_ms, 0.99),
    ("p99.9", |latency| latency.p99_9_ms, 0.999),
    ("max", |latency| latency.max_ms, 1.0),
];

/// Returns the whole page.
pub(super) fn format(report: &Report, width: Width) -> String {
    let setup = wrap_message(&format!("{}\n{}", cluster(report), workload(report)), width);
    let tables = [results(report), typical(report)].map(|table| table.render(width).trim_end().to_owned());
    let mut paragraphs = vec![setup];
    paragraphs.extend(tables);
    let runs: Vec<_> = report.results.each().into_iter().filter_map(|(_, kind)| kind.run.as_deref()).collect();
    if !runs.is_empty() {
        paragraphs.push(format!("run folders: {}", runs.join(", ")));
    }
    paragraphs.join("\n\n")
}

fn cluster(report: &Report) -> String {
    let cluster = &report.cluster;
    let noun = if cluster.backend == "endpoints" { "endpoint" } else { "member" };
    let members = counted(cluster.members.len(), noun);
    let version = cluster.etcd_version.as_ref().map_or_else(String::new, |version| format!(" (etcd {version})"));
    let place = match (cluster.backend.as_str(), cluster.adopted) {
        ("sandbox", true) => "in the running sandbox, measured from inside its network",
        ("sandbox", false) => "in a temporary sandbox",
        ("docker", true) => "in existing containers",
        ("docker", false) => "in temporary containers",
        _ => return format!("{members}{version}"),
    };
    format!("{members}{version} {place}")
}

fn workload(report: &Report) -> String {
    let workload = &report.workload;
    let amount = match (workload.operations, workload.duration_s) {
        (Some(operations), Some(seconds)) => {
            format!("{} per workload (time limit {seconds} s)", counted(operations, "operation"))
        }
        (Some(operations), None) => format!("{} per workload", counted(operations, "operation")),
        (None, seconds) => format!("{} s per workload", seconds.unwrap_or(0.0)),
    };
    let load = match workload.rate_per_s {
        Some(rate) => format!("open loop at {rate:.0} operations/s"),
        None => counted(workload.concurrency, "client"),
    };
    let connections = match workload.connections {
        1 => "1 connection".to_owned(),
        many => format!("{many} connections"),
    };
    format!(
        "{amount}; {load}, {connections} per member; {}-byte keys, {}-byte values; {} s warm-up",
        workload.key_size, workload.value_size, workload.warm_up_s
    )
}

fn results(report: &Report) -> TextTable {
    let kinds = report.results.each();
    let row = |name: &str, cell: &dyn Fn(&KindReport) -> String| {
        std::iter::once(name.to_owned()).chain(kinds.iter().map(|(_, kind)| cell(kind))).collect::<Vec<_>>()
    };
    let mut rows = vec![
        std::iter::once(String::new()).chain(kinds.iter().map(|(kind, _)| format!("{:>12}", kind.as_str()))).collect(),
        row("acknowledged", &|kind| kind.results.successes.to_string()),
        row("not acknowledged", &|kind| kind.results.failures.to_string()),
    ];
    let errors: BTreeSet<_> = kinds.iter().flat_map(|(_, kind)| kind.results.failures_by_error.keys()).collect();
    for error in errors {
        rows.push(row(&format!("  {error}"), &|kind| count(kind.results.failures_by_error.get(error).copied())));
    }
    rows.push(row("per second", &|kind| number(kind.results.ops_per_s, 0)));
    rows.push(row("compares succeeded", &|kind| count(kind.results.comparisons_held)));
    if kinds.iter().any(|(_, kind)| kind.results.not_found.is_some_and(|not_found| not_found > 0)) {
        rows.push(row("keys not found", &|kind| count(kind.results.not_found)));
    }
    let mut latency = |heading: &str, of: fn(&KindReport) -> Latency| {
        rows.push(vec![heading.to_owned()]);
        for (name, value, quantile) in STATISTICS {
            rows.push(row(&format!("  {name}"), &|kind| {
                let mark = if kind.results.is_lower_bound(quantile) { ">= " } else { "" };
                format!("{mark}{}", number(value(&of(kind)), 3))
            }));
        }
    };
    if report.workload.rate_per_s.is_some() {
        latency("latency in ms, from scheduled start", |kind| kind.results.latency);
        latency("service time in ms, from actual send", |kind| kind.results.service_time);
    } else {
        latency("latency in ms", |kind| kind.results.latency);
    }
    TextTable::from_cells(&rows, &[1, 2, 3])
}

fn typical(report: &Report) -> TextTable {
    let cells = |range: &Range| [format!("{}-{}", range.from, range.to), range.measured.unwrap_or("-").to_owned()];
    let row = |(kind, report): (BenchKind, &KindReport)| {
        let typical = &report.typical;
        let ranges = [&typical.median_ms, &typical.p99_ms, &typical.ops_per_s];
        std::iter::once(kind.as_str().to_owned()).chain(ranges.into_iter().flat_map(cells)).collect::<Vec<_>>()
    };
    let mut rows = vec![["", "median, ms", "", "p99, ms", "", "per second", ""].map(str::to_owned).into()];
    rows.extend(report.results.each().map(row));
    let mut table = TextTable::from_cells(&rows, &[1, 3, 5]);
    table.lead("comparison with typical ranges for 3 members in one datacenter");
    table
}

fn count(value: Option<u64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

fn number(value: Option<f64>, decimals: usize) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.decimals$}"))
}
