//! Sets TCP's congestion control in a network namespace that Laggard created.
//!
//! It is set on the routes. The sysctl would accept only what the host's `tcp_allowed_congestion_control` lists.

use recorder_system::error::{Error, Result};

use super::connections;
use super::tools::Tool;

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
