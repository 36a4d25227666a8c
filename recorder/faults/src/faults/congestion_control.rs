//! Sets TCP's congestion control in a network namespace that Laggard created.
//!
//! It is set on the routes. The sysctl would accept only what the host's `tcp_allowed_congestion_control` lists.

use nix::errno::Errno;
use nix::sys::socket::{AddressFamily, SockFlag, SockType, setsockopt, socket, sockopt};
use recorder_system::container::kernel_command;
use recorder_system::error::{Error, Result};

use super::connections;
use super::tools::Tool;

/// Fails if the kernel lacks `algorithm`. It loads a missing module only for the host's root.
pub fn check_available(algorithm: &str) -> Result<()> {
    let socket = socket(AddressFamily::Inet, SockType::Stream, SockFlag::SOCK_CLOEXEC, None);
    // EPERM only means that a socket may not choose it; a route still can.
    if socket.and_then(|socket| setsockopt(&socket, sockopt::TcpCongestion, &algorithm.into())) == Err(Errno::ENOENT) {
        return Err(refusal(algorithm, "the kernel has not loaded it"));
    }
    Ok(())
}

/// Returns the error for an algorithm that the user chose, and that cannot be set.
pub fn refusal(algorithm: &str, cause: &str) -> Error {
    let command = kernel_command(&format!("sudo modprobe tcp_{algorithm}"));
    Error::environment(format!("cannot set --congestion-control {algorithm}: {cause}"))
        .hint(format!("load it with {command}, or use --congestion-control host"))
}

/// Makes the TCP connections of the calling thread's namespace use `algorithm`. An existing connection with another one
/// is closed, so that its owner connects again.
pub fn set(algorithm: &str) -> Result<()> {
    let ip = Tool::find("ip", &["-batch", "-"]).ok_or_else(|| Error::environment("`ip` is not on PATH"))?;
    let routes = ip.output(&["-4", "route", "show", "table", "all"])?;
    let routes = routes.lines().filter(|route| !route.starts_with("broadcast"));
    // `linkdown` is a state that lasts for a moment after a link is set up, and cannot be given back.
    let changes = routes.map(|route| format!("route change {} congctl {algorithm}\n", route.replace("linkdown", "")));
    ip.run(&changes.collect::<String>())?;
    close_others(algorithm).map_err(|error| Error::run(format!("cannot close existing connections: {error}")))
}

fn close_others(algorithm: &str) -> std::io::Result<()> {
    let lister = connections::lister()?;
    // A kernel that cannot list connections leaves the result unknown, which the manifest then says.
    let Ok(mut others) = connections::list(&lister) else { return Ok(()) };
    others.retain(|connection| connection.congestion_control.as_deref() != Some(algorithm));
    others.iter().try_for_each(|connection| connections::close(&lister, connection))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refuses_only_an_algorithm_that_the_kernel_lacks() {
        let available = std::fs::read_to_string("/proc/sys/net/ipv4/tcp_available_congestion_control").unwrap();
        available.split_whitespace().try_for_each(check_available).unwrap();
        assert!(check_available("absent").unwrap_err().one_line().contains("sudo modprobe tcp_absent"));
    }
}
