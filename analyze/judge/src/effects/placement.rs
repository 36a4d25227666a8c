//! Compares the effect of a slow member on clients by where the fault is and where the clients are.
//!
//! A *placement* is a fault with its target and affected traffic, together with the location of the clients and the
//! members that they use. Runs with the same placement, workload and sweep are repeats of each other. Their ratios are
//! pooled as geometric means, and there is none where one of the runs has none; against a single baseline the interval is
//! combined from those within the runs. Runs with a leader change have their own rows.
//!
//! How much more clients at the slow member are affected than clients at a healthy one is the ratio of two such ratios
//! from independent runs, with the interval of [`Contrast::minus`].

mod rows;

use analyze_measure::model::{Analysis, RunAnalysis};
use analyze_measure::per_run::group_by::{group_items, keys};
use analyze_measure::per_run::metric::{Metric, Statistic, Time};
use analyze_measure::table_row::named_enum;
use analyze_read::load::Listed;
use findings::design::{Condition, describe_differences, effect_order, group};
use findings::{Contrast, Scale};
use polars::prelude::*;
pub use rows::{Placed, PlacementRow, rows};
use run_folder::manifest::Role;
use run_folder::spec::{Attachment, ClientPlace, FaultSpec, Target};

use super::comparison::{Compared, Comparison, IntervalKind, Repeats, comparisons};

/// The metrics of the table.
pub const METRICS: [Metric; 7] = [
    Metric::Throughput,
    Metric::ACKNOWLEDGED[0],
    Metric::ACKNOWLEDGED[1],
    Metric::Latency(Time::Service, Statistic::P50),
    Metric::Latency(Time::Service, Statistic::P99),
    Metric::P50,
    Metric::P99,
];

named_enum! {
    /// Which members the clients of a run use, relative to its fault.
    pub enum Clients {
        /// Only members with the fault.
        Slow = "slow",
        /// Only members without it.
        Healthy = "healthy",
        /// All members in turn.
        All = "all",
    }
}

/// The location of the fault and of the clients of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Placement {
    /// The fault.
    pub fault: FaultSpec,
    /// The members that the clients use, as typed; `target` wherever that was the slow member.
    pub attachment: Attachment,
    /// Relation of these members to the fault.
    pub clients: Clients,
    /// Where the clients' connections start.
    pub client_at: ClientPlace,
}

impl Placement {
    /// Derives the placement from a run's manifest; `None` for a run without a fault. This function alone decides which
    /// runs are in the table.
    ///
    /// # Errors
    /// The reason why a run with a fault has no place in the table, to be printed after its name.
    pub fn of(run: &Listed) -> Result<Option<Self>, &'static str> {
        let manifest = &run.manifest;
        let Some(fault) = manifest.spec.with_used_mechanisms(&run.faults).fault else { return Ok(None) };
        if !manifest.knows("spec.fault.target") || !manifest.knows("spec.workload.attachment") {
            return Err("its fault target or the member its clients used is unknown");
        }
        if !manifest.spec.also.is_empty() {
            return Err("it has more than one fault");
        }
        let typed = &manifest.spec.workload.attachment;
        let member = match typed {
            Attachment::Leader => manifest.leaders.start.filter(|leader| *leader < manifest.cluster.members.len()),
            Attachment::Follower => manifest.follower_at_start(),
            Attachment::Member(name) => manifest.cluster.members.iter().position(|member| member.name == *name),
            Attachment::RoundRobin
            | Attachment::Balanced
            | Attachment::Pinned
            | Attachment::Target
            | Attachment::HealthyFollower => None,
        };
        let is_hit = member.is_some_and(|member| manifest.fault_targets.contains(&member));
        let clients = match typed {
            _ if is_hit || fault.target == Target::All => Clients::Slow,
            Attachment::Target => Clients::Slow,
            Attachment::RoundRobin | Attachment::Balanced | Attachment::Pinned => Clients::All,
            Attachment::Leader | Attachment::Follower | Attachment::Member(_) | Attachment::HealthyFollower => {
                Clients::Healthy
            }
        };
        let attachment = if is_hit { Attachment::Target } else { typed.clone() };
        let client_at = manifest.spec.workload.client_at.clone();
        Ok(Some(Self { fault, attachment, clients, client_at }))
    }

    /// Order for reading.
    fn place(&self) -> (usize, usize, usize, [String; 3], usize, String) {
        let FaultSpec { target, scope, peer, direction, .. } = &self.fault;
        let of_target = match target {
            Target::Leader => 0,
            Target::Follower | Target::OtherFollower => 1,
            Target::Member(_) | Target::Used | Target::Zone { .. } => 2,
            Target::AllButLeader => 3,
            Target::All => 4,
        };
        let of_attachment = match self.attachment {
            Attachment::Target => 0,
            Attachment::HealthyFollower | Attachment::Follower => 1,
            Attachment::Leader => 2,
            Attachment::Member(_) => 3,
            Attachment::RoundRobin => 4,
            Attachment::Balanced => 5,
            Attachment::Pinned => 6,
        };
        let peer = peer.as_ref().map_or(String::new(), ToString::to_string);
        let names = [target.to_string(), peer, self.client_at.to_string()];
        (of_target, *scope as usize, *direction as usize, names, of_attachment, self.attachment.to_string())
    }
}

