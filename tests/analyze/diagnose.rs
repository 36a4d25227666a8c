//! `analyze diagnose` on sample incidents, on recorded ones with a known cause, and on damaged input.

mod archives;
mod bad_input;
mod failures;
mod recorded;
mod samples;
mod slowness;
mod weighing;

use std::path::{Path, PathBuf};

use end_to_end::{Finished, Workplace, run, unwrapped, workspace};
use serde_json::Value;

/// Returns a file or folder of tests/fixtures/incidents.
fn sample(path: &str) -> PathBuf {
    workspace().join("tests/fixtures/incidents").join(path)
}

/// Unpacks an archive of tests/fixtures/incidents.
fn unpack(name: &str) -> Workplace {
    let place = Workplace::new();
    let file = std::fs::File::open(sample(&format!("{name}.tar.zst"))).unwrap();
    tar::Archive::new(zstd::Decoder::new(file).unwrap()).unpack(place.path()).unwrap();
    place
}

/// Runs the command in a folder.
fn diagnose(folder: &Path, arguments: &str) -> Finished {
    run(Workplace::new().analyze(&format!("diagnose {arguments}")).current_dir(folder))
}

fn findings(folder: &Path, paths: &str) -> Vec<Value> {
    serde_json::from_str(&diagnose(folder, &format!("{paths} --format json")).expect_code(0).stdout).unwrap()
}

/// Returns the text of a diagnosis without its line breaks.
fn flowing_text(folder: &Path, paths: &str) -> String {
    unwrapped(&diagnose(folder, paths).expect_code(0).stdout)
}

/// Returns the member, the cause and the confidence of each finding.
fn answers(folder: &Path, paths: &str) -> Vec<String> {
    let words =
        |finding: &Value| ["member", "cause", "confidence"].map(|key| finding[key].as_str().unwrap_or("-")).join(" ");
    findings(folder, paths).iter().map(words).collect()
}
