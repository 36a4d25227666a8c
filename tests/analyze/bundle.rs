//! Bundles of recorded sweeps: every number is the same as in the folder.

use end_to_end::recorded::{
    FIXTURE, FORMAT_1, FORMAT_3, FORMAT_4, FORMAT_5, FORMAT_6, FORMAT_7, FORMAT_8, FORMAT_9, FORMAT_10, FORMAT_11,
    FORMAT_12, FORMAT_13, FORMAT_14, FORMAT_15, RECORDED_VALUES, Recorded, SWEEPS,
};
use end_to_end::{Workplace, run};
use serde_json::Value;

#[test]
fn recorded_sweeps_give_the_same_tables_from_a_bundle() {
    let place = Workplace::with_runs(SWEEPS, &["baseline", "delay20_full", "delay20_mid"]);
    // None of its runs is here, so the bundle will not have it.
    std::fs::remove_file(place.results().join("sweeps/20261224_021158_placement.json")).unwrap();
    let bundled = run(&mut place.analyze("bundle --no-report -o paper.tar.zst")).expect_code(0);
    assert_eq!(bundled.stdout, "paper.tar.zst\n");
    // Two sweeps with two baselines for each of three repeats, and three runs of two labels.
    assert!(bundled.stderr.contains("bundled 18 runs (0 added automatically for comparison)"), "{}", bundled.stderr);
    assert!(!bundled.stderr.contains("sweeps/"), "manifests of sweeps are not left out: {}", bundled.stderr);

    for table in ["list", "summary --sweep latest", "delta --by label", "throughput --by member", "check --wide"] {
        let of = |dir: &str| {
            let finished = run(&mut place.analyze(&format!("{table} --format csv --dir {dir}"))).expect_code(0);
            (finished.stdout, finished.stderr)
        };
        let folder = of("etcd_bench_results");
        assert!(folder.0.lines().count() > 1, "{table}");
        assert_eq!(of("paper.tar.zst"), folder, "{table}");
    }
}

#[test]
fn secrets_of_an_older_recording_are_masked_in_reports_and_bundles() {
    // Version 0.6.2 recorded its passwords, which all begin with `MadeUp`.
    let place = Workplace::with_runs("tests/fixtures/secrets.tar.zst", &["served"]);
    let original = Recorded::only_one_in(&place.results()).folder;
    run(&mut place.analyze("report --output report.html")).expect_code(0);
    run(&mut place.analyze("bundle --output masked.tar.zst")).expect_code(0);

    let report = std::fs::read_to_string(place.path().join("report.html")).unwrap();
    assert!(report.contains("--discovery-password=***") && !report.contains("MadeUp"));
    assert_masked(&place, "access denied for ***");
    assert!(std::fs::read_to_string(original.manifest_json()).unwrap().contains("MadeUp"));
}

#[test]
fn values_of_an_older_application_are_omitted_from_bundles() {
    let place = Workplace::with_runs(RECORDED_VALUES, &["served"]);
    let original = Recorded::only_one_in(&place.results()).folder;
    let stored = std::fs::read_to_string(original.manifest_json()).unwrap();
    assert!(
        ["variable", "option", "redis", "block", "key"].iter().all(|name| stored.contains(&format!("MadeUp-{name}")))
    );
    run(&mut place.analyze("bundle --output masked.tar.zst")).expect_code(0);

    assert_masked(&place, "cannot use ***");
}

#[test]
fn a_recording_of_format_1_opens_whole() {
    let place = Workplace::new();
    let bundle = end_to_end::workspace().join(FORMAT_1);
    let of = |command: &str| run(&mut place.analyze(&format!("{command} --dir {}", bundle.display())));
    let verdict = of("verdict --pattern slowleader_mid20ms").expect_code(0);
    assert!(
        verdict.stdout.contains("With 20 ms of delay on the leader (etcd0)")
            && verdict.stdout.contains("42 ms against 1.5 ms"),
        "{verdict:?}"
    );
    for table in ["list", "summary", "throughput", "delta", "recovery", "detection", "samples"] {
        let opened = of(&format!("{table} --format csv")).expect_code(0);
        assert!(opened.stdout.contains("slowleader_mid20ms"), "{table}: {}", opened.stdout);
    }
}

