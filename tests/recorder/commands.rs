//! Refusals of `bench`, `collect`, `status`, `torture` and `up`.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use end_to_end::invariants::assert_nothing_left;
use end_to_end::processes::mentioning;
use end_to_end::proxies::free_port;
use end_to_end::user_home::Home;
use end_to_end::{NOBODY, Workplace, binaries, run};

/// Checks that a benchmark has left no files in its working folder.
fn assert_tidy(home: &Home) {
    assert_nothing_left(home.place.path());
    assert!(!home.place.results().exists(), "a folder is left that was made for the rows alone");
}

/// Checks that the options are refused without output or files, and returns the message.
fn usage_error(options: &str) -> String {
    let home = Home::new();
    let finished = home.recorder(&format!("bench {options}")).expect_code(2);
    assert!(finished.stdout.is_empty(), "{options}: {}", finished.stdout);
    assert_tidy(&home);
    finished.stderr
}

#[test]
fn wrong_arguments_are_named_before_anything_is_done() {
    let cases = [
        "--concurrency 0",
        "--operations 0",
        "--key-size 0",
        "--value-size 0",
        "--value-size 1600000 --operations 5",
        "--operations -1",
        "--rate -1",
        "--rate 5 --operations 5 --duration 5",
        "--endpoints tcp://etcd",
    ];
    let messages = cases.map(|options| format!("$ recorder bench {options}\n{}\n", usage_error(options)));
    insta::assert_snapshot!(messages.concat());
    for (options, parts) in [
        ("--endpoints localhost:2379,127.0.0.1:2379", ["--endpoints", "the same address"]),
        ("--endpoints localhost:2379 --nodes 5", ["--endpoints", "--nodes"]),
        ("--endpoints 192.0.2.1:2379", ["192.0.2.1", "--allow-remote"]),
    ] {
        let message = usage_error(options);
        assert!(parts.iter().all(|part| message.contains(part)), "{options}: {message}");
    }
}

#[test]
fn endpoints_that_do_not_answer_are_named() {
    let home = Home::new();
    // The first port is closed; the second one is open and never answers.
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = silent.local_addr().map(|address| (silent, address.to_string())).unwrap();
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let begun = Instant::now();
    let finished = home.recorder(&format!("bench --endpoints {closed},http://{}", silent.1)).expect_code(3);
    assert!(begun.elapsed() < Duration::from_secs(30), "every call has a deadline");
    for part in [format!("{closed}: connection refused"), format!("{}: no response within 2 s", silent.1)] {
        assert!(finished.stderr.contains(&part), "{part} in: {}", finished.stderr);
    }
    assert!(finished.stdout.is_empty(), "{}", finished.stdout);
    assert_tidy(&home);
}

#[test]
fn failed_collection_leaves_no_folder() {
    let place = Workplace::new();
    let closed = format!("127.0.0.1:{}", free_port());
    let refusals = [
        ("--endpoints CLOSED", 3),
        ("--endpoints CLOSED --interval 100ms", 2),
        ("--endpoints CLOSED --duration 2", 2),
        ("--prometheus http://CLOSED --from 2d", 3),
        ("--prometheus http://admin:secret@CLOSED --from 1h", 2),
        ("--prometheus CLOSED --from 1h", 2),
        ("--prometheus http://CLOSED --from 1h --to 2h", 2),
        ("--prometheus http://CLOSED --from 200h", 2),
        ("--prometheus http://CLOSED --from 2026-03-02T01:00:00", 2),
    ];
    let messages = refusals.map(|(arguments, code)| {
        let refused = run(&mut place.recorder(&format!("collect {}", arguments.replace("CLOSED", &closed))));
        assert!(!place.path().join("incident").exists(), "{arguments}");
        refused.expect_code(code).stderr.replace(&closed, "CLOSED")
    });
    insta::assert_snapshot!(messages.concat());
}

