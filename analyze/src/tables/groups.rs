//! Groups operations by kind and phase, the basis of every table of latencies.
//!
//! The rows of a run are read once. Each kind and phase gets one vector of service times and one of response times;
//! each is sorted once, and all percentiles are read from it. Totals over phases or kinds share the vectors of their
//! parts, see [`Sorted`].

use std::collections::BTreeMap;

use polars::prelude::*;
use polars_arrow::array::Int64Array;
use run_folder::operation::{Kind, Outcome};

use super::{Counts, RunInfo, codes, integers, outcomes};
use run_folder::phases::{Phase, Phases};
use stats::sorted::{Sorted, Values};

/// Columns of `operations` that are read.
pub(super) const COLUMNS_NEEDED: [&str; 5] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome"];

/// Name of the group with all kinds together.
pub(super) const ALL_KINDS: &str = "all";

/// Returns the position of a kind in the order of every table: unknown ones come after the known ones, [`ALL_KINDS`] last.
pub(super) fn place_of_kind(kind: &str) -> usize {
    let unknown = if kind == ALL_KINDS { usize::MAX } else { Kind::ALL.len() };
    Kind::ALL.iter().position(|known| known.as_str() == kind).unwrap_or(unknown)
}

/// Returns the parts of a run without its warm-up.
pub(super) fn measured_parts(phases: &Phases) -> impl Iterator<Item = Phase> {
    phases.parts().into_iter().filter(|&phase| phase != Phase::WarmUp)
}

/// A kind's position in the order of the table, and its name.
pub(super) type KindKey = (usize, String);

/// The operations of one kind and phase. Times are those of ok operations, in nanoseconds.
#[derive(Default)]
pub(super) struct Group {
    pub(super) counts: Counts,
    /// Operations due in the phase's time that were still in flight at its end, including those due in
    /// [`Phase::Before`] that therefore belong to [`Phase::Edge`].
    under_way: u64,
    /// Those of them that belong to [`Phase::Edge`] and were acknowledged.
    ok_at_edge: u64,
    /// Operations of the group that were still in flight at the end of the workload.
    at_end: u64,
    pub(super) service_ns: Sorted,
    pub(super) response_ns: Sorted,
}

impl Group {
    /// Returns the number of operations due in the time of this group's phase that were still in flight at its end;
    /// `None` for edges, which have no single end.
    pub(super) fn in_flight(&self, phase: Phase) -> Option<u64> {
        match phase {
            Phase::Edge => None,
            Phase::All => Some(self.at_end),
            _ => Some(self.under_way),
        }
    }

    /// Returns the number of acknowledged operations due in the time of this group's phase, from which throughput is
    /// computed. It includes those whose latency belongs to [`Phase::Edge`]: they were due in the phase all the same.
    pub(super) fn ok_due(&self, phase: Phase) -> u64 {
        self.counts.ok + if phase == Phase::Before { self.ok_at_edge } else { 0 }
    }

    fn merge(&mut self, other: &Self) {
        self.counts.merge(other.counts);
        self.under_way += other.under_way;
        self.ok_at_edge += other.ok_at_edge;
        self.at_end += other.at_end;
        self.service_ns.add(&other.service_ns);
        self.response_ns.add(&other.response_ns);
    }
}

/// A group while rows are read.
#[derive(Default)]
struct Unsorted {
    group: Group,
    service_ns: Values,
    response_ns: Values,
}

/// The groups of one kind, in the order of [`Phase::ALL`].
type ByPhase = [Unsorted; Phase::ALL.len()];

impl Unsorted {
    fn is_empty(&self) -> bool {
        self.group.counts.due() == 0 && self.group.under_way == 0
    }

    fn sorted(self) -> Group {
        let Self { group, service_ns, response_ns } = self;
        // Runs of a sweep are sorted in parallel; for a single long run, its two kinds of times are.
        let (service_ns, response_ns) = match service_ns.len() < WORTH_A_THREAD {
            true => (Sorted::new(service_ns), Sorted::new(response_ns)),
            false => std::thread::scope(|scope| {
                let service_ns = scope.spawn(|| Sorted::new(service_ns));
                let response_ns = Sorted::new(response_ns);
                (service_ns.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)), response_ns)
            }),
        };
        Group { service_ns, response_ns, ..group }
    }
}

/// Number of values whose sorting takes some tens of milliseconds.
const WORTH_A_THREAD: usize = 1_000_000;

/// Groups the operations of one run, with phase `all` for each kind, and kind `all` where there are several kinds or
/// none.
pub(super) fn by_kind_and_phase(
    operations: &DataFrame,
    facts: &RunInfo,
) -> PolarsResult<BTreeMap<(KindKey, Phase), Group>> {
    let mut parts = Parts::new(facts);
    parts.add(operations)?;
    Ok(parts.groups())
}

/// Groups the operations of one run that are read in parts.
pub struct Parts<'a> {
    pub(super) facts: &'a RunInfo,
    kinds: Vec<String>,
    found: Vec<ByPhase>,
}

impl<'a> Parts<'a> {
    /// Starts without operations.
    pub fn new(facts: &'a RunInfo) -> Self {
        let kinds = Kind::ALL.iter().map(|kind| kind.as_str().to_owned()).collect();
        Self { facts, kinds, found: Vec::new() }
    }

