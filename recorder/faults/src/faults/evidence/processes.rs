//! Judges faults on members' processes and disks, by what the kernel reports of the member rather than by the commands
//! that were given.

use run_folder::FaultEvent;
use run_folder::in_words::counted;

use super::verdict::PEAK_SHARE_MIN;
use super::{Measurements, Window, require};
use crate::faults::protocol::ProcessCounters;

/// A pause must have been observed for at least this share of the requested time: observations are 20 ms apart, and the
/// machine may be busy.
const STILL_SHARE_MIN: f64 = 0.8;
/// CPU use, in percent of one CPU, that a paused member may have beyond the time in which it was allowed to run.
const IDLE_PERCENT: f64 = 5.0;
/// A member may use its limit times the first value, plus the second one in percent of one CPU.
const LIMIT_SHARE_MAX: f64 = 1.25;
const LIMIT_SLACK_PERCENT: f64 = 3.0;
/// The mean hold time of calls must be at least this share of the requested one; a busy machine only adds to it.
const HELD_SHARE_MIN: f64 = 0.98;
const HELD_SHARE_MAX: f64 = 1.2;
const HELD_SLACK_US: f64 = 5_000.0;
/// Answers this close to an edge of the window do not count: signals take time, and the clocks of hosts differ.
const EDGE_NS: i64 = 200_000_000;

/// A request that the target of a fault responded to. Times are in nanoseconds after time 0.
#[derive(Debug, Clone, Copy)]
pub struct StatusAnswer {
    /// Index of the member.
    pub member: usize,
    /// When the request was sent.
    pub sent_ns: i64,
    /// When the answer arrived.
    pub received_ns: i64,
}

/// Revokes the confirmation of a pause or a kill if the member answered while it was in force.
pub fn check_silence(event: &mut FaultEvent, window: &Window<'_>, answers: &[StatusAnswer]) {
    let is_during_fault = |answer: &&StatusAnswer| {
        answer.member == window.member
            && answer.sent_ns >= window.applied_ns + EDGE_NS
            && answer.received_ns <= window.whole_until_ns - EDGE_NS
    };
    let count = answers.iter().filter(is_during_fault).count();
    if count > 0 {
        event.confirmed = Some(false);
        event.confirmed_ns = None;
        event.evidence = format!(
            "the member still responded to {count} status requests during the fault, so the target process may be a \
             wrapper or proxy rather than etcd (target process: {})",
            event.evidence
        );
    }
}

fn process_counters(event: &mut FaultEvent, seen: &Measurements<'_>) -> Result<ProcessCounters, String> {
    let process =
        seen.counters.process.ok_or_else(|| "no measurements of the member's process are available".to_owned())?;
    let percent = |used_ns: u64, ns: f64| used_ns as f64 / ns.max(1.0) * 100.0;
    event.cpu_used_percent = process.cpu_used_ns.map(|used_ns| percent(used_ns, seen.window_ms() * 1e6));
    let before = process.cpu_before_ns.filter(|_| process.watched_before_ns > 0);
    event.cpu_before_percent = before.map(|used_ns| percent(used_ns, process.watched_before_ns as f64));
    event.held_still_us = Some(process.held_still_ns as f64 / 1e3);
    Ok(process)
}

fn used(event: &FaultEvent) -> String {
    match (event.cpu_used_percent, event.cpu_before_percent) {
        (Some(during), Some(before)) => {
            format!("the process used {during:.1} % of a CPU ({before:.1} % before the fault)")
        }
        (Some(during), None) => format!("the process used {during:.1} % of a CPU"),
        _ => "CPU usage is unknown".to_owned(),
    }
}

/// Passes when the member was observed stopped for the requested time and used almost no CPU meanwhile.
pub(super) fn pause(event: &mut FaultEvent, seen: &Measurements<'_>) -> Result<String, String> {
    let process = process_counters(event, seen)?;
    let (still_ms, asked_ms) = (process.held_still_ns as f64 / 1e6, seen.window_ms() * seen.mean_strength());
    let text = format!(
        "the process was paused for {still_ms:.0} ms ({asked_ms:.0} ms expected, pause count: {}); {}",
        process.times,
        used(event)
    );
    // Between pulses it may use every CPU.
    let is_idle = seen.mean_strength() < 1.0 || event.cpu_used_percent.is_none_or(|percent| percent <= IDLE_PERCENT);
    let is_still = still_ms >= STILL_SHARE_MIN * asked_ms && process.times > 0;
    require(is_still && is_idle, text, "the recorder could not confirm that the member stayed paused")
}

