//! The debug log that `RUST_LOG` selects.

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};

use end_to_end::external_cluster::Foreign;
use end_to_end::user_home::Home;
use end_to_end::{Workplace, run, wrapped};

/// A run with a forked process and a fault process. A null fault is confirmed on a busy machine too.
const RUN: &str = "run logged --rate 20 --warm-up 0 --duration 3 --fault null --target follower --at 1 --for 1";
const CTRL_C: &[u8] = b"\x03";

/// Returns the module of each event in `output`.
fn logging_modules(output: &str) -> Vec<&str> {
    let events = output.lines().filter_map(|line| line.split_once(" DEBUG ").or(line.split_once(" TRACE ")));
    events.filter_map(|(_, event)| Some(event.split_once(": ")?.0)).collect()
}

#[test]
fn all_processes_of_a_run_log_to_standard_error() {
    let place = Workplace::new();
    let finished = run(place.recorder(RUN).env("RUST_LOG", "debug")).expect_code(0);
    let modules = logging_modules(&finished.stderr);
    for module in ["recorder::workload", "recorder::recording", "recorder::faults::fault_process::serve"] {
        assert!(modules.contains(&module), "{module} is missing:\n{}", finished.stderr);
    }
    assert!(!finished.stderr.contains(" TRACE ") && !finished.stderr.contains('\x1b'), "{}", finished.stderr);
    assert_eq!(logging_modules(&finished.stdout), [""; 0]);
}

#[test]
fn the_log_is_off_by_default() {
    let place = Workplace::new();
    let finished = run(place.recorder(RUN).env_remove("RUST_LOG")).expect_code(0);
    assert_eq!(logging_modules(&finished.stderr), [""; 0]);
}

#[test]
fn an_invalid_filter_gets_one_warning_and_no_log() {
    let place = Workplace::new();
    for filter in ["debug,recorder=loud", "degub"] {
        let stderr = run(place.recorder(RUN).env("RUST_LOG", filter)).expect_code(0).stderr;
        assert_eq!(stderr.matches(&format!("warning: RUST_LOG={filter:?} is ignored")).count(), 1, "{stderr}");
        assert_eq!(logging_modules(&stderr), [""; 0]);
    }
}

#[test]
fn events_do_not_continue_the_progress_line() {
    let place = Workplace::new();
    let mut on_terminal = Command::new("sh");
    on_terminal.args(["-c", r#"exec script --quiet --return --command "stty cols 100 rows 24; $*" /dev/null"#, "sh"]);
    // Requests to the paused member fail, and are logged, until the test ends the run.
    let failing = "run logged --rate 20 --warm-up 0 --duration 120 --deadline 100ms --fault pause --target follower";
    let mut command = wrapped(on_terminal, &place.recorder(failing));
    let mut terminal = command.env("RUST_LOG", "trace").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut output = BufReader::new(terminal.stdout.take().unwrap()).lines().map(Result::unwrap);
    let events = output.by_ref().filter(|line| line.contains(" TRACE "));
    let lines: Vec<_> = events.filter(|line| line.contains("ops/s")).take(2).collect();
    assert_eq!(lines.len(), 2, "no event followed a progress line");
    terminal.stdin.as_ref().unwrap().write_all(CTRL_C).unwrap();
    output.for_each(drop);
    terminal.wait().unwrap();
    for line in lines {
        let visible = line.rsplit("\r\x1b[2K").next().expect("a split has a part");
        assert!(visible.contains(" TRACE ") && !visible.contains("ops/s"), "{line:?}");
    }
}

#[test]
fn the_most_detailed_log_has_no_credentials() {
    const PASSWORD: &str = "thicket-41";
    // etcd's simple tokens are random letters of this length, a dot and a number.
    const TOKEN_LETTERS: usize = 16;
    let home = Home::new();
    let mut members = Foreign::start(1, "");
    members.ask_for_users(PASSWORD);
    let load = "--rate 20 --warm-up 0 --duration 2 --leases 1 --watchers 1";
    let mut command =
        home.command(&format!("run logged {load} --endpoints {} --user root:{PASSWORD}", members.typed()));
    let stderr = run(command.env("RUST_LOG", "trace,h2=trace,tonic=trace")).expect_code(0).stderr;
    let modules = logging_modules(&stderr);
    assert!(stderr.contains(" TRACE ") && modules.iter().all(|module| module.starts_with("recorder")), "{stderr}");
    assert!(!stderr.contains(PASSWORD), "{stderr}");
    let has_token = stderr
        .as_bytes()
        .windows(TOKEN_LETTERS + 2)
        .any(|text| matches!(text, [letters @ .., b'.', b'0'..=b'9'] if letters.iter().all(u8::is_ascii_alphabetic)));
    assert!(!has_token, "{stderr}");
}