    /// Adds the next part, with the columns [`COLUMNS_NEEDED`].
    pub fn add(&mut self, part: &DataFrame) -> PolarsResult<()> {
        part.clone().split_chunks().try_for_each(|rows| self.add_chunk(&rows))
    }

    /// Adds rows whose columns are in one piece each.
    fn add_chunk(&mut self, rows: &DataFrame) -> PolarsResult<()> {
        let Self { facts, kinds, found } = self;
        let kinds_at = codes(rows.column("kind")?.str()?, |kind| {
            Ok(kinds.iter().position(|known| known == kind).unwrap_or_else(|| {
                kinds.push(kind.to_owned());
                kinds.len() - 1
            }))
        })?;
        found.resize_with(kinds.len(), Default::default);
        let cells = Cells {
            kinds_at: &kinds_at,
            outcomes: &outcomes(rows)?,
            due_ns: integers(rows, "intended_ns")?.cont_slice()?,
            starts_ns: rows.column("start_ns")?.i64()?.downcast_as_array(),
            ends_ns: integers(rows, "end_ns")?.cont_slice()?,
        };
        cells.add_to(found, facts.phases)
    }

    /// Returns the groups, as [`by_kind_and_phase`] does.
    pub(super) fn groups(self) -> BTreeMap<(KindKey, Phase), Group> {
        let facts = self.facts;
        let mut groups = BTreeMap::new();
        for (kind_at, phases) in self.found.into_iter().enumerate() {
            let key = (kind_at, self.kinds[kind_at].clone());
            if !phases.iter().all(Unsorted::is_empty) {
                // Every kind has a row for each phase of the run, even without operations in it.
                for phase in partition(facts) {
                    groups.insert((key.clone(), phase), Group::default());
                }
            }
            for (phase, group) in Phase::ALL.into_iter().zip(phases) {
                if !group.is_empty() {
                    groups.insert((key.clone(), phase), group.sorted());
                }
            }
        }
        add_totals(&mut groups, facts);
        groups
    }
}

/// The columns of some operations, all of one length.
struct Cells<'a> {
    kinds_at: &'a [usize],
    outcomes: &'a [Outcome],
    due_ns: &'a [i64],
    starts_ns: &'a Int64Array,
    ends_ns: &'a [i64],
}

impl Cells<'_> {
    /// A function of its own: after many `?`, the compiler takes a loop for rarely reached, and inlines nothing into it.
    fn add_to(&self, found: &mut [ByPhase], phases: Phases) -> PolarsResult<()> {
        let cells = self.kinds_at.iter().zip(self.outcomes).zip(self.due_ns).zip(self.ends_ns);
        for (at, (((&kind_at, &outcome), &intended_ns), &end_ns)) in cells.enumerate() {
            let of_kind = &mut found[kind_at];
            let is_ok = outcome == Outcome::Ok;
            let (due_in, phase) = (phases.of(intended_ns), phases.of_operation(intended_ns, end_ns));
            if phases.end_of(due_in).is_some_and(|over_ns| end_ns > over_ns) {
                let Unsorted { group, .. } = &mut of_kind[due_in as usize];
                group.under_way += 1;
                group.ok_at_edge += u64::from(phase != due_in && is_ok);
            }
            let Unsorted { group, service_ns, response_ns } = &mut of_kind[phase as usize];
            group.counts.add(outcome);
            group.at_end += u64::from(end_ns > phases.end_ns());
            if is_ok {
                let Some(start_ns) = self.starts_ns.get(at) else {
                    polars_bail!(ComputeError: "an ok operation, due at {intended_ns} ns, has no start_ns");
                };
                response_ns.push(end_ns.saturating_sub(intended_ns));
                service_ns.push(end_ns.saturating_sub(start_ns));
            }
        }
        Ok(())
    }
}

/// Returns the phases that partition the run's operations.
fn partition(facts: &RunInfo) -> impl Iterator<Item = Phase> {
    facts.phases.parts().into_iter().chain(facts.phases.has_edges().then_some(Phase::Edge))
}

/// Adds phase `all` for each kind, and kind `all` where there are several kinds or none.
fn add_totals(groups: &mut BTreeMap<(KindKey, Phase), Group>, facts: &RunInfo) {
    let mut kinds: Vec<KindKey> = groups.keys().map(|(kind, _)| kind.clone()).collect();
    kinds.dedup();
    let all_kinds = (usize::MAX, ALL_KINDS.to_owned());
    if kinds.len() != 1 {
        for phase in partition(facts) {
            groups.insert((all_kinds.clone(), phase), Group::default());
        }
        for kind in &kinds {
            for phase in Phase::ALL {
                add_copy(groups, (kind, phase), (&all_kinds, phase));
            }
        }
        kinds.push(all_kinds);
    }
    for kind in kinds {
        for part in [Phase::Before, Phase::During, Phase::After, Phase::Edge] {
            add_copy(groups, (&kind, part), (&kind, Phase::All));
        }
    }
}

fn add_copy(groups: &mut BTreeMap<(KindKey, Phase), Group>, from: (&KindKey, Phase), into: (&KindKey, Phase)) {
    if let Some(part) = groups.remove(&(from.0.clone(), from.1)) {
        groups.entry((into.0.clone(), into.1)).or_default().merge(&part);
        groups.insert((from.0.clone(), from.1), part);
    }
}
