//! Checks that `.config/nextest.toml` names tests that exist: a renamed test would silently change its class.

use std::process::Command;

use end_to_end::{run, workspace};

#[test]
fn every_name_in_the_schedule_matches_a_test() {
    let this_program = std::env::current_exe().expect("the test has a path");
    let tests = run(Command::new(this_program).arg("--list")).expect_code(0).stdout;
    let schedule = std::fs::read_to_string(workspace().join(".config/nextest.toml")).expect("the schedule is there");

    let names: Vec<_> = schedule.split("test(").skip(1).filter_map(|rest| rest.split(')').next()).collect();
    assert!(names.len() > 20, "too few names were found: {names:?}");
    let unknown: Vec<_> = names.iter().filter(|name| !tests.contains(*name)).collect();
    assert!(unknown.is_empty(), ".config/nextest.toml names no test by {unknown:?}");
}
