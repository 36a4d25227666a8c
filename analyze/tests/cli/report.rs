//! `analyze report` on runs with known rows, read with a separate XML parser.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use percent_encoding::percent_decode_str;
use roxmltree::{Document, Node, ParsingOptions};
use run_folder::{FaultEvent, Manifest, RunFolder, Status, reader};

use crate::planted::{
    S, analyze, analyze_in, plant, plant_faults, plant_leaders, put, slow_middle, small_sweep, sweep, without_plan_note,
};

/// Runs `analyze report` and gives its exit code, the page, and what was said beside it.
fn report(results: &Path, args: &[&str]) -> (i32, String, String) {
    let (code, out, err) = analyze_in(results, &[&["report"], args].concat());
    let page = fs::read_to_string(out.trim_end()).unwrap_or_else(|error| panic!("{out:?}: {error}: {err}"));
    (code, page, err)
}

fn parsed(page: &str) -> Document<'_> {
    Document::parse_with_options(page, ParsingOptions { allow_dtd: true, ..ParsingOptions::default() })
        .unwrap_or_else(|error| panic!("not well-formed: {error}"))
}

fn named<'a>(page: &'a Document<'_>, name: &'static str) -> impl Iterator<Item = Node<'a, 'a>> {
    page.descendants().filter(move |node| node.tag_name().name() == name)
}

fn by_id<'a>(page: &'a Document<'_>, id: &str) -> Option<Node<'a, 'a>> {
    page.descendants().find(|node| node.attribute("id") == Some(id))
}

fn text(node: Node<'_, '_>) -> String {
    node.descendants().filter(Node::is_text).filter_map(|node| node.text()).collect()
}

#[test]
fn the_page_needs_nothing_else_and_everything_in_it_can_be_reached() {
    let results = tempfile::tempdir().expect("a folder");
    small_sweep(results.path(), "20270115_080000_slow", 2, 0);
    let (code, page, err) = report(results.path(), &[]);
    assert_eq!((code, without_plan_note(&err).as_str()), (0, ""));
    let tree = parsed(&page);
    assert_eq!(tree.root_element().attribute("lang"), Some("en"));

    assert_eq!(named(&tree, "script").count(), 1);
    for forbidden in ["link", "img", "iframe", "object", "embed", "audio", "video", "form", "base"] {
        assert_eq!(named(&tree, forbidden).count(), 0, "{forbidden}");
    }
    let ids: Vec<&str> = tree.descendants().filter_map(|node| node.attribute("id")).collect();
    let distinct: BTreeSet<&str> = ids.iter().copied().collect();
    assert_eq!(ids.len(), distinct.len(), "ids occur once");
    for node in tree.descendants().filter(Node::is_element) {
        for attribute in node.attributes() {
            let (name, value) = (attribute.name(), attribute.value());
            assert!(!name.starts_with("on"), "{name}={value}");
            assert!(!matches!(name, "src" | "srcset" | "data" | "action" | "background" | "poster"), "{name}={value}");
            if name == "href" && !value.starts_with("data:text/csv;") {
                let target = value.strip_prefix('#').unwrap_or_else(|| panic!("{value} leads out of the page"));
                assert!(distinct.contains(target), "{value} leads nowhere");
            }
            if name == "aria-labelledby" {
                assert!(value.split(' ').all(|id| distinct.contains(id)), "{value} names nothing");
            }
        }
    }
    for style in named(&tree, "style").map(text) {
        assert!(!style.contains("url(") && !style.contains("@import") && !style.contains("@font-face"));
    }
    for svg in named(&tree, "svg") {
        let is_named = |name: &str| svg.children().any(|node| node.has_tag_name(("http://www.w3.org/2000/svg", name)));
        assert!(is_named("title") && is_named("desc"), "a figure says what it shows");
    }
    let levels: Vec<u32> =
        tree.descendants().filter_map(|node| node.tag_name().name().strip_prefix('h')?.parse().ok()).collect();
    assert_eq!(levels.iter().filter(|&&level| level == 1).count(), 1);
    assert!(levels.windows(2).all(|pair| pair[1] <= pair[0] + 1), "no level of headings is skipped: {levels:?}");
}

