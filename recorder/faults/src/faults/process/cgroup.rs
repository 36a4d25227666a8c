//! Limits a member's CPU time with a control group: the process is moved into a new group below its own, which has a
//! quota during the window. Supports versions 1 and 2 of control groups.
//!
//! A process that has used its quota waits for the next period. With the usual period of 100 ms a member limited to 10
//! % would run for 10 ms and then stop for 90 ms, nearly etcd's heartbeat interval. A period of [`PERIOD_US`] makes it
//! slow instead of letting it stutter.
//!
//! The fault process keeps the group's folder locked for as long as it lives, in whichever namespace; [`clear_left`]
//! removes groups that are not locked.

mod group;
mod hierarchy;

use std::process::{Command, Stdio};
use std::sync::Arc;

use recorder_system::error::{Error, Result, all_done};

pub(super) use self::group::Reader as GroupReader;
use self::group::{Group, Throttled};
use self::hierarchy::Hierarchy;
use super::proc::Proc;
use super::watch::Watch;
use super::{ProcessFault, percent_at};
use crate::faults::protocol::ProcessCounters;

/// The period of a quota.
const PERIOD_US: u64 = 20_000;
/// Smallest quota and longest period that the kernel accepts: a limit below 5 % has a longer period.
const QUOTA_MIN_US: u64 = 1_000;
const PERIOD_MAX_US: u64 = 1_000_000;
/// Smallest possible limit.
const PERCENT_MIN: f64 = 100.0 * QUOTA_MIN_US as f64 / PERIOD_MAX_US as f64;

/// A CPU quota for each period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Quota {
    /// CPU time, in microseconds.
    pub(crate) quota_us: u64,
    /// Length of the period, in microseconds.
    pub(crate) period_us: u64,
}

impl Quota {
    /// Returns the quota for a limit in percent of one CPU.
    pub(crate) fn of(percent: f64) -> Self {
        let share = percent.max(PERCENT_MIN) / 100.0;
        // Rounded up, so that the quota does not fall below the smallest one.
        let period_us = PERIOD_US.max((QUOTA_MIN_US as f64 / share).ceil() as u64).min(PERIOD_MAX_US);
        Self { quota_us: ((period_us as f64 * share).round() as u64).max(QUOTA_MIN_US), period_us }
    }
}

/// Tries the mechanism with a process of its own: creates a group, moves the process in, limits it, and removes
/// everything.
pub fn try_here() -> Result<()> {
    let attempt = || -> Result<()> {
        let hierarchy = Hierarchy::find()?;
        // It ends when its input closes, so at the latest when this process ends.
        let mut child = Command::new("cat")
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .spawn()
            .map_err(|error| Error::environment(format!("cannot start `cat` as a test process: {error}")))?;
        let pid = child.id() as i32;
        let limited = Group::make(&hierarchy, pid, "try").and_then(|mut group| {
            group.take_in(pid)?;
            group.limit(Some(Quota::of(50.0)))?;
            group.throttled()?;
            group.remove()
        });
        drop(child.stdin.take());
        let ended = child.wait();
        limited.and(
            ended
                .map(drop)
                .map_err(|error| Error::environment(format!("cannot wait for the test process `cat`: {error}"))),
        )
    };
    attempt().map_err(|error| {
        Error::environment(error)
            .context("cannot limit CPU time with cgroups")
            .hint("run as root, or use --mechanism signals")
    })
}

/// Removes groups whose fault process is gone, and moves their processes back without a quota. Returns what was
/// cleared, one a line; nothing if control groups are not visible here.
///
/// # Errors
/// An environment error that names each group that cannot be cleared, after all others were.
pub fn clear_left() -> Result<Vec<String>> {
    Groups::find().clear_left()
}

/// Where the recorder's control groups can be. Located once, because that may be impossible after entering other
/// namespaces: the parent of a sandbox sees the sandbox's processes in `/proc`, but not itself.
#[derive(Debug)]
pub struct Groups(Option<Hierarchy>);

