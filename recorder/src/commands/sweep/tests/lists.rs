//! Tests of what options and their lists do to a plan.

use clap::ValueEnum;
use run_folder::spec::{FaultKind, Pacing, Target};
use run_folder::{Label, RunSpec};

use super::*;
use crate::cli::{Preset, RunOptions, name_of};

fn plan_words(words: &[String]) -> Result<SweepPlan> {
    let (source, _) = source::read(&parse(&[&split("sweep --seed 1"), words].concat())?)?;
    SweepPlan::new(&source.file)
}

fn plan(options: &str) -> Result<SweepPlan> {
    plan_words(&split(options))
}

fn labels(options: &str) -> String {
    let runs = plan(options).unwrap_or_else(|error| panic!("{options}: {error}")).runs;
    runs.iter().map(|run| run.spec.label.as_str()).sorted().dedup().join(" ")
}

/// Returns the experiments without their labels and seeds.
fn experiments(plan: SweepPlan) -> BTreeSet<String> {
    let runs = plan.runs.into_iter().filter(|run| run.role == Role::Experiment);
    runs.map(|run| format!("{:?}", RunSpec { label: Label::new("x").unwrap(), seed: 0, ..run.spec })).collect()
}

/// Options that only select runs of the default plan.
const SELECTION: &str = "--fault delay --value 20ms";

/// Values that options are tried with, besides the choices in their help.
const SAMPLES: [&str; 24] = [
    "on",
    "off",
    "2",
    "3",
    "20",
    "30",
    "1ms",
    "2ms",
    "4s",
    "5s",
    "10%",
    "20%",
    "5MB",
    "6MB",
    "etcd0",
    "etcd2",
    "step",
    "ramp:1s",
    "put",
    "get",
    "kubernetes",
    "patroni",
    "3.6",
    "3.7",
];

