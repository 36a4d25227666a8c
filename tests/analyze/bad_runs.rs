//! Folders with invalid runs: every command of the analyzer names and skips them, processes the others, and ends with
//! the documented exit code.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use end_to_end::{Finished, Workplace, run, wrapped};
use run_folder::operation::{ErrorKind, Outcome};
use run_folder::spec::Effect;
use run_folder::synthetic::{self, Fault, Shape};
use run_folder::{Label, Manifest, Operation, OperationsWriter, RunFolder, Status};

/// Every command that analyses the runs of a folder.
const COMMANDS: [&str; 16] = [
    "summary",
    "throughput",
    "throughput --by member",
    "delta",
    "delta --by run",
    "cdf",
    "recovery --by run",
    "causes",
    "verdict --by run",
    "severity",
    "plot --kind throughput",
    "plot --kind latency",
    "plot --kind cdf",
    "plot --kind delta",
    "gate --rule p99<=1s",
    "gate --rule during.p99<=3*before",
];

/// Those that write a table.
fn tables() -> impl Iterator<Item = &'static str> {
    COMMANDS.into_iter().filter(|command| !command.starts_with("plot"))
}

fn shape(label: &str, fault: Option<Fault>, seed: u64) -> Shape {
    let label = Label::new(label).expect("a label");
    Shape { label, concurrency: 4, warm_up_ms: 500, median_service_ns: 20_000_000, fault, ..Shape::busy(600, seed) }
}

fn mid() -> Option<Fault> {
    Some(Fault { effect: Effect::delay(20_000), at_ms: 1000, for_ms: Some(1000) })
}

/// Writes a finished run with a later date than all others.
fn write(place: &Workplace, label: &str, fault: Option<Fault>) -> RunFolder {
    let results = place.results();
    fs::create_dir_all(&results).expect("the results folder can be made");
    let runs = RunFolder::list(&results).expect("it can be read").len() as u64;
    let now = UNIX_EPOCH + Duration::from_secs(1_800_000_000 + 300 * runs);
    synthetic::write_run(&results, &shape(label, fault, runs + 1), now.into()).expect("a run can be written")
}

fn edit(folder: &RunFolder, edit: impl FnOnce(&mut Manifest)) {
    let mut manifest = folder.manifest().expect("a manifest");
    edit(&mut manifest);
    manifest.write(&folder.manifest_json()).expect("a manifest can be written");
}

/// Replaces the operations of a run by changed ones.
fn operations(folder: &RunFolder, change: impl Fn(Operation) -> Option<Operation>) {
    let kept: Vec<Operation> = synthetic::Stream::new(&shape("x", None, 7)).filter_map(change).collect();
    fs::remove_file(folder.operations_parquet()).expect("operations");
    let mut writer = OperationsWriter::create(folder).expect("a writer");
    writer.push(&kept).expect("rows can be written");
    let rows = writer.finish().expect("a table");
    edit(folder, |manifest| {
        manifest.rows.operations = rows;
        manifest.update_checksums(folder).expect("checksums");
    });
    folder.remove_journals().expect("no journals");
}

/// Creates a folder with a valid baseline and a valid run with a fault.
fn good() -> Workplace {
    let place = Workplace::new();
    write(&place, "baseline", None);
    write(&place, "delay20_mid", mid());
    place
}

fn analyze(place: &Workplace, command: &str) -> Finished {
    run(&mut place.analyze(command))
}

