//! Parses what etcd reports about itself: lines of its [`log`], and its [`metrics`].

pub mod failure;
pub mod log;
pub mod metrics;
pub mod time;

/// Parses the id of a member or a cluster, which etcd writes in hexadecimal. 0 means none.
pub fn parse_id(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok().filter(|id| *id != 0)
}

/// The major, minor and patch number of a version of etcd.
pub type Version = [u32; 3];

/// Parses a version such as `3.5.9` or `3.5.13-k3s1`.
pub fn parse_version(text: &str) -> Option<Version> {
    let mut numbers = text.trim_start_matches('v').split(['.', '-', '+']).map(|number| number.parse().ok());
    Some([numbers.next()??, numbers.next()??, numbers.next()??])
}

/// Returns the configuration of property tests: quick, and the same cases in every run.
#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    use proptest::test_runner::{Config, RngSeed};
    Config { rng_seed: RngSeed::Fixed(43), failure_persistence: None, ..Config::default() }
}
