//! Lists the interface of the programs.

use std::process::Command;

use crate::requirements::has_python;
use crate::{binaries, run, workspace};

/// Returns a list of `tests/repo/interface.py`, or `None` if the test must be skipped.
///
/// # Panics
/// When the script fails.
pub fn list(name: &str) -> Option<String> {
    if !has_python() {
        return None;
    }
    let programs = binaries().recorder.parent().expect("a program is in a folder");
    let mut script = Command::new("python3");
    script.arg(workspace().join("tests/repo/interface.py")).arg(name);
    Some(run(script.arg("--programs").arg(programs)).expect_code(0).stdout)
}
