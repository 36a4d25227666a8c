//! Flags of etcd: those that the recorder sets, and those that the user may add.

mod parse;
mod refusal;

pub use parse::{bare_unit, parse, split};
pub use refusal::{UNKNOWN_FLAG, refusal};

/// Beginnings of flags that the recorder sets, or whose effect would keep it from starting and watching the members.
const OWN: [&str; 16] = [
    "name",
    "data-dir",
    "wal-dir",
    "config-file",
    "listen-",
    "advertise-",
    "initial-advertise-",
    "initial-cluster",
    "discovery",
    "proxy",
    "force-new-cluster",
    "logger",
    "log-",
    "enable-log-rotation",
    "version",
    "help",
];
/// Flags that all members get, whatever they run in, unless the user gives them another value.
const COMMON: [&str; 4] = [
    "--initial-cluster-state=new",
    // An hour at full speed writes more than the default quota of 2 GB.
    "--quota-backend-bytes=8589934592",
    "--logger=zap",
    // Elections are logged at this level.
    "--log-level=info",
];

/// Prefix that flags lose when they become stable.
pub const EXPERIMENTAL: &str = "experimental-";
/// Makes clients speak TLS, with certificates that etcd makes.
pub const TLS: &str = "auto-tls";
/// The same for other members.
pub const PEER_TLS: &str = "peer-auto-tls";
/// Makes etcd skip its fsync calls.
pub const NO_FSYNC: &str = "unsafe-no-fsync";
/// How etcd recognises users. The recorder switches users on where this flag is given.
pub const USERS: &str = "auth-token";

/// Whether a member has one of these flags, with any value but `false`.
pub fn is_set(flags: &[String], name: &str) -> bool {
    let value = flags.iter().find_map(|flag| flag.strip_prefix("--")?.strip_prefix(name)?.strip_prefix('='));
    value.is_some_and(|value| value != "false")
}

/// Returns the scheme of the URLs of members with these flags: `name` says whether they speak TLS there.
pub fn scheme(flags: &[String], name: &str) -> &'static str {
    if is_set(flags, name) { "https" } else { "http" }
}

/// Whether the recorder sets this flag itself, under this name or the one that it would be translated to.
fn is_reserved(name: &str) -> bool {
    let name = name.strip_prefix(EXPERIMENTAL).unwrap_or(name);
    OWN.iter().any(|own| name.starts_with(own))
}

/// Joins the flags that the recorder sets, for one member and for all, with those of the user, which replace them.
pub fn joined(own: Vec<String>, asked: &[String]) -> Vec<String> {
    let name = |flag: &str| flag.split('=').next().unwrap_or_default().to_owned();
    let replaced: Vec<_> = asked.iter().map(|flag| name(flag)).collect();
    let common = COMMON.map(str::to_owned).into_iter().filter(|flag| !replaced.contains(&name(flag)));
    own.into_iter().chain(common).chain(asked.iter().cloned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_of_the_user_replace_those_of_the_recorder() {
        let flags = joined(vec!["--name=etcd0".into()], &["--quota-backend-bytes=1".into(), "--max-wals=2".into()]);
        assert_eq!(flags.iter().filter(|flag| flag.starts_with("--quota")).count(), 1);
        assert!(flags.contains(&"--max-wals=2".into()) && flags.contains(&"--log-level=info".into()));
        let refused =
            ["name", "listen-peer-urls", "initial-cluster-state", "log-format", "data-dir", "proxy-read-timeout"];
        assert!(refused.into_iter().all(is_reserved));
        let free = ["heartbeat-interval", "initial-election-tick-advance", "snapshot-count", "max-wals", "pre-vote"];
        assert!(!free.into_iter().any(is_reserved));
    }
}
