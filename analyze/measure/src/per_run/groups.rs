//! Groups operations by kind and phase, the basis of every table of latencies.
//!
//! The rows of a run are read once. Each kind and phase gets one vector of service times and one of response times;
//! each is sorted once, and all percentiles are read from it. Totals over phases or kinds share the vectors of their
//! parts, see [`stats::sorted::Sorted`].

use std::collections::BTreeMap;

use analyze_read::load::RunInfo;
use findings::summary::{PhaseSummary, Summarizer};
use polars::prelude::*;
use polars_arrow::array::Int64Array;
use run_folder::operation::{Kind, Outcome, Timing};
use run_folder::phases::{Phase, Phases};

use super::{codes, integers, outcomes};

/// Columns of `operations` that are read.
pub(super) const COLUMNS_NEEDED: [&str; 5] = ["kind", "intended_ns", "start_ns", "end_ns", "outcome"];

/// Name of the group with all kinds together.
pub const ALL_KINDS: &str = "all";

/// Returns the position of a kind in the order of every table: unknown ones come after the known ones, [`ALL_KINDS`] last.
pub fn place_of_kind(kind: &str) -> usize {
    let unknown = if kind == ALL_KINDS { usize::MAX } else { Kind::ALL.len() };
    Kind::ALL.iter().position(|known| known.as_str() == kind).unwrap_or(unknown)
}

/// A kind's position in the order of the table, and its name.
pub(crate) type KindKey = (usize, String);

/// Groups the operations of one run, with phase `all` for each kind, and kind `all` where there are several kinds or
/// none.
pub(super) fn by_kind_and_phase(
    operations: &DataFrame,
    facts: &RunInfo,
) -> PolarsResult<BTreeMap<(KindKey, Phase), PhaseSummary>> {
    let mut parts = Parts::new(facts);
    parts.add(operations)?;
    Ok(parts.groups())
}

/// Groups the operations of one run that are read in parts.
pub struct Parts<'a> {
    pub(super) facts: &'a RunInfo,
    kinds: Vec<String>,
    found: Vec<Summarizer>,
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
    pub(super) fn groups(self) -> BTreeMap<(KindKey, Phase), PhaseSummary> {
        let facts = self.facts;
        let mut groups = BTreeMap::new();
        for (kind_at, phases) in self.found.into_iter().enumerate() {
            let key = (kind_at, self.kinds[kind_at].clone());
            let phases: Vec<(Phase, PhaseSummary)> = phases.finish().filter(|(_, group)| !group.is_empty()).collect();
            if !phases.is_empty() {
                // Every kind has a row for each phase of the run, even without operations in it.
                groups.extend(partition(facts).map(|phase| ((key.clone(), phase), PhaseSummary::default())));
            }
            groups.extend(phases.into_iter().map(|(phase, group)| ((key.clone(), phase), group)));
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
    fn add_to(&self, found: &mut [Summarizer], phases: Phases) -> PolarsResult<()> {
        let cells = self.kinds_at.iter().zip(self.outcomes).zip(self.due_ns).zip(self.ends_ns);
        for (at, (((&kind_at, &outcome), &intended_ns), &end_ns)) in cells.enumerate() {
            let start_ns = match self.starts_ns.get(at) {
                Some(start_ns) => start_ns,
                None if outcome != Outcome::Ok => intended_ns,
                None => {
                    polars_bail!(ComputeError: "invalid recording: a successful operation scheduled at {intended_ns} ns has no start_ns")
                }
            };
            found[kind_at].add(&phases, Timing { intended_ns, start_ns, end_ns, outcome });
        }
        Ok(())
    }
}

/// Returns the phases that partition the run's operations.
pub(crate) fn partition(facts: &RunInfo) -> impl Iterator<Item = Phase> {
    facts.phases.parts().into_iter().chain(facts.phases.has_edges().then_some(Phase::Edge))
}

/// Adds phase `all` for each kind, and kind `all` where there are several kinds or none.
fn add_totals(groups: &mut BTreeMap<(KindKey, Phase), PhaseSummary>, facts: &RunInfo) {
    let mut kinds: Vec<KindKey> = groups.keys().map(|(kind, _)| kind.clone()).collect();
    kinds.dedup();
    let all_kinds = (usize::MAX, ALL_KINDS.to_owned());
    if kinds.len() != 1 {
        for phase in partition(facts) {
            groups.insert((all_kinds.clone(), phase), PhaseSummary::default());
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

fn add_copy(groups: &mut BTreeMap<(KindKey, Phase), PhaseSummary>, from: (&KindKey, Phase), into: (&KindKey, Phase)) {
    if let Some(part) = groups.remove(&(from.0.clone(), from.1)) {
        groups.entry((into.0.clone(), into.1)).or_default().merge(&part);
        groups.insert((from.0.clone(), from.1), part);
    }
}
