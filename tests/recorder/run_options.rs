//! Refusals of faults, maintenance, workloads and applications that `recorder run` cannot record.

use std::process::Command;

use end_to_end::user_home::Home;
use end_to_end::{Workplace, run};

#[test]
fn what_cannot_be_done_is_refused_by_name() {
    let place = Workplace::new();
    let mut messages = Vec::new();
    for fault in [
        "duplicate --value 5% --mechanism queue",
        "corrupt --value 1% --mechanism queue",
        "pause --mechanism netem",
        "kill --mechanism netem",
        "kill --mechanism cgroup",
        "cpu --value 10% --mechanism queue",
        "fsync --value 5ms --mechanism signals",
        "delay --value 5ms --mechanism seccomp",
        "pause --shape ramp:2s",
        "kill --target leader --follow-leader",
        "pause --scope peers",
    ] {
        let arguments = format!("run refused --duration 5 --fault {fault}");
        let refused = run(&mut place.recorder(&arguments)).expect_code(2);
        messages.push(format!("$ recorder {arguments}\n{}", refused.error()));
    }
    let arguments = "run refused --duration 5 --fault delay --value 30ms --target etcd1 --at 1 --for 3 --also";
    let overlapping = "loss 10% target=etcd1 at=2s for=1s";
    let refused = run(place.recorder(arguments).arg(overlapping)).expect_code(2);
    messages.push(format!("$ recorder {arguments} '{overlapping}'\n{}", refused.error()));
    insta::assert_snapshot!(messages.join("\n"));
}

#[test]
fn invalid_bursts_are_refused() {
    let place = Workplace::new();
    let tasks =
        ["write-burst 5 at=1s", "write-burst at=1s for=1s", "read-burst 65 for=1s", "write-burst 5 target=all for=1s"];
    let messages =
        tasks.map(|task| run(place.recorder("run bad --cluster sandbox").args(["--do", task])).expect_code(2).stderr);
    insta::assert_snapshot!(messages.concat());
}

#[test]
fn invalid_tasks_are_refused() {
    let home = Home::new();
    let messages = ["restart for=2s", "delay 5ms", "defrag scope=peers", "tidy", "upgrade"].map(|task| {
        let refused = run(home.command("run no --duration 5").args(["--do", task])).expect_code(2);
        format!("$ recorder run no --duration 5 --do '{task}'\n{}", refused.error())
    });
    insta::assert_snapshot!(messages.join("\n"));

    let refused = run(home.command("run no --cluster sandbox").args(["--do", "upgrade 3.99"])).expect_code(3);
    assert!(refused.stderr.contains("etcd 3.99 is not installed"), "{}", refused.stderr);
}

#[test]
fn invalid_lease_options_are_refused() {
    let home = Home::new();
    let cases = ["--leases 5 --ttl 1500ms", "--leases 5 --renew 20s", "--leases 5 --operations 100", "--ttl 5s"];
    let messages = cases.map(|options| {
        let stderr = home.recorder(&format!("run no {options}")).expect_code(2).stderr;
        format!("$ recorder run no {options}\n{stderr}\n")
    });
    insta::assert_snapshot!(messages.concat());
}

#[test]
fn locks_that_make_no_sense_are_refused() {
    let home = Home::new();
    let locks = ["zookeeper", "etcd ttl=1500ms", "etcd ttl=3s renew=3s", "kubernetes give-up=15s", "etcd colour=red"];
    let messages = locks.map(|lock| {
        let stderr = run(home.command("run no --candidates 2").args(["--lock", lock])).expect_code(2).stderr;
        format!("$ recorder run no --candidates 2 --lock '{lock}'\n{stderr}\n")
    });
    insta::assert_snapshot!(messages.concat());
    let refused = run(&mut home.command("run no --candidates 2 --operations 100")).expect_code(2);
    assert!(refused.stderr.contains("--duration"), "{}", refused.stderr);
}

#[test]
fn invalid_options_are_refused_before_anything_starts() {
    let place = Workplace::new();
    std::fs::write(place.path().join("typo.toml"), "[[program]]\ncommand = ['true']\nrestarts = '1s'").unwrap();
    let cases: [(i32, &[&str]); 10] = [
        (3, &["--app", "kubernets"]),
        (2, &["--app", "missing.toml"]),
        (2, &["--app", "typo.toml"]),
        (2, &["--app", "sleep {endpont}"]),
        (2, &["--app", "sleep 1 | cat"]),
        (2, &["--app", "sleep 1", "--event", "lost ("]),
        (2, &["--app", "patroni", "--ready", "true"]),
        (2, &["--probe", "true"]),
        (2, &["--fault", "pause", "--target", "used"]),
        (2, &["--app", "sleep 1", "--fault", "delay", "--value", "1ms..9ms", "--find", "app.failovers"]),
    ];
    // A missing etcd would be named too.
    let etcd = place.script("etcd", "echo etcd Version: 3.7.4");
    let messages = cases.map(|(code, args)| {
        run(place.recorder("run refused").env("ETCD", &etcd).args(args)).expect_code(code).error().to_owned()
    });
    insta::assert_snapshot!(messages.concat());
    assert!(!place.results().exists());
}

