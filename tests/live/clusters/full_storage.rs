//! A run says so when a database or a disk is full.

use std::process::Command;

use end_to_end::{Workplace, run, wrapped};

#[test]
fn full_database_is_the_reason_of_failures() {
    let place = Workplace::new();
    let options =
        "--nodes 1 --etcd-flag quota-backend-bytes=500kB --value-size 50kB --rate 20 --warm-up 0 --duration 3";
    let stderr = run(&mut place.recorder(&format!("run fills {options}"))).expect_code(0).stderr;
    assert!(stderr.contains("reason: database full"), "{stderr}");
    assert!(place.table("verdict")[0]["headline"].to_string().contains("the alarm NOSPACE"));
}

#[test]
fn full_disk_is_the_cause_of_an_exit() {
    let place = Workplace::new();
    let mut unshare = Command::new("unshare");
    let mount = r#"mkdir small && mount -t tmpfs -o size=126m tmpfs small && exec "$@""#;
    unshare.args(["--map-root-user", "--mount", "sh", "-c", mount, "sh"]);
    let recorder = place.recorder("run big --nodes 1 --data-dir small --value-size 100kB --rate 40 --duration 30");
    let stderr = run(&mut wrapped(unshare, &recorder)).expect_code(1).stderr;
    assert!(stderr.contains("its disk is full"), "{stderr}");
}
