//! What the analyzer says about disturbed runs. The fixture has three runs of `make bench-interference`.

use end_to_end::recorded::{Recorded, SWEEPS};
use end_to_end::{Workplace, run};
use run_folder::RunFolder;
use run_folder::interference::{Episode, Interference, Resource};

const NEIGHBOURS: &str = "tests/fixtures/neighbours.tar.zst";

fn report(place: &Workplace) -> String {
    let path = run(&mut place.analyze("report")).expect_code(0).stdout;
    std::fs::read_to_string(place.path().join(path.trim())).unwrap()
}

/// The fault is on a link that no request needs. From 4.5 to 7 s, other programs spun on both CPUs or wrote to the disk.
#[test]
fn harm_is_reported_with_the_load_that_may_explain_it() {
    let cases = [
        ("all-cpus-during", "9.3 ms", "used 1.3 of 2 CPUs from 3.9 to 6.9 s"),
        ("large-writes-during", "253 ms", "moved 399 MB/s on etcd's disk from 3.9 to 7.9 s"),
    ];
    for (label, p99, load) in cases {
        let place = Workplace::with_runs(NEIGHBOURS, &[label]);
        let verdict = place.table("verdict").remove(0);
        assert_eq!(verdict["disturbed"], true);
        let headline = verdict["headline"].as_str().unwrap();
        assert!(headline.contains(&format!("took {p99} or more")), "{headline}");
        let blame =
            format!("Other programs {load}, so the change in p99 latency and median latency may come from them.");
        assert!(headline.ends_with(&blame), "{headline}");
        assert!(report(&place).contains(headline));
        let summary = run(&mut place.analyze("summary")).expect_code(0).stdout;
        assert!(summary.contains("results may be distorted"), "{summary}");
    }
}

#[test]
fn gate_keeps_its_exit_code_and_names_the_load() {
    let place = Workplace::with_runs(NEIGHBOURS, &["large-writes-during"]);
    for (rule, code) in [("p50 <= 10s", 0), ("p50 <= 1us", 4)] {
        for format in ["table", "markdown", "junit", "csv"] {
            let printed = run(place.analyze("gate --format").args([format, "--rule", rule])).expect_code(code).stdout;
            assert!(printed.contains("MB/s"), "{printed}");
        }
    }
}

/// Busy loops ran before the fault, and raised the p99 from 5 ms to 4.4 s. The delay then gave 30 ms.
#[test]
fn delay_is_not_better_than_a_disturbed_time() {
    let place = Workplace::with_runs("tests/fixtures/disturbed-before.tar.zst", &["slow"]);
    for (rule, code) in [("during.put.p99 <= 3 * before", 5), ("during.put.p99 <= 50ms", 0), ("during.p99 <= 10ms", 4)]
    {
        run(place.analyze("gate --rule").arg(rule)).expect_code(code);
    }
    let delta = place.table("delta").remove(0);
    for metric in ["response_due_p50_ms", "response_due_p99_ms"] {
        assert_eq!(delta[format!("{metric}_answer")], "cannot tell", "{delta}");
    }
    let verdict = place.table("verdict").remove(0);
    assert_eq!(verdict["harm"], "cannot tell", "{verdict}");
    let headline = verdict["headline"].as_str().unwrap();
    assert!(headline.contains("instead of 1.8 s") && headline.ends_with("which may hide a slowdown."), "{headline}");
}

#[test]
fn demo_on_a_busy_machine_says_what_delay_and_loss_did() {
    let labels = ["baseline", "delay50_mid", "loss5_mid", "loss20_mid", "null_mid", "unusedlink_mid"];
    let place = Workplace::with_runs("tests/fixtures/quick.tar.zst", &labels);
    for folder in RunFolder::list(&place.results()).unwrap() {
        let mut manifest = folder.manifest().unwrap();
        let load = Episode { resource: Resource::Cpu, from_ns: 0, to_ns: manifest.clock.workload_end_ns, mean: 1.8 };
        manifest.interference = Some(Interference { cpus: 2, is_disk_measured: true, episodes: vec![load] });
        manifest.write(&folder.manifest_json()).unwrap();
    }
    let verdicts = place.table("delta");
    for (label, answer) in [("delay50_mid", "worse"), ("loss20_mid", "worse"), ("null_mid", "cannot tell")] {
        let verdict = verdicts.iter().find(|row| row["label"] == label).unwrap();
        assert_eq!(verdict["response_due_p50_ms_answer"], answer, "{verdict}");
    }
    let summary = run(&mut place.analyze("verdict --by sweep --format csv")).expect_code(0).stderr;
    assert!(
        summary.contains("The median rose to 106 ms") && summary.contains("Already at 5 %, the p99 rose"),
        "{summary}"
    );
    assert!(summary.contains("puts a second were answered") && !summary.contains("No harm to requests"), "{summary}");
    let summary = run(&mut place.analyze("verdict --by sweep")).expect_code(0).stdout;
    let row = summary.lines().find(|line| line.starts_with("delay50_mid  ")).unwrap();
    assert!(summary.contains("ops/s  disturbed") && row.ends_with("yes"), "{summary}");
}

#[test]
fn disturbed_baseline_is_named() {
    let place = Workplace::with_runs(SWEEPS, &["baseline", "loss5_full"]);
    let disturbed = Workplace::with_runs(NEIGHBOURS, &["all-cpus-during"]);
    let Recorded { folder, mut manifest, .. } = Recorded::labelled(&place.results(), "baseline");
    manifest.interference = Recorded::only_one_in(&disturbed.results()).manifest.interference;
    manifest.write(&folder.manifest_json()).unwrap();
    let headline = place.table("verdict --pattern loss5_full")[0]["headline"].to_string();
    assert!(headline.contains("baseline run") && headline.contains("may hide an effect"), "{headline}");
}

#[test]
fn older_runs_are_not_measured_instead_of_undisturbed() {
    let older = Workplace::with_runs(SWEEPS, &["loss5_mid"]);
    let quiet = Workplace::with_runs(NEIGHBOURS, &["idle"]);
    for table in ["list", "verdict"] {
        assert!(older.table(table)[0].get("disturbed").unwrap().is_null());
    }
    assert_eq!(quiet.table("list")[0]["disturbed"], false);
    assert!(report(&older).contains("the load of other programs was not measured"));
    assert!(report(&quiet).contains("no disturbance by other programs was found"));
}
