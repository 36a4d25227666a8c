//! `--congestion-control`: what connections use, and which runs are compared.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run, unwrapped};
use run_folder::RunFolder;
use run_folder::spec::CongestionControl;

const SHORT_RUNS: &str = "baselines = 1\n[run]\nrate = 20\nduration = \"1s\"\nwarm-up = \"0s\"\n";

fn write_script(path: &Path, body: &str) {
    fs::write(path, format!("#!/bin/bash\n{body}\n")).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

fn host_algorithm() -> String {
    fs::read_to_string("/proc/sys/net/ipv4/tcp_congestion_control").unwrap().trim().to_owned()
}

/// Nearly every host has CUBIC or BBR, so Reno shows that the option works.
#[test]
fn members_and_clients_use_the_algorithm_without_root() {
    for (option, expected) in [("", "cubic"), ("--congestion-control reno", "reno")] {
        let place = Workplace::new();
        let seen = place.results().join("seen");
        let list = format!("ss -tinH state established | grep -oE '^\\s+\\w+' >>{}", seen.display());
        let witness = format!("[[ $* == *--name* ]] && while sleep 0.2; do {list}; done &\nexec etcd \"$@\"");
        write_script(&place.path().join("witness"), &witness);
        let arguments = format!("run x --etcd ./witness --rate 20 --warm-up 0 --duration 1 {option}");
        let finished = run(&mut place.recorder_unprivileged(&arguments)).expect_code(0);

        let seen = fs::read_to_string(seen).unwrap();
        assert!(seen.lines().count() >= 12 && seen.split_whitespace().all(|name| name == expected), "{seen}");
        let manifest = Recorded::only_one_in(&place.results()).manifest;
        assert_eq!(manifest.congestion_control().unwrap(), expected);
        assert!(!finished.stderr.contains("congestion"), "{}", finished.stderr);
        assert!(manifest.host.settings["tcp_rmem"].split(' ').count() == 3, "{:?}", manifest.host.settings);
    }
}

#[test]
fn algorithm_that_cannot_be_set_is_refused_unless_it_is_the_default() {
    let place = Workplace::new();
    // The default becomes Reno, and Reno an algorithm that no kernel has.
    let script = "sed 's/congctl reno/congctl absent/; s/congctl cubic/congctl reno/' | PATH=${PATH#*:} ip \"$@\"";
    write_script(&place.path().join("ip"), script);
    let path = format!("{}:{}:/usr/sbin:/sbin", place.path().display(), std::env::var("PATH").unwrap());
    let plan = format!("{SHORT_RUNS}congestion-control = 'reno'\n[[experiment]]\nlabel = 'x'\nfault = 'null'");
    fs::write(place.path().join("plan.toml"), plan).unwrap();
    for (arguments, message) in [
        ("run x --congestion-control reno", "sudo modprobe tcp_reno"),
        ("run x --congestion-control cubic", "the connections use reno"),
        ("up --cluster sandbox --congestion-control reno", "sudo modprobe tcp_reno"),
        ("sweep plan.toml", "sudo modprobe tcp_reno"),
    ] {
        let mut command = place.recorder(arguments);
        let finished = run(command.env("PATH", &path).env("XDG_RUNTIME_DIR", place.path())).expect_code(3);
        assert!(finished.stderr.contains(message), "{}", finished.stderr);
    }

    let finished = run(place.recorder("run x --rate 20 --warm-up 0 --duration 1").env("PATH", path)).expect_code(0);
    let warning = "warning: TCP's congestion control is reno instead of cubic";
    assert_eq!(finished.stderr.matches(warning).count(), 1, "{}", finished.stderr);
    assert_eq!(Recorded::only_one_in(&place.results()).manifest.congestion_control().unwrap(), "reno");
}

#[test]
fn runs_are_compared_only_with_the_same_algorithm() {
    let place = Workplace::new();
    let experiment = "[[experiment]]\nlabel = \"{congestion-control}\"\nfault = \"null\"\n\
                      congestion-control = [\"cubic\", \"reno\"]\n";
    fs::write(place.path().join("plan.toml"), format!("{SHORT_RUNS}{experiment}")).unwrap();
    run(&mut place.recorder("sweep plan.toml")).expect_code(0);
    for algorithm in ["cubic", "reno"] {
        assert_eq!(place.table(&format!("delta --wide --pattern {algorithm}"))[0]["baselines"], 1);
        assert_eq!(
            place.table(&format!("summary --by congestion-control --pattern {algorithm}"))[0]["congestion_control"],
            algorithm
        );
    }
    let [cubic, reno] = ["cubic", "reno"].map(|label| Recorded::labelled(&place.results(), label));
    let compared = run(place.analyze("compare").arg(cubic.folder.dir()).arg(reno.folder.dir())).expect_code(0);
    let text = unwrapped(&compared.stdout);
    let expected =
        format!("congestion control is cubic in {}, and reno in {}", cubic.folder.name(), reno.folder.name());
    assert!(text.contains(&expected), "{text}");

    // What was measured counts, not what was requested.
    let mut manifest = cubic.manifest;
    manifest.cluster.congestion_control = reno.manifest.cluster.congestion_control;
    manifest.write(&cubic.folder.manifest_json()).unwrap();
    assert!(place.table("verdict --pattern cubic")[0]["headline"].to_string().contains("no baseline"));
}

#[test]
fn older_recordings_keep_the_algorithm_of_the_host() {
    let place = Workplace::new();
    fs::write(place.path().join("plan.toml"), format!("{SHORT_RUNS}[[experiment]]\nlabel = \"x\"\nfault = \"null\"\n"))
        .unwrap();
    run(&mut place.recorder("sweep plan.toml")).expect_code(0);
    let Recorded { folder: baseline, mut manifest, .. } = Recorded::labelled(&place.results(), "baseline");
    manifest.spec.cluster.congestion_control = None;
    manifest.cluster.congestion_control = None;
    manifest.write(&baseline.manifest_json()).unwrap();

    run(place.recorder("reproduce --dir again").arg(baseline.dir())).expect_code(0);
    let again = RunFolder::list(&place.path().join("again")).unwrap()[0].manifest().unwrap();
    assert_eq!(again.spec.cluster.congestion_control, Some(CongestionControl::Host));
    assert_eq!(again.congestion_control().unwrap(), host_algorithm());
}
