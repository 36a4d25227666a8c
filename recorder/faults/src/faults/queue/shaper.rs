//! Holds or drops the packets of one queue, in its own thread, according to the kind of fault.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io;
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::JoinHandle;

use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::eventfd::{EfdFlags, EventFd};
use nix::sys::time::TimeSpec;
use rand::SeedableRng;
use rand_xoshiro::Xoshiro256PlusPlus;
use recorder_system::clock::{monotonic_ns, unix_ns};
use run_folder::spec::Effect;

use super::link::{Fate, Link};
use super::nfqueue::{Packet, Queue, Verdict};
use crate::faults::LINK_HEADER_BYTES;
use crate::faults::protocol::Counters;

/// Packets that may be held at once: ten seconds at 100,000 a second.
const PACKETS_MAX: u32 = 1_000_000;

/// Batches that are read before packets are released: some tenths of a second's work.
const PASS_BATCHES_MAX: usize = 1000;

/// Stages of a shaper, in their order.
const SHAPE: u8 = 0;
const PASS: u8 = 1;
const DRAIN: u8 = 2;

/// A running shaper. It affects the packets in its queue until [`Shaper::pass`].
#[derive(Debug)]
pub(super) struct Shaper {
    thread: JoinHandle<io::Result<Counters>>,
    stage: Arc<AtomicU8>,
    passing: Receiver<()>,
    wake: Arc<EventFd>,
}

impl Shaper {
    /// Binds queue `number` and starts shaping. `strength` has the bits of the fault's current strength, a
    /// floating-point number.
    pub(super) fn start(
        number: u16,
        effect: Effect,
        loss: Option<Effect>,
        strength: Arc<AtomicU64>,
        seed: u64,
    ) -> io::Result<Self> {
        let link = Link::new(effect);
        let queue = Queue::bind(number, PACKETS_MAX, link.needs_lengths())?;
        let stage = Arc::new(AtomicU8::new(SHAPE));
        let wake = Arc::new(EventFd::from_flags(EfdFlags::EFD_CLOEXEC | EfdFlags::EFD_NONBLOCK)?);
        let (passes, passing) = channel();
        let state = Work {
            queue,
            link,
            lossy_link: loss.map(Link::new),
            strength,
            random: Xoshiro256PlusPlus::seed_from_u64(seed),
            arrived: Vec::new(),
            arrivals: Arrivals::from(monotonic_ns()),
            held: BinaryHeap::new(),
            last_id: 0,
            passing: false,
            began_ns: monotonic_ns(),
            bits_passed: 0,
            counters: Counters::default(),
        };
        let (stage_inside, wake_inside) = (stage.clone(), wake.clone());
        // At normal priority, because a higher one would take CPU time from etcd.
        let thread = std::thread::Builder::new()
            .name(format!("shaper{number}"))
            .spawn(move || state.run(&stage_inside, &wake_inside, &passes))?;
        Ok(Self { thread, stage, passing, wake })
    }

    /// Releases all held packets in the order of their arrival, and holds no more. Then the rule can be removed:
    /// packets that no longer enter the queue can overtake only those that arrived a moment before. Losses continue up
    /// to the last packet, because no packet waits for them.
    pub(super) fn pass(&self) -> io::Result<()> {
        self.stage.store(PASS, Ordering::SeqCst);
        self.wake.write(1)?;
        // A shaper that has failed does not answer; draining returns its error.
        let _ = self.passing.recv();
        Ok(())
    }

    /// Releases all packets at once, including those still on their way into the queue, and unbinds the queue. No rule
    /// may put packets into the queue any more.
    pub(super) fn drain(self) -> io::Result<Counters> {
        self.stage.store(DRAIN, Ordering::SeqCst);
        self.wake.write(1)?;
        self.thread
            .join()
            .unwrap_or_else(|_| Err(io::Error::other("the thread that delays and drops packets panicked")))
    }
}

struct Work {
    queue: Queue,
    link: Link,
    /// Drops packets before `link` delays the others, as netem does.
    lossy_link: Option<Link>,
    strength: Arc<AtomicU64>,
    random: Xoshiro256PlusPlus,
    /// The packets of one batch; kept to reuse its memory.
    arrived: Vec<Packet>,
    arrivals: Arrivals,
    /// Held packets, the next one due on top: `(due, arrived, id, length in bytes)`.
    held: BinaryHeap<Reverse<(i64, i64, u32, u32)>>,
    /// Id of the newest packet.
    last_id: u32,
    /// Whether packets pass at once.
    passing: bool,
    /// When the first packet arrived, or when shaping began if none has.
    began_ns: i64,
    /// Bits of the packets that were held for their full time.
    bits_passed: u64,
    counters: Counters,
}

