//! Clusters that others run, with certificates and users: what `recorder` records there, what it leaves alone, and what it
//! says where it cannot.

use end_to_end::certificates::{Certificates, HERE};
use end_to_end::external_cluster::Foreign;
use end_to_end::namespace::wait_for_host_network;
use end_to_end::proxies::forward;
use end_to_end::recorded::Recorded;
use end_to_end::requirements::has_network_privileges;
use end_to_end::user_home::{Home, etcdctl};
use end_to_end::{Finished, run};

/// A password that appears nowhere by chance.
const PASSWORD: &str = "thicket-41";

/// Limit on connections and logins. Identifying an endpoint takes up to 13, and polling until a timeout about 50.
const ATTEMPTS_MAX: usize = 40;
const COMMANDS: [&str; 4] = ["status", "test", "bench --operations 10", "run no --duration 1"];

/// Runs a command of the recorder on these members, with the password in the environment.
fn recorder(home: &Home, members: &Foreign, arguments: &str) -> Finished {
    let mut command = home.command(&format!("{arguments} --endpoints {}", members.typed()));
    run(command.env("ETCDCTL_PASSWORD", PASSWORD))
}

/// As [`recorder`], and checks in the debug log that the command does not keep retrying. The result omits the log.
fn recorder_without_retries(home: &Home, members: &Foreign, arguments: &str) -> Finished {
    let mut command = home.command(&format!("{arguments} --endpoints {}", members.typed()));
    let mut finished = run(command.env("ETCDCTL_PASSWORD", PASSWORD).env("RUST_LOG", "recorder::transport=debug"));
    let (log, messages): (Vec<_>, Vec<_>) =
        finished.stderr.split_inclusive('\n').partition(|line| line.contains(" DEBUG "));
    let attempts = log.iter().filter(|event| !event.contains("connection closed")).count();
    assert!(attempts <= ATTEMPTS_MAX, "{arguments}: {attempts} connections and logins\n{}", finished.stderr);
    finished.stderr = messages.concat();
    finished
}

/// Checks that a command fails with all these words, and names the member.
fn assert_refused(home: &Home, members: &Foreign, arguments: &str, member: &str, expected: &[&str]) {
    let finished = recorder_without_retries(home, members, arguments);
    assert!(matches!(finished.code, Some(1..=3)), "{arguments}: {finished:?}");
    for word in expected {
        assert!(finished.stderr.contains(word), "{arguments}: {word}\n{}", finished.stderr);
    }
    // A mistake on the command line is no member's fault.
    let is_usage = finished.code == Some(2);
    assert!(is_usage || finished.stderr.contains(member), "{arguments}: {}", finished.stderr);
}

/// Checks that no file below the results has the password.
fn assert_no_password(home: &Home) {
    let found = run(std::process::Command::new("grep").args(["-r", PASSWORD]).arg(home.place.results()));
    assert_eq!(found.code, Some(1), "{}", found.stdout);
}

