//! Finds the setting that forbids user namespaces.

use std::io::ErrorKind;
use std::path::Path;

use recorder_system::error::Error;
use run_folder::shell::quoted;

/// A sysctl, with a value that forbids user namespaces and one that allows them.
struct Restriction {
    name: &'static str,
    forbidding: &'static str,
    allowing: &'static str,
}

const APPARMOR: &str = "kernel.apparmor_restrict_unprivileged_userns";
/// Docker and Podman create one of these files in each container.
const CONTAINER_MARKERS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];
const CONTAINER_OPTIONS: &str =
    "`--security-opt seccomp=unconfined --security-opt apparmor=unconfined --security-opt systempaths=unconfined`";

const RESTRICTIONS: [Restriction; 3] = [
    Restriction { name: "user.max_user_namespaces", forbidding: "0", allowing: "10000" },
    Restriction { name: "kernel.unprivileged_userns_clone", forbidding: "0", allowing: "1" },
    Restriction { name: APPARMOR, forbidding: "1", allowing: "0" },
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

/// Returns the error for a refused user namespace, with the remedies that apply to this machine, the narrowest first.
pub(super) fn namespaces_refused(problem: &str) -> Error {
    let mut error = Error::environment(format!("this machine does not allow user namespaces ({problem})"));
    let restriction = RESTRICTIONS.into_iter().find(Restriction::applies);
    let is_container = CONTAINER_MARKERS.iter().any(|marker| Path::new(marker).exists());
    if is_container {
        error = error.hint(format!("to get them, start the container with {CONTAINER_OPTIONS}"));
    }
    match restriction {
        Some(Restriction { name, forbidding, allowing }) => {
            if name == APPARMOR {
                error = error.hints(apparmor_hint());
            }
            error.hint(format!(
                "`sudo sysctl -w {name}={allowing}` allows them for all programs until the next boot, which exposes more \
                 of the kernel ({forbidding} undoes it)"
            ))
        }
        None if is_container => error,
        None => error.hint(format!("ask an administrator to allow them; a container needs {CONTAINER_OPTIONS}")),
    }
}

/// Returns the command that installs a profile for this executable, unless AppArmor would read its path as a pattern.
fn apparmor_hint() -> Option<String> {
    let path = std::env::current_exe().ok()?.into_os_string().into_string().ok()?;
    if path.contains(|letter: char| letter.is_control() || r#""\*?[]{}^"#.contains(letter)) {
        return None;
    }
    let profile = format!(r#"abi <abi/4.0>, profile laggard "{path}" flags=(unconfined) {{ userns, }}"#);
    Some(format!(
        "to allow them for the recorder alone, run `echo {} | sudo tee /etc/apparmor.d/laggard && sudo apparmor_parser \
         -r /etc/apparmor.d/laggard`",
        quoted(&profile)
    ))
}
