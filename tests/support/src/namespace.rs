//! Runs a test in a network namespace of its own, where its packet filter rules and locks disturb no other test.

use std::process::Command;

use nix::sched::{CloneFlags, unshare};

use crate::{binaries, run, skip};

/// Runs `test`, and all processes that it starts, in a new namespace that has only a loopback. Skips it without root.
///
/// # Panics
/// When the test does.
pub fn in_own_network(test: impl FnOnce() + Send) {
    if !nix::unistd::geteuid().is_root() {
        return skip("only root can hold the packets of processes on this machine");
    }
    // Cargo may need the network.
    binaries();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            unshare(CloneFlags::CLONE_NEWNET).expect("root can create a network namespace");
            shell("ip link set lo up");
            test();
        });
    });
}

/// Runs a shell command that must succeed, and returns its output.
///
/// # Panics
/// When it fails.
pub fn shell(command: &str) -> String {
    run(Command::new("sh").args(["-ec", command])).expect_code(0).stdout
}
