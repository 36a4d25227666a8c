//! Each output of either program is what its name says, and replaces no recording, input, or file of another type.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use end_to_end::{Workplace, run, workspace};
use run_folder::RunFolder;

const BUNDLE: &str = "docs/pictures/loss.tar.zst";
const LOG: &str = "tests/fixtures/incidents/k3s-slow-disk/k3s.journal.log";
/// Every other option that takes a `FILE` counts as an output.
const INPUT_OPTIONS: [&str; 5] = ["--app", "--cacert", "--cert", "--key", "--verify"];

fn command(place: &Workplace, line: &str) -> Command {
    match line.split_once(' ').expect("a program and arguments") {
        ("analyze", args) => place.analyze(args),
        (_, args) => place.recorder(args),
    }
}

/// Returns the output options of a command and its subcommands, each with its command.
fn find_output_options(place: &Workplace, name: &str) -> Vec<(String, String)> {
    let help = run(&mut command(place, &format!("{name} --help"))).expect_code(0).stdout;
    let mut found = Vec::new();
    if help.contains("<COMMAND>") {
        let list = help.split_once("\nUsage: ").unwrap().1.split_once("\nOptions:").unwrap().0;
        for line in list.lines().filter_map(|line| line.strip_prefix("  ")) {
            let subcommand = line.split(' ').next().unwrap();
            if !["", "help"].contains(&subcommand) {
                found.extend(find_output_options(place, &format!("{name} {subcommand}")));
            }
        }
    }
    for line in help.lines().filter_map(|line| line.strip_suffix(" <FILE>")) {
        let option = line.rsplit(' ').next().unwrap();
        if !INPUT_OPTIONS.contains(&option) {
            found.push((name.to_owned(), option.to_owned()));
        }
    }
    found
}

/// Returns arguments that the command accepts, but whose work fails in a folder without results.
fn required_args(name: &str) -> &'static str {
    match name {
        "analyze bundle" => "--force",
        "analyze compare" => "a b",
        "analyze diagnose" => "missing.log",
        "analyze diagram" => "--type timeline --run missing",
        "analyze gate" => "--rule p99<1s",
        "analyze query" => "SELECT(1)",
        "recorder bench" => "--cluster sandbox --etcd ./missing",
        _ => "",
    }
}

fn read_files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(read_files(&path));
        } else {
            files.insert(path.clone(), fs::read(path).unwrap());
        }
    }
    files
}

/// Returns a folder with a run, a bundle, a log and rules.
fn place_with_files() -> (Workplace, RunFolder) {
    let place = Workplace::with_runs(BUNDLE, &["loss5_mid"]);
    fs::copy(workspace().join(BUNDLE), place.path().join("study.tar.zst")).unwrap();
    fs::copy(workspace().join(LOG), place.path().join("etcd.log")).unwrap();
    fs::write(place.path().join("rules.toml"), "[[rule]]\ncheck = \"p99 < 1s\"\n").unwrap();
    let folder = RunFolder::list(&place.results()).unwrap().remove(0);
    (place, folder)
}

#[test]
fn every_output_option_refuses_before_the_work() {
    let (place, folder) = place_with_files();
    fs::rename(folder.dir(), place.path().join("run")).unwrap();
    fs::remove_dir_all(place.results()).unwrap();
    for (target, link) in [("run/summary.txt", "link"), ("etcd.log", "to-log"), ("rules.toml", "to-rules")] {
        symlink(target, place.path().join(link)).unwrap();
    }
    let before = read_files(place.path());
    let options = [find_output_options(&place, "analyze"), find_output_options(&place, "recorder")].concat();
    for known in [("analyze summary", "--output"), ("analyze gate", "--junit"), ("recorder bench", "--hdr")] {
        assert!(options.iter().any(|(name, option)| (name.as_str(), option.as_str()) == known), "{options:?}");
    }
    let cases = [
        ("run/operations.parquet", 2, "would change a recording"),
        ("link", 2, "would change a recording"),
        ("to-log", 2, "would "),
        ("to-rules", 2, "would replace a file of another type"),
        ("missing/file", 1, "cannot write"),
    ];
    for (name, option) in &options {
        // These options state the format, and so accept an unknown extension.
        let is_format = ["--hdr", "--html", "--junit", "--markdown"].contains(&option.as_str());
        let misleading = if is_format { ["new.png", "new.parquet.gz"] } else { ["new.feather", "new.csv.xz"] };
        for (path, code, cause) in
            cases.into_iter().chain(misleading.map(|path| (path, 2, "does not end in an extension")))
        {
            let line = format!("{name} {} {option} {path}", required_args(name));
            let finished = run(&mut command(&place, &line));
            let error = finished.error();
            assert!([option, path, cause, "\nhint: "].iter().all(|part| error.contains(part)), "{line}: {error}");
            assert_eq!((finished.code, finished.stdout.as_str()), (Some(code), ""), "{line}");
        }
    }
    assert!(read_files(place.path()) == before, "a file has changed");
}

