//! Exempts members from the user's HTTP proxy, which cannot reach a sandbox, and would take the traffic past a fault.

/// Programs differ in which of the two they prefer, so both get the same list.
const VARIABLES: [&str; 2] = ["NO_PROXY", "no_proxy"];

/// Returns the environment variables that exempt the members and loopback, in addition to the user's own exemptions.
pub fn exemptions(member_urls: &[String]) -> [(&'static str, String); 2] {
    let mut entries: Vec<String> = VARIABLES.iter().flat_map(std::env::var).filter(|list| !list.is_empty()).collect();
    entries.dedup();
    // For curl and Python, the asterisk means all hosts only if it stands alone.
    if entries != ["*"] {
        entries.extend(member_urls.iter().filter_map(|url| run_folder::address::host(url)));
        entries.extend(["localhost", "127.0.0.1"].map(str::to_owned));
    }
    VARIABLES.map(|name| (name, entries.join(",")))
}
