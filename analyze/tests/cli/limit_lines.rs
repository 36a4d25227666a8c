//! `plot --limit`: a line at a latency or a throughput.

use std::fs;
use std::path::Path;

use run_folder::RunFolder;

use crate::pictures::plant_samples;
use crate::planted::analyze_in;
use crate::{Picture, results};

/// Returns the x of each line that is vertical and in ink.
fn vertical_lines(path: &Path) -> Vec<f64> {
    let text = fs::read_to_string(path).unwrap();
    let svg = roxmltree::Document::parse(&text).unwrap();
    let lines = svg.descendants().filter(|node| node.attribute("stroke") == Some("#222222"));
    let xs = lines.filter_map(|line| {
        let points = line.attribute("points")?.split_whitespace();
        let xs: Vec<f64> = points.map(|point| point.split_once(',').unwrap().0.parse().unwrap()).collect();
        xs.iter().all(|&x| x == xs[0]).then_some(xs[0])
    });
    xs.collect()
}

#[test]
fn each_kind_with_such_an_axis_draws_and_names_the_limit() {
    let results = results();
    let run = RunFolder::list(results.path()).unwrap().remove(1);
    plant_samples(&run);
    crate::app::add_harmed_app(&run);
    let path = results.path().join("limit.svg");
    let plot = |kind: &str, limit: &str| {
        analyze_in(run.dir(), &["plot", "--kind", kind, "--limit", limit, "--output", path.to_str().unwrap()])
    };
    let latencies = ["latency", "requests", "histogram", "cdf", "overview", "phases", "members", "app"];
    let cases = latencies.map(|kind| (kind, "<SLO>=0.1s", "<SLO> 100 ms"));
    let throughputs = ["throughput", "overview", "members"].map(|kind| (kind, "5000/s", "limit 5000 ops/s"));
    for (kind, limit, key) in cases.into_iter().chain(throughputs) {
        let (code, _, err) = plot(kind, limit);
        assert_eq!(code, 0, "{kind}: {err}");
        let picture = Picture::read(&path);
        assert!(picture.has(key), "{kind}: {:?}", picture.texts);
        if ["histogram", "cdf"].contains(&kind) {
            let tick = picture.x_of(&path, "100");
            assert!(vertical_lines(&path).iter().any(|x| (x - tick).abs() <= 1.0), "{kind}");
        }
    }

    fs::remove_file(&path).unwrap();
    for (kind, limit) in [("throughput", "50ms"), ("cdf", "100/s"), ("delta", "50ms")] {
        let (code, _, err) = plot(kind, limit);
        assert_eq!(code, 2, "{kind}");
        assert!(err.starts_with(&format!("error: --limit {limit}: no axis of this plot shows that value")), "{err}");
        assert!(!path.exists());
    }
}
