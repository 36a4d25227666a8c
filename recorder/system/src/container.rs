//! Tells whether the recorder runs in a container, where a remedy that changes the kernel must be applied on the host.

use std::path::Path;

/// Docker and Podman create one of these files in each container.
const MARKERS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];

/// Whether this process is in a container.
pub fn is_inside() -> bool {
    // The sandbox hides /run, but keeps the variable that Podman sets.
    MARKERS.iter().any(|marker| Path::new(marker).exists()) || std::env::var_os("container").is_some()
}

/// Quotes a command that changes the kernel for a hint. In a container, it adds where to run the command.
pub fn kernel_command(command: &str) -> String {
    if is_inside() { format!("`{command}` on the host of this container") } else { format!("`{command}`") }
}