impl Groups {
    /// Locates control groups; finding none is no error.
    pub fn find() -> Self {
        Self(Hierarchy::find().ok())
    }

    /// Removes the groups of fault processes that are gone. Returns what was removed, one a line.
    ///
    /// # Errors
    /// An environment error that names each group that cannot be removed, after all others were.
    pub fn clear_left(&self) -> Result<Vec<String>> {
        let Some(hierarchy) = &self.0 else { return Ok(Vec::new()) };
        let folders = hierarchy.folders_named(group::PREFIX);
        all_done(folders.iter().map(|folder| {
            let line = || format!("CPU limit of cgroup {}", folder.display());
            Group::clear(hierarchy, folder).map(|is_cleared| is_cleared.then(line))
        }))
    }
}

/// A process in its own group, which has a quota while the strength is above 0.
pub(super) struct Limit {
    process: Proc,
    percent: f64,
    group: Group,
    watch: Arc<Watch>,
    /// The group's counters at the beginning and at the end of the window.
    begun: Throttled,
    ended: Throttled,
}

impl Limit {
    pub(super) fn prepare(process: Proc, percent: f64, id: u32) -> Result<Self> {
        let named =
            |error: Error| Error::run(error).context(format_args!("cannot limit the CPU time of {}", process.name()));
        let hierarchy = Hierarchy::find().map_err(named)?;
        let mut group = Group::make(&hierarchy, process.pid(), &id.to_string()).map_err(named)?;
        group.take_in(process.pid()).map_err(named)?;
        let begun = group.throttled().map_err(named)?;
        let reader = group.reader();
        let is_throttled = move |_: &Proc| reader.throttled().is_ok_and(|now| now.times > begun.times);
        let watch = Watch::start(&process, is_throttled)?;
        Ok(Self { process, percent, group, watch, begun, ended: begun })
    }
}

impl ProcessFault for Limit {
    fn begin(&mut self, strength: f64) -> Result<()> {
        self.set_strength(strength)?;
        self.watch.begin();
        Ok(())
    }

    fn set_strength(&mut self, strength: f64) -> Result<()> {
        self.group.limit(percent_at(self.percent, self.watch.before_percent(), strength).map(Quota::of))
    }

    fn release(&mut self) -> Result<()> {
        self.watch.end();
        self.group.limit(None)?;
        // Read after the limit was lifted, because a wait is counted only when it is over.
        self.ended = self.group.throttled()?;
        Ok(())
    }

    fn finish(&mut self, released_ns: i64) -> Result<ProcessCounters> {
        let counters = self.watch.finish(released_ns);
        self.group.remove()?;
        Ok(ProcessCounters {
            times: self.ended.times.saturating_sub(self.begun.times),
            held_still_ns: self.ended.waited_ns.saturating_sub(self.begun.waited_ns),
            ..counters
        })
    }

    fn commands(&self) -> String {
        self.group.commands(self.process.pid(), percent_at(self.percent, None, 1.0).map(Quota::of))
    }
}

/// Leaves a process in a limited group, as a killed fault process does.
#[cfg(test)]
pub(super) fn leave_behind(process: &Proc, percent: f64) {
    let mut group = Group::make(&Hierarchy::find().unwrap(), process.pid(), "left").unwrap();
    group.take_in(process.pid()).unwrap();
    group.limit(Some(Quota::of(percent))).unwrap();
    group.forget();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quota_keeps_its_share_whatever_the_kernels_least_one_is() {
        let of = |percent| {
            let Quota { quota_us, period_us } = Quota::of(percent);
            (quota_us, period_us)
        };
        assert_eq!(of(10.0), (2_000, 20_000));
        assert_eq!(of(150.0), (30_000, 20_000));
        assert_eq!(of(5.0), (1_000, 20_000));
        assert_eq!(of(2.5), (1_000, 40_000));
        assert_eq!(of(0.1), (1_000, 1_000_000));
        assert_eq!(of(0.01), (1_000, 1_000_000), "less cannot be had");
    }
}
