//! Property tests of plan files.

use proptest::collection::{btree_map, btree_set};
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::RngSeed;
use run_folder::spec::Effect;

use super::*;
use crate::cli::{Preset, RunOptions};

fn plan(text: &str) -> Result<SweepPlan> {
    SweepPlan::new(&PlanFile { seed: Some(1), ..PlanFile::parse("plan.toml", text)? })
}

/// Checks that a plan is accepted, or refused by a message that names it.
fn check_outcome(text: &str) -> Result<(), TestCaseError> {
    match plan(text) {
        Ok(plan) => prop_assert!(!plan.runs.is_empty()),
        Err(error) => prop_assert!(error.code() == 2 && error.to_string().starts_with("plan.toml:"), "{error}"),
    }
    Ok(())
}

fn toml_value() -> impl Strategy<Value = String> {
    let scalar = "-?[1-9][0-9]{0,19}|[0-9]|nan|inf|true|\"([0-9]{1,3}(e99)?(ms|s|%|MB)?|delay|pause|leader|mid|)\"";
    prop_oneof![
        4 => scalar,
        1 => (scalar, scalar).prop_map(|(one, other)| format!("[{one}, {other}]")),
        1 => (scalar, scalar, 0..5, select(&["log", "linear"][..]))
            .prop_map(|(from, to, count, scale)| format!("{{ from = {from}, to = {to}, count = {count}, scale = {scale:?} }}")),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(41), failure_persistence: None, cases: 300, ..Default::default() })]

    #[test]
    fn every_combination_of_values_comes_back_as_one_run(
        delays_us in btree_set(1..1_000_000_u64, 1..4),
        keys in btree_set(1..1_000_000_u32, 1..4),
    ) {
        let values: Vec<_> = delays_us.iter().map(|delay_us| format!("{delay_us}us")).collect();
        let text = format!(
            "baselines = 0\nshuffle = false\n[[experiment]]\nlabel = \"{{value}}_{{keys}}\"\nfault = \"delay\"\n\
             value = {values:?}\nkeys = {:?}",
            Vec::from_iter(&keys)
        );
        let specs = plan(&text).unwrap().runs.into_iter().map(|run| run.spec);
        let runs: Vec<_> = specs.map(|spec| (spec.label.to_string(), spec.fault.unwrap().effect, spec.workload.keys)).collect();
        let expected: Vec<_> = itertools::iproduct!(&delays_us, &keys)
            .map(|(delay_us, keys)| (format!("{delay_us}us_{keys}"), Effect::delay(*delay_us), *keys))
            .collect();
        prop_assert_eq!(runs, expected);
    }

    #[test]
    fn no_value_of_any_key_panics(values in btree_map(select(RunOptions::keys()), toml_value(), 1..3)) {
        let mut text = "[[experiment]]\nlabel = \"x\"\n".to_owned();
        text.extend(values.iter().map(|(key, value)| format!("{key} = {value}\n")));
        check_outcome(&text)?;
    }

    #[test]
    fn no_damaged_plan_panics(at: Index, removed in 0..5_usize, inserted in "[\\[\\]{}\"=,.\n0-9]{0,2}|\\PC") {
        let lines = Preset::Quick.text().lines().filter(|line| !line.starts_with('#'));
        let mut chars: Vec<_> = lines.flat_map(|line| line.chars().chain(['\n'])).collect();
        let start = at.index(chars.len() - removed);
        chars.splice(start..start + removed, inserted.chars());
        check_outcome(&String::from_iter(chars))?;
    }
}
