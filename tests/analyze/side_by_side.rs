//! Tables of variants on real sweeps. Their values are held against SQL over the recorded rows.
//!
//! `placements` is `recorder sweep leader-or-follower --repeat 2`.

use end_to_end::{Workplace, run, workspace};
use serde_json::Value;

/// A follower is paused for 5 s, and leases are renewed every 3.3 s or every 7 s.
const RENEWALS: &str = "renewals";
/// What a follower receives from its peers is delayed, and gets are linearizable or serializable.
const READS: &str = "reads";
/// The leader or a follower is defragmented, next to 30 leases.
const DEFRAGMENTATION: &str = "defragmentation";
const PLACEMENTS: &str = "placements";

fn bundle(name: &str) -> String {
    workspace().join(format!("tests/fixtures/variants/{name}.tar.zst")).display().to_string()
}

fn summary(name: &str) -> String {
    run(&mut Workplace::new().analyze(&format!("verdict --by sweep {}", bundle(name)))).expect_code(0).stdout
}

fn cells(name: &str) -> Vec<Value> {
    Workplace::new().table(&format!("verdict --by sweep --findings {}", bundle(name)))
}

fn query(name: &str, sql: &str) -> Vec<Value> {
    let printed = run(Workplace::new().analyze(&format!("query --format json --dir {}", bundle(name))).arg(sql));
    serde_json::from_str(&printed.expect_code(0).stdout).unwrap()
}

fn row<'a>(cells: &'a [Value], quantity: &str) -> Vec<&'a Value> {
    let row: Vec<_> = cells.iter().filter(|cell| cell["quantity"] == quantity).collect();
    assert_eq!(row.len(), 2, "{quantity}: {cells:#?}");
    row
}

#[test]
fn wording() {
    insta::assert_snapshot!([RENEWALS, READS, DEFRAGMENTATION, PLACEMENTS].map(summary).join("\n---\n"));
}

#[test]
fn reads_are_compared_with_reads() {
    let medians = query(
        READS,
        "SELECT label, QUANTILE_DISC(response_due_ms, 0.5) AS ms FROM operations \
         WHERE phase = 'during' AND kind <> 'put' AND role LIKE 'slow%' GROUP BY label",
    );
    let cells = cells(READS);
    for cell in row(&cells, "slow_member_read_response_p50") {
        let expected = medians.iter().find(|median| median["label"] == cell["subject"]).unwrap();
        assert!((cell["value"].as_f64().unwrap() / expected["ms"].as_f64().unwrap() - 1.0).abs() < 1e-6, "{cell}");
        assert_eq!(cell["answer"], "established");
    }
    let stale = row(&cells, "stale_read_share").into_iter().map(|cell| cell["value"].as_f64());
    assert_eq!(stale.collect::<Vec<_>>(), [Some(0.0), Some(174.0 / 952.0)]);
}

/// In both runs, the follower answered nothing while it was paused. Whether it did so on waking is chance.
#[test]
fn single_runs_of_a_pause_establish_no_difference_in_failures() {
    let cells = cells(RENEWALS);
    assert_eq!(cells[0]["quantity"], "leases_lost");
    assert_eq!(row(&cells, "not_ok_share")[0]["answer"], "may be chance");
    assert_eq!(row(&cells, "unanswered_share")[0]["answer"], "not found");
    assert!(cells.iter().all(|cell| cell["answer"] != "established"), "{cells:#?}");
}

/// Law 15.
#[test]
fn each_printed_value_is_exported_with_its_mark() {
    for name in [RENEWALS, READS, DEFRAGMENTATION] {
        let summary = summary(name);
        let is_row = |line: &&str| line.starts_with("  ") && !line.starts_with("   ") && line[2..].contains("  ");
        let marks = summary.lines().filter(is_row).flat_map(|line| match line.chars().last() {
            Some('*') => ["established"; 2],
            Some('?') => ["may be chance"; 2],
            _ => ["not found"; 2],
        });
        let cells = cells(name);
        let exported: Vec<_> = cells.iter().map(|cell| cell["answer"].as_str().unwrap()).collect();
        assert_eq!(marks.collect::<Vec<_>>(), exported, "{summary}");
    }
}

#[test]
fn placements_end_with_one_table_of_the_throughput_that_remains() {
    let summary = summary(PLACEMENTS);
    assert!(summary.lines().count() <= 24 && summary.matches("100 ms").count() == 1, "{summary}");
    assert!(summary.lines().filter(|line| line.contains(" % (")).all(|row| row.chars().count() <= 80), "{summary}");
    let overview = Workplace::new().table(&format!("verdict --overview {}", bundle(PLACEMENTS)));
    assert_eq!(overview.len(), 14);
    for experiment in overview.into_iter().filter(|experiment| experiment["label"] != "null_mid") {
        let [before, during] = ["before_ops_per_s", "during_ops_per_s"].map(|name| experiment[name].as_f64().unwrap());
        let percent = 100.0 * during / before;
        let digits = usize::from(percent < 9.95);
        let cell = if (99.5..100.0).contains(&percent) { "99.".to_owned() } else { format!(" {percent:.digits$} % (") };
        assert!(summary.contains(&cell), "{cell}\n{summary}");
    }
}

#[test]
fn plots_show_lost_leases() {
    let place = Workplace::new();
    for (kind, expected) in [("", "leases lost: 30 of 30"), ("--kind settings", "leases lost (%)")] {
        run(&mut place.analyze(&format!("plot {kind} --output plot.svg {}", bundle(DEFRAGMENTATION)))).expect_code(0);
        assert!(std::fs::read_to_string(place.path().join("plot.svg")).unwrap().contains(expected), "{kind}");
    }
}

#[test]
fn the_largest_harm_of_a_closed_loop_is_its_throughput() {
    let levels = workspace().join("docs/pictures/levels.tar.zst");
    let summary = run(Workplace::new().analyze("verdict --by sweep").arg(levels)).expect_code(0).stdout;
    assert!(summary.contains("at 50 %, throughput fell to 1.9/s"), "{summary}");
}
