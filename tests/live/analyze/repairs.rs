//! Runs the commands of the advice as they are printed, against real members.

use std::fs;
use std::process::Command;

use end_to_end::external_cluster::Foreign;
use end_to_end::{Finished, Workplace, run};

/// Returns the commands in the advice for the input of a folder.
fn printed_commands(place: &Workplace) -> Vec<String> {
    let finding = place.table("diagnose input").remove(0);
    let lines = finding["next_step"].as_str().unwrap().lines();
    lines.filter(|line| line.starts_with(' ') && !line.contains("https://")).map(str::to_owned).collect()
}

fn shell(place: &Workplace, endpoints: &str, script: &str) -> Finished {
    let mut shell = Command::new("sh");
    run(shell.args(["-c", script]).current_dir(place.path()).env("ETCDCTL_ENDPOINTS", endpoints))
}

#[test]
fn repair_of_a_full_database_keeps_every_key() {
    let place = Workplace::new();
    let members = Foreign::start(3, "--quota-backend-bytes=6000000");
    let endpoints = members.typed();
    let fill = "for key in $(seq 20); do etcdctl put key$key value$key || exit 1; done
                while printf %500000s | etcdctl put large; do sleep 0.05; done
                etcdctl alarm list >input";
    shell(&place, &endpoints, fill).expect_code(0);
    let before = members.etcdctl("get --prefix key").expect_code(0).stdout;
    let commands = printed_commands(&place);
    let first = commands.iter().position(|command| command.ends_with("&&")).unwrap();
    let last = commands.iter().rposition(|command| command.ends_with("&&")).unwrap() + 1;
    let repair = commands[first..=last].join("\n");

    // Nothing can be saved in a folder that is gone.
    let failed = shell(&place, &endpoints, &format!("mkdir gone; cd gone; rmdir ../gone\n{repair}"));
    assert_ne!(failed.code, Some(0));
    members.etcdctl("get key1 --rev 2").expect_code(0);

    shell(&place, &endpoints, &repair).expect_code(0);
    assert_eq!(members.etcdctl("get --prefix key").expect_code(0).stdout, before);
    assert_eq!(before.lines().count(), 40);
    shell(&place, &endpoints, "printf %500000s | etcdctl put large && test -s backup-*.db").expect_code(0);
}

#[test]
fn hashes_of_healthy_members_agree_during_writes() {
    let place = Workplace::new();
    let members = Foreign::start(3, "");
    fs::write(place.path().join("input"), "memberID:1 alarm:CORRUPT\n").unwrap();
    let compare = printed_commands(&place).remove(0);
    let script = format!(
        "while [ ! -e finished ]; do etcdctl put key value >/dev/null; done &
         for turn in $(seq 10); do {compare} | jq '[.[].HashKV.hash] | [length, (unique | length)]' -c; done
         touch finished; wait"
    );
    assert_eq!(shell(&place, &members.typed(), &script).stdout, "[3,1]\n".repeat(10));
}
