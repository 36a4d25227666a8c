//! Records as an ordinary user in an emulated ARM machine, and reads the runs on this one. `make test-arm` builds the programs.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use end_to_end::recorded::Recorded;
use end_to_end::{binaries, run, vm};
use run_folder::{DEFAULT_RESULTS_DIR, Status};

const WORKLOAD: &str = "--rate 20 --warm-up 1 --duration 10 --at 2 --for 5 --target follower --attach target";

struct Case {
    label: &'static str,
    options: &'static str,
    mechanism: &'static str,
    /// The least that the fault adds to the slowest request.
    added_ms: f64,
}

const CASES: [Case; 8] = [
    Case { label: "delay", options: "--fault delay --value 100ms", mechanism: "netem", added_ms: 200.0 },
    Case { label: "loss", options: "--fault loss --value 20%", mechanism: "netem", added_ms: 200.0 },
    Case { label: "queue", options: "--fault loss --value 20% --mechanism queue", mechanism: "queue", added_ms: 200.0 },
    Case { label: "fsync", options: "--fault fsync --value 100ms", mechanism: "seccomp", added_ms: 100.0 },
    Case { label: "pause", options: "--fault pause", mechanism: "signals", added_ms: 4000.0 },
    Case { label: "kill", options: "--fault kill", mechanism: "signals", added_ms: 4000.0 },
    Case { label: "loopback", options: "--fault delay --value 100ms", mechanism: "relay", added_ms: 200.0 },
    Case {
        label: "debian_etcd",
        options: "--fault loss --value 20% --etcd /usr/bin/etcd",
        mechanism: "netem",
        added_ms: 200.0,
    },
];

impl Case {
    fn is_on_loopback(&self) -> bool {
        self.mechanism == "relay"
    }

    fn plan_line(&self) -> String {
        let how = if self.is_on_loopback() { "run-loopback" } else { "run-user" };
        format!("{how} {} sandbox {} {WORKLOAD}\n", self.label, self.options)
    }
}

fn program(variable: &str) -> PathBuf {
    std::env::var_os(variable).unwrap_or_else(|| panic!("{variable} is not set; run `make test-arm`")).into()
}

fn record() -> vm::Ended {
    let guest = vm::Guest {
        architecture: "aarch64",
        recorder: program("LAGGARD_ARM_RECORDER"),
        etcd: program("LAGGARD_ARM_ETCD"),
    };
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("arm");
    if folder.exists() {
        fs::remove_dir_all(&folder).unwrap();
    }
    let plans: Vec<String> = CASES.chunks(4).map(|cases| cases.iter().map(Case::plan_line).collect()).collect();
    let ended = vm::run(&guest, &plans, false, &folder, Duration::from_secs(3600));
    ended.unwrap_or_else(|problem| panic!("{problem}"))
}

fn analyze(results: &Path, args: &[&str]) -> String {
    run(Command::new(&binaries().analyze).args(args).arg("--dir").arg(results)).expect_code(0).stdout
}

#[test]
#[ignore = "boots virtual machines: make test-arm"]
fn faults_are_confirmed_and_removed_on_arm() {
    let ended = record();
    vm::tell(&format!("vm: the runs are in {}", ended.results.display()));
    let results = ended.results.join(DEFAULT_RESULTS_DIR);
    for case in CASES {
        let label = case.label;
        let log = fs::read_to_string(ended.results.join(format!("logs/{label}.log"))).unwrap();
        assert_eq!(ended.seen[&(label.into(), "code".into())], "0", "{log}");
        for what in ["qdiscs_left", "rules_left", "processes_left", "namespaces_left"] {
            assert_eq!(ended.seen[&(label.into(), what.into())], "", "{what} after {label}");
        }

        let recorded = Recorded::labelled(&results, label);
        recorded.assert_consistent();
        let manifest = &recorded.manifest;
        assert_eq!(manifest.status, Status::Finished, "{log}");
        assert_eq!(manifest.host.architecture, "aarch64");
        assert_eq!(manifest.spec.cluster.loopback.is_some(), case.is_on_loopback(), "{log}");
        let fault = &recorded.faults[0];
        assert_eq!(fault.confirmed, Some(true), "{label}: {}", fault.evidence);
        assert_eq!(fault.mechanism, case.mechanism, "{label}");

        let summary = analyze(&results, &["summary", "--pattern", label, "--format", "json"]);
        let phases: Vec<serde_json::Value> = serde_json::from_str(&summary).unwrap();
        let during = phases.iter().find(|row| row["phase"] == "during").unwrap();
        assert!(during["response_due_max_ms"].as_f64().unwrap() >= case.added_ms, "{label}: {during}");
    }

    analyze(&results, &["check"]);
    let report = ended.results.join("report.html");
    analyze(&results, &["report", "--output", report.to_str().unwrap()]);
    assert!(fs::read_to_string(report).unwrap().contains("Arm part 0xd0c (aarch64)"));
}