#[test]
fn every_refusal_names_the_member_and_what_to_do() {
    let (home, made) = (Home::new(), Certificates::create());
    made.authority("other");
    made.sign("elsewhere", "DNS:node1.example", 1);
    // Valid for this second only, since OpenSSL 3.5 refuses a negative lifetime.
    made.sign("old", HERE, 0);
    std::thread::sleep(std::time::Duration::from_secs(1));
    let [ca, other] = ["ca.pem", "other.pem"].map(|name| format!("--cacert {}", made.file(name).display()));
    let pair = |certificate: &str, key: &str| {
        format!("{ca} --cert {} --key {}", made.file(certificate).display(), made.file(key).display())
    };
    let refused = |members: &Foreign, options: &str, expected: &[&str]| {
        for command in COMMANDS {
            assert_refused(&home, members, &format!("{command} {options}"), &members.endpoints[0], expected);
        }
    };
    let plain = Foreign::start(1, "");
    refused(&plain, &ca, &["does not use TLS", "http://"]);
    drop(plain);
    let mut secured = Foreign::with_tls(1, &made, "member", "");
    refused(&secured, "", &["--cacert"]);
    refused(&secured, &other, &["unknown authority", "--cacert"]);
    refused(&secured, &pair("member.pem", "elsewhere.key"), &["--key", "does not match"]);
    secured.ask_for_users(PASSWORD);
    // Older versions of etcd give their status to everybody.
    let is_status_public = etcdctl(&secured.endpoints[0], &format!("{ca} endpoint status")).code == Some(0);
    for command in COMMANDS {
        let arguments = format!("{command} {ca}");
        if command == "status" && is_status_public {
            recorder_without_retries(&home, &secured, &arguments).expect_code(0);
        } else {
            // A run that could read the status knows the member's name.
            let member = if is_status_public && command.starts_with("run") { "m0: " } else { &secured.endpoints[0] };
            assert_refused(&home, &secured, &arguments, member, &["--user"]);
        }
    }
    refused(&secured, &format!("{ca} --user nobody"), &["--user", "password"]);
    drop(secured);
    let elsewhere = Foreign::with_tls(1, &made, "elsewhere", "");
    refused(&elsewhere, &ca, &["127.0.0.1", "node1.example"]);
    drop(elsewhere);
    let old = Foreign::with_tls(1, &made, "old", "");
    refused(&old, &ca, &["expired"]);
    drop(old);
    let flags = format!("--client-cert-auth --trusted-ca-file={}", made.file("ca.pem").display());
    let strict = Foreign::with_tls(1, &made, "member", &flags);
    refused(&strict, &ca, &["--cert FILE"]);
}

#[test]
fn a_user_without_rights_is_told_which_are_needed() {
    let home = Home::new();
    let mut members = Foreign::start(1, "");
    members.ask_for_users(PASSWORD);
    let run = "run mine --duration 1 --warm-up 0 --rate 50 --user guest";
    let finished = recorder(&home, &members, run).expect_code(3);
    assert!(
        finished.stderr.contains("grant-permission") && finished.stderr.contains("laggard/"),
        "{}",
        finished.stderr
    );
    for arguments in
        ["role add bench", "role grant-permission bench --prefix readwrite laggard/", "user grant-role guest bench"]
    {
        members.etcdctl(arguments).expect_code(0);
    }
    recorder(&home, &members, run).expect_code(0);
}

#[test]
fn members_behind_a_forwarder_are_recorded_and_not_slowed() {
    let (home, members) = (Home::new(), Foreign::start(1, ""));
    // As `kubectl port-forward` does.
    let forwarder = forward(&members.endpoints, b"");
    let run = |fault: &str| {
        home.recorder(&format!("run far --duration 2 --warm-up 0 --rate 50 {fault} --endpoints {forwarder}"))
    };
    run("").expect_code(0);
    Recorded::only_one_in(&home.place.results()).assert_consistent();
    let finished = run("--fault delay --value 10ms --target leader").expect_code(3);
    assert!(finished.stderr.contains("is not etcd"), "{}", finished.stderr);
}

#[test]
fn members_with_certificates_and_users_are_tested_and_measured() {
    let (home, made) = (Home::new(), Certificates::create());
    let [ca, certificate, key] =
        ["ca.pem", "member.pem", "member.key"].map(|name| made.file(name).display().to_string());
    let mut members = Foreign::with_tls(3, &made, "member", &format!("--client-cert-auth --trusted-ca-file={ca}"));
    members.ask_for_users(PASSWORD);
    let access = format!("--cacert {ca} --cert {certificate} --key {key} --user root");
    for command in ["status", "test", "bench --operations 50", "run quiet --duration 2 --warm-up 0 --rate 50"] {
        recorder(&home, &members, &format!("{command} {access}")).expect_code(0);
    }
    // The same by the variables of etcdctl, which never say where load goes.
    let mut command = home.command(&format!("status --endpoints {}", members.typed()));
    let variables = [("CACERT", &*ca), ("CERT", &certificate), ("KEY", &key), ("USER", "root"), ("PASSWORD", PASSWORD)];
    command.envs(variables.map(|(name, value)| (format!("ETCDCTL_{name}"), value)));
    run(&mut command).expect_code(0);
    assert_no_password(&home);
}

