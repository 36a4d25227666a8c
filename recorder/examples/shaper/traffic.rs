//! Sends UDP datagrams with numbers and send times from one namespace across a router to another, and records when the
//! receiving kernel got them.

use std::io::IoSliceMut;
use std::net::{SocketAddrV4, UdpSocket};
use std::os::fd::AsRawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use nix::sys::socket::{
    ControlMessageOwned, MsgFlags, MultiHeaders, SockaddrIn, recvmmsg, setsockopt,
    sockopt::{RcvBuf, RcvBufForce, ReceiveTimestampns},
};
use nix::sys::time::TimeSpec;
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::protocol::{Hook, Injection, Selector, Subjects, Way};
use recorder_faults::sandbox::network::{Host, Network};
use recorder_system::clock::{monotonic_ns, sleep_until_monotonic, unix_ns};
use recorder_system::error::{Error, Result};
use recorder_system::scheduling;
use run_folder::spec::{Effect, Shape};

/// The number, the send time, and padding to the length of a small request.
const DATAGRAM_BYTES: usize = 100;
/// Its length on a link, with the headers of UDP, IP and Ethernet.
pub(crate) const FRAME_BYTES: u16 = DATAGRAM_BYTES as u16 + 8 + 20 + 14;
const PORT: u16 = 7777;
/// Number of datagrams that one system call reads.
const BATCH: usize = 64;
const RECEIVE_BUFFER_BYTES: usize = 64 << 20;
/// For shorter times, the sender spins, because sleeping would wake it too late.
const SPIN_NS: i64 = 60_000;

/// A sender and a receiver on both sides of a router, which is the calling thread's namespace.
#[derive(Debug)]
pub(crate) struct Ground(Network);

/// A datagram that arrived.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Arrival {
    /// Its number, from 0.
    pub(crate) number: u64,
    /// When it was sent, by the wall clock.
    pub(crate) sent_ns: i64,
    /// Time from sending to arrival.
    pub(crate) under_way_ns: i64,
}

/// The result of a flow.
#[derive(Debug)]
pub(crate) struct Turn {
    /// Datagrams sent.
    pub(crate) sent: u64,
    /// Datagrams sent per second.
    pub(crate) sent_per_s: f64,
    /// Datagrams that arrived, in order of arrival.
    pub(crate) arrivals: Vec<Arrival>,
}

impl Turn {
    /// Returns the number of datagrams that never arrived.
    pub(crate) fn lost(&self) -> u64 {
        self.sent - self.arrivals.len() as u64
    }

    /// Returns the times from sending to arrival in milliseconds, sorted.
    pub(crate) fn under_way_ms(&self) -> Vec<f64> {
        let mut ms: Vec<f64> = self.arrivals.iter().map(|arrival| arrival.under_way_ns as f64 / 1e6).collect();
        ms.sort_unstable_by(f64::total_cmp);
        ms
    }

    /// Returns how many datagrams arrived after one with a higher number.
    pub(crate) fn overtaken(&self) -> u64 {
        self.overtaken_of(|_| true)
    }

    /// Returns how many of the selected datagrams were overtaken.
    pub(crate) fn overtaken_of(&self, counts: impl Fn(&Arrival) -> bool) -> u64 {
        let mut highest = 0;
        let behind = |arrival: &&Arrival| {
            highest = highest.max(arrival.number);
            arrival.number < highest && counts(arrival)
        };
        self.arrivals.iter().filter(behind).count() as u64
    }
}

impl Ground {
    /// Builds the network around the calling thread's namespace.
    pub(crate) fn build() -> Result<Self> {
        Network::build(1).map(Self)
    }

    /// Returns the shaper's instruction for all packets from the sender to the receiver.
    pub(crate) fn injection(&self, effect: Effect, seed: u64) -> Injection {
        let (address, peer) = (self.receiver().address, Some(self.0.client.address));
        let (way, hook) = (Way::Ingress, Hook::Forward);
        let selector = Selector { member: 0, address, peer, ports: Vec::new(), way, hook, queued: true };
        Injection {
            id: 0,
            number: 0,
            mechanism: Mechanism::Queue,
            effect,
            loss: None,
            shape: Shape::Step,
            subjects: Subjects::Packets(vec![selector]),
            at_ns: 0,
            until_ns: None,
            seed,
        }
    }

    fn receiver(&self) -> &Host {
        &self.0.members[0]
    }

    /// Starts sending at a constant rate for a time.
    pub(crate) fn start(&self, rate_per_s: u32, lasts: Duration) -> Result<Flow> {
        let arrived = Arc::new(AtomicU64::new(0));
        let stop = Arc::new(AtomicBool::new(false));
        let receiving = {
            let (host, arrived, stop) = (self.receiver().clone(), arrived.clone(), stop.clone());
            let expected = (f64::from(rate_per_s) * lasts.as_secs_f64()) as usize;
            let (ready, is_ready) = std::sync::mpsc::channel();
            let receiving = std::thread::spawn(move || {
                let socket = receiver(&host)?;
                let _ = ready.send(());
                receive(&socket, expected, &arrived, &stop)
            });
            // A receiver that failed returns its error later.
            let _ = is_ready.recv();
            receiving
        };
        let (host, to) = (self.0.client.clone(), SocketAddrV4::new(self.receiver().address, PORT));
        let sending = std::thread::spawn(move || send(&host, to, rate_per_s, lasts));
        Ok(Flow { sending, receiving, arrived, stop })
    }
}

/// A flow in progress.
#[derive(Debug)]
pub(crate) struct Flow {
    sending: JoinHandle<Result<(u64, f64)>>,
    receiving: JoinHandle<Result<Vec<Arrival>>>,
    arrived: Arc<AtomicU64>,
    stop: Arc<AtomicBool>,
}

