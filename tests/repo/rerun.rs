//! `.ci/rerun` on a real test program whose tests fail as often as their names say.

use std::fs;
use std::process::Command;

use end_to_end::requirements::has_python;
use end_to_end::{Finished, Workplace, run, workspace};

const TESTS: &str = r#"
/// Counts an attempt in a file, and returns its number.
fn attempt(name: &str) -> usize {
    let attempts = std::fs::read_to_string(name).unwrap_or_default() + ".";
    std::fs::write(name, &attempts).unwrap();
    attempts.len()
}
#[test] fn passes() { attempt("passes"); }
#[test] fn fails_once() { assert!(attempt("once") > 1, "the first message"); }
#[test] fn fails_always() { panic!("attempt {}", attempt("always")); }
#[test] fn aborts() { std::process::abort(); }
#[test] fn loses_rows() { panic!("3 rows of the recording were lost"); }
mod crashes { #[test] fn race() { assert!(super::attempt("race") > 1); } }
"#;

fn compile_tests() -> Option<Workplace> {
    if !has_python() {
        return None;
    }
    let place = Workplace::new();
    fs::write(place.path().join("tests.rs"), TESTS).unwrap();
    run(Command::new("rustc").args(["--test", "tests.rs"]).current_dir(place.path())).expect_code(0);
    Some(place)
}

fn rerun(place: &Workplace, args: &[&str]) -> Finished {
    let mut script = Command::new(workspace().join(".ci/rerun"));
    run(script.args(args).env("REPORT_DIR", place.path()).current_dir(place.path()))
}

fn defer(place: &Workplace, tests: &[&str]) -> Finished {
    // Like cargo, the shell passes on what follows `--`.
    let command = ["defer", "libtest", "sh", "-c", r#"./tests "$@""#, "--"];
    rerun(place, &[&command, tests].concat())
}

fn attempts(place: &Workplace, name: &str) -> usize {
    fs::read(place.path().join(name)).unwrap().len()
}

#[test]
fn failed_tests_run_once_more_and_a_second_failure_counts() {
    let Some(place) = compile_tests() else { return };
    defer(&place, &["passes", "fails_once"]).expect_code(0);
    let listed = rerun(&place, &["finish"]).expect_code(0).stdout;
    assert!(listed.contains("FLAKY fails_once") && listed.contains("the first message"), "{listed}");
    assert_eq!([attempts(&place, "passes"), attempts(&place, "once")], [1, 2]);

    fs::remove_file(place.path().join("once")).unwrap();
    defer(&place, &["fails_"]).expect_code(0);
    let listed = rerun(&place, &["finish"]).expect_code(1).stdout;
    let (_, summary) = listed.split_once("FAILED TWICE fails_always").expect(&listed);
    assert!(summary.contains("attempt 1") && summary.contains("FLAKY fails_once"), "{listed}");
    assert_eq!(attempts(&place, "always"), 2);
}

#[test]
fn crashes_and_lost_rows_fail_immediately() {
    let Some(place) = compile_tests() else { return };
    for test in ["crashes::race", "loses_rows", "aborts"] {
        assert_ne!(defer(&place, &[test]).code, Some(0), "{test}");
    }
    assert_eq!(rerun(&place, &["finish"]).expect_code(0).stdout, "No test had to run again.\n");
    assert_eq!(attempts(&place, "race"), 1);
}