/// Returns what an option needs next to it, and its values if the samples do not suit it.
fn prerequisites(key: &str) -> (&'static str, &'static [&'static str]) {
    match key {
        "also" => ("", &["pause target=other-follower", "kill target=other-follower at=2"]),
        "do" => ("", &["defrag at=1", "compact at=2"]),
        "zone" => ("", &["a=etcd0", "b=etcd1"]),
        "etcd-flag" => ("", &["election-timeout=2s", "election-timeout=3s"]),
        "fault" => ("", &["pause", "kill"]),
        "pacing" => ("", &["closed", "poisson"]),
        "follow-leader" => ("--target leader", &[]),
        "distribution" => ("--jitter 1ms", &[]),
        "rtt-jitter" => ("--rtt 5ms", &[]),
        "ttl" | "renew" | "lease-kind" => ("--leases 2", &[]),
        "lock" => ("--candidates 2", &[]),
        "watch-kind" => ("--watchers 2", &[]),
        "attempt-timeout" => ("--on-timeout retry", &[]),
        "db-history" => ("--db-size 50MB", &[]),
        "db-value-size" => ("--db-size 50MB", &["1kB", "2kB"]),
        "ready-timeout" => ("--app kubernetes", &[]),
        _ => ("", &[]),
    }
}

/// Law 18 of the definitions.
#[test]
fn experiments_of_a_list_are_those_of_its_values() {
    // These take any text, and so no list.
    let keys = RunOptions::keys().iter().filter(|key| !["event", "probe", "ready"].contains(key));
    for &key in keys {
        let declared = RunOptions::declaration(key).unwrap();
        let choices = declared.get_possible_values();
        let (needed, own_values) = prerequisites(key);
        let mut tested = 0;
        for base in [SELECTION, "--fault delay --for 2s", "--fault none", "quick", "versions"] {
            let plan_with = |texts: &[&str]| -> Result<_> {
                let mut words = split(&format!("{base} {needed}"));
                if let Some(position) = words.iter().position(|word| *word == format!("--{key}")) {
                    words.drain(position..position + 2);
                }
                words.extend(texts.iter().map(|text| format!("--{key}={text}")));
                let mut plan = plan_words(&words)?;
                // A list asks a question, which has no whole-run faults. Its default value alone keeps the controls.
                let has_controls = plan.runs.iter().any(|run| run.role == Role::Control);
                let is_setting = !["fault", "value", "duration"].contains(&key);
                if base == SELECTION && is_setting && has_controls && matches!(texts, [one] if !one.contains(',')) {
                    plan.runs.retain(|run| !run.spec.label.as_str().ends_with("_full"));
                }
                Ok(experiments(plan))
            };
            // A single etcd is the machine's, unless the plan has versions.
            if key == "etcd" && base != "versions" {
                continue;
            }
            let mut values: Vec<_> = choices.iter().map(|choice| choice.get_name()).chain(SAMPLES).collect();
            if key == "etcd" {
                values.retain(|value| value.contains('.'));
            } else if !own_values.is_empty() {
                values = own_values.to_vec();
            }
            let valid = values.into_iter().filter_map(|value| Some((value, plan_with(&[value]).ok()?)));
            let Some(((a, of_a), (b, of_b))) = valid.unique_by(|(_, specs)| specs.clone()).next_tuple() else {
                continue;
            };
            let list = match key {
                // Their values have commas, so a list repeats the option.
                "mix" => plan_with(&[a, b]),
                // Its values add up.
                "zone" => Ok(&of_a | &of_b),
                "etcd-flag" => plan_with(&["election-timeout=2s,3s"]),
                _ => plan_with(&[&format!("{a},{b}")]),
            };
            assert_eq!(
                list.unwrap_or_else(|error| panic!("{base} --{key} {a},{b}: {error}")),
                &of_a | &of_b,
                "{base} --{key}"
            );
            tested += 1;
            if std::env::var_os("LAGGARD_LONG_SERIES").is_none() {
                break;
            }
        }
        assert!(tested > 0, "add two valid values of --{key} to the samples");
    }
}

/// The second half of law 18.
#[test]
fn option_at_its_default_value_changes_nothing() {
    let plain = labels(SELECTION);
    let from_plan =
        [("rate", "200"), ("duration", "25s"), ("warm-up", "1s"), ("attach", "target"), ("pacing", "constant")];
    let from_help = [
        ("nodes", "3"),
        ("keys", "10000"),
        ("mix", "put=1"),
        ("direction", "egress"),
        ("shape", "step"),
        ("keepalive", "10s"),
        ("keepalive-timeout", "6s"),
        ("sample-interval", "1s"),
        ("client-at", "own"),
        ("congestion-control", "cubic"),
        ("tls", "off"),
        ("users", "off"),
    ];
    let from_clap = RunOptions::keys()
        .iter()
        .filter(|key| **key != "fault" && **key != "warm-up")
        .filter_map(|key| Some((*key, RunOptions::declaration(key)?.get_default_values().first()?.to_str()?)));
    let options =
        from_plan.into_iter().chain(from_help).chain(from_clap).map(|(key, value)| format!("--{key}={value}"));
    let changing: Vec<_> = options.filter(|option| labels(&format!("{SELECTION} {option}")) != plain).collect();
    assert_eq!(changing, [""; 0]);
    assert_eq!(plain, "baseline delay20_full delay20_mid null_mid unusedlink_mid");
    assert_eq!(plan(&format!("{SELECTION} --rate 200")).unwrap().runs.len(), 8);
    assert_eq!(labels(&format!("{SELECTION} --rate 201")), "delay20_mid");
}

#[test]
fn faults_and_values_get_the_usual_labels() {
    for (options, expected) in [
        ("--fault loss", "loss20_mid loss5_mid"),
        ("--fault loss --value 1,10%", "loss10_mid loss1_mid"),
        ("--fault fsync --value 1ms,1s", "fsync1000_mid fsync1_mid"),
        ("--fault gemodel --value 1%,10%;2%,10%", "gemodel110_mid gemodel210_mid"),
        ("--fault kill,delay --value 5ms", "delay5_mid kill_mid"),
    ] {
        assert_eq!(labels(&format!("quick {options}")), format!("baseline {expected} null_mid unusedlink_mid"));
    }
    assert!(labels("quick --fault rate --value 1mbit,1gbit").contains("rate1gbit_mid rate1mbit_mid"));
}

#[test]
fn bare_number_borrows_a_unit_only_if_it_has_no_other() {
    for (list, expected) in [
        ("--rtt 2,20ms", "healthy_rtt20ms healthy_rtt2ms"),
        ("--deadline 2,3s", "healthy_deadline2s healthy_deadline3s"),
        ("--deadline 90,1m,2m", "healthy_deadline1m healthy_deadline2m healthy_deadline90s"),
        ("--value-size 0,4KiB", "healthy_value-size0 healthy_value-size4KiB"),
        ("--value-size 512,1KiB,4KiB", "healthy_value-size1KiB healthy_value-size4KiB healthy_value-size512"),
        (
            "--etcd-flag backend-batch-interval=1,5ms",
            "healthy_backend-batch-interval1ms healthy_backend-batch-interval5ms",
        ),
    ] {
        assert_eq!(labels(&format!("--fault none {list}")), expected);
    }
    for (list, spellings) in [
        ("--value-size 512,4KiB", "512B,4KiB, or 512KiB,4KiB"),
        ("--leases 1 --ttl 15,1m", "15s,1m, or 15m,1m"),
        ("--etcd-flag election-timeout=1,2s", "1ms,2s, or 1s,2s"),
        ("--etcd-flag auto-compaction-retention=1,30m", "1h,30m, or 1m,30m"),
    ] {
        let error = plan(&format!("--fault none {list}")).unwrap_err().to_string();
        assert!(error.ends_with(&format!("hint: write {spellings}")), "{error}");
    }
}

#[test]
fn two_spellings_are_one_value() {
    for list in
        ["--rtt 0.5ms,500us", "--value-size 4096B,4KiB", "--tls on,true", "--etcd-flag election-timeout=2s,2000"]
    {
        assert_eq!(plan(&format!("--fault none {list}")).unwrap().runs.len(), 1, "{list}");
    }
}

#[test]
fn commas_separate_the_values_of_a_flag_unless_it_takes_a_list() {
    for (flag, runs) in [
        ("ETCD_BACKEND_BBOLT_FREELIST_TYPE=array,map", 2),
        ("--pre-vote=true,false", 2),
        ("feature-gates=A=true,B=false", 1),
        ("cipher-suites=A,B", 1),
    ] {
        assert_eq!(plan(&format!("--fault none --etcd-flag {flag}")).unwrap().runs.len(), runs, "{flag}");
    }
}

#[test]
fn errors_and_suggestions_keep_the_typed_numbers() {
    assert!(plan("--rate 100,1k").unwrap_err().message().contains("\"1k\""));
    assert!(plan("--fault loss --value 5,10").unwrap_err().to_string().contains("--value 5,10%"));
}

#[test]
fn target_reaches_a_task_without_a_fault() {
    let runs = plan("--fault none --do defrag --target leader").unwrap().runs;
    assert_eq!(runs[0].spec.fault.as_ref().unwrap().target, Target::Leader);
}

#[test]
fn word_after_a_switch_may_be_the_plan() {
    let runs = plan("--tls quick").unwrap().runs;
    assert!(runs.len() == 6 && runs.iter().all(|run| run.spec.cluster.etcd.settings().contains("auto-tls=true")));
}

#[test]
fn lists_are_counted_before_they_are_multiplied() {
    let links = (0..5).array_combinations().map(|[a, b]| format!("--rtt etcd{a}-etcd{b}=1,2,3,4,5,6ms")).join(" ");
    let error = plan(&format!("--fault none --nodes 5 {links}")).unwrap_err();
    assert!(error.message().contains("more than 100000 runs"), "{error}");
}

#[test]
fn error_blames_no_preset_that_was_not_named() {
    for options in
        ["--duration 0", "--fault fsync", "--value 5ms", "--fault none --target leader", "--fault loss --at 24"]
    {
        let error = plan(options).unwrap_err().to_string();
        assert!(!error.contains("preset") && !error.contains("slow-follower") && error.contains("hint"), "{error}");
    }
}

#[test]
fn target_moves_the_experiments_and_their_baseline_but_not_the_unused_link() {
    assert_eq!(labels("quick --target leader"), labels("quick"));
    let runs = plan("quick --target leader").unwrap().runs;
    assert!(runs.iter().map(|run| run.spec.workload_without_fault()).all_equal());
    for fault in runs.iter().flat_map(|run| run.spec.faults()) {
        assert_eq!(fault.target, if fault.peer.is_some() { Target::Follower } else { Target::Leader });
    }
    assert!(!labels("leader-or-follower --target leader").contains("follower"));
}

#[test]
fn load_replaces_the_plans_load() {
    for run in plan("leader-or-follower --rate 50").unwrap().runs {
        assert!(run.spec.workload.rate_per_s == Some(50.0) && run.spec.workload.defaults.concurrency);
    }
    let clients = "quick --fault delay --concurrency 2,8";
    assert!(plan(clients).unwrap().runs.iter().all(|run| run.spec.workload.pacing == Pacing::Closed));
    assert!(labels(clients).starts_with(
        "baseline_concurrency2 baseline_concurrency8 delay50_mid_concurrency2 delay50_mid_concurrency8 null_mid_"
    ));
}

#[test]
fn every_suggested_change_to_a_preset_is_planned() {
    let mut all: Vec<_> = FaultKind::value_variants().iter().map(|kind| format!("--fault {kind}")).collect();
    all.extend(["--value 5%", "--value 5ms,7ms", "--value soon", "--fault delay,loss --value 5%"].map(str::to_owned));
    let mut suggestions = 0;
    for (preset, change) in Preset::value_variants().iter().cartesian_product(&all) {
        let Err(error) = plan(&format!("{} {change}", name_of(preset))) else { continue };
        if let Some((_, command)) = error.to_string().split_once("try `recorder sweep ") {
            plan(&command.trim_end_matches('`').replace(" --seed 1", "")).unwrap();
            suggestions += 1;
        }
    }
    assert!(suggestions > 50);
}
