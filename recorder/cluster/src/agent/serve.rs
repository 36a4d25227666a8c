//! The agent's side of the connection: `recorder agent`, the first process of a container.

use std::os::fd::OwnedFd;
use std::path::Path;

use nix::sys::socket::{AddressFamily, SockFlag, SockType, socket};
use nix::sys::wait::wait;
use recorder_faults::faults::{self, congestion_control, connections, fault_process, leftovers};
use recorder_faults::sandbox::offloads::Offloads;
use recorder_system::error::{Error, Result};
use recorder_system::messages::Connection;

use super::protocol::{Hello, Reply, Request, SOCKET};

/// Serves the recorder that listens in `folder` until it is gone, then waits until every fault of this agent is healed.
/// Meanwhile the offloads of the links here are off, unless `keep_offloads` is set.
pub fn serve(folder: &Path, name: &str, keep_offloads: bool) -> Result<u8> {
    let failed = |error: std::io::Error| {
        Error::run(format!("cannot connect to the recorder's socket in {}: {error}", folder.display()))
    };
    let recorder = Connection::open(&folder.join(SOCKET)).map_err(failed)?;
    // Off for the whole run, and in every run: faults then delay and drop single packets, and runs stay comparable.
    let off = if keep_offloads { Ok(Vec::new()) } else { Offloads::all_off() };
    let offloads = off.map_err(|error| Error::run(format!("cannot disable network offloads: {error}")))?;
    recorder.send(&Hello::from_here(name)).map_err(failed)?;
    while let Ok(Some(request)) = recorder.receive() {
        let (reply, lent): (Reply, _) = match answer(&request) {
            Ok((lines, lent)) => (Ok(lines), lent),
            Err(error) => (Err(error), None),
        };
        if recorder.send_with(&reply, lent.as_slice()).is_err() {
            break;
        }
    }
    drop(recorder);
    // Waits for the fault processes to end: their connections closed with the recorder, and healing takes a moment.
    while wait().is_ok() {}
    drop(offloads);
    Ok(0)
}

fn answer(request: &Request) -> Result<(Vec<String>, Option<OwnedFd>)> {
    let failed = |what: &str, error: std::io::Error| Error::run(format!("{what}: {error}"));
    match request {
        Request::Socket => {
            let made = socket(AddressFamily::Inet, SockType::Stream, SockFlag::SOCK_CLOEXEC, None);
            Ok((Vec::new(), Some(made.map_err(|errno| failed("cannot create a socket", errno.into()))?)))
        }
        Request::Lister => {
            Ok((Vec::new(), Some(connections::lister().map_err(|error| failed("cannot create a socket", error))?)))
        }
        Request::FaultProcess => {
            // The connection closes when the recorder is gone.
            let started = fault_process::start(|_| {});
            let (connection, _) = started.map_err(|error| failed("cannot start the fault injector", error))?;
            Ok((Vec::new(), Some(connection.into())))
        }
        Request::Try(mechanism) => faults::try_here(*mechanism).map(|()| (Vec::new(), None)),
        Request::SetCongestionControl(algorithm) => congestion_control::set(algorithm).map(|()| (Vec::new(), None)),
        Request::ShowFaults => Ok((leftovers::show()?, None)),
        Request::ClearFaults { all } => Ok((leftovers::clear(*all)?, None)),
    }
}
