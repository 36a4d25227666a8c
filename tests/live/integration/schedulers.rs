//! Sweeps that real schedulers make in parts: Slurm with three nodes, and GNU parallel over three SSH servers. For
//! Kubernetes there is only its API server, which checks the Job.

use std::collections::BTreeSet;
use std::process::{Child, Command};

use end_to_end::requirements::has_programs;
use end_to_end::{Workplace, binaries, run, skip, workspace};
use run_folder::{RunFolder, Status};
use serde_json::Value;

use crate::commands::parts::{PLAN, check_slow_follower};

/// Submits the file, has Slurm start one part again in the middle of it, and waits until all have ended.
const SUBMIT: &str = "set -e
sbatch job
until grep --quiet '^\\[1' plan-2.log; do sleep 0.1; done
# Into the second run.
sleep 1
scontrol requeue 1_2
for _ in $(seq 100); do [ -z \"$(squeue --noheader)\" ] && exit; sleep 0.5; done
squeue
exit 1";

/// A place with the plan, and the file by which a scheduler makes it in three parts.
fn place_for(scheduler: &str) -> Workplace {
    let place = Workplace::new();
    std::fs::write(place.path().join("plan.toml"), PLAN).expect("the plan can be written");
    let print = format!("sweep plan.toml --cluster sandbox --parts 3 --print {scheduler}");
    let file = run(&mut place.recorder(&print)).expect_code(0);
    std::fs::write(place.path().join("job"), file.stdout).expect("the file can be written");
    place
}

/// The search path with the tree's recorder.
pub(crate) fn path() -> String {
    let programs = binaries().recorder.parent().expect("it is in a folder").display();
    format!("{programs}:{}:/usr/sbin", std::env::var("PATH").unwrap_or_default())
}

fn assert_whole(place: &Workplace) {
    let runs = RunFolder::list(&place.results()).expect("there are results");
    let finished = runs.iter().filter(|run| run.manifest().is_ok_and(|manifest| manifest.status == Status::Finished));
    assert_eq!(finished.count(), 6, "{runs:?}");
    let listed = run(&mut place.analyze("list")).expect_code(0);
    assert!(!listed.stderr.contains("incomplete"), "{}", listed.stderr);
    check_slow_follower(place);
}

#[test]
fn a_sweep_on_slurm_loses_no_run_and_shows_what_one_machine_shows() {
    if !has_programs("slurmctld slurmd munged sbatch", "slurmctld slurmd slurm-client munge") {
        return;
    }
    let place = place_for("slurm");
    let mut submitted = Command::new(workspace().join("tests/support/schedulers/slurm"));
    run(submitted.args(["bash", "-c", SUBMIT]).env("PATH", path()).current_dir(place.path())).expect_code(0);
    assert_whole(&place);
    let one_host = Workplace::new();
    std::fs::write(one_host.path().join("plan.toml"), PLAN).expect("the plan can be written");
    run(&mut one_host.recorder("sweep plan.toml --cluster sandbox")).expect_code(0);
    check_slow_follower(&one_host);
}

/// SSH servers, which end with the test.
struct Servers(Vec<Child>);

impl Drop for Servers {
    fn drop(&mut self) {
        for server in &mut self.0 {
            let _ = server.kill();
            let _ = server.wait();
        }
    }
}

#[test]
#[ignore = "make test-all"]
fn parallel_makes_the_parts_over_ssh() {
    if !has_programs("parallel sshd ssh-keygen rsync", "parallel openssh-server rsync") {
        return;
    }
    let place = place_for("parallel");
    let at = place.path().display();
    let prepare = "mkdir -p home /run/sshd; for key in own host; do ssh-keygen -q -t ed25519 -N '' -f $key; done";
    run(Command::new("sh").args(["-c", prepare]).current_dir(place.path())).expect_code(0);
    let settings = format!(
        "ListenAddress 127.0.0.1\nHostKey {at}/host\nAuthorizedKeysFile {at}/own.pub\nStrictModes no\nPidFile none\n\
         SetEnv PATH={}\nForceCommand cd {at}/home && eval \"$SSH_ORIGINAL_COMMAND\"\n",
        path()
    );
    std::fs::write(place.path().join("sshd.conf"), settings).expect("it can be written");
    let (mut servers, mut hosts) = (Servers(Vec::new()), String::new());
    for _ in 0..3 {
        let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let mut server = Command::new("/usr/sbin/sshd");
        server.args(["-D", "-q", "-p", &port.to_string(), "-f"]).arg(place.path().join("sshd.conf"));
        servers.0.push(server.spawn().expect("sshd starts"));
        hosts += &format!(
            "ssh -p {port} -i {at}/own -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o ConnectionAttempts=9 \
             127.0.0.1\n"
        );
    }
    std::fs::write(place.path().join("hosts"), hosts).expect("it can be written");
    let mut job = Command::new("bash");
    run(job.arg("job").env("HOME", place.path()).env("PATH", path()).current_dir(place.path())).expect_code(0);
    assert_whole(&place);
}

mod busy {
    use super::*;

    #[test]
    #[ignore = "make test-all"]
    fn kubernetes_accepts_the_job_and_its_pods_make_all_parts() {
        let installed = run(&mut Command::new(workspace().join(".ci/kubernetes")));
        if installed.code != Some(0) {
            return skip(&format!("there is no API server of Kubernetes: {}", installed.stderr.trim()));
        }
        let place = place_for("kubernetes");
        let mut apply = Command::new(workspace().join("tests/support/schedulers/kubernetes"));
        apply.args("kubectl apply --dry-run=server --validate=strict --output json --filename job".split(' '));
        let applied = run(apply.current_dir(place.path())).expect_code(0);
        let applied: Value = serde_json::from_str(&applied.stdout).expect("valid JSON");
        let [config_map, job] = &applied["items"].as_array().expect("a list")[..] else { panic!("{applied}") };
        assert_eq!(config_map["data"]["plan"], PLAN);

        let command = job["spec"]["template"]["spec"]["containers"][0]["command"].as_array().expect("a command");
        let mut parts = BTreeSet::new();
        for index in 0..job["spec"]["completions"].as_u64().expect("a number") {
            let words = command.iter().skip(1).map(|word| word.as_str().expect("a word"));
            let words = words.map(|word| word.replace("$(JOB_COMPLETION_INDEX)", &index.to_string()));
            let shown = run(place.recorder("").args(words).arg("--dry-run")).expect_code(0);
            assert!(shown.stdout.contains("2 runs to record"), "{}", shown.stdout);
            parts.insert(shown.stdout);
        }
        assert_eq!(parts.len(), 3, "{parts:?}");
    }
}