#[test]
fn every_section_is_there_in_reading_order() {
    let results = tempfile::tempdir().expect("a folder");
    small_sweep(results.path(), "20270115_080000_slow", 2, 0);
    let (_, page, _) = report(results.path(), &["--sweep", "latest"]);
    let tree = parsed(&page);
    let anchors: Vec<&str> = named(&tree, "h2").filter_map(|node| node.attribute("id")).collect();
    // The planted sweep has no plan, which is noted under left-out.
    assert_eq!(
        anchors,
        ["short", "verdicts", "performance", "recovery", "experiment", "runs", "data", "left-out", "methods"]
    );
    let linked: Vec<&str> = named(&tree, "nav")
        .flat_map(|nav| nav.descendants())
        .filter_map(|node| node.attribute("href")?.strip_prefix('#'))
        .collect();
    assert_eq!(linked, anchors, "the table of contents has them all");
    for anchor in ["effects", "severity", "levels", "experiment-delay20_mid", "experiment-baseline"] {
        assert!(by_id(&tree, anchor).expect(anchor).descendants().any(|node| node.has_tag_name("figure")), "{anchor}");
    }
    for anchor in ["checks", "detection", "causes", "runs", "glossary", "again"] {
        assert!(by_id(&tree, anchor).is_some(), "{anchor}");
    }
    for run in RunFolder::list(results.path()).expect("runs") {
        let id = format!("run-{}", run.name());
        assert!(by_id(&tree, &id).expect(&id).descendants().any(|node| node.has_tag_name("figure")), "{id}");
    }
}

#[test]
fn omits_fault_topics_without_a_fault() {
    let results = tempfile::tempdir().expect("a folder");
    plant(results.path(), "baseline", &slow_middle(), false, |_| {});
    let (_, page, _) = report(results.path(), &[]);
    let tree = parsed(&page);
    for anchor in ["severity", "recovery", "detection", "causes"] {
        assert!(by_id(&tree, anchor).is_none(), "{anchor}");
    }
    assert!(by_id(&tree, "experiment-baseline").is_some());
}

#[test]
fn numbers_are_those_of_the_tables() {
    let results = tempfile::tempdir().expect("a folder");
    sweep(results.path(), "20270115_080000_slow", 2, 0);
    let (_, page, _) = report(results.path(), &[]);
    let tree = parsed(&page);
    let (_, json, _) = analyze_in(results.path(), &["delta", "--format", "json"]);
    let rows: Vec<serde_json::Value> = serde_json::from_str(&json).expect("JSON");
    let effects = by_id(&tree, "effects").expect("the effects");
    let table = effects.descendants().find(|node| node.has_tag_name("table")).expect("a table");
    let shown: Vec<Vec<String>> = table
        .descendants()
        .filter(|node| node.has_tag_name("tr"))
        .map(|row| row.children().filter(Node::is_element).map(text).collect())
        .collect();
    let mut compared = 0;
    for (metric, section) in
        [("response_due_p50_ms", "median"), ("response_due_p99_ms", "p99"), ("ops_per_s", "throughput")]
    {
        for row in rows.iter().filter(|row| row["kind"] == "all") {
            let Some(ratio) = row[format!("{metric}_ratio")].as_f64().filter(|_| !row["fault"].is_null()) else {
                continue;
            };
            let mut section = shown.iter().skip_while(|cells| cells[0] != section);
            let cells = section
                .find(|cells| row["label"] == cells[0] && cells[1] == "all")
                .unwrap_or_else(|| panic!("no row for {row}"));
            assert!(cells.iter().any(|cell| stands_for(cell, ratio)), "{metric} {ratio} is not in {cells:?}");
            compared += 1;
        }
    }
    assert!(compared >= 30, "{compared} numbers compared");
}

/// Whether a cell shows a ratio, rounded to the digits that it has.
fn stands_for(cell: &str, ratio: f64) -> bool {
    let decimals = cell.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    cell == format!("x{ratio:.decimals$}")
}

