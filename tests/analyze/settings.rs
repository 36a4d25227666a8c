//! Sweeps over settings, on the runs of `tests/fixtures/record-settings`.

use end_to_end::recorded::FORMAT_15;
use end_to_end::{Workplace, run, unwrapped, workspace};

const SETTINGS: &str = "tests/fixtures/settings.tar.zst";
/// A follower with 100 ms of delay, and clients that are pinned or take turns.
const PINNED: &str = "tests/fixtures/pinned.tar.zst";
/// Two and three members without a fault. Other programs ran next to the two.
const DISTURBED: &str = "tests/fixtures/disturbed-members.tar.zst";
const ROUND_TRIPS: [&str; 3] = ["healthy_nodes3_rtt2ms", "healthy_nodes3_rtt20ms", "healthy_nodes3_rtt100ms"];
const TIMEOUTS: [&str; 2] = ["pause_mid_election-timeout1s", "pause_mid_election-timeout2.5s"];

fn summary(place: &Workplace) -> String {
    let printed = run(&mut place.analyze("verdict --by sweep")).expect_code(0).stdout;
    unwrapped(&printed)
}

#[test]
fn wording() {
    let printed = run(Workplace::new().analyze("verdict --by sweep --dir").arg(workspace().join(SETTINGS)));
    insta::assert_snapshot!(printed.expect_code(0).stdout);
}

/// A pause of 2 s is longer than an election timeout of 1 s, and shorter than one of 2.5 s.
#[test]
fn summary_says_which_timeout_keeps_the_leader() {
    let summary = summary(&Workplace::with_runs(SETTINGS, &TIMEOUTS));
    assert!(summary.contains("election timeout no fault 1 s 2.5 s") && !summary.contains("pause_mid"), "{summary}");
    assert!(summary.contains("leader changes 3 in 3 runs 0 in 3 runs *"), "{summary}");
}

#[test]
fn summary_gives_the_gain_and_the_cost_of_more_clients() {
    let summary = summary(&Workplace::with_runs(SETTINGS, &["healthy_concurrency1", "healthy_concurrency16"]));
    assert!(summary.contains("throughput 35/s 183/s *"), "{summary}");
    assert!(summary.contains("median 23 ms 90 ms *"), "{summary}");
}

#[test]
fn summary_names_the_price_of_pinning() {
    let printed = run(Workplace::new().analyze("verdict --by sweep --dir").arg(workspace().join(PINNED)));
    let summary = unwrapped(&printed.expect_code(0).stdout);
    assert!(summary.contains("throughput 352/s 288/s 71/s *"), "{summary}");
    assert!(summary.contains("the slowest member's clients throughput 93/s 9.2/s"), "{summary}");
}

#[test]
fn disturbed_variant_is_marked_and_not_compared() {
    let place = Workplace::new();
    let analyze = |command| run(place.analyze(command).arg("--dir").arg(workspace().join(DISTURBED))).expect_code(0);
    let summary = analyze("verdict --by sweep").stdout;
    assert!(summary.contains("124/s   690/s  ?") && !summary.contains('*'), "{summary}");
    assert_eq!(summary.matches("other programs used").count(), 1, "{summary}");
    // The word ends where the value of two members does.
    let end = |text: &str| summary.lines().find_map(|line| Some(line.find(text)? + text.len()));
    assert_eq!(end("  yes"), end("124/s"), "{summary}");
    analyze("plot --kind settings --metric p50 --output plot.svg");
    let svg = std::fs::read_to_string(place.path().join("plot.svg")).unwrap();
    let tree = roxmltree::Document::parse(&svg).unwrap();
    let marks = tree.descendants().filter(|node| node.is_text() && node.text().is_some_and(|text| text.trim() == "!"));
    assert_eq!(marks.count(), 2, "one point and the legend");
}

#[test]
fn summaries_are_short_and_end_with_their_tables() {
    let others = ["cases", "claims", "clients", "hidden-harm", "regressions", "studies/limits"];
    let bundles = others.map(|name| format!("tests/fixtures/{name}.tar.zst"));
    for bundle in
        bundles.iter().map(String::as_str).chain([SETTINGS, PINNED, DISTURBED, "docs/pictures/levels.tar.zst"])
    {
        let printed = run(Workplace::new().analyze("verdict --by sweep --dir").arg(workspace().join(bundle)));
        // Lines that continue a sentence are indented by two spaces. So are some rows, but they have a gap.
        let printed = printed.expect_code(0).stdout;
        let lines = printed.lines().map(|line| match line.strip_prefix("  ") {
            Some(rest) if !rest.contains("  ") && !rest.starts_with(' ') => format!(" {rest}"),
            _ => format!("\n{line}"),
        });
        let text: String = lines.collect();
        let is_row = |line: &&str| line.contains("  ");
        assert!(text.lines().filter(is_row).all(|row| row.chars().count() <= 80), "{text}");
        assert!(
            text.lines().rev().take_while(|line| !is_row(line)).filter(|line| !line.is_empty()).count() <= 2,
            "{text}"
        );
        let blocks = text.split("\n\n").filter(|block| block.lines().any(|line| is_row(&line)));
        for answer in blocks.filter_map(|block| block.lines().take_while(|line| !is_row(line)).nth(1)) {
            assert!(answer.split_whitespace().count() <= 45 && answer.split(". ").count() <= 2, "{answer}");
        }
    }
}

