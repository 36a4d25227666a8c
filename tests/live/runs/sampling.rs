//! `--sample-interval`: what is sampled, and that the rest counts as not measured.

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use run_folder::sample::etcd::PROPOSALS_PENDING;
use run_folder::sample::metric::LEADER;

#[test]
fn interval_sets_the_number_of_scrapes() {
    let place = Workplace::new();
    run(&mut place.recorder("run x --rate 20 --warm-up 0 --duration 3 --sample-interval 200ms")).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    for member in 0..3 {
        let scrapes = recorded.samples(PROPOSALS_PENDING, member).len();
        assert!(scrapes > 6, "the default makes at most 5, and these were {scrapes}");
    }
}

#[test]
fn without_sampling_faults_are_confirmed_and_members_are_not_measured() {
    let place = Workplace::new();
    let fault = "--fault delay --value 100ms --at 1 --for 2";
    run(&mut place.recorder(&format!("run x --rate 50 --warm-up 0 --duration 4 {fault} --sample-interval off")))
        .expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    assert_eq!(recorded.faults[0].confirmed, Some(true));
    assert!(recorded.samples(LEADER, 0).is_empty() && recorded.samples(PROPOSALS_PENDING, 0).is_empty());

    let verdicts = place.table("verdict");
    let sentence = verdicts[0]["sentence"].as_str().unwrap();
    for finding in ["leader changes: not measured", "fsync p99: not measured"] {
        assert!(sentence.contains(finding), "{sentence}");
    }
    for rule in ["leader_changes == 0", "fsync.p99 < 10s"] {
        run(place.analyze("gate --rule").arg(rule)).expect_code(5);
    }
    let report = run(&mut place.analyze("report")).expect_code(0);
    let page = std::fs::read_to_string(place.path().join(report.stdout.trim())).unwrap();
    assert!(page.contains("not measured in between"));
}
