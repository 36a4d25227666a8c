//! Finds the setting that forbids user namespaces.

use std::io::ErrorKind;

use recorder_system::container;
use recorder_system::error::Error;
use run_folder::shell::quoted;

/// A sysctl, with a value that forbids user namespaces and one that allows them.
struct Restriction {
    name: &'static str,
    forbidding: &'static str,
    allowing: &'static str,
}

const APPARMOR: &str = "kernel.apparmor_restrict_unprivileged_userns";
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

    fn remedy(&self) -> String {
        let Self { name, forbidding, allowing } = self;
        format!(
            "`sudo sysctl -w {name}={allowing}` allows them for all programs until the next boot, which exposes more of \
             the kernel ({forbidding} undoes it)"
        )
    }
}

/// Returns the error for a refused user namespace, with the remedies that apply to this machine, the narrowest first.
pub(super) fn namespaces_refused(problem: &str) -> Error {
    let restriction = RESTRICTIONS.iter().find(|restriction| restriction.applies());
    Error::environment(format!("this machine does not allow user namespaces ({problem})"))
        .hints(remedies(restriction, container::is_inside()))
}

fn remedies(restriction: Option<&Restriction>, is_container: bool) -> Vec<String> {
    match restriction {
        // A profile for the recorder would not help, since the host does not know its path.
        Some(restriction) if is_container => vec![
            format!("on the host of this container, {}", restriction.remedy()),
            format!("the container also needs {CONTAINER_OPTIONS}, which the development container has"),
        ],
        Some(restriction) if restriction.name == APPARMOR => {
            apparmor_hint().into_iter().chain([restriction.remedy()]).collect()
        }
        Some(restriction) => vec![restriction.remedy()],
        None if is_container => vec![format!("to get them, start the container with {CONTAINER_OPTIONS}")],
        None => vec![format!("ask an administrator to allow them; a container needs {CONTAINER_OPTIONS}")],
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remedies_in_a_container_name_the_host() {
        for restriction in &RESTRICTIONS {
            let inside = remedies(Some(restriction), true);
            assert!(inside[0].starts_with("on the host") && inside[0].contains(restriction.name), "{inside:?}");
            assert!(!inside.concat().contains("apparmor_parser"), "{inside:?}");

            let outside = remedies(Some(restriction), false).concat();
            assert!(!outside.contains("container"), "{outside}");
            assert_eq!(outside.contains("/etc/apparmor.d/laggard"), restriction.name == APPARMOR, "{outside}");
        }
    }
}
