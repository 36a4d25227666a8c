//! Checks the main tables of the studies against their data.

use std::fs;

use end_to_end::workspace;

fn read(file: &str) -> String {
    fs::read_to_string(workspace().join("docs/results").join(file)).unwrap()
}

/// Returns the rows of a page's first table, without the header and the first column.
fn first_table(page: &str) -> Vec<Vec<&str>> {
    let rows = page.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    rows.skip(2).map(|row| row.split_terminator('|').skip(2).map(str::trim).collect()).collect()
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
fn congestion_control_table_matches_its_data() {
    let csv = read("congestion-control.csv");
    let expected = ["cubic_rate20", "cubic_rate200", "cubic_rate500", "bbr_rate200"].map(|clients| {
        [10, 20, 30, 40].map(|loss| {
            let label = format!("{clients}_loss{loss}");
            let (suffix, note) = if csv.contains(&format!("{label}_long")) { ("_long", " (90 s)") } else { ("", "") };
            match repeats(&csv, &format!("{label}{suffix}"), "last_third_failed_percent") {
                [_, _, 0.0] => format!("none{note}"),
                [low, middle, high] => format!("{low:.0}, {middle:.0}, {high:.0}{note}"),
            }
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
    assert_eq!(first_table(&read("placement.md")), expected);
}

#[test]
fn leader_or_follower_table_matches_its_data() {
    // Student's t for a 95 % interval with two degrees of freedom.
    const T: f64 = 4.3027;
    let csv = read("leader-or-follower.csv");
    let expected = [1, 5, 20, 100].map(|delay_ms| {
        ["leader", "follower", "unused-follower"].map(|slow| {
            let logs = repeats::<3>(&csv, &format!("{slow}_{delay_ms}ms"), "share").map(f64::ln);
            let mean = logs.iter().sum::<f64>() / 3.0;
            let variance = logs.iter().map(|log| (log - mean).powi(2)).sum::<f64>() / 2.0;
            let error = T * (variance / 3.0).sqrt();
            let [share, low, high] = [mean, mean - error, mean + error].map(|log| 100.0 * log.exp());
            format!("{share:.0} ({low:.0} to {high:.0})")
        })
    });
    assert_eq!(first_table(&read("leader-or-follower.md")), expected);
}

/// Describes the smallest of five doubling faults at which a column is above zero. The table shows `scale` times the fault.
fn threshold(csv: &str, family: &str, column: &str, first_ms: u32, scale: f64) -> String {
    let values_ms = [1, 2, 4, 8, 16].map(|factor| factor * first_ms);
    let shown_s = values_ms.map(|ms| scale * f64::from(ms) / 1000.0);
    match values_ms.iter().position(|ms| repeats(csv, &format!("{family}_{ms}"), column) != [0.0]) {
        Some(index) => format!("{} s ({} s)", shown_s[index], shown_s[index - 1]),
        None => format!("not up to {} s", shown_s[4]),
    }
}

#[test]
fn applications_table_matches_its_data() {
    let csv = read("applications.csv");
    let faults = [("fsync_leader", 250, 500, 1.0), ("fsync_all", 250, 500, 1.0), ("delay_all", 125, 125, 2.0)];
    let expected = faults.map(|(fault, kubernetes_ms, patroni_ms, scale)| {
        [
            threshold(&csv, &format!("kubernetes_{fault}"), "failed", kubernetes_ms, scale),
            threshold(&csv, &format!("kubernetes_{fault}"), "exits", kubernetes_ms, scale),
            threshold(&csv, &format!("patroni_{fault}"), "inactive_s", patroni_ms, scale),
        ]
    });
    let page = read("applications.md");
    assert_eq!(Vec::from_iter(first_table(&page).iter().map(|row| &row[..3])), expected);
}

#[test]
fn readme_repeats_the_study_of_leader_and_follower() {
    let readme = read("../../README.md").replace(" %", "");
    assert_eq!(first_table(&readme), first_table(&read("leader-or-follower.md"))[2..]);
}
