use run_folder::spec::Pacing;
use run_folder::sweep::Asked;

use super::*;
use crate::cli::Preset;
use crate::plan::sweep::SweepPlan;

fn change(preset: Preset, changes: &PlanChanges) -> Result<SweepPlan> {
    let file = apply(PlanFile::parse("preset", preset.text()).unwrap(), changes)?;
    let asked = Asked { seed: Some(1), repeat: Some(1), ..Asked::default() };
    Ok(SweepPlan::new(&file, &asked).unwrap_or_else(|error| panic!("{preset:?} {changes:?}: {error}")))
}

fn labels(preset: Preset, changes: &PlanChanges) -> String {
    change(preset, changes).unwrap().runs.iter().map(|run| run.spec.label.as_str()).sorted().dedup().join(" ")
}

fn faults(kinds: &[FaultKind], values: &str) -> PlanChanges {
    let value = values.split_whitespace().map(str::to_owned).collect();
    PlanChanges { fault: kinds.to_vec(), value, ..PlanChanges::default() }
}

#[test]
fn faults_and_values_get_the_usual_labels() {
    let cases = [
        (faults(&[FaultKind::Loss], ""), "loss20_mid loss5_mid"),
        (faults(&[FaultKind::Loss], "1%,10%"), "loss10_mid loss1_mid"),
        (faults(&[FaultKind::Fsync], "1ms,1s"), "fsync1000_mid fsync1_mid"),
        (faults(&[FaultKind::Gemodel], "1%,10%;2%,10%"), "gemodel110_mid gemodel210_mid"),
        (faults(&[FaultKind::Kill, FaultKind::Delay], "5ms"), "delay5_mid kill_mid"),
    ];
    for (changes, expected) in cases {
        assert_eq!(labels(Preset::Quick, &changes), format!("baseline {expected} null_mid unusedlink_mid"));
    }
}

#[test]
fn target_moves_the_experiments_and_their_baseline_but_not_the_unused_link() {
    let changes = PlanChanges { target: vec![Target::Leader], ..PlanChanges::default() };
    assert_eq!(labels(Preset::Quick, &changes), labels(Preset::Quick, &PlanChanges::default()));
    let runs = change(Preset::Quick, &changes).unwrap().runs;
    assert!(runs.iter().map(|run| run.spec.workload_without_fault()).all_equal());
    for fault in runs.iter().flat_map(|run| run.spec.faults()) {
        assert_eq!(fault.target, if fault.peer.is_some() { Target::Follower } else { Target::Leader });
    }
    assert!(!labels(Preset::LeaderOrFollower, &changes).contains("follower"));
}

#[test]
fn load_replaces_the_plans_load() {
    let rate = PlanChanges { rate: vec![50.0], ..PlanChanges::default() };
    for run in change(Preset::LeaderOrFollower, &rate).unwrap().runs {
        assert!(run.spec.workload.rate_per_s == Some(50.0) && run.spec.workload.defaults.concurrency);
    }
    let clients = PlanChanges { concurrency: vec![2, 8], ..faults(&[FaultKind::Delay], "") };
    assert!(change(Preset::Quick, &clients).unwrap().runs.iter().all(|run| run.spec.workload.pacing == Pacing::Closed));
    assert!(labels(Preset::Quick, &clients).starts_with(
        "baseline_concurrency2 baseline_concurrency8 delay50_mid_concurrency2 delay50_mid_concurrency8 null_mid_"
    ));
}

#[test]
fn every_change_to_every_preset_is_planned_or_refused_with_one_that_is() {
    let mut all: Vec<_> = FaultKind::value_variants().iter().map(|kind| faults(&[*kind], "")).collect();
    all.extend([faults(&[], "5%"), faults(&[], "5ms,7ms"), faults(&[], "soon")]);
    all.push(faults(&[FaultKind::Delay, FaultKind::Loss], "5%"));
    all.push(PlanChanges { target: vec![Target::Leader, Target::Follower], ..PlanChanges::default() });
    all.push(PlanChanges { rate: vec![10.0, 20.0], concurrency: vec![4], ..PlanChanges::default() });
    for (preset, changes) in Preset::value_variants().iter().cartesian_product(&all) {
        if let Err(UnclearChange { instead: Some(instead), .. }) = change(*preset, changes) {
            assert!(change(*preset, &instead).is_ok(), "{preset:?} {changes:?}");
        }
    }
}