#[test]
fn a_recording_of_format_3_opens_whole() {
    let place = Workplace::new();
    let bundle = end_to_end::workspace().join(FORMAT_3);
    let of = |command: &str| run(&mut place.analyze(&format!("{command} --dir {}", bundle.display()))).expect_code(0);
    let list = of("list --format json").stdout;
    assert!(list.contains("pause and 1 more"), "{list}");
    let leases = of("summary --format csv").stdout.lines().filter(|line| line.contains(",lease,")).count();
    assert!(leases > 3, "each phase has a row for them: {leases}");
    assert!(of("verdict --format json").stdout.contains("leases lost: 0 of 3"));
    of("check");
}

#[test]
fn a_recording_of_format_4_opens_whole() {
    let place = Workplace::new();
    let bundle = end_to_end::workspace().join(FORMAT_4);
    let of = |command: &str| run(&mut place.analyze(&format!("{command} --dir {}", bundle.display()))).expect_code(0);
    assert!(of("list --format json").stdout.contains("replace"));
    let summary = of("summary --format csv").stdout;
    for kind in ["put", "list", "lock", "watch"] {
        assert!(summary.contains(&format!(",{kind},")), "{kind}: {summary}");
    }
    of("verdict");
    of("check");
}

#[test]
fn a_recording_of_format_5_opens_whole() {
    let place = Workplace::with_runs(FORMAT_5, &["hosts"]);
    let recorded = Recorded::only_one_in(&place.results());
    recorded.assert_consistent();
    // The clocks of the hosts were one, two and three weeks ahead.
    let days_ahead = recorded.manifest.cluster.hosts.iter().map(|host| (host.clock_ahead_ns as f64 / 86_400e9).round());
    assert_eq!(days_ahead.collect::<Vec<_>>(), [7.0, 14.0, 21.0]);
    assert!(recorded.faults[0].clock_error_us.is_some(), "{:?}", recorded.faults);
    let bundle = end_to_end::workspace().join(FORMAT_5);
    for table in ["list", "summary", "throughput", "delta", "recovery", "detection", "samples", "verdict", "check"] {
        let rows = place.table(&format!("{table} --dir {}", bundle.display()));
        assert!(!rows.is_empty(), "{table}");
    }
}

#[test]
fn every_format_has_a_fixture_whose_manifest_is_read_without_loss() {
    let fixtures = [
        (FORMAT_1, "baseline"),
        (FIXTURE, "killed"),
        (FORMAT_3, "care"),
        (FORMAT_4, "held"),
        (FORMAT_5, "hosts"),
        (FORMAT_6, "balanced"),
        (FORMAT_7, "stacked"),
        (FORMAT_8, "bursts"),
        (FORMAT_9, "sites"),
        (FORMAT_10, "split"),
        (FORMAT_11, "bbr"),
        (FORMAT_12, "delay20ms"),
        (FORMAT_13, "paused"),
        (FORMAT_14, "delay50_mid"),
        (FORMAT_15, "healthy_value-size64KiB"),
    ];
    assert_eq!(fixtures.len() as u32, run_folder::FORMAT_VERSION);
    for (version, (bundle, label)) in (1..).zip(fixtures) {
        let place = Workplace::with_runs(bundle, &[label]);
        let Recorded { folder, manifest, .. } = Recorded::only_one_in(&place.results());
        assert_eq!(manifest.format_version, version);
        let stored = std::fs::read(folder.manifest_json()).expect("a manifest");
        let stored = serde_json::from_slice(&stored).expect("JSON");
        assert_keeps_keys(&stored, &serde_json::to_value(manifest).expect("JSON"), bundle);
    }
}

