//! Containers get load, faults and credentials only if the user chose them, and keep their data.

use std::fs::File;
use std::io::Write;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use end_to_end::engine::{Kept, docker, lines_of, ready};
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::user_home::Home;
use end_to_end::{Finished, binaries, run, workspace};
use run_folder::RunFolder;
use run_folder::spec::Backend;

use super::compose::{Project, kinds};

const QUESTION: &str = "Use the containers? [y/n]";
const CTRL_C: &str = "\x03";
const SHORT_RUN: &str = "--rate 20 --duration 1 --warm-up 0";

/// Another project's only member, called `etcd0`. It is removed when the value is dropped.
struct LoneMember;

impl LoneMember {
    fn start(docker_options: &str) -> Self {
        Self::with_flags(docker_options, "")
    }

    fn with_flags(docker_options: &str, flags: &str) -> Self {
        lines_of(&format!(
            "run --detach --name etcd0 {docker_options} laggard/etcd:latest etcd --name=shop --data-dir=/data \
             --listen-client-urls=http://0.0.0.0:2379 --advertise-client-urls=http://etcd0:2379 \
             --initial-cluster=shop=http://localhost:2380 {flags}"
        ));
        let member = Self;
        wait_until("the member responds", Duration::from_secs(30), || {
            run(&mut docker("exec etcd0 etcdctl endpoint health")).code == Some(0)
        });
        member
    }

    /// Starts a client that writes until the member is removed.
    fn add_writer(&self) {
        let revision = self.revision();
        std::thread::spawn(|| {
            while run(&mut docker("inspect etcd0")).code == Some(0) {
                run(&mut docker("exec etcd0 etcdctl put key value"));
            }
        });
        wait_until("the client writes", Duration::from_secs(30), || self.revision() > revision);
    }

    /// Returns how often a client has tried to log in. Its port must be published.
    fn logins(&self) -> u64 {
        let url = format!("http://{}/metrics", lines_of("port etcd0 2379")[0]);
        let page = run(Command::new("curl").args(["--silent", "--noproxy", "*", &url])).expect_code(0).stdout;
        let is_counter =
            |line: &&str| line.starts_with("grpc_server_started_total") && line.contains("\"Authenticate\"");
        page.lines().find(is_counter).unwrap().rsplit(' ').next().unwrap().parse().unwrap()
    }

    /// Returns its revision, which every write increases.
    fn revision(&self) -> u64 {
        let response = lines_of("exec etcd0 etcdctl get key --write-out json").concat();
        serde_json::from_str::<serde_json::Value>(&response).unwrap()["header"]["revision"].as_u64().unwrap()
    }
}

impl Drop for LoneMember {
    fn drop(&mut self) {
        run(&mut docker("rm --force --volumes etcd0"));
    }
}

/// A shell command on a pseudo-terminal, in which `$RECORDER` is the recorder.
struct Terminal {
    script: Child,
    screen: PathBuf,
}

impl Terminal {
    fn shell(home: &Home, command: &str) -> Self {
        let screen = home.place.path().join("screen");
        // Tests may run as a background job, which ignores SIGINT.
        let mut script = Command::new("env");
        script.args([
            "--default-signal",
            "script",
            "--quiet",
            "--flush",
            "--return",
            "--command",
            command,
            "/dev/null",
        ]);
        script.current_dir(home.place.path()).env("XDG_RUNTIME_DIR", home.runtime_folder());
        script.env("RECORDER", &binaries().recorder).env("SHELL", "/bin/sh");
        script.stdin(Stdio::piped()).stdout(File::create(&screen).unwrap());
        Self { script: script.spawn().expect("script starts"), screen }
    }

    fn recorder(home: &Home, arguments: &str) -> Self {
        Self::shell(home, &format!("exec \"$RECORDER\" {arguments}"))
    }

    fn screen(&self) -> String {
        std::fs::read_to_string(&self.screen).unwrap()
    }

