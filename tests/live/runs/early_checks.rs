//! Commands with several runs check all of them before the first one starts.

use std::process::Command;

use end_to_end::namespace::without_namespaces;
use end_to_end::requirements::has_user_namespaces;
use end_to_end::{Workplace, run, wrapped};

const USAGE: i32 = 2;
const ENVIRONMENT: i32 = 3;

/// Checks that a command fails with this code and message, and records nothing.
fn assert_refused(place: &Workplace, command: &mut Command, code: i32, message: &str) {
    let stderr = run(command).expect_code(code).stderr;
    assert!(stderr.contains(message), "{stderr}");
    let recorded: Vec<_> = place.results().read_dir().into_iter().flatten().collect();
    assert!(recorded.is_empty(), "{recorded:?}\n{stderr}");
}

/// Returns a sweep whose first run works, and whose second run has these options.
fn sweep(place: &Workplace, options: &str) -> Command {
    let plan = format!(
        "shuffle = false\nbaselines = 0\n[run]\nrate = 10\nduration = '1s'\nwarm-up = '0s'\n\
         [[experiment]]\nlabel = 'first'\n[[experiment]]\nlabel = 'second'\n{options}"
    );
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    place.recorder("sweep plan.toml --cluster sandbox")
}

/// Puts a shell script first on the command's `PATH`.
fn replace_program(place: &Workplace, command: &mut Command, name: &str, script: &str) {
    place.script(name, script);
    command.env("PATH", format!("{}:{}", place.path().display(), std::env::var("PATH").unwrap()));
}

#[test]
fn sweep_checks_the_application_of_every_run() {
    for (options, code, message) in [
        ("app = 'no-such-server'", ENVIRONMENT, "command not found: no-such-server"),
        ("app = 'sleep 60'\nprobe = 'no-such-probe'", ENVIRONMENT, "command not found: no-such-probe"),
        ("app = 'sleep 60'\nready = 'no-such-probe'", ENVIRONMENT, "command not found: no-such-probe"),
        ("app = 'sleep {secret.UNSET_TOKEN}'", ENVIRONMENT, "set the environment variable UNSET_TOKEN"),
        ("app = 'sleep 60'\nprobe = 'http://{address.3}/health'", USAGE, "refers to member 3"),
    ] {
        let place = Workplace::new();
        assert_refused(&place, &mut sweep(&place, options), code, message);
    }
}

#[test]
fn sweep_checks_the_sampling_of_every_run() {
    let place = Workplace::new();
    let mut command = sweep(&place, "sample-interval = 'off'");
    assert_refused(&place, command.arg("--keep-raw"), USAGE, "--keep-raw cannot be used with --sample-interval off");
}

#[test]
fn mechanisms_are_tried_before_the_first_run() {
    if !has_user_namespaces() {
        return;
    }
    let place = Workplace::new();
    let netem = "--cluster sandbox --fault delay --mechanism netem --duration 3";
    for mut command in [
        sweep(&place, "fault = 'delay'\nvalue = '10ms'\nmechanism = 'netem'"),
        place.recorder(&format!("run x {netem} --value 10ms --load 50%")),
        place.recorder(&format!("run x {netem} --value 0..10ms --find 50%")),
    ] {
        replace_program(&place, &mut command, "tc", "echo 'Specified qdisc kind is unknown.' >&2; exit 2");
        assert_refused(&place, &mut command, ENVIRONMENT, "netem is not available");
    }
}

#[test]
fn packet_loss_is_refused_without_namespaces() {
    let place = Workplace::new();
    for command in [sweep(&place, "fault = 'loss'\nvalue = '5%'"), place.recorder("run x --fault loss --value 5%")] {
        assert_refused(&place, &mut without_namespaces(command), ENVIRONMENT, "a loss fault needs the full sandbox");
    }
    let mut relayed = place.recorder("run x --fault delay --value 5ms --mechanism relay --also");
    assert_refused(&place, relayed.arg("loss 5% target=leader"), ENVIRONMENT, "remove --mechanism relay");
}

#[test]
fn one_refusal_names_everything_that_is_missing() {
    if !has_user_namespaces() {
        return;
    }
    let place = Workplace::new();
    let mut unshare = Command::new("unshare");
    let mount = r#"mkdir small && mount -t tmpfs -o size=250m tmpfs small && exec "$@""#;
    unshare.args(["--map-root-user", "--mount", "sh", "-c", mount, "sh"]);
    let args = "run x --fault loss --value 5% --data-dir small --etcd /no/etcd";
    let recorder = without_namespaces(place.recorder(args));
    let finished = run(&mut wrapped(unshare, &recorder)).expect_code(ENVIRONMENT);
    for part in ["/no/etcd", "of free space", "user.max_user_namespaces=10000", "delay (through a relay), pause"] {
        assert!(finished.error().contains(part), "{part} in: {}", finished.stderr);
    }
}
