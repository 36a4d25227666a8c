//! Where etcd denies a request, the recorder names the missing right. etcdctl shows what this version of etcd denies.

use std::process::Command;

use end_to_end::external_cluster::Foreign;
use end_to_end::run;
use end_to_end::user_home::{Home, etcdctl};

const GUEST: &str = "--user guest:secret";

#[test]
fn denied_requests_name_the_role_root() {
    let home = Home::new();
    let mut members = Foreign::start(3, "--bcrypt-cost=4");
    members.ask_for_users("secret");
    for arguments in
        ["role add keys", "role grant-permission keys --prefix readwrite laggard/", "user grant-role guest keys"]
    {
        members.etcdctl(arguments).expect_code(0);
    }
    let is_denied = |arguments: &str| {
        let finished = etcdctl(&members.typed(), &format!("{GUEST} {arguments}"));
        (finished.stdout + &finished.stderr).contains("permission denied")
    };
    let command = |arguments: &str| home.command(&format!("{arguments} {GUEST} --endpoints {}", members.typed()));
    let load = "run tasks --rate 20 --warm-up 0 --duration 2";
    if is_denied("endpoint status") {
        for arguments in ["status", "test", "bench --operations 10", load] {
            assert_outcome(&mut command(arguments), Some("status"));
        }
        return;
    }
    assert_outcome(&mut command("test"), is_denied("endpoint hashkv").then_some("--skip replication"));
    assert_outcome(&mut command("test --skip replication"), None);
    for (task, is_denied) in [
        ("defrag", is_denied("defrag")),
        ("snapshot", true),
        ("compact", is_denied("compact 1")),
        // No member has this id, so nothing moves if the request is allowed.
        ("move-leader", is_denied("move-leader 1")),
    ] {
        let task_at = format!("{task} target=follower at=1s");
        assert_outcome(command(load).args(["--do", &task_at]), is_denied.then_some(task));
    }
}

/// Checks that a command succeeds, or that it fails because the `denied` request needs the role root.
fn assert_outcome(command: &mut Command, denied: Option<&str>) {
    let finished = run(command);
    assert_eq!(finished.code == Some(0), denied.is_none(), "{command:?}: {finished:?}");
    if let Some(request) = denied {
        let output = finished.stdout + &finished.stderr;
        assert!(output.contains(request) && output.contains("needs the root role"), "{command:?}: {output}");
    }
}
