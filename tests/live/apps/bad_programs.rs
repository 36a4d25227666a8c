//! Programs that misbehave give one clear message, and leave nothing behind.

use std::process::{Command, Stdio};
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::{mentioning, wait_until};
use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};

use super::log;

/// Starts processes that leave the program's process group and session.
const DETACH: &str = "setsid sh -c 'sleep 600 & exec sleep 600' &";

fn recorder(place: &Workplace, body: &str, options: &str) -> Command {
    place.script("server", body);
    place.recorder(&format!("run bad --app ./server --warm-up 0 {options}"))
}

fn assert_all_ended(place: &Workplace) {
    assert_nothing_left(place.path());
    wait_until("the program's processes end", Duration::from_secs(5), || mentioning(place.path(), "sleep").is_empty());
}

/// Returns the message of a run that fails.
fn failure(body: &str, options: &str) -> String {
    let place = Workplace::new();
    let stderr = run(&mut recorder(&place, body, options)).expect_code(1).stderr;
    assert_all_ended(&place);
    assert!(!place.results().join(".laggard-data").exists());
    stderr[stderr.find("error: ").expect(&stderr)..].to_owned()
}

#[test]
fn program_that_detaches_and_exits_fails_the_run() {
    let message = failure(&format!("{DETACH}\necho starting\necho 'no such file' >&2\nexit 7"), "--ready false");
    insta::assert_snapshot!(message);
}

#[test]
fn program_that_never_gets_ready_fails_the_run() {
    insta::assert_snapshot!(failure("echo waiting; sleep 600", "--ready false --ready-timeout 3s"));
}

#[test]
fn malformed_operation_fails_the_run() {
    insta::assert_snapshot!(failure(r#"echo '{"laggard_operation": "put"}'; sleep 600"#, "--duration 20"));
}

#[test]
fn program_that_ignores_sigterm_is_killed_with_a_warning() {
    let place = Workplace::new();
    let body = format!("trap '' TERM\n{DETACH}\nsleep 600");
    let stderr = run(&mut recorder(&place, &body, "--duration 1")).expect_code(0).stderr;
    assert!(stderr.contains("warning: server did not exit within 5s of SIGTERM and was killed"), "{stderr}");
    assert_all_ended(&place);
}

#[test]
fn programs_end_with_a_killed_recorder_and_their_rows_are_recovered() {
    // Without a sandbox, whose end would kill them anyway.
    let members = Foreign::start(1, "");
    let place = Workplace::new();
    let options = format!("--endpoints {} --duration 60 --event tick", members.typed());
    let mut command = recorder(&place, &format!("{DETACH}\nwhile echo tick; do sleep 0.1; done"), &options);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let mut folder = None;
    wait_until("an event is recorded", Duration::from_secs(30), || {
        folder = run_folder::RunFolder::list(&place.results()).unwrap_or_default().pop();
        folder.as_ref().is_some_and(|folder| folder.app_journal().metadata().is_ok_and(|journal| journal.len() > 0))
    });
    // They start in the background, so the first event can precede them.
    wait_until("both detached processes run", Duration::from_secs(30), || {
        mentioning(place.path(), "sleep 600").len() >= 2
    });
    child.kill().and_then(|()| child.wait()).unwrap();
    assert_all_ended(&place);

    let folder = folder.unwrap();
    run(place.recorder("recover").arg(folder.dir())).expect_code(0);
    assert!(folder.manifest().unwrap().rows.app > Some(0) && !folder.app_journal().exists());
}

mod busy {
    use super::*;

    #[test]
    fn flood_of_output_keeps_its_beginning_and_its_end() {
        let place = Workplace::new();
        let body = "echo first\nhead -c 2G /dev/zero >&2\necho >&2\necho\nyes $(printf %01000d 0) \
                    | head -c 40M\necho\necho last\ntouch done\nexec sleep 600";
        let mut command = recorder(&place, body, "--duration 1 --ready-timeout 5m");
        let stderr = run(command.args(["--ready", "test -e done"])).expect_code(0).stderr;
        assert!(stderr.contains("warning: server produced too much output"), "{stderr}");
        let log = log(&Recorded::only_one_in(&place.results()), "server-0.log");
        assert!(log.starts_with("first\n") && log.ends_with("\nlast\n"));
        assert!((16 << 20..17 << 20).contains(&log.len()), "{} bytes", log.len());
    }
}
