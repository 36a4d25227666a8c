//! Snapshots of what users write into scripts: commands, options, values, JSON keys and Python names. Columns have theirs
//! in docs/columns.md. A line that goes needs an upgrade step in the changelog.

use end_to_end::interface::list;
use end_to_end::requirements::has_programs;

fn check(name: &str) {
    let Some(lines) = list(name) else { return };
    let mut settings = insta::Settings::clone_current();
    settings.set_snapshot_path("../fixtures/interface");
    settings.set_prepend_module_to_snapshot(false);
    settings.bind(|| insta::assert_snapshot!(name, lines));
}

#[test]
fn commands_options_and_values() {
    check("recorder");
    check("analyze");
}

#[test]
fn python_names() {
    check("python");
}

#[test]
fn json_keys_of_bundles() {
    if has_programs("zstd", "zstd") {
        check("bundle");
    }
}
