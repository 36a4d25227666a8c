//! The fault process, `recorder hold`: injects faults, and heals them even when the recorder dies.
//!
//! A fault ends at its requested time, when the connection closes (the recorder is gone), or when the recorder has sent
//! nothing for [`SILENCE_MAX_NS`]. Each fault has its own thread, so that one that waits for netem to drain or for a
//! container engine delays no other.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use recorder_system::clock::{monotonic_ns, sleep_until_monotonic};
use recorder_system::error::{Error, Result, exit_code};
use recorder_system::messages::Connection;
use tracing::debug;

use crate::faults::protocol::{HealReason, Injection, Report, Request};
use crate::faults::shape::Changes;
use crate::faults::{Fault, Mechanism, netem, prepare};

/// A recorder that is silent for longer counts as dead, and its faults are healed.
pub(crate) const SILENCE_MAX_NS: i64 = 5_000_000_000;
/// Shortly before an edge the thread only sleeps, without reading requests, to be on time.
const EXACT_STRETCH_NS: i64 = 2_000_000;
/// Counters are not read this shortly before an edge, because reading takes milliseconds.
const LOOK_STRETCH_NS: i64 = 500_000_000;

/// Serves requests from the connection on standard input until it closes. Returns the exit code.
pub fn serve() -> u8 {
    // Inherited by its threads and by the programs that it starts.
    recorder_system::scheduling::wake_promptly();
    let Ok(recorder) = Connection::from_stdin() else { return exit_code::RUN_FAILED };
    serve_connection(recorder, Arc::new(prepare));
    0
}

/// Prepares a fault with its mechanism.
type Prepare = Arc<dyn Fn(&Injection) -> Result<Box<dyn Fault>> + Send + Sync>;

/// Serves the recorder's requests until the connection closes, and then heals all faults.
pub(in crate::faults) fn serve_connection(recorder: Connection, prepare: Prepare) {
    let recorder = Arc::new(recorder);
    // Prepared for the whole run; dropping them removes them.
    let mut trees = Vec::new();
    let mut faults: HashMap<u32, FaultThread> = HashMap::new();
    while let Ok(Some(request)) = recorder.receive() {
        match request {
            Request::Prepare { mechanisms, addresses, faults: count } => {
                let addresses = addresses.into_iter().filter(|_| mechanisms.contains(&Mechanism::Netem));
                let installed = addresses.map(|address| netem::Tree::install(address, count));
                let prepared = installed.collect::<Result<_>>().map(|installed| trees = installed);
                let report = prepared.map_or_else(|error| failed(None, error), |()| Report::Prepared);
                send(&recorder, &report);
            }
            Request::Inject(injection) => {
                let id = injection.id;
                match FaultThread::start(injection, prepare.clone(), recorder.clone()) {
                    Ok(started) => drop(faults.insert(id, started)),
                    Err(error) => send(&recorder, &failed(Some(id), Error::new(error.to_string()))),
                }
            }
            Request::Heal { id, .. } => {
                if let Some(fault) = faults.get(&id) {
                    // An error means that the fault is over already.
                    let _ = fault.requests.send(request);
                }
            }
            Request::KeepAlive => {
                faults.retain(|_, fault| !fault.thread.is_finished());
                for fault in faults.values() {
                    let _ = fault.requests.send(Request::KeepAlive);
                }
            }
        }
    }
    // All channels close first, so that all faults heal at the same time.
    let threads: Vec<_> = faults.into_values().map(|fault| fault.thread).collect();
    for thread in threads {
        let _ = thread.join();
    }
    drop(trees);
    debug!("the recorder closed the connection, and all faults have ended");
}

/// A fault's thread, and the channel to it.
struct FaultThread {
    requests: Sender<Request>,
    thread: JoinHandle<()>,
}

impl FaultThread {
    fn start(injection: Injection, prepare: Prepare, recorder: Arc<Connection>) -> std::io::Result<Self> {
        let (requests, receiver) = channel();
        let work = move || {
            recorder_system::scheduling::wake_promptly();
            if let Err(error) = run_fault(&injection, &prepare, &receiver, &recorder) {
                send(&recorder, &failed(Some(injection.id), error));
            }
        };
        let thread = std::thread::Builder::new().name("fault".into()).spawn(work)?;
        Ok(Self { requests, thread })
    }
}

