//! On clusters that the recorder starts, reads find data from the first request on.

use std::fs;

use end_to_end::external_cluster::Foreign;
use end_to_end::recorded::Recorded;
use end_to_end::{Finished, Workplace, run};
use run_folder::operation::Kind;

fn sweep(place: &Workplace, plan: &str, options: &str) -> Finished {
    fs::write(place.path().join("plan.toml"), plan).unwrap();
    run(&mut place.recorder(&format!("sweep plan.toml --cluster sandbox {options}")))
}

#[test]
fn reads_of_large_values_fall_behind_on_a_thin_link() {
    let place = Workplace::new();
    let finished = run(&mut place.recorder(
        "run reads --cluster sandbox --mix get=1 --value-size 100kB --keys 20 --rate 50 --warm-up 0 --duration 3 \
         --fault rate --value 10mbit --target follower --attach target --at 500ms --for 2",
    ));
    assert!(finished.expect_code(0).stderr.contains("gets a second"));
    let recorded = Recorded::only_one_in(&place.results());
    assert_eq!(recorded.manifest.store.unwrap().keys, 20);
    assert!(recorded.faults[0].etcd_bytes.unwrap() > 1_000_000);
}

#[test]
fn healthy_runs_are_steady_also_on_a_reused_cluster() {
    let place = Workplace::new();
    let plan = "baselines = 0\n[[experiment]]\nlabel = 'v{value-size}'\nvalue-size = [10, 30]\nnodes = 1\nwatchers = 1\n\
        mix = 'txn=3,delete=1,get=4'\nkeys = 200\nrate = 600\nduration = 1\nwarm-up = 0";
    sweep(&place, plan, "--reuse-cluster").expect_code(0);
    for bytes in [10, 30] {
        let recorded = Recorded::labelled(&place.results(), &format!("v{bytes}"));
        let rows = recorded.rows();
        let sizes: Vec<_> = rows.iter().filter(|row| row.kind == Kind::Get).map(|row| row.value_bytes).collect();
        for part in [&sizes[..100], &sizes[sizes.len() - 100..]] {
            let found = part.iter().filter(|size| **size == bytes).count();
            assert!((50..=95).contains(&found), "three quarters of the keys have a value: {found}");
        }
        assert!(sizes.iter().all(|size| [0, bytes].contains(size)));
        let filled_at = recorded.manifest.store.unwrap().revision_before.unwrap();
        assert!(rows.iter().filter(|row| row.kind == Kind::Watch).all(|event| event.revision.unwrap() > filled_at));
    }
    let findings = place.table("verdict --findings");
    let wrong_answers = findings.iter().filter(|row| row["quantity"] == "wrong_answers");
    assert_eq!(wrong_answers.map(|row| row["value"].as_f64().unwrap()).collect::<Vec<_>>(), [0.0; 2]);

    let external = Foreign::start(1, "");
    let elsewhere = Workplace::new();
    let mut reproduce = elsewhere.recorder(&format!("reproduce --endpoints {}", external.typed()));
    let reproduced = run(reproduce.arg(Recorded::labelled(&place.results(), "v10").folder.dir())).expect_code(0);
    assert!(reproduced.stderr.contains("does not fill its keys"), "{reproduced:?}");
    assert_eq!(Recorded::only_one_in(&elsewhere.results()).manifest.store.unwrap().revision_before, Some(1));
}
