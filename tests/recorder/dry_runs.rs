//! What `recorder sweep --dry-run` would record.

use end_to_end::namespace::without_namespaces;
use end_to_end::recorded::{FORMAT_12, FORMAT_14};
use end_to_end::resumable::{RESUME, make_resumable, pending, study};
use end_to_end::{Finished, Workplace, run, skip, unwrapped};

fn dry_run(place: &Workplace, plan: &str, options: &str) -> Finished {
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    run(&mut place.recorder(&format!("sweep plan.toml --cluster sandbox --dry-run {options}")))
}

#[test]
fn a_preset_can_be_printed_changed_and_run_as_a_plan() {
    let place = Workplace::new();
    for preset in ["quick", "slow-follower", "slow-leader", "placement"] {
        let printed = run(&mut place.recorder(&format!("sweep --preset {preset} --print-plan"))).expect_code(0).stdout;
        let of_preset = run(&mut place.recorder(&format!("sweep --preset {preset} --dry-run --seed 3"))).expect_code(0);
        let of_plan = dry_run(&place, &printed, "--seed 3").expect_code(0);
        if of_preset.stderr.contains("this sweep leaves out") {
            skip("presets with packet loss need the full sandbox (docs/install.md#the-full-sandbox)");
        } else {
            assert_eq!(of_preset.stdout, of_plan.stdout);
        }
        assert!(of_plan.stdout.contains("null_mid") && of_plan.stdout.contains("unusedlink_mid"), "{}", of_plan.stdout);
    }
}

#[test]
fn preset_omits_its_round_trip_outside_a_sandbox_and_says_so() {
    let place = Workplace::new();
    for (cluster, has_round_trip) in
        [("--cluster sandbox", true), ("--cluster docker", false), ("--endpoints 127.0.0.1:1", false)]
    {
        let plan = run(&mut place.recorder(&format!("sweep leader-or-follower --print-plan {cluster}"))).expect_code(0);
        assert_eq!(plan.stdout.contains("rtt = "), has_round_trip, "{}", plan.stdout);
        assert_eq!(plan.stderr.contains("use --cluster sandbox instead"), !has_round_trip);
        assert!(dry_run(&place, &plan.stdout, "").expect_code(0).stdout.contains("pinned-follower_100ms"));
    }
}

#[test]
fn repeats_and_levels_are_added_without_force() {
    let place = study(str::to_owned);
    assert_eq!(pending(&place, ""), "");
    assert_eq!(pending(&place, "--repeat 2"), "baseline delay10ms baseline delay20ms baseline");
    let place = study(|plan| plan.replace(r#"["10ms""#, r#"["2ms", "10ms""#));
    assert_eq!(pending(&place, ""), "baseline delay2ms baseline");
    // The default number of baselines would be higher than the sweep's.
    let mid = "[[experiment]]\nlabel = 'mid'\nfault = 'pause'\nwindow = 'mid'\n";
    assert_eq!(pending(&study(|plan| plan.replace("baselines = 1", "") + mid), ""), "mid");
    assert_eq!(pending(&study(|plan| format!("{plan}{mid}keys = 5")), ""), "baseline_keys5 mid");
}

#[test]
fn keys_that_do_not_fit_are_reduced_or_left_empty() {
    for (settings, code, message) in [
        ("value-size = '1MB'", 0, "note: using --keys 90, because filling 10000 keys would write 10"),
        ("etcd-flag = 'quota-backend-bytes=4000000'", 0, "note: using --keys 2000"),
        ("value-size = '1MB'\nkeys = 1000", 0, "warning: the keys start empty"),
        ("value-size = '1MB'\nkeys = 10000\nfill-keys = true", 2, "etcd's quota leaves"),
    ] {
        let plan = format!("[[experiment]]\nlabel = 'reads'\nmix = 'get'\n{settings}");
        let finished = dry_run(&Workplace::new(), &plan, "--repeat 2").expect_code(code);
        assert_eq!(finished.stderr.matches(message).count(), 1, "{finished:?}");
    }
}

#[test]
fn resumed_sweep_keeps_its_kind_of_sandbox() {
    let relayed = Workplace::with_runs(FORMAT_14, &["baseline", "delay50_mid", "null_mid", "unusedlink_mid"]);
    let mut sweep = make_resumable(&relayed);
    let definition = sweep.definition.as_mut().unwrap();
    let printing = format!("sweep quick --print-plan {}", definition.changes.arguments().join(" "));
    definition.resolved_plan = Some(run(&mut relayed.recorder(&printing)).expect_code(0).stdout);
    sweep.write(&relayed.results()).unwrap();
    let resumed = run(&mut relayed.recorder("sweep quick --resume --repeat 2 --dry-run")).expect_code(0);
    assert!(resumed.stderr.contains("leaves out 2 experiments"), "{resumed:?}");

    let in_namespaces = study(str::to_owned);
    let refused = run(&mut without_namespaces(in_namespaces.recorder(&format!("{RESUME} --repeat 2")))).expect_code(3);
    assert!(refused.error().contains("began in the full sandbox"), "{refused:?}");
}

#[test]
fn every_fault_and_task_is_shown_with_its_member() {
    let plan = "[[experiment]]\nlabel = 'x'\ntarget = 'leader'\ndo = 'defrag at=1s; compact target=etcd2 at=2s'";
    let table = dry_run(&Workplace::new(), plan, "").expect_code(0).stdout;
    let words = unwrapped(&table);
    assert!(words.contains("defrag leader 1..") && words.contains("and compact etcd2 2.."), "{table}");
}

#[test]
fn unclear_changes_are_refused_with_a_command_that_works() {
    let place = Workplace::new();
    for options in
        ["--value 5ms,10ms", "quick --fault fsync", "quick --fault pause --value 3", "--fault delay --value 5%"]
    {
        let refused = run(&mut place.recorder(&format!("sweep {options} --cluster sandbox"))).expect_code(2).stderr;
        let command =
            refused.split_once("try `recorder ").and_then(|(_, rest)| rest.split_once('`')).expect(&refused).0;
        run(place.recorder(command).arg("--dry-run")).expect_code(0);
    }
}

#[test]
fn sweep_of_an_earlier_version_resumes_without_its_plan_file_unless_it_is_too_old() {
    let command = "sweep --resume --repeat 2 --dry-run --cluster sandbox";
    let place = study(str::to_owned);
    std::fs::remove_file(place.path().join("plan.toml")).unwrap();
    let planned = run(&mut place.recorder(command)).expect_code(0);
    assert!(planned.stdout.contains("\n5 runs to record"), "{planned:?}");

    for fixture in [FORMAT_12, FORMAT_14] {
        let too_old = Workplace::with_runs(fixture, &["baseline"]);
        let refused = run(&mut too_old.recorder(command)).expect_code(2);
        assert!(refused.error().contains("had other defaults"), "{refused:?}");
    }
}
