//! Results that cannot be written: a full disk is an error, and a closed pipe is not.

use end_to_end::unwritable::{closed_pipe, expect_quiet_at_closed_pipe, expect_write_error, full_disk};
use end_to_end::user_home::Home;
use end_to_end::{Workplace, run};
use run_folder::RunFolder;
use run_folder::manifest::Status;

const PLAN: &str =
    "repeat = 1\nbaselines = 1\n[run]\nduration = \"0.2s\"\nwarm-up = \"0s\"\n[[experiment]]\nlabel = \"swept\"\n";

#[test]
fn recorder_reports_a_full_disk_and_ignores_a_closed_pipe() {
    let place = Workplace::new();
    for args in [
        "--help",
        "--version",
        "run -h",
        "help sweep",
        "app",
        "app patroni",
        "sweep --preset quick --print-plan",
        "sweep --preset quick --cluster sandbox --dry-run",
        "sweep --preset quick --cluster sandbox --repeat 2 --parts 2 --print slurm",
        "torture --seed 1 --timelines 1 --dry-run",
    ] {
        expect_write_error(place.recorder(args));
        expect_quiet_at_closed_pipe(place.recorder(args));
    }
    expect_write_error(place.recorder("doctor"));
    run(place.recorder("--no-such-option").stderr(full_disk())).expect_code(2);
}

#[test]
fn up_stops_its_cluster_if_the_addresses_cannot_be_written() {
    let home = Home::new();
    expect_write_error(home.up_command("--nodes 1"));
    home.assert_nothing_left();
}

#[test]
fn write_errors_lose_no_recording_and_skip_no_cleanup() {
    let home = Home::new();
    let endpoint = home.up("--nodes 1").remove(0);
    for args in ["status", "status --watch", "status --watch --format json", "faults show", "faults clear"] {
        expect_write_error(home.command(args));
        expect_quiet_at_closed_pipe(home.command(args));
    }
    for args in [
        "test --skip lease --skip transaction --skip watch",
        "test --skip lease --skip transaction --skip watch --json",
        "bench --operations 5 --warm-up 0 --json --hdr latency.hlog",
    ] {
        expect_write_error(home.command(args));
    }
    assert!(home.place.path().join("latency.hlog").exists());

    let record = format!("run single --endpoints {endpoint} --duration 0.2 --warm-up 0");
    let failed = expect_write_error(home.command(&record));
    let folder = RunFolder::list(&home.place.results()).unwrap().remove(0);
    assert!(failed.stderr.contains(&folder.name()), "{}", failed.stderr);
    run(home.command(&record).stdout(closed_pipe()).stderr(full_disk())).expect_code(0);

    std::fs::write(home.place.path().join("plan.toml"), PLAN).unwrap();
    expect_write_error(home.command(&format!("sweep plan.toml --endpoints {endpoint}")));
    let folders = RunFolder::list(&home.place.results()).unwrap();
    let statuses: Vec<_> = folders.iter().map(|folder| folder.manifest().unwrap().status).collect();
    assert_eq!(statuses, vec![Status::Finished; 4]);

    let keys = end_to_end::user_home::etcdctl(&endpoint, "get --prefix laggard --keys-only").expect_code(0);
    assert_eq!(keys.stdout, "");
}
