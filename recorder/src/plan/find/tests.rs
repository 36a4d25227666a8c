//! Searches as typed against the runs that they make.

use clap::Parser;
use run_folder::spec::Effect;

use super::*;
use crate::cli::{Cli, Command, RunCommand};

fn parse_args(options: &str) -> Result<RunCommand> {
    let line = format!("recorder run slow {options}");
    match Cli::try_parse_from(line.split_whitespace()).map_err(|error| Error::usage(error.to_string()))?.command {
        Command::Run(args) => Ok(*args),
        other => panic!("{other:?}"),
    }
}

fn search(options: &str) -> Result<SearchPlan> {
    let RunCommand { label, options } = parse_args(options)?;
    SearchPlan::new(&label, options.find.unwrap(), &options)
}

fn plan(options: &str) -> SearchPlan {
    search(options).unwrap_or_else(|error| panic!("{options}: {error}"))
}

#[test]
fn the_bound_that_hurts_less_is_known_of_each_kind() {
    let bounds = |options: &str| {
        let plan = plan(&format!("{options} --find 50%"));
        [plan.mild.to_string(), plan.severe.to_string()]
    };
    assert_eq!(bounds("--fault delay --value 1ms..0.1s"), ["1ms", "100ms"]);
    assert_eq!(bounds("--fault delay --value 100ms..1ms"), ["1ms", "100ms"]);
    assert_eq!(bounds("--fault loss --value 0..20%"), ["0%", "20%"]);
    assert_eq!(bounds("--fault cpu --value 5%..100%"), ["100%", "5%"]);
    assert_eq!(bounds("--fault fsync --value 1ms..50ms"), ["1ms", "50ms"]);
    assert_eq!(bounds("--fault rate --value 1mbit..100mbit"), ["100mbit", "1mbit"]);
}

#[test]
fn a_search_has_a_third_before_its_fault_and_labels_that_make_one_curve() {
    let plan = plan("--fault delay --value 2ms..1s --find 50% --duration 12 --attach target --seed 7");
    assert_eq!((plan.repeat, plan.scale, plan.seed), (3, Scale::Log, 7));
    assert!((plan.tolerance - 0.1).abs() < 1e-12);
    let (role, run) = plan.run_at(Quantity::parse_non_negative("1.5s").unwrap(), 9).unwrap();
    let fault = run.spec.fault.as_ref().unwrap();
    assert_eq!((role, run.spec.label.as_str(), run.spec.seed), (Role::Experiment, "slow_1500ms", 9));
    assert_eq!((fault.effect, fault.at_ms, fault.for_ms), (Effect::delay(1_500_000), 4_000, None));
    assert_eq!(run.spec.workload.duration_ms, Some(12_000));
    assert!(plan.is_closed_loop());
}

#[test]
fn a_bound_of_nothing_is_a_fault_that_does_nothing() {
    let plan = plan("--fault delay --value 0..100ms --jitter 1ms --shape ramp:5s --find 50% --at 5 --for 5");
    assert_eq!(plan.scale, Scale::Linear);
    let (role, run) = plan.run_at(plan.mild, 1).unwrap();
    let fault = run.spec.fault.unwrap();
    assert_eq!((role, fault.effect, fault.at_ms, fault.for_ms), (Role::Control, Effect::Null, 5_000, Some(5_000)));
}

#[test]
fn the_capacity_is_measured_where_the_load_is_a_share_of_it() {
    let share = plan("--fault delay --value 1ms..9ms --find p99=5ms --load 50%");
    assert_eq!(share.capacity_run().unwrap().unwrap().spec.label.as_str(), "capacity");
    assert!(!share.is_closed_loop());
    assert!(plan("--fault delay --value 1ms..9ms --find 50%").capacity_run().unwrap().is_none());
}

#[test]
fn searches_that_cannot_be_are_refused() {
    let cases = [
        "--fault delay --value 5ms --find 50%",
        "--fault delay --value 5ms..5ms --find 50%",
        "--fault delay --value 5ms..fast --find 50%",
        "--fault delay --value 5ms..10% --find 50%",
        "--fault delay --value 5%..10% --find 50%",
        "--fault null --value 1ms..5ms --find 50%",
        "--value 1ms..5ms --find 50%",
        "--fault rate --value 0..5mbit --find 50%",
        "--fault fsync --value 0..5ms --find 50%",
        "--fault reorder --value 1%..5% --find 50%",
        "--fault delay --value 1ms..5ms --find 50% --at 0",
        "--fault delay --value 1ms..5ms --find 50% --also pause",
        "--fault delay --value 1ms..5ms --find 50% --target leader --follow-leader",
        "--fault delay --value 1ms..5ms --find 50% --at 40",
        "--fault delay --value 1ms..5ms --find 50% --operations 100",
        "--fault delay --value 1ms..5ms --find 50% --tolerance 0.1%",
    ];
    insta::assert_snapshot!(cases.map(|text| format!("{text}: {}", search(text).expect_err(text))).join("\n"));
    for aim in ["100%", "0%", "half", "p99", "p98=5ms", "p99=5", "p99=0ms"] {
        let error = search(&format!("--fault delay --value 1ms..5ms --find {aim}")).expect_err(aim);
        assert!(error.to_string().contains("--find"), "{error}");
    }
    let single = parse_args("--fault delay --value 1ms..5ms").unwrap();
    let problem = super::super::run(&single.label, &single.options).expect_err("a range").to_string();
    assert!(problem.contains("--find"), "{problem}");
}