/// Runs a command that a page shows.
fn run_shown(command: &str, results: &Path, more: &[&str]) -> Vec<u8> {
    let words = command.split(' ').skip(1).map(|word| word.trim_matches('\''));
    let words = words.map(|word| if word == "DIR" { results.to_str().unwrap() } else { word });
    let output = analyze(&words.chain(more.iter().copied()).collect::<Vec<_>>());
    // Planted runs lack some files, which `check` notices.
    let code = if command.starts_with("analyze check") { 4 } else { 0 };
    assert_eq!(output.status.code(), Some(code), "{command}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

#[test]
fn saved_tables_equal_the_exports_and_the_commands_of_figures_work() {
    let results = tempfile::tempdir().unwrap();
    let results = results.path();
    small_sweep(results, "20270115_080000_slow", 2, 0);
    small_sweep(results, "20270117_080000_slow", 1, 2);
    crate::app::add_harmed_app(&plant(results, "lone", &slow_middle(), true, |_| {}));
    let (_, page, _) = report(results, &[]);
    let tree = parsed(&page);

    let files: Vec<_> = named(&tree, "a").filter(|link| link.has_attribute("download")).collect();
    let names: BTreeSet<_> = files.iter().filter_map(|link| link.attribute("download")).collect();
    assert!(names.len() >= 13, "{names:?}");
    for link in files {
        let command = text(link.parent().unwrap().next_sibling_element().unwrap());
        let saved: Vec<u8> = percent_decode_str(link.attribute("href").unwrap().split_once(',').unwrap().1).collect();
        assert!(saved == run_shown(&command, results, &[]), "{command}");
    }

    let commands = named(&tree, "code").filter(|code| code.attribute("class") == Some("command")).map(text);
    // One of each kind is enough.
    let by_kind: BTreeMap<_, _> = commands
        .map(|command| (command.split_once("--kind ").map(|(_, rest)| rest[..3].to_owned()), command))
        .collect();
    assert!(by_kind.len() >= 8, "{by_kind:?}");
    for command in by_kind.values() {
        run_shown(command, results, &["--output", results.join("plot.svg").to_str().unwrap()]);
    }
}

#[test]
fn a_large_page_has_every_verdict_but_plots_only_the_worst_experiments() {
    let results = tempfile::tempdir().unwrap();
    let requests = |slow_ns: i64| -> Vec<_> {
        (0..300).map(|index| put(index * S / 10, if (100..200).contains(&index) { slow_ns } else { S / 500 })).collect()
    };
    for number in 0..51 {
        let slow_ns = if number == 7 { S / 500 } else { S / 20 };
        for _ in 0..4 {
            plant(results.path(), &format!("case{number}"), &requests(slow_ns), true, |_| {});
        }
    }
    let (code, page, _) = report(results.path(), &[]);
    assert_eq!(code, 0);
    let tree = parsed(&page);
    let [harmless, harmful] = ["experiment-case7", "experiment-case50"].map(|id| by_id(&tree, id).unwrap());
    let figures = |section: Node<'_, '_>| section.descendants().filter(|node| node.has_tag_name("figure")).count();
    assert_eq!((figures(harmless), figures(harmful)), (0, 2));
    assert!(text(harmless).contains("analyze report --pattern 'case7' --dir DIR"), "{}", text(harmless));
    assert!(text(harmful).contains("Only the first 3 of 4 runs"), "{}", text(harmful));
    assert_eq!(named(&tree, "details").filter(|node| node.attribute("class") == Some("run")).count(), 50 * 3);
}

#[test]
fn an_unknown_confirmation_is_not_counted_as_a_failed_one() {
    let results = tempfile::tempdir().unwrap();
    for (confirmed, evidence) in [(Some(true), "seen"), (Some(false), "not seen"), (None, "")] {
        let run = plant(results.path(), "delay20_mid", &slow_middle(), true, |_| {});
        let fault = reader::faults(&run).unwrap().remove(0);
        plant_faults(&run, &[FaultEvent { confirmed, evidence: evidence.to_owned(), ..fault }]);
    }
    let (_, page, _) = report(results.path(), &[]);
    let tree = parsed(&page);
    let section = text(by_id(&tree, "experiment-delay20_mid").unwrap());
    let counts = "confirmed in 1 of 3 runs; unknown in 1 of 3 runs; not confirmed in 1 of 3 runs";
    assert!(section.contains(counts) && section.contains("delay20_mid: not seen"), "{section}");
}

#[test]
fn recorded_text_is_text() {
    let results = tempfile::tempdir().expect("a folder");
    let evil = "\"><script>alert(1)</script><img src=x onerror=alert(2)>'&amp;\u{1b}[31m\u{202e}";
    let steady: Vec<_> = (0..3000).map(|at| put(at * S / 100, S / 500)).collect();
    plant(results.path(), "baseline", &steady, false, |_| {});
    let run = plant(results.path(), "delay20_mid", &slow_middle(), true, |manifest: &mut Manifest| {
        manifest.warnings.push(evil.to_owned());
        manifest.cluster.flags.push(format!("--name={evil}"));
        manifest.cluster.members.iter_mut().for_each(|member| member.name += evil);
        manifest.cluster.etcd_version = evil.to_owned();
        manifest.host.cpu = evil.to_owned();
        manifest.generator.iter_mut().for_each(|generator| generator.client_saturated = Some(evil.to_owned()));
    });
    let faults = reader::faults(&run).expect("faults");
    let faults: Vec<FaultEvent> = faults
        .into_iter()
        .map(|fault| FaultEvent {
            commands: evil.to_owned(),
            evidence: evil.to_owned(),
            mechanism: evil.to_owned(),
            ..fault
        })
        .collect();
    plant_faults(&run, &faults);
    plant_leaders(&run, &[(0, 1), (12 * S, 2)]);
    let (code, page, _) = report(results.path(), &[]);
    assert_eq!(code, 0);
    let tree = parsed(&page);
    assert_eq!(named(&tree, "script").count() + named(&tree, "img").count(), 1, "only the page's own script");
    assert!(!page.contains(['\u{1b}', '\u{202e}']), "what cannot be seen is not in the page");
    let shown = "\"><script>alert(1)</script><img src=x onerror=alert(2)>'&amp;\u{fffd}[31m\u{fffd}";
    let texts: Vec<String> = tree.descendants().filter(Node::is_element).map(text).collect();
    let has = |prefix: &str| texts.iter().any(|text| *text == format!("{prefix}{shown}"));
    assert!(has("Warning: ") && has("") && texts.iter().any(|text| text.contains("leader changed")));
}

#[test]
fn sweeps_have_parts_of_their_own() {
    let results = tempfile::tempdir().expect("a folder");
    small_sweep(results.path(), "20270115_080000_slow", 2, 0);
    small_sweep(results.path(), "20270117_080000_slow", 2, 2);
    let (code, page, err) = report(results.path(), &["--pattern", "delay20*"]);
    assert_eq!((code, without_plan_note(&err).as_str()), (0, ""), "baselines are found though no pattern names them");
    let tree = parsed(&page);
    let parts: Vec<String> =
        named(&tree, "h2").filter(|node| node.attribute("class") == Some("part")).map(text).collect();
    assert_eq!(parts, ["Sweep 20270115_080000_slow", "Sweep 20270117_080000_slow"]);
    for anchor in ["part1-effects", "part2-effects", "methods"] {
        assert!(tree.descendants().any(|node| node.attribute("id") == Some(anchor)), "no {anchor}");
    }
    for anchor in ["part1-experiment-delay20_mid", "part2-experiment-delay20_mid"] {
        assert!(named(&tree, "a").any(|link| link.attribute("href") == Some(&format!("#{anchor}"))), "{anchor}");
    }
}

#[test]
fn commands_of_a_part_have_only_its_own_patterns() {
    let bundle = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../notebooks/data/recorded.tar.zst"));
    let folder = tempfile::tempdir().unwrap();
    let [page, plot] = ["report.html", "plot.svg"].map(|name| folder.path().join(name).display().to_string());
    run_shown("analyze report DIR --pattern slowleader_mid20ms --pattern delay20_mid", bundle, &["--output", &page]);
    let page = std::fs::read_to_string(page).unwrap();
    let tree = parsed(&page);
    let commands = named(&tree, "code").filter(|code| code.attribute("class") == Some("command")).map(text);
    let commands: BTreeSet<_> = commands.filter(|command| command.contains("--kind delta")).collect();
    assert_eq!(commands.len(), 2, "{commands:?}");
    for command in commands {
        run_shown(&command, bundle, &["--output", &plot]);
    }
}

#[test]
fn where_the_page_goes_and_what_is_left_out() {
    let results = tempfile::tempdir().expect("a folder");
    let steady: Vec<_> = (0..3000).map(|at| put(at * S / 100, S / 500)).collect();
    plant(results.path(), "baseline", &steady, false, |_| {});
    let run = plant(results.path(), "delay20_mid", &slow_middle(), true, |_| {});
    plant(results.path(), "delay20_mid", &slow_middle(), true, |manifest| manifest.status = Status::Running);
    let damaged = plant(results.path(), "delay20_mid", &slow_middle(), true, |_| {});
    fs::write(damaged.operations_parquet(), "PAR1").expect("a file");

    let (code, out, err) = analyze_in(results.path(), &["report", "--pattern", "delay*"]);
    assert_eq!(code, 1, "a run could not be read");
    let path = results.path().join("reports").join("delay.html");
    assert_eq!(Path::new(out.trim_end()), path);
    let page = fs::read_to_string(&path).expect("a page, of the other runs");
    let tree = parsed(&page);
    let left_out = named(&tree, "section").find(|node| node.attribute("aria-labelledby") == Some("left-out")).map(text);
    let left_out = left_out.expect("a section");
    assert!(left_out.contains("unfinished") && left_out.contains(&damaged.name()), "{left_out}");
    assert!(err.contains("unfinished") && err.contains(&damaged.name()), "{err}");

    let dir = run.dir().to_str().expect("a path");
    let output = analyze(&["report", "--dir", dir]);
    let beside = results.path().join("reports").join(format!("{}.html", run.name()));
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim_end(), beside.to_str().expect("a path"));
    assert!(!run.dir().join("reports").exists(), "a recording stays as it was recorded");

    let (code, out, err) =
        analyze_in(results.path(), &["report", "--pattern", "baseline", "--output", "/nonexistent/r.html"]);
    assert_eq!((code, out.as_str()), (1, ""));
    assert!(err.contains("/nonexistent/r.html") && err.contains("--output"), "{err}");
    let (code, ..) = analyze_in(results.path(), &["report", "--pattern", "loss*"]);
    assert_eq!(code, 3);
    let reports: Vec<_> = fs::read_dir(results.path().join("reports")).expect("a folder").flatten().collect();
    assert_eq!(reports.len(), 2, "nothing half-written: {reports:?}");
}
