//! Checks that every column of a real table is documented, and that every documented column exists.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use analyze::cli::Cli;
use analyze::commands::TABLES;
use analyze_measure::sql::factors::Factor;
use analyze_render::columns::markdown;
use clap::CommandFactory;

use crate::planted::{analyze, analyze_in, delays, plant_sweep};
use crate::sweeps::SWEEP;

/// Names of what is documented beside commands: tables behind plots, and files.
const NO_COMMANDS: [&str; 11] = [
    "latency",
    "events",
    "phases",
    "groups",
    "appended",
    "factors",
    "operations",
    "faults",
    "samples.parquet",
    "app.parquet",
    "final_state",
];
/// Commands with `--format` that write no table of their own.
const NO_TABLES: [&str; 4] = ["diagnose", "plot", "diagram", "query"];

fn header(results: &Path, args: &[&str]) -> Vec<String> {
    let (code, out, err) = analyze_in(results, &[args, &["--format", "csv"]].concat());
    assert!([0, 4, 5].contains(&code), "{args:?}: {err}");
    out.lines().next().expect("a header").split(',').map(str::to_owned).collect()
}

/// Returns the header of an export, with `--wide` if the command has it.
fn all_columns(results: &Path, args: &[&str]) -> Vec<String> {
    let cli = Cli::command();
    let has_wide = cli.find_subcommand(args[0]).unwrap().get_arguments().any(|argument| argument.get_id() == "wide");
    header(results, &[args, if has_wide { &["--wide"] } else { &[] }].concat())
}

#[test]
fn exports_keep_their_budgets() {
    let results = tempfile::tempdir().unwrap();
    plant_sweep(results.path(), &delays(SWEEP, 2), 0, Some(&["delay5_mid", "delay20_mid"]));
    for (args, budget) in [
        (&["delta"][..], 60),
        (&["recovery"], 25),
        (&["placement"], 25),
        (&["verdict"], 20),
        (&["detection"], 25),
        (&["compare", "delay5_mid", "delay20_mid"], 25),
        (&["list"], 25),
        (&["summary"], 28),
        (&["verdict", "--overview"], 36),
    ] {
        let columns = header(results.path(), args);
        assert!(columns.len() <= budget, "{args:?} has {} columns: {columns:?}", columns.len());
    }
    let total: usize = TABLES.iter().map(|table| table.names().len()).sum();
    assert!(total <= 800, "all tables have {total} columns");
}

#[test]
fn unknown_names_are_refused_with_a_next_step() {
    let results = crate::results();
    let commands = [
        &["query", "SELECT response_p50_ms FROM summary"][..],
        &["severity", "--metric", "response_p99_ms"],
        &["summary", "--output", "table.xlsx"],
    ];
    insta::assert_snapshot!(crate::planted::refusals(results.path(), &commands, 2));
}

