//! Every kind of plot of recorded runs, and the data beside them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use end_to_end::recorded::{FIXTURE, FORMAT_7, Recorded};
use end_to_end::{Workplace, run, skip};
use run_folder::operation::Outcome;

/// Every kind of plot, as the program lists them.
fn kinds(place: &Workplace) -> Vec<String> {
    let refused = run(&mut place.analyze("plot --kind unknown")).expect_code(2).stderr;
    let listed = refused.split_once("[possible values: ").and_then(|(_, listed)| listed.split_once(']'));
    listed.expect("it lists them").0.split(", ").map(str::to_owned).collect()
}

#[test]
fn recorded_application_is_drawn_with_its_gap() {
    let place = Workplace::with_runs(FORMAT_7, &["stacked"]);
    let drawn = run(&mut place.analyze("plot --kind app")).expect_code(0);
    let picture = place.path().join(drawn.stdout.trim());
    let svg = fs::read_to_string(&picture).expect("the printed path is a file");
    assert!(svg.contains("6.1 s without an active controller"), "{svg}");
    is_picture(&picture);
}

#[test]
fn images_have_the_format_of_their_suffix_or_are_not_written() {
    let place = Workplace::with_runs(FORMAT_7, &["stacked"]);
    let name = Recorded::only_one_in(&place.results()).folder.name();
    let other = Workplace::with_runs(FIXTURE, &["delay60_mid"]);
    fs::write(place.path().join("metrics.txt"), "etcd_server_has_leader 1\n").unwrap();
    // Makes the folder a PATH with which the tests can start programs, but which has no converter.
    std::os::unix::fs::symlink("/usr/bin/nice", place.path().join("nice")).unwrap();
    let commands = [
        "plot --output".to_owned(),
        format!("compare {name} {} --plot", other.results().display()),
        format!("diagram --type timeline --run {name} --output"),
        "diagnose metrics.txt --svg".to_owned(),
    ];
    for command in commands {
        let refused = run(&mut place.analyze(&format!("{command} x.jpg"))).expect_code(2).stderr;
        assert!(["x.jpg", ".svg, .png", ".pdf"].iter().all(|part| refused.contains(part)), "{refused}");
        assert!(!place.path().join("x.jpg").exists());
        for (file, signature) in [("y.png", &b"\x89PNG"[..]), ("y.pdf", b"%PDF-")] {
            let saved = run(place.analyze(&format!("{command} {file}")).env("PATH", place.path())).expect_code(0);
            assert!(!saved.stderr.contains("glyph"), "{}", saved.stderr);
            assert!(fs::read(place.path().join(file)).unwrap().starts_with(signature), "{command} {file}");
            fs::remove_file(place.path().join(file)).unwrap();
        }
    }
}

#[test]
fn recorded_runs_are_drawn_in_every_kind_with_their_data() {
    let place = Workplace::with_runs(FIXTURE, &["baseline", "delay60_mid"]);
    // These runs have no application, and vary no setting.
    for kind in kinds(&place).into_iter().filter(|kind| !kind.starts_with("app") && kind != "settings") {
        let drawn = run(&mut place.analyze(&format!("plot --kind {kind} --with-data"))).expect_code(0);
        let paths: Vec<PathBuf> = drawn.stdout.lines().map(|line| place.path().join(line)).collect();
        let (pictures, data): (Vec<_>, Vec<_>) =
            paths.iter().partition(|path| path.extension().is_some_and(|end| end == "svg"));
        assert_eq!(pictures.len(), if kind == "members" { 2 } else { 1 }, "{}", drawn.stdout);
        for picture in pictures {
            let svg = fs::read_to_string(picture).expect("the printed path is a file");
            assert!(svg.starts_with("<svg ") && svg.contains("<desc id=\"desc\">"), "{kind}");
            let says_which =
                ["delay60_mid", "elay 60ms", "delay, follower", "baseline"].iter().any(|words| svg.contains(words));
            assert!(says_which, "{kind}: label or fault stand in the picture");
            is_picture(picture);
        }
        for path in data {
            assert!(!rows(path).is_empty(), "{}", path.display());
        }
    }

    // What is in the data beside the pictures is what was recorded.
    let recorded = Recorded::labelled(&place.results(), "delay60_mid");
    let name = recorded.folder.name();
    let data = |file: &str| rows(&place.results().join("plots").join(file));
    let number = |row: &BTreeMap<String, String>, column: &str| row[column].parse::<f64>().unwrap_or(0.0);

    let throughput = data("throughput_all.csv");
    let of_run = throughput.iter().filter(|row| row["run"] == name);
    let acknowledged = recorded.rows().iter().filter(|row| row.outcome == Outcome::Ok && row.end_ns >= 0).count();
    assert_eq!(of_run.map(|row| number(row, "ok")).sum::<f64>(), acknowledged as f64);

    let phases = data("phases_all_runs.csv");
    for (phase, from_s, to_s) in [("before", 0.0, 2.95), ("during", 3.05, 5.95)] {
        let is_it = |row: &&BTreeMap<String, String>| {
            [&row["run_names"], &row["phase"], &row["quantile"]] == [&name, phase, "p50"]
        };
        let found = number(phases.iter().find(is_it).expect("a row"), "response_due_ms");
        let expected = recorded.median_ms(from_s, to_s);
        assert!((found / expected - 1.0).abs() < 0.1, "{phase}: {expected} ms in the rows, {found} ms in the data");
    }

    let file = format!("members_{name}.csv");
    let samples = run(&mut place.analyze("samples --pattern delay60_mid --format csv")).expect_code(0).stdout;
    let plotted = fs::read_to_string(place.results().join("plots").join(&file)).expect("data");
    // The settings that follow depend on which runs were selected.
    let own_cells = |csv: &str| -> Vec<String> {
        csv.lines().map(|line| line.split(',').take(8).collect::<Vec<_>>().join(",")).collect()
    };
    assert_eq!(own_cells(&samples), own_cells(&plotted));
    let members = data(&file);
    let sum = |metric: &str| members.iter().filter(|row| row["metric"] == metric).map(|row| number(row, "value")).sum();
    let (led_s, fsyncs): (f64, f64) = (sum("leads_share"), sum("wal_fsyncs_per_s"));
    assert!((8.0..=10.0).contains(&led_s), "a member led in each of 9 seconds: {led_s}");
    assert!(fsyncs > 900.0, "each of 900 writes was synced: {fsyncs}");
}

/// Returns the rows of a CSV file, with cells by column name.
fn rows(path: &Path) -> Vec<BTreeMap<String, String>> {
    let mut reader = csv::Reader::from_path(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    reader.deserialize().map(Result::unwrap).collect()
}

/// Has a renderer draw the picture, where there is one.
fn is_picture(svg: &Path) {
    let png = svg.with_extension("png");
    match Command::new("rsvg-convert").arg(svg).arg("--output").arg(&png).status() {
        Ok(status) => assert!(status.success() && png.metadata().is_ok_and(|file| file.len() > 5_000), "{png:?}"),
        Err(_) => skip("rsvg-convert is missing (apt install librsvg2-bin)"),
    }
}
