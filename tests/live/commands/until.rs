//! Sweeps that are repeated until their effects are known exactly enough, by the real recorder on real etcd.

use end_to_end::invariants::assert_nothing_left;
use end_to_end::{Workplace, run};
use run_folder::SweepManifest;

/// Short runs that are compared with themselves before the fault, and with baselines. The fault does nothing, so that a
/// busy machine cannot keep it from being confirmed. The round trip outweighs such a machine's noise in the median.
const PLAN: &str = "baselines = 1\n[run]\nduration = \"1.5s\"\nwarm-up = \"0.1s\"\nrate = 40\nattach = \"leader\"\n\
                    rtt = \"100ms\"\netcd-flag = \"unsafe-no-fsync\"\n\
                    [[experiment]]\nlabel = \"null_{window}\"\nfault = \"null\"\nwindow = [\"mid\", \"full\"]\n";

/// The upper end of the interval above the ratio of an experiment, in percent, as `analyze delta` has it. Where the
/// leader changed in some runs, that of the larger group.
fn widths(place: &Workplace, metric: &str) -> Vec<(String, f64)> {
    let mut rows = place.table("delta --sweep latest --pattern null_*");
    rows.retain(|row| row["compared"].as_str().is_some_and(|compared| compared.starts_with("during/")));
    rows.sort_by_key(|row| (row["label"].to_string(), std::cmp::Reverse(row["runs"].as_u64())));
    rows.dedup_by_key(|row| row["label"].to_string());
    let number = |row: &serde_json::Value, name: &str| row[format!("{metric}_{name}")].as_f64().expect("a number");
    // One end may have been extended to 1.
    let width = |row| {
        let [low, ratio, high] = ["ratio_low", "ratio", "ratio_high"].map(|column| number(row, column));
        ((high / ratio).min(ratio / low) - 1.0) * 100.0
    };
    rows.iter().map(|row| (row["label"].as_str().expect("a label").to_owned(), width(row))).collect()
}

#[test]
fn a_sweep_goes_on_until_its_intervals_are_those_asked_for() {
    let place = Workplace::new();
    std::fs::write(place.path().join("plan.toml"), PLAN).expect("the plan can be written");
    let sweep = |options: &str| run(&mut place.recorder(&format!("sweep plan.toml {options}")));
    let newest = || SweepManifest::list(&place.results()).expect("sweeps can be read").pop().expect("a sweep");

    // No number of repeats gives this.
    let wide = sweep("--until p50±0.01% --repeat 6 --reuse-cluster --seed 3").expect_code(4);
    assert_nothing_left(place.path());
    for part in [
        "starting with 5 repeats",
        "limit is 6 repeats, which",
        "after 5 repeats",
        "result is null_",
        "18 of 18 runs finished",
    ] {
        assert!(wide.stderr.contains(part), "no {part:?} in {}", wide.stderr);
    }
    let found = widths(&place, "response_due_p50_ms");
    assert_eq!(found.iter().map(|(label, _)| label.as_str()).collect::<Vec<_>>(), ["null_full", "null_mid"]);
    let after = wide.stderr.split("limit of 6 repeats").nth(1).expect("why it ended");
    for (label, width) in found {
        let shown = if width < 1000.0 { format!("{label} ±{width:.1}%") } else { label };
        assert!(after.contains(&shown), "the interval is not that of `analyze delta`, {shown}: {}", wide.stderr);
    }
    let recorded = newest();
    assert_eq!((recorded.until.as_deref(), recorded.repeat), (Some("p50±0.01%"), 6));
    let planned = sweep("--dry-run --repeat 6 --seed 3").expect_code(0);
    let planned =
        planned.stdout.lines().skip(1).map(|row| row.split_whitespace().nth(3).unwrap_or_default().to_owned());
    let made: Vec<_> = recorded.runs.iter().map(|run| run.spec.label.to_string()).collect();
    assert_eq!(planned.take(18).collect::<Vec<_>>(), made, "the runs of --repeat 6 in their order");

    // This is known already.
    let reached = sweep("--resume --until p50±100%").expect_code(0);
    for part in [": 0 of 18 runs", "after 6 repeats", "p50 has reached", "±100%"] {
        assert!(reached.stderr.contains(part), "no {part:?} in {}", reached.stderr);
    }
    let next = sweep("--dry-run --until p50+-100%").expect_code(0);
    let foretold = "needs 5 total repeats";
    assert!(next.stdout.contains("\n15 runs ") && next.stdout.contains(foretold), "{}", next.stdout);
}
