//! What users have written into scripts keeps working: commands, options, their values, and columns.
//!
//! `tests/fixtures/interface` lists what the programs of commit 0a6255a offered. Only a release adds lines to it; a change
//! never removes any.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

use end_to_end::{binaries, run, workspace};

fn help(program: &Path, command: &[String]) -> String {
    run(Command::new(program).args(command).arg("--help")).expect_code(0).stdout
}

/// Each command of a program, its options and their values, a line each, as in `recorder run --fault=delay`.
fn interface(program: &Path, command: &[String], found: &mut BTreeSet<String>) {
    let name = program.file_name().expect("a program").to_string_lossy();
    let named = [&[name.into_owned()], command].concat().join(" ");
    let (mut section, mut option) = (String::new(), String::new());
    for line in help(program, command).lines() {
        let (text, indent) = (line.trim_start(), line.len() - line.trim_start().len());
        if indent == 0 {
            section = text.to_owned();
        } else if section == "Commands:" && indent == 2 {
            let next = text.split(' ').next().expect("a name");
            if next != "help" {
                interface(program, &[command, &[next.to_owned()]].concat(), found);
            }
        } else if indent <= 6 && text.starts_with('-') {
            let long = text.split([' ', ',', '=', '[']).find(|word| word.starts_with("--"));
            option = format!("{named} {}", long.unwrap_or_else(|| panic!("{named}: {line}")));
            found.insert(option.clone());
        } else if let Some(value) = text.strip_prefix("- ").filter(|_| !option.is_empty()) {
            found.insert(format!("{option}={}", value.split([':', ' ']).next().expect("a value")));
        } else if let Some((_, values)) = text.split_once("[possible values: ") {
            found.extend(values.trim_end_matches(']').split(", ").map(|value| format!("{option}={value}")));
        }
    }
    found.insert(named);
}

/// The columns of each table, as in `summary count`, from the page that the analyzer writes.
fn columns(page: &str) -> BTreeSet<String> {
    let mut table = "";
    let mut found = BTreeSet::new();
    for line in page.lines() {
        if let Some(heading) = line.strip_prefix("## ") {
            table = heading;
        } else if let Some(column) = line.strip_prefix("| ").and_then(|row| row.split(" | ").next()) {
            found.insert(format!("{table} {}", column.replace('\\', "")));
        }
    }
    found
}

fn check(fixture: &str, offered: &BTreeSet<String>) {
    let path = workspace().join("tests/fixtures/interface").join(fixture);
    let released = std::fs::read_to_string(&path).expect("what was released");
    assert!(released.lines().count() > 100, "{fixture} lists too little");
    let missing: Vec<_> = released.lines().filter(|line| !offered.contains(*line)).collect();
    assert!(missing.is_empty(), "scripts of users need these:\n{}", missing.join("\n"));
}

#[test]
fn commands_options_and_values_are_still_there() {
    for (program, fixture) in [(&binaries().recorder, "recorder.txt"), (&binaries().analyze, "analyze.txt")] {
        let mut offered = BTreeSet::new();
        interface(program, &[], &mut offered);
        check(fixture, &offered);
    }
}

#[test]
fn columns_are_still_there() {
    let page = run(Command::new(&binaries().analyze).args(["columns", "--format", "markdown"])).expect_code(0).stdout;
    check("columns.txt", &columns(&page));
}

/// Writes the lists of other programs: `PROGRAMS=their/folder cargo test --test end_to_end -- --ignored interface::write`.
#[test]
#[ignore = "writes the lists of a release"]
fn write_the_lists_of_a_release() {
    let programs = std::path::PathBuf::from(std::env::var_os("PROGRAMS").expect("PROGRAMS names their folder"));
    let folder = workspace().join("tests/fixtures/interface");
    std::fs::create_dir_all(&folder).expect("a folder");
    let write = |fixture: &str, lines: BTreeSet<String>| {
        let text = lines.into_iter().map(|line| line + "\n").collect::<String>();
        std::fs::write(folder.join(fixture), text).expect("the list is written");
    };
    for name in ["recorder", "analyze"] {
        let mut offered = BTreeSet::new();
        interface(&programs.join(name), &[], &mut offered);
        write(&format!("{name}.txt"), offered);
    }
    let page =
        run(Command::new(programs.join("analyze")).args(["columns", "--format", "markdown"])).expect_code(0).stdout;
    write("columns.txt", columns(&page));
}