/// Checks that `written` has all keys of `stored`. This covers keys that a sandbox never writes, such as those of hosts.
fn assert_keeps_keys(stored: &Value, written: &Value, path: &str) {
    for (key, value) in stored.as_object().into_iter().flatten() {
        let path = format!("{path}.{key}");
        assert_keeps_keys(value, written.get(key).unwrap_or_else(|| panic!("{path} is lost")), &path);
    }
    for (index, value) in stored.as_array().into_iter().flatten().enumerate() {
        assert_keeps_keys(value, &written[index], path);
    }
}

#[test]
fn a_recording_of_format_6_opens_whole() {
    let place = Workplace::with_runs(FORMAT_6, &["balanced"]);
    let mut query = place.analyze("query --format csv");
    let members = run(query.arg("select member, count(*) as rows from operations group by member order by member"));
    assert_eq!(members.expect_code(0).stdout, "member,rows\n1,22\n2,18\n3,20\n");
    assert_eq!(place.table("verdict")[0]["leader_changes"], 0);
    let checks = run(&mut place.analyze("check --format csv")).expect_code(5).stdout;
    assert!(checks.lines().any(|line| line.contains(",row_fields,") && line.contains(",held,")), "{checks}");
}

#[test]
fn a_recording_of_format_7_opens_whole() {
    let place = Workplace::with_runs(FORMAT_7, &["stacked"]);
    let mut query = place.analyze("query --format csv");
    let kinds = run(query.arg("select kind, count(*) as rows from app group by kind order by kind"));
    assert_eq!(kinds.expect_code(0).stdout, "kind,rows\nactive,2\nexit,1\ninactive,1\nprobe,208\nrestart,1\n");
    let verdict = &place.table("verdict")[0];
    assert!(
        verdict["sentence"].as_str().is_some_and(|text| text.contains("kube-controller-manager exited")),
        "{verdict}"
    );
    run(&mut place.analyze("check")).expect_code(0);
}

#[test]
fn a_recording_of_format_9_opens_whole() {
    let place = Workplace::with_runs(FORMAT_9, &["sites"]);
    let mut query = place.analyze("query --format csv");
    let factors = run(query.arg("select target_asked, rtt, disk_latency, leader_asked from factors"));
    assert_eq!(factors.expect_code(0).stdout.lines().last(), Some("west,east-west=60ms,west=5ms,etcd2"));
    run(&mut place.analyze("check")).expect_code(0);
}

#[test]
fn a_recording_of_format_8_opens_whole() {
    let place = Workplace::with_runs(FORMAT_8, &["bursts"]);
    let mut query = place.analyze("query --format csv");
    let kinds = run(query.arg("select kind, confirmed from faults order by kind"));
    assert_eq!(kinds.expect_code(0).stdout, "kind,confirmed\nread-burst,true\nwrite-burst,true\n");
    run(&mut place.analyze("check")).expect_code(0);
}

/// Checks that `masked.tar.zst` has no secret, has this error text in its rows, and gives the same table as the folder.
#[track_caller]
fn assert_masked(place: &Workplace, error: &str) {
    let archive = zstd::decode_all(std::fs::File::open(place.path().join("masked.tar.zst")).unwrap()).unwrap();
    assert!(!String::from_utf8_lossy(&archive).contains("MadeUp"));
    tar::Archive::new(&archive[..]).unpack(place.path()).unwrap();
    // Its manifest no longer has secrets, so these are the rows as they are stored.
    let copy = Recorded::only_one_in(&place.path().join("laggard-bundle/etcd_bench_results")).folder;
    let mut rows = String::new();
    run_folder::reader::each_app_row(&copy, |row| rows += &format!("{row:?}")).unwrap();
    assert!(rows.contains(error) && !rows.contains("MadeUp"), "{rows}");
    assert_eq!(place.table("app masked.tar.zst"), place.table("app"));
}