#[test]
fn inputs_and_other_outputs_are_kept() {
    let (place, folder) = place_with_files();
    let path = |name: &str| place.path().join(name);
    fs::rename(folder.dir(), path("run")).unwrap();
    fs::write(path("rules.txt"), "# Limits\n").unwrap();
    fs::hard_link(path("rules.txt"), path("hard.txt")).unwrap();
    fs::write(path("notes.txt"), "Notes\n").unwrap();
    fs::create_dir(path("incident")).unwrap();
    let record = r#"{"level":"info","ts":"2026-03-02T01:00:00.000Z","caller":"etcdserver/server.go:1","msg":"starting etcd server"}"#;
    fs::write(path("incident/etcd.json"), record).unwrap();
    let before = read_files(place.path());
    let lines = [
        "report study.tar.zst --output study.tar.zst",
        "bundle study.tar.zst --force --output ./study.tar.zst",
        "bundle missing --output study.tar.zst",
        "summary run --output study.tar.zst",
        "summary run --format csv --output table.parquet",
        "summary run --output table.tsv.gz",
        "summary run --output json",
        "bundle run --output study.tar.gz",
        "throughput run --output run/throughput.csv",
        "plot run --with-data --output run/throughput.svg",
        "plot run --with-data --output plot.csv",
        "gate run rules.toml --junit rules.toml",
        "gate run rules.txt --markdown hard.txt",
        "compare run run --format csv --output both --plot both",
        "diagnose --html etcd.log incident",
        "diagnose incident --output incident/etcd.json",
        "diagnose etcd.log --output page --html run/../page",
        "diagnose - --output notes.txt",
    ];
    let mut messages = String::new();
    for line in lines {
        let stdin = File::open(path("notes.txt")).unwrap();
        let finished = run(place.analyze(line).stdin(stdin)).expect_code(2);
        messages += &format!("$ analyze {line}\n{}\n", finished.stderr);
    }
    insta::assert_snapshot!(messages);
    assert!(read_files(place.path()) == before, "a file has changed");
}

#[test]
fn refused_report_does_not_leave_an_earlier_pass_in_the_other() {
    let (place, _) = place_with_files();
    run(&mut place.analyze("gate --rule p99<1h --pattern loss5_mid --markdown gate.md"));
    run(&mut place.analyze("gate --rule p99<1h --markdown gate.md --junit etcd.log")).expect_code(2);
    assert!(fs::read_to_string(place.path().join("gate.md")).unwrap().starts_with("### Gate: error"));
}

#[test]
fn compressed_outputs_equal_plain_ones_and_replace_only_their_like() {
    let (place, _) = place_with_files();
    let path = |name: &str| place.path().join(name);
    let cases = [
        ("summary", "a.csv"),
        ("summary", "a.json"),
        ("summary", "a.parquet"),
        ("summary", "a.md"),
        ("summary", "a"),
        ("summary --format csv", "a.dat"),
        ("plot --kind cdf", "a.svg"),
        ("diagram --type state-machine", "a.dot"),
    ];
    for (args, name) in cases {
        let write = |name: &str| run(&mut place.analyze(&format!("{args} --output {name}")));
        write(name).expect_code(0);
        let plain = fs::read(path(name)).unwrap();
        let [gzip_name, zstd_name] = ["gz", "zst"].map(|extension| format!("{name}.{extension}"));
        for compressed in [&gzip_name, &zstd_name] {
            fs::write(path(compressed), &plain).unwrap();
            write(compressed).expect_code(2);
            fs::write(path(compressed), "").unwrap();
            write(compressed).expect_code(0);
            write(compressed).expect_code(0);
        }
        let gunzipped = Command::new("gzip").arg("-dc").arg(path(&gzip_name)).output().unwrap();
        assert!(gunzipped.status.success() && gunzipped.stdout == plain, "{gzip_name}");
        assert!(zstd::decode_all(File::open(path(&zstd_name)).unwrap()).unwrap() == plain, "{zstd_name}");
    }
    fs::copy(path("study.tar.zst"), path("study.zst")).unwrap();
    fs::copy(path("a.json.gz"), path("b.csv.gz")).unwrap();
    for name in ["study.zst", "b.csv.gz"] {
        let refused = run(&mut place.analyze(&format!("summary --output {name}"))).expect_code(2);
        assert!(refused.error().contains("would replace a file of another type"), "{}", refused.error());
    }
}

