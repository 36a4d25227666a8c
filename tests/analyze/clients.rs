//! Who was hurt, and sweeps without a fault, on the runs of `tests/fixtures/record-clients`.

use end_to_end::recorded::{Recorded, SWEEPS};
use end_to_end::{Workplace, run, workspace};
use findings::recording::{Recording, Sweep, judge_run};
use run_folder::RunFolder;
use run_folder::operation::{Kind, Operation};
use serde_json::Value;

const CLIENTS: &str = "tests/fixtures/clients.tar.zst";

fn finding(place: &Workplace, quantity: &str) -> Value {
    place.table("verdict --findings").into_iter().find(|row| row["quantity"] == quantity).expect(quantity)
}

fn number(row: &Value, column: &str) -> f64 {
    row[column].as_f64().unwrap_or_else(|| panic!("no {column} in {row}"))
}

#[track_caller]
fn assert_close(found: f64, expected: f64) {
    assert!((found / expected - 1.0).abs() < 0.05, "{found} instead of {expected}");
}

/// Returns the median of the selected requests that were due during the fault, from 3 s to 8 s.
fn median_ms(place: &Workplace, is_selected: fn(&Operation) -> bool) -> f64 {
    let rows = Recorded::only_one_in(&place.results()).rows();
    let during = rows.iter().filter(|row| (3_000_000_000..8_000_000_000).contains(&row.intended_ns));
    let mut latencies = Vec::from_iter(during.filter(|row| is_selected(row)).map(|row| row.end_ns - row.intended_ns));
    latencies.sort_unstable();
    latencies[latencies.len() / 2] as f64 / 1e6
}

/// Reads runs as the recorder does at the end of a sweep.
fn read_sweep(place: &Workplace, id: &str) -> Sweep {
    let folders = RunFolder::list(&place.results()).unwrap();
    let runs = folders.iter().filter(|folder| folder.manifest().unwrap().sweep.is_some_and(|place| place.sweep == id));
    Sweep::new(runs.map(|folder| Recording::read(folder).unwrap()).collect())
}

fn sweep_ids(place: &Workplace) -> Vec<String> {
    let runs = place.table("list");
    let mut ids: Vec<_> = runs.iter().map(|run| run["sweep"].as_str().unwrap().to_owned()).collect();
    ids.dedup();
    ids
}

#[test]
fn wording() {
    let printed = run(Workplace::new().analyze("verdict --dir").arg(workspace().join(CLIENTS)));
    insta::assert_snapshot!(printed.expect_code(0).stdout);
}

#[test]
fn worst_group_has_the_median_of_its_rows() {
    let members = Workplace::with_runs(CLIENTS, &["members"]);
    assert_close(
        number(&finding(&members, "group_response_p50"), "value"),
        median_ms(&members, |row| row.endpoint == 1),
    );
    let kinds = Workplace::with_runs(CLIENTS, &["kinds"]);
    assert_close(
        number(&finding(&kinds, "group_response_p50"), "value"),
        median_ms(&kinds, |row| row.kind == Kind::Get),
    );
}

#[test]
fn default_plot_shows_the_split() {
    let place = Workplace::with_runs(CLIENTS, &["members"]);
    let path = run(&mut place.analyze("plot")).expect_code(0).stdout;
    let svg = std::fs::read_to_string(place.path().join(path.trim())).unwrap();
    assert!(svg.contains("median of puts through the follower with the fault"), "{svg}");
}

#[test]
fn watch_delay_includes_what_the_writer_waited_too() {
    assert!(number(&finding(&Workplace::with_runs(CLIENTS, &["far"]), "watch_delay"), "value") >= 1000.0);
}

#[test]
fn stale_reads_are_counted_but_are_no_violation() {
    let place = Workplace::with_runs(CLIENTS, &["stale"]);
    let rows = Recorded::only_one_in(&place.results()).rows();
    let answered = Vec::from_iter(rows.iter().filter(|row| row.kind.is_of_mix() && row.revision.is_some()));
    let stale =
        answered.iter().filter(|read| read.kind == Kind::GetSerializable && read.start_ns >= Some(0)).filter(|read| {
            answered.iter().any(|other| Some(other.end_ns) < read.start_ns && other.revision > read.revision)
        });
    let expected = format!("{} of ", stale.count());
    let text = finding(&place, "stale_read_age")["text"].to_string();
    assert!(text.starts_with(&format!("\"{expected}")) && text.contains("etcd1"), "{expected}: {text}");
    run(&mut place.analyze("check")).expect_code(0);
}

#[test]
fn recovery_waits_for_watchers_and_leases() {
    let place = Workplace::with_runs(CLIENTS, &["stale"]);
    let row = place.table("recovery --by run").remove(0);
    let slowest_s = number(&row, "watch_recovery_s").max(number(&row, "lease_recovery_s"));
    assert!(slowest_s > 2.0 && number(&finding(&place, "recovery"), "value") >= slowest_s * 1e3 - 1.0, "{row}");
}

