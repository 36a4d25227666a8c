//! Tests of the repository's scripts.

use std::process::Command;

use end_to_end::{Workplace, run, workspace};

#[test]
fn notebook_recordings_are_kept_if_bundling_fails() {
    let place = Workplace::new();
    let mut record = Command::new(workspace().join("notebooks/data/record"));
    // Stand-ins for the recorder and the analyzer.
    record.args(["/bin/true", "/bin/false"]).env("TMPDIR", place.path());
    let stderr = run(&mut record).expect_code(1).stderr;
    let kept = place.path().read_dir().expect("a folder").next().expect("the recordings are kept").expect("an entry");
    assert!(stderr.contains(&*kept.path().to_string_lossy()), "{stderr}");
}