impl Work {
    fn run(mut self, stage: &AtomicU8, wake: &EventFd, passes: &Sender<()>) -> io::Result<Counters> {
        recorder_system::scheduling::wake_promptly();
        loop {
            match stage.load(Ordering::SeqCst) {
                DRAIN => break,
                PASS => {
                    // Reset, so that the thread sleeps again. If it polled during the milliseconds in which the rule is
                    // removed, it would use up its time slice, and would not run on a busy machine when the rule is
                    // gone.
                    let _ = wake.read();
                    // The event may have been the request to drain, whose stage is set before the thread is woken.
                    if stage.load(Ordering::SeqCst) == DRAIN {
                        break;
                    }
                    self.pass(passes)?;
                }
                _ => {}
            }
            // One batch at a time: packets that are due must not wait for a flood of new ones.
            let more = self.receive()?;
            self.release_due()?;
            if !more {
                self.wait(wake.as_fd())?;
            }
        }
        // The rule is gone, so the socket has only the last packets.
        while self.receive()? {}
        self.let_all_go()?;
        Ok(self.counters)
    }

    fn pass(&mut self, passes: &Sender<()>) -> io::Result<()> {
        if !self.passing {
            // Packets that arrived before this but are still unread are released too; limited, because a flood may
            // never end.
            for _ in 0..PASS_BATCHES_MAX {
                if !self.receive()? {
                    break;
                }
            }
            self.passing = true;
            if self.link.needs_lengths() {
                let passing_s = (monotonic_ns() - self.began_ns) as f64 / 1e9;
                self.counters.bit_per_s = Some((self.bits_passed as f64 / passing_s) as u64);
            }
            self.let_all_go()?;
            // The caller may have stopped waiting.
            let _ = passes.send(());
        }
        Ok(())
    }

    /// Releases packets in the order of their arrival, with a single verdict. The kernel searches its list for each
    /// packet by id, which is fast only from the head: 10,000 verdicts from the end backwards would take long.
    fn let_all_go(&mut self) -> io::Result<()> {
        if self.held.is_empty() {
            return Ok(());
        }
        self.counters.let_go_early += self.held.len() as u64;
        self.held.clear();
        self.queue.accept_through(self.last_id)
    }

    /// Waits until a packet comes, one is due, or the shaper is woken.
    fn wait(&self, wake: std::os::fd::BorrowedFd<'_>) -> io::Result<()> {
        let timeout = self.held.peek().map(|Reverse((due_ns, ..))| {
            let left_ns = (due_ns - monotonic_ns()).max(0);
            TimeSpec::new(left_ns / 1_000_000_000, left_ns % 1_000_000_000)
        });
        let mut waiting = [PollFd::new(self.queue.as_fd(), PollFlags::POLLIN), PollFd::new(wake, PollFlags::POLLIN)];
        match ppoll(&mut waiting, timeout, None) {
            Ok(_) | Err(nix::errno::Errno::EINTR) => Ok(()),
            Err(errno) => Err(errno.into()),
        }
    }

    /// Reads one batch of packets; true when there may be more.
    fn receive(&mut self) -> io::Result<bool> {
        let mut arrived = std::mem::take(&mut self.arrived);
        arrived.clear();
        let more = self.queue.receive(|packet| arrived.push(packet))?;
        self.arrivals.read(!more);
        let strength = f64::from_bits(self.strength.load(Ordering::Relaxed));
        for packet in &arrived {
            let id = packet.id;
            let arrived_ns = self.arrivals.of(packet);
            self.last_id = id;
            if self.counters.received == 0 {
                self.began_ns = arrived_ns;
            }
            self.counters.received += 1;
            let loss = self.lossy_link.as_mut().map(|link| link.fate(arrived_ns, 0, strength, &mut self.random));
            let fate = if loss == Some(Fate::Drop) {
                Fate::Drop
            } else if self.passing && self.link.holds() {
                Fate::Pass
            } else {
                self.link.fate(arrived_ns, packet.ip_bytes, strength, &mut self.random)
            };
            match fate {
                Fate::Drop => {
                    self.counters.dropped += 1;
                    self.counters.first_drop_ns.get_or_insert(self.arrivals.now_ns);
                    self.queue.verdict(id, Verdict::Drop)?;
                }
                Fate::Pass => self.queue.verdict(id, Verdict::Accept)?,
                Fate::HoldUntil(due_ns) => self.held.push(Reverse((due_ns, arrived_ns, id, packet.ip_bytes))),
            }
        }
        if self.link.needs_lengths() {
            let waiting = self.held.len() as u64;
            self.counters.backlog_max = Some(self.counters.backlog_max.unwrap_or(0).max(waiting));
        }
        self.arrived = arrived;
        self.queue.send_verdicts()?;
        Ok(more)
    }