// Prometheus leaves bearer tokens to a proxy in front of it.
#[test]
fn token_is_sent_and_not_printed() {
    let place = Workplace::new();
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut command = place.recorder(&format!("collect --prometheus http://{} --from 1h", proxy.local_addr().unwrap()));
    let request = std::thread::spawn(move || {
        let (mut stream, _) = proxy.accept().unwrap();
        let lines = BufReader::new(&stream).lines().map(Result::unwrap);
        let head: Vec<_> = lines.take_while(|line| !line.is_empty()).collect();
        stream.write_all(b"HTTP/1.1 401 Unauthorized\r\ncontent-length: 0\r\n\r\n").unwrap();
        head
    });
    let refusal = run(command.env("PROMETHEUS_TOKEN", "s3cret").env("PROMETHEUS_TENANT", "team")).expect_code(3).stderr;
    assert!(
        refusal.contains("401") && refusal.contains("PROMETHEUS_TOKEN") && !refusal.contains("s3cret"),
        "{refusal}"
    );
    let head = request.join().unwrap();
    assert!(head.iter().any(|line| line == "x-scope-orgid: team"), "{head:?}");
    assert!(head.iter().any(|line| line.eq_ignore_ascii_case("authorization: Bearer s3cret")), "{head:?}");
}

#[test]
fn status_refuses_invalid_options() {
    let home = Home::new();
    let cases = [
        "--endpoints 127.0.0.1:9,localhost:9",
        "--endpoints tcp://localhost",
        "--endpoints localhost --cluster docker",
        "--watch 1ms",
        "--watch 1",
        "--watch --format mermaid",
    ];
    let messages = cases.map(|options| {
        let message = home.recorder(&format!("status {options}")).expect_code(2).stderr;
        format!("$ recorder status {options}\n{message}\n")
    });
    insta::assert_snapshot!(messages.concat());
}

#[test]
fn what_cannot_be_drawn_is_refused_before_anything_is_made() {
    let place = Workplace::new();
    for (arguments, problem) in [
        ("torture --length 5s", "--length 5s"),
        ("torture --timelines 0", "--timelines"),
        ("torture --cluster docker", "--cluster does not apply"),
    ] {
        let refused = run(&mut place.recorder(arguments)).expect_code(2);
        assert!(refused.stderr.contains(problem), "{}", refused.stderr);
    }
    assert!(!place.results().exists());
}

#[test]
fn a_state_folder_that_others_could_have_made_is_refused() {
    let home = Home::new();
    let elsewhere = home.place.path().join("elsewhere");
    std::fs::create_dir(&elsewhere).unwrap();
    std::os::unix::fs::symlink(&elsewhere, home.state_folder()).unwrap();
    let refused = |problem: &str| {
        for mut command in [home.up_command(""), home.command("status"), home.command("down")] {
            let finished = run(&mut command).expect_code(3);
            assert!(finished.stderr.contains(problem), "{problem} in: {}", finished.stderr);
        }
    };
    refused("is not a folder");
    std::fs::remove_file(home.state_folder()).unwrap();
    std::fs::create_dir(home.state_folder()).unwrap();
    std::fs::set_permissions(home.state_folder(), PermissionsExt::from_mode(0o755)).unwrap();
    refused("is accessible to other users");
    if end_to_end::requirements::can_switch_user() {
        std::fs::set_permissions(home.state_folder(), PermissionsExt::from_mode(0o700)).unwrap();
        std::os::unix::fs::chown(home.state_folder(), Some(NOBODY), None).unwrap();
        refused("belongs to another user");
    } else {
        end_to_end::skip("only root can give a folder to another user");
    }
    std::fs::remove_dir(home.state_folder()).unwrap();
    assert_eq!(std::fs::read_dir(&elsewhere).unwrap().count(), 0, "nothing was written through the link");
    assert!(mentioning(home.place.path(), &binaries().recorder.to_string_lossy()).is_empty());
}
