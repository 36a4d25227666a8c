//! What is said about members that fell behind. The fixture has part of a default sweep with faults of 5 s and at most 512
//! requests in flight, and the run `switch`: `--fault partition --target all --rate 50 --at 3 --for 12`.

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use findings::Quantity;
use findings::recording::judge_run;

const OVERLOAD: &str = "tests/fixtures/overload.tar.zst";

fn verdict(label: &str) -> serde_json::Value {
    Workplace::with_runs(OVERLOAD, &["baseline", label]).table(&format!("verdict --pattern {label}")).remove(0)
}

fn headline(label: &str) -> String {
    verdict(label)["headline"].to_string()
}

#[test]
fn a_backlog_is_named_but_a_constant_delay_is_none() {
    let loss = headline("loss30_mid");
    assert!(loss.contains("answered only 27 of 200 puts a second, and fell behind;"), "{loss}");
    // 865 of the 1,001 requests of that phase.
    assert!(loss.contains("86 % of the puts were answered only after the fault ended"), "{loss}");
    assert!(verdict("loss30_mid")["sentence"].to_string().contains("limit of 512 requests in flight"));
    let delay = headline("delay100_mid");
    assert!(!delay.contains("answered") && !delay.contains("in flight"), "{delay}");
}

#[test]
fn gate_fails_on_a_backlog_and_names_the_limit_in_every_format() {
    let place = Workplace::with_runs(OVERLOAD, &["loss30_mid"]);
    for format in ["table", "markdown", "junit", "csv"] {
        let mut gate = place.analyze("gate --pattern loss30_mid --rule during.throughput>=190 --format");
        let printed = run(gate.arg(format)).expect_code(4).stdout;
        assert!(printed.contains("--concurrency"), "{printed}");
    }
}

#[test]
fn gate_judges_the_recovery_of_the_verdict() {
    let place = Workplace::with_runs("tests/fixtures/recorded.tar.zst", &["killed"]);
    run(&mut place.analyze("gate --rule recovery<=1s")).expect_code(4);
    run(&mut place.analyze("gate --rule throughput_recovery<=1s")).expect_code(0);
}

#[test]
fn a_neighbour_that_cannot_change_the_conclusion_is_not_in_the_headline() {
    for label in ["switch", "loss30_full", "loss50_full"] {
        let headline = headline(label);
        assert!(!headline.contains("CPUs"), "{headline}");
    }
    assert_eq!(Workplace::with_runs(OVERLOAD, &["switch"]).table("verdict")[0]["disturbed"], true);
}

/// By its log, etcd2 leads again from 17.40 s on. The others followed it a second earlier, because of old heartbeats.
#[test]
fn a_leader_does_not_lead_before_its_election() {
    let place = Workplace::with_runs(OVERLOAD, &["switch"]);
    let mut diagram = place.analyze("diagram --type timeline --format ascii --run 20261230_001709_switch");
    let timeline = run(&mut diagram).expect_code(0).stdout;
    assert!(timeline.contains("etcd2 in term 3 led from 17.41 s"), "{timeline}");
    assert_eq!(place.table("detection")[0]["election_winner"], "etcd2");
    run(&mut place.analyze("plot --output plot.svg")).expect_code(0);
    assert!(std::fs::read_to_string(place.path().join("plot.svg")).unwrap().contains("leader re-elected"));
}

#[test]
fn the_end_of_a_run_has_the_outage_of_the_verdict() {
    let place = Workplace::with_runs(OVERLOAD, &["switch"]);
    let findings = judge_run(&Recorded::only_one_in(&place.results()).folder, u64::MAX).unwrap().unwrap().findings;
    let outage = findings.iter().find(|finding| finding.quantity == Quantity::LONGEST_GAP && finding.is_harm());
    let outage_s = outage.unwrap().level.as_ref().unwrap().value / 1e3;
    assert!((outage_s - place.table("recovery")[0]["longest_gap_s"].as_f64().unwrap()).abs() < 1e-6);
}

/// The fixture has two runs of the preset `quick`, next to programs that used 1.7 of 2 CPUs.
#[test]
fn reference_that_missed_its_rate_comes_before_the_fault() {
    let place = Workplace::with_runs("tests/fixtures/busy-machine.tar.zst", &["loss5_mid"]);
    let headline = place.table("verdict")[0]["headline"].as_str().unwrap().to_owned();
    let opening = "Even without the fault, the cluster answered only 151 of 200 puts a second, so the fault's own effect is \
                   unknown. With 5 % packet loss";
    assert!(headline.starts_with(opening), "{headline}");
}

#[test]
fn stalls_that_fill_a_fault_are_no_steady_delay() {
    // With waits of up to 2.7 s, this run answered 161 of 200 puts a second.
    let run_name = "20261231_225153_loss20_mid";
    let place = Workplace::with_runs("tests/fixtures/quick.tar.zst", &["loss20_mid"]);
    let rows = place.table("delta --by run");
    let row = rows.iter().find(|row| row["run"] == run_name && row["compared"] == "during/before").unwrap();
    assert_eq!(row["ops_per_s_answer"], "worse", "{row}");
}
