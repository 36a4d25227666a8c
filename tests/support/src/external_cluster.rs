//! Starts etcd clusters that the recorder does not manage: plain processes on loopback, as users run them.

use std::io::{Read, Write};
use std::net::{IpAddr, Ipv4Addr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crate::Finished;
use crate::certificates::Certificates;
use crate::processes::wait_until;
use crate::user_home::etcdctl;

const LOOPBACK: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::LOCALHOST); 2];

/// Running members; they are killed when the value is dropped.
#[derive(Debug)]
pub struct Foreign {
    members: Vec<Child>,
    /// Client address of each member, as `127.0.0.1:PORT`.
    pub endpoints: Vec<String>,
    /// What etcdctl needs to reach them.
    pub options: String,
    data: tempfile::TempDir,
}

impl Foreign {
    /// Starts `nodes` members with additional flags, separated by spaces, and waits for a leader. In the flags, `@N`
    /// stands for the member's index.
    ///
    /// # Panics
    /// When they do not come up.
    pub fn start(nodes: usize, flags: &str) -> Self {
        Self::start_program("etcd", nodes, flags)
    }

    /// As [`Foreign::start`], with another etcd than the one on PATH.
    ///
    /// # Panics
    /// When they do not come up.
    pub fn start_program(program: &str, nodes: usize, flags: &str) -> Self {
        Self::start_with(program, LOOPBACK, "http", nodes, flags, "")
    }

    /// As [`Foreign::start`], with clients that speak TLS by the certificate of this name.
    ///
    /// # Panics
    /// When they do not come up.
    pub fn with_tls(nodes: usize, made: &Certificates, name: &str, flags: &str) -> Self {
        let [certificate, key] = ["pem", "key"].map(|kind| made.file(&format!("{name}.{kind}")));
        let flags = format!("--cert-file={} --key-file={} {flags}", certificate.display(), key.display());
        let client =
            format!("--cert {} --key {}", made.file("member.pem").display(), made.file("member.key").display());
        Self::start_at(LOOPBACK, "https", nodes, &flags, &format!("--insecure-skip-tls-verify {client}"))
    }

    /// Makes the members ask for users. There is `root`, and `guest` who may do nothing, both with this password.
    ///
    /// # Panics
    /// When etcdctl cannot.
    pub fn ask_for_users(&mut self, password: &str) {
        for arguments in [
            "role add root".into(),
            format!("user add root:{password}"),
            "user grant-role root root".into(),
            format!("user add guest:{password}"),
            "auth enable".into(),
        ] {
            self.etcdctl(&arguments).expect_code(0);
        }
        self.options += &format!(" --user root:{password}");
    }

    /// Runs etcdctl on the first member.
    ///
    /// # Panics
    /// When it cannot be started.
    pub fn etcdctl(&self, arguments: &str) -> Finished {
        etcdctl(&self.endpoints[0], &format!("{} {arguments}", self.options))
    }

    /// Starts members that serve clients at the first of `hosts` and peers at the second. `options` are etcdctl's.
    ///
    /// # Panics
    /// When they do not come up.
    pub fn start_at(hosts: [IpAddr; 2], scheme: &str, nodes: usize, flags: &str, options: &str) -> Self {
        Self::start_with("etcd", hosts, scheme, nodes, flags, options)
    }

