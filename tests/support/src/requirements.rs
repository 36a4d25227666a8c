//! Skips tests whose programs or privileges this machine lacks.

use std::io::Write;
use std::process::Command;

const CAP_SETUID: u32 = 7;
const CAP_NET_ADMIN: u32 = 12;
const CAP_SYS_ADMIN: u32 = 21;

/// Prints why a test does not run on this machine, and what to install. `.ci/skipped` lists these lines.
///
/// # Panics
/// When `LAGGARD_REQUIRE_ALL` is set, as in CI.
pub fn skip(why: &str) {
    assert!(std::env::var_os("LAGGARD_REQUIRE_ALL").is_none(), "this machine must run every test, but {why}");
    let line = format!("skipped: {}: {why}\n", std::thread::current().name().unwrap_or("unnamed"));
    // `cargo test` would hide the output of `eprintln!`.
    std::io::stderr().write_all(line.as_bytes()).expect("standard error is open");
}

fn succeeds(program: &str, args: &[&str]) -> bool {
    Command::new(program).args(args).output().is_ok_and(|output| output.status.success())
}

/// Returns `is_met`, and calls [`skip`] unless it holds.
fn require(is_met: bool, why: &str) -> bool {
    if !is_met {
        skip(why);
    }
    is_met
}

/// Whether these programs, separated by spaces, are installed. Otherwise it calls [`skip`].
pub fn has_programs(programs: &str, packages: &str) -> bool {
    let script = format!("PATH=$PATH:/usr/sbin; for program in {programs}; do command -v $program || exit 1; done");
    require(succeeds("sh", &["-c", &script]), &format!("it needs {programs} (apt install {packages})"))
}

/// Whether PATH has a Python that can run this repository's scripts. Otherwise it calls [`skip`].
pub fn has_python() -> bool {
    let is_recent = succeeds("python3", &["-c", "import sys; sys.exit(sys.version_info < (3, 15))"]);
    require(is_recent, "it needs Python 3.15 or later")
}

/// Whether this user may create user namespaces, and mount in them. Otherwise it calls [`skip`].
pub fn has_user_namespaces() -> bool {
    require(can_create_namespaces(), "it needs user namespaces (docs/install.md#the-full-sandbox)")
}

/// Whether this user may create the namespaces of the full sandbox.
pub fn can_create_namespaces() -> bool {
    succeeds("unshare", &["--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "true"])
}

/// Whether this process may become another user. Root may not if it has no capabilities.
pub fn can_switch_user() -> bool {
    has_capability(CAP_SETUID)
}

/// Whether this process may change the machine's network, which root in a container may not. Otherwise it calls [`skip`].
pub fn has_network_privileges() -> bool {
    let is_privileged = has_capability(CAP_NET_ADMIN) && has_capability(CAP_SYS_ADMIN);
    require(is_privileged, "only root with all capabilities can hold the packets of processes on this machine")
}

fn has_capability(bit: u32) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").expect("/proc is mounted");
    let mask = status.lines().find_map(|line| line.strip_prefix("CapEff:")).expect("it lists the capabilities");
    u64::from_str_radix(mask.trim(), 16).expect("a hexadecimal number") & (1 << bit) != 0
}

/// Returns a Python that has pandas: the one on PATH, or the system's. Without one, it calls [`skip`].
pub fn python_with_pandas() -> Option<&'static str> {
    let found = ["python3", "/usr/bin/python3"].into_iter().find(|python| succeeds(python, &["-c", "import pandas"]));
    require(found.is_some(), "python3 has no pandas (apt install python3-pandas)");
    found
}
