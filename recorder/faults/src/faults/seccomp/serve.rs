//! The supervisor process, `recorder supervise`: one thread handles the calls of a member, the recorder's requests,
//! listeners of starting members, and due releases.
//!
//! When the recorder's connection closes or is silent for five seconds, it releases all held calls and continues to
//! answer for as long as the member lives: without it the member's calls would fail, and its data would be at risk.

#[cfg(test)]
mod tests;

use std::io;
use std::os::fd::AsFd;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::time::TimeSpec;
use recorder_system::clock::monotonic_ns;
use recorder_system::messages::Connection;

use super::supervisor::Supervisor;
use crate::faults::protocol::{HealReason, Report};

/// Message with a starting member's listener.
pub(crate) const LISTENER: u8 = 0;
/// Message with a connection on which the recorder sends requests.
pub(crate) const RECORDER: u8 = 1;

/// Runs until the recorder and the members are gone. Returns the exit code.
pub fn serve(latency_us: u64) -> u8 {
    recorder_system::scheduling::wake_promptly();
    let result = Connection::from_stdin().and_then(|arrivals| Serving::new(arrivals, latency_us).run());
    tracing::debug!(?result, "the supervisor exits");
    u8::from(result.is_err())
}

struct Serving {
    supervisor: Supervisor,
    /// Where listeners and the recorder's connections arrive; absent when the recorder is gone.
    arrivals: Option<Connection>,
    /// Where requests arrive and reports go, while there is a run.
    recorder: Option<Connection>,
}

/// What is ready to be read.
#[derive(Debug, Default)]
struct Ready {
    /// For each of the supervisor's listeners: whether a call waits there, or its process is gone.
    calls: Vec<Option<bool>>,
    arrival: bool,
    request: bool,
}

impl Serving {
    fn new(arrivals: Connection, latency_us: u64) -> Self {
        Self { supervisor: Supervisor::new(latency_us), arrivals: Some(arrivals), recorder: None }
    }

    /// Runs to the end, or until the kernel refuses something, which is reported.
    fn run(mut self) -> io::Result<()> {
        let served = self.serve();
        if let (Err(error), Some(recorder)) = (&served, &self.recorder) {
            let message = format!("cannot handle seccomp notifications: {error}");
            let _ = recorder.send(&Report::Failed { id: None, error: message.into() });
        }
        served
    }

    fn serve(&mut self) -> io::Result<()> {
        while self.recorder.is_some() || self.arrivals.is_some() || self.supervisor.listeners().next().is_some() {
            let ready = self.wait()?;
            self.supervisor.step()?;
            // In reverse, so that removing a listener does not move those still to be handled.
            for (place, state) in ready.calls.iter().enumerate().rev() {
                match state {
                    Some(true) => self.supervisor.receive(place)?,
                    Some(false) => self.supervisor.forget(place),
                    None => {}
                }
            }
            if ready.request {
                self.take_request()?;
            }
            if ready.arrival {
                self.take_arrival()?;
            }
            self.report();
        }
        Ok(())
    }

    /// Waits until something can be read or is due.
    fn wait(&self) -> io::Result<Ready> {
        let timeout = self.supervisor.next_ns().map(|next_ns| {
            let left_ns = (next_ns - monotonic_ns()).max(0);
            TimeSpec::new(left_ns / 1_000_000_000, left_ns % 1_000_000_000)
        });
        let others = [&self.arrivals, &self.recorder].into_iter().flatten().map(AsFd::as_fd);
        let mut waiting: Vec<_> =
            self.supervisor.listeners().chain(others).map(|fd| PollFd::new(fd, PollFlags::POLLIN)).collect();
        match ppoll(&mut waiting, timeout, None) {
            Ok(0) | Err(Errno::EINTR) => return Ok(Ready::default()),
            Ok(_) => {}
            Err(errno) => return Err(errno.into()),
        }
        let mut happened = waiting.iter().map(|one| one.revents().unwrap_or(PollFlags::empty()));
        let calls = happened.by_ref().take(self.supervisor.listeners().count());
        let calls = calls.map(|events| (!events.is_empty()).then(|| events.contains(PollFlags::POLLIN))).collect();
        let mut is_ready =
            |connection: &Option<_>| connection.is_some() && happened.next().is_some_and(|events| !events.is_empty());
        Ok(Ready { calls, arrival: is_ready(&self.arrivals), request: is_ready(&self.recorder) })
    }

    fn take_arrival(&mut self) -> io::Result<()> {
        let Some(arrivals) = &self.arrivals else { return Ok(()) };
        match arrivals.receive_with().map(|arrived| arrived.map(|(kind, mut files)| (kind, files.pop()))) {
            Ok(Some((LISTENER, Some(listener)))) => self.supervisor.adopt(listener),
            Ok(Some((RECORDER, Some(connection)))) => {
                self.end_requests()?;
                self.recorder = Some(connection.into());
            }
            // The recorder is gone, or sent something invalid.
            _ => self.arrivals = None,
        }
        Ok(())
    }

    fn take_request(&mut self) -> io::Result<()> {
        match self.recorder.as_ref().map(Connection::receive) {
            Some(Ok(Some(request))) => self.supervisor.handle(request),
            _ => self.end_requests(),
        }
    }

    /// Heals the fault of a recorder that is gone, and closes its connection.
    fn end_requests(&mut self) -> io::Result<()> {
        self.supervisor.heal(HealReason::InputClosed)?;
        self.report();
        self.recorder = None;
        Ok(())
    }

    /// Sends what there is to report. If the recorder does not read, the reports are lost, because calls must never
    /// wait for that.
    fn report(&mut self) {
        for report in self.supervisor.take_reports() {
            let _ = self.recorder.as_ref().map(|recorder| recorder.send(&report));
        }
    }
}
