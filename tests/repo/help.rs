//! Checks the help that both programs print. Their unit tests check groups, options and examples against the parser.

use std::process::{Command, Stdio};

use end_to_end::{binaries, run};

const LINES_MAX: usize = 50;
const COLUMNS_MAX: usize = 100;

/// Returns the help of a command line, of which the part before `--` or a redirection must be valid.
fn help(line: &str, flag: &str) -> String {
    let words = shlex::split(line).expect(line);
    let program = if words[0] == "recorder" { &binaries().recorder } else { &binaries().analyze };
    let args = words[1..].iter().take_while(|word| !["|", ">", "--"].contains(&word.as_str()));
    let mut command = Command::new(program);
    command.args(args).arg(flag).env("COLUMNS", COLUMNS_MAX.to_string()).stdin(Stdio::null());
    run(&mut command).expect_code(0).stdout
}

/// Returns `command` and all commands below it, each with its short help.
fn short_helps(command: &str) -> Vec<(String, String)> {
    let text = help(command, "-h");
    let rows = text.lines().take_while(|line| !["Options:", "Examples:"].contains(line));
    let names = rows.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let names = names.filter(|name| !["", "help"].contains(name));
    let mut helps: Vec<_> = names.flat_map(|name| short_helps(&format!("{command} {name}"))).collect();
    helps.push((command.to_owned(), text));
    helps
}

/// Returns the lines under a heading.
fn section<'a>(text: &'a str, heading: &str) -> Vec<&'a str> {
    text.lines().skip_while(|line| *line != heading).skip(1).take_while(|line| !line.is_empty()).collect()
}

#[test]
fn short_help_fits_one_screen_with_one_line_per_option() {
    let helps = ["recorder", "analyze"].map(short_helps).concat();
    assert!(helps.len() > 50, "only {} commands were found", helps.len());
    for (_, text) in helps {
        assert!(text.lines().count() <= LINES_MAX, "{text}");
        assert!(text.lines().all(|line| line.chars().count() <= COLUMNS_MAX), "{text}");
        for line in [section(&text, "Arguments:"), section(&text, "Common options:")].concat() {
            let indent = line.len() - line.trim_start().len();
            assert!(indent <= "  -o, ".len(), "shorten the first paragraph of the wrapped option:\n{text}");
        }
    }
}

#[test]
fn both_levels_show_valid_examples() {
    for (command, short) in ["recorder", "analyze"].map(short_helps).concat() {
        let long = help(&command, "--help");
        let examples = section(&short, "Examples:");
        assert!(examples.len() >= 2, "{short}");
        assert_eq!(section(&long, "Examples:"), examples);
        assert_eq!(long.lines().filter(|line| *line == "Examples:").count(), 1, "{long}");
        for line in [examples, section(&long, "Advanced examples:")].concat() {
            if matches!(line.split_whitespace().next(), Some("recorder" | "analyze")) {
                help(line, "-h");
            }
        }
    }
}

#[test]
fn options_are_hidden_but_accepted_where_they_do_not_apply() {
    for (command, is_shown) in [("status", true), ("down", false), ("faults clear", true)] {
        let text = help(&format!("recorder {command} --cacert ca.pem"), "--help");
        assert_eq!(text.split_whitespace().any(|word| word == "--cacert"), is_shown, "{text}");
    }
}

#[test]
fn short_help_matches_snapshots() {
    insta::assert_snapshot!("recorder", help("recorder", "-h"));
    insta::assert_snapshot!("recorder_run", help("recorder run", "-h"));
    insta::assert_snapshot!("analyze", help("analyze", "-h"));
}
