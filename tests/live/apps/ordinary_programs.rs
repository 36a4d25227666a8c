//! Programs that were not written for the recorder work with it.

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run, skip};
use run_folder::app::AppKind;

use super::{log, rows};

fn record(place: &Workplace, options: &str, args: &[&str]) -> Recorded {
    run(place.recorder(&format!("run app --warm-up 0 {options}")).args(args).env_remove("PYTHONUNBUFFERED"))
        .expect_code(0);
    Recorded::only_one_in(&place.results())
}

#[test]
fn buffered_and_coloured_output_arrives_line_by_line() {
    let place = Workplace::new();
    let program = "import time\nopen('ready', 'w')\nwhile True: print('\\033[31mlost\\033[0m etcd'); time.sleep(0.1)";
    std::fs::write(place.path().join("service.py"), program).unwrap();
    let args = ["--app", "python3 service.py", "--event", "^lost etcd$", "--ready", "test -e ready"];
    assert!(!rows(&record(&place, "--nodes 1 --duration 2", &args), AppKind::Event).is_empty());
    run(&mut place.analyze("gate --rule app.events<=0")).expect_code(4);
}

#[test]
fn events_of_a_silent_program_are_not_measured() {
    let place = Workplace::new();
    record(&place, "--nodes 1 --duration 1 --event lost", &["--app", "sleep 600"]);
    run(&mut place.analyze("gate --rule app.events<=0")).expect_code(5);
    assert!(place.table("verdict")[0]["headline"].to_string().contains("log events could not be counted"));
}

#[test]
fn program_starts_when_every_member_knows_the_cluster_version() {
    let place = Workplace::new();
    // The leader of the other two members cannot decide on a version at first.
    place.script("late", r#"case "$*" in *--name[\ =]etcd2*) sleep 2;; esac; exec etcd "$@""#);
    place.script("server", r#"for url; do echo "$url $(curl -s "$url/version")"; done; touch ready; exec sleep 600"#);
    let args = ["--app", "./server {endpoint.0} {endpoint.1} {endpoint.2}", "--ready", "test -e ready"];
    let recorded = record(&place, "--etcd ./late --duration 1", &args);
    let (minor, _) = recorded.manifest.cluster.etcd_version.rsplit_once('.').unwrap();
    let log = log(&recorded, "server-0.log");
    assert_eq!(log.matches(&format!(r#""etcdcluster":"{minor}.0""#)).count(), 3, "{log}");
    assert!(recorded.manifest.cluster.members.iter().all(|member| log.contains(&member.client_url)), "{log}");
}

#[test]
fn etcdctl_may_have_the_flag_for_endpoints() {
    let place = Workplace::new();
    record(
        &place,
        "--nodes 1 --duration 1",
        &["--app", "sleep 600", "--ready", "etcdctl --endpoints {endpoints} get key"],
    );
    place.script("server", "etcdctl --endpoints $1 get key");
    let mut command = place.recorder("run wrapped --nodes 1 --ready false --app");
    let stderr = run(command.arg("./server {endpoints}")).expect_code(1).stderr;
    assert!(stderr.contains("ETCDCTL_ENDPOINTS") && !stderr.contains("foreground"), "{stderr}");
}

#[test]
fn programs_under_sudo_can_open_their_standard_streams() {
    if !nix::unistd::geteuid().is_root() {
        return skip("only root can become the user who called sudo");
    }
    let place = Workplace::new();
    place.script("server", "set -e\nid -u >/dev/stdout\necho warning >/dev/stderr\nexec sleep 600");
    let mut command = place.recorder("run sudo --nodes 1 --duration 1 --warm-up 0 --app ./server");
    command.args(["--ready", "sh -c ': >/dev/stderr'"]).envs([("SUDO_UID", "65534"), ("SUDO_GID", "65534")]);
    run(&mut command).expect_code(0);
    assert_eq!(log(&Recorded::only_one_in(&place.results()), "server-0.log"), "65534\nwarning\n");
}
