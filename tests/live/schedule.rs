//! Checks that the lists of tests name tests that exist, and that few tests take the whole machine.

use std::process::Command;

use end_to_end::{run, workspace};

/// Each of them leaves the other slots idle, which is what makes CI long.
const ALONE_MAX: usize = 15;

fn list_tests(args: &[&str]) -> String {
    let this_program = std::env::current_exe().expect("the test has a path");
    run(Command::new(this_program).arg("--list").args(args)).expect_code(0).stdout
}

fn read(file: &str) -> String {
    std::fs::read_to_string(workspace().join(file)).expect(file)
}

/// A renamed test would silently leave its list.
#[track_caller]
fn assert_names_match_tests<'a>(names: impl Iterator<Item = &'a str>) {
    let tests = list_tests(&[]) + &read("recorder/tests/docker_engine.rs");
    let (known, unknown): (Vec<_>, Vec<_>) = names.partition(|name| tests.contains(name));
    assert!(known.len() >= 10, "too few names were found: {known:?}");
    assert!(unknown.is_empty(), "no test is named by {unknown:?}");
}

#[test]
fn every_name_in_the_schedule_matches_a_test() {
    let schedule = read(".config/nextest.toml");
    assert_names_match_tests(schedule.split("test(").skip(1).filter_map(|rest| rest.split(')').next()));
}

#[test]
fn every_name_that_is_never_rerun_matches_a_test() {
    let list = read(".config/never-rerun.txt");
    assert_names_match_tests(list.lines().filter(|line| !line.is_empty() && !line.starts_with('#')));
}

#[test]
fn every_short_test_of_the_makefile_matches_a_test() {
    let makefile = read("tests/tests.mk").replace("\\\n", " ");
    let names = makefile.lines().find_map(|line| line.strip_prefix("SHORT_TESTS :=")).expect("the list");
    assert_names_match_tests(names.split_whitespace());
}

#[test]
fn few_tests_of_ci_run_alone() {
    let tests = list_tests(&[]);
    let ignored = list_tests(&["--ignored"]);
    let in_ci = tests.lines().filter(|test| !ignored.contains(test));
    let alone: Vec<_> = in_ci.filter(|test| test.contains("::alone::") || test.contains("::last::")).collect();
    assert!((1..=ALONE_MAX).contains(&alone.len()), "{alone:#?}");
}
