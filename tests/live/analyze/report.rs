//! The report of a recorded sweep in a real browser: on a screen, on a phone, and on paper.

use std::fs;
use std::path::{Path, PathBuf};

use end_to_end::chromium::Browser;
use end_to_end::recorded::SWEEPS;
use end_to_end::{Workplace, chromium, run, workspace};
use run_folder::RunFolder;
use serde_json::{Value, json};

/// The widths of screens in pixels, and how wide a printed page is between its margins (A4 with 12 mm).
const DESKTOP: u32 = 1280;
const PHONE: u32 = 390;
const PAPER: u32 = 703;

#[test]
fn a_recorded_sweep_becomes_a_page_for_screens_phones_and_paper() {
    let place = Workplace::with_runs(SWEEPS, &["baseline", "slowleader_full20ms", "slowleader_mid20ms"]);
    let selected = "20261224_020448_leader";
    let printed = run(&mut place.analyze(&format!("report --sweep {selected}"))).expect_code(0);
    let page = place.path().join(printed.stdout.trim());
    let text = fs::read_to_string(&page).expect("the printed path is a file");

    let mut runs = RunFolder::list(&place.results()).expect("runs");
    let sweep = |run: &RunFolder| run.manifest().expect("a manifest").sweep.expect("a sweep").sweep;
    runs.retain(|run| sweep(run) == selected);
    assert_eq!(runs.len(), 12, "three repeats of two labels, each with two baselines");
    for run in &runs {
        assert!(text.contains(&run.name()), "{} is not in the page", run.name());
    }
    assert!(text.contains("iptables -t mangle -A") && text.contains("TCP connects"), "the evidence of the faults");
    assert!(text.len() < 2_000_000, "{} bytes for twelve runs", text.len());

    if chromium::is_there() {
        on_screens(&place, &text);
        on_paper(&place, &page, &text);
    }
}

#[test]
fn a_reader_follows_links_sorts_and_saves() {
    if !chromium::is_there() {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let markup = "<img src=\"http:127.0.0.1:9\" onerror=alert(1)><script>alert(2)<!--";
    let bundle = folder.path().join(markup).join("levels.tar.zst");
    fs::create_dir(bundle.parent().unwrap()).unwrap();
    fs::copy(workspace().join("docs/pictures/levels.tar.zst"), &bundle).unwrap();
    let page = folder.path().join("report.html");
    let place = Workplace::new();
    let words = format!("{markup}--></script></title>");
    let mut report = place.analyze("report");
    run(report.arg(&bundle).args(["--title", &words, "--note", &words, "--output"]).arg(&page)).expect_code(0);
    let export = run(place.analyze("verdict --overview --format csv").arg(&bundle)).expect_code(0).stdout;

    let mut browser = Browser::start();
    browser.open(&page, "");
    let texts =
        browser.evaluate("[document.title, ...['h1', '.note'].map((name) => document.querySelector(name).innerText)]");
    assert_eq!(texts, json!([words, words, words]));
    assert_eq!(browser.evaluate("document.querySelectorAll('img, script').length"), 1);

    // The p99s are in ms and in s, and some are bounds.
    let p99s = "[...document.querySelector('table').tBodies[0].rows].map((row) => row.cells[2].innerText)";
    let recorded = browser.evaluate(p99s);
    let mut sorted = vec!["49 ms", "80 ms", "108 ms", "263 ms", "566 ms", "> 1.2 s", "1.3 s", "1.4 s", "> 1.4 s"];
    sorted.extend(["> 1.9 s", "> 2.0 s"]);
    browser.click("table th:nth-child(3) button");
    assert_eq!(browser.evaluate(p99s), json!(sorted));
    browser.click("table th:nth-child(3) button");
    sorted.reverse();
    assert_eq!(browser.evaluate(p99s), json!(sorted));
    browser.click("table th:nth-child(3) button");
    assert_eq!(browser.evaluate(p99s), recorded);

    let (name, saved) = browser.save("a[download$='-overview.csv']");
    let prefix = name.strip_suffix("overview.csv").unwrap();
    assert_eq!(saved, export);
    let (name, svg) = browser.save("#figure-1 .wide .save");
    assert_eq!(name, format!("{prefix}figure-1.svg"));
    let svg = roxmltree::Document::parse(&svg).unwrap();
    assert!(svg.descendants().any(|node| node.text().is_some_and(|text| text.trim() == "packet loss (%)")));
    let text: String = svg.descendants().filter(|node| node.is_text()).filter_map(|node| node.text()).collect();
    assert!(text.contains("onerror=alert(1)"), "the page's title is missing: {text}");

    let target = "{ const target = document.querySelector(':target');
                    const top = target.getBoundingClientRect().top;
                    [target.id, target.querySelector('svg').checkVisibility() && top > 0 && top < innerHeight] }";
    browser.click("table tr:nth-child(7) a");
    assert_eq!(browser.evaluate(target), json!(["experiment-loss20_mid", true]));
    browser.click(":target table a");
    assert_eq!(browser.evaluate(target), json!(["run-20270102_115437_loss20_mid", true]));
    assert_eq!(browser.evaluate("document.querySelector('nav').getBoundingClientRect().top"), 0);
    browser.click("#figure-1 a[href$=loss30_mid]");
    assert_eq!(browser.evaluate(target), json!(["experiment-loss30_mid", true]));

    let requests = browser.events("Network.requestWillBeSent");
    let urls: Vec<_> = requests.iter().map(|request| &request["request"]["url"]).collect();
    assert_eq!(urls, [&json!(format!("file://{}", page.display()))]);
    for problem in ["Log.entryAdded", "Runtime.exceptionThrown", "Page.javascriptDialogOpening"] {
        assert_eq!(browser.events(problem), [] as [&Value; 0], "{problem}");
    }
    let injected = "document.body.append(Object.assign(document.createElement('script'), {text: 'window.ran = 1'})); \
                    window.ran ?? 0";
    assert_eq!(browser.evaluate(injected), 0, "the policy allows no other script");

    let sent = folder.path().join("sent.html");
    fs::copy(&page, &sent).unwrap();
    browser.open(&sent, "#run-20270102_115437_loss20_mid");
    assert_eq!(browser.evaluate(target), json!(["run-20270102_115437_loss20_mid", true]));
}

