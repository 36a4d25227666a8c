//! Checks the tables of the studies against their data.

use std::collections::HashMap;
use std::fs;

use end_to_end::workspace;
use findings::design::group;

use super::docs::pages;

fn read(file: &str) -> String {
    fs::read_to_string(workspace().join("docs/results").join(file)).unwrap()
}

/// Returns the rows of a page's first table, without the header and the first column.
fn first_table(page: &str) -> Vec<Vec<&str>> {
    let rows = page.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    rows.skip(2).map(|row| row.split_terminator('|').skip(2).map(str::trim).collect()).collect()
}

/// Returns the first table below a heading, like [`first_table`].
fn table_below<'a>(page: &'a str, heading: &str) -> Vec<Vec<&'a str>> {
    first_table(page.split_once(&format!("# {heading}\n")).unwrap().1)
}

type Row = HashMap<String, String>;

fn read_rows(file: &str) -> Vec<Row> {
    csv::Reader::from_reader(read(file).as_bytes()).deserialize().map(Result::unwrap).collect()
}

fn number(row: &Row, column: &str) -> f64 {
    row[column].parse().unwrap()
}

/// Returns the mean of the logarithms, and its standard error.
fn log_mean(values: &[f64]) -> (f64, f64) {
    let count = values.len() as f64;
    let mean = values.iter().map(|value| value.ln()).sum::<f64>() / count;
    let variance = values.iter().map(|value| (value.ln() - mean).powi(2)).sum::<f64>() / (count - 1.0);
    (mean, (variance / count).sqrt())
}

/// Returns a column's values in the repeats of one experiment, in ascending order.
fn repeats<const N: usize>(csv: &str, label: &str, column: &str) -> [f64; N] {
    let mut rows = csv.lines().map(|line| Vec::from_iter(line.split(',')));
    let index = rows.next().unwrap().iter().position(|name| *name == column).unwrap();
    let mut values = Vec::from_iter(rows.filter(|row| row[1] == label).map(|row| row[index].parse().unwrap()));
    values.sort_by(f64::total_cmp);
    values.try_into().unwrap()
}

#[test]
fn remedies_table_matches_its_data() {
    let csv = read("streams/runs.csv");
    let expected = ["round-robin", "shared-client", "separate-client"].map(|client| {
        [(1, ""), (5, ""), (20, ""), (400, "_busy")].map(|(rate, suffix)| {
            let label = format!("{client}{suffix}");
            let mean = repeats::<6>(&csv, &label, &format!("rate{rate}_mean_percent")).iter().sum::<f64>() / 6.0;
            let [.., worst] = repeats::<6>(&csv, &label, &format!("rate{rate}_worst_percent"));
            format!("{mean:.0} / **{worst:.0}**")
        })
    });
    assert_eq!(first_table(&read("remedies.md")), expected);
}

#[test]
fn claim_about_the_relay_matches_its_data() {
    let rows = read_rows("relay.csv");
    let names: Vec<_> = rows.iter().filter_map(|row| row["label"].strip_prefix("relay_")).collect();
    let differences = names.iter().map(|name| {
        let [full, relay] = ["auto", "relay"].map(|mechanism| {
            let runs = rows.iter().filter(|run| run["label"] == format!("{mechanism}_{name}"));
            log_mean(&runs.map(|run| number(run, "value")).collect::<Vec<_>>()).0
        });
        (full - relay).abs().exp_m1()
    });
    let percent = (100.0 * differences.fold(0.0, f64::max)).ceil();
    assert!(read("accuracy.md").contains(&format!("differed by at most {percent} % ([data](relay.csv))")));
}

/// Returns the median of three repeats with one job, and with two; `None` if the runs lack the column.
fn medians_by_jobs(runs: &[&Row], column: &str) -> Option<[f64; 2]> {
    (!runs[0][column].is_empty()).then(|| {
        ["1", "2"].map(|jobs| {
            let mut values: Vec<f64> =
                runs.iter().filter(|run| run["jobs"] == jobs).map(|run| number(run, column)).collect();
            assert_eq!(values.len(), 3);
            values.sort_by(f64::total_cmp);
            values[1]
        })
    })
}

fn has_delay(label: &str) -> bool {
    label.starts_with("delay") || label.ends_with("ms")
}