/// Also returns the CPU time in seconds, which depends less on what else runs than the time does.
fn timed(place: &Workplace, command: &str) -> (Finished, f64) {
    let mut shell = Command::new("bash");
    shell.args(["-c", r#"TIMEFORMAT="%U %S"; time "$0" "$@""#]).env("LC_ALL", "C");
    let finished = run(&mut wrapped(shell, &place.analyze(command)));
    let times = finished.stderr.lines().last().expect("the shell prints the times");
    let cpu_s = times.split(' ').map(|s| s.parse::<f64>().expect("seconds")).sum();
    (finished, cpu_s)
}

fn assert_code(command: &str, finished: &Finished, expected: &[i32]) {
    let code = finished.code.unwrap_or_else(|| panic!("{command}: a signal ended it: {}", finished.stderr));
    assert!(expected.contains(&code), "{command}: {code}\n{}\n{}", finished.stdout, finished.stderr);
    assert!(!finished.stderr.contains("panicked"), "{command}: {}", finished.stderr);
}

#[test]
fn unfinished_and_failed_runs_are_left_out_and_named_by_every_command() {
    let place = good();
    let killed = write(&place, "killed", mid());
    edit(&killed, |manifest| manifest.status = Status::Running);
    let failed = write(&place, "unproven", mid());
    edit(&failed, |manifest| {
        manifest.status = Status::Failed { reason: "fault not confirmed".to_owned(), recovered: false };
    });
    for command in COMMANDS {
        let finished = analyze(&place, command);
        // A gate does not pass for runs that are not there.
        assert_code(command, &finished, if command.starts_with("gate") { &[5] } else { &[0] });
        for (run, reason) in [(&killed, "unfinished"), (&failed, "failed: fault not confirmed")] {
            let note = format!("warning: {}: left out: {reason}", run.name());
            assert!(finished.stderr.contains(&note), "{command}: no {note:?} in {}", finished.stderr);
            let rows = finished.stdout.split("\nwarning: ").next().unwrap();
            let is_row = rows.contains(&run.name()) && !command.starts_with("gate");
            assert!(!is_row, "{command}: {}", finished.stdout);
        }
    }
}

#[test]
fn bad_files_are_named_and_do_not_stop_the_others() {
    let place = good();
    let newer = "{\"format_version\": 99}";
    // What is damaged, how, and what is said of it.
    type Damage = fn(&RunFolder) -> PathBuf;
    let cases: [(Damage, &str, &str); 7] = [
        (RunFolder::operations_parquet, "", "operations.parquet"),
        (RunFolder::operations_parquet, "PAR1 and then nothing", "operations.parquet"),
        (RunFolder::faults_parquet, "", "faults.parquet"),
        (RunFolder::samples_parquet, "PAR1PAR1", "samples.parquet"),
        (RunFolder::manifest_json, "{", "manifest.json"),
        (RunFolder::manifest_json, "", "manifest.json"),
        (RunFolder::manifest_json, newer, "format version 99 is not supported (this program reads up to version 15)"),
    ];
    let bad = cases.map(|(file, content, said)| {
        let run = write(&place, "bad", mid());
        fs::write(file(&run), content).expect("a file");
        (run.name(), said)
    });
    for command in ["list"].into_iter().chain(COMMANDS) {
        let finished = analyze(&place, command);
        assert_code(command, &finished, &[1]);
        for (run, said) in &bad {
            // The list does not open operations and samples.
            let is_named = command != "list" || !["operations.parquet", "samples.parquet"].contains(said);
            let names = |line: &str| line.contains(run) && line.contains(said);
            assert_eq!(finished.stderr.lines().any(names), is_named, "{command}: {run}: {said}: {}", finished.stderr);
        }
        assert!(!finished.stdout.is_empty(), "{command}: the others are gone: {}", finished.stderr);
    }
}

#[test]
fn runs_of_other_machines_are_compared_and_said_to_be() {
    let place = good();
    let finished = analyze(&place, "delta");
    assert!(!finished.stderr.contains("different machines"), "{}", finished.stderr);
    let elsewhere = write(&place, "delay20_mid", mid());
    edit(&elsewhere, |manifest| {
        manifest.host.kernel = "5.15.0-other".to_owned();
        manifest.host.cores = 64;
        // Its clock is a year behind: the order of runs is by their names, and no number depends on it.
        manifest.clock.origin_unix_ns -= 365 * 24 * 3600 * 1_000_000_000;
    });
    for command in ["delta", "delta --by run", "plot --kind delta", "gate --rule p99<=1s"] {
        let finished = analyze(&place, command);
        assert_code(command, &finished, &[0]);
        for part in ["recorded on different machines", "6.1.0-synthetic", "5.15.0-other, 64 cores", "in 1 run"] {
            assert!(finished.stderr.contains(part), "{command}: no {part:?} in {}", finished.stderr);
        }
    }
    let finished = analyze(&place, "list --format csv");
    assert!(finished.stdout.contains("2026-01-15T"), "{}", finished.stdout);
}

/// Creates a valid run, and runs with few operations.
fn odd_runs() -> (Workplace, Vec<RunFolder>) {
    let place = good();
    operations(&write(&place, "empty", mid()), |_| None);
    operations(&write(&place, "one_row", mid()), |row| (row.op_id == 300).then_some(Operation { op_id: 0, ..row }));
    operations(&write(&place, "warm_up_only", mid()), |row| (row.intended_ns < 0).then_some(row));
    operations(&write(&place, "all_failed", mid()), |row| Some(gone(row, Outcome::Failed)));
    operations(&write(&place, "all_unsent", None), |row| Some(gone(row, Outcome::Unsent)));
    operations(&write(&place, "nothing_during", mid()), |row| {
        (!(1_000_000_000..2_100_000_000).contains(&row.intended_ns)).then_some(row)
    });
    let no_end = write(&place, "no_end", None);
    operations(&no_end, |_| None);
    edit(&no_end, |manifest| manifest.clock.workload_end_ns = 0);
    let no_leader = write(&place, "no_leader", mid());
    edit(&no_leader, |manifest| manifest.leaders = Default::default());
    let odd = RunFolder::list(&place.results()).expect("runs").split_off(2);
    (place, odd)
}

#[test]
fn runs_with_little_in_them_have_no_nan() {
    let (place, _) = odd_runs();
    assert_tables_and_plots_have_no_nan(&place, "*", &["json", "csv", "table"]);
}

#[test]
#[ignore = "make test-all"]
fn each_run_with_little_in_it_has_no_nan_by_itself() {
    let (place, odd) = odd_runs();
    for run in odd {
        assert_tables_and_plots_have_no_nan(&place, run.label().as_str(), &["csv"]);
    }
}

fn assert_tables_and_plots_have_no_nan(place: &Workplace, pattern: &str, formats: &[&str]) {
    for command in tables().chain(["list"]) {
        for format in formats {
            let command = format!("{command} --pattern {pattern} --format {format}");
            let finished = analyze(place, &command);
            // Severity is one of faults: without any there is nothing to tell it of.
            let codes: &[i32] = match command.split(' ').next() {
                Some("gate") => &[0, 4, 5],
                Some("severity") => &[0, 3],
                _ => &[0],
            };
            assert_code(&command, &finished, codes);
            assert_eq!(finished.code == Some(3), finished.stdout.is_empty(), "{command}");
            if finished.code != Some(3) {
                assert_no_nan(&command, &finished.stdout, format);
            }
        }
    }
    for command in COMMANDS.into_iter().filter(|command| command.starts_with("plot")) {
        let command = format!("{command} --pattern {pattern}");
        let finished = analyze(place, &command);
        assert_code(&command, &finished, &[0, 3]);
        for path in finished.stdout.lines() {
            let svg = fs::read_to_string(place.path().join(path)).expect("a picture");
            assert!(!svg.contains("NaN") && !svg.contains("inf,") && !svg.contains("\"inf"), "{command}");
        }
    }
}

/// The operation without an answer.
fn gone(row: Operation, outcome: Outcome) -> Operation {
    let start_ns = row.start_ns.filter(|_| outcome != Outcome::Unsent);
    let error = Some(ErrorKind::Deadline);
    Operation { outcome, error, start_ns, member: None, raft_term: None, revision: None, ..row }
}

fn assert_no_nan(command: &str, out: &str, format: &str) {
    if format == "json" {
        let rows: serde_json::Value =
            serde_json::from_str(out).unwrap_or_else(|error| panic!("{command}: {error}: {out}"));
        assert!(rows.is_array(), "{command}: {out}");
    }
    let is_cell = |c: char| !(c.is_alphanumeric() || c == '_');
    let bad = out.split(is_cell).find(|cell| ["NaN", "nan", "inf", "Infinity"].contains(cell));
    assert_eq!(bad, None, "{command}: {out}");
}

#[test]
fn exit_codes_are_those_that_help_lists() {
    let place = good();
    let help = analyze(&place, "--help").expect_code(0).stdout;
    for (command, code) in [
        ("summary", 0),
        ("gate --rule p99<=10s", 0),
        ("summary --output /nowhere/at/all", 1),
        ("summary --format xml", 2),
        ("gate --rule p99<=soon", 2),
        ("gate nowhere.toml", 2),
        ("columns nothing", 2),
        ("summary --pattern nothing*", 3),
        ("summary --dir nowhere", 3),
        ("gate --rule p99<=1us", 4),
        ("gate --rule get_serializable.p99<=1s", 5),
    ] {
        let finished = analyze(&place, command);
        assert_code(command, &finished, &[code]);
        assert!(help.contains(&format!("\n  {code}  ")), "{code} is not in {help}");
        assert_eq!(finished.stderr.is_empty(), [0, 4, 5].contains(&code), "{command}: {}", finished.stderr);
    }
}

/// Adds runs of `day`, copied from the first two.
fn many(place: &Workplace, day: &str, runs: usize) {
    let models: Vec<RunFolder> = RunFolder::list(&place.results()).expect("runs").into_iter().take(2).collect();
    for at in 0..runs {
        let model = &models[at % models.len()];
        let (hours, minutes, seconds) = (at / 3600, at / 60 % 60, at % 60);
        copy(model.dir(), &place.results().join(format!("{day}_{hours:02}{minutes:02}{seconds:02}_{}", model.label())));
    }
}

/// Files are links: they are only read, and a thousand copies take no time.
fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).expect("a folder can be made");
    for entry in fs::read_dir(from).expect("a folder").flatten() {
        fs::hard_link(entry.path(), to.join(entry.file_name())).expect("a file can be linked");
    }
}

