//! Finds the setting that forbids user namespaces. `.ci/need-namespaces` gives the same advice before a build.

use std::io::ErrorKind;

use recorder_system::error::Error;

/// A sysctl, with a value that forbids user namespaces and one that allows them.
struct Restriction {
    name: &'static str,
    forbidding: &'static str,
    allowing: &'static str,
}

const RESTRICTIONS: [Restriction; 3] = [
    Restriction { name: "user.max_user_namespaces", forbidding: "0", allowing: "10000" },
    Restriction { name: "kernel.unprivileged_userns_clone", forbidding: "0", allowing: "1" },
    Restriction { name: "kernel.apparmor_restrict_unprivileged_userns", forbidding: "1", allowing: "0" },
];

impl Restriction {
    fn applies(&self) -> bool {
        match std::fs::read_to_string(format!("/proc/sys/{}", self.name.replace('.', "/"))) {
            Ok(value) => value.trim() == self.forbidding,
            // On some kernels, only root may read AppArmor's setting.
            Err(error) => error.kind() == ErrorKind::PermissionDenied,
        }
    }
}

/// Returns the error for a refused user namespace, with the remedy that applies to this machine.
pub(super) fn namespaces_refused(problem: &str) -> Error {
    let error =
        Error::environment(format!("the sandbox needs user namespaces, which this machine does not allow ({problem})"));
    match RESTRICTIONS.into_iter().find(Restriction::applies) {
        Some(Restriction { name, forbidding, allowing }) => error
            .hint(format!("`sudo sysctl -w {name}={allowing}` allows them until the next boot"))
            .hint(format!(
                "that applies to all programs, and exposes more of the kernel to them; set it to {forbidding} to undo it"
            )),
        None => error
            .hint(
                "if this is a container, start it with `--security-opt seccomp=unconfined --security-opt \
                 apparmor=unconfined --security-opt systempaths=unconfined`",
            )
            .hint("otherwise, ask an administrator to allow them"),
    }
}
