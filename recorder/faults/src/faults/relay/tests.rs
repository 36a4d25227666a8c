//! Tests the relay with real sockets. Times have only lower bounds.

use std::io::{ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Instant;

use rand::{RngExt, SeedableRng};
use rand_xoshiro::Xoshiro256PlusPlus;
use run_folder::spec::{Distribution, Shape};

use super::pipe::{BUFFER_BYTES_MAX, Pipe};
use super::rules::Flow;
use super::*;
use crate::faults::protocol::{Hook, Injection, Selector, Subjects, Way};
use crate::faults::{Fault, Mechanism};

const MEMBER: Ipv4Addr = host_address(0);
const CLIENT: Ipv4Addr = host_address(1);
const HOUR_US: u64 = 3_600_000_000;
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug)]
struct OneLink(Effect);

impl Topology for OneLink {
    fn opener(&self, _from: SocketAddr, _to: SocketAddrV4) -> io::Result<Ipv4Addr> {
        Ok(CLIENT)
    }

    fn standing_delay(&self, _one: Ipv4Addr, _other: Ipv4Addr) -> Effect {
        self.0
    }
}

fn start(standing_delay: Effect, port: u16) -> Relay {
    let route = Route { advertised: SocketAddrV4::new(MEMBER, 0), listening: SocketAddrV4::new(MEMBER, port) };
    Relay::start([route], Arc::new(OneLink(standing_delay))).unwrap()
}

/// Starts a relay to a server that echoes one connection.
fn start_with_echo(standing_delay: Effect) -> Relay {
    let server = TcpListener::bind((MEMBER, 0)).unwrap();
    let port = server.local_addr().unwrap().port();
    std::thread::spawn(move || {
        let (stream, _) = server.accept().unwrap();
        io::copy(&mut &stream, &mut &stream)
    });
    start(standing_delay, port)
}

fn connect(relay: &Relay) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(relay.listeners[0].local_addr()?)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    Ok(stream)
}

fn selector(way: Way) -> Selector {
    Selector { member: 0, address: MEMBER, peer: None, ports: Vec::new(), way, hook: Hook::Forward, queued: true }
}

fn inject(relay: &Relay, effect: Effect, selectors: Vec<Selector>) -> RelayFault {
    let injection = Injection {
        id: 0,
        number: 0,
        mechanism: Mechanism::Relay,
        effect,
        loss: None,
        shape: Shape::Step,
        subjects: Subjects::Packets(selectors),
        at_ns: 0,
        until_ns: None,
        seed: 1,
    };
    let mut fault = RelayFault::prepare(&injection, &relay.state.rules).unwrap();
    fault.inject().unwrap();
    fault
}

fn time_echo(mut stream: &TcpStream) -> Duration {
    let start = Instant::now();
    stream.write_all(b"x").unwrap();
    stream.read_exact(&mut [0]).unwrap();
    start.elapsed()
}

#[test]
fn keeps_a_stream_whole_and_in_order_under_jitter() {
    let relay = start_with_echo(Effect::delay(0));
    let jitter = Effect::Delay { delay_us: 20_000, jitter_us: 20_000, distribution: Distribution::Uniform };
    let mut fault = inject(&relay, jitter, vec![selector(Way::Egress), selector(Way::Ingress)]);
    let mut sent = vec![0_u8; 3 * BUFFER_BYTES_MAX];
    Xoshiro256PlusPlus::seed_from_u64(1).fill(&mut sent[..]);
    let stream = connect(&relay).unwrap();
    let mut received = Vec::new();
    std::thread::scope(|scope| {
        scope.spawn(|| (&stream).write_all(&sent).and_then(|()| stream.shutdown(Shutdown::Write)).unwrap());
        (&stream).read_to_end(&mut received).unwrap();
    });
    assert!(received == sent);
    let bytes: Vec<_> = fault.heal().unwrap().1.iter().map(|counters| counters.bytes).collect();
    assert_eq!(bytes, [Some(sent.len() as u64); 2]);
}

#[test]
fn adds_a_fault_to_the_standing_delay_and_delays_the_handshake() {
    let relay = start_with_echo(Effect::delay(20_000));
    let _fault = inject(&relay, Effect::delay(50_000), vec![selector(Way::Egress)]);
    let round_trip = Duration::from_millis(2 * 20 + 50);
    let start = Instant::now();
    let stream = connect(&relay).unwrap();
    time_echo(&stream);
    assert!(start.elapsed() >= 2 * round_trip);
    assert!(time_echo(&stream) >= round_trip);
}

#[test]
fn holds_only_selected_data_and_releases_them_when_healed() {
    let relay = start_with_echo(Effect::delay(0));
    let others = vec![
        Selector { address: host_address(2), ..selector(Way::Egress) },
        Selector { peer: Some(host_address(2)), ..selector(Way::Egress) },
        Selector { ports: vec![1], ..selector(Way::Ingress) },
    ];
    let _others = inject(&relay, Effect::delay(HOUR_US), others);
    let mut stream = connect(&relay).unwrap();
    time_echo(&stream);

    let fault = inject(&relay, Effect::delay(HOUR_US), vec![selector(Way::Ingress)]);
    stream.write_all(b"x").unwrap();
    stream.set_read_timeout(Some(Duration::from_millis(100))).unwrap();
    assert_eq!(stream.read(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
    drop(fault);
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.read_exact(&mut [0]).unwrap();
}

#[test]
fn full_pipe_stops_reading_until_the_receiver_takes_data() {
    let rules = Rules::default();
    let mut pipe = Pipe::new(Flow { sender: CLIENT, receiver: MEMBER, port: 1 }, Effect::delay(0), &rules);
    assert!(pipe.wants_to_read());
    pipe.hold(&vec![0; BUFFER_BYTES_MAX], 0);
    assert!(!pipe.wants_to_read());
    pipe.release();
    assert!(pipe.wants_to_write() && !pipe.wants_to_read());
}

#[test]
fn resets_connections_to_a_member_that_is_down() {
    // Nothing can listen on port 0.
    let relay = start(Effect::delay(0), 0);
    let error = connect(&relay).and_then(|mut stream| stream.read(&mut [0])).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
    relay.check().unwrap();
}
