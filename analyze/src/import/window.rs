//! Determines the time window of an older recording's fault.

use run_folder::Label;

use super::logs::in_seconds;
use super::operations::Request;
use super::texts::Pairs;
use super::{Options, StatedEnd};

const NS_PER_MS: i64 = 1_000_000;
/// Delay of the fault in the public script for slow followers, compared with the requested time.
const FOLLOWER_SCRIPT_LATER_NS: i64 = 1_000_000_000;
/// Concurrent clients notice a new phase at slightly different times.
const PHASE_OVERLAP_NS: i64 = 500_000_000;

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
    /// Returns the window that a log's column of phases marks, if it marks one.
    pub(super) fn from_phases(requests: &[Request], zero_ns: i64, end_ns: i64) -> Result<Option<Self>, &'static str> {
        let marked = requests.iter().filter(|request| request.is_under_fault == Some(true));
        let starts_ns = marked.map(|request| request.start_ns);
        let Some((first_ns, last_ns)) = starts_ns.clone().min().zip(starts_ns.max()) else { return Ok(None) };
        let others = requests.iter().filter(|request| request.is_under_fault == Some(false));
        if others
            .clone()
            .any(|other| other.start_ns - first_ns > PHASE_OVERLAP_NS && last_ns - other.end_ns > PHASE_OVERLAP_NS)
        {
            return Err("the column of phases marks several faults\nhint: split the file, so that each part has one");
        }
        let clear_ns = others.map(|other| other.start_ns).filter(|start_ns| *start_ns > last_ns).min();
        let at_ns = (first_ns - zero_ns).max(0);
        Ok(Some(Self {
            at_ns: Some(at_ns),
            clear_ns: Some(clear_ns.map_or(end_ns, |clear_ns| (clear_ns - zero_ns).max(at_ns))),
            to_end: clear_ns.is_none(),
            is_too_late: false,
            note: Some(format!("the column of phases sets the start of the fault to {:.1} s", in_seconds(at_ns))),
        }))
    }

    pub(super) fn of(
        metadata: &Pairs,
        label: &Label,
        options: Options,
        zero_unix_ns: i64,
        end_ns: i64,
        is_timed: bool,
    ) -> Self {
        // The script for disk delays injects its fault before the first put.
        let is_full =
            label.as_str().split('_').any(|word| word.starts_with("full")) || label.as_str().contains("fsdelay_delay");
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