#[test]
fn other_backends_and_small_clusters_refuse_before_anything_starts() {
    let place = Workplace::new();
    let commands = [
        "run x --rtt 2ms --cluster docker",
        "run x --disk-latency 2ms --endpoints 127.0.0.1:1",
        "run x --leader etcd0 --hosts 127.0.0.1",
        "run x --rtt 2s",
        "up --rtt 2ms --cluster docker",
        "run x --like missing",
        "run x --like . --cluster docker",
        "run x --nodes 1 --fault pause",
        "run x --nodes 1 --fault delay --value 5ms --target leader --scope peers",
        "run x --nodes 1 --fault delay --value 5ms --target leader --client-at target",
        "run x --nodes 1 --do defrag",
        "run x --nodes 2 --fault delay --value 5ms --peer other-follower",
        "run x --nodes 2 --fault pause --attach healthy-follower",
        "tune --nodes 2 --rtt 1ms --fsync 1s --survive pause\tfor=1s",
    ];
    let messages = commands.map(|command| run(place.recorder("").args(command.split(' '))).expect_code(2).stderr);
    assert!(!place.results().exists());
    insta::assert_snapshot!(messages.concat());
}

#[test]
fn limits_that_protect_memory_name_a_next_step() {
    let place = Workplace::new();
    for (options, part) in [
        ("--value-size 65MiB", "64MiB"),
        ("--value-size 40MB --concurrency 1000", "--concurrency 400 or less"),
        ("--value-size 40MB --mix put,list", "--keys 25 or less"),
    ] {
        let stderr = run(&mut place.recorder(&format!("run x {options}"))).expect_code(2).stderr;
        assert!(stderr.contains(part), "{options}: {stderr}");
    }
    let plan =
        "[[experiment]]\nlabel = \"v{value-size}\"\nvalue-size = { from = \"1MiB\", to = \"3MiB\", count = 3 }\n";
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    let dry_run = "sweep plan.toml --cluster sandbox --dry-run";
    let stderr = run(&mut place.recorder(dry_run)).expect_code(2).stderr;
    assert!(stderr.contains("max-request-bytes"), "{stderr}");
    let table = run(&mut place.recorder(&format!("{dry_run} --etcd-flag max-request-bytes=4Mi"))).expect_code(0).stdout;
    assert!(table.contains("v2MiB"), "{table}");
}

/// Checks that a command fails because the machine lacks something, and records nothing.
fn assert_machine_lacks(place: &Workplace, command: &mut Command, message: &str) {
    let stderr = run(command).expect_code(3).stderr;
    assert!(stderr.contains(message), "{stderr}");
    let recorded: Vec<_> = place.results().read_dir().into_iter().flatten().collect();
    assert!(recorded.is_empty(), "{recorded:?}\n{stderr}");
}

#[test]
fn application_is_checked_before_capacity_is_measured() {
    let place = Workplace::new();
    let mut command = place.recorder("run x --cluster sandbox --load 50% --duration 1 --app no-such-server");
    assert_machine_lacks(&place, &mut command, "command not found: no-such-server");
}

#[test]
fn search_checks_secrets() {
    let place = Workplace::new();
    let mut command = place.recorder("run x --cluster sandbox --fault delay --value 1ms..9ms --find 50% --duration 3");
    assert_machine_lacks(&place, command.args(["--app", "sleep {secret.UNSET_TOKEN}"]), "UNSET_TOKEN");
}

#[test]
fn two_thousand_distinct_runs_start_etcd_once() {
    let place = Workplace::new();
    // Long enough to need a confirmation, so that it never starts.
    let plan = "shuffle = false\nbaselines = 0\n[run]\nrate = 10\nduration = '1s'\nwarm-up = '0s'\n\
                [[experiment]]\nlabel = 'first'\n\
                [[experiment]]\nlabel = 'second'\nfault = 'delay'\nvalue = '1ms'\n\
                [[experiment]]\nlabel = 'many{keys}_{rtt}'\nduration = '1m'\n\
                keys = { from = 1, to = 500, count = 500 }\nrtt = ['1ms', '2ms', '3ms', '4ms']\n\
                [[experiment]]\nlabel = 'last'\napp = 'no-such-server'";
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    place.script("etcd", "echo \"$*\" >>calls; echo 'etcd Version: 3.6.0'");
    let mut command = place.recorder("sweep plan.toml --cluster sandbox");
    command.env("PATH", format!("{}:{}", place.path().display(), std::env::var("PATH").unwrap()));
    assert_machine_lacks(&place, &mut command, "command not found: no-such-server");
    assert_eq!(std::fs::read_to_string(place.path().join("calls")).unwrap(), "--version\n");
}

#[test]
fn an_installed_etcd_that_does_not_work_is_named() {
    let place = Workplace::new();
    let release = place.path().join("laggard/etcd/broken");
    std::fs::create_dir_all(&release).unwrap();
    std::os::unix::fs::symlink("/bin/true", release.join("etcd")).unwrap();
    let refused = run(&mut place.recorder("run typed --cluster sandbox --etcd 9.9")).expect_code(3);
    assert!(refused.stderr.contains("skipping") && refused.stderr.contains("is not etcd"), "{}", refused.stderr);
}
