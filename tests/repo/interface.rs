//! What users have written into scripts keeps working: commands, options, values, columns, JSON keys and Python names.
//!
//! `tests/fixtures/interface` lists what the releases up to 6cce98a0 offered. Only a release adds lines to it, with
//! `interface.py freeze`; a change never removes any.

use std::process::Command;

use end_to_end::{binaries, run, skip, workspace};

fn check(lists: &[&str]) {
    let programs = binaries().recorder.parent().expect("a program is in a folder");
    let mut script = Command::new("python3");
    script.arg(workspace().join("tests/repo/interface.py")).arg("check").args(lists);
    run(script.arg("--programs").arg(programs)).expect_code(0);
}

#[test]
fn commands_options_and_values_are_still_there() {
    check(&["recorder", "analyze"]);
}

#[test]
fn columns_are_still_there() {
    check(&["columns"]);
}

#[test]
fn python_names_are_still_there() {
    check(&["python"]);
}

#[test]
fn json_keys_of_bundles_are_still_there() {
    if Command::new("zstd").arg("--version").output().is_err() {
        return skip("zstd is not installed; install the package zstd");
    }
    check(&["bundle"]);
}

#[test]
fn json_keys_are_still_there() {
    check(&["json"]);
}

#[test]
#[ignore = "make test-all"]
fn json_keys_of_tune_are_still_there() {
    check(&["tune"]);
}
