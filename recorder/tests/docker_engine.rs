//! Tests clusters and sidecars on a real Docker engine.
//!
//! Each test has its own container names, so that tests and users do not disturb each other. They run one at a time
//! (`.config/nextest.toml`), because some leave objects that others would remove. Without an engine, tests
//! are skipped with a message, or fail if `LAGGARD_REQUIRE_ALL` is set, as in CI.

mod docker;

use std::collections::BTreeSet;
use std::future::Future;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use docker::{connect_to, message};
use recorder_faults::docker::{
    Capability, Engine, FoundCluster, MemberContainer, Naming, PublishPorts, Role, SessionLabel, Sidecar,
    SidecarNetwork, SidecarSpec, Status, UpSpec, image,
};
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::protocol::{
    Injection, MemberProcess, ProcessCounters, ProcessKind, Report, Request, Subjects,
};
use recorder_system::messages::Connection;
use run_folder::spec::{Effect, EtcdSpec, Shape};

/// Time limit for a new cluster to elect a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(30);

/// Prints why a test is skipped; fails if all tests are required.
fn skip(why: &str) {
    assert!(std::env::var_os("LAGGARD_REQUIRE_ALL").is_none(), "this machine must run every test, but {why}");
    eprintln!("skipped: {}: {why}", std::thread::current().name().unwrap_or("unnamed"));
}

/// Runs a test on the engine, and removes everything that is left of its cluster, also after a failure.
fn on_engine<F: Future<Output = ()>>(prefix: &str, test: impl FnOnce(Engine, Naming) -> F) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let engine = match Engine::connect().await {
            Ok(engine) => engine,
            Err(error) => return skip(&error.to_string()),
        };
        if engine.image_id(image::OWN_IMAGE).await.unwrap().is_none() {
            return skip(&format!("image {} is missing: make images", image::OWN_IMAGE));
        }
        let names = Naming::Numbered(prefix.to_owned());
        engine.down(&names, true).await.unwrap();
        let outcome = guarded(test(engine.clone(), names.clone())).await;
        let removed = engine.down(&names, true).await;
        if let Err(panic) = outcome {
            std::panic::resume_unwind(panic);
        }
        removed.unwrap();
        assert_eq!(left(&names), "", "something of the cluster is left");
    });
}

/// Awaits a test's body and catches its panic, so that its containers can be removed.
async fn guarded(test: impl Future<Output = ()>) -> Result<(), Box<dyn std::any::Any + Send>> {
    let mut test = Box::pin(test);
    std::future::poll_fn(move |context| {
        match std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| test.as_mut().poll(context))) {
            Ok(poll) => poll.map(Ok),
            Err(panic) => std::task::Poll::Ready(Err(panic)),
        }
    })
    .await
}

/// Lists all containers, networks and volumes of a cluster.
fn left(names: &Naming) -> String {
    let filter = format!("label=laggard.cluster={}", names.cluster());
    ["ps --all --quiet", "network ls --quiet", "volume ls --quiet"]
        .map(|list| docker(&format!("{list} --filter {filter}")))
        .join("")
}

