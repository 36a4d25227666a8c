//! Detects which fault mechanisms work on this machine by testing each.

use recorder_faults::faults::{self, Mechanism};
use recorder_faults::sandbox;
use recorder_system::error::{Error, Result};
use recorder_system::subprocess;

/// The tested mechanisms, in the order of the bits in the exit code.
const TRIED: [Mechanism; 5] =
    [Mechanism::Netem, Mechanism::Queue, Mechanism::Signals, Mechanism::Cgroup, Mechanism::Seccomp];
/// Marks the exit code of a finished test, as opposed to that of a sandbox that could not be created.
const ANSWER: u8 = 0x40;

/// Returns the mechanisms that work in a sandbox like that of a run. Must be called while the process has a single
/// thread.
///
/// # Errors
/// An environment error when no sandbox can be created, an interruption after a signal.
pub(super) fn find() -> Result<Vec<Mechanism>> {
    let code = subprocess::find_out(|| {
        sandbox::run_inside(|| ANSWER | bits(|mechanism| faults::try_here(mechanism).is_ok()))
    })?;
    if is_answer(code) { Ok(of_bits(code)) } else { Err(Error::already_reported(code)) }
}

/// Whether an exit code has the result of a test; that of a panic, 101, does not.
fn is_answer(code: u8) -> bool {
    code >> TRIED.len() == ANSWER >> TRIED.len()
}

fn bits(works: impl Fn(Mechanism) -> bool) -> u8 {
    TRIED.into_iter().enumerate().map(|(at, mechanism)| u8::from(works(mechanism)) << at).sum()
}

fn of_bits(bits: u8) -> Vec<Mechanism> {
    let works = TRIED.into_iter().enumerate().filter(|(at, _)| bits & (1 << at) != 0);
    works.map(|(_, mechanism)| mechanism).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_works_fits_an_exit_code() {
        let some = [Mechanism::Queue, Mechanism::Seccomp];
        assert_eq!(of_bits(ANSWER | bits(|mechanism| some.contains(&mechanism))), some);
        assert!(bits(|_| true) < ANSWER);
        assert!(is_answer(ANSWER) && is_answer(ANSWER | bits(|_| true)));
        assert!([0, 1, 2, 101].into_iter().all(|code| !is_answer(code)));
    }
}
