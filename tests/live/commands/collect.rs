//! `recorder collect` against real members and a real Prometheus, and the diagnosis of what it saves.

use std::fs;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use end_to_end::external_cluster::Foreign;
use end_to_end::processes::wait_until;
use end_to_end::proxies::free_port;
use end_to_end::user_home::Home;
use end_to_end::{Workplace, run, skip, unwrapped};
use serde_json::Value;

fn raft_index(cluster: &Foreign) -> Value {
    let status = cluster.etcdctl("endpoint status --write-out json").expect_code(0).stdout;
    serde_json::from_str::<Value>(&status).unwrap()[0]["Status"]["raftIndex"].take()
}

#[test]
fn collects_from_members_without_writing() {
    let place = Workplace::new();
    let cluster = Foreign::start(3, "");
    cluster.etcdctl("put secret-key secret-value").expect_code(0);
    let index = raft_index(&cluster);
    let two = cluster.endpoints[..2].join(",");
    let collected =
        run(&mut place.recorder(&format!("collect --endpoints {two} --duration 2 --interval 1"))).expect_code(0);
    assert_eq!(collected.stdout, "incident\n");
    assert!(collected.stderr.contains("warning: no metrics collected from m2;"), "{}", collected.stderr);
    assert_eq!(raft_index(&cluster), index);

    let folder = place.path().join("incident");
    let mut files: Vec<_> = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    files.sort();
    assert_eq!(files, ["m0.metrics", "m1.metrics", "member_list.json", "status.jsonl"]);
    assert!(files.iter().all(|file| !fs::read_to_string(folder.join(file)).unwrap().contains("secret")));
    let text = unwrapped(&run(&mut place.analyze("diagnose incident")).expect_code(0).stdout);
    assert!(text.contains("Read 4 files.") && text.contains("m2: state unknown; no log; no metrics."), "{text}");
    assert_eq!(text.matches(" scrapes of ").count(), 2, "{text}");

    let again = run(&mut place.recorder(&format!("collect --endpoints {two}"))).expect_code(2);
    assert!(again.stderr.contains("incident is not empty"), "{}", again.stderr);
}

#[test]
fn collects_with_tls_and_a_user() {
    let home = Home::new();
    let up = run(&mut home.up_command("--nodes 1 --tls --users")).expect_code(0).stdout;
    let collect = format!("collect --endpoints {} --duration 1 --interval 1", up.split_whitespace().last().unwrap());
    let refused = home.recorder(&collect).expect_code(3).stderr;
    assert!(refused.contains("--cacert"), "{refused}");
    home.recorder(&format!("{collect} --insecure-skip-tls-verify --user root:laggard")).expect_code(0);
    home.recorder("down").expect_code(0);
    let text = unwrapped(&run(&mut home.place.analyze("diagnose incident")).expect_code(0).stdout);
    assert!(text.contains("no log; 2 scrapes of "), "{text}");
}

/// A Prometheus server; it is killed when the value is dropped.
struct Prometheus {
    process: Child,
    url: String,
}

impl Prometheus {
    /// Starts a server that scrapes `targets` every second, and loads at most about two scrapes for a query.
    fn start(place: &Workplace, targets: &[String]) -> Self {
        let config = serde_json::json!({
            "global": {"scrape_interval": "1s"},
            "scrape_configs": [{"job_name": "etcd", "static_configs": [{"targets": targets}]}],
        });
        fs::write(place.path().join("prometheus.yml"), config.to_string()).unwrap();
        let address = format!("127.0.0.1:{}", free_port());
        let mut command = Command::new("prometheus");
        command.args(place.path().join("web.yml").exists().then_some("--web.config.file=web.yml"));
        command.args(["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--query.max-samples=700"]);
        command.arg(format!("--web.listen-address={address}")).current_dir(place.path());
        let process = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        Self { process, url: format!("http://{address}") }
    }

    /// Returns the output of `promtool query instant`.
    fn query(&self, query: &str) -> String {
        run(Command::new("promtool").args(["query", "instant", &self.url, query])).stdout
    }

    fn wait_for(&self, query: &str) {
        wait_until(query, Duration::from_secs(90), || self.query(query).contains("=>"));
    }
}