#[test]
fn tables_have_the_columns_that_are_documented_and_no_others() {
    let results = tempfile::tempdir().expect("a folder");
    plant_sweep(results.path(), &delays(SWEEP, 2), 0, Some(&["baseline", "delay5_mid", "delay20_mid", "delay20_full"]));
    let runs = run_folder::RunFolder::list(results.path()).expect("runs");
    let (a, b) = (runs[0].name(), runs[1].name());
    // Every variant of every command that writes a table; a new one belongs here and into the documentation.
    let variants: &[(&str, &[&str])] = &[
        ("list", &["list"]),
        ("summary", &["summary"]),
        ("throughput", &["throughput"]),
        ("delta", &["delta"]),
        ("delta", &["delta", "--by", "run"]),
        ("cdf", &["cdf"]),
        ("latency", &["query", "SELECT * FROM latency_by_second"]),
        ("latency", &["plot", "--kind", "latency"]),
        ("events", &["query", "SELECT * FROM events"]),
        ("phases", &["plot", "--kind", "phases"]),
        ("strengths", &["plot", "--kind", "overview"]),
        ("timeouts", &["plot", "--kind", "timeouts"]),
        ("samples", &["samples"]),
        ("compare", &["compare", &a, &b]),
        ("compare", &["compare", "delay5_mid", "delay20_mid"]),
        ("severity", &["severity"]),
        ("crossings", &["severity", "--crossings"]),
        ("placement", &["placement"]),
        ("recovery", &["recovery"]),
        ("recovery", &["recovery", "--by", "run"]),
        ("detection", &["detection"]),
        ("causes", &["causes"]),
        ("verdict", &["verdict"]),
        ("overview", &["verdict", "--overview"]),
        ("findings", &["verdict", "--findings"]),
        ("verdict", &["verdict", "--by", "run"]),
        ("overview", &["verdict", "--by", "sweep"]),
        ("check", &["check"]),
        ("gate", &["gate", "--rule", "during.p99 <= 3 * before"]),
    ];
    let mut found: std::collections::BTreeMap<&str, BTreeSet<String>> = Default::default();
    for (table, args) in variants {
        found.entry(table).or_default().extend(all_columns(results.path(), args));
    }
    // Two repeats that differ in nothing but etcd.
    let run = runs.iter().find(|run| run.label().as_str() == "delay5_mid").expect("a run");
    let mut manifest = run.manifest().expect("a manifest");
    manifest.cluster.etcd_version = "3.7.4".to_owned();
    manifest.write(&run.manifest_json()).expect("the manifest can be written");
    found.entry("etcd").or_default().extend(all_columns(results.path(), &["etcd"]));
    runs.iter().for_each(crate::app::add_harmed_app);
    for (table, args) in
        [("app", &["app"][..]), ("app", &["app", "--by", "run"]), ("app-severity", &["plot", "--kind", "app-severity"])]
    {
        found.entry(table).or_default().extend(all_columns(results.path(), args));
    }
    let benchmark = concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/fixtures/clients.tar.zst");
    let settings =
        analyze(&["plot", "--kind", "settings", "--dir", benchmark, "--pattern", "nodes*", "--format", "csv"]);
    let settings = String::from_utf8(settings.stdout).expect("text");
    found
        .entry("settings")
        .or_default()
        .extend(settings.lines().next().expect("a header").split(',').map(str::to_owned));
    let header = |out: &[u8]| String::from_utf8_lossy(out).lines().next().expect("a header").to_owned();
    let own = header(&analyze(&["columns", "--format", "csv"]).stdout);
    found.entry("columns").or_default().extend(own.split(',').map(str::to_owned));
    for (table, found) in &found {
        let documented = TABLES.iter().find(|known| known.name == *table).unwrap_or_else(|| panic!("{table}"));
        let documented: BTreeSet<String> = documented.names().into_iter().map(|(name, _)| name).collect();
        let is_appended = |name: &str| ["since_fault_s", "disturbed"].contains(&name) || Factor::find(name).is_some();
        let missing: Vec<_> = found.difference(&documented).filter(|name| !is_appended(name)).collect();
        assert!(missing.is_empty(), "{table}: not documented where its row is declared: {missing:?}");
        let gone: Vec<_> = documented.difference(found).collect();
        assert!(gone.is_empty(), "{table}: documented, but there is no such column: {gone:?}");
    }
    let commands: BTreeSet<String> = Cli::command()
        .get_subcommands()
        .filter(|command| command.get_arguments().any(|argument| argument.get_id() == "format"))
        .map(|command| command.get_name().to_owned())
        .filter(|command| !NO_TABLES.contains(&command.as_str()))
        .collect();
    for command in &commands {
        assert!(found.contains_key(command.as_str()), "`analyze {command}` writes a table that is not documented");
    }
    for table in TABLES.iter().filter(|table| !NO_COMMANDS.contains(&table.name)) {
        assert!(found.contains_key(table.name), "{} is documented, but no variant of it is looked at", table.name);
    }
}

#[test]
fn columns_in_every_format() {
    let run = |args: &[&str]| {
        let output = analyze(&[&["columns"], args].concat());
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("text");
        (output.status.code(), text(output.stdout), text(output.stderr))
    };
    let (code, out, err) = run(&["summary"]);
    assert_eq!((code, err.as_str()), (Some(0), ""));
    assert!(out.contains("\nsummary (analyze summary)\n"), "{out}");
    assert!(out.contains("; one row per run, kind of operation and phase\n"), "{out}");
    assert!(out.contains("\nresponse_due_p99_ms "), "{out}");
    let (_, out, _) = run(&[]);
    let long: Vec<_> = out.lines().filter(|line| line.chars().count() > 120).collect();
    assert!(long.is_empty(), "{long:?}");
    let (_, json, _) = run(&["delta", "--format", "json"]);
    let rows: serde_json::Value = serde_json::from_str(&json).expect("json");
    let names: Vec<_> = rows.as_array().expect("rows").iter().filter_map(|row| row["column"].as_str()).collect();
    assert!(names.contains(&"response_due_p99_ms_ratio_low"), "{names:?}");
    let (code, out, err) = run(&["sumary"]);
    assert_eq!((code, out.as_str()), (Some(2), ""));
    insta::assert_snapshot!("unknown_table", err);
}

#[test]
fn the_page_of_columns_is_up_to_date() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/columns.md");
    let page = fs::read_to_string(path).unwrap_or_default();
    let made = markdown(&TABLES.iter().collect::<Vec<_>>());
    assert!(page == made, "write it anew: cargo run -p analyze -- columns --format markdown --output docs/columns.md");
}
