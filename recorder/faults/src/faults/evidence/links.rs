//! Compares connect times across the faulted link before, during and after the fault, and across an unaffected link
//! during it.

use run_folder::spec::Direction;

use super::overlap::{Other, added_delay};
use super::verdict::UNTOUCHED_CONNECT_US;
use super::{Probe, Standing};

/// Fewer probes in the window are no evidence.
pub(super) const PROBES_MIN: usize = 5;
/// Probes up to this long before the window count as "before".
const BEFORE_NS: i64 = 10_000_000_000;

/// The window of a fault, and the links that it affects.
#[derive(Debug)]
pub struct Window<'a> {
    /// Why the member is expected to make no fsync calls, if it is.
    pub no_fsync_reason: Option<&'static str>,
    /// Whether a delay and a loss act on the same packets.
    pub is_slow_and_lossy: bool,
    /// The faulted member.
    pub member: usize,
    /// All faulted members.
    pub targets: &'a [usize],
    /// The other ends of all faulted links; empty if all traffic of the targets is affected.
    pub peers: &'a [usize],
    /// The one of them whose link is judged.
    pub peer: Option<usize>,
    /// When the fault came into force.
    pub applied_ns: i64,
    /// When healing began, which releases held packets.
    pub whole_until_ns: i64,
    /// When the fault was no longer in force.
    pub cleared_ns: i64,
    /// The other faults of the run.
    pub others: &'a [Other],
}

impl Window<'_> {
    /// Whether a probe crosses the faulted link: it goes to the faulted member or, if only one link is faulted, across
    /// that link in either direction.
    pub(super) fn is_crossed_by(&self, probe: &Probe) -> bool {
        match self.peer {
            None => probe.member == self.member,
            Some(peer) => [(self.member, Some(peer)), (peer, Some(self.member))].contains(&(probe.member, probe.from)),
        }
    }

    pub(super) fn is_in_force_at(&self, time_ns: i64) -> bool {
        (self.applied_ns..self.cleared_ns).contains(&time_ns)
    }

    /// Whether healing released a probe, so that its duration shows neither state.
    fn cuts_short(&self, probe: &Probe) -> bool {
        probe.connect_us.is_some_and(|us| end_ns(probe, us) > self.whole_until_ns)
    }

    /// Whether any other fault was in force during this one.
    pub(super) fn is_shared(&self) -> bool {
        self.others.iter().any(|other| other.from_ns < self.cleared_ns && other.until_ns > self.applied_ns)
    }

    /// Whether another fault affected a probe's link during this one.
    fn is_shared_by(&self, probe: &Probe) -> bool {
        self.others.iter().any(|other| other.is_met_by(probe))
    }

    /// Whether this fault leaves a probe's link unaffected.
    fn leaves_alone(&self, probe: &Probe) -> bool {
        let is_target = |member: &usize| self.targets.contains(member);
        if self.peer.is_some() {
            let ends = [Some(probe.member), probe.from];
            return ![self.targets, self.peers].iter().all(|side| ends.iter().flatten().any(|end| side.contains(end)));
        }
        !is_target(&probe.member) && probe.from.is_none_or(|from| !is_target(&from))
    }
}

/// A link across the fault, at the times when other faults add the same to it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
struct Path {
    member: usize,
    from: Option<usize>,
    /// `None` if it cannot be predicted.
    added: Option<Standing>,
}

impl Path {
    fn new(window: &Window<'_>, probe: &Probe) -> Self {
        Self { member: probe.member, from: probe.from, added: added_delay(window.others, probe) }
    }

    /// Returns the path with enough probes that other faults affect least. The target's own connects cross its fault too,
    /// and lead to another neighbour.
    fn choose(window: &Window<'_>, probes: &[Probe]) -> Self {
        let incoming = probes.iter().filter(|probe| window.is_crossed_by(probe)).min_by_key(|probe| probe.from);
        let usual = Self {
            member: incoming.map_or(window.member, |probe| probe.member),
            from: incoming.and_then(|probe| probe.from),
            added: Some(Standing::default()),
        };
        let mut counts = vec![(usual, 0)];
        for probe in probes.iter().filter(|probe| window.is_in_force_at(probe.start_ns) && !window.cuts_short(probe)) {
            if window.is_crossed_by(probe) || (window.peer.is_none() && probe.from == Some(window.member)) {
                let path = Self::new(window, probe);
                match counts.iter_mut().find(|(known, _)| *known == path) {
                    Some((_, count)) => *count += 1,
                    None => counts.push((path, 1)),
                }
            }
        }
        if counts.iter().all(|(path, _)| path.added == usual.added) {
            return usual;
        }
        let usable = counts.into_iter().filter(|(path, count)| path.added.is_some() && *count >= PROBES_MIN);
        let best = usable.max_by_key(|(path, count)| (path.added == usual.added, *count));
        best.map_or(Self { added: None, ..usual }, |(path, _)| path)
    }

    fn has_link(self, probe: &Probe) -> bool {
        (probe.member, probe.from) == (self.member, self.from)
    }
}