    fn answer(mut self, prompt: &str, keys: &str) -> Self {
        wait_until(prompt, Duration::from_secs(30), || {
            let has_exited = self.script.try_wait().unwrap().is_some();
            assert!(!has_exited, "it did not ask {prompt:?}: {}", self.screen());
            self.screen().contains(prompt)
        });
        self.script.stdin.as_mut().unwrap().write_all(keys.as_bytes()).unwrap();
        self
    }

    /// Waits for the exit with the input still open, and returns the screen.
    fn expect_code(mut self, code: i32) -> String {
        let _input = self.script.stdin.take();
        assert_eq!(self.script.wait().unwrap().code(), Some(code), "{}", self.screen());
        self.screen()
    }

    /// Answers the question if it is asked, and returns the screen at the exit.
    fn answer_if_asked(mut self, keys: &str) -> String {
        let mut input = self.script.stdin.take().unwrap();
        let mut has_answered = false;
        wait_until("the command exits", Duration::from_secs(60), || {
            if !has_answered && self.screen().contains(QUESTION) {
                input.write_all(keys.as_bytes()).unwrap();
                has_answered = true;
            }
            self.script.try_wait().unwrap().is_some()
        });
        self.screen()
    }

    fn expect_no_question(self) {
        let screen = self.expect_code(0);
        assert!(!screen.contains(QUESTION), "{screen}");
    }
}

fn without_terminal(home: &Home, arguments: &str) -> Finished {
    let mut command = home.place.recorder_beside_engine(arguments);
    run(command.env("XDG_RUNTIME_DIR", home.runtime_folder()).stdin(Stdio::null()))
}

fn backend(home: &Home, label: &str) -> Backend {
    Recorded::labelled(&home.place.results(), label).manifest.spec.cluster.backend
}

#[test]
fn declined_containers_are_left_alone() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    let member = LoneMember::start("");
    let process = lines_of("inspect --format {{.State.Pid}},{{.State.Status}} etcd0");

    for command in [
        "run interrupted",
        "slow-leader 20ms 10 interrupted delay 5",
        "sweep --preset quick",
        "bench",
        "test",
        "kill etcd0",
        "pause leader",
        "restart etcd0",
        "exec -- etcdctl put key value",
    ] {
        let screen = Terminal::recorder(&home, command).answer(QUESTION, CTRL_C).expect_code(130);
        assert!(screen.contains("etcd0 (laggard/etcd:latest)") && screen.contains("nothing was started"), "{screen}");
    }
    assert!(RunFolder::list(&home.place.results()).unwrap_or_default().is_empty());

    Terminal::recorder(&home, "kill etcd0").answer(QUESTION, "n\n").expect_code(3);
    // The question reaches the terminal although the output does not.
    Terminal::recorder(&home, &format!("run declined {SHORT_RUN} >log 2>&1")).answer(QUESTION, "n\n").expect_code(0);
    assert_eq!(backend(&home, "declined"), Backend::Sandbox);
    Terminal::recorder(&home, "bench --operations 20").answer(QUESTION, "No\n").expect_code(0);
    let skipped = "--skip replication --skip lease --skip transaction --skip watch --skip member-failure";
    Terminal::recorder(&home, &format!("test --once {skipped}")).answer(QUESTION, "n\n").expect_code(0);

    assert_eq!(member.revision(), 1, "nothing was written");
    assert_eq!(lines_of("inspect --format {{.State.Pid}},{{.State.Status}} etcd0"), process);
}

#[test]
fn default_sweep_uses_others_containers_only_after_yes() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    let member = LoneMember::start("");

    let screen = Terminal::recorder(&home, "sweep --duration 1 </dev/null")
        .answer("[ 1/30] baseline: ", CTRL_C)
        .expect_code(130);
    assert!(screen.contains("using a sandbox"), "{screen}");
    // Ctrl-D closes the input, which counts as no answer.
    let unanswered = Terminal::recorder(&home, "sweep --duration 1 --force").answer(QUESTION, "\x04");
    unanswered.answer("[ 1/30] baseline: ", CTRL_C).expect_code(130);
    assert_eq!(member.revision(), 1, "nothing was written");

    // A single member has no follower to slow down.
    let screen = Terminal::recorder(&home, "sweep --force").answer(QUESTION, "y\n").expect_code(2);
    assert!(screen.contains("using the containers"), "{screen}");
}

