//! Groups operations by kind and phase, with totals, for `summary` and `cdf`.

use std::collections::{BTreeMap, BTreeSet};

use analyze_read::load::RunInfo;
use polars::prelude::*;
use run_folder::operation::{Kind, Outcome};
use run_folder::phases::{Phase, Phases};

use super::groups::{GroupKey, Groups, KeyValue, Requests};
use super::integers;

/// Name of the group with all kinds together.
pub const ALL_KINDS: &str = "all";

/// Whether a kind counts in [`ALL_KINDS`], as all but leases, locks, watches and attempts do.
pub(crate) fn is_of_mix(kind: &str) -> bool {
    Kind::named(kind).is_none_or(Kind::is_of_mix)
}

/// Returns the position of a kind in the order of every table: unknown ones come after the known ones, [`ALL_KINDS`] last.
pub fn place_of_kind(kind: &str) -> usize {
    let unknown = if kind == ALL_KINDS { usize::MAX } else { Kind::ALL.len() };
    Kind::ALL.iter().position(|known| known.as_str() == kind).unwrap_or(unknown)
}

/// Orders the kinds of the mix, their total, and then the others.
pub(crate) fn kind_order(kind: &str) -> (bool, usize) {
    (!is_of_mix(kind), place_of_kind(kind))
}

/// The phases in which an operation counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PhaseSlot {
    phase: Phase,
    /// When its response arrived.
    arrived_in: Option<Phase>,
    /// The phase in which it was due, if it was in flight at the end of that phase.
    outlasted: Option<Phase>,
    has_outlasted_run: bool,
}

impl PhaseSlot {
    #[inline]
    fn new(phases: &Phases, due_ns: i64, end_ns: i64, outcome: Outcome) -> Self {
        Self {
            phase: phases.operation_phase(due_ns, end_ns, outcome == Outcome::Ok),
            arrived_in: phases.response_phase(end_ns),
            outlasted: phases.is_outlasted(due_ns, end_ns).then(|| phases.of(due_ns)),
            has_outlasted_run: end_ns > phases.clamp(phases.end_ns()) && phases.of(due_ns) != Phase::WarmUp,
        }
    }

    #[inline]
    fn within(phase: Phase) -> Self {
        Self { phase, arrived_in: Some(phase), outlasted: None, has_outlasted_run: false }
    }

    /// Whether the operation was due in the measured time, or ended in it.
    fn is_measured(self) -> bool {
        self.phase != Phase::WarmUp || self.arrived_in.is_some_and(|phase| phase != Phase::WarmUp)
    }

    fn is_in_flight_after(self, phase: Phase) -> bool {
        if phase == Phase::All { self.has_outlasted_run } else { self.outlasted == Some(phase) }
    }
}

impl From<PhaseSlot> for u32 {
    #[inline]
    fn from(slot: PhaseSlot) -> Self {
        let [arrived_in, outlasted] =
            [slot.arrived_in, slot.outlasted].map(|phase| phase.map_or(0, |phase| phase as u32 + 1));
        (slot.phase as u32) << 7 | arrived_in << 4 | outlasted << 1 | u32::from(slot.has_outlasted_run)
    }
}

/// The operations of a group, kind and phase.
pub(crate) struct PhaseGroup {
    pub(crate) key: GroupKey,
    pub(super) kind: String,
    pub(super) phase: Phase,
    /// Summed over the runs.
    pub(super) length_s: Option<f64>,
    pub(super) requests: Requests,
    /// The acknowledgements that arrived in the time of the phase.
    arrived: u64,
    in_flight: u64,
}

impl PhaseGroup {
    /// Edges have no throughput, because they last milliseconds.
    pub(super) fn ops_per_s(&self) -> Option<f64> {
        if self.phase == Phase::Edge { None } else { Some(self.arrived as f64 / self.length_s?) }
    }

    /// Edges have no single end at which operations could be in flight.
    pub(super) fn in_flight(&self) -> Option<u64> {
        (self.phase != Phase::Edge).then_some(self.in_flight)
    }

    fn add(&mut self, slot: PhaseSlot, requests: &Requests) {
        if slot.arrived_in.is_some_and(|arrived_in| self.phase.includes(arrived_in)) {
            self.arrived += requests.counts.ok;
        }
        if slot.is_in_flight_after(self.phase) {
            self.in_flight += requests.counts.due();
        }
        if self.phase.includes(slot.phase) {
            self.requests.merge(requests);
        }
    }
}

/// Collects the operations of one run, or of a pool of runs.
pub(crate) struct PhaseGroups {
    groups: Groups<PhaseSlot>,
    key_count: usize,
    /// The phases that the runs have.
    lengths_s: BTreeMap<Phase, Option<f64>>,
    /// In a time window, the warm-up stands for everything outside of it, and gets no group.
    is_cut: bool,
}

