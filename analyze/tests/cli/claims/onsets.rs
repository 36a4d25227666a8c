//! Holds the summary of a sweep against planted thresholds.

use std::path::Path;

use run_folder::RunFolder;
use run_folder::spec::{Attachment, Effect};

use super::model::{Case, Cause};
use crate::planted::analyze_in;

const LEVELS_MS: [u64; 5] = [10, 20, 30, 40, 50];
const HARMLESS: Cause = Cause::Nothing;
const SLOW: Cause = Cause::Delay(200);
const OVERLOADED: Cause = Cause::Capacity(30);
const FAILING: Cause = Cause::Drops(0.3);

pub(super) fn plant_level(results: &Path, label: &str, level_ms: u64, case: Case) {
    case.write(results, label);
    for folder in RunFolder::list(results).unwrap() {
        let mut manifest = folder.manifest().unwrap();
        if manifest.spec.label.as_str() == label {
            manifest.spec.fault.as_mut().unwrap().effect = Effect::delay(level_ms * 1000);
            manifest.write(&folder.manifest_json()).unwrap();
        }
    }
}

/// Plants a curve whose levels have these causes, whatever their faults are called.
fn plant_curve(results: &Path, name: &str, causes: &[Cause], is_closed_loop: bool) {
    for (level_ms, &cause) in LEVELS_MS.into_iter().zip(causes) {
        let case = Case { is_closed_loop, deadline_ms: 20_000, repeats: 3, ..Case::plain(level_ms, cause) };
        plant_level(results, &format!("{name}{level_ms}"), level_ms, case);
    }
}

/// Returns the summary in lower case, with single spaces.
pub(super) fn summary(results: &Path) -> String {
    let (code, out, err) = analyze_in(results, &["verdict", "--by", "sweep"]);
    assert_eq!(code, 0, "{err}");
    out.split_whitespace().collect::<Vec<_>>().join(" ").to_lowercase()
}

/// Returns the summary's cell in the row whose name begins with `row`; `None` if it is empty or absent.
pub(super) fn read_cell(results: &Path, row: &str, heading: &str) -> Option<String> {
    let (_, text, _) = analyze_in(results, &["verdict", "--by", "sweep"]);
    text.split("\n\n").find_map(|block| {
        let headings = block.lines().find(|line| line.split("  ").any(|cell| cell.trim() == heading))?;
        // Cells end where their heading does.
        let end = format!("{headings}  ").find(&format!("  {heading}  "))? + 2 + heading.len();
        let line = block.lines().find(|line| line.starts_with(row) && line.contains("  "))?;
        let cell = line.get(..end)?.rsplit("  ").next()?.trim();
        (!cell.is_empty()).then(|| cell.to_owned())
    })
}

fn summarize(causes: &[Cause], is_closed_loop: bool) -> String {
    let results = tempfile::tempdir().unwrap();
    plant_curve(results.path(), "delay", causes, is_closed_loop);
    summary(results.path())
}

#[test]
fn latency_rises_from_the_planted_level() {
    for threshold_ms in [20, 30, 40] {
        let causes = LEVELS_MS.map(|level_ms| if level_ms < threshold_ms { HARMLESS } else { SLOW });
        let summary = summarize(&causes, false);
        assert!(summary.contains(&format!("from {threshold_ms} ms, latency rose; at ")), "{summary}");
        assert!(summary.contains(" ms. no put failed."), "{summary}");
    }
}

#[test]
fn the_first_and_the_most_serious_harm_have_their_beginning() {
    let summary = summarize(&[HARMLESS, SLOW, OVERLOADED, FAILING, FAILING], false);
    assert!(summary.contains("from 20 ms, latency rose. from 40 ms, puts failed; at "), "{summary}");
    assert!(summary.contains(" % of puts failed. delay median"), "{summary}");
    assert!(!summary.contains("no put failed"), "{summary}");
}

#[test]
fn a_plot_of_throughput_says_what_a_fixed_rate_hides() {
    for is_closed_loop in [false, true] {
        let results = tempfile::tempdir().unwrap();
        plant_curve(results.path(), "delay", &[SLOW; 2], is_closed_loop);
        let (code, _, notes) = analyze_in(results.path(), &["plot", "--kind", "throughput", "--by", "value"]);
        assert_eq!((code, notes.contains("at a fixed rate")), (0, !is_closed_loop), "{notes}");
    }
}

#[test]
fn a_closed_loop_loses_throughput_where_its_latency_rises() {
    let summary = summarize(&[HARMLESS, HARMLESS, SLOW, SLOW], true);
    assert!(summary.contains("from 30 ms, latency rose and throughput fell"), "{summary}");
}

#[test]
fn harm_at_the_mildest_level_has_no_known_beginning() {
    let summary = summarize(&[SLOW, SLOW], false);
    assert!(summary.contains("already at 10 ms, the median rose to 2"), "{summary}");
}

