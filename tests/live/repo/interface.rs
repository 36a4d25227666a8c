//! The released JSON keys of commands that need a cluster.

use end_to_end::interface::check;

#[test]
fn json_keys_are_still_there() {
    check(&["json"]);
}

// On busy CPUs, a member takes too long to stop for a pause of 100 ms to be confirmed.
mod alone {
    #[test]
    #[ignore = "make test-all"]
    fn json_keys_of_tune_are_still_there() {
        super::check(&["tune"]);
    }
}
