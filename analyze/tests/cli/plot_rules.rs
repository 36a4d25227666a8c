//! What holds in all kinds of plots: their marks, axes, baselines and sizes, and that they agree with the tables.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use run_folder::operation::{ErrorKind, Outcome};
use run_folder::{Operation, Status};

use crate::grouping::table;
use crate::planted::{MS, S, analyze_in, lost, plant, put, refusal, slow_middle};
use crate::{Picture, same};

const CLAIMS: &str = "tests/fixtures/claims.tar.zst";
const LEVELS: &str = "docs/pictures/levels.tar.zst";
const OVERLOAD: &str = "tests/fixtures/overload.tar.zst";

fn shipped(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Saves a plot, and returns its file and the messages.
fn save(results: &Path, options: &str, suffix: &str) -> (tempfile::NamedTempFile, String) {
    let file = tempfile::NamedTempFile::with_suffix(suffix).unwrap();
    let mut args = vec!["plot", "--output", file.path().to_str().unwrap()];
    args.extend(options.split_whitespace());
    let (code, _, err) = analyze_in(results, &args);
    assert_eq!(code, 0, "{options}: {err}");
    (file, err)
}

fn plot(results: &Path, options: &str) -> Picture {
    Picture::read(save(results, options, ".svg").0.path())
}

fn svg(results: &Path, options: &str) -> String {
    fs::read_to_string(save(results, options, ".svg").0.path()).unwrap()
}

pub(crate) fn assert_moves_data(results: &Path, kind: &str, option: &str) {
    let [usual, changed] = ["", option].map(|option| {
        svg(results, &format!("{kind} {option}")).lines().filter(|line| line.starts_with("<p")).collect::<String>()
    });
    assert!(usual != changed, "{kind} ignores {option}");
}

fn steady(latency_ns: i64) -> Vec<Operation> {
    (0..600).map(|index| put(index * 50 * MS, latency_ns)).collect()
}

#[test]
fn each_symbol_has_one_meaning() {
    let mut symbols: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for kind in ["overview", "phases", "severity", "delta", "cdf", "latency", "requests", "recovery"] {
        let texts = plot(&shipped(CLAIMS), &format!("--pattern moved --pattern timeouts --kind {kind}")).texts;
        for pair in texts.windows(2).filter(|pair| pair[0].chars().count() == 1) {
            for meaning in ["failed", "the rest failed", "leader changed", "lower bound"] {
                if pair[1].starts_with(meaning) && !pair[1].ends_with("(%)") {
                    symbols.entry(meaning).or_default().insert(pair[0].clone());
                }
            }
        }
    }
    let expected = [("failed", "×"), ("the rest failed", "×"), ("leader changed", "†"), ("lower bound", "≥")];
    assert_eq!(symbols, expected.map(|(meaning, symbol)| (meaning, [symbol.to_owned()].into())).into());
}

#[test]
fn axis_options_work_wherever_there_is_such_an_axis() {
    let results = tempfile::tempdir().unwrap();
    crate::app::add_harmed_app(&plant(results.path(), "delay20_mid", &slow_middle(), true, same));
    for (kind, options) in [
        ("--from 1", &["--xscale log", "--y-max 10ms", "--y-max 50/s"][..]),
        ("--kind requests --from 1", &["--xscale log", "--yscale linear"]),
        ("--kind histogram", &["--xscale linear", "--yscale log"]),
        ("--kind members --from 1", &["--xscale log", "--yscale linear", "--y-max 10ms"]),
        ("--kind recovery --from 1", &["--xscale log", "--yscale log", "--y-max 150%"]),
        ("--kind app --from 1", &["--xscale log", "--yscale linear", "--y-max 100"]),
        ("--kind delta", &["--xscale linear"]),
        ("--kind overview", &["--y-max 1s"]),
    ] {
        options.iter().for_each(|option| assert_moves_data(results.path(), kind, option));
    }
    for option in ["--xscale log", "--yscale log", "--y-max 50%"] {
        assert_moves_data(&shipped(CLAIMS), "--kind timeouts --pattern moved", option);
    }
}

#[test]
fn axis_options_take_units() {
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "delay20_mid", &slow_middle(), true, same);
    let [bare, with_units] =
        ["--from 2 --to 12 --y-min 0.5 --y-max 2000", "--from 2sec --to 0.2min --y-min 500us --y-max 2s"]
            .map(|options| svg(results.path(), &format!("--kind latency {options}")));
    assert!(bare == with_units);
    for (options, problem) in [
        ("--kind latency --y-max 50%", "no y axis of this plot has that unit"),
        ("--kind latency --y-min 1s --y-max 900", "--y-max must be above --y-min"),
        ("--kind members --y-max 50", "select one with a unit"),
        ("--kind phases --xscale log", "the x axis has names"),
        ("--xscale log", "hint: set --from"),
        ("--to 5MB", "expected a time"),
    ] {
        let args: Vec<&str> = ["plot"].into_iter().chain(options.split(' ')).collect();
        let error = refusal(results.path(), &args, 2);
        assert!(error.contains(problem), "{error}");
    }
}

#[test]
fn line_of_two_repeats_lies_between_them() {
    let results = tempfile::tempdir().unwrap();
    for latency_ns in [10 * MS, 30 * MS] {
        plant(results.path(), "delay20_mid", &steady(latency_ns), true, same);
    }
    let hints = plot(results.path(), "").hints;
    assert!(hints.contains(&"5 to 5.5 s\nmedian: 20.0 ms\np99: 20.0 ms".to_owned()), "{hints:?}");
}

