//! The load is the one that was requested, by etcd's own account: its counters, its revision and its keys.

use std::process::Command;

use end_to_end::external_cluster::Foreign;
use end_to_end::recorded::Recorded;
use end_to_end::{Workplace, run};
use run_folder::Operation;
use run_folder::operation::{Kind, Outcome};
use serde_json::Value;

/// The recorder reads the keys before and after a run, and removes them, with at most this many requests of a kind.
const SETUP_REQUESTS: usize = 30;

/// A run on an external cluster, with each member's metrics before and after it.
struct Account {
    place: Workplace,
    recorded: Recorded,
    stderr: String,
    before: Vec<String>,
    after: Vec<String>,
    /// The run's keys at its last revision, as etcdctl lists them.
    keys: Vec<Value>,
}

fn scrape(cluster: &Foreign) -> Vec<String> {
    let urls = cluster.endpoints.iter().map(|endpoint| format!("http://{endpoint}/metrics"));
    urls.map(|url| run(Command::new("curl").args(["--silent", "--noproxy", "*", &url])).expect_code(0).stdout).collect()
}

fn sum(page: &str, series: &str) -> usize {
    let lines = page.lines().filter(|line| line.starts_with(series));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<f64>().unwrap() as usize).sum()
}

/// Returns the length of bytes that etcdctl printed in Base64.
fn decoded_length(text: &Value) -> usize {
    text.as_str().unwrap().trim_end_matches('=').len() * 3 / 4
}

#[track_caller]
fn assert_near(found: usize, expected: usize, tolerance: usize) {
    assert!(found.abs_diff(expected) <= tolerance, "{found} is not {expected} ± {tolerance}");
}

impl Account {
    fn record(cluster: &Foreign, options: &str) -> Self {
        let place = Workplace::new();
        let before = scrape(cluster);
        let args = format!("run load --endpoints {} --warm-up 0 --seed 1 --deadline 60s {options}", cluster.typed());
        let stderr = run(&mut place.recorder(&args)).expect_code(0).stderr;
        let after = scrape(cluster);
        let recorded = Recorded::only_one_in(&place.results());
        let revision = recorded.manifest.store.as_ref().unwrap().revision_after.unwrap();
        let listed = cluster.etcdctl(&format!("get laggard/run/ --prefix --rev {revision} -w json")).expect_code(0);
        let listed: Value = serde_json::from_str(&listed.stdout).unwrap();
        Self { place, recorded, stderr, before, after, keys: listed["kvs"].as_array().cloned().unwrap_or_default() }
    }

    /// Returns how much a counter grew at each member.
    fn growth(&self, series: &str) -> Vec<usize> {
        self.before.iter().zip(&self.after).map(|(before, after)| sum(after, series) - sum(before, series)).collect()
    }

    fn total(&self, series: &str) -> usize {
        self.growth(series).iter().sum()
    }

    fn calls_by_member(&self, method: &str) -> Vec<usize> {
        self.growth(&format!("grpc_server_started_total{{grpc_method=\"{method}\""))
    }

    fn calls(&self, method: &str) -> usize {
        self.calls_by_member(method).iter().sum()
    }

    fn revisions(&self) -> usize {
        let store = self.recorded.manifest.store.as_ref().unwrap();
        (store.revision_after.unwrap() - store.revision_before.unwrap()) as usize
    }

    fn acknowledged(&self, kind: Kind) -> Vec<Operation> {
        self.recorded.rows().into_iter().filter(|row| row.kind == kind && row.outcome == Outcome::Ok).collect()
    }

    fn writes_by_key(&self) -> Vec<usize> {
        self.keys.iter().map(|key| key["version"].as_u64().unwrap() as usize).collect()
    }

    #[track_caller]
    fn assert_verdict_has(&self, text: &str) {
        let row = &self.place.table("verdict")[0];
        let verdict = format!("{} {}", row["headline"], row["sentence"]);
        assert!(verdict.contains(text), "{text:?} is not in {verdict}");
    }
}

fn start_cluster(members: usize) -> Foreign {
    Foreign::start(members, "--unsafe-no-fsync --election-timeout=3000")
}

