//! The released JSON keys of commands that need a cluster.

use end_to_end::interface::check;

#[test]
fn json_keys_are_still_there() {
    check(&["json"]);
}

#[test]
#[ignore = "make test-all"]
fn json_keys_of_tune_are_still_there() {
    check(&["tune"]);
}