#[test]
fn whole_run_fault_is_drawn_with_its_baseline() {
    let results = shipped(OVERLOAD);
    for options in ["", "--kind throughput", "--kind latency", "--kind requests", "--kind histogram", "--by member"] {
        for (label, has_baseline) in [("loss30_full", true), ("loss30_mid", false)] {
            let texts = plot(&results, &format!("--pattern {label} {options} --no-notes")).texts;
            assert_eq!(texts.iter().any(|text| text.contains("baseline")), has_baseline, "{options}: {texts:?}");
        }
    }
    let [added, selected] = ["", "--pattern baseline"].map(|more| {
        let mut hints = plot(&results, &format!("--pattern loss30_full {more}")).hints;
        hints.retain(|hint| hint.contains("baseline"));
        hints
    });
    assert!(added.len() > 10 && added == selected, "{added:?}");
}

#[test]
fn panels_state_the_numbers_of_the_overview() {
    for (results, pattern) in [(LEVELS, "loss?0_mid"), (OVERLOAD, "loss*"), (CLAIMS, "moved")] {
        let results = shipped(results);
        let texts = plot(&results, &format!("--pattern {pattern}")).texts;
        let rows = table(&results, &["verdict", "--overview", "--pattern", pattern]);
        assert!(!rows.is_empty());
        for row in rows {
            let [p99_ms, share] =
                ["during_response_due_p99_ms", "during_not_ok_share"].map(|name| row[name].as_f64().unwrap());
            let bound = if row["during_response_due_bound_from"].is_null() { "" } else { "≥" };
            let share = findings::text::numbers::value(findings::Unit::Share, share);
            let p99 = findings::text::numbers::milliseconds(p99_ms);
            let mut below_label = texts.iter().skip_while(|text| row["label"] != **text);
            let stated = below_label.find(|text| text.contains("p99")).unwrap_or_else(|| panic!("{texts:?}"));
            assert!(stated.ends_with(&format!("p99 {bound}{p99} ms, {share} failed")), "{stated} for {row}");
        }
    }
}

#[test]
fn interrupted_requests_are_not_drawn_as_failures() {
    let end_ns = 13 * S;
    let cut_off = Operation { end_ns, error: Some(ErrorKind::Interrupted), ..lost(12 * S, Outcome::Unknown) };
    let operations = [&steady(2 * MS)[..240], &[cut_off; 7]].concat();
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "delay20_mid", &operations, true, |manifest| {
        manifest.status = Status::Failed { reason: "interrupted by SIGINT".to_owned(), recovered: false };
        manifest.clock.workload_end_ns = end_ns + MS;
    });
    for options in
        ["", "--kind latency", "--kind throughput", "--kind requests", "--kind latency --by label", "--by label"]
    {
        let picture = plot(results.path(), &format!("--include-failed --no-notes {options}"));
        assert!(picture.has("interrupted"), "{options}: {:?}", picture.texts);
        let claims_failure = picture.texts.iter().any(|text| text.contains("failed") && !text.starts_with("0 of"));
        assert!(!claims_failure && !picture.hints.concat().contains("5000 ms"), "{options}: {:?}", picture.texts);
    }
    assert!(plot(results.path(), "--include-failed --kind cdf").texts.concat().contains("interrupted by SIGINT"));
}

#[test]
fn plot_of_a_recovered_run_says_that_waiting_requests_are_missing() {
    let results = tempfile::tempdir().unwrap();
    plant(results.path(), "delay20_mid", &steady(2 * MS), true, |manifest| {
        manifest.status = Status::Failed { reason: "the recorder was killed".to_owned(), recovered: true };
    });
    let text = plot(results.path(), "--include-failed --kind cdf").texts.join(" ");
    assert!(text.contains("omit the requests that were still waiting") && !text.contains("as failed"), "{text}");
}

#[test]
fn png_for_print_has_300_dpi() {
    for (width, pixels, per_metre) in [("85mm", 1004, Some(11_811)), ("3in", 900, Some(11_811)), ("400px", 800, None)] {
        let (file, _) =
            save(&shipped(CLAIMS), &format!("--pattern short --kind cdf --no-notes --title= --width {width}"), ".png");
        let image = png::Decoder::new(fs::File::open(file.path()).unwrap()).read_info().unwrap();
        assert_eq!((image.info().width, image.info().pixel_dims.map(|dims| dims.xppu)), (pixels, per_metre));
    }
}

#[test]
fn plot_that_exceeds_a_page_names_a_kind_that_fits() {
    let (_, err) = save(&shipped(LEVELS), "--width 85mm", ".svg");
    assert!(err.contains("more than a page") && err.contains("--kind overview"), "{err}");
    let (_, err) = save(&shipped(LEVELS), "--width 85mm --kind overview", ".svg");
    assert!(!err.contains("more than a page"), "{err}");
}

#[test]
fn huge_pictures_are_refused_but_not_their_data() {
    let results = tempfile::tempdir().unwrap();
    for index in 0..201 {
        plant(results.path(), &format!("run{index}"), &[put(S, MS), put(15 * S, MS)], true, same);
    }
    for kind in ["throughput", "latency", "cdf", "phases", "recovery"] {
        let error = refusal(results.path(), &["plot", "--kind", kind], 2);
        assert!(error.contains("201 panels (at most 200)"), "{error}");
    }
    assert_eq!(table(results.path(), &["plot", "--kind", "throughput"]).len(), 201 * 30);

    let png = results.path().join("huge.png");
    let args = ["plot", "--pattern", "run??", "--width", "1300mm", "--output", png.to_str().unwrap()];
    assert!(refusal(results.path(), &args, 2).contains("(at most 100 million)") && !png.exists());
}