impl PhaseGroups {
    /// Groups by `keys`, and then by kind.
    pub(crate) fn new<'a>(keys: &[&'static str], runs: impl IntoIterator<Item = &'a RunInfo>, has_times: bool) -> Self {
        let mut lengths_s: BTreeMap<Phase, Option<f64>> = BTreeMap::new();
        let mut is_cut = false;
        for RunInfo { phases, .. } in runs {
            is_cut |= phases.is_cut();
            let parts = phases.parts().into_iter().chain(phases.has_edges().then_some(Phase::Edge));
            for phase in parts.chain([Phase::All]).collect::<BTreeSet<_>>() {
                let total_s = lengths_s.entry(phase).or_default();
                *total_s = total_s.iter().copied().chain(phases.length_s(phase)).reduce(|a, b| a + b);
            }
        }
        Self { groups: Groups::new(&[keys, &["kind"]].concat(), has_times), key_count: keys.len(), lengths_s, is_cut }
    }

    /// Groups the operations of one run.
    pub(super) fn from_run(operations: &DataFrame, info: &RunInfo, has_times: bool) -> PolarsResult<Vec<PhaseGroup>> {
        let mut groups = Self::new(&[], [info], has_times);
        groups.add(operations, &info.phases)?;
        groups.finish()
    }

    /// Adds operations with the keys and [`super::summary::COLUMNS_NEEDED`].
    pub(crate) fn add(&mut self, operations: &DataFrame, phases: &Phases) -> PolarsResult<()> {
        for chunk in operations.clone().split_chunks() {
            let due_ns = integers(&chunk, "intended_ns")?.cont_slice()?;
            let ends_ns = integers(&chunk, "end_ns")?.cont_slice()?;
            // Most operations begin and end in the same phase as the one before them.
            let mut phase = Phase::WarmUp;
            let mut interior_ns = 0..0;
            self.groups.add(&chunk, |row, outcome| {
                if interior_ns.contains(&due_ns[row]) && interior_ns.contains(&ends_ns[row]) {
                    return Some(PhaseSlot::within(phase));
                }
                phase = phases.of(due_ns[row]);
                interior_ns = phases.interior_ns(phase);
                let slot = PhaseSlot::new(phases, due_ns[row], ends_ns[row], outcome);
                (!phases.is_cut() || slot.is_measured()).then_some(slot)
            })?;
        }
        Ok(())
    }

    /// Returns the groups by kind, phase and keys. Each has all phases of the runs, even without operations in them. The
    /// total of kinds is there if the mix has several, or if there are no operations at all.
    pub(crate) fn finish(self) -> PolarsResult<Vec<PhaseGroup>> {
        let ranked: Vec<_> = self.groups.requests.into_iter().map(|(key, requests)| (key, requests.rank())).collect();
        let mut by_kind: BTreeMap<(String, GroupKey), Vec<(PhaseSlot, &Requests)>> = BTreeMap::new();
        for ((key, slot), requests) in &ranked {
            let [key @ .., KeyValue::Text(kind)] = &key[..] else {
                polars_bail!(ComputeError: "column kind contains unexpected null values");
            };
            by_kind.entry((kind.clone(), key.to_vec())).or_default().push((*slot, requests));
        }
        let mix: Vec<_> = by_kind.clone().into_iter().filter(|((kind, _), _)| is_of_mix(kind)).collect();
        if !mix.is_sorted_by(|((kind, _), _), ((next, _), _)| kind == next) {
            for ((_, key), parts) in mix {
                by_kind.entry((ALL_KINDS.to_owned(), key)).or_default().extend(parts);
            }
        } else if by_kind.is_empty() && self.key_count == 0 {
            by_kind.insert((ALL_KINDS.to_owned(), Vec::new()), Vec::new());
        }

        let mut groups = Vec::new();
        for ((kind, key), parts) in by_kind {
            for phase in Phase::ALL.into_iter().filter(|&phase| !self.is_cut || phase != Phase::WarmUp) {
                let mut group = PhaseGroup {
                    key: key.clone(),
                    kind: kind.clone(),
                    phase,
                    length_s: self.lengths_s.get(&phase).copied().flatten(),
                    requests: Requests::default(),
                    arrived: 0,
                    in_flight: 0,
                };
                parts.iter().for_each(|&(slot, requests)| group.add(slot, requests));
                if self.lengths_s.contains_key(&phase) || group.requests.counts.due() + group.arrived > 0 {
                    groups.push(group);
                }
            }
        }
        groups.sort_by_cached_key(|group| (kind_order(&group.kind), group.kind.clone(), group.phase));
        Ok(groups)
    }
}
