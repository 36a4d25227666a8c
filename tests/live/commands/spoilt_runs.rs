//! Sweeps on a machine that freezes, is overloaded, or does not read its terminal.

use std::io::{Read, Write};
use std::process::Stdio;
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::{family, signal, wait_until};
use end_to_end::{Finished, Workplace, run};
use nix::fcntl::{FcntlArg, fcntl};
use nix::sys::signal::Signal;
use run_folder::interference::{Episode, Interference, Resource};
use run_folder::{Manifest, RunFolder, Status, SweepManifest};

fn place_with(plan: &str) -> Workplace {
    let place = Workplace::new();
    std::fs::write(place.path().join("plan.toml"), plan).unwrap();
    place
}

fn manifests(place: &Workplace) -> Vec<Manifest> {
    let folders = RunFolder::list(&place.results()).unwrap_or_default();
    folders.iter().filter_map(|folder| folder.manifest().ok()).collect()
}

#[test]
fn frozen_run_is_recorded_again_and_a_bare_resume_keeps_the_options() {
    let place = place_with("[[experiment]]\nlabel = 'idle'\nduration = 2\nwarm-up = 0\nrate = 20\nnodes = 1");
    let sweep = place.recorder("sweep plan.toml --tls").stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    wait_until("the run has begun", Duration::from_secs(40), || {
        manifests(&place).iter().any(|manifest| manifest.clock.origin_unix_ns > 0)
    });
    let frozen = family(sweep.id(), "sweep plan.toml");
    frozen.iter().for_each(|pid| signal(*pid, Signal::SIGSTOP));
    std::thread::sleep(Duration::from_millis(2_500));
    frozen.iter().for_each(|pid| signal(*pid, Signal::SIGCONT));
    Finished::from(sweep.wait_with_output().unwrap()).expect_code(0);
    let sweep = SweepManifest::list(&place.results()).unwrap().remove(0);
    let [first] = sweep.superseded_attempts(&place.results()).unwrap().try_into().unwrap();
    assert!(first.manifest().unwrap().was_stalled);

    std::fs::remove_file(place.path().join("plan.toml")).unwrap();
    run(&mut place.recorder("sweep --resume --repeat 2")).expect_code(0);
    let runs = manifests(&place);
    assert_eq!(runs.len(), 2);
    assert!(runs.iter().all(|run| run.cluster.members[0].client_url.starts_with("https://")), "{runs:?}");
}

#[test]
fn resume_plans_a_second_attempt_at_a_disturbed_run() {
    let place = end_to_end::resumable::study(str::to_owned);
    for (index, folder) in RunFolder::list(&place.results()).unwrap().iter().enumerate() {
        let episode = Episode { resource: Resource::Cpu, from_ns: 0, to_ns: 1_000_000_000, mean: 2.0 };
        let episodes = if index == 1 { vec![episode] } else { Vec::new() };
        let interference = Some(Interference { cpus: 2, is_disk_measured: true, episodes });
        Manifest { interference, ..folder.manifest().unwrap() }.write(&folder.manifest_json()).unwrap();
    }
    let planned = run(place.recorder("sweep --resume --dry-run").env_remove("LAGGARD_KEEP_DISTURBED")).expect_code(0);
    assert!(planned.stdout.contains("1 disturbed run to record again"), "{planned:?}");
}

#[test]
fn first_overloaded_reference_is_named_with_a_lower_rate() {
    // One request at a time, each with an fsync of 50 ms, gives fewer than 20 a second.
    let place = place_with(
        "baselines = 2\n[[experiment]]\nlabel = 'x'\nduration = 2\nwarm-up = 0\nrate = 100\nconcurrency = 1\nnodes = 1\n\
         deadline = '1s'\ndisk-latency = '50ms'",
    );
    let stderr = run(&mut place.recorder("sweep plan.toml")).expect_code(0).stderr;
    assert_eq!(stderr.matches("warning: even without the fault, ").count(), 1, "{stderr}");
    assert!(stderr.find("warning: even without") < stderr.find("[2/3]"), "{stderr}");
    let rate = stderr.split_once("`recorder sweep plan.toml --rate ").and_then(|(_, rest)| rest.split(' ').next());
    assert!(rate.is_some_and(|rate| rate.parse::<f64>().unwrap() <= 10.0), "{stderr}");
}

#[test]
fn run_finishes_while_nothing_reads_its_progress() {
    let place = Workplace::new();
    let (mut reader, mut writer) = std::io::pipe().unwrap();
    let capacity = fcntl(&writer, FcntlArg::F_GETPIPE_SZ).unwrap() as usize;
    let mut command = place
        .recorder("run x --nodes 1 --rate 20 --warm-up 1 --duration 3 --fault pause --at 1 --for 1 --target leader");
    let mut recorder = command.stdout(Stdio::null()).stderr(writer.try_clone().unwrap()).spawn().unwrap();
    drop(command);
    wait_until("the run has begun", Duration::from_secs(40), || !manifests(&place).is_empty());
    // This blocks too, until the pipe is read.
    let filler = std::thread::spawn(move || writer.write_all(&vec![b' '; capacity]).unwrap());
    wait_until("the run has ended", Duration::from_secs(40), || manifests(&place)[0].status != Status::Running);
    let mut printed = String::new();
    reader.read_to_string(&mut printed).unwrap();
    filler.join().unwrap();
    assert!(recorder.wait().unwrap().success(), "{}", printed.replace("  ", ""));
    assert!(printed.contains("fault on"), "progress lines are kept");
}

#[test]
fn preset_leaves_out_a_control_that_external_members_cannot_have() {
    let members = Foreign::start(3, "");
    let options = format!("sweep quick --fault pause --dry-run --endpoints {}", members.typed());
    let planned = run(&mut Workplace::new().recorder(&options)).expect_code(0);
    assert!(planned.stderr.contains("note: the control unusedlink_mid is left out"), "{planned:?}");
    assert!(planned.stdout.contains("pause_mid") && !planned.stdout.contains("unusedlink"), "{planned:?}");
}
