//! The groups of commands in `recorder -h`, and the examples and common options of each command.

use cli_help::{Group, Help, Page};

/// The help of `recorder`.
pub const HELP: Help = Help {
    examples: &[
        "recorder run disk --fault fsync --value 20ms --target leader --at 10 --for 10  # a slow disk",
        "recorder sweep --preset quick",
    ],
    groups: &[
        Group { title: "Getting started", pages: START },
        Group { title: "More experiments", pages: EXPERIMENTS },
        Group { title: "Inspect a cluster", pages: INSPECT },
        Group { title: "Manage a local cluster", pages: LOCAL_CLUSTER },
        Group { title: "Clean up", pages: CLEAN_UP },
    ],
};

/// Options for members that the recorder did not start.
const CREDENTIALS: &[&str] = &["cacert", "cert", "key", "insecure-skip-tls-verify", "user", "password"];
/// Options for recording anywhere but in a sandbox.
const OTHER_CLUSTERS: &[&str] = &["cluster", "image", "hosts", "allow-remote", "quota"];

const START: &[Page] = &[
    Page {
        name: "doctor",
        examples: &["recorder doctor", "recorder doctor --hosts node1,node2,node3"],
        common: &["etcd", "hosts", "dir"],
        hidden: &[CREDENTIALS, &["etcd-flag", "tls", "users", "image"]],
    },
    Page {
        name: "run",
        examples: &[
            "# Slow down the leader's disk for 10 seconds, then plot the effect",
            "recorder run disk --fault fsync --value 20ms --target leader --at 10 --for 10",
            "analyze plot --kind latency --pattern disk",
            "# Drop 20% of a follower's packets at 200 requests per second",
            "recorder run loss20 --fault loss --value 20% --rate 200 --at 10 --for 10",
            "# Pause the member that Kubernetes is connected to",
            "recorder run k8s --app kubernetes --fault pause --target used --at 10 --for 60",
        ],
        common: &[
            "fault",
            "value",
            "target",
            "at",
            "for",
            "duration",
            "repeat",
            "rate",
            "concurrency",
            "attach",
            "mix",
            "app",
            "cluster",
            "nodes",
            "etcd",
            "etcd-flag",
            "endpoints",
            "dir",
        ],
        hidden: &[],
    },
    Page {
        name: "sweep",
        examples: &[
            "# Record a short sweep, then show what each fault did",
            "recorder sweep --preset quick",
            "analyze verdict --sweep latest",
            "recorder sweep leader-or-follower  # which is worse?",
            "recorder sweep --fault loss --value 5%,10%,20%",
            "recorder sweep --fault none --nodes 3,5,7  # any option of `run` takes a list",
            "# Compare etcd versions; `recorder doctor` lists the installed ones",
            "recorder sweep --preset versions --print-plan > plan.toml  # then edit the list under [[etcd]]",
            "recorder sweep plan.toml --repeat 3",
            "analyze etcd --sweep latest",
        ],
        common: &["preset", "print-plan", "repeat", "duration", "dry-run", "resume", "cluster", "etcd", "dir"],
        hidden: &[],
    },
];

const EXPERIMENTS: &[Page] = &[
    Page {
        name: "slow-leader",
        examples: &[
            "recorder slow-leader 0ms 0 baseline none 0",
            "recorder slow-leader 20ms 60 slowleader_mid20ms delay 30",
        ],
        common: &["pacing", "rate", "attach", "concurrency", "cluster", "nodes", "etcd", "dir"],
        hidden: &[],
    },
    Page {
        name: "slow-follower",
        examples: &[
            "recorder slow-follower 0ms 120 baseline delay 0",
            "recorder slow-follower 100ms 120 delay100_mid delay 60",
            "recorder slow-follower 20% 120 loss20_full loss 0",
        ],
        common: &["pacing", "rate", "attach", "concurrency", "cluster", "nodes", "etcd", "dir"],
        hidden: &[],
    },
    Page {
        name: "torture",
        examples: &["recorder torture --seed 1", "recorder torture --seed 1 --timelines 3 --length 20s --dry-run"],
        common: &["seed", "timelines", "length", "dry-run", "etcd", "dir"],
        hidden: &[CREDENTIALS, OTHER_CLUSTERS, &["endpoints", "metrics-endpoints"]],
    },
    Page {
        name: "tune",
        examples: &[
            "recorder tune --rtt 10ms --survive 'pause for=1s'",
            "recorder tune --rtt 30ms --fsync 20ms --survive 'pause for=500ms; partition for=300ms'",
            "recorder tune --endpoints node1:2379,node2:2379,node3:2379 --survive 'pause for=1s'",
        ],
        common: &["survive", "rtt", "jitter", "fsync", "endpoints", "like", "budget", "json"],
        hidden: &[OTHER_CLUSTERS],
    },
    Page {
        name: "reproduce",
        examples: &[
            "recorder reproduce etcd_bench_results/20270115_080500_disk",
            "recorder reproduce etcd_bench_results/20270115_080500_disk --etcd 3.6",
        ],
        common: &["cluster", "etcd", "trust-app", "dir"],
        hidden: &[],
    },
    Page {
        name: "app",
        examples: &["recorder app", "recorder app patroni > mine.toml"],
        common: &[],
        hidden: &[CREDENTIALS],
    },
];

