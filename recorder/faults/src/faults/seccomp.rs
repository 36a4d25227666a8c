//! Simulates a slow disk: holds the fsync and fdatasync calls of a member, by seccomp user notification and without
//! privileges.
//!
//! A supervised member starts under a [`filter`], with which the kernel reports each of these calls to a supervisor
//! process ([`notify`]). The supervisor ([`serve`], [`supervisor`]) continues a call at once, or after a delay while a
//! fault is in force. The member's program and data are unchanged. The recorder starts it ([`slow_disk`]) and sends it
//! the same requests as a fault process.
//!
//! A process cannot leave the filter, so only members that such a fault may hit are supervised, from their start. When
//! a supervisor ends, the kernel fails its member's calls with ENOSYS and etcd ends: the run fails.
//!
//! The supervisor is a separate process, because in the recorder it would share CPU time with the clients. One
//! supervisor serves a member through all of its restarts.

pub(crate) mod filter;
pub(crate) mod notify;
pub mod serve;
pub mod slow_disk;
pub(crate) mod supervisor;

use std::io;
use std::os::fd::AsFd;
use std::sync::mpsc::sync_channel;

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use recorder_system::error::{Error, Result};

use self::notify::Listener;

/// Time limit for the trial's own call.
const TRIAL_MS: u16 = 5_000;

/// Tries the mechanism in a separate thread, without changing any file.
pub fn try_here() -> Result<()> {
    trial().map_err(|error| unavailable(&error))
}

fn unavailable(error: &io::Error) -> Error {
    let problem = "disk faults need seccomp user notification, which is not available";
    if error.kind() == io::ErrorKind::ResourceBusy {
        return Error::environment(format!(
            "{problem}: another program already uses it, and the kernel allows only one"
        ))
        .hint(
            "on WSL2, remove networkingMode=mirrored from .wslconfig and run `wsl --shutdown`; elsewhere, run outside \
             the container or sandbox that intercepts system calls; faults such as --fault delay work without it",
        );
    }
    Error::environment(format!("{problem}: {error}")).hint(
        "use Linux 5.5 or later on x86_64 or aarch64 with CONFIG_SECCOMP_FILTER; in a container, allow the \
         seccomp system call",
    )
}

fn trial() -> io::Result<()> {
    let (sender, receiver) = sync_channel(1);
    // The filter ends with its thread.
    let thread = std::thread::Builder::new().name("seccomp-trial".into()).spawn(move || {
        let installed = filter::install();
        let is_installed = installed.is_ok();
        let _ = sender.send(installed);
        // SAFETY: there is no such descriptor; the call fails after the filter has been asked.
        let _ = is_installed.then(|| unsafe { libc::fsync(-1) });
        io::Error::last_os_error()
    })?;
    let listener = Listener::from(receiver.recv().map_err(io::Error::other)??);
    let mut waiting = [PollFd::new(listener.as_fd(), PollFlags::POLLIN)];
    let notification = match poll(&mut waiting, PollTimeout::from(TRIAL_MS))? {
        0 => None,
        _ => listener.receive()?,
    };
    let continued = match notification {
        Some(id) => listener.release(id)?,
        None => false,
    };
    // Calls that still wait fail then.
    drop(listener);
    let outcome = thread.join().map_err(|_| io::Error::other("the test thread panicked"))?;
    match (continued, outcome.raw_os_error()) {
        (true, Some(libc::EBADF)) => Ok(()),
        (true, _) => Err(outcome),
        (false, _) => Err(io::Error::other("the kernel sent no notification in a self-test")),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_trial_succeeds_where_the_tests_run() {
        super::try_here().expect("the kernel asks");
    }

    #[test]
    fn another_listener_is_explained() {
        // WSL2's mirrored networking puts every process below such a filter. This one ends with its thread.
        let below_listener = std::thread::spawn(|| super::filter::install().map(|_listener| super::try_here()));
        let message = below_listener.join().unwrap().unwrap().unwrap_err().to_string();
        assert!(message.contains("already uses it") && message.contains("networkingMode"), "{message}");
    }
}