#[test]
fn an_own_cluster_has_certificates_and_users() {
    let home = Home::new();
    let finished = run(&mut home.up_command("--tls --users")).expect_code(0);
    assert!(finished.stdout.contains("https://") && finished.stderr.contains("--user=root:laggard"), "{finished:?}");
    home.status(0);
    home.recorder("exec -- etcdctl put key value").expect_code(0);
    home.recorder("exec -- env -u ETCDCTL_INSECURE_SKIP_TLS_VERIFY etcdctl endpoint health").expect_code(0);
    let refused = home.recorder("exec -- etcdctl --user root:wrong get key");
    assert_ne!(refused.code, Some(0), "{refused:?}");
    home.recorder("test").expect_code(0);
    home.recorder("bench --operations 50").expect_code(0);
    home.recorder("down").expect_code(0);
    home.recorder(
        "run own --tls --users --cluster sandbox --duration 6 --warm-up 1 --rate 50 --fault kill --at 2 --for 1",
    )
    .expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    assert!(recorded.manifest.cluster.flags.contains(&"--auto-tls=true".to_owned()));
}

#[test]
fn what_cannot_be_done_to_members_of_others_is_refused_with_what_can() {
    let _turn = wait_for_host_network();
    let (home, members) = (Home::new(), Foreign::start(1, ""));
    for (options, expected) in [
        ("--fault kill --target leader", "--fault pause"),
        ("--fault fsync --value 10ms --target leader", "--fault cpu"),
        ("--fault partition --target leader", "--scope clients"),
        ("--fault loss --value 10% --target leader --direction both", "--direction egress"),
        ("--fault delay --value 10ms --target leader --mechanism netem", "queue"),
        ("--etcd 3.7", "--etcd"),
        ("--client-at own", "--client-at"),
    ] {
        let finished = recorder(&home, &members, &format!("run no --duration 2 {options}")).expect_code(2);
        assert!(finished.stderr.contains(expected), "{options}: {}", finished.stderr);
    }
    let paused = "run paused --fault pause --target leader --at 1 --for 1 --duration 4 --warm-up 0 --rate 50";
    recorder(&home, &members, paused).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    assert!(recorded.median_ms(1.1, 1.5) > 400.0, "it stood still");
}

#[test]
fn a_slow_leader_of_others_is_recorded_and_nothing_is_left() {
    let _turn = wait_for_host_network();
    if !has_network_privileges() {
        return;
    }
    let (home, made) = (Home::new(), Certificates::create());
    let mut members = Foreign::with_tls(3, &made, "member", "");
    members.ask_for_users(PASSWORD);
    members.etcdctl("put laggard/mine yes").expect_code(0);
    let options = "--rate 100 --warm-up 1 --duration 7 --attach leader --user root --cacert";
    let fault = "--fault delay --value 150ms --target leader --at 2 --for 2";
    let run = format!("run slow {fault} {options} {}", made.file("ca.pem").display());
    recorder(&home, &members, &run).expect_code(0);

    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    // The leader's message to the followers is delayed, and so is its response.
    recorded.assert_delayed_only_during_fault(2.0 * 150.0);
    let before_ms = recorded.calm_median_ms(0.0, 1.9);
    let after_ms = recorded.calm_median_ms(4.5, 7.0);
    assert!(after_ms < before_ms + 20.0, "{before_ms} ms before the fault, {after_ms} ms after it");
    let names: Vec<_> = recorded.manifest.cluster.members.iter().map(|member| member.name.as_str()).collect();
    assert_eq!(names, ["m0", "m1", "m2"], "as etcd calls them");
    assert!(recorded.manifest.cluster.members.iter().all(|member| member.client_url.starts_with("https://")));
    assert_eq!(members.etcdctl("get --prefix laggard/ --keys-only").stdout.trim(), "laggard/mine");
    assert_no_password(&home);
    let rules = end_to_end::run(std::process::Command::new("iptables-save").args(["-t", "mangle"]));
    assert!(!rules.stdout.contains("LAGGARD"), "{}", rules.stdout);
}