impl Drop for Prometheus {
    fn drop(&mut self) {
        // An error means that it has exited.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

#[test]
fn collects_all_samples_from_a_prometheus_with_a_low_limit() {
    if Command::new("prometheus").arg("--version").output().is_err() {
        return skip("Prometheus is missing: apt-get install prometheus");
    }
    let place = Workplace::new();
    let mut cluster = Foreign::start(3, "");
    let server = Prometheus::start(&place, &cluster.endpoints);
    server.wait_for("min(count_over_time(etcd_server_id[5m])) >= 6 and count(etcd_server_id) == 3");
    cluster.kill(2);
    server.wait_for("up == 0");

    let collect =
        |arguments: &str| run(&mut place.recorder(&format!("collect --prometheus {}{arguments}", server.url)));
    collect(" --from 2m").expect_code(0);
    let files = fs::read_dir(place.path().join("incident")).unwrap().count();
    assert!(files > 3, "the server's limit did not split the range: {files} files");
    let empty = collect(" --from 3h --to 2h -o other").expect_code(3).stderr;
    assert!(empty.contains("no etcd samples"), "{empty}");
    let invalid = collect(" --from 2m --selector job=etcd -o other").expect_code(3).stderr;
    assert!(invalid.contains("parse error") && invalid.contains("check --selector"), "{invalid}");
    let elsewhere = collect("/grafana --from 2m -o other").expect_code(3).stderr;
    assert!(elsewhere.contains("404"), "{elsewhere}");
    assert!(!place.path().join("other").exists());

    let now_s = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() + 1;
    let range =
        format!("query_range?query=%7B__name__=~%22up%7Cetcd_server_id%22%7D&start={}&end={now_s}&step=1", now_s - 60);
    let mut curl = Command::new("curl");
    run(curl
        .args(["--silent", "--noproxy", "*", "--output", "range.json", &format!("{}/api/v1/{range}", server.url)])
        .current_dir(place.path()))
    .expect_code(0);

    // promtool's dump is the same data by another route.
    drop(server);
    let dump =
        run(Command::new("promtool").args(["tsdb", "dump", "tsdb"]).current_dir(place.path())).expect_code(0).stdout;
    fs::write(place.path().join("dump.txt"), &dump).unwrap();
    // The wording depends on how many scrapes the member has missed by now.
    let killed =
        ["did not respond to a scrape", "missed its last"].map(|text| format!("{} {text}", cluster.endpoints[2]));
    for input in ["incident", "range.json", "dump.txt"] {
        let text = run(&mut place.analyze(&format!("diagnose {input}"))).expect_code(0).stdout;
        let text = unwrapped(&text).replace(')', "");
        assert!(killed.iter().any(|killed| text.contains(killed)), "{input}: {text}");
        assert_eq!(text.matches(" scrapes of ").count(), 3, "{input}: {text}");
    }
    let is_killed_id = |line: &&str| line.contains("\"etcd_server_id\"") && line.contains(&cluster.endpoints[2]);
    let dumped = dump.lines().filter(is_killed_id).filter(|line| !line.contains("NaN")).count();
    assert_eq!(collected_times(&place, &cluster.endpoints[2]).len(), dumped);
}

/// Returns the times of the collected samples of a target's id.
fn collected_times(place: &Workplace, instance: &str) -> std::collections::BTreeSet<String> {
    let files =
        fs::read_dir(place.path().join("incident")).unwrap().map(|entry| fs::read(entry.unwrap().path()).unwrap());
    let responses: Vec<Value> = files.map(|bytes| serde_json::from_slice(&bytes).unwrap()).collect();
    let series = responses.iter().flat_map(|response| response["data"]["result"].as_array().unwrap());
    let ids = series
        .filter(|series| series["metric"]["__name__"] == "etcd_server_id" && series["metric"]["instance"] == instance);
    ids.flat_map(|series| series["values"].as_array().unwrap()).map(|sample| sample[0].to_string()).collect()
}

#[test]
fn prometheus_gets_its_password_and_not_etcds() {
    if Command::new("prometheus").arg("--version").output().is_err() {
        return skip("Prometheus is missing: apt-get install prometheus");
    }
    let place = Workplace::new();
    let users = "basic_auth_users: {reader: '$2b$04$PJDWa7FlXLUEDCYVAM90U.rCDd0mQTI1b2.rkbYwMCjUXLAQuaZH6'}";
    fs::write(place.path().join("web.yml"), users).unwrap();
    let server = Prometheus::start(&place, &[]);
    let command = format!("collect --prometheus {} --from 1m", server.url);
    wait_until("an accepted query", Duration::from_secs(90), || {
        run(place.recorder(&command).env("PROMETHEUS_USER", "reader:example")).stderr.contains("no etcd samples")
    });
    let refusal = run(place.recorder(&command).env("ETCDCTL_USER", "reader:example")).expect_code(3).stderr;
    assert!(refusal.contains("HTTP status 401"), "{refusal}");
}
