//! Determines the time window of an older recording's fault.

use run_folder::Label;

use super::logs::in_seconds;
use super::texts::Pairs;
use super::{Options, StatedEnd};

const NS_PER_MS: i64 = 1_000_000;
/// Delay of the fault in the public script for slow followers, compared with the requested time.
const FOLLOWER_SCRIPT_LATER_NS: i64 = 1_000_000_000;

/// The requested window of the fault, as far as it is known.
#[derive(Debug, Default)]
pub(super) struct Window {
    /// After time 0.
    pub(super) at_ns: Option<i64>,
    pub(super) clear_ns: Option<i64>,
    /// Whether the fault lasted until the end of the run.
    pub(super) to_end: bool,
    /// Whether it began after the last operation had ended.
    pub(super) is_too_late: bool,
    pub(super) note: Option<String>,
}

impl Window {
    pub(super) fn of(
        metadata: &Pairs,
        label: &Label,
        options: Options,
        zero_unix_ns: i64,
        end_ns: i64,
        is_timed: bool,
    ) -> Self {
        let is_full = label.as_str().split('_').any(|word| word.starts_with("full"));
        let is_of_script = metadata.is_of_script();
        let mut window = Self::default();
        let mut at_ns = metadata.seconds("inject_at").map(|number| since_zero(number, zero_unix_ns));
        if is_of_script && metadata.get("follower").is_some() {
            at_ns = at_ns.map(|at_ns| at_ns.saturating_add(FOLLOWER_SCRIPT_LATER_NS));
            window.note = at_ns.map(|at_ns| {
                format!(
                    "metadata.txt: assuming the fault started at {:.1} s, because the slow-follower script waits one \
                     second longer than inject_at_s; container startup may have delayed the fault slightly more",
                    in_seconds(at_ns)
                )
            });
        }
        let stated_ns = options.at_ms.map(|ms| ms as i64 * NS_PER_MS);
        window.at_ns = match at_ns {
            Some(_) if !is_timed => None,
            Some(at_ns) if (0..end_ns).contains(&at_ns) => Some(at_ns),
            Some(_) => {
                window.is_too_late = is_of_script;
                let what =
                    if is_of_script { "assuming no fault was injected" } else { "the time of the fault is unknown" };
                let inject_at = metadata.get("inject_at").unwrap_or_default();
                window.note = Some(format!("metadata.txt: inject_at={inject_at} is outside the run; {what}"));
                None
            }
            None => is_full.then_some(0).or(stated_ns.filter(|_| is_timed)),
        };
        let lasts = match metadata.seconds("inject_for") {
            Some(seconds) => Some(StatedEnd::AfterMs((seconds * 1e3).round() as u64)),
            None if metadata.is_none("inject_for") || is_full || is_of_script => Some(StatedEnd::OfRun),
            None => options.lasts,
        };
        window.clear_ns = window.at_ns.zip(lasts).map(|(at_ns, lasts)| match lasts {
            StatedEnd::AfterMs(ms) => at_ns.saturating_add((ms as i64).saturating_mul(NS_PER_MS)),
            StatedEnd::OfRun => end_ns,
        });
        window.to_end = lasts == Some(StatedEnd::OfRun);
        window
    }
}

/// Converts seconds after time 0 to nanoseconds. Some scripts wrote the time of day instead, in seconds or milliseconds
/// since the epoch.
fn since_zero(number: f64, zero_unix_ns: i64) -> i64 {
    match number {
        ms if ms >= 1e11 => (ms * 1e6) as i64 - zero_unix_ns,
        seconds if seconds >= 1e8 => (seconds * 1e9) as i64 - zero_unix_ns,
        seconds => (seconds * 1e9).round() as i64,
    }
}