impl Flow {
    /// Waits until everything was sent and has arrived, or until nothing has arrived for `patience` after the last was
    /// sent.
    pub(crate) fn finish(self, patience: Duration) -> Result<Turn> {
        let panicked = || Error::run("a thread that sends or receives panicked");
        let sent = self.sending.join().map_err(|_| panicked())?;
        let since = Instant::now();
        let sent_count = sent.as_ref().map_or(0, |(sent, _)| *sent);
        while self.arrived.load(Ordering::Relaxed) < sent_count && since.elapsed() < patience {
            std::thread::sleep(Duration::from_millis(5));
        }
        self.stop.store(true, Ordering::Relaxed);
        let arrivals = self.receiving.join().map_err(|_| panicked())??;
        let (sent, took_s) = sent?;
        Ok(Turn { sent, sent_per_s: sent as f64 / took_s, arrivals })
    }
}

fn enter(host: &Host) -> Result<()> {
    host.namespace.enter().map_err(|error| Error::environment(format!("a namespace cannot be entered: {error}")))
}

fn network(error: impl std::fmt::Display) -> Error {
    Error::run(format!("a datagram's socket failed: {error}"))
}

/// Sends datagrams, and returns their number and the time it took, in seconds.
fn send(host: &Host, to: SocketAddrV4, rate_per_s: u32, lasts: Duration) -> Result<(u64, f64)> {
    enter(host)?;
    scheduling::wake_promptly();
    let socket = UdpSocket::bind((host.address, 0)).and_then(|socket| socket.connect(to).map(|()| socket));
    let socket = socket.map_err(network)?;
    let mut datagram = [0; DATAGRAM_BYTES];
    let start_ns = monotonic_ns();
    let end_ns = start_ns + i64::try_from(lasts.as_nanos()).unwrap_or(i64::MAX / 4);
    for number in 0.. {
        let due_ns = start_ns + (u128::from(number) * 1_000_000_000 / u128::from(rate_per_s)) as i64;
        let now_ns = monotonic_ns();
        if due_ns.max(now_ns) >= end_ns {
            return Ok((number, (now_ns.max(due_ns) - start_ns) as f64 / 1e9));
        }
        if due_ns - now_ns > SPIN_NS {
            sleep_until_monotonic(due_ns);
        }
        while monotonic_ns() < due_ns {
            std::hint::spin_loop();
        }
        datagram[..8].copy_from_slice(&u64::to_le_bytes(number));
        datagram[8..16].copy_from_slice(&unix_ns().to_le_bytes());
        socket.send(&datagram).map_err(network)?;
    }
    unreachable!("numbers do not end")
}

fn receiver(host: &Host) -> Result<UdpSocket> {
    enter(host)?;
    let socket = UdpSocket::bind((host.address, PORT)).map_err(network)?;
    // Without privileges, the system's limit applies.
    if setsockopt(&socket, RcvBufForce, &RECEIVE_BUFFER_BYTES).is_err() {
        setsockopt(&socket, RcvBuf, &RECEIVE_BUFFER_BYTES).map_err(network)?;
    }
    setsockopt(&socket, ReceiveTimestampns, &true).map_err(network)?;
    socket.set_read_timeout(Some(Duration::from_millis(20))).map_err(network)?;
    Ok(socket)
}

/// Receives until `stop` is set. The arrival times are the kernel's timestamps, not the times at which this thread ran.
fn receive(socket: &UdpSocket, expected: usize, arrived: &AtomicU64, stop: &AtomicBool) -> Result<Vec<Arrival>> {
    let mut arrivals = Vec::with_capacity(expected + expected / 8);
    let mut buffers = vec![[0; DATAGRAM_BYTES]; BATCH];
    let mut headers = MultiHeaders::<SockaddrIn>::preallocate(BATCH, Some(nix::cmsg_space!(TimeSpec)));
    while !stop.load(Ordering::Relaxed) {
        let mut times = [(0, 0); BATCH];
        let mut places: Vec<_> = buffers.iter_mut().map(|buffer| [IoSliceMut::new(buffer)]).collect();
        let read = recvmmsg(socket.as_raw_fd(), &mut headers, places.iter_mut(), MsgFlags::MSG_WAITFORONE, None);
        let count = match read {
            Ok(messages) => {
                let mut count = 0;
                for message in messages {
                    let stamp = message.cmsgs().map_err(network)?.find_map(|control| match control {
                        ControlMessageOwned::ScmTimestampns(time) => {
                            Some(time.tv_sec() * 1_000_000_000 + time.tv_nsec())
                        }
                        _ => None,
                    });
                    let stamp = stamp.ok_or_else(|| network("the kernel did not date a datagram"))?;
                    times[count] = (stamp, message.bytes);
                    count += 1;
                }
                count
            }
            Err(nix::errno::Errno::EAGAIN | nix::errno::Errno::EINTR) => continue,
            Err(errno) => return Err(network(errno)),
        };
        for (buffer, (received_ns, bytes)) in buffers.iter().zip(&times[..count]) {
            let field = |at: usize| u64::from_le_bytes(*buffer[at..].first_chunk().expect("a datagram is longer"));
            if *bytes == DATAGRAM_BYTES {
                let sent_ns = field(8) as i64;
                arrivals.push(Arrival { number: field(0), sent_ns, under_way_ns: received_ns - sent_ns });
            }
        }
        arrived.store(arrivals.len() as u64, Ordering::Relaxed);
    }
    Ok(arrivals)
}