/// Passes when the process was observed to be gone.
pub(super) fn kill(event: &mut FaultEvent, seen: &Measurements<'_>) -> Result<String, String> {
    let process = process_counters(event, seen)?;
    let back = match event.answered_ns.zip(event.cleared_ns) {
        Some((answered_ns, cleared_ns)) => {
            format!("the member responded {:.0} ms after its restart", (answered_ns - cleared_ns) as f64 / 1e6)
        }
        None => "the member had not responded again when the recorder stopped waiting".to_owned(),
    };
    match process.first_seen_ns {
        Some(_) => Ok(format!("the process exited when killed; {back}")),
        None => Err(format!("the recorder could not confirm that the process exited after SIGKILL; {back}")),
    }
}

/// Passes when the member used no more CPU time than its limit.
pub(super) fn cpu(event: &mut FaultEvent, cpu_percent: f64, seen: &Measurements<'_>) -> Result<String, String> {
    let process = process_counters(event, seen)?;
    let text = format!(
        "{}; the limit was {cpu_percent} %; throttled {} for {:.0} ms in total",
        used(event),
        counted(process.times, "time"),
        process.held_still_ns as f64 / 1e6
    );
    let most = cpu_percent * LIMIT_SHARE_MAX + LIMIT_SLACK_PERCENT;
    // Below full strength it may use more.
    let is_kept = seen.mean_strength() < 1.0 || event.cpu_used_percent.is_some_and(|percent| percent <= most);
    if is_kept && process.times == 0 {
        return Ok(format!("the member never reached the limit, so try a lower one or more load: {text}"));
    }
    require(is_kept, text, "the recorder could not confirm that the member stayed within its CPU limit")
}

/// Passes when calls were held for the requested time.
pub(super) fn fsync(
    event: &mut FaultEvent,
    delay_us: f64,
    jitter_us: f64,
    seen: &Measurements<'_>,
) -> Result<String, String> {
    let counters = seen.counters;
    event.calls_held = Some(counters.held as i64);
    if counters.received == 0 {
        return match seen.window.no_fsync_reason {
            Some(reason) => Ok(format!("etcd made no fsync call, because {reason}")),
            None => {
                Err("etcd made no fsync call, because no write reached the member; raise the rate of writes, or make \
                         the fault last longer"
                    .to_owned())
            }
        };
    }
    if counters.held == 0 {
        return Err(format!(
            "no fsync call was delayed for the full time ({} intercepted); make the fault last longer than the delay",
            counters.received
        ));
    }
    let (mean_us, ms) = (counters.hold_sum_ns as f64 / counters.held as f64 / 1e3, |us: f64| us / 1e3);
    let max_us = counters.hold_max_ns as f64 / 1e3;
    event.hold_mean_us = Some(mean_us);
    event.hold_max_us = Some(max_us);
    let peak_us = delay_us * seen.peak();
    let text = format!(
        "{} of {} fsync calls were delayed by {:.2} ms on average ({} ms requested), {:.2} ms at most",
        counters.held,
        counters.received,
        ms(mean_us),
        ms(delay_us),
        ms(max_us)
    );
    let stray_us = 4.0 * jitter_us / (counters.held as f64).sqrt() + 0.06 * jitter_us;
    // With a changing strength there is no single hold time, but a peak that must be reached.
    let is_long_enough = match seen.asked.shape.is_step() {
        true => mean_us >= HELD_SHARE_MIN * delay_us - stray_us,
        false => max_us >= PEAK_SHARE_MIN * peak_us - jitter_us,
    };
    let most_us = HELD_SHARE_MAX * peak_us + HELD_SLACK_US + stray_us;
    require(is_long_enough && mean_us <= most_us, text, "the measured delay differs from the requested one")
}
