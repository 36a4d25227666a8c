//! Tests of `--app`.

mod bad_programs;
mod clusters;
mod examples;
mod ordinary_programs;
mod recording;
mod secrets;
mod shipped;

use end_to_end::recorded::Recorded;
use run_folder::AppRow;
use run_folder::app::AppKind;

fn rows(recorded: &Recorded, kind: AppKind) -> Vec<AppRow> {
    let mut rows = Vec::new();
    run_folder::reader::each_app_row(&recorded.folder, |row| rows.extend((row.kind == kind).then_some(row))).unwrap();
    rows
}

fn log(recorded: &Recorded, name: &str) -> String {
    std::fs::read_to_string(recorded.folder.app_logs().join(name)).unwrap()
}

fn seconds(time_ns: i64) -> f64 {
    time_ns as f64 / 1e9
}