    fn start_with(program: &str, hosts: [IpAddr; 2], scheme: &str, nodes: usize, flags: &str, options: &str) -> Self {
        let data = tempfile::Builder::new().prefix("laggard-").tempdir().expect("a temporary folder can be made");
        // Held until all are known, so that no two are the same.
        let held: Vec<_> =
            (0..2 * nodes).map(|index| TcpListener::bind((hosts[index / nodes], 0)).expect("a port is free")).collect();
        let addresses: Vec<_> =
            held.iter().map(|listener| listener.local_addr().expect("it is bound").to_string()).collect();
        drop(held);
        let (clients, peers) = addresses.split_at(nodes);
        let cluster: Vec<_> = peers.iter().enumerate().map(|(index, peer)| format!("m{index}=http://{peer}")).collect();
        let start = |index: usize| {
            let mut etcd = Command::new(program);
            etcd.arg(format!("--name=m{index}"))
                .arg(format!("--data-dir={}", data.path().join(index.to_string()).display()));
            for (flag, address) in [
                ("listen-client-urls", format!("{scheme}://{}", clients[index])),
                ("advertise-client-urls", format!("{scheme}://{}", clients[index])),
                ("listen-peer-urls", format!("http://{}", peers[index])),
                ("initial-advertise-peer-urls", format!("http://{}", peers[index])),
            ] {
                etcd.arg(format!("--{flag}={address}"));
            }
            etcd.arg(format!("--initial-cluster={}", cluster.join(",")))
                .args(flags.replace("@N", &index.to_string()).split_whitespace());
            etcd.env_remove("ETCD_VERSION").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            etcd.spawn().expect("etcd starts")
        };
        let members = (0..nodes).map(start).collect();
        let foreign = Self { members, endpoints: clients.to_vec(), options: options.to_owned(), data };
        for endpoint in &foreign.endpoints {
            wait_until("the members have a leader", Duration::from_secs(30), || {
                etcdctl(endpoint, &format!("{options} endpoint health")).code == Some(0)
            });
        }
        foreign
    }

    /// Adds a learner, and returns its endpoint.
    ///
    /// # Panics
    /// When it does not come up.
    pub fn with_learner(mut self) -> (Self, String) {
        let held = [0; 2].map(|_| TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free"));
        let [client, peer] = held.map(|listener| listener.local_addr().expect("it is bound").to_string());
        let add = format!("member add learner --learner --peer-urls http://{peer}");
        // etcd takes no new member in its first seconds.
        let mut settings = String::new();
        wait_until("a learner can be added", Duration::from_secs(30), || {
            let added = etcdctl(&self.endpoints[0], &add);
            settings = added.stdout;
            added.code == Some(0)
        });
        let cluster = settings.lines().find_map(|line| line.strip_prefix("ETCD_INITIAL_CLUSTER="));
        let mut etcd = Command::new("etcd");
        etcd.args(["--name=learner", "--initial-cluster-state=existing"])
            .arg(format!("--data-dir={}", self.data.path().join("learner").display()))
            .arg(format!("--initial-cluster={}", cluster.expect("etcdctl says it").trim_matches('"')))
            .args(["listen", "advertise"].map(|what| format!("--{what}-client-urls=http://{client}")))
            .arg(format!("--listen-peer-urls=http://{peer}"))
            .arg(format!("--initial-advertise-peer-urls=http://{peer}"));
        etcd.env_remove("ETCD_VERSION").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        self.members.push(etcd.spawn().expect("etcd starts"));
        wait_until("the learner answers", Duration::from_secs(30), || {
            etcdctl(&client, "endpoint status").stdout.contains("true")
        });
        (self, client)
    }

    /// Returns the endpoints as an argument of the recorder.
    pub fn typed(&self) -> String {
        self.endpoints.join(",")
    }

    /// Returns the status of the first member, as etcdctl prints it.
    ///
    /// # Panics
    /// When it does not respond.
    pub fn status(&self) -> serde_json::Value {
        let printed = self.etcdctl("endpoint status --write-out json").expect_code(0).stdout;
        serde_json::from_str::<serde_json::Value>(&printed).expect("etcdctl prints JSON")[0]["Status"].take()
    }

    /// Kills a member.
    ///
    /// # Panics
    /// When it does not end.
    pub fn kill(&mut self, member: usize) {
        self.members[member].kill().and_then(|()| self.members[member].wait()).expect("it can be killed");
    }
}

impl Drop for Foreign {
    fn drop(&mut self) {
        for member in &mut self.members {
            // An error means that it has ended.
            let _ = member.kill().and_then(|()| member.wait());
        }
    }
}

/// Raises an alarm as a member does that has no room left, by etcd's own interface.
///
/// # Panics
/// When the member refuses.
pub fn raise_no_space(listener: &str, member_id: u64) {
    let body = format!(r#"{{"action":"ACTIVATE","memberID":"{member_id}","alarm":"NOSPACE"}}"#);
    let mut stream = TcpStream::connect(listener).expect("the listener");
    let length = body.len();
    write!(stream, "POST /v3/maintenance/alarm HTTP/1.0\r\nContent-Length: {length}\r\n\r\n{body}")
        .expect("it is sent");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    assert!(answer.contains("200 OK"), "{answer}");
}