#[test]
fn comparison_of_jobs_matches_its_data() {
    let rows = read_rows("jobs.csv");
    let expected = ["slow-follower-short", "leader-or-follower"].map(|plan| {
        let delayed = rows.iter().filter(|row| row["plan"] == plan && has_delay(&row["label"]));
        let experiments = group(delayed, |a, b| a["label"] == b["label"]);
        let mut cells = Vec::new();
        for (column, tolerance) in [("median_ms", 0.05), ("p99_ms", 0.15)] {
            let medians = experiments.iter().filter_map(|runs| medians_by_jobs(runs, column));
            let mut ratios: Vec<f64> = medians.map(|[one, two]| two / one).collect();
            ratios.sort_by(f64::total_cmp);
            let agreeing = ratios.iter().filter(|&ratio| (ratio - 1.0).abs() <= tolerance).count();
            cells.push(format!("x{:.2} to x{:.2}", ratios[0], ratios[ratios.len() - 1]));
            cells.push(format!("{agreeing} of {}", ratios.len()));
        }
        let kept = experiments.iter().filter_map(|runs| medians_by_jobs(runs, "kept_percent"));
        let largest = kept.map(|[one, two]| (two - one).abs()).fold(0.0, f64::max);
        cells.push(format!("{largest:.1}"));
        cells
    });
    assert_eq!(table_below(&read("accuracy.md"), "One job against two"), expected);
}

#[test]
fn congestion_control_table_matches_its_data() {
    let csv = read("congestion-control.csv");
    let expected = ["cubic_rate200", "cubic_rate500", "bbr_rate200"].map(|clients| {
        [10, 20, 30].map(|loss| match repeats(&csv, &format!("{clients}_loss{loss}"), "last_third_failed_percent") {
            [_, _, 0.0] => "none".to_owned(),
            [low, middle, high] => format!("{low:.0}, {middle:.0}, {high:.0}"),
        })
    });
    assert_eq!(first_table(&read("congestion-control.md")), expected);
}

#[test]
fn placement_table_matches_its_data() {
    let csv = read("placement.csv");
    let expected = ["follower", "leader"].map(|slow| {
        ["target", "healthy-follower", "round-robin"].map(|attach| {
            let label = format!("slow-{slow}_all_at-{attach}");
            let [median] = repeats(&csv, &label, "median_ms");
            let [p90] = repeats(&csv, &label, "p90_ms");
            format!("{median:.1} / {p90:.1}")
        })
    });
    assert_eq!(table_below(&read("leader-or-follower.md"), "Who notices a slow member?"), expected);
}

/// Formats the percentage of the throughput that remained in four runs, with its 95 % interval.
fn remaining_throughput(file: &str, family: &str, delay_ms: u32) -> String {
    // Student's t for three degrees of freedom.
    const T: f64 = 3.1824;
    let (mean, error) = log_mean(&repeats::<4>(&read(file), &format!("{family}_{delay_ms}ms"), "share"));
    let [share, low, high] = [mean, mean - T * error, mean + T * error].map(|log| 100.0 * log.exp());
    format!("{share:.1} ({low:.1} to {high:.1})")
}

/// Returns the writes per millisecond of three clients, by the formulas of leader-or-follower.md.
fn predicted_throughput(family: &str, delay_ms: u32) -> f64 {
    let added_ms = 2.0 * f64::from(delay_ms);
    let times_ms = match family {
        "leader" | "pinned-leader" => [11.0, 21.0, 21.0].map(|healthy_ms| healthy_ms + added_ms),
        "follower" | "pinned-follower" => [11.0, 21.0, 21.0 + added_ms],
        _ => [21.0; 3],
    };
    if family.starts_with("pinned") {
        times_ms.iter().map(|ms| 1.0 / ms).sum()
    } else {
        9.0 / times_ms.iter().sum::<f64>()
    }
}

#[test]
fn leader_or_follower_table_matches_its_formulas_and_data() {
    let mut expected = Vec::new();
    for family in ["leader", "follower", "pinned-leader", "pinned-follower", "unused-follower"] {
        let delays_ms: &[u32] = if family.starts_with("pinned") { &[20, 100] } else { &[5, 20, 100] };
        expected.extend(delays_ms.iter().map(|&delay_ms| {
            [
                format!("{delay_ms} ms"),
                format!("{:.1}", 100.0 * predicted_throughput(family, delay_ms) / predicted_throughput(family, 0)),
                remaining_throughput("leader-or-follower.csv", family, delay_ms),
                remaining_throughput("leader-or-follower-one-cpu.csv", family, delay_ms),
            ]
        }));
    }
    assert_eq!(first_table(&read("leader-or-follower.md")), expected);
}

#[test]
fn readme_repeats_the_study_of_leader_and_follower() {
    let readme = read("../../README.md").replace(" %", "");
    let expected = ["leader", "follower", "pinned-follower", "unused-follower"]
        .map(|family| [20, 100].map(|delay_ms| remaining_throughput("leader-or-follower.csv", family, delay_ms)));
    let section = readme.split_once("## Which is worse").unwrap().1;
    assert_eq!(first_table(section), expected);
}

