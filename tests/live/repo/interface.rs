//! The JSON keys of commands that need a cluster.

use end_to_end::interface::list;
use end_to_end::workspace;

/// Checks for the keys of a fixture. There may be more, because some appear only on a busy machine.
fn check(name: &str) {
    let Some(found) = list(name) else { return };
    let expected = std::fs::read_to_string(workspace().join(format!("tests/fixtures/interface/{name}.txt"))).unwrap();
    let missing: Vec<_> = expected.lines().filter(|key| !found.lines().any(|line| line == *key)).collect();
    assert!(missing.is_empty(), "missing: {missing:#?}");
}

#[test]
fn json_keys() {
    check("json");
}

// On busy CPUs, a member takes too long to stop for a pause of 100 ms to be confirmed.
mod alone {
    #[test]
    #[ignore = "make test-all"]
    fn json_keys_of_tune() {
        super::check("tune");
    }
}