/// Says which runs with a fault cannot be placed, and why.
pub fn warnings(analysis: &Analysis) -> impl Iterator<Item = String> {
    analysis.listed().filter_map(|run| Some(format!("skipped {}: {}", run.run, Placement::of(run).err()?)))
}

/// The repeats of a placement.
struct Group<'a> {
    placement: Placement,
    /// The condition without what a row shows itself: the fault's target and traffic, and the members that clients use.
    setting: Condition,
    /// How the setting differs from others with the same sweep and fault.
    differences: Vec<String>,
    repeats: Repeats<'a>,
    /// The logarithms of the ratios, in the order of [`METRICS`]; `None` if a run has no ratio, or a ratio of 0.
    logs: [Option<Contrast>; METRICS.len()],
}

impl Group<'_> {
    /// Returns the share that was not acknowledged, under the fault and in the reference.
    fn not_ok_shares(&self) -> (Option<f64>, Option<f64>) {
        (self.repeats.value(Metric::NotOkShare), self.repeats.reference(Metric::NotOkShare))
    }

    fn interval(&self) -> Option<IntervalKind> {
        // Between-run where one of them is.
        self.logs.iter().flatten().filter_map(IntervalKind::from_contrast).min()
    }

    fn shares_heading(&self, other: &Group<'_>) -> bool {
        let [a, b] = [self.repeats.first(), other.repeats.first()]
            .map(|row| (&row.run.factors.sweep, &row.run.factors.fault, row.compared));
        a == b && self.placement.client_at == other.placement.client_at
    }

    /// Whether its clients use these members, and the leader did not change.
    fn is_steady_at(&self, clients: Clients) -> bool {
        self.placement.clients == clients && self.repeats.leader_changes() == 0
    }
}

/// Returns the group that differs only in that its clients use healthy members. Clients at a follower are preferred to
/// those at the leader, which is faster anyway.
fn healthy_group<'a, 'b>(group: &Group<'_>, groups: &'a [Group<'b>]) -> Option<&'a Group<'b>> {
    groups.iter().find(|other| {
        other.is_steady_at(Clients::Healthy)
            && other.shares_heading(group)
            && other.placement.fault == group.placement.fault
            && other.setting == group.setting
            && other.repeats.first().kind() == group.repeats.first().kind()
    })
}

fn setting(run: &RunAnalysis) -> Condition {
    let mut setting = Condition::clone(&run.factors.condition);
    setting.setup.workload.attachment = Attachment::RoundRobin;
    for fault in &mut setting.faults {
        let FaultSpec { target, scope, peer, direction, .. } = FaultSpec::new(fault.effect, Target::Leader);
        *fault = FaultSpec { target, scope, peer, direction, ..fault.clone() };
    }
    setting
}

/// Groups the runs that have a placement, in reading order.
fn groups(analysis: &Analysis) -> PolarsResult<Vec<Group<'_>>> {
    let mut placed = Vec::new();
    for run in analysis.selected() {
        let Ok(Some(placement)) = Placement::of(&run.listed) else { continue };
        let during = comparisons(analysis, run).into_iter().filter(|row| row.compared != Compared::AfterBefore);
        placed.extend(during.map(|row| (row, placement.clone())));
    }
    let keys = keys!(&placed, |(row, placement)| {
        "cohort" => analysis.design().cohort_id(row.run.id),
        "placement" => format!("{placement:?}"),
        "role" => row.run.factors.role.as_str(),
        "kind" => row.kind(),
        "compared" => row.compared.as_str(),
        "leader_changed" => row.run.has_leader_change(),
    })?;
    let mut groups = Vec::new();
    for runs in group_items(&placed, &keys)? {
        let placement = runs[0].1.clone();
        let repeats = Repeats::new(runs.into_iter().map(|(row, _)| row).collect());
        let logs = METRICS.map(|metric| repeats.contrast(metric, Scale::Logarithm));
        groups.push(Group { placement, setting: setting(repeats.first().run), differences: Vec::new(), repeats, logs });
    }
    groups.sort_by(|a, b| {
        let [a, b] = [a, b].map(|Group { placement, setting, repeats, .. }| {
            let Comparison { run, compared, .. } = repeats.first();
            let sweep = (&run.factors.sweep, run.factors.role != Role::Experiment);
            (sweep, placement.fault.effect, compared.as_str(), setting, (placement.place(), run.has_leader_change()))
        });
        a.0.cmp(&b.0)
            .then_with(|| effect_order(a.1, b.1))
            .then(a.2.cmp(b.2))
            .then_with(|| a.3.order(b.3))
            .then(a.4.cmp(&b.4))
    });
    for rivals in group(&mut groups, |a, b| a.shares_heading(b)) {
        let differences = describe_differences(rivals.iter().map(|rival| &rival.setting));
        rivals.into_iter().zip(differences).for_each(|(rival, differences)| rival.differences = differences);
    }
    Ok(groups)
}
