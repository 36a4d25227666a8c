//! Maintenance on the timeline: that it happened is known from etcdctl, and its window is the time that it took.

use std::process::Stdio;
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::recorded::Recorded;
use end_to_end::run;
use end_to_end::user_home::{Home, etcdctl};
use run_folder::RunFolder;
use run_folder::sample::metric;
use serde_json::Value;

/// What etcdctl says of a member's status.
fn status(endpoint: &str) -> Value {
    let shown = etcdctl(endpoint, "endpoint status --write-out json").expect_code(0);
    serde_json::from_str::<Value>(&shown.stdout).unwrap()[0]["Status"].take()
}

#[test]
fn maintenance_is_done_and_recorded_with_the_time_that_it_took() {
    let (home, members) = (Home::new(), Foreign::start(3, ""));
    let tasks = "compact at=1s; defrag target=m0 at=2s; snapshot target=m1 at=3s; move-leader target=m2 at=4s";
    // Another one leads, so that the leadership has to move.
    let ids: Vec<Value> =
        members.endpoints.iter().map(|endpoint| status(endpoint)["header"]["member_id"].take()).collect();
    if status(&members.endpoints[0])["leader"] == ids[2] {
        let id = format!("{:x}", ids[0].as_u64().unwrap());
        etcdctl(&members.endpoints[2], &format!("move-leader {id}")).expect_code(0);
    }
    let mut command = home.command("run care --db-size 30MB --db-history 80% --rate 50 --duration 6 --warm-up 0.5");
    run(command.args(["--do", tasks, "--endpoints", &members.typed()])).expect_code(0);

    let recorded = Recorded::only_one_in(&home.place.results());
    recorded.assert_consistent();
    let kinds: Vec<_> = recorded.faults.iter().map(|fault| fault.kind.as_str()).collect();
    assert_eq!(kinds, ["compact", "defrag", "snapshot", "move-leader"]);
    for fault in &recorded.faults {
        assert_eq!(fault.confirmed, Some(true), "{}: {}", fault.kind, fault.evidence);
        assert!(fault.applied_ns.unwrap() < fault.cleared_ns.unwrap(), "{fault:?}");
    }
    let sizes: Vec<_> = members.endpoints.iter().map(|endpoint| status(endpoint)["dbSize"].as_u64().unwrap()).collect();
    assert!(2 * sizes[0] < sizes[1], "only the first member was defragmented: {sizes:?}");
    assert_eq!(status(&members.endpoints[0])["leader"], ids[2]);
    let earlier = etcdctl(&members.endpoints[0], "get x --rev 2");
    assert!(earlier.stderr.contains("compacted"), "{earlier:?}");
    let summary = home.place.table("summary");
    assert!(summary.iter().any(|row| row["phase"] == "during"), "maintenance has its phase: {summary:?}");

    let mut command = home.command("run full --db-size 5GB --duration 5");
    let refused = run(command.args(["--endpoints", &members.typed()])).expect_code(2);
    assert!(refused.stderr.contains("--db-size") && refused.stderr.contains("quota"), "{}", refused.stderr);
}

#[test]
fn defragmentation_is_confirmed_under_full_load() {
    let home = Home::new();
    let mut command = home.command("run full --cluster sandbox --duration 2 --warm-up 0");
    run(command.args(["--do", "defrag target=leader at=1s"])).expect_code(0);
    let evidence = &Recorded::only_one_in(&home.place.results()).faults[0].evidence;
    assert!(evidence.starts_with("etcd counted a defragmentation"), "{evidence}");
}

/// Whether a log of a member that records into this home has a line with all of these.
fn is_logged(home: &Home, words: &[&str]) -> bool {
    let runs = std::fs::read_dir(home.place.results().join(".laggard-data")).into_iter().flatten().flatten();
    let logs = runs.flat_map(|run| std::fs::read_dir(run.path()).into_iter().flatten().flatten());
    let texts = logs.filter_map(|log| std::fs::read_to_string(log.path()).ok());
    texts.into_iter().any(|text| text.lines().any(|line| words.iter().all(|word| line.contains(word))))
}

