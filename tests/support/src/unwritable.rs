//! Standard output that cannot be written: a full disk is an error, and a closed pipe is not.

use std::fs::File;
use std::process::{Command, Stdio};

use crate::{Finished, run};

/// Returns a file on a full disk.
pub fn full_disk() -> Stdio {
    File::options().write(true).open("/dev/full").unwrap().into()
}

/// Returns a pipe without a reader.
pub fn closed_pipe() -> Stdio {
    let (_, writer) = std::io::pipe().unwrap();
    writer.into()
}

/// Runs a command with standard output on a full disk, and checks that it fails with one message.
pub fn expect_write_error(mut command: Command) -> Finished {
    let finished = run(command.stdout(full_disk()));
    assert_eq!(finished.code, Some(1), "{command:?}: {}", finished.stderr);
    for part in ["standard output", "No space left on device", "\nhint: free up disk space"] {
        assert!(finished.error().contains(part), "{command:?}: {}", finished.stderr);
    }
    finished
}

/// Runs a command whose output nobody reads, and checks that it succeeds without a complaint.
pub fn expect_quiet_at_closed_pipe(mut command: Command) {
    let finished = run(command.stdout(closed_pipe()));
    assert_eq!(finished.code, Some(0), "{command:?}: {}", finished.stderr);
    assert!(!finished.stderr.contains("Broken pipe"), "{command:?}: {}", finished.stderr);
}
