//! A sweep from a machine without namespaces: its delays went through the relay, and its packet loss was left out.

use end_to_end::recorded::{FORMAT_14, Recorded};
use end_to_end::{Finished, Workplace, run, workspace};
use findings::design::Factors;

const REASON: &str = "a loss fault needs the full sandbox";

fn analyze(arguments: &str) -> Finished {
    run(Workplace::new().analyze(arguments).arg("--dir").arg(workspace().join(FORMAT_14)))
}

#[test]
fn verdict_names_the_relay() {
    let verdict = analyze("verdict --pattern delay50_mid").expect_code(0);
    assert!(
        verdict.stdout.contains("through a relay") && verdict.stdout.contains("a higher p99"),
        "{}",
        verdict.stdout
    );
    assert!(!verdict.stderr.contains(REASON), "{}", verdict.stderr);
}

#[test]
fn run_without_the_relay_is_no_repeat_of_one_with_it() {
    let place = Workplace::with_runs(FORMAT_14, &["baseline"]);
    let mut manifest = Recorded::only_one_in(&place.results()).manifest;
    let relayed = Factors::new(&manifest, &[]);
    manifest.spec.cluster.loopback = None;
    assert!(relayed.is_repeat(&relayed) && !relayed.is_repeat(&Factors::new(&manifest, &[])));
}

#[test]
fn pattern_of_left_out_experiments_gets_their_reason() {
    assert!(analyze("plot --pattern loss*_mid").error().contains(REASON));
    assert!(!analyze("plot --pattern other*").error().contains(REASON));
}

#[test]
fn gate_passes_only_without_the_left_out_experiments() {
    let gate = "gate --rule during.put.p50<5s";
    analyze(&format!("{gate} --pattern delay*")).expect_code(0);
    let with_loss = analyze(&format!("{gate} --pattern *_mid")).expect_code(5);
    assert!(with_loss.stdout.contains("loss5_mid") && with_loss.stderr.contains(REASON), "{with_loss:?}");
}
