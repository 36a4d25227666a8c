//! Measures the queue shaper from outside, by `make bench-shaper`: no packet may be lost, early or reordered, and the
//! loss rate must be as requested. Lateness of packets is not checked, because it depends on the machine.

use std::process::Command;

use end_to_end::binaries;

/// The benchmark's Markdown.
fn measured(arguments: &[&str]) -> String {
    let finished = Command::new(&binaries().shaper).args(arguments).output().expect("the benchmark was built");
    let said = String::from_utf8_lossy(&finished.stdout).into_owned();
    assert!(finished.status.success(), "{said}{}", String::from_utf8_lossy(&finished.stderr));
    said
}

/// The rows of a table, by its headings.
fn rows<'a>(markdown: &'a str, title: &str) -> Vec<Vec<(&'a str, &'a str)>> {
    let cells = |line: &'a str| -> Vec<&'a str> { line.trim_matches('|').split('|').map(str::trim).collect() };
    let section = markdown.split("\n## ").find(|section| section.starts_with(title));
    let section = section.unwrap_or_else(|| panic!("no {title} in {markdown}"));
    let mut lines = section.lines().filter(|line| line.starts_with('|'));
    let headings = cells(lines.next().expect("headings"));
    let rows = lines.skip(1).map(|line| headings.iter().copied().zip(cells(line)).collect::<Vec<_>>());
    let rows: Vec<_> = rows.collect();
    assert!(!rows.is_empty(), "{title} is empty in {markdown}");
    rows
}

fn number(row: &[(&str, &str)], heading: &str) -> f64 {
    let cell = row.iter().find(|(name, _)| *name == heading).unwrap_or_else(|| panic!("no {heading} in {row:?}"));
    cell.1.parse().unwrap_or_else(|_| panic!("no number of {heading} in {row:?}"))
}

mod alone {
    use super::*;

    #[test]
    fn no_packet_is_lost_early_or_overtaken() {
        let said = measured(&["--quick", "--only", "delay,jitter,loss,rate,edges,cost"]);
        let delays = rows(&said, "Delay");
        assert_eq!(delays.len(), 3);
        for row in &delays {
            assert!(number(row, "packets") >= 400.0, "{row:?}");
            for count in ["lost", "early", "overtaken"] {
                assert_eq!(number(row, count), 0.0, "{count}: {row:?}");
            }
        }
        let jitters = rows(&said, "Jitter");
        assert_eq!(
            jitters.iter().map(|row| row[0].1).collect::<Vec<_>>(),
            ["uniform", "normal", "pareto", "paretonormal"]
        );
        for row in &jitters {
            assert_eq!(number(row, "lost"), 0.0, "{row:?}");
            // A busy machine makes delays differ more, never less.
            assert!(number(row, "deviation") > 0.5 * number(row, "deviation asked"), "{row:?}");
        }
        for row in rows(&said, "Loss") {
            assert!(row.contains(&("asked is within", "yes")), "{row:?}");
            assert_eq!((number(&row, "lost otherwise"), number(&row, "overtaken")), (0.0, 0.0), "{row:?}");
        }
        for none in ["packets: lost 0;", "but not held 0,", "held when the end was asked for 0,"] {
            assert!(said.contains(none), "no {none:?} in {said}");
        }
        for row in rows(&said, "Rate") {
            assert_eq!((number(&row, "lost"), number(&row, "overtaken")), (0.0, 0.0), "{row:?}");
            // Twice as much is sent; only a first packet that is late makes it more than asked.
            assert!(number(&row, "error %") < 50.0, "{row:?}");
        }
        for row in rows(&said, "Cost") {
            assert_eq!(number(&row, "lost"), 0.0, "{row:?}");
        }
    }
}
