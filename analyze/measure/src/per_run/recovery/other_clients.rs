//! Finds when watchers and lease holders were back to normal. They can lag long after requests are fast again.

use analyze_read::load::RunInfo;
use polars::prelude::*;
use run_folder::operation::Kind;

use super::{RecoveryTime, Rule};
use crate::per_run::{operations, seconds};

/// An event or a renewal is late if it took longer than this, and twice as long as any before the fault.
const LATE_NS: i64 = 200_000_000;

/// Returns how long after the fault's end the rows of a kind were neither late nor failing for the hold time. `None` if
/// the run has no such rows, or ended too soon.
pub(crate) fn recovery(
    others: &DataFrame,
    kind: Kind,
    info: &RunInfo,
    rule: &Rule,
) -> PolarsResult<Option<RecoveryTime>> {
    let hold_ns = (rule.hold_s * 1e9) as i64;
    let end_ns = info.phases.end_ns();
    let Some(window) = info.phases.window().filter(|window| end_ns - window.to_ns >= hold_ns) else { return Ok(None) };
    let mut has_rows = false;
    let mut usual_ns = 0;
    let mut suspects = Vec::new();
    for row in operations(others)?.filter(|row| row.kind == kind.as_str()) {
        has_rows |= row.end_ns >= window.to_ns;
        if row.is_ok() && row.intended_ns >= 0 && row.end_ns < window.from_ns {
            usual_ns = usual_ns.max(row.response_ns());
        } else if row.end_ns >= window.to_ns && (!row.is_ok() || row.response_ns() > LATE_NS) {
            suspects.push(row);
        }
    }
    suspects.retain(|row| !row.is_ok() || row.response_ns() > 2 * usual_ns);
    suspects.sort_by_key(|row| row.intended_ns);
    let mut normal_since_ns = window.to_ns;
    for row in suspects {
        if row.intended_ns < normal_since_ns + hold_ns {
            normal_since_ns = normal_since_ns.max(row.end_ns.min(end_ns));
        }
    }
    let took_s = seconds(normal_since_ns - window.to_ns);
    let is_held = end_ns - normal_since_ns >= hold_ns;
    Ok(has_rows.then_some(if is_held { RecoveryTime::Exactly(took_s) } else { RecoveryTime::Longer(took_s) }))
}

#[cfg(test)]
mod tests {
    use run_folder::phases::Phases;

    use super::*;

    /// The fault lasts from 10 to 20 s of 30. Rows are the start and the end of a watch event in seconds.
    fn watch_recovery(rows: &[(f64, f64)]) -> Option<RecoveryTime> {
        let frame = df!(
            "kind" => vec!["watch"; rows.len()],
            "outcome" => vec!["ok"; rows.len()],
            "intended_ns" => Vec::from_iter(rows.iter().map(|row| (row.0 * 1e9) as i64)),
            "end_ns" => Vec::from_iter(rows.iter().map(|row| (row.1 * 1e9) as i64)),
        );
        let phases = Phases::middle_third(0, 30_000_000_000);
        let info = RunInfo { run: String::new(), label: String::new(), phases, deadline_ms: 0.0, members: Vec::new() };
        recovery(&frame.unwrap(), Kind::Watch, &info, &Rule::default()).unwrap()
    }

    #[test]
    fn watchers_recover_with_their_last_late_event() {
        assert_eq!(watch_recovery(&[(1.0, 1.01), (21.0, 21.01)]), Some(RecoveryTime::Exactly(0.0)));
        assert_eq!(watch_recovery(&[(15.0, 22.0), (23.0, 24.0), (27.0, 28.0)]), Some(RecoveryTime::Exactly(4.0)));
        assert_eq!(watch_recovery(&[(15.0, 33.0)]), Some(RecoveryTime::Longer(10.0)));
        assert_eq!(
            watch_recovery(&[(1.0, 1.5), (21.0, 21.5)]),
            Some(RecoveryTime::Exactly(0.0)),
            "they were always slow"
        );
        assert_eq!(watch_recovery(&[(1.0, 1.01)]), None, "nothing was written afterwards");
    }
}
