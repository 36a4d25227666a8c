//! A flag that stops work whose result is no longer needed.
//!
//! A command line is ended by a signal, but Python's process goes on after Ctrl-C. There the caller sets the flag. Work
//! checks it between runs and between parts of a long run, and then ends with [`Error::Interrupted`].

use std::cell::RefCell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::{Error, Result};

/// The flag; clones share it.
#[derive(Debug, Clone, Default)]
pub struct Interruption(Arc<AtomicBool>);

thread_local! {
    static CURRENT: RefCell<Option<Interruption>> = const { RefCell::new(None) };
}

impl Interruption {
    /// Stops the work.
    pub fn interrupt(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    /// Runs `work` with this flag, on this thread and on those that it starts by [`crate::load::each`].
    pub fn over<T>(&self, work: impl FnOnce() -> T) -> T {
        under(Some(self.clone()), work)
    }
}

/// Returns the flag of this thread's work, to pass it to another thread.
pub fn current() -> Option<Interruption> {
    CURRENT.with_borrow(Clone::clone)
}

/// Runs `work` with this flag on this thread.
pub fn under<T>(flag: Option<Interruption>, work: impl FnOnce() -> T) -> T {
    let before = CURRENT.replace(flag);
    let result = work();
    CURRENT.set(before);
    result
}

/// Checks the flag of this thread's work.
///
/// # Errors
/// [`Error::Interrupted`] when it is set.
pub fn check() -> Result<()> {
    let is_over = CURRENT.with_borrow(|flag| flag.as_ref().is_some_and(|flag| flag.0.load(Ordering::Relaxed)));
    if is_over { Err(Error::Interrupted) } else { Ok(()) }
}