/// Connect times in microseconds across the faulted link in the three phases, and across an unaffected link during the
/// fault.
#[derive(Debug)]
pub(in crate::faults) struct Links {
    path: Path,
    pub(super) before: Vec<f64>,
    pub(super) during: Vec<f64>,
    pub(super) during_count: i64,
    pub(super) during_ends: Vec<(f64, i64)>,
    pub(super) after: Vec<f64>,
    pub(super) untouched: Vec<f64>,
    /// The same, as if their links had the standing round-trip time of the faulted one.
    pub(super) untouched_base: Vec<f64>,
    /// What the faulted link takes without this fault, with the constant delays of other faults.
    pub(super) standing: Standing,
}

impl Links {
    pub(super) fn new(window: &Window<'_>, probes: &[Probe]) -> Self {
        let path = Path::choose(window, probes);
        let crossing = probes.iter().find(|probe| path.has_link(probe));
        let standing = crossing.map(|probe| probe.standing).unwrap_or_default().plus(path.added.unwrap_or_default());
        let mut links = Self {
            path,
            standing,
            untouched_base: vec![],
            before: vec![],
            during: vec![],
            during_count: 0,
            during_ends: vec![],
            after: vec![],
            untouched: vec![],
        };
        // Connect times under another fault are no baseline.
        let alone = probes.iter().filter(|probe| !window.is_shared_by(probe) || window.is_in_force_at(probe.start_ns));
        for probe in alone {
            let ended_by = |edge_ns| probe.connect_us.is_some_and(|us| end_ns(probe, us) <= edge_ns);
            let in_window = window.is_in_force_at(probe.start_ns);
            if path.has_link(probe) {
                let is_on_path = path.added.is_none() || Path::new(window, probe) == path;
                if probe.start_ns >= window.applied_ns - BEFORE_NS && ended_by(window.applied_ns) {
                    links.before.extend(probe.connect_us);
                } else if in_window && is_on_path && !window.cuts_short(probe) {
                    links.during_count += 1;
                    links.during.extend(probe.connect_us);
                    links.during_ends.extend(probe.connect_us.map(|us| (us, end_ns(probe, us))));
                } else if probe.start_ns >= window.cleared_ns {
                    links.after.extend(probe.connect_us);
                }
            } else if in_window && window.leaves_alone(probe) && !window.is_shared_by(probe) {
                links.untouched.extend(probe.connect_us);
                links.untouched_base.extend(probe.connect_us.map(|us| us - probe.standing.rtt_us + standing.rtt_us));
            }
        }
        links
    }

    /// Leaves out the connects that lost a packet, which took a second longer than their delay.
    pub(super) fn remove_retransmitted(&mut self) {
        let limit_us = self.during.iter().copied().fold(f64::INFINITY, f64::min) + UNTOUCHED_CONNECT_US;
        self.during.retain(|connect_us| *connect_us < limit_us);
        self.during_ends.retain(|(connect_us, _)| *connect_us < limit_us);
    }

    /// Returns how many times a connect attempt is delayed: once for each direction at each faulted end.
    pub(in crate::faults) fn delays_per_connect(&self, window: &Window<'_>, direction: Direction) -> f64 {
        let ways = if direction == Direction::Both { 2.0 } else { 1.0 };
        let both_ends = window.peer.is_none()
            && window.targets.contains(&self.path.member)
            && self.path.from.is_some_and(|from| window.targets.contains(&from));
        let ends = if both_ends { 2.0 } else { 1.0 };
        ways * ends
    }

    /// Returns the connect time without the fault: across an unaffected link at the same time, otherwise across the
    /// same link before. The same time is better, because connecting takes longer on a busy machine and a fault may
    /// reduce the load.
    pub(super) fn base_us(&self) -> Option<f64> {
        if self.untouched_base.len() >= PROBES_MIN {
            return median(&self.untouched_base);
        }
        self.before_us().or_else(|| median(&self.untouched_base))
    }

    /// Returns the connect time before the fault, plus what other faults have added since.
    pub(super) fn before_us(&self) -> Option<f64> {
        Some(median(&self.before)? + self.added_us())
    }

    /// Returns the constant delay that other faults add to the faulted link.
    pub(super) fn added_us(&self) -> f64 {
        self.path.added.unwrap_or_default().rtt_us
    }

    /// Whether other faults add an unknown time to the faulted link, as a loss does.
    pub(super) fn is_obscured(&self) -> bool {
        self.path.added.is_none()
    }

    pub(super) fn has_link(&self, probe: &Probe) -> bool {
        self.path.has_link(probe)
    }

    pub(super) fn first_during(&self, shows: impl Fn(f64) -> bool) -> Option<i64> {
        self.during_ends.iter().filter(|(us, _)| shows(*us)).map(|(_, end_ns)| *end_ns).min()
    }
}

pub(super) fn end_ns(probe: &Probe, connect_us: f64) -> i64 {
    probe.start_ns + (connect_us * 1000.0) as i64
}

/// Returns the median by nearest rank.
pub(super) fn median(values: &[f64]) -> Option<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len().div_ceil(2).checked_sub(1)?).copied()
}
