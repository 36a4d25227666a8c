//! Finds when watchers and lease holders were back to normal. They can lag long after requests are fast again.

use run_folder::operation::{Kind, Timing};
use run_folder::phases::Phases;
use run_folder::{Manifest, Result, RunFolder, reader};

use super::{RecoveryTime, Rule};

/// An event or a renewal is late if it took longer than this, and twice as long as any before the fault.
const LATE_NS: i64 = 200_000_000;

/// When watchers and lease holders were back to normal.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct OtherRecoveries {
    /// `None` without events after the fault.
    pub watchers: Option<RecoveryTime>,
    /// `None` without renewals after the fault.
    pub lease_holders: Option<RecoveryTime>,
}

impl OtherRecoveries {
    /// Reads the watch events and the renewals of a run.
    ///
    /// # Errors
    /// When the operations cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest, phases: &Phases, rule: &Rule) -> Result<Self> {
        let mut events = Vec::new();
        let mut renewals = Vec::new();
        if manifest.spec.workload.has_others() {
            reader::each_timing(folder, &mut |_, kind, timing| match kind {
                Kind::Watch => events.push(timing),
                Kind::Lease => renewals.push(timing),
                _ => {}
            })?;
        }
        Ok(Self { watchers: recovery(&events, phases, rule), lease_holders: recovery(&renewals, phases, rule) })
    }
}

/// Returns how long after the fault's end the rows were neither late nor failing for the hold time. `None` if the run has
/// no such rows, or ended too soon.
fn recovery(rows: &[Timing], phases: &Phases, rule: &Rule) -> Option<RecoveryTime> {
    let hold_ns = (rule.hold_s * 1e9) as i64;
    let end_ns = phases.end_ns();
    let window = phases.window().filter(|window| end_ns - window.to_ns >= hold_ns)?;
    let mut has_rows = false;
    let mut usual_ns = 0;
    let mut suspects = Vec::new();
    for row in rows {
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
    let took_s = (normal_since_ns - window.to_ns) as f64 / 1e9;
    let is_held = end_ns - normal_since_ns >= hold_ns;
    has_rows.then_some(if is_held { RecoveryTime::Exactly(took_s) } else { RecoveryTime::Longer(took_s) })
}

#[cfg(test)]
mod tests {
    use run_folder::operation::Outcome;

    use super::*;

    /// The fault lasts from 10 to 20 s of 30. Rows are the start and the end of a watch event in seconds.
    fn watch_recovery(rows: &[(f64, f64)]) -> Option<RecoveryTime> {
        let events = rows.iter().map(|&(from_s, to_s)| {
            let intended_ns = (from_s * 1e9) as i64;
            Timing { intended_ns, start_ns: intended_ns, end_ns: (to_s * 1e9) as i64, outcome: Outcome::Ok }
        });
        recovery(&events.collect::<Vec<_>>(), &Phases::middle_third(0, 30_000_000_000), &Rule::default())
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