#[test]
fn comparison_with_etcdctl_matches_its_data() {
    let csv = read("study.csv");
    let expected =
        ["baseline", "delay10_full", "delay100_full", "loss5_full", "loss10_full", "loss20_full"].map(|label| {
            ["ops_per_s", "median_ms", "p99_ms"].map(|column| {
                let [low, _, high] = repeats(&csv, label, column).map(f64::round);
                if low == high { low.to_string() } else { format!("{low} to {high}") }
            })
        });
    let page = read("study.md");
    // The first column of numbers is the earlier study's.
    assert_eq!(first_table(&page).iter().map(|row| &row[1..]).collect::<Vec<_>>(), expected);
}

#[test]
fn intervals_table_matches_its_data() {
    let rows = read_rows("intervals.csv");
    let expected = ["ops_per_s", "response_due_p50_ms", "response_due_p99_ms"].map(|quantity| {
        let [low, high] = ["low", "high"].map(|end| format!("{quantity}_ratio_{end}"));
        let intervals = rows.iter().filter(|row| !row[&low].is_empty());
        let misses = intervals.clone().filter(|row| number(row, &low) > 1.0 || number(row, &high) < 1.0);
        [format!("{} of {}", misses.count(), intervals.count())]
    });
    assert_eq!(table_below(&read("accuracy.md"), "Statistics"), expected);
}

#[test]
fn comparison_with_benchmark_matches_its_data() {
    let rows = read_rows("client.csv");
    let expected = ["rate4000", "clients16", "clients128", "clients1000"].map(|label| {
        let cells = ["cpu_us", "puts_per_s"].map(|column| {
            let [_, _, median, _, _] = repeats(&read("client.csv"), label, column);
            let turns = rows.iter().filter(|row| row["label"] == label);
            let other = format!("other_{column}");
            let mut ratios: Vec<_> = turns.map(|row| number(row, column) / number(row, &other)).collect();
            ratios.sort_by(f64::total_cmp);
            [format!("{median:.0}"), format!("{:.2} ({:.2} to {:.2})", ratios[2], ratios[0], ratios[4])]
        });
        cells.concat()
    });
    assert_eq!(table_below(&read("accuracy.md"), "Recording"), expected);
}

/// Returns the 95 % interval of the ratio of two geometric means, as tests/benches/calibration does.
fn calibration_interval([ours, reference]: [Vec<f64>; 2]) -> [f64; 2] {
    let t = match ours.len() {
        1 => return [0.0, f64::INFINITY],
        2 => 4.30,
        3 => 2.78,
        5 => 2.31,
        8 | 9 => 2.14,
        runs => panic!("add Student's t for {runs} runs"),
    };
    let (our_mean, our_error) = log_mean(&ours);
    let (reference_mean, reference_error) = log_mean(&reference);
    let ratio = (our_mean - reference_mean).exp();
    let factor = (t * our_error.hypot(reference_error)).exp();
    [ratio / factor, ratio * factor]
}

fn judge_calibration(case: &[&Row], variants: [&str; 2]) -> &'static str {
    let intervals = ["mean_ms", "per_s"].map(|column| {
        calibration_interval(variants.map(|variant| {
            case.iter().filter(|row| row["variant"] == variant).map(|row| number(row, column)).collect()
        }))
    });
    if intervals.iter().all(|&[low, high]| low >= 0.8 && high <= 1.25) {
        "agree"
    } else if intervals.iter().any(|&[low, high]| high < 0.8 || low > 1.25) {
        "differ"
    } else {
        "undecided"
    }
}

#[test]
fn calibration_table_matches_its_data() {
    let rows = read_rows("calibration.csv");
    let mut expected = Vec::new();
    for variants in [["recorder", "go"], ["queue", "netem"]] {
        for has_loss in [false, true] {
            let runs = rows.iter().filter(|row| variants.contains(&row["variant"].as_str()));
            let runs = runs.filter(|row| row["fault"].starts_with("loss") == has_loss);
            let cases = group(runs, |a, b| ["fault", "kind", "value_bytes"].iter().all(|&key| a[key] == b[key]));
            expected.push(["agree", "undecided", "differ"].map(|result| {
                cases.iter().filter(|case| judge_calibration(case, variants) == result).count().to_string()
            }));
        }
    }
    let page = read("accuracy.md");
    assert_eq!(table_below(&page, "Calibration").iter().map(|row| &row[1..]).collect::<Vec<_>>(), expected);
}

#[test]
fn every_study_names_its_version_build_and_machine() {
    for page in pages().iter().filter(|page| page.parent().unwrap().ends_with("results")) {
        let text = fs::read_to_string(page).unwrap();
        let mut paragraphs = text.split("\n\n").map(|paragraph| paragraph.replace('\n', " "));
        let is_named =
            paragraphs.any(|text| ["with Laggard 0.", "build", "cores"].iter().all(|part| text.contains(part)));
        assert!(is_named, "{}", page.display());
    }
}