#[test]
fn each_saved_csv_has_the_rows_and_columns_of_its_table() {
    if !chromium::is_there() {
        return;
    }
    let place = Workplace::new();
    let mut report = place.analyze("report --output report.html");
    run(report.arg(workspace().join("tests/fixtures/pinned.tar.zst"))).expect_code(0);
    let mut browser = Browser::start();
    browser.open(&place.path().join("report.html"), "");
    browser.evaluate("document.querySelectorAll('details').forEach((folded) => (folded.open = true)); 0");
    let count = browser.evaluate("document.querySelectorAll('.table').length").as_u64().unwrap();
    assert!(count >= 10, "{count} tables");
    for number in 1..=count {
        let (name, csv) = browser.save(&format!("#table-{number} .save"));
        assert!(name.starts_with("laggard-") && name.ends_with(&format!("-table-{number}.csv")), "{name}");
        let mut cells = |rows: &str| -> Vec<Vec<String>> {
            let rows =
                format!("[...document.getElementById('table-{number}').parentElement.querySelectorAll('{rows}')]");
            serde_json::from_value(
                browser.evaluate(&format!("{rows}.map((row) => [...row.cells].map((cell) => cell.innerText))")),
            )
            .unwrap()
        };
        let shown = [cells("thead tr:last-child"), cells("tbody tr:not(.group)")].concat();
        let saved = read_csv(&csv);
        assert_eq!(saved.len(), shown.len(), "{name}");
        for (saved, shown) in saved.iter().zip(&shown) {
            // A group's name precedes its rows, a shared heading precedes a column's, and a quote precedes a formula.
            assert!((0..=1).contains(&(saved.len() - shown.len())), "{name}: {saved:?}");
            let mut pairs = saved.iter().rev().zip(shown.iter().rev());
            assert!(pairs.all(|(saved, shown)| saved.ends_with(shown.trim())), "{name}: {saved:?} is not {shown:?}");
        }
    }
}

fn read_csv(text: &str) -> Vec<Vec<String>> {
    let reader = csv::ReaderBuilder::new().has_headers(false).from_reader(text.as_bytes());
    reader.into_deserialize().map(Result::unwrap).collect()
}

