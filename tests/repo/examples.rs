//! Runs the manual's examples on shipped recordings, and loads its plans and rules.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::Path;
use std::process::Command;

use end_to_end::{Workplace, run, workspace};

use super::docs::{code_blocks, commands, files, pages};

/// The recording behind Getting started, which stands in for the reader's results.
const STUDY: &str = "docs/pictures/start.tar.zst";
const DATA_FOLDERS: [&str; 3] = ["docs", "notebooks", "tests"];

/// A command of `analyze` whose output a page shows.
struct Example {
    args: Vec<String>,
    output: Vec<String>,
}

/// Returns the examples of a page that need only files of the repository.
fn examples(page: &Path) -> Vec<Example> {
    let text = fs::read_to_string(page).expect("a page").replace("\\\n", " ");
    let examples = text.split("\n    $ analyze ").skip(1).map(|example| {
        let (command, rest) = example.split_once('\n').expect("output follows the command");
        let output = rest.lines().map_while(|line| line.strip_prefix("    ")).map(str::to_owned).collect();
        Example { args: shlex::split(command).expect("a shell command"), output }
    });
    if page.ends_with("start.md") {
        return examples.collect();
    }
    // A plot prints only its file's name, and takes seconds.
    examples.filter(|example| example.args[0] != "plot" && example.args.iter().any(|arg| is_shipped(arg))).collect()
}

fn is_shipped(path: &str) -> bool {
    DATA_FOLDERS.iter().any(|folder| Path::new(path).starts_with(folder))
}

fn checkout() -> Workplace {
    let place = Workplace::new();
    for folder in DATA_FOLDERS {
        symlink(workspace().join(folder), place.path().join(folder)).unwrap();
    }
    place
}

#[test]
fn manual_shows_the_real_output_of_its_examples() {
    let mut count = 0;
    let mut wrong = Vec::new();
    for page in pages() {
        let place = checkout();
        if page.ends_with("start.md") {
            let unpack = ["xf", STUDY, "--strip-components=1"];
            run(Command::new("tar").args(unpack).current_dir(place.path())).expect_code(0);
        }
        for Example { args, output } in examples(&page) {
            // The example of a gate shows a rule that fails.
            let code = if args[0] == "gate" { 4 } else { 0 };
            let stdout = run(place.analyze("").args(&args)).expect_code(code).stdout;
            count += 1;
            if output.is_empty() || !is_excerpt(&output, &stdout.lines().collect::<Vec<_>>()) {
                wrong.push(format!("{}: {args:?} prints\n{stdout}", page.display()));
            }
        }
    }
    assert!(count >= 17, "only {count} examples were found");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// Whether the shown lines are exactly the printed ones up to a paragraph's end, where `...` stands for any lines.
fn is_excerpt(shown: &[String], printed: &[&str]) -> bool {
    match shown {
        [] => printed.first().is_none_or(|line| line.is_empty()),
        [first, rest @ ..] if first == "..." => {
            (0..=printed.len()).any(|skipped| is_excerpt(rest, &printed[skipped..]))
        }
        [first, rest @ ..] => printed.first() == Some(&first.as_str()) && is_excerpt(rest, &printed[1..]),
    }
}

#[test]
fn every_query_is_an_example_with_its_result() {
    for page in pages().iter().filter(|page| !page.ends_with("ARCHITECTURE.md")) {
        // test_manual.py checks the queries that are in files.
        let queries = commands(page).into_iter().filter(|words| words[1] == "query");
        let written = queries.filter(|words| !words.iter().any(|word| word.starts_with("$(cat docs/"))).count();
        let checked = examples(page).iter().filter(|example| example.args[0] == "query").count();
        assert_eq!(written, checked, "{}: show each query with `$`, shipped data and its output", page.display());
    }
}

/// Returns the manual's code blocks and TOML files that have one of these tables.
fn toml_examples(tables: &[&str]) -> Vec<String> {
    let mut texts: Vec<_> = pages().iter().flat_map(|page| code_blocks(page)).collect();
    for path in ["docs", "analyze/examples"].into_iter().flat_map(|folder| files(workspace().join(folder))) {
        if path.extension().is_some_and(|extension| extension == "toml") {
            texts.push(fs::read_to_string(path).unwrap());
        }
    }
    texts.retain(|text| text.lines().any(|line| tables.iter().any(|table| line.starts_with(table))));
    texts
}

#[test]
fn plans_load() {
    let place = checkout();
    let plans = toml_examples(&["[run]", "[[experiment]]", "[[control]]", "[[etcd]]"]);
    assert!(plans.len() >= 6, "{plans:#?}");
    for plan in plans {
        fs::write(place.path().join("plan.toml"), &plan).unwrap();
        let loaded = run(&mut place.recorder("sweep plan.toml --cluster sandbox --dry-run"));
        // An invalid plan has the exit code 2. Only then is this machine checked, which may lack a program.
        let names_programs = plan.lines().any(|line| line.starts_with("etcd =") || line.starts_with("app ="));
        let lacks_program = names_programs && loaded.code == Some(3);
        assert!(lacks_program || loaded.code == Some(0), "{plan}\n{}", loaded.stderr);
    }
}

#[test]
fn rules_files_reach_a_verdict_on_every_rule() {
    let place = checkout();
    let files = toml_examples(&["[[rule]]"]);
    assert!(files.len() >= 2, "{files:#?}");
    for rules in files {
        fs::write(place.path().join("rules.toml"), &rules).unwrap();
        let command =
            "gate rules.toml --dir notebooks/data/recorded.tar.zst --pattern delay50_mid --pattern delay50_full";
        // A delay of 50 ms breaks the limit on latency.
        let stdout = run(&mut place.analyze(command)).expect_code(4).stdout;
        for rule in rules.lines().filter_map(|line| line.strip_prefix("rule = ")?.split('"').nth(1)) {
            assert!(stdout.contains(rule), "{rule} is not in\n{stdout}");
        }
    }
}
