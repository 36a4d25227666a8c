//! Removes temporary folders when Ctrl-C ends the process while bundles are unpacked.
//!
//! Existing signal handlers, such as Python's, are kept; crates for signals add theirs to them. On systems without these
//! signals, left-over folders are removed when the next bundle is opened.

#[cfg(unix)]
pub(super) use unix::is_interrupted;
#[cfg(unix)]
pub(super) use unix::watch;

#[cfg(not(unix))]
pub(super) fn watch(_clean_up: fn()) {}

#[cfg(not(unix))]
pub(super) fn is_interrupted() -> bool {
    false
}

#[cfg(unix)]
mod unix {
    use std::sync::Once;
    use std::sync::atomic::{AtomicI32, Ordering};
    use std::time::Duration;

    use libc::{SIG_DFL, SIGHUP, SIGINT, SIGTERM, c_int, sighandler_t};

    static RECEIVED: AtomicI32 = AtomicI32::new(0);

    /// The signal handler. It only stores the signal's number, because little else is safe in a handler.
    extern "C" fn remember(number: c_int) {
        RECEIVED.store(number, Ordering::SeqCst);
    }

    fn set_handler(number: c_int, handler: sighandler_t) -> sighandler_t {
        // SAFETY: the handler is one of the system's, or `remember`, which touches an atomic and nothing else.
        unsafe { libc::signal(number, handler) }
    }

    /// Whether a terminating signal has arrived.
    pub(crate) fn is_interrupted() -> bool {
        RECEIVED.load(Ordering::SeqCst) != 0
    }

    /// Starts to watch for terminating signals: when one arrives, calls `clean_up` and then ends the process by that
    /// signal.
    pub(crate) fn watch(clean_up: fn()) {
        static ONCE: Once = Once::new();
        ONCE.call_once(|| {
            for number in [SIGHUP, SIGINT, SIGTERM] {
                let before = set_handler(number, remember as *const () as sighandler_t);
                if before != SIG_DFL {
                    set_handler(number, before);
                }
            }
            std::thread::spawn(move || {
                while !is_interrupted() {
                    std::thread::sleep(Duration::from_millis(20));
                }
                clean_up();
                let number = RECEIVED.load(Ordering::SeqCst);
                set_handler(number, SIG_DFL);
                // SAFETY: it has no conditions.
                unsafe { libc::raise(number) };
            });
        });
    }
}