#[test]
fn silence_is_not_consent() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    let member = LoneMember::start("--publish 127.0.0.1::2379");
    let process = lines_of("inspect --format {{.State.Pid}},{{.State.Status}} etcd0");
    let with_password = |arguments: &str| {
        let mut command = home.place.recorder_beside_engine(arguments);
        command.envs([("ETCDCTL_USER", "root"), ("ETCDCTL_PASSWORD", "of-production")]);
        run(command.env("XDG_RUNTIME_DIR", home.runtime_folder()))
    };

    for command in ["run x", "sweep quick", "bench", "test", "kill leader", "pause etcd0", "exec -- etcdctl put a b"] {
        let refused = with_password(command).expect_code(3);
        assert!(["--cluster docker", "--cluster sandbox"].iter().all(|option| refused.error().contains(option)));
    }
    assert!(with_password("status").expect_code(0).stderr.contains("add --cluster docker"));
    // Ctrl-D closes the input, and a background job cannot ask.
    Terminal::recorder(&home, "bench").answer(QUESTION, "\x04").expect_code(3);
    Terminal::shell(&home, "set -m; \"$RECORDER\" bench & wait $!").expect_code(3);
    let began = Instant::now();
    let screen = Terminal::recorder(&home, "bench").expect_code(3);
    assert!(screen.contains("no answer") && began.elapsed() >= Duration::from_secs(15), "{screen}");
    lines_of("pause etcd0");
    with_password("kill etcd0").expect_code(3);
    with_password("resume etcd0").expect_code(0);

    assert_eq!((member.revision(), member.logins()), (1, 0));
    assert_eq!(lines_of("inspect --format {{.State.Pid}},{{.State.Status}} etcd0"), process);
    with_password("status --cluster docker");
    assert!(member.logins() > 0);
}

#[test]
fn chosen_containers_keep_their_keys_and_their_secrets() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    let _member = LoneMember::with_flags("", "--discovery-password=MadeUp1");
    for key in ["0000000000000001", "0000000000000042/address", "lease/0", "lock/leader", "fill/00000001"] {
        lines_of(&format!("exec etcd0 etcdctl put {key} customer-data"));
    }
    let all_keys = || lines_of("exec etcd0 etcdctl get 0 --from-key");
    let before = all_keys();

    let clients =
        "--key-distribution sequential --leases 2 --lease-kind kubernetes --lock etcd --candidates 2 --db-size 1MB";
    let recorded = without_terminal(&home, &format!("run all {SHORT_RUN} {clients} --cluster docker")).expect_code(0);
    assert_eq!(all_keys(), before, "{}", recorded.stderr);
    let folder = Recorded::only_one_in(&home.place.results()).folder;
    let manifest = std::fs::read_to_string(folder.manifest_json()).unwrap();
    assert!(manifest.contains("--discovery-password=***") && !manifest.contains("MadeUp1"), "{manifest}");
}

#[test]
fn faults_clear_removes_the_keys_of_a_killed_recorder() {
    let Some(place) = ready() else { return };
    let _member = LoneMember::start("");
    lines_of("exec etcd0 etcdctl put mine customer-data");
    let keys = || lines_of("exec etcd0 etcdctl get 0 --from-key --keys-only").concat();
    let mut command = place.recorder_beside_engine("run x --rate 50 --duration 5m --cluster docker");
    let mut killed = command.stderr(std::process::Stdio::null()).spawn().unwrap();
    end_to_end::processes::wait_until("the run writes", std::time::Duration::from_secs(60), || keys() != "mine");
    killed.kill().and_then(|()| killed.wait()).unwrap();

    let cleared = run(&mut place.recorder_beside_engine("faults clear --cluster docker")).expect_code(0);
    assert!(cleared.stdout.contains("of a killed recorder"), "{cleared:?}");
    assert_eq!(keys(), "mine");
}