#[test]
fn harm_that_stops_is_not_said_to_continue() {
    let summary = summarize(&[HARMLESS, SLOW, HARMLESS, SLOW], false);
    assert!(summary.contains("at 20 ms and 40 ms, latency rose (with a gap at 30 ms)"), "{summary}");
}

#[test]
fn a_harmless_curve_has_no_beginning() {
    let summary = summarize(&[HARMLESS; 3], false);
    assert!(summary.contains("no harm to requests was found") && !summary.contains("rose"), "{summary}");
}

#[test]
fn the_worse_target_is_named_at_a_fixed_rate() {
    let results = tempfile::tempdir().unwrap();
    plant_curve(results.path(), "leader", &[SLOW, SLOW], false);
    plant_curve(results.path(), "follower", &[Cause::DelayAtFollower(40); 2], false);
    let summary = summary(results.path());
    assert!(summary.contains("fault on no fault a follower the leader"), "{summary}");
    assert!(summary.contains("all puts median 20 ms 22 ms 220 ms *"), "{summary}");
}

#[test]
fn clients_on_a_follower_are_not_on_the_slow_leader() {
    let results = tempfile::tempdir().unwrap();
    for (label, delay_ms) in [("far", 200), ("near", 50)] {
        Case { repeats: 3, ..Case::plain(1, Cause::Delay(delay_ms)) }.write(results.path(), label);
    }
    for folder in RunFolder::list(results.path()).unwrap() {
        let mut manifest = folder.manifest().unwrap();
        let is_far = manifest.spec.label.as_str() == "far";
        manifest.spec.workload.attachment = if is_far { Attachment::Follower } else { Attachment::Target };
        manifest.spec.fault.as_mut().unwrap().effect = Effect::delay(10_000);
        manifest.write(&folder.manifest_json()).unwrap();
    }
    let summary = summary(results.path());
    assert!(summary.contains("clients no fault on a follower on the leader"), "{summary}");
}

#[test]
fn failures_of_both_variants_are_named() {
    let results = tempfile::tempdir().unwrap();
    for (label, deadline_ms, share) in [("short", 5000, 0.3), ("long", 20_000, 0.5)] {
        plant_level(results.path(), label, 10, Case { deadline_ms, ..Case::plain(1, Cause::Drops(share)) });
    }
    let summary = summary(results.path());
    assert!(summary.contains("failed requests"), "{summary}");
    let cells = super::json(results.path(), &["verdict", "--by", "sweep", "--findings"]);
    let failures = cells.iter().filter(|cell| cell["quantity"] == "not_ok_share" && cell["value"].as_f64() > Some(0.2));
    assert_eq!(failures.count(), 2, "{summary}");
}

#[test]
fn targets_are_compared_within_each_setup() {
    let results = tempfile::tempdir().unwrap();
    for (setup, deadline_ms, delay_ms) in [("short", 5000, 200), ("long", 20_000, 900)] {
        for (target, cause) in [("leader", Cause::Delay(delay_ms)), ("follower", Cause::DelayAtFollower(40))] {
            let case = Case { deadline_ms, repeats: 3, ..Case::plain(1, cause) };
            plant_level(results.path(), &format!("{target}_{setup}"), 10, case);
        }
    }
    let summary = summary(results.path());
    assert!(summary.contains("the fault on a follower the fault on the leader"), "{summary}");
    assert!(summary.contains("22 ms 22 ms 220 ms 920 ms *"), "{summary}");
}

#[test]
fn requests_through_the_slow_member_have_columns_only_if_they_fared_worse() {
    for (cause, is_shown) in [(Cause::DelayAtFollower(200), true), (Cause::Delay(200), false)] {
        let results = tempfile::tempdir().unwrap();
        Case::plain(1, cause).write(results.path(), "slow");
        let summary = summary(results.path());
        assert_eq!(summary.contains("through the slow member"), is_shown, "{summary}");
        // The total's median, and then that of the member, whose healthy response time is 20 ms.
        assert_eq!(summary.contains("slow 24 ms 226 ms 0 % 49 221 ms"), is_shown, "{summary}");
    }
}

#[test]
fn single_runs_show_a_plain_difference_in_failures_unless_the_fault_is_random() {
    let compare = |mild: Cause, harsh: Cause| {
        let results = tempfile::tempdir().unwrap();
        Case { deadline_ms: 5000, ..Case::plain(1, mild) }.write(results.path(), "long");
        Case { deadline_ms: 400, ..Case::plain(2, harsh) }.write(results.path(), "short");
        let rows = super::json(results.path(), &["compare", "short", "long", "--findings"]);
        let failed = rows.into_iter().find(|row| row["quantity"] == "not_ok_share").unwrap();
        failed["answer"].as_str().unwrap().to_owned()
    };
    assert_eq!(compare(Cause::Delay(900), Cause::Delay(900)), "better");
    assert_eq!(compare(Cause::Drops(0.1), Cause::Drops(0.6)), "cannot tell");
}
