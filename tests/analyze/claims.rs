//! Claims about real recordings, whose causes are known from how they were made.

use std::fs;

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use findings::recording::judge_run;
use run_folder::RunFolder;

const CLAIMS: &str = "tests/fixtures/claims.tar.zst";

fn headline(place: &Workplace) -> String {
    place.table("verdict")[0]["headline"].as_str().unwrap().to_owned()
}

#[test]
fn second_fault_is_judged_in_its_own_stretch() {
    // One follower is 50 ms late from 2 to 10 s, and the other is down from 5 to 8 s.
    let place = Workplace::with_runs(CLAIMS, &["far"]);
    let expected = "clients fared worst during both faults: the median put took 51 ms";
    assert!(headline(&place).contains(expected), "{}", headline(&place));
    let findings = place.table("verdict --findings");
    assert!(findings.iter().any(|row| row["quantity"] == "stretch_response_p50" && row["answer"] == "worse"));
    let at_end_of_run = judge_run(&Recorded::only_one_in(&place.results()).folder, u64::MAX).unwrap().unwrap();
    assert_eq!(at_end_of_run.headline.text, headline(&place));
}

#[test]
fn waiting_clients_are_told_from_an_outage() {
    // Each of 16 clients loses a put in a handover of 0.2 s, and waits 5 s for its timeout.
    let headline = headline(&Workplace::with_runs(CLAIMS, &["moved"]));
    assert!(headline.contains("4.9 s, although the cluster had elected a leader after 114 ms"), "{headline}");
    assert!(headline.contains("all clients were waiting") && !headline.contains("Harm remained"), "{headline}");
}

#[test]
fn responses_after_the_deadline_are_no_backlog() {
    // Puts take 600 ms, the deadline is 400 ms, and the revision grows by 450 for 450 puts.
    let place = Workplace::with_runs(CLAIMS, &["timeouts"]);
    assert!(headline(&place).contains("etcd applied all of them"), "{}", headline(&place));
    run(&mut place.analyze("plot --output plot.svg")).expect_code(0);
    let svg = fs::read_to_string(place.path().join("plot.svg")).unwrap();
    for text in [svg, place.table("verdict")[0].to_string()] {
        assert!(!text.to_lowercase().contains("behind"), "{text}");
    }
}

#[test]
fn kept_rate_passes_a_gate_whatever_the_length_of_the_run() {
    // Both send 50 puts a second, which take 0.8 s.
    for label in ["short", "long"] {
        let place = Workplace::with_runs(CLAIMS, &[label]);
        run(&mut place.analyze("gate --rule during.throughput>=49")).expect_code(0);
        run(&mut place.analyze("gate --rule during.throughput>=51")).expect_code(4);
    }
}

#[test]
fn end_of_a_whole_run_fault_uses_the_baselines_of_the_analyzer() {
    let place = Workplace::with_runs("tests/fixtures/overload.tar.zst", &["baseline", "loss30_full"]);
    let folder = Recorded::labelled(&place.results(), "loss30_full").folder;
    let at_end_of_run = || judge_run(&folder, u64::MAX).unwrap().unwrap().headline;
    let verdict = || place.table("verdict --pattern loss30_full").remove(0);
    let measurement = at_end_of_run().text.split_inclusive(". ").take(2).collect::<String>();
    assert!(measurement.contains("4.7 s instead of 2.9 ms"), "{measurement}");
    assert!(verdict()["headline"].as_str().unwrap().starts_with(&measurement));

    for baseline in RunFolder::list(&place.results()).unwrap().iter().filter(|run| run.dir() != folder.dir()) {
        let mut manifest = baseline.manifest().unwrap();
        manifest.spec.workload.rate_per_s = Some(100.0);
        manifest.write(&baseline.manifest_json()).unwrap();
    }
    for said in [format!("{:?}", at_end_of_run()), verdict().to_string()] {
        assert!(said.contains("the most similar one has rate 100/s instead of rate 200/s"), "{said}");
    }
}
