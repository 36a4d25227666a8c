//! The groups of commands in `analyze -h`, and the examples and common options of each command.

use cli_help::{Group, Help, Page};

/// The help of `analyze`.
pub const HELP: Help = Help {
    examples: &[
        "analyze verdict --sweep latest",
        "analyze plot --kind latency --pattern 'loss*_mid'",
        "analyze diagnose etcd.log",
    ],
    groups: &[
        Group { title: "Getting started", pages: START },
        Group { title: "Measurements", pages: MEASUREMENTS },
        Group { title: "Effects of faults", pages: EFFECTS },
        Group { title: "Compare and check", pages: CHECKS },
        Group { title: "Share and import", pages: SHARING },
    ],
};

const START: &[Page] = &[
    Page {
        name: "list",
        examples: &["analyze list", "analyze list --sweep latest --wide"],
        common: &["pattern", "sweep", "dir", "wide", "format", "output"],
        hidden: &[&["include-failed", "of"]],
    },
    Page {
        name: "verdict",
        examples: &[
            "analyze verdict",
            "analyze verdict --overview --output overview.csv",
            "analyze verdict etcd_bench_results/*_disk",
            "analyze verdict --sweep latest --by run",
        ],
        common: &["pattern", "sweep", "dir", "by", "overview", "findings", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "plot",
        examples: &[
            "analyze plot --pattern 'loss*_mid'",
            "analyze plot --kind cdf --by value --pattern 'loss*_mid' --width 85mm",
            "analyze plot --kind requests --pattern disk --by member",
            "analyze plot --kind delta --sweep latest --output effects.svg",
        ],
        common: &[
            "kind",
            "pattern",
            "sweep",
            "dir",
            "by",
            "where",
            "from",
            "to",
            "title",
            "width",
            "metric",
            "no-notes",
            "with-data",
            "output",
        ],
        hidden: &[],
    },
    Page {
        name: "report",
        examples: &["analyze report --sweep latest", "analyze report --pattern disk --output disk.html"],
        common: &["pattern", "sweep", "dir", "output"],
        hidden: &[],
    },
    Page {
        name: "diagnose",
        examples: &[
            "analyze diagnose etcd.log",
            "journalctl -u etcd | analyze diagnose -",
            "# Collect metrics from a live cluster, then diagnose them",
            "recorder collect --endpoints node1,node2,node3 --output incident",
            "analyze diagnose incident --html incident.html",
        ],
        common: &["html", "svg", "format", "output"],
        hidden: &[],
    },
];

const MEASUREMENTS: &[Page] = &[
    Page {
        name: "summary",
        examples: &[
            "analyze summary --pattern 'loss*'",
            "analyze summary --by member --where \"kind = 'put'\"",
            "analyze summary --sweep latest --output summary.csv",
        ],
        common: &["pattern", "sweep", "dir", "by", "where", "wide", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "throughput",
        examples: &[
            "analyze throughput --pattern disk",
            "analyze throughput --by member --format csv --output throughput.csv",
        ],
        common: &["pattern", "sweep", "dir", "by", "where", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "cdf",
        examples: &["analyze cdf --pattern disk", "analyze cdf --by member --format csv --output cdf.csv"],
        common: &["pattern", "sweep", "dir", "by", "where", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "samples",
        examples: &[
            "analyze samples --pattern disk",
            "analyze samples --sweep latest --format csv --output samples.csv",
        ],
        common: &["pattern", "sweep", "dir", "metric", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "query",
        examples: &[
            "# Export all operations, then load them with pandas.read_parquet(\"ops.parquet\")",
            "analyze query \"SELECT * FROM operations\" --format parquet --output ops.parquet",
            "# List the columns of a table, then query it",
            "analyze columns operations",
            "analyze query \"SELECT run, phase, MAX(response_ms) FROM operations GROUP BY run, phase\"",
        ],
        common: &["pattern", "sweep", "dir", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "columns",
        examples: &["analyze columns operations", "analyze columns --format markdown --output columns.md"],
        common: &["format", "output"],
        hidden: &[],
    },
];

const EFFECTS: &[Page] = &[
    Page {
        name: "delta",
        examples: &["analyze delta --sweep latest", "analyze delta --by role --where \"kind = 'put'\""],
        common: &["pattern", "sweep", "dir", "by", "where", "wide", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "severity",
        examples: &[
            "analyze severity --sweep latest",
            "analyze severity --pattern 'delay*_mid' --metric response_due_p99_ms --crossings",
        ],
        common: &["pattern", "sweep", "dir", "metric", "crossings", "wide", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "placement",
        examples: &["recorder sweep --preset placement", "analyze placement --sweep latest"],
        common: &["pattern", "sweep", "dir", "wide", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "recovery",
        examples: &["analyze recovery --sweep latest", "analyze recovery --pattern disk --by run"],
        common: &["pattern", "sweep", "dir", "by", "wide", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "detection",
        examples: &["analyze detection --sweep latest", "analyze detection --pattern 'delay*' --wide"],
        common: &["pattern", "sweep", "dir", "wide", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "causes",
        examples: &["analyze causes --pattern disk", "analyze causes --sweep latest --wide"],
        common: &["pattern", "sweep", "dir", "wide", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "app",
        examples: &["analyze app --pattern k8s", "analyze app --sweep latest --by run"],
        common: &["pattern", "sweep", "dir", "by", "format", "output"],
        hidden: &[],
    },
];

const CHECKS: &[Page] = &[
    Page {
        name: "compare",
        examples: &[
            "analyze compare 20270115_080500_disk 20270116_091000_disk           # two runs",
            "analyze compare before/etcd_bench_results after/etcd_bench_results  # two results folders",
            "analyze compare 'delay*_mid' 'slowleader_mid*' --plot both.svg      # two label patterns",
        ],
        common: &["dir", "findings", "plot", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "etcd",
        examples: &[
            "# A first look at two versions; --etcd takes an installed version or the path of a binary",
            "recorder run etcd_old --etcd 3.6 --fault pause --rate 200 --at 10 --for 10",
            "recorder run etcd_new --etcd 3.7 --fault pause --rate 200 --at 10 --for 10",
            "analyze etcd --pattern 'etcd_*'",
            "# A more reliable comparison, with repeats in random order",
            "recorder sweep --preset versions --print-plan > plan.toml  # then edit the list under [[etcd]]",
            "recorder sweep plan.toml --repeat 3",
            "analyze etcd --sweep latest",
        ],
        common: &["pattern", "sweep", "dir", "findings", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "gate",
        examples: &[
            "# Limit the p99 of a benchmark; exits with 4 if a rule fails, or 5 if it cannot be decided",
            "recorder bench --record",
            "analyze gate --pattern bench_put --rule \"put.p99 <= 50ms\" --rule \"error_rate <= 0.1%\"",
            "# Fail if a fault more than triples the p99",
            "analyze gate --pattern disk --rule \"during.put.p99 <= 3 * before\" --junit gate.xml",
        ],
        common: &["rule", "pattern", "sweep", "dir", "markdown", "junit"],
        hidden: &[],
    },
    Page {
        name: "check",
        examples: &["analyze check --sweep latest", "analyze check --format json --output check.json"],
        common: &["pattern", "sweep", "dir", "wide", "format", "output"],
        hidden: &[&["of"]],
    },
];

const SHARING: &[Page] = &[
    Page {
        name: "diagram",
        examples: &[
            "analyze diagram --type state-machine",
            "analyze diagram --type leader-election --format graphviz | dot -Tsvg > election.svg",
            "analyze diagram --type timeline --format ascii --run 20270115_080500_disk",
        ],
        common: &["type", "run", "dir", "format", "output"],
        hidden: &[],
    },
    Page {
        name: "bundle",
        examples: &[
            "analyze bundle --sweep latest --output paper.tar.zst",
            "analyze bundle --verify paper.tar.zst",
            "analyze verdict --dir paper.tar.zst",
        ],
        common: &["output", "pattern", "sweep", "dir", "force", "verify"],
        hidden: &[&["of"]],
    },
    Page {
        name: "import",
        examples: &[
            "analyze import old_results",
            "analyze import probe.csv --fault \"delay 20ms\" --inject-at 60",
            "analyze import probe.csv --column took=latency_ms",
        ],
        common: &["dir", "column", "fault", "inject-at", "inject-for", "lenient"],
        hidden: &[],
    },
];

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    #[test]
    fn groups_options_and_examples_match_the_parser() {
        super::HELP.assert_matches(crate::cli::Cli::command());
    }
}