#[test]
fn older_scripts_workflow_needs_no_option_in_the_folder_of_its_compose_file() {
    let Some(_) = ready() else { return };
    let Some(kind) = kinds().pop() else { return };
    let home = Home::new();
    let file = home.place.path().join("docker-compose.yml");
    std::fs::copy(workspace().join("tests/fixtures/clusters/numbered-from-1.yml"), &file).unwrap();
    let project = Project::new(kind, file.to_str().unwrap(), 3);
    project.compose("up --detach").expect_code(0);

    let mut elsewhere = home.place.recorder_beside_engine("kill etcd1");
    assert!(run(elsewhere.current_dir("/")).expect_code(3).error().contains("may belong to another project"));
    without_terminal(&home, "slow-follower 200ms 4 mine delay 2 --warm-up 1").expect_code(0);
    assert_eq!(backend(&home, "mine"), Backend::Docker);
    assert!(without_terminal(&home, "sweep --dry-run").expect_code(0).stderr.contains("using a sandbox"));
    project.compose("down --volumes").expect_code(0);
    assert_eq!(project.remains(), [""; 0]);
}

#[test]
fn containers_are_used_after_yes() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    let member = LoneMember::start("");

    let asked = Terminal::recorder(&home, &format!("run accepted {SHORT_RUN}")).answer(QUESTION, "what?\n");
    asked.answer("Please answer y or n", "y\n").expect_code(0);
    assert_eq!(backend(&home, "accepted"), Backend::Docker);
    Terminal::recorder(&home, "bench --operations 20 --cluster docker").expect_no_question();

    // A run from containers is reproduced in containers, so that asks too.
    let revision = member.revision();
    let original = Recorded::labelled(&home.place.results(), "accepted").folder;
    let reproduce = format!("reproduce {} --dir again", original.dir().display());
    Terminal::recorder(&home, &reproduce).answer(QUESTION, "n\n").expect_code(0);
    assert_eq!(Recorded::only_one_in(&home.place.path().join("again")).manifest.spec.cluster.backend, Backend::Sandbox);
    assert_eq!(member.revision(), revision);
}

#[test]
fn containers_of_laggard_and_its_compose_file_need_no_consent() {
    let Some(place) = ready() else { return };
    let home = Home::new();
    let kept = Kept::up(&place);
    Terminal::recorder(&home, "pause etcd1").expect_no_question();
    without_terminal(&home, "resume etcd1").expect_code(0);
    drop(kept);

    let project = Project::new("docker-compose", "docker-compose-etcd.yml", 3);
    project.compose("up --detach").expect_code(0);
    let planned = without_terminal(&home, "sweep --dry-run").expect_code(0);
    assert!(planned.stderr.contains("using the containers"), "{}", planned.stderr);
    Terminal::recorder(&home, "kill etcd1").expect_no_question();
}

#[test]
fn reproduce_refuses_busy_containers_unless_they_are_chosen() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    let member = LoneMember::start("");
    without_terminal(&home, &format!("run original {SHORT_RUN} --cluster docker")).expect_code(0);
    let original = Recorded::labelled(&home.place.results(), "original").folder;
    let reproduce = format!("reproduce {} --dir again", original.dir().display());
    member.add_writer();

    let refused = Terminal::recorder(&home, &reproduce).answer(QUESTION, "y\n").expect_code(3);
    assert!(refused.contains("in use by other clients"), "{refused}");
    assert!(RunFolder::list(&home.place.path().join("again")).unwrap_or_default().is_empty());
    without_terminal(&home, &format!("{reproduce} --cluster docker")).expect_code(0);
}

/// Returns what a command did about the containers, judging by its output.
fn decision(output: &str) -> &'static str {
    let signs = [
        ("in use by other clients", "refuses"),
        ("may belong to another project", "stops"),
        ("using the containers", "containers"),
        ("the running cluster", "containers"),
        ("paused etcd0", "containers"),
        ("error: ", "fails"),
    ];
    signs.into_iter().find(|(sign, _)| output.contains(sign)).map_or("sandbox", |(_, decision)| decision)
}