#[test]
fn member_is_away_until_it_serves_again() {
    let place = Workplace::with_runs(CLIENTS, &["thin"]);
    let recorded = Recorded::only_one_in(&place.results());
    let kill = recorded.faults.iter().find(|fault| fault.kind == "kill").unwrap();
    // The fault's own probes saw the member respond; the verdict uses the samples.
    let away_ms = (kill.clear_confirmed_ns.unwrap() - kill.applied_ns.unwrap()) as f64 / 1e6;
    assert_close(number(&finding(&place, "member_away"), "value"), away_ms);
    let by_recorder = judge_run(&recorded.folder, u64::MAX).unwrap().unwrap().findings;
    assert!(by_recorder.iter().any(|finding| finding.quantity == findings::Quantity::MEMBER_AWAY && finding.is_harm()));
}

#[test]
fn gate_warns_about_a_fault_with_nothing_to_act_on() {
    let gate = run(Workplace::with_runs(CLIENTS, &["idle_disk"])
        .analyze("gate --pattern idle_disk --rule")
        .arg("during.p99 <= 1s"));
    assert!(gate.expect_code(0).stderr.contains("had no confirmed effect"));
}

#[test]
fn experiments_without_a_fault_are_compared_with_each_other() {
    let place = Workplace::with_runs(CLIENTS, &["at_leader", "at_follower"]);
    let sweep = read_sweep(&place, &sweep_ids(&place)[0]);
    let section = sweep.summary(&[]).sections.remove(0);
    assert_eq!(section.variants, ["at_follower", "at_leader"]);
    let row = section.rows.iter().find(|row| row.quantity == findings::Quantity::THROUGHPUT).unwrap();
    let rates: Vec<_> = row.cells.iter().flatten().map(|cell| cell.level.value).collect();
    assert!(rates[0] < rates[1] && row.difference.as_str() == "established");

    run(&mut place.analyze("report --output report.html")).expect_code(0);
    let report = std::fs::read_to_string(place.path().join("report.html")).unwrap();
    let opening = report.split("<figure").next().unwrap();
    assert!(opening.contains("*: the variants differ"), "{opening}");
    assert!(!report.contains("No harm was found in") && !report.contains("4 with a fault"));
    let compared = run(&mut place.analyze("compare at_leader at_follower")).expect_code(0).stdout;
    assert!(!compared.contains("during/before"), "{compared}");
}

#[test]
fn settings_plot_has_the_varied_setting_on_its_axis() {
    let place = Workplace::with_runs(CLIENTS, &["nodes1", "nodes3"]);
    let csv = run(&mut place.analyze("plot --kind settings --format csv")).expect_code(0).stdout;
    insta::assert_snapshot!(csv);
}

#[test]
fn recorder_agrees_with_the_verdict_and_the_report() {
    let all = Workplace::new();
    let listed = all.table(&format!("list --dir {}", workspace().join(SWEEPS).display()));
    let mut labels = Vec::from_iter(listed.iter().map(|row| row["label"].as_str().unwrap()));
    labels.sort_unstable();
    labels.dedup();
    let place = Workplace::with_runs(SWEEPS, &labels);
    let mut compared = 0;
    for id in sweep_ids(&place) {
        let verdict = run(&mut place.analyze(&format!("verdict --by sweep --sweep {id}"))).expect_code(0).stdout;
        run(&mut place.analyze(&format!("report --sweep {id} --output report.html"))).expect_code(0);
        let report = std::fs::read_to_string(place.path().join("report.html")).unwrap();
        let mut cells = report.split(['<', '>']).map(|text| text.replace("&gt;", ">"));
        for section in read_sweep(&place, &id).summary(&[]).sections {
            let numbers = section.table.columns.iter().position(|column| column.heading == "ops/s");
            for block in section.table.to_blocks(80, numbers.map_or(usize::MAX, |last| last + 1)) {
                assert!(verdict.contains(&block.to_string()), "{block}\n{verdict}");
            }
            for cell in section.table.rows.iter().flat_map(|row| &row.cells).filter(|cell| !cell.is_empty()) {
                assert!(
                    cells.any(|text| text.trim() == cell.trim()),
                    "{cell} is missing from the report, or out of order"
                );
            }
            compared += section.table.rows.len();
        }
    }
    assert!(compared >= 10, "{compared}");
}

#[test]
fn notes_of_a_plot_accompany_its_table() {
    let place = Workplace::with_runs("tests/fixtures/neighbours.tar.zst", &["all-cpus-during"]);
    let drawn = run(&mut place.analyze("plot --kind latency")).expect_code(0);
    assert!(drawn.stderr.contains("other programs"), "{}", drawn.stderr);
    assert_eq!(run(&mut place.analyze("plot --kind latency --format csv")).expect_code(0).stderr, drawn.stderr);
}
