//! What users have written into scripts keeps working: commands, options, values, columns, JSON keys and Python names.
//!
//! `tests/fixtures/interface` lists what the releases up to 499e4d99 offered. Only a release adds lines to it, with
//! `interface.py freeze`; a change never removes any.

use end_to_end::interface::check;
use end_to_end::requirements::has_programs;

#[test]
fn commands_options_and_values_are_still_there() {
    check(&["recorder", "analyze"]);
}

#[test]
fn columns_are_still_there() {
    check(&["columns"]);
}

#[test]
fn python_names_are_still_there() {
    check(&["python"]);
}

#[test]
fn json_keys_of_bundles_are_still_there() {
    if has_programs("zstd", "zstd") {
        check(&["bundle"]);
    }
}