/// Returns the decisions of a command in a script, and on a terminal after each answer.
fn decisions(home: &Home, command: &str) -> String {
    let in_script = without_terminal(home, command);
    run(&mut docker("unpause etcd0"));
    let after_yes = Terminal::recorder(home, command).answer_if_asked("y\n");
    run(&mut docker("unpause etcd0"));
    let on_terminal = if after_yes.contains(QUESTION) {
        let after_no = Terminal::recorder(home, command).answer_if_asked("n\n");
        // `recorder test` leaves its sandbox running.
        without_terminal(home, "down --cluster sandbox").expect_code(0);
        format!("asks; yes: {}, no: {}", decision(&after_yes), decision(&after_no))
    } else {
        decision(&after_yes).to_owned()
    };
    format!("{:12}{on_terminal}", decision(&in_script.stderr))
}

#[test]
#[ignore = "make test-all"]
fn choice_of_cluster_for_each_command() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    let member = LoneMember::start("");
    without_terminal(&home, &format!("run original {SHORT_RUN} --cluster docker")).expect_code(0);
    let original = Recorded::labelled(&home.place.results(), "original").folder;
    let plan = "repeat = 1\n[[experiment]]\nlabel = 'one'\nrate = 20\nduration = 1\nwarm-up = 0\n";
    std::fs::write(home.place.path().join("plan.toml"), plan).unwrap();
    let commands = [
        ("run", format!("run one {SHORT_RUN}")),
        ("run --cluster docker", format!("run one {SHORT_RUN} --cluster docker")),
        ("sweep PLAN", "sweep plan.toml".to_owned()),
        ("sweep PLAN --dry-run", "sweep plan.toml --dry-run".to_owned()),
        ("sweep --dry-run", "sweep --dry-run".to_owned()),
        ("reproduce", format!("reproduce {}", original.dir().display())),
        ("bench", "bench --operations 20".to_owned()),
        ("test", "test --skip lease --skip watch --skip member-failure".to_owned()),
        ("pause", "pause etcd0".to_owned()),
    ];

    let mut table = format!("{:24}{:12}on a terminal\n", "", "in a script");
    for state in ["idle", "busy"] {
        if state == "busy" {
            member.add_writer();
        }
        table += &format!("\nanother project's container, {state}\n");
        for (name, command) in &commands {
            table += &format!("  {name:22}{}\n", decisions(&home, command));
        }
    }
    insta::assert_snapshot!(table);
}

#[test]
#[ignore = "make test-all"]
fn container_restart_waits_for_the_shutdown_and_reports_a_kill() {
    let Some(_) = ready() else { return };
    let home = Home::new();
    // With an open watch, the shutdown takes 13 s.
    let member = LoneMember::start("--env ETCD_ELECTION_TIMEOUT=4000");
    let mut watcher = docker("exec etcd0 etcdctl watch key --rev 1").stdout(Stdio::piped()).spawn().unwrap();
    lines_of("exec etcd0 etcdctl put key value");
    std::io::Read::read_exact(watcher.stdout.as_mut().unwrap(), &mut [0]).expect("the watch is open");
    let clean = without_terminal(&home, "restart etcd0 --cluster docker").expect_code(0);
    watcher.wait().expect("the watcher exits with its container");
    assert!(!clean.stderr.contains("warning"), "{}", clean.stderr);
    assert!(run(&mut docker("logs etcd0")).stderr.contains("skipped leadership transfer"), "it shut down cleanly");
    drop(member);

    // Go ignores this signal.
    let _member = LoneMember::start("--stop-signal SIGUSR1");
    let forced = without_terminal(&home, "restart etcd0 --cluster docker").expect_code(0);
    assert!(forced.stderr.contains("did not shut down within 21 s"), "{}", forced.stderr);
}