/// Measures the page as it stands on screens, folded and unfolded.
fn on_screens(place: &Workplace, text: &str) {
    let frame =
        |name: &str, width: u32, unfold: bool| json!({"name": name, "width": width, "text": text, "unfold": unfold});
    let frames = [
        frame("desktop", DESKTOP, false),
        frame("phone", PHONE, false),
        frame("desktop, unfolded", DESKTOP, true),
        frame("phone, unfolded", PHONE, true),
    ];
    let pictures = text.matches("<svg").count();
    assert!(pictures >= 4, "{pictures} figures");
    for seen in measured(place, &frames) {
        let name = seen["name"].as_str().expect("a name");
        assert_eq!(seen["inner_width"], seen["width"], "{name}: the frame is as wide as asked");
        assert!(pixels(&seen["scroll_width"]) <= pixels(&seen["width"]), "{name}: the page overflows: {seen}");
        assert_eq!(seen["beyond"], json!([]), "{name}: beyond the edge");
        if seen["width"] != PHONE {
            assert_eq!(seen["cut_tables"], json!([]), "{name}");
        }
        assert!(seen["smallest_letters"][0].as_f64().expect("a size") >= 10.5, "{name}: {}", seen["smallest_letters"]);
        let sizes = seen["pictures"].as_array().expect("pictures");
        assert_eq!(sizes.len(), pictures, "{name}");
        // The opening plot is drawn at two widths, of which one is shown.
        let sizes: Vec<&Value> = sizes.iter().filter(|size| size[0] != 0).collect();
        assert_eq!(sizes.len(), pictures - 1, "{name}");
        assert!(pixels(&sizes[0][0]) <= pixels(&seen["width"]), "{name}: the opening plot fits: {}", sizes[0]);
        assert!(pixels(&seen["first_figure_bottom"]) < 700.0, "{name}: it is on the first screen: {seen}");
        for size in sizes {
            assert!(pixels(&size[0]) > 300.0 && pixels(&size[1]) > 100.0, "{name}: {size}");
        }
        assert_eq!(seen["twice"], json!([]), "{name}: ids");
        assert_eq!(seen["dead_links"], json!([]), "{name}: links");
        assert_eq!(seen["loaded"], json!([]), "{name}: what was loaded beside the page");
        assert_eq!(seen["scheme"], "light only", "{name}");
        let folded: Vec<f64> = seen["folded"].as_array().expect("details").iter().map(pixels).collect();
        assert!(folded.len() >= 12, "{name}: {} places to unfold", folded.len());
        let is_open = name.ends_with("unfolded");
        assert!(folded.iter().all(|&height| (height > 20.0) == is_open), "{name}: {folded:?}");
    }
}

fn pixels(length: &Value) -> f64 {
    length.as_f64().unwrap_or_else(|| panic!("a length was not measured: {length}"))
}

/// Prints the page, and measures it with the rules for paper.
fn on_paper(place: &Workplace, page: &Path, text: &str) {
    let pdf = place.path().join("report.pdf");
    chromium::print(page, &pdf);
    let bytes = fs::read(&pdf).expect("a PDF");
    let pages = String::from_utf8_lossy(&bytes).matches("/Type /Page\n").count();
    assert!((5..20).contains(&pages), "{pages} pages for twelve runs");

    assert_eq!(text.matches("@media print").count(), 1);
    let paper = text.replace("@media print", "@media all");
    let frames = [json!({"name": "paper", "width": PAPER, "text": paper, "unfold": false})];
    let seen = &measured(place, &frames)[0];
    assert!(pixels(&seen["scroll_width"]) <= pixels(&seen["width"]), "the page overflows: {seen}");
    let fits = |width: &Value| pixels(width) <= f64::from(PAPER);
    assert!(seen["tables"].as_array().expect("tables").iter().all(fits), "tables are cut: {}", seen["tables"]);
    assert!(seen["pictures"].as_array().expect("pictures").iter().all(|size| fits(&size[0])), "{}", seen["pictures"]);
    let folded = seen["folded"].as_array().expect("details");
    let printed = folded.iter().filter(|height| pixels(height) > 20.0).count();
    assert_eq!(printed, text.matches("<details class=\"experiment\"").count(), "only experiments unfold: {folded:?}");
}

/// Has Chromium lay the page out in frames, and gives what it measured.
fn measured(place: &Workplace, frames: &[Value]) -> Vec<Value> {
    let script = fs::read_to_string(workspace().join("tests/fixtures/measure_page.js")).expect("the script");
    // Nothing of the page's text may end the script.
    let frames = Value::from(frames.to_vec()).to_string().replace('<', "\\u003c");
    let harness = format!(
        "<!DOCTYPE html><meta charset=utf-8><title>measuring</title><body><script>const FRAMES = {frames};\n{script}</script>"
    );
    let file: PathBuf = place.path().join("measure.html");
    fs::write(&file, harness).expect("a file");
    let seen = chromium::open(&file);
    // The script's own message shows that messages are seen; any other one is the page's, and would be an error.
    assert_eq!(seen.console.len(), 1, "{:?}", seen.console);
    assert!(seen.console[0].contains("measured"), "{:?}", seen.console);
    let result = seen.dom.split_once("<pre id=\"result\">").and_then(|(_, rest)| rest.split_once("</pre>"));
    let result = result.expect("the script wrote its result").0;
    let result = result.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
    serde_json::from_str(&result).expect("JSON")
}