    fn release_due(&mut self) -> io::Result<()> {
        let now_ns = monotonic_ns();
        while let Some(Reverse((due_ns, arrived_ns, id, ip_bytes))) = self.held.peek().copied() {
            if due_ns > now_ns {
                break;
            }
            self.held.pop();
            self.queue.verdict(id, Verdict::Accept)?;
            let held_ns = (now_ns - arrived_ns).unsigned_abs();
            self.counters.held += 1;
            self.bits_passed += 8 * u64::from(ip_bytes + LINK_HEADER_BYTES);
            self.counters.hold_sum_ns += held_ns;
            self.counters.hold_max_ns = self.counters.hold_max_ns.max(held_ns);
        }
        self.queue.send_verdicts()
    }
}

/// Longest time between the kernel's receiving a packet from the link and its arrival in the queue.
const BACKLOG_MAX_NS: i64 = 10_000_000;

/// Determines when packets arrived. Hold times begin then, not when this thread reads the packets, which on a busy
/// machine is up to a millisecond later.
///
/// The kernel timestamps packets by the wall clock, which may be changed at any moment. So a timestamp is used only if
/// it is possible: after the queue was last empty (and a little before that, for the way to the queue), and not in the
/// future. Otherwise the time of reading counts.
#[derive(Debug)]
struct Arrivals {
    /// CLOCK_MONOTONIC at the latest reading of the queue.
    now_ns: i64,
    /// Difference between the wall clock and CLOCK_MONOTONIC at that moment.
    unix_ahead_ns: i64,
    /// The packets of the latest reading arrived after this.
    empty_ns: i64,
    /// Whether the latest reading left the queue empty.
    emptied: bool,
    /// When the newest packet arrived.
    latest_ns: i64,
}

impl Arrivals {
    fn from(now_ns: i64) -> Self {
        Self { now_ns, unix_ahead_ns: 0, empty_ns: now_ns, emptied: true, latest_ns: i64::MIN }
    }

    /// Updates the times after a reading of the queue; `emptied` says whether it left the queue empty.
    fn read(&mut self, emptied: bool) {
        let (now_ns, unix_ahead_ns) = clocks();
        self.read_at(now_ns, unix_ahead_ns, emptied);
    }

    fn read_at(&mut self, now_ns: i64, unix_ahead_ns: i64, emptied: bool) {
        // Packets that arrive while the queue is read may be part of the next reading.
        if self.emptied {
            self.empty_ns = self.now_ns;
        }
        (self.now_ns, self.unix_ahead_ns, self.emptied) = (now_ns, unix_ahead_ns, emptied);
    }

    /// Returns when a packet of the latest reading arrived. This is never before the previous packet, so that delays
    /// without jitter keep the order whatever the clocks do.
    fn of(&mut self, packet: &Packet) -> i64 {
        let possible = self.empty_ns - BACKLOG_MAX_NS..=self.now_ns;
        let taken_ns = packet.taken_unix_ns.map(|unix_ns| unix_ns - self.unix_ahead_ns);
        let came_ns = taken_ns.filter(|ns| possible.contains(ns)).unwrap_or(self.now_ns);
        self.latest_ns = self.latest_ns.max(came_ns);
        self.latest_ns
    }
}

/// Returns CLOCK_MONOTONIC, and how far the wall clock is ahead of it.
fn clocks() -> (i64, i64) {
    // Repeated if the thread lost its CPU between two readings.
    let mut before_ns = monotonic_ns();
    for _ in 0..3 {
        let wall_ns = unix_ns();
        let after_ns = monotonic_ns();
        if after_ns - before_ns < 2_000 {
            return (after_ns, wall_ns - before_ns);
        }
        before_ns = after_ns;
    }
    (before_ns, unix_ns() - before_ns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hold_times_begin_when_the_kernel_took_a_packet() {
        const AHEAD_NS: i64 = 1_700_000_000_000_000_000;
        let ms = |ms: i64| ms * 1_000_000;
        let taken = |at_ms| Packet { id: 1, taken_unix_ns: Some(AHEAD_NS + ms(at_ms)), ip_bytes: 0 };
        let mut arrivals = Arrivals::from(ms(100));
        arrivals.read_at(ms(150), AHEAD_NS, true);
        assert_eq!(arrivals.of(&taken(120)), ms(120));
        // Never before the previous packet; without a possible timestamp, the time of reading.
        assert_eq!(arrivals.of(&taken(119)), ms(120));
        assert_eq!(arrivals.of(&taken(80)), ms(150));
        arrivals.read_at(ms(200), AHEAD_NS, false);
        assert_eq!(arrivals.of(&Packet { id: 2, taken_unix_ns: None, ip_bytes: 0 }), ms(200));
        // The queue was not empty at 200, so packets read at 250 may have arrived before.
        arrivals.read_at(ms(250), AHEAD_NS, true);
        arrivals.latest_ns = 0;
        assert_eq!(arrivals.of(&taken(170)), ms(170));
        // The wall clock was changed by an hour.
        arrivals.read_at(ms(300), AHEAD_NS + ms(3_600_000), true);
        assert_eq!(arrivals.of(&taken(290)), ms(300));
    }
}