/// Runs one fault from its preparation to its healing.
fn run_fault(
    injection: &Injection,
    prepare: &Prepare,
    requests: &Receiver<Request>,
    recorder: &Connection,
) -> Result<()> {
    let id = injection.id;
    debug!(id, mechanism = injection.mechanism.as_str(), effect = %injection.effect, "preparing a fault");
    // Dropping it on an error undoes everything.
    let mut fault = prepare(injection)?;
    wait_for_beginning(injection.at_ns, requests)?;
    fault.inject()?;
    let began_ns = monotonic_ns();
    send(recorder, &Report::Applied { id, done_ns: began_ns, commands: fault.commands() });
    let reason = wait_for_end(injection, began_ns, requests, &mut *fault)?;
    let began_ns = monotonic_ns();
    let (done_ns, counters) = fault.heal()?;
    send(recorder, &Report::Cleared { id, began_ns, done_ns, reason, counters });
    Ok(())
}

/// Waits for the time of the injection.
///
/// # Errors
/// The reason why the fault is not injected after all.
fn wait_for_beginning(at_ns: i64, requests: &Receiver<Request>) -> Result<()> {
    loop {
        let wait_ns = (at_ns - EXACT_STRETCH_NS - monotonic_ns()).max(0);
        match requests.recv_timeout(Duration::from_nanos(wait_ns.unsigned_abs())) {
            Ok(Request::Heal { .. }) => return Err(Error::run("the fault was cancelled before its start time")),
            Err(RecvTimeoutError::Disconnected) => {
                return Err(Error::run("the recorder disconnected before the fault's start time"));
            }
            Ok(Request::KeepAlive | Request::Inject(_) | Request::Prepare { .. }) => {}
            Err(RecvTimeoutError::Timeout) => {
                wait_until(at_ns);
                return Ok(());
            }
        }
    }
}

/// Waits for the first reason to end the fault, and changes its strength according to its shape until then.
fn wait_for_end(
    injection: &Injection,
    began_ns: i64,
    requests: &Receiver<Request>,
    fault: &mut dyn Fault,
) -> Result<HealReason> {
    let mut until_ns = injection.until_ns.unwrap_or(i64::MAX);
    let mut silent_until_ns = monotonic_ns() + SILENCE_MAX_NS;
    // Counted from the requested time, so that pulses are on time however long an edge took.
    let from_ns = if injection.at_ns > 0 { injection.at_ns } else { began_ns };
    let late_ns = monotonic_ns() - from_ns;
    let strength = injection.shape.strength(late_ns as f64 / 1e6);
    if late_ns > EXACT_STRETCH_NS && strength != injection.shape.strength(0.0) {
        fault.set_strength(strength)?;
    }
    let mut changes = Changes::new(injection.shape, from_ns, monotonic_ns());
    loop {
        let change_ns = changes.next_ns();
        let wait_ns = (until_ns.min(change_ns) - EXACT_STRETCH_NS).min(silent_until_ns) - monotonic_ns();
        // Requests are read even if a change is due already: changes that take longer than their interval must not
        // block them.
        match requests.recv_timeout(Duration::from_nanos(wait_ns.max(0).unsigned_abs())) {
            Ok(Request::Heal { at_ns, .. }) => until_ns = until_ns.min(at_ns),
            Ok(Request::KeepAlive) => {
                silent_until_ns = monotonic_ns() + SILENCE_MAX_NS;
                // Reading counters takes milliseconds, which must not delay an edge.
                if until_ns.min(change_ns) - monotonic_ns() > LOOK_STRETCH_NS {
                    fault.look();
                }
            }
            Ok(Request::Inject(_) | Request::Prepare { .. }) => {}
            Err(RecvTimeoutError::Disconnected) => return Ok(HealReason::InputClosed),
            Err(RecvTimeoutError::Timeout) => {
                let now_ns = monotonic_ns();
                if until_ns - now_ns <= EXACT_STRETCH_NS {
                    wait_until(until_ns);
                    return Ok(HealReason::Asked);
                }
                if now_ns >= silent_until_ns {
                    return Ok(HealReason::Deadline);
                }
                if change_ns - now_ns <= EXACT_STRETCH_NS {
                    wait_until(change_ns);
                    fault.set_strength(changes.take(monotonic_ns()))?;
                }
            }
        }
    }
}

fn wait_until(at_ns: i64) {
    if at_ns > monotonic_ns() {
        sleep_until_monotonic(at_ns);
    }
}

fn failed(id: Option<u32>, error: Error) -> Report {
    Report::Failed { id, error }
}

fn send(recorder: &Connection, report: &Report) {
    // When the recorder is gone nothing reads the reports; the closed connection ends the fault.
    let _ = recorder.send(report);
}
