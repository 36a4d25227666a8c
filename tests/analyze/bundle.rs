//! Bundles of recorded sweeps: every number is the same as in the folder.

use end_to_end::recorded::{FORMAT_1, FORMAT_3, FORMAT_4, FORMAT_6, NOTEBOOKS};
use end_to_end::{Workplace, run};

#[test]
fn recorded_sweeps_give_the_same_tables_from_a_bundle() {
    let place = Workplace::with_runs(NOTEBOOKS, &["baseline", "delay20_full", "delay20_mid"]);
    let bundled = run(&mut place.analyze("bundle --no-report -o paper.tar.zst")).expect_code(0);
    assert_eq!(bundled.stdout, "paper.tar.zst\n");
    // Two sweeps with two baselines for each of three repeats, and three runs of two labels.
    assert!(bundled.stderr.contains("note: 18 runs (0 of them to compare with), "), "{}", bundled.stderr);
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
fn a_recording_of_format_1_opens_whole() {
    let place = Workplace::new();
    let bundle = end_to_end::workspace().join(FORMAT_1);
    let of = |command: &str| run(&mut place.analyze(&format!("{command} --dir {}", bundle.display())));
    let verdict = of("verdict --pattern slowleader_mid20ms").expect_code(0);
    assert!(
        verdict.stdout.contains("When etcd0's network was slow") && verdict.stdout.contains("42 ms against 1.5 ms"),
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
fn a_recording_of_format_6_opens_whole() {
    let place = Workplace::with_runs(FORMAT_6, &["balanced"]);
    let mut query = place.analyze("query --format csv");
    let members = run(query.arg("select member, count(*) as rows from operations group by member order by member"));
    assert_eq!(members.expect_code(0).stdout, "member,rows\n1,22\n2,18\n3,20\n");
    assert_eq!(place.table("verdict")[0]["leader_changes"], 0);
    let checks = run(&mut place.analyze("check --format csv")).expect_code(5).stdout;
    assert!(checks.lines().any(|line| line.contains(",row_fields,") && line.contains(",held,")), "{checks}");
}
