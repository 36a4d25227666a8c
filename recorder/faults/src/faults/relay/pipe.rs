//! Holds the data of one direction of a connection until they are due.
//!
//! Each chunk is stamped when it arrives. Sleeping for each one would limit the throughput instead of delaying it.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::os::fd::BorrowedFd;

use recorder_system::clock::monotonic_ns;
use run_folder::spec::Effect;

use super::rules::{Flow, Hold, Rules};

/// A pipe with this much stops reading, so that its sender waits. TCP's largest send buffer has the same default.
pub(super) const BUFFER_BYTES_MAX: usize = 4 << 20;
/// Memory of a chunk besides its data, so that the limit also holds for tiny chunks.
const CHUNK_OVERHEAD_BYTES: usize = 160;

/// The result of one read. It is empty for the start and the end of a stream.
struct Chunk {
    data: Vec<u8>,
    /// Its arrival plus the standing delay.
    earliest_ns: i64,
    holds: Vec<Hold>,
}

impl Chunk {
    fn due_ns(&self) -> i64 {
        self.holds.iter().fold(self.earliest_ns, |due_ns, hold| due_ns + hold.time_ns)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Open,
    /// The sender has ended its stream, but the receiver has not got all of it.
    Draining,
    Closed,
}

/// The data on their way from a sender to a receiver.
pub(super) struct Pipe<'a> {
    flow: Flow,
    standing_delay: Effect,
    rules: &'a Rules,
    held: VecDeque<Chunk>,
    held_bytes: usize,
    /// Data that are due, but that the receiver has not taken yet.
    released: VecDeque<u8>,
    /// No chunk can leave earlier, because a stream keeps its order.
    blocked_until_ns: i64,
    stage: Stage,
}

impl<'a> Pipe<'a> {
    pub(super) fn new(flow: Flow, standing_delay: Effect, rules: &'a Rules) -> Self {
        Self {
            flow,
            standing_delay,
            rules,
            held: VecDeque::new(),
            held_bytes: 0,
            released: VecDeque::new(),
            blocked_until_ns: 0,
            stage: Stage::Open,
        }
    }

    pub(super) fn wants_to_read(&self) -> bool {
        self.stage == Stage::Open && self.held_bytes + self.released.len() < BUFFER_BYTES_MAX
    }

    pub(super) fn wants_to_write(&self) -> bool {
        !self.released.is_empty()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.stage == Stage::Closed
    }

    /// Returns when the next chunk is due.
    pub(super) fn due_ns(&self) -> Option<i64> {
        self.held.front().map(Chunk::due_ns)
    }

    /// Returns the files that become readable if the next chunk is due earlier, because a fault has ended.
    pub(super) fn healing_signals(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.held.front().map_or(&[][..], |chunk| &chunk.holds).iter().map(Hold::healed)
    }

    /// Holds data that arrived at this time.
    pub(super) fn hold(&mut self, data: &[u8], arrived_ns: i64) {
        self.held_bytes += data.len() + CHUNK_OVERHEAD_BYTES;
        self.held.push_back(Chunk {
            data: data.to_vec(),
            earliest_ns: arrived_ns + self.rules.draw_standing_ns(self.standing_delay),
            holds: self.rules.apply(self.flow, data.len()),
        });
    }

    /// Releases the chunks that are due.
    pub(super) fn release(&mut self) {
        while let Some(chunk) = self.held.front_mut() {
            let now_ns = monotonic_ns();
            if chunk.holds.iter().any(Hold::is_healed) {
                chunk.holds.retain(|hold| !hold.is_healed());
                // The remaining faults did not cause the wait so far.
                self.blocked_until_ns = now_ns;
            }
            let due_ns = chunk.due_ns().max(self.blocked_until_ns);
            if due_ns > now_ns {
                return;
            }
            for hold in &chunk.holds {
                hold.count_release(now_ns - due_ns);
            }
            self.blocked_until_ns = due_ns;
            self.held_bytes -= chunk.data.len() + CHUNK_OVERHEAD_BYTES;
            self.released.extend(&chunk.data);
            self.held.pop_front();
        }
    }

    /// Reads one chunk. A reset ends the stream as a close does, after the data before it.
    pub(super) fn read(&mut self, mut sender: &TcpStream, buffer: &mut [u8]) {
        match sender.read(buffer) {
            Err(error) if is_transient(&error) => {}
            Ok(0) | Err(_) => {
                self.hold(&[], monotonic_ns());
                self.stage = Stage::Draining;
            }
            Ok(length) => self.hold(&buffer[..length], monotonic_ns()),
        }
    }

    /// Writes as much of the released data as the receiver takes, and then the end of the stream.
    pub(super) fn write(&mut self, mut receiver: &TcpStream) {
        while !self.released.is_empty() {
            match receiver.write(self.released.as_slices().0) {
                Ok(length) => drop(self.released.drain(..length)),
                Err(error) if is_transient(&error) => return,
                // The receiver is gone, which the opposite pipe passes on.
                Err(_) => return self.close(),
            }
        }
        if self.stage == Stage::Draining && self.held.is_empty() {
            // It fails only if the receiver is gone.
            let _ = receiver.shutdown(Shutdown::Write);
            self.close();
        }
    }

    fn close(&mut self) {
        self.held.clear();
        self.released.clear();
        self.stage = Stage::Closed;
    }
}

fn is_transient(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted)
}