#[test]
fn text_tables_have_all_rows_in_files_and_pipes() {
    let (place, _) = place_with_files();
    let query = |sql: &str, options: &str| run(place.analyze(&format!("query {options} --dir study.tar.zst")).arg(sql));
    let sql = "SELECT 'row' AS marker FROM operations";
    let count_rows = |text: &str| text.lines().filter(|line| line.trim_matches(['|', ' ']) == "row").count();
    let rows = count_rows(&query(sql, "--format csv").expect_code(0).stdout);
    assert!(rows > 30_000, "{rows}");
    for options in ["--format table", "--format markdown", "--output /dev/stdout"] {
        assert_eq!(count_rows(&query(sql, options).expect_code(0).stdout), rows, "{options}");
    }
    for name in ["rows.txt", "rows.md"] {
        query(sql, &format!("--output {name}")).expect_code(0);
        assert_eq!(count_rows(&fs::read_to_string(place.path().join(name)).unwrap()), rows, "{name}");
    }

    let columns: Vec<String> = (0..700).map(|number| format!("op_id AS c{number}")).collect();
    let refused = query(&format!("SELECT {} FROM operations", columns.join(",")), "--output wide.txt").expect_code(2);
    assert!(refused.error().contains("too many for a text table"), "{}", refused.error());
    assert!(!place.path().join("wide.txt").exists());
}

#[test]
fn earlier_outputs_are_replaced_whatever_their_names() {
    let (place, folder) = place_with_files();
    fs::rename(folder.dir(), place.path().join("run")).unwrap();
    fs::create_dir(place.path().join("incident")).unwrap();
    fs::rename(place.path().join("etcd.log"), place.path().join("incident/etcd.log")).unwrap();
    // A diagnosis quotes this error, and is still no input.
    fs::write(place.path().join("client.txt"), "Error: etcdserver: no leader\n").unwrap();
    let cases = [
        ("diagnose client.txt --output", "diagnosis.txt"),
        ("list run --output", "list.log"),
        ("summary run --output", "run/mine.txt"),
        ("verdict run --output", "verdict"),
        ("summary run --format markdown --output", "markdown"),
        ("summary run --format csv --output", "csv.txt"),
        ("query SELECT(1) run --format csv --output", "column"),
        ("summary run --format json --output", "json"),
        ("summary run --output", "operations.parquet"),
        ("plot run --kind cdf --with-data --output", "plot.svg"),
        ("plot run --kind cdf --output", "plot.png"),
        ("plot run --kind cdf --output", "plot.pdf"),
        ("gate run --rule p99<1h --junit", "junit"),
        ("gate run --rule p99<1h --markdown", "gate"),
        ("diagram --type state-machine --output", "mermaid"),
        ("diagram --type state-machine --format graphviz --output", "graphviz"),
        ("diagram --type timeline --format ascii --output", "ascii"),
        ("diagram --type timeline --format svg --output", "timeline"),
        ("bundle run --no-report --force --output", "bundle"),
        ("diagnose incident --output", "incident/diagnosis.log"),
        ("diagnose incident --output", "incident/diagnosis.json"),
        ("diagnose incident --html", "incident/diagnosis.html"),
    ];
    for (args, name) in cases {
        let line = format!("{args} {name}");
        let path = place.path().join(name);
        // As from `mktemp`.
        fs::write(&path, "").unwrap();
        run(&mut place.analyze(&line)).expect_code(0);
        let marked = [fs::read(&path).unwrap(), b"\n\n\n".to_vec()].concat();
        fs::write(&path, &marked).unwrap();
        run(&mut place.analyze(&line)).expect_code(0);
        assert!(fs::read(&path).unwrap() != marked, "{line}");
    }
}