/// A write needs one round trip if it is sent to the leader, and two if a follower forwards it.
#[test]
fn overview_has_the_varied_setting_as_a_number() {
    let rows = Workplace::with_runs(SETTINGS, &ROUND_TRIPS).table("verdict --overview");
    assert_eq!(rows.len(), 3);
    for row in rows {
        let [rtt_ms, median_ms] = ["rtt_ms", "during_response_due_p50_ms"].map(|name| row[name].as_f64().unwrap());
        assert!((rtt_ms..2.0 * rtt_ms + 10.0).contains(&median_ms), "{row}");
        assert!(row.get("members").is_none(), "{row}");
    }
}

#[test]
fn plot_has_the_values_on_its_axis_in_their_natural_order() {
    let cases =
        [(&ROUND_TRIPS[..], "rtt_ms", &["2", "20", "100"][..]), (&TIMEOUTS, "election_timeout_ms", &["1000", "2500"])];
    for (labels, setting, values) in cases {
        let csv = run(&mut Workplace::with_runs(SETTINGS, labels).analyze("plot --kind settings --format csv"));
        let csv = csv.expect_code(0).stdout;
        let rows: Vec<Vec<_>> = csv.lines().skip(1).map(|line| line.split(',').collect()).collect();
        assert!(rows.iter().all(|row| row[1] == setting), "{csv}");
        assert_eq!(rows.iter().map(|row| row[2]).collect::<Vec<_>>(), values);
    }
}

#[test]
fn pattern_that_matches_nothing_else_selects_variants_and_says_so() {
    let place = Workplace::with_runs(SETTINGS, &["delay10_mid_nodes3", "delay10_mid_nodes5", "healthy_rtt2ms"]);
    assert_eq!(place.table("list --pattern delay*_mid").len(), 2);
    let plot = run(&mut place.analyze("plot --pattern delay*_mid")).expect_code(0);
    assert!(plot.stderr.contains("so it selects the variants delay10_mid_nodes3"), "{}", plot.stderr);
    run(&mut place.analyze("plot --pattern delay*_mi")).expect_code(3);
}

#[test]
fn compare_pairs_equal_settings_if_only_one_side_varies_more() {
    let few = Workplace::with_runs(SETTINGS, &["healthy_rtt2ms", "healthy_rtt20ms"]);
    let many = Workplace::with_runs(SETTINGS, &[&ROUND_TRIPS[..], &["healthy_nodes5_rtt2ms"]].concat());
    let compared = run(few.analyze("compare").args([few.results(), many.results()])).expect_code(0);
    let printed = compared.stdout + &compared.stderr;
    assert!(printed.contains("runs with equal faults and settings were compared"), "{printed}");
}

#[test]
fn plot_has_a_curve_for_each_strength_of_a_fault() {
    let plot = "plot --kind settings --sweep 20270104_181705_slow-follower-short --format csv --dir";
    let csv = run(Workplace::new().analyze(plot).arg(workspace().join(SETTINGS))).expect_code(0).stdout;
    let rows: Vec<_> =
        csv.lines().skip(1).map(|line| line.split(',').skip(1).take(3).collect::<Vec<_>>().join(" ")).collect();
    let expected = [
        "members 3 fault delay 10ms",
        "members 3 fault delay 100ms",
        "members 5 fault delay 10ms",
        "members 5 fault delay 100ms",
    ];
    assert_eq!(rows, expected);
}

#[test]
fn sizes_are_in_order_and_a_value_that_was_added_later_is_not_ranked() {
    let labels = ["healthy_value-size256B", "healthy_value-size4KiB", "healthy_value-size64KiB"];
    let place = Workplace::with_runs(FORMAT_15, &labels);
    let summary = summary(&place);
    assert!(summary.contains("value size 256 B 4 KiB 64 KiB"), "{summary}");
    assert!(summary.contains("added later yes") && summary.contains("added to the sweep later"), "{summary}");

    let medians = place.table("verdict --findings").into_iter().filter(|row| row["quantity"] == "response_p50");
    let reasons: Vec<_> =
        medians.filter(|row| row["against"] == labels[0]).map(|row| row["reason"].to_string()).collect();
    assert_eq!(reasons.iter().map(|reason| reason.contains("drifts")).collect::<Vec<_>>(), [false, true]);
}
