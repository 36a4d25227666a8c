//! Exempts members from the user's HTTP proxy, which cannot reach a sandbox, and would take the traffic past a fault.

/// Programs differ in which of the two they prefer, so both get the same list.
const VARIABLES: [&str; 2] = ["NO_PROXY", "no_proxy"];

/// Returns the environment variables that exempt `hosts` and loopback, in addition to the user's own exemptions.
pub fn exemptions<'a>(hosts: impl Iterator<Item = &'a str>) -> [(&'static str, String); 2] {
    let mut entries: Vec<String> = VARIABLES.iter().flat_map(std::env::var).filter(|list| !list.is_empty()).collect();
    entries.dedup();
    // For curl and Python, the asterisk means all hosts only if it stands alone.
    if entries != ["*"] {
        entries.extend(hosts.chain(["localhost", "127.0.0.1"]).map(str::to_owned));
    }
    VARIABLES.map(|name| (name, entries.join(",")))
}

/// Returns the host of `host:port`, or of a URL with a port.
pub fn host(address: &str) -> Option<&str> {
    let (host, _port) = address.rsplit("://").next()?.rsplit_once(':')?;
    Some(host.trim_matches(['[', ']']))
}
