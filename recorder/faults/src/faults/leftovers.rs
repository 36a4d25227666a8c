//! Shows and removes faults left behind by killed recorders: qdiscs and packet filter rules in the calling thread's
//! network namespace, and pauses and limits of members whose fault process was killed.

mod attribution;

use std::time::Duration;

use recorder_system::error::{Result, all_done};
use recorder_system::reporter;

pub use self::attribution::{Slowed, attribute};
use super::netem;
use super::process::cgroup::Groups;
use super::process::engine;
use super::queue::rules::Filter;

/// Pause before a second attempt.
const RETRY: Duration = Duration::from_millis(200);

/// Lists the faults, one a line: qdiscs that the kernel did not create by itself, and the recorder's packet filter
/// rules.
pub fn show() -> Result<Vec<String>> {
    let mut lines = netem::show()?;
    lines.extend(Filter::left_behind()?);
    Ok(lines)
}

/// Removes the recorder's faults and, with `all`, every other added qdisc. Returns what was removed, one a line.
///
/// # Errors
/// When something cannot be removed; everything else is removed all the same.
pub fn clear(all: bool) -> Result<Vec<String>> {
    all_done([netem::clear(all), Filter::clear_left_behind()])
}

/// Releases members that are still paused or limited because their fault process was killed. Logs what was released and
/// what could not be, which is no error for the caller.
///
/// It blocks for some milliseconds, even if nothing is left.
pub fn heal_leftovers() {
    release_groups();
    say(engine::clear_left());
}

/// Does the same for control groups only; containers are released when the recorder connects to their engine.
pub fn release_groups() {
    release_groups_in(&Groups::find());
}

/// Does the same in control groups that were located before.
pub fn release_groups_in(groups: &Groups) {
    say(groups.clear_left());
}

/// Removes the recorder's packet filter rules from the calling thread's network namespace.
pub fn clear_rules() {
    // A fault process that is just ending may be removing them too, and then one of both fails.
    say(Filter::clear_left_behind().or_else(|_| {
        std::thread::sleep(RETRY);
        Filter::clear_left_behind()
    }));
}

fn say(cleared: Result<Vec<String>>) {
    match cleared {
        Ok(lines) => lines
            .iter()
            .for_each(|line| reporter::note(format_args!("cleaned up after a killed fault injector: {line}"))),
        Err(error) => {
            reporter::warning(format_args!("cannot clean up after a killed fault injector: {}", error.one_line()))
        }
    }
}
