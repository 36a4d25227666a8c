//! Keeps the packet filter rules and locks of a test from disturbing other tests.

use std::fs::File;
use std::process::Command;

use nix::sched::{CloneFlags, unshare};

use crate::requirements::{can_create_namespaces, has_network_privileges};
use crate::{binaries, run, wrapped};

/// Waits until no other test injects faults with `--endpoints` in the host's network namespace, which only one recorder
/// can do at a time. The turn lasts until the result is dropped.
///
/// # Panics
/// When the lock cannot be taken.
#[must_use]
pub fn wait_for_host_network() -> File {
    // The threads of `cargo test` and the processes of nextest share this file, and every user may read it.
    let program = File::open("/proc/self/exe").expect("the test program is readable");
    program.lock().expect("it can be locked");
    program
}

/// Runs `test`, and all processes that it starts, in a new namespace that has only a loopback. Skips it without root.
///
/// # Panics
/// When the test does.
pub fn in_own_network(test: impl FnOnce() + Send) {
    if !has_network_privileges() {
        return;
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

/// Makes a command run as in an ordinary container, where it cannot create namespaces. It keeps its process id.
pub fn without_namespaces(command: Command) -> Command {
    if !can_create_namespaces() {
        return command;
    }
    // The limit applies only inside the new user namespace.
    let script =
        r#"echo 0 >/proc/sys/user/max_user_namespaces && exec setpriv --bounding-set=-all --inh-caps=-all "$@""#;
    let mut unshare = Command::new("unshare");
    unshare.args(["--map-root-user", "sh", "-c", script, "sh"]);
    wrapped(unshare, &command)
}

/// Runs a shell command that must succeed, and returns its output.
///
/// # Panics
/// When it fails.
pub fn shell(command: &str) -> String {
    run(Command::new("sh").args(["-ec", command])).expect_code(0).stdout
}