#[test]
fn time_grows_with_the_number_of_runs_and_not_with_its_square() {
    assert_time_grows_with_runs(30);
}

#[test]
#[ignore = "make test-all"]
fn time_of_two_thousand_runs_grows_with_their_number() {
    assert_time_grows_with_runs(200);
}

fn assert_time_grows_with_runs(count: usize) {
    let place = good();
    // Few operations, so that the time is that of the runs.
    for run in RunFolder::list(&place.results()).expect("runs") {
        operations(&run, |row| (row.op_id % 20 == 0).then_some(row));
    }
    let took = |command: &str| {
        let (finished, cpu_s) = timed(&place, command);
        assert_code(command, &finished, &[0, 4]);
        cpu_s
    };
    let commands = ["list", "summary --format csv", "delta --format csv", "gate --rule p50<=1s --format csv"];
    many(&place, "20300101", count);
    let few: Vec<f64> = commands.iter().map(|command| took(command)).collect();
    many(&place, "20300102", 9 * count);
    for (command, few) in commands.iter().zip(few) {
        let many = took(command);
        // Ten times as many: a hundred times as long would be quadratic.
        assert!(
            many < few * 20.0 + 0.5,
            "{command}: {few} s of CPU time for {count} runs, {many} s for ten times as many"
        );
    }
}
