//! `tune --endpoints` finds the round-trip time of real members whose peer traffic has a known delay.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use end_to_end::Workplace;
use end_to_end::certificates::Certificates;
use end_to_end::processes::{signal, wait_until};
use nix::sys::signal::Signal;

const ROUND_TRIP: Duration = Duration::from_millis(200);

/// A member that is killed when the value is dropped.
struct Member {
    process: Child,
    endpoint: SocketAddr,
}

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

fn listen() -> TcpListener {
    TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap()
}

/// Passes connections on to `target` as a network with [`ROUND_TRIP`] would.
fn relay(listener: &TcpListener, target: SocketAddr) {
    for client in listener.incoming().flatten() {
        thread::spawn(move || -> io::Result<()> {
            // TCP's handshake.
            thread::sleep(ROUND_TRIP);
            let server = TcpStream::connect(target)?;
            let from_server = server.try_clone()?;
            let to_client = client.try_clone()?;
            thread::spawn(move || copy_delayed(from_server, to_client));
            copy_delayed(client, server)
        });
    }
}

fn copy_delayed(mut from: TcpStream, mut to: TcpStream) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut buffer = [0; 16_384];
        while let Ok(length @ 1..) = from.read(&mut buffer)
            && sender.send((Instant::now() + ROUND_TRIP / 2, buffer[..length].to_vec())).is_ok()
        {}
    });
    for (due, bytes) in receiver {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        to.write_all(&bytes)?;
    }
    to.shutdown(Shutdown::Write)
}

/// Starts two members that reach each other through relays.
fn start_members(place: &Workplace, tls: Option<&Certificates>) -> Vec<Member> {
    let scheme = if tls.is_some() { "https" } else { "http" };
    let relays = [listen(), listen()];
    let urls = relays.each_ref().map(|relay| format!("{scheme}://{}", relay.local_addr().unwrap()));
    let mut members = Vec::new();
    for (index, listener) in relays.into_iter().enumerate() {
        let [endpoint, peer] = [listen(), listen()].map(|port| port.local_addr().unwrap());
        thread::spawn(move || relay(&listener, peer));
        let mut etcd = Command::new("etcd");
        etcd.args([
            format!("--name=m{index}"),
            format!("--data-dir=m{index}"),
            format!("--listen-client-urls=http://{endpoint}"),
            format!("--advertise-client-urls=http://{endpoint}"),
            format!("--listen-peer-urls={scheme}://{peer}"),
            format!("--initial-advertise-peer-urls={}", urls[index]),
            format!("--initial-cluster=m0={},m1={}", urls[0], urls[1]),
        ]);
        // Not --peer-auto-tls: its P-521 handshakes cost so much CPU time that a busy machine delays the first probe.
        if let Some(certificates) = tls {
            etcd.arg("--peer-cert-file").arg(certificates.file("member.pem"));
            etcd.arg("--peer-key-file").arg(certificates.file("member.key"));
            etcd.arg("--peer-trusted-ca-file").arg(certificates.file("ca.pem"));
        }
        etcd.current_dir(place.path()).env_remove("ETCD_VERSION").stderr(Stdio::null());
        members.push(Member { process: etcd.spawn().expect("etcd starts"), endpoint });
    }
    members
}

/// Returns how many round-trip times above zero a member has observed.
fn observations(endpoint: SocketAddr) -> Option<u32> {
    let mut connection = TcpStream::connect(endpoint).ok()?;
    connection.set_read_timeout(Some(Duration::from_secs(5))).ok()?;
    connection.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").ok()?;
    let page = io::read_to_string(connection).ok()?;
    let mut buckets = page.lines().filter(|line| line.starts_with("etcd_network_peer_round_trip_time_seconds_bucket"));
    let zeros: u32 = buckets.next()?.rsplit(' ').next()?.parse().ok()?;
    let all: u32 = buckets.next_back()?.rsplit(' ').next()?.parse().ok()?;
    Some(all - zeros)
}

/// Checks the round-trip time that `tune` announces once both probers have this many observations.
fn check_round_trip(tls: Option<&Certificates>, rounds: u32) {
    let place = Workplace::new();
    let members = start_members(&place, tls);
    let endpoint = members[0].endpoint;
    wait_until("the probers have reported", Duration::from_secs(u64::from(rounds) * 30 + 30), || {
        thread::sleep(Duration::from_millis(500));
        observations(endpoint) >= Some(2 * rounds)
    });

    let mut tune = place.recorder(&format!("tune --endpoints {endpoint} --survive"));
    let mut tune = tune.arg("pause for=1s").stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(tune.stderr.take().unwrap()).lines().map(Result::unwrap);
    let announced = lines.find(|line| line.contains("round trip") || line.contains("error"));
    signal(tune.id() as i32, Signal::SIGINT);
    tune.wait().unwrap();

    let announced = announced.expect("tune describes the network");
    let (before, _) = announced.split_once(" ms round trip (slowest link").expect(&announced);
    let round_trip_ms: f64 = before.rsplit(' ').next().unwrap().parse().unwrap();
    // A busy machine only adds time. The histogram's mean is at least 1.5 times too long, or too short before etcd 3.7.
    let ratio = round_trip_ms / ROUND_TRIP.as_millis() as f64;
    assert!((0.9..1.45).contains(&ratio), "{announced}");
}

#[test]
fn finds_the_round_trip_of_a_young_cluster() {
    check_round_trip(None, 1);
}

#[test]
fn finds_the_round_trip_of_a_young_cluster_with_tls() {
    check_round_trip(Some(&Certificates::create()), 1);
}

#[test]
#[ignore = "make test-all"]
fn finds_the_round_trip_of_an_older_cluster_with_tls() {
    check_round_trip(Some(&Certificates::create()), 4);
}
