//! Runs work on a separate thread, so that Ctrl-C works while Python waits for the result.
//!
//! The calling thread polls for signals, because the module has no signal handler of its own. After Ctrl-C it returns
//! at once, and the work stops at its next check of [`analyze_read::interruption`].

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use analyze_read::interruption::Interruption;
use pyo3::prelude::*;

use crate::errors::{self, Failure};

/// Interval between two checks for signals.
const LISTENS_EVERY: Duration = Duration::from_millis(20);

/// Runs `work` without Python's lock. When Python needs the caller back (Ctrl-C, a kernel's stop button), this returns
/// at once, and the work stops a moment later.
///
/// # Errors
/// Errors of the work; `laggard.errors.InternalError` when it panics or cannot start; exceptions of signal
/// handlers, such as `KeyboardInterrupt`.
pub(crate) fn apart<T: Send + 'static, E: Into<Failure> + Send + 'static>(
    py: Python<'_>,
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> PyResult<T> {
    not_forked(py)?;
    let interruption = Interruption::default();
    let (done, result) = mpsc::sync_channel(1);
    // Only this thread waits for the result, but without Python's lock the compiler requires a type that any thread
    // could use.
    let result = Mutex::new(result);
    let flag = interruption.clone();
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || {
        let result = catch_unwind(AssertUnwindSafe(|| flag.over(work)));
        // If the caller has returned already, the result is dropped here.
        let _ = done.send(result);
    });
    thread.map_err(|error| {
        let message = format!(
            "cannot start a worker thread: {error}\n\
             hint: free some memory, or raise the thread limit (`ulimit -u`, or the container's PID limit)"
        );
        errors::named(py, "InternalError", message)
    })?;
    loop {
        let received = py.detach(|| result.lock().unwrap_or_else(PoisonError::into_inner).recv_timeout(LISTENS_EVERY));
        match received {
            Ok(Ok(result)) => return result.map_err(|failure| errors::raised(py, failure.into())),
            Ok(Err(panic)) => return Err(errors::internal(py, &*panic)),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => {
                return Err(errors::internal(py, &"the worker thread exited without a result"));
            }
        }
        if let Err(interrupted) = py.check_signals() {
            interruption.interrupt();
            return Err(interrupted);
        }
    }
}

/// The stack of a program's main thread, which the limits on the depth of SQL assume.
const STACK_BYTES: usize = 8 << 20;

/// The process that imported the module. A forked copy of it lacks the threads that computing tables needs.
static PROCESS: OnceLock<u32> = OnceLock::new();

/// Stores the id of the importing process.
pub(crate) fn begin() {
    PROCESS.get_or_init(std::process::id);
}

/// Returns an error in a process that was forked after the import.
///
/// # Errors
/// `laggard.errors.ForkedProcessError`.
pub(crate) fn not_forked(py: Python<'_>) -> PyResult<()> {
    if PROCESS.get().is_none_or(|process| *process == std::process::id()) {
        return Ok(());
    }
    let message = "laggard cannot be used in a forked process, because its threads do not survive a fork\n\
         hint: start processes with multiprocessing.get_context(\"spawn\")";
    Err(errors::named(py, "ForkedProcessError", message.to_owned()))
}