const INSPECT: &[Page] = &[
    Page {
        name: "status",
        examples: &[
            "recorder status --watch",
            "recorder status --endpoints node1:2379,node2:2379 --format json",
            "recorder status --format graphviz | dot -Tsvg > raft.svg",
        ],
        common: &["endpoints", "watch", "format", "cacert", "cert", "key", "user"],
        hidden: &[],
    },
    Page {
        name: "test",
        examples: &[
            "recorder test",
            "recorder test --nodes 5 --once --json",
            "recorder test --endpoints node1:2379,node2:2379,node3:2379",
        ],
        common: &["endpoints", "nodes", "etcd", "once", "cleanup", "skip", "json", "cacert", "cert", "key", "user"],
        hidden: &[],
    },
    Page {
        name: "bench",
        examples: &[
            "recorder bench --json | jq .results.put.latency.p99_ms",
            "recorder bench --endpoints node1:2379,node2:2379 --allow-remote --rate 50 --duration 30s",
            "# Fail a CI job if the p99 of puts is above 50 ms",
            "recorder bench --record",
            "analyze gate --pattern bench_put --rule 'put.p99 <= 50ms'",
        ],
        common: &[
            "endpoints",
            "allow-remote",
            "operations",
            "duration",
            "rate",
            "concurrency",
            "etcd",
            "record",
            "json",
            "cacert",
            "cert",
            "key",
            "user",
        ],
        hidden: &[],
    },
    Page {
        name: "collect",
        examples: &[
            "recorder collect --endpoints node1:2379,node2:2379,node3:2379 --output incident",
            "recorder collect --prometheus http://localhost:9090 --from 12h --output incident",
            "analyze diagnose incident",
        ],
        common: &["endpoints", "duration", "prometheus", "from", "to", "output", "cacert", "cert", "key", "user"],
        hidden: &[],
    },
];

const LOCAL_CLUSTER: &[Page] = &[
    Page {
        name: "up",
        examples: &[
            "recorder up",
            "recorder up --nodes 5 --rtt 10ms --disk-latency 5ms",
            "etcdctl --endpoints 127.0.0.1:2379 put key value",
        ],
        common: &["nodes", "cluster", "etcd", "etcd-flag", "rtt", "disk-latency"],
        hidden: &[CREDENTIALS],
    },
    Page {
        name: "down",
        examples: &["recorder down", "recorder down --cluster docker --volumes"],
        common: &["cluster", "volumes"],
        hidden: &[CREDENTIALS],
    },
    Page {
        name: "exec",
        examples: &[
            "recorder exec -- etcdctl endpoint status --write-out table",
            "recorder exec --at etcd1 -- ss -tin",
        ],
        common: &["at", "cluster"],
        hidden: &[],
    },
    Page {
        name: "kill",
        examples: &["recorder kill leader", "recorder kill etcd1 --cluster sandbox"],
        common: &["cluster"],
        hidden: &[],
    },
    Page {
        name: "restart",
        examples: &["recorder restart etcd1", "recorder restart leader --cluster sandbox"],
        common: &["cluster"],
        hidden: &[],
    },
    Page {
        name: "pause",
        examples: &["recorder pause leader", "recorder pause etcd2 --cluster sandbox"],
        common: &["cluster"],
        hidden: &[],
    },
    Page {
        name: "resume",
        examples: &["recorder resume etcd2", "recorder resume etcd2 --cluster sandbox"],
        common: &["cluster"],
        hidden: &[],
    },
];

const CLEAN_UP: &[Page] = &[
    Page {
        name: "faults",
        examples: &["recorder faults show", "recorder faults clear --cluster docker"],
        common: &["cluster", "all"],
        hidden: &[],
    },
    Page {
        name: "recover",
        examples: &[
            "analyze list  # shows which runs are unfinished",
            "recorder recover etcd_bench_results/20270115_080500_disk",
        ],
        common: &[],
        hidden: &[CREDENTIALS],
    },
    Page {
        name: "hosts",
        examples: &["recorder hosts clean node1,node2,node3", "recorder hosts clean ubuntu@node1"],
        common: &[],
        hidden: &[CREDENTIALS],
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