#[test]
fn puts_have_their_members_sizes_and_distributions() {
    let cluster = start_cluster(3);
    let leader = scrape(&cluster).iter().position(|page| sum(page, "etcd_server_is_leader") == 1).unwrap();
    let follower = if leader == 1 { 2 } else { 1 };
    for (attach, member, pacing, tolerance) in [
        ("leader", leader, "--operations 100", 0),
        ("follower", follower, "--operations 100 --pacing even --duration 200ms", 0),
        ("target", follower, "--rate 500 --duration 200ms", 0),
        ("healthy-follower", 3 - leader - follower, "--rate 500 --pacing poisson --duration 200ms", 30),
    ] {
        let account = Account::record(&cluster, &format!("--attach {attach} {pacing}"));
        assert_near(account.revisions(), 100, tolerance);
        assert_eq!(
            [account.calls_by_member("Put")[member], account.calls("Put")],
            [account.revisions(); 2],
            "{attach}"
        );
    }

    let puts = "--operations 600 --keys 10 --key-distribution";
    let account =
        Account::record(&cluster, &format!("{puts} sequential --key-size 40 --value-size 1kB --connections 2"));
    assert_eq!(account.calls_by_member("Put"), [200; 3]);
    assert_eq!(account.writes_by_key(), [60; 10]);
    assert!(account.keys.iter().all(|key| decoded_length(&key["key"]) == 40 && decoded_length(&key["value"]) == 1000));
    assert_near(account.total("etcd_network_client_grpc_received_bytes_total"), 600 * 1040, 10_000);

    let account = Account::record(&cluster, &format!("{puts} uniform --attach balanced"));
    assert_eq!(account.calls_by_member("Put"), [200; 3]);
    (0..10).for_each(|key| assert_near(account.writes_by_key()[key], 60, 25));

    let account = Account::record(&cluster, &format!("{puts} zipfian --attach m2"));
    assert_eq!(account.calls_by_member("Put"), [0, 0, 600]);
    // The weights k^-0.99 of ten keys add up to 2.96.
    (0..10).for_each(|key| assert_near(account.writes_by_key()[key], 203 / (key + 1), 30));
}

#[test]
fn every_kind_arrives_and_no_ops_are_counted() {
    let cluster = start_cluster(1);
    let mix = "put=1,get=1,get_serializable=1,txn=3,delete=1,list=1";
    let account =
        Account::record(&cluster, &format!("--mix {mix} --operations 800 --keys 10 --value-size 10kB --fill-keys"));
    let [puts, gets, serializable, swaps, deletes, lists] =
        [Kind::Put, Kind::Get, Kind::GetSerializable, Kind::Txn, Kind::Delete, Kind::List]
            .map(|kind| account.acknowledged(kind));
    [&puts, &gets, &serializable, &deletes, &lists].iter().for_each(|rows| assert_near(rows.len(), 100, 30));
    assert_eq!(account.calls("Put"), puts.len() + 8, "four writes for each delete keep 8 of 10 keys");
    assert_eq!(account.calls("Txn"), swaps.len() + 1, "one more checks the permissions");
    assert_near(account.calls("DeleteRange"), deletes.len(), 2);
    assert_near(account.calls("Range"), gets.len() + serializable.len() + lists.len(), SETUP_REQUESTS);

    let lost = swaps.iter().filter(|row| row.txn_succeeded == Some(false));
    let read_bytes: i32 =
        [&gets, &serializable, &lists].into_iter().flatten().chain(lost).map(|row| row.value_bytes).sum();
    assert!(read_bytes > 4_000_000, "{read_bytes}");
    assert_near(account.total("etcd_network_client_grpc_sent_bytes_total"), read_bytes as usize, 100_000);

    let written = account.total("etcd_mvcc_put_total") - 8;
    let lost = swaps.len() - (written - puts.len());
    account.assert_verdict_has(&format!(" {lost} of {} transactions lost", swaps.len()));
    let in_vain = deletes.len() - (account.revisions() - written);
    account.assert_verdict_has(&format!(" {in_vain} of {} deletes found no key", deletes.len()));
}

#[test]
fn external_clusters_are_not_filled_and_results_say_so() {
    let cluster = start_cluster(1);
    let account = Account::record(&cluster, "--mix get,delete --operations 100");
    assert_eq!(account.total("etcd_mvcc_put_total"), 0);
    let warning = "100 % of the gets and 100 % of the deletes found no key";
    assert!(account.stderr.contains(warning) && account.stderr.contains("--fill-keys"), "{}", account.stderr);
    account.assert_verdict_has(warning);

    let account = Account::record(&cluster, "--mix put=3,list=1 --keys 500 --rate 500 --duration 1");
    account.assert_verdict_has("load was not steady: the average list");
}

#[test]
fn profiles_use_etcd_as_their_applications_do() {
    let cluster = start_cluster(1);
    let account =
        Account::record(&cluster, "--profile kubernetes --fill-keys --keys 600 --renew 1s --rate 50 --duration 4");
    assert_eq!([account.calls("Watch"), account.calls("LeaseGrant")], [10, 0]);
    let events = account.acknowledged(Kind::Watch).len();
    assert_eq!(account.total("etcd_debugging_mvcc_events_total"), events);
    assert_near(events, 10 * 160, 300);
    let renewals = account.acknowledged(Kind::Lease).len();
    assert!(renewals >= 100 && account.revisions() >= events / 10 + renewals, "{renewals}");

    // One more lease checks that etcd grants the TTL.
    for (options, leases) in [("--profile patroni", 3 + 1), ("--profile client-go-lock", 0), ("--leases 7", 7 + 1)] {
        let account = Account::record(&cluster, &format!("{options} --rate 10 --duration 1"));
        assert_eq!(account.calls("LeaseGrant"), leases, "{options}");
        assert_eq!(account.total("etcd_mvcc_put_total") > 10, options.starts_with("--profile"), "{options}");
    }
}