#[test]
fn a_member_is_replaced_by_a_new_one_that_copies_the_data() {
    let home = Home::new();
    let mut command = home.command("run new --cluster sandbox --rate 50 --duration 20 --warm-up 0.5 --db-size 10MB");
    command.args(["--do", "replace target=leader at=1s"]).stdout(Stdio::piped()).stderr(Stdio::piped());
    let recorder = command.spawn().expect("the recorder starts");
    for words in [&["added member", "\"added-peer-is-learner\":true"][..], &["promote member"]] {
        wait_until(words[0], Duration::from_secs(60), || is_logged(&home, words));
    }
    let ended = recorder.wait_with_output().expect("it ends");
    assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
    let recorded = Recorded::only_one_in(&home.place.results());
    let replaced = &recorded.faults[0];
    assert_eq!(replaced.confirmed, Some(true), "{}", replaced.evidence);
    let member = replaced.target as u8;
    let old_id = &recorded.manifest.cluster.members[usize::from(member)].id;
    assert!(replaced.evidence.contains(old_id), "{old_id}: {}", replaced.evidence);
    let replaced_ns = replaced.cleared_ns.unwrap();
    let mut answers = recorded.rows().into_iter().filter(|row| row.member == Some(member));
    assert!(answers.any(|row| row.start_ns.unwrap() > replaced_ns), "the new member answers as the old one did");
    // All members have the same data.
    run(&mut home.place.analyze("check")).expect_code(0);
}

#[test]
fn a_member_is_restarted_in_the_sandbox_alone() {
    let home = Home::new();
    let mut command = home.command("run again --cluster sandbox --rate 50 --duration 15 --warm-up 0.5");
    run(command.args(["--do", "restart target=all at=1s; move-leader at=12s"])).expect_code(0);
    let recorded = Recorded::only_one_in(&home.place.results());
    assert_eq!(recorded.faults.len(), 4);
    for pair in recorded.faults[..3].windows(2) {
        assert!(
            pair[0].cleared_ns.unwrap() <= pair[1].applied_ns.unwrap(),
            "one member after the other: {:?}",
            recorded.faults
        );
    }
    assert!(recorded.faults.iter().all(|fault| fault.confirmed == Some(true)), "{:?}", recorded.faults);
}

#[test]
fn a_sweep_fills_its_database_once() {
    let home = Home::new();
    let plan = "baselines = 0\n[run]\nrate = 50\nduration = \"4s\"\nwarm-up = \"500ms\"\ndb-size = \"20MB\"\n\
                [[experiment]]\nlabel = \"care\"\ndo = \"defrag at=2s\"\n";
    std::fs::write(home.place.path().join("care.toml"), plan).unwrap();
    let swept = run(&mut home.command("sweep care.toml --repeat 2 --cluster sandbox")).expect_code(0);
    assert_eq!(swept.stderr.matches("filling the database").count(), 1, "{}", swept.stderr);
    // The second run takes 4.5 s and an assumed 2.5 s to start, however long the first one spent filling.
    assert!(swept.stderr.contains("(at least 7 s left)"), "{}", swept.stderr);
    for folder in RunFolder::list(&home.place.results()).unwrap() {
        let sizes = Recorded::of(folder).samples(metric::DB_SIZE_BYTES, 0);
        assert!(sizes[0].value > 15e6, "{:?}", sizes[0]);
    }
    assert!(!home.place.results().join(".laggard-data").exists(), "the copies are removed");
}

#[test]
fn db_value_size_sets_the_number_of_revisions() {
    let home = Home::new();
    let plan = "baselines = 0\n[run]\nrate = 20\nduration = \"1s\"\nwarm-up = \"500ms\"\ndb-size = \"4MB\"\n\
                [[experiment]]\nlabel = \"v{db-value-size}\"\ndb-value-size = [\"1kB\", \"100kB\"]\n";
    std::fs::write(home.place.path().join("values.toml"), plan).unwrap();
    let swept = home.recorder("sweep values.toml --cluster sandbox").expect_code(0);
    assert_eq!(swept.stderr.matches("filling the database").count(), 2, "{}", swept.stderr);

    let members = Foreign::start(1, "");
    let small = Recorded::labelled(&home.place.results(), "v1kB");
    let mut command = home.command("reproduce");
    run(command.arg(small.folder.dir()).args(["--endpoints", &members.typed()])).expect_code(0);
    // The run has deleted its keys, but their history remains. 4,000 values take 250 transactions.
    let history = etcdctl(&members.endpoints[0], "get --prefix laggard/run/fill/ --rev 251 --limit 1 -w json");
    let history: Value = serde_json::from_str(&history.expect_code(0).stdout).unwrap();
    assert_eq!(history["count"], 4000);
    assert_eq!(history["kvs"][0]["value"].as_str().unwrap().len(), 1000_usize.div_ceil(3) * 4, "1 kB in base64");

    for (options, problem) in [
        ("--db-value-size 1kB", "--db-size"),
        ("--db-size 1GB --db-value-size 0kB", "between 0.1kB and 1MB"),
        ("--db-size 1GB --db-value-size 2MB", "between 0.1kB and 1MB"),
        ("--db-size 1GB --db-value-size small", "--db-value-size"),
        ("--db-size 2GB --db-value-size 0.1kB", "at least 0.2kB"),
    ] {
        let refused = home.recorder(&format!("run refused {options}")).expect_code(2);
        assert!(refused.stderr.contains(problem), "{options}: {}", refused.stderr);
    }
}
