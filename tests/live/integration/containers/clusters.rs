//! Container clusters as users run them: with any names, on several networks, behind published ports, with TLS or
//! users; and clusters that must be refused.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use end_to_end::engine::{docker, lines_of, ready, recorder};
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::{Finished, Workplace, run, workspace};

/// Time limit for a refusal, including the containers that are started to find its reason.
const AT_ONCE: Duration = Duration::from_secs(15);

const DELAY_RUN: &str = "run x --fault delay --value 200ms --duration 6 --at 2 --for 2";
const TLS_CLUSTER: &str = "--cluster docker:tls --insecure-skip-tls-verify";

/// A compose file of `tests/fixtures/clusters`, whose containers run until the value is dropped.
struct Project(&'static str);

impl Project {
    fn up(name: &'static str) -> Self {
        let project = Self(name);
        project.compose("up --detach").expect_code(0);
        project
    }

    fn compose(&self, arguments: &str) -> Finished {
        let file = workspace().join(format!("tests/fixtures/clusters/{}.yml", self.0));
        let mut command = Command::new("docker-compose");
        command.arg("--file").arg(file).args(["--project-name", self.0]).args(arguments.split(' '));
        run(command.env("ETCD_IMAGE", "laggard/etcd:latest").stdin(Stdio::null()))
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        self.compose("down --volumes --timeout 1");
    }
}

/// Runs the recorder, and checks that it fails quickly with all of these messages.
fn refuses(place: &Workplace, arguments: &str, code: i32, parts: &[&str]) {
    let began = Instant::now();
    let refused = recorder(place, arguments).expect_code(code);
    assert!(began.elapsed() < AT_ONCE, "{arguments}: it took {:?}", began.elapsed());
    assert!(parts.iter().all(|part| refused.stderr.contains(part)), "{arguments}: {}", refused.stderr);
    let runs = run_folder::RunFolder::list(&place.results()).unwrap_or_default();
    assert!(runs.is_empty(), "{arguments} left a recording");
}

#[test]
#[ignore = "make test-all"]
fn members_numbered_from_1_are_found_too() {
    let Some(place) = ready() else { return };
    let _up = Project::up("numbered-from-1");
    let options = "run probe --fault delay --value 200ms --target etcd3 --cluster docker --duration 5 --at 2 --for 2 --warm-up 1 --rate 200";
    let made = recorder(&place, options).expect_code(0);
    assert!(made.stderr.contains("using the containers etcd1, etcd2, etcd3"), "{}", made.stderr);
}

#[test]
fn members_are_found_whatever_their_names_ports_and_networks() {
    let Some(place) = ready() else { return };
    let _up = Project::up("two-networks");
    let options = "run apart --cluster docker:two-networks --fault delay --value 250ms --scope peers --target leader --attach leader \
                   --duration 7 --at 2 --for 3 --warm-up 1 --rate 50 --mechanism queue";
    let made = recorder(&place, options).expect_code(0);
    let recorded = Recorded::only_one_in(&place.results());
    let names: Vec<_> = recorded.manifest.cluster.members.iter().map(|member| member.name.clone()).collect();
    assert!(names[0].contains("kyiv") && names[1].contains("oslo") && names[2].contains("rome"), "{names:?}");
    assert!(made.stderr.contains(&format!("using the containers {}", names.join(", "))), "{}", made.stderr);
    // On the network and the port that peers use, and not where clients are.
    let fault = &recorded.faults[0];
    assert!(fault.commands.contains("--ports 7001"), "{}", fault.commands);
    assert!(
        fault.etcd_bytes.unwrap() > 10_000 && fault.bytes_matched.unwrap() >= fault.etcd_bytes.unwrap(),
        "{fault:?}"
    );
    assert!(fault.etcd_rtt_during_us.unwrap() > fault.etcd_rtt_before_us.unwrap() + 20_000.0, "{fault:?}");
    recorded.assert_delayed_only_during_fault(250.0);

    let unknown = recorder(&place, "run x --cluster docker --target etcd0 --fault pause --duration 2").expect_code(2);
    assert!(unknown.stderr.contains(&format!("the members are {}", names.join(", "))), "{}", unknown.stderr);
    // What others use is left alone, unless it is asked for.
    let watch = format!("exec {} etcdctl --endpoints http://rome:4001 watch key", names[1]);
    let in_project = |arguments: &str| {
        let mut command = place.recorder_beside_engine(arguments);
        run(command.current_dir(workspace().join("tests/fixtures/clusters")))
    };
    let short_run = format!("run x --duration 1 --warm-up 0 --dir {}", place.results().display());
    let mut watcher = docker(&watch).spawn().expect("docker runs");
    wait_until("a client is connected", Duration::from_secs(20), || {
        let refused = in_project(&short_run);
        let expected = format!("{} has connections from", names[2]);
        refused.code == Some(3) && refused.stderr.contains(&expected) && refused.stderr.contains("--cluster docker")
    });
    let spared = in_project("kill leader").expect_code(3);
    assert!(spared.stderr.contains("has connections from"), "{}", spared.stderr);
    recorder(&place, "run asked --cluster docker --duration 1 --warm-up 0 --rate 50").expect_code(0);
    watcher.kill().and_then(|()| watcher.wait()).expect("docker ends");

    // The containers behind endpoints are found, so that one can be killed.
    let urls = recorded.manifest.cluster.members.iter().map(|member| member.client_url.trim_start_matches("http://"));
    let endpoints = urls.collect::<Vec<_>>().join(",");
    let others = "--skip consistency --skip replication --skip lease --skip transaction --skip watch";
    let tested = recorder(&place, &format!("test --endpoints {endpoints} --kill-member {others}")).expect_code(0);
    assert!(tested.stdout.contains("ok        member-failure"), "{}", tested.stdout);
}

#[test]
fn a_fault_that_passes_by_the_traffic_is_not_confirmed_whatever_its_kind() {
    let Some(place) = ready() else { return };
    // Members talk through ports of this machine, which hide who sends: what the shaper looks for are probes alone.
    let _up = Project::up("peers-by-host-address");
    let faults = "loss 30% at=4s for=2s;partition at=7s for=2s direction=egress;reorder 25%,40ms at=10s for=2s;\
                  gemodel 10%,30% at=13s for=2s";
    let options = "run aside --cluster docker --fault delay --value 40ms --scope peers --target etcd1 --attach etcd1 --duration 16 --at 1 \
                   --for 2 --warm-up 2 --rate 400 --mechanism queue";
    let also = faults
        .split(';')
        .flat_map(|fault| ["--also".to_owned(), format!("{fault} target=etcd1 scope=peers mechanism=queue")]);
    let failed = run(place.recorder_beside_engine(options).args(also)).expect_code(1);
    assert!(failed.stderr.contains("not confirmed on etcd1"), "{}", failed.stderr);
    let recorded = Recorded::only_one_in(&place.results());
    assert_eq!(recorded.faults.len(), 5);
    for fault in &recorded.faults {
        assert_eq!(fault.confirmed, Some(false), "{}: {}", fault.kind, fault.evidence);
    }
}

#[test]
fn ambiguous_and_unusable_clusters_are_refused() {
    let Some(place) = ready() else { return };
    let _lone = Project::up("three-lone-members");
    let _tls = Project::up("tls");
    wait_until_healthy(&place, TLS_CLUSTER);

    refuses(
        &place,
        DELAY_RUN,
        3,
        &["several etcd clusters", "three-lone-members: etcd0, etcd1, etcd2", "--cluster docker:NAME"],
    );
    refuses(&place, &format!("{DELAY_RUN} --cluster docker:other"), 2, &["there is no such cluster", "tls: "]);
    let lone = format!("{DELAY_RUN} --cluster docker:three-lone-members");
    refuses(&place, &lone, 3, &["etcd0, etcd1, etcd2 are not one cluster", "--initial-cluster"]);
    let shown = recorder(&place, "status --cluster docker:etcd1").expect_code(1);
    assert!(shown.stderr.contains("a separate cluster"), "{}", shown.stderr);
    recorder(&place, "test --cluster docker:etcd1 --skip lease --skip watch --skip transaction").expect_code(1);
}

#[test]
fn cluster_with_tls_works_only_with_tls_options() {
    let Some(place) = ready() else { return };
    let _up = Project::up("tls");
    wait_until_healthy(&place, TLS_CLUSTER);

    refuses(&place, &format!("{DELAY_RUN} --cluster docker:tls"), 3, &["self-signed", "--insecure-skip-tls-verify"]);
    refuses(&place, "status --cluster docker:tls", 1, &["self-signed", "--insecure-skip-tls-verify"]);
    refuses(&place, "status --endpoints 127.0.0.1:24379", 3, &["requires TLS", "--cacert"]);
    assert_commands_work(&place, TLS_CLUSTER);
}

#[test]
fn cluster_with_users_and_single_member_are_chosen_by_name() {
    let Some(place) = ready() else { return };
    let _single = Project::up("one-member");
    let _users = Project::up("users");
    let member = lines_of("ps --filter label=com.docker.compose.project=users --format {{.Names}}").remove(0);
    wait_until("a user can be added", Duration::from_secs(30), || {
        run(&mut docker(&format!("exec {member} etcdctl user add root:thicket-41"))).code == Some(0)
    });
    run(&mut docker(&format!("exec {member} etcdctl auth enable"))).expect_code(0);

    refuses(&place, &format!("{DELAY_RUN} --cluster docker:users"), 3, &["requires authentication", "--user"]);
    refuses(&place, "bench --operations 200 --cluster docker:users", 3, &["requires authentication", "--user"]);
    let single = format!("{DELAY_RUN} --cluster docker:one-member --rate 100 --warm-up 0.5 --mechanism queue");
    refuses(&place, &format!("{single} --target follower"), 2, &["at least 2 members", "--target leader"]);

    recorder(&place, &format!("{single} --target leader")).expect_code(0);
    assert_commands_work(&place, "--cluster docker:users --user root:thicket-41");
}

fn wait_until_healthy(place: &Workplace, options: &str) {
    wait_until("the cluster is healthy", Duration::from_secs(60), || {
        recorder(place, &format!("status {options}")).code == Some(0)
    });
}

fn assert_commands_work(place: &Workplace, options: &str) {
    for command in ["status", "test", "bench --operations 50", &format!("{DELAY_RUN} --rate 50 --warm-up 0.5")] {
        recorder(place, &format!("{command} {options}")).expect_code(0);
    }
}

#[test]
fn sweep_stops_below_the_quota_and_its_commands_make_room() {
    let Some(place) = ready() else { return };
    let _up = Project::up("small-quota");
    // Each run writes 4.8 MB.
    let plan = "repeat = 2\n[[experiment]]\nlabel = 'x'\nduration = 3\nwarm-up = 0\nrate = 100\nkeys = 10\n\
                value-size = 16000\nclient-at = 'host'\nattach = 'small'";
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    let stopped = recorder(&place, "sweep plan.toml --cluster docker:small").expect_code(3).stderr;
    for part in ["will probably not fit into etcd's quota", "stopped with 1 of 2", "_plan --resume`"] {
        assert!(stopped.contains(part), "no {part:?} in {stopped}");
    }
    assert_eq!(lines_of("exec small etcdctl alarm list"), [""; 0]);
    // Revision 2 is the first write, which a compaction would have deleted.
    lines_of("exec small etcdctl get any --rev 2");

    let commands: Vec<_> = stopped.lines().filter(|line| line.contains("docker exec small etcdctl")).collect();
    run(std::process::Command::new("sh").args(["-ec", &commands.join("\n")])).expect_code(0);
    recorder(&place, "sweep --resume").expect_code(0);
}
