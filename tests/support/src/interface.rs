//! Compares the programs with the lists of the released interface.

use std::process::Command;

use crate::requirements::has_python;
use crate::{binaries, run, workspace};

/// Checks that every line of these lists in `tests/fixtures/interface` is still offered.
///
/// # Panics
/// When one is not.
pub fn check(lists: &[&str]) {
    if !has_python() {
        return;
    }
    let programs = binaries().recorder.parent().expect("a program is in a folder");
    let mut script = Command::new("python3");
    script.arg(workspace().join("tests/repo/interface.py")).arg("check").args(lists);
    run(script.arg("--programs").arg(programs)).expect_code(0);
}
