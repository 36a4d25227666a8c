//! Checks that `.config/nextest.toml` names tests that exist, and that few tests take the whole machine.

use std::process::Command;

use end_to_end::{run, workspace};

/// Each of them leaves the other slots idle, which is what makes CI long.
const ALONE_MAX: usize = 15;

fn list_tests(args: &[&str]) -> String {
    let this_program = std::env::current_exe().expect("the test has a path");
    run(Command::new(this_program).arg("--list").args(args)).expect_code(0).stdout
}

/// A renamed test would silently change its class.
#[test]
fn every_name_in_the_schedule_matches_a_test() {
    let tests = list_tests(&[]);
    let schedule = std::fs::read_to_string(workspace().join(".config/nextest.toml")).expect("the schedule is there");

    let names: Vec<_> = schedule.split("test(").skip(1).filter_map(|rest| rest.split(')').next()).collect();
    assert!(names.len() > 20, "too few names were found: {names:?}");
    let unknown: Vec<_> = names.iter().filter(|name| !tests.contains(*name)).collect();
    assert!(unknown.is_empty(), ".config/nextest.toml names no test by {unknown:?}");
}

#[test]
fn few_tests_of_ci_run_alone() {
    let tests = list_tests(&[]);
    let ignored = list_tests(&["--ignored"]);
    let in_ci = tests.lines().filter(|test| !ignored.contains(test));
    let alone: Vec<_> = in_ci.filter(|test| test.contains("::alone::") || test.contains("::last::")).collect();
    assert!((1..=ALONE_MAX).contains(&alone.len()), "{alone:#?}");
}
