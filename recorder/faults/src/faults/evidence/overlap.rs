//! What the other faults of a run do to the probes by which one fault is judged.

use run_folder::spec::{Direction, Effect, FaultSpec, Scope};

use super::links::end_ns;
use super::{Probe, Standing};

/// Another fault may or may not be in force this close to its start and end.
const EDGE_NS: i64 = 100_000_000;

/// Another fault of the run, which may affect the same links.
#[derive(Debug, Clone)]
pub struct Other {
    /// The fault, with its peer given by name.
    pub fault: FaultSpec,
    /// Members that it affects.
    pub targets: Vec<usize>,
    /// The other ends of its links; empty if all traffic of the targets is affected.
    pub peers: Vec<usize>,
    /// Earliest time at which it may be in force.
    pub from_ns: i64,
    /// Time at which it is certainly over.
    pub until_ns: i64,
}

impl Other {
    /// Whether it may have affected a probe.
    pub(super) fn is_met_by(&self, probe: &Probe) -> bool {
        let is_at_target = self.targets.iter().any(|&target| target == probe.member || Some(target) == probe.from);
        probe.start_ns < self.until_ns && latest_end_ns(probe) >= self.from_ns && is_at_target
    }

    /// Returns how many packets of a probe's handshake it acts on.
    fn crossings(&self, probe: &Probe) -> f64 {
        let other_scope = if probe.from.is_some() { Scope::Clients } else { Scope::Peers };
        if self.fault.scope == other_scope {
            return 0.0;
        }
        let ends = [(Some(probe.member), probe.from), (probe.from, Some(probe.member))];
        let hit_ends = ends.into_iter().filter(|(near, far)| {
            near.is_some_and(|near| self.targets.contains(&near))
                && (self.peers.is_empty() || far.is_some_and(|far| self.peers.contains(&far)))
        });
        hit_ends.count() as f64 * if self.fault.direction == Direction::Both { 2.0 } else { 1.0 }
    }

    /// Returns what it adds to a probe's time; `None` if that cannot be predicted.
    fn added_delay(&self, probe: &Probe) -> Option<Standing> {
        let crossings = self.crossings(probe);
        let start_ns = self.from_ns.max(self.fault.at_ms as i64 * 1_000_000);
        let is_steady = self.fault.shape.is_step()
            && probe.start_ns >= start_ns + EDGE_NS
            && latest_end_ns(probe) < self.until_ns - EDGE_NS;
        match self.fault.effect {
            _ if crossings == 0.0 || !self.is_met_by(probe) => Some(Standing::default()),
            // The kernel completes a handshake, however slow the process is.
            Effect::Pause | Effect::Cpu { .. } | Effect::Fsync { .. } | Effect::Pass | Effect::Null => {
                Some(Standing::default())
            }
            Effect::Delay { delay_us, jitter_us, .. } if is_steady => {
                Some(Standing { rtt_us: crossings * delay_us as f64, jitter_us: crossings * jitter_us as f64 })
            }
            _ => None,
        }
    }
}

fn latest_end_ns(probe: &Probe) -> i64 {
    end_ns(probe, probe.connect_us.unwrap_or(Probe::TIMEOUT.as_micros() as f64))
}

/// Returns what all `others` add to a probe's time; `None` if that cannot be predicted.
pub(super) fn added_delay(others: &[Other], probe: &Probe) -> Option<Standing> {
    others.iter().try_fold(Standing::default(), |sum, other| Some(sum.plus(other.added_delay(probe)?)))
}