/// Returns the output of a `docker` command.
fn docker(arguments: &str) -> String {
    let output = Command::new("docker").args(arguments.split_whitespace()).output();
    let output = output.expect("Docker's client is installed (docker-cli, docker.io)");
    assert!(output.status.success(), "docker {arguments}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the output of `docker inspect` for a container.
fn inspect(container: &str) -> serde_json::Value {
    let all: serde_json::Value = serde_json::from_str(&docker(&format!("inspect {container}"))).unwrap();
    all[0].clone()
}

fn spec(names: &Naming, nodes: u8) -> UpSpec {
    UpSpec {
        naming: names.clone(),
        nodes,
        image: Some(image::OWN_IMAGE.into()),
        version: None,
        etcd: EtcdSpec::default(),
        publish: PublishPorts::Free,
        session: SessionLabel::of_this_process("a test"),
        kept: false,
    }
}

/// Returns a session whose process has ended.
fn session_of_the_dead() -> SessionLabel {
    let mut process = Command::new("sleep").arg("600").spawn().unwrap();
    let label = SessionLabel::of_process("killed-test", process.id() as i32);
    process.kill().unwrap();
    process.wait().unwrap();
    label
}

async fn wait_for_leader(cluster: &FoundCluster) {
    let deadline = Instant::now() + LEADER_TIMEOUT;
    for member in &cluster.members {
        let endpoint = SocketAddr::from((member.address, 2379));
        while !is_healthy(endpoint) {
            assert!(
                Instant::now() < deadline,
                "{} has no leader: {}",
                member.name,
                docker(&format!("logs {}", member.id))
            );
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

/// Whether a member reports that its cluster has a leader.
fn is_healthy(endpoint: SocketAddr) -> bool {
    let ask = || -> std::io::Result<String> {
        let mut stream = std::net::TcpStream::connect_timeout(&endpoint, Duration::from_secs(1))?;
        stream.set_read_timeout(Some(Duration::from_secs(2)))?;
        stream.write_all(b"GET /health HTTP/1.0\r\n\r\n")?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        Ok(answer)
    };
    ask().is_ok_and(|answer| answer.contains("\"health\":\"true\""))
}

#[test]
#[ignore = "make test-all"]
fn a_cluster_goes_up_elects_is_found_and_leaves_nothing() {
    on_engine("laggardtest-up-", |engine, names| async move {
        for nodes in [1, 3, 5] {
            let made = engine.up(&spec(&names, nodes)).await.unwrap();
            assert!(made.made_by_us);
            assert_eq!(made.members.len(), usize::from(nodes));
            wait_for_leader(&made).await;

            let found = engine.find_cluster(&names).await.unwrap().expect("it was just made");
            let name_of = |index| names.member(index);
            assert!(found.members.iter().map(|member| member.name.clone()).eq((0..nodes).map(name_of)));
            assert_eq!(found.network, made.network);
            assert_eq!(found.image, image::OWN_IMAGE);
            assert!(found.flags.iter().any(|flag| flag.starts_with("--initial-cluster=")), "{:?}", found.flags);
            for member in &found.members {
                assert!(member.state.is_running() && member.state.pid.is_some());
                assert_eq!(member.published_client.unwrap().ip(), Ipv4Addr::LOCALHOST);
                assert!(member.mounts[0].contains("/var/lib/etcd"), "{:?}", member.mounts);
            }

            // Members have no privileges beyond those of an ordinary user.
            let host = &inspect(&found.members[0].id)["HostConfig"];
            assert_eq!(host["CapDrop"], serde_json::json!(["ALL"]));
            assert_eq!(host["CapAdd"], serde_json::Value::Null);
            assert_eq!(host["Privileged"], false);
            assert_eq!(host["ReadonlyRootfs"], true);
            assert_eq!(host["SecurityOpt"], serde_json::json!(["no-new-privileges"]));

            let removed = engine.down(&names, true).await.unwrap();
            assert_eq!(removed.containers.len(), usize::from(nodes));
            assert_eq!((removed.networks.len(), removed.volumes.len()), (1, usize::from(nodes)));
            assert!(engine.find_cluster(&names).await.unwrap().is_none());
            assert_eq!(left(&names), "");
        }
    });
}

#[test]
fn what_the_engine_says_of_itself_is_understood() {
    on_engine("laggardtest-facts-", |engine, _| async move {
        let info: serde_json::Value = serde_json::from_str(&docker("info --format {{.|json}}")).unwrap();
        assert_eq!(engine.version(), info["ServerVersion"].as_str().unwrap());
        assert_eq!(engine.storage_driver(), info["Driver"].as_str().unwrap());
        assert_eq!(engine.is_rootless(), info["SecurityOptions"].to_string().contains("rootless"));
    });
}

#[test]
#[ignore = "make test-all"]
fn a_kept_cluster_finds_its_data_again_unless_it_is_removed() {
    on_engine("laggardtest-kept-", |engine, names| async move {
        let kept = UpSpec { kept: true, ..spec(&names, 3) };
        let cluster = engine.up(&kept).await.unwrap();
        wait_for_leader(&cluster).await;
        let first = &cluster.members[0].name;
        docker(&format!("exec {first} etcdctl put kept yes"));
        let removed = engine.down(&names, false).await.unwrap();
        assert!(removed.volumes.is_empty());

        message(engine.up(&UpSpec { nodes: 5, ..kept.clone() }).await, &["--nodes 3", "--volumes"]);
        let cluster = engine.up(&kept).await.unwrap();
        wait_for_leader(&cluster).await;
        assert!(docker(&format!("exec {first} etcdctl get kept")).contains("yes"));

        engine.down(&names, true).await.unwrap();
        let cluster = engine.up(&kept).await.unwrap();
        wait_for_leader(&cluster).await;
        assert_eq!(docker(&format!("exec {first} etcdctl get kept")), "");
    });
}

#[test]
fn each_cluster_gets_free_ports_also_when_two_choose_them_at_once() {
    on_engine("laggardtest-port-", |engine, names| async move {
        // A port in use by a program on this machine.
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let taken = listener.local_addr().unwrap().port();
        let other = Naming::Numbered("laggardtest-otherport-".into());
        let specs = [&names, &other].map(|names| UpSpec { publish: PublishPorts::From(taken), ..spec(names, 3) });
        let (one, two) = tokio::join!(engine.up(&specs[0]), engine.up(&specs[1]));
        let members: Vec<_> = [one, two].into_iter().flat_map(|cluster| cluster.unwrap().members).collect();
        let ports: BTreeSet<u16> = members.iter().map(|member| member.published_client.unwrap().port()).collect();
        assert!(ports.len() == 6 && ports.first() > Some(&taken), "{ports:?} from {taken} on");
        engine.down(&other, true).await.unwrap();
        let cluster = engine.find_cluster(&names).await.unwrap().unwrap();
        wait_for_leader(&cluster).await;
        for member in &cluster.members {
            assert!(is_healthy(member.published_client.unwrap()), "{member:?}");
        }
    });
}

#[test]
fn names_that_are_taken_are_told_and_others_containers_left_alone() {
    on_engine("laggardtest-name-", |engine, names| async move {
        let foreign = names.member(1);
        docker(&format!("create --name {foreign} {}", image::OWN_IMAGE));
        let told = message(engine.up(&spec(&names, 3)).await, &[&foreign, "docker rename", "docker rm"]);
        assert!(!told.contains("recorder down"), "{told}");
        message(engine.find_cluster(&names).await, &[&names.member(0), &foreign, "docker rm"]);
        message(engine.down(&names, true).await, &[&foreign, "docker rm"]);
        assert_eq!(docker(&format!("ps --all --quiet --filter name={foreign}")).lines().count(), 1);
        docker(&format!("rm {foreign}"));
    });
}

#[test]
fn of_two_recorders_at_once_one_makes_the_cluster() {
    on_engine("laggardtest-two-", |engine, names| async move {
        let (one, two) = (spec(&names, 3), spec(&names, 3));
        let (one, two) = tokio::join!(engine.up(&one), engine.up(&two));
        let (made, refused) = if one.is_ok() { (one, two) } else { (two, one) };
        let made = made.unwrap();
        message(refused, &["another recorder", &format!("`kill {}`", std::process::id())]);
        wait_for_leader(&made).await;
        // The failed call has removed its own objects.
        let filter = format!("--filter label=laggard.cluster={}", names.cluster());
        assert_eq!(docker(&format!("network ls --quiet {filter}")).lines().count(), 1);
        assert_eq!(docker(&format!("volume ls --quiet {filter}")).lines().count(), 3);

        // Only one recorder may use the cluster at a time.
        let session = SessionLabel::of_this_process("one");
        let lock = engine.lock(&made, &session).await.unwrap();
        message(engine.lock(&made, &session).await, &["another recorder", &std::process::id().to_string()]);
        engine.unlock(lock).await.unwrap();
        let abandoned = engine.lock(&made, &session_of_the_dead()).await.unwrap();
        let lock = engine.lock(&made, &session).await.unwrap();
        drop(abandoned);
        engine.unlock(lock).await.unwrap();
    });
}

#[test]
#[ignore = "make test-all"]
fn what_happens_to_a_member_is_noticed() {
    on_engine("laggardtest-state-", |engine, names| async move {
        let cluster = engine.up(&spec(&names, 3)).await.unwrap();
        wait_for_leader(&cluster).await;
        let member = &cluster.members[1];
        let state = || async { engine.state(&member.name).await.unwrap() };
        let before = state().await;
        assert_eq!(state().await.not_the_same_as(&before), None);

        engine.restart(&member.id, Duration::from_secs(10)).await.unwrap();
        assert!(state().await.not_the_same_as(&before).unwrap().contains("restarted"));

        engine.pause(&member.id).await.unwrap();
        assert_eq!(state().await.status, Status::Paused);
        message(engine.find_cluster(&names).await, &[&member.name, "is paused", "docker unpause"]);
        engine.unpause(&member.id).await.unwrap();
        assert!(state().await.is_running());

        engine.kill(&member.id, "SIGKILL").await.unwrap();
        let deadline = Instant::now() + Duration::from_secs(10);
        while state().await.is_running() {
            assert!(Instant::now() < deadline, "it was killed");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        let killed = state().await;
        assert_eq!((killed.status, killed.exit_code), (Status::Exited, Some(137)));
        message(engine.find_cluster(&names).await, &[&member.name, "exit code 137", "docker start", "recorder down"]);
        message(engine.up(&spec(&names, 3)).await, &["another recorder", &format!("`kill {}`", std::process::id())]);

        engine.start(&member.id).await.unwrap();
        wait_for_leader(&engine.find_cluster(&names).await.unwrap().unwrap()).await;
        docker(&format!("stop {}", member.id));
        assert_eq!(state().await.status, Status::Exited);
        let log = engine.last_log_lines(&member.id).await;
        assert!(log.starts_with("; its log ends with:\n  ") && log.lines().count() <= 6, "{log:?}");
        assert_eq!(engine.last_log_lines("laggardtest-no-such-container").await, "");
        docker(&format!("rm {}", member.id));
        assert_eq!(state().await.status, Status::Gone);
        message(engine.find_cluster(&names).await, &["--cluster sandbox", &member.name]);
    });
}

/// Returns an instruction for an immediate fault on a member's container.
fn injection(member: &MemberContainer, effect: Effect) -> Injection {
    let form = ProcessKind::Container(member.id.clone());
    let subjects = Subjects::Members(vec![MemberProcess { member: 0, name: member.name.clone(), form }]);
    let (mechanism, shape) = (Mechanism::Engine, Shape::Step);
    Injection { id: 3, number: 0, mechanism, effect, loss: None, shape, subjects, at_ns: 0, until_ns: None, seed: 0 }
}

/// Injects a fault for a while, calls `look` meanwhile, and returns the fault's counters.
async fn while_held(injection: Injection, held: Duration, look: impl FnOnce() + Send + 'static) -> ProcessCounters {
    let work = move || {
        let mut fault = recorder_faults::faults::prepare(&injection).unwrap();
        fault.inject().unwrap();
        std::thread::sleep(held);
        look();
        println!("{}", fault.commands());
        fault.heal().unwrap().1[0].process.unwrap()
    };
    let seen = tokio::task::spawn_blocking(work).await.unwrap();
    println!("{seen:?}");
    seen
}

#[test]
#[ignore = "make test-all"]
fn containers_are_paused_and_limited_for_a_while() {
    on_engine("laggardtest-body-", |engine, names| async move {
        let cluster = engine.up(&spec(&names, 3)).await.unwrap();
        let member = cluster.members[0].clone();
        wait_for_leader(&cluster).await;
        let status = |id: &str| inspect(id)["State"]["Status"].as_str().unwrap().to_owned();

        let id = member.id.clone();
        let look = move || assert_eq!(status(&id), "paused");
        let seen = while_held(injection(&member, Effect::Pause), Duration::from_secs(1), look).await;
        assert_eq!(status(&member.id), "running");
        assert!(seen.held_still_ns > 800_000_000 && seen.times == 1, "{seen:?}");
        assert!(seen.cpu_used_ns.unwrap() < 200_000_000, "{seen:?}");
        assert!(seen.first_seen_ns.is_some() && seen.seen_running_ns > seen.first_seen_ns, "{seen:?}");

        // An idle member needs more CPU time than that. The container's own limit is restored afterwards.
        let limit = Effect::Cpu { cpu_percent: 0.3 };
        for own in ["--cpu-quota 150000 --cpu-period 100000", "--cpu-quota -1 --cpu-period 100000"] {
            docker(&format!("update {own} {}", member.id));
            let before = inspect(&member.id)["HostConfig"].clone();
            let (id, quota) = (member.id.clone(), before["CpuQuota"].clone());
            let look = move || assert_ne!(inspect(&id)["HostConfig"]["CpuQuota"], quota);
            let seen = while_held(injection(&member, limit), Duration::from_secs(3), look).await;
            let after = inspect(&member.id)["HostConfig"].clone();
            for field in ["CpuQuota", "CpuPeriod", "NanoCpus"] {
                assert_eq!(after[field], before[field], "{field}");
            }
            assert!(seen.times > 0 && seen.held_still_ns > 0 && seen.first_seen_ns.is_some(), "{seen:?}");
            assert!(seen.cpu_used_ns.unwrap() < 100_000_000, "{seen:?}");
        }
        engine.down(&names, true).await.unwrap();
    });
}

/// Starts a fault process with an injection, as the recorder does.
fn fault_process(injection: Injection) -> (Connection, std::process::Child) {
    let (ours, its) = Connection::pair().unwrap();
    let fault_process = Command::new(env!("CARGO_BIN_EXE_recorder")).arg("hold").stdin(its).spawn().unwrap();
    ours.send(&Request::Inject(injection)).unwrap();
    let report = ours.receive().unwrap();
    assert!(matches!(report, Some(Report::Applied { id: 3, .. })), "{report:?}");
    (ours, fault_process)
}

#[test]
#[ignore = "make test-all"]
fn what_a_killed_recorder_or_holder_did_to_containers_is_undone() {
    on_engine("laggardtest-left-", |engine, names| async move {
        let cluster = engine.up(&spec(&names, 3)).await.unwrap();
        let member = &cluster.members[0];
        let status = || inspect(&member.id)["State"]["Status"].as_str().unwrap().to_owned();

        // When the recorder is killed, its connection closes.
        let (connection, mut its) = fault_process(injection(member, Effect::Pause));
        assert_eq!(status(), "paused");
        drop(connection);
        its.wait().unwrap();
        assert_eq!(status(), "running");

        // If both are killed, a mark remains.
        for (effect, held) in [(Effect::Pause, "paused"), (Effect::Cpu { cpu_percent: 5.0 }, "running")] {
            let before = inspect(&member.id)["HostConfig"]["CpuQuota"].as_i64().unwrap().max(0);
            let (_connection, mut its) = fault_process(injection(member, effect));
            assert_eq!(status(), held);
            let undone = || recorder_faults::faults::process::engine::clear_left().unwrap();
            assert!(!undone().iter().any(|line| line.contains(&member.name)), "its fault process lives");
            its.kill().unwrap();
            its.wait().unwrap();
            assert_eq!(status(), held);
            let undone = undone();
            assert!(undone.iter().any(|line| line.contains(&member.name)), "{undone:?}");
            assert_eq!(status(), "running");
            assert_eq!(inspect(&member.id)["HostConfig"]["CpuQuota"].as_i64().unwrap().max(0), before);
        }
        engine.down(&names, true).await.unwrap();
    });
}

#[test]
#[ignore = "make test-all"]
fn a_cluster_of_others_is_found_and_not_removed() {
    on_engine("laggardtest-adopted-", |engine, names| async move {
        let network = "laggardtest-adopted";
        docker(&format!("network create {network}"));
        let peers: Vec<_> = (0..3).map(|index| format!("{0}=http://{0}:2380", names.member(index))).collect();
        for index in 0..3 {
            let name = names.member(index);
            docker(&format!(
                "run --detach --name {name} --network {network} --publish 2379 --label com.docker.compose.project=theirs \
                 {} etcd --name={name} --data-dir=/data --listen-client-urls=http://0.0.0.0:2379 \
                 --advertise-client-urls=http://{name}:2379 --listen-peer-urls=http://0.0.0.0:2380 \
                 --initial-advertise-peer-urls=http://{name}:2380 --initial-cluster={}",
                image::OWN_IMAGE,
                peers.join(",")
            ));
        }
        let outcome = guarded(async {
            let found = engine.find_cluster(&names).await.unwrap().expect("they all run");
            assert!(!found.made_by_us);
            assert_eq!(found.network, network);
            wait_for_leader(&found).await;
            // A port that is published on all addresses is published on the loopback too.
            let published = found.members[2].published_client.unwrap();
            assert!(published.ip().is_loopback() && is_healthy(published));

            let removal = format!("`docker rm --force {} {} {}`", names.member(0), names.member(1), names.member(2));
            message(engine.down(&names, true).await, &[&removal, "deletes any data"]);
            assert!(engine.find_cluster(&names).await.unwrap().is_some());
            message(engine.up(&spec(&names, 3)).await, &["docker rename"]);
        })
        .await;
        // `on_engine` cannot remove these containers, since Laggard did not create them.
        for index in 0..3 {
            docker(&format!("rm --force --volumes {}", names.member(index)));
        }
        docker(&format!("network rm {network}"));
        if let Err(panic) = outcome {
            std::panic::resume_unwind(panic);
        }
    });
}

#[test]
fn what_a_killed_recorder_left_is_removed_and_what_is_to_stay_stays() {
    on_engine("laggardtest-stale-", |engine, names| async move {
        let dead = session_of_the_dead();
        let stay = UpSpec { kept: true, session: dead.clone(), ..spec(&names, 3) };
        let cluster = engine.up(&stay).await.unwrap();
        let place = tempfile::tempdir().unwrap();
        let sidecar =
            SidecarSpec { session: dead.clone(), ..sidecar_spec(&engine, &names, &cluster, place.path()).await };
        let sidecar = engine.start_sidecar(&sidecar).await.unwrap();
        let removed = engine.remove_stale().await.unwrap();
        assert_eq!(removed.containers, vec![sidecar.name.clone()]);
        assert!(engine.find_cluster(&names).await.unwrap().is_some(), "it was to stay");
        engine.down(&names, true).await.unwrap();

        // A cluster for a single run is removed, and the next one can use its names.
        engine.up(&UpSpec { session: dead.clone(), ..spec(&names, 3) }).await.unwrap();
        let again = engine.up(&spec(&names, 3)).await.unwrap();
        assert_eq!(again.members.len(), 3);
        let mine = spec(&names, 3).session;
        assert!(engine.remove_stale().await.unwrap().is_empty(), "its recorder lives");
        assert_eq!(engine.remove_session(&mine).await.unwrap().containers.len(), 3);
        assert_eq!(left(&names), "");

        // A cluster that was to stay, but was not completed, is removed too.
        engine.up(&stay).await.unwrap();
        let last = names.member(2);
        let labels = inspect(&last)["Config"]["Labels"].clone();
        let labels: std::collections::BTreeMap<String, String> = serde_json::from_value(labels).unwrap();
        let labels: Vec<_> = labels.iter().map(|(key, value)| format!("--label {key}={value}")).collect();
        docker(&format!("rm --force {last}"));
        docker(&format!("create --name {last} {} {}", labels.join(" "), image::OWN_IMAGE));
        assert_eq!(engine.remove_stale().await.unwrap().containers.len(), 3);
        assert_eq!(left(&names), "");
    });
}

async fn sidecar_spec(engine: &Engine, names: &Naming, cluster: &FoundCluster, place: &Path) -> SidecarSpec {
    SidecarSpec {
        session: SessionLabel::of_this_process("a test"),
        cluster: names.clone(),
        role: Role::Sidecar,
        network: SidecarNetwork::Of(cluster.members[1].id.clone()),
        capabilities: vec![Capability::NetAdmin],
        // Any program that waits.
        executable: PathBuf::from("/bin/sleep"),
        socket_dir: Some(place.to_path_buf()),
        command: vec!["/usr/local/bin/recorder".into(), "600".into()],
        image: engine.ensure_helper_image(Path::new("/bin/sleep")).await.unwrap(),
    }
}

/// Returns the effective capabilities, the network namespace and the groups of a container's first process.
fn process_facts(container: &str) -> (u64, String, String) {
    let pid = &inspect(container)["State"]["Pid"];
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let field = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name));
        line.unwrap().trim_start_matches(':').trim().to_owned()
    };
    let namespace = std::fs::read_link(format!("/proc/{pid}/ns/net"));
    let namespace = namespace.map(|link| link.display().to_string()).unwrap_or_default();
    (u64::from_str_radix(&field("CapEff"), 16).unwrap(), namespace, field("Groups"))
}

#[test]
fn a_sidecar_has_exactly_the_rights_asked_for() {
    on_engine("laggardtest-sidecar-", |engine, names| async move {
        const NET_ADMIN: u64 = 1 << 12;
        const NET_RAW: u64 = 1 << 13;
        let cluster = engine.up(&spec(&names, 3)).await.unwrap();
        let place = tempfile::tempdir().unwrap();
        let base = sidecar_spec(&engine, &names, &cluster, place.path()).await;

        for (asked, expected) in [
            (vec![], 0),
            (vec![Capability::NetAdmin], NET_ADMIN),
            (vec![Capability::NetAdmin, Capability::NetRaw], NET_ADMIN | NET_RAW),
        ] {
            let spec = SidecarSpec { capabilities: asked, ..base.clone() };
            let sidecar = engine.start_sidecar(&spec).await.unwrap();
            let (capabilities, namespace, groups) = process_facts(&sidecar.id);
            assert_eq!(capabilities, expected);
            assert!(!groups.is_empty());
            if nix::unistd::geteuid().is_root() {
                assert_eq!(namespace, process_facts(&cluster.members[1].id).1, "it shares the member's network");
            }
            assert_no_more_than_needed(&sidecar);
            docker(&format!("rm --force {}", sidecar.id));
        }

        // A client has its own address in the cluster's network.
        let on = SidecarNetwork::On(cluster.network_id.clone());
        let client = SidecarSpec { role: Role::Client, network: on, capabilities: vec![], ..base.clone() };
        let client = engine.start_sidecar(&client).await.unwrap();
        let networks = inspect(&client.id)["NetworkSettings"]["Networks"].to_string();
        assert!(networks.contains(&cluster.network), "{networks}");

        // The output of a failed program is kept, although the engine removes the container with its log.
        let failing = SidecarSpec { command: vec!["/usr/local/bin/recorder".into(), "a while".into()], ..base.clone() };
        let mut failing = engine.start_sidecar(&failing).await.unwrap();
        let words = failing.last_words().await;
        assert!(words.contains("invalid time interval"), "{words:?}");
        assert_eq!(failing.last_words().await, words);

        let mut others = base.clone();
        others.session = SessionLabel::of_this_process("another");
        let others = engine.start_sidecar(&others).await.unwrap();
        docker(&format!("rm --force {}", client.id));
        assert!(engine.state(&others.id).await.unwrap().is_running());
        assert!(engine.find_cluster(&names).await.unwrap().is_some(), "members are no sidecars");

        let missing = SidecarSpec { image: "laggardtest/none:latest".into(), ..base.clone() };
        message(engine.start_sidecar(&missing).await, &["laggardtest/none:latest"]);
        let missing = SidecarSpec { executable: "/nonexistent/recorder".into(), ..base.clone() };
        message(engine.start_sidecar(&missing).await, &["/nonexistent/recorder"]);
        engine.kill(&cluster.members[1].id, "SIGKILL").await.unwrap();
        let count = docker("ps --all --quiet").lines().count();
        message(engine.start_sidecar(&base).await, &["docker ps --all", "docker start"]);
        assert!(docker("ps --all --quiet").lines().count() <= count, "nothing of it remains");
    });
}

fn assert_no_more_than_needed(sidecar: &Sidecar) {
    let inspected = inspect(&sidecar.id);
    let host = &inspected["HostConfig"];
    assert_eq!(host["Privileged"], false);
    assert_eq!(host["CapDrop"], serde_json::json!(["ALL"]));
    assert_eq!(host["ReadonlyRootfs"], true);
    assert_eq!(host["AutoRemove"], true);
    assert_eq!(host["SecurityOpt"][0], "no-new-privileges");
    assert_eq!(host["RestartPolicy"]["Name"], "no");
    assert!(host["PidsLimit"].as_i64().unwrap() > 0);
    let mounts = inspected["Mounts"].as_array().unwrap();
    let recorder = mounts.iter().find(|mount| mount["Destination"] == "/usr/local/bin/recorder").unwrap();
    assert_eq!(recorder["RW"], false);
    assert!(mounts.iter().any(|mount| mount["Destination"] == "/run/laggard" && mount["RW"] == true));
    assert_eq!(mounts.len(), 2);
}

#[test]
fn a_missing_image_is_told_with_what_to_do() {
    on_engine("laggardtest-image-", |engine, names| async move {
        let spec = UpSpec { image: Some("laggardtest/none:v1".into()), ..spec(&names, 3) };
        message(engine.up(&spec).await, &["--image: image laggardtest/none:v1", "docker images"]);
        assert_eq!(left(&names), "");
        let (chosen, note) = engine.choose_image(&UpSpec { image: None, ..spec.clone() }, "etcd0").await.unwrap();
        assert!(note.is_some_and(|note| note.contains(&chosen)));
        let few = UpSpec { nodes: 0, ..spec };
        message(engine.up(&few).await, &["--nodes 0", "1 to 7"]);
    });
}

#[test]
#[ignore = "make test-all"]
fn an_engine_that_goes_away_is_told_and_one_that_hangs_is_given_up() {
    on_engine("laggardtest-away-", |engine, names| async move {
        let relay = Relay::to(engine.socket().strip_prefix("unix://").unwrap());
        let through = Engine::connect_to(Some(&relay.host)).await.unwrap();
        let cluster = through.up(&spec(&names, 3)).await.unwrap();
        drop(relay);
        let parts = [through.socket(), "docker info", "systemctl status docker"];
        message(through.state(&cluster.members[0].id).await, &parts);
        message(through.find_cluster(&names).await, &parts);
        message(through.down(&names, true).await, &parts);
        assert_eq!(through.last_log_lines(&cluster.members[0].id).await, "");
        assert!(engine.find_cluster(&names).await.unwrap().is_some());
    });

    // A server that accepts connections and never answers is not an engine; connecting to it must time out.
    let place = tempfile::tempdir().unwrap();
    let socket = place.path().join("docker.sock");
    let _silent = UnixListener::bind(&socket).unwrap();
    let begun = Instant::now();
    message(connect_to(&format!("unix://{}", socket.display())), &["10 s"]);
    assert!(begun.elapsed() < Duration::from_secs(15));
}

/// A socket that forwards to the engine until this is dropped.
struct Relay {
    host: String,
    open: Arc<AtomicBool>,
    socket: PathBuf,
}

impl Relay {
    fn to(engine: &str) -> Self {
        let place = tempfile::tempdir().unwrap().keep();
        let socket = place.join("docker.sock");
        let listener = UnixListener::bind(&socket).unwrap();
        let open = Arc::new(AtomicBool::new(true));
        let (engine, is_open) = (engine.to_owned(), Arc::clone(&open));
        std::thread::spawn(move || {
            while let Ok((here, _)) = listener.accept() {
                if !is_open.load(Ordering::Relaxed) {
                    break;
                }
                let there = UnixStream::connect(&engine).unwrap();
                for (mut from, mut to) in [(here.try_clone().unwrap(), there.try_clone().unwrap()), (there, here)] {
                    std::thread::spawn(move || {
                        let _ = std::io::copy(&mut from, &mut to);
                        let _ = to.shutdown(std::net::Shutdown::Write);
                    });
                }
            }
            let _ = std::fs::remove_dir_all(place);
        });
        Self { host: format!("unix://{}", socket.display()), open, socket }
    }
}

impl Drop for Relay {
    fn drop(&mut self) {
        self.open.store(false, Ordering::Relaxed);
        // Wakes the thread, which then ends without an answer.
        let _ = UnixStream::connect(&self.socket);
        while self.socket.exists() {
            std::thread::sleep(Duration::from_millis(1));
        }
    }
}

#[test]
#[ignore = "make test-all"]
fn a_member_of_the_group_docker_needs_no_root() {
    if !nix::unistd::geteuid().is_root() {
        // The other tests prove it in this case.
        return;
    }
    on_engine("laggardtest-group-", |engine, names| async move {
        use std::os::unix::fs::{MetadataExt, PermissionsExt};
        let socket = std::fs::metadata(engine.socket().strip_prefix("unix://").unwrap()).unwrap();
        assert_eq!(socket.mode() & 0o060, 0o060, "the engine's socket is its group's");
        let place = tempfile::tempdir().unwrap();
        let user = 12_345;
        std::os::unix::fs::chown(place.path(), Some(user), Some(user)).unwrap();
        std::fs::set_permissions(place.path(), std::fs::Permissions::from_mode(0o770)).unwrap();
        let place_path = place.path().to_path_buf();
        let group = socket.gid();
        let as_user = std::thread::spawn(move || {
            // SAFETY: the raw calls change this thread alone; the list of groups lives through the first.
            unsafe {
                let groups = [group];
                assert_eq!(libc::syscall(libc::SYS_setgroups, 1, groups.as_ptr()), 0);
                assert_eq!(libc::syscall(libc::SYS_setresgid, user, user, user), 0);
                assert_eq!(libc::syscall(libc::SYS_setresuid, user, user, user), 0);
            }
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
            runtime.block_on(async {
                let engine = Engine::connect().await.unwrap();
                let cluster = engine.up(&spec(&names, 3)).await.unwrap();
                wait_for_leader(&cluster).await;
                // The sidecar's root can access files of the folder's group, although it cannot bypass file modes.
                let touch = ["/usr/local/bin/recorder", "/run/laggard/made-inside"].map(String::from).to_vec();
                let spec = SidecarSpec {
                    executable: PathBuf::from("/usr/bin/touch"),
                    command: touch,
                    ..sidecar_spec(&engine, &names, &cluster, &place_path).await
                };
                let mut sidecar = engine.start_sidecar(&spec).await.unwrap();
                assert_eq!(sidecar.last_words().await, "");
                assert!(place_path.join("made-inside").exists());
                engine.down(&names, true).await.unwrap();
            });
        });
        as_user.join().unwrap();
    });
}
