//! Parses what etcd reports about itself: lines of its [`log`], and its [`metrics`].

pub mod log;
pub mod metrics;
pub mod time;

/// Parses the id of a member or a cluster, which etcd writes in hexadecimal. 0 means none.
pub fn parse_id(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok().filter(|id| *id != 0)
}

/// Returns the configuration of property tests: quick, and the same cases in every run.
#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    use proptest::test_runner::{Config, RngSeed};
    Config { rng_seed: RngSeed::Fixed(43), failure_persistence: None, ..Config::default() }
}
