//! What the model keeps of one run.

use std::sync::{Mutex, MutexGuard};

use analyze_read::load::{Factors, Listed, RunInfo};
use findings::SetupLimit;
use findings::app::AppSummary;
use findings::cluster::leader_periods::{Change, reelections_ns};
use findings::cluster::status_replies::Unsampled;
use findings::design::{Elections, ExperimentName, RatioTo, RunFacts, RunId};
use findings::distortion::{Distortion, phase_ns};
use findings::log_gaps::LogGaps;
use findings::recording::Recording;
use polars::prelude::DataFrame;
use run_folder::AppRow;
use run_folder::leaders::LeaderChange;
use run_folder::manifest::Role;
use run_folder::other_clients::OtherClients;
use run_folder::phases::{Phase, Phases};

use super::Requested;
use crate::check::Finding;
use crate::per_run::causes::CausesRow;
use crate::per_run::closed_loop::ClosedLoop;

use crate::per_run::detection::DetectionRow;
use crate::per_run::disk_latency::DiskHistogram;
use crate::per_run::interrupted::InterruptedRequests;
use crate::per_run::latency::LatencyRow;

use crate::per_run::recovery::RunRecovery;
use crate::per_run::recovery::curve::CurveRow;
use crate::per_run::samples::{MemberPhaseRow, MemberSecond, RoleRow};
use crate::per_run::summary::{Summary, SummaryRow, main_kind_of};
use crate::per_run::throughput::{PhaseRate, ThroughputRow};
use crate::per_run::undisturbed::UndisturbedPhase;
use crate::sql::factors::Setting;

/// A run, reduced to its results.
#[derive(Debug, Clone)]
pub struct RunAnalysis {
    /// Its index in the analysis.
    pub id: RunId,
    /// Equal for selected runs exactly if they are repeats.
    pub experiment: ExperimentName,
    /// Its family, with what tells its setup from those of the family's other runs.
    pub family_name: String,
    /// Its manifest and faults.
    pub listed: Listed,
    /// What it is grouped and compared by.
    pub factors: Factors,
    /// Its phases and members.
    pub info: RunInfo,
    /// False if it was loaded only as a reference for other runs.
    pub is_selected: bool,
    /// See [`findings::cluster::ClusterHistory::leader_changes`].
    pub leader_changes: Vec<LeaderChange>,
    /// Elections and times without a leader, including those that the same leader followed.
    pub leader_losses: Vec<Change>,
    /// How the most similar baseline of its folder differs from it, if one does and references were requested.
    pub unused_baseline: Option<String>,
    /// What its recording lacks.
    pub gaps: Gaps,
    /// Its tables.
    pub results: Results,
}

/// What a recording lacks. Requests without a response are counted in each row of the summary.
#[derive(Debug, Clone, Default)]
pub struct Gaps {
    /// When the operations end, if that is before the planned end of the run.
    pub cut_off_ns: Option<i64>,
    /// The requests that were in flight when the run was stopped.
    pub interrupted: Option<InterruptedRequests>,
    /// When samples of members are missing.
    pub unsampled: Unsampled,
    /// See [`findings::cluster::ClusterHistory::has_open_election`].
    pub has_open_election: bool,
    /// Whether some member's disk metrics do not cover the fault. Only [`super::Need::Causes`] sets it.
    pub lacks_scrapes: bool,
}

/// The tables of a run. Each can be read only if its [`super::Need`] was stated.
#[derive(Debug, Clone, Default)]
pub struct Results {
    /// By the phases of [`RunAnalysis::compared_info`].
    pub summary: Requested<Summary>,
    /// Takes the place of `summary` with `--by` or `--where`.
    pub groups: Vec<Summary>,
    /// `None` without an application.
    pub app: Requested<Option<AppSummary>>,
    /// The application's rows, if there is one.
    pub app_rows: Requested<Option<Vec<AppRow>>>,
    /// The members' metrics before and during the fault.
    pub causes: Requested<Vec<CausesRow>>,
    /// The distributions of latency.
    pub cdf: Requested<DataFrame>,
    /// The results of the consistency checks.
    pub checks: Requested<Vec<Finding>>,
    /// What the totals of a closed loop can hide.
    pub closed_loop: Requested<ClosedLoop>,
    /// Each member's backend commits.
    pub commits: Requested<Vec<DiskHistogram>>,
    /// When the fault was noticed.
    pub detection: Requested<DetectionRow>,

    /// Each member's WAL fsyncs.
    pub fsyncs: Requested<Vec<DiskHistogram>>,
    /// Latency in bins of time.
    pub latency: Requested<Vec<LatencyRow>>,
    /// Latency in bins that are cut at the faults.
    pub latency_line: Requested<Vec<LatencyRow>>,
    /// See [`findings::log_gaps`].
    pub log_gaps: Requested<LogGaps>,
    /// What the plot of members shows.
    pub members: Requested<MemberSeries>,
    /// What became of leases, the lock and watches.
    pub other_clients: Requested<OtherClients>,
    /// The acknowledged requests that did nothing.
    pub no_ops: Requested<findings::NoOps>,
    /// The throughput of each phase.
    pub rates: Requested<Vec<PhaseRate>>,
    /// The main kind is last.
    pub recovery: Requested<Vec<RunRecovery>>,
    /// Throughput and backlog around the fault's end.
    pub recovery_curve: Requested<Vec<CurveRow>>,
    /// What findings are computed from.
    pub recording: Requested<Recording>,
    /// Empty for a run with a fault.
    pub settings: Requested<Vec<Setting>>,
    pub(crate) setup_limit: Requested<Option<SetupLimit>>,
    /// Throughput in bins of time.
    pub throughput: Requested<Vec<ThroughputRow>>,
    /// Throughput in bins that are cut at the faults.
    pub throughput_line: Requested<Vec<ThroughputRow>>,
    /// The undisturbed seconds of phases.
    pub undisturbed: Requested<Vec<UndisturbedPhase>>,
}

/// Gives a thread access to the results. In an assignment to a field, the value is computed before the lock is taken.
pub(super) fn lock(results: &Mutex<Results>) -> MutexGuard<'_, Results> {
    results.lock().expect("no thread panics in an assignment")
}

/// The time series of a run's members.
#[derive(Debug, Clone)]
pub struct MemberSeries {
    /// Names of the members, in the manifest's order.
    pub members: Vec<String>,
    /// Members that the fault hit.
    pub targets: Vec<String>,
    /// The clients' latency over time.
    pub latency: Vec<LatencyRow>,
    /// Each member's metrics by second.
    pub seconds: Vec<MemberSecond>,
    /// The same by phase.
    pub phases: Vec<MemberPhaseRow>,
    /// Each member's roles over time.
    pub roles: Vec<RoleRow>,
}

impl RunAnalysis {
    /// Creates a selected run without results.
    pub fn new(listed: Listed, factors: Factors, info: RunInfo) -> Self {
        Self {
            id: 0,
            experiment: ExperimentName::new(&factors),
            family_name: factors.family.clone(),
            listed,
            factors,
            info,
            is_selected: true,
            leader_changes: Vec::new(),
            leader_losses: Vec::new(),
            unused_baseline: None,
            gaps: Gaps::default(),
            results: Results::default(),
        }
    }

    /// Returns the name of the run folder.
    pub fn name(&self) -> &str {
        &self.listed.run
    }

    /// Whether the samples show another member becoming the leader.
    pub fn has_leader_change(&self) -> bool {
        !self.leader_changes.is_empty()
    }

    /// Returns the times of the elections that the previous leader won again, after the warm-up.
    pub fn reelections_ns(&self) -> impl Iterator<Item = i64> {
        reelections_ns(&self.leader_losses)
    }

    pub(super) fn facts(&self) -> RunFacts {
        let elections = Elections::new(self.has_leader_change(), self.reelections_ns().next().is_some());
        RunFacts { factors: self.factors.clone(), elections, is_selected: self.is_selected }
    }

    /// Returns what the time under its fault is compared with.
    pub fn ratio_to(&self) -> RatioTo {
        let has_before = self.factors.fault.is_none() || self.info.phases.parts().contains(&Phase::Before);
        if has_before { RatioTo::Before } else { RatioTo::Baselines }
    }

    /// Whether it is an experiment of a sweep that has no fault, and so is compared with the other such experiments.
    pub fn is_benchmark(&self) -> bool {
        self.factors.fault.is_none() && self.factors.role == Role::Experiment
    }

    /// Returns what follows the words "no baseline"; empty if there is nothing to add.
    pub fn describe_unused_baseline(&self) -> String {
        let remark =
            self.unused_baseline.as_ref().map(|difference| format!(" (the most similar one has {difference})"));
        remark.unwrap_or_default()
    }

    /// Whether operations are known to become due regardless of earlier responses.
    pub fn is_open_loop(&self) -> bool {
        self.listed.manifest.is_open_loop()
    }

    /// Returns the share of a phase in which other programs or the load generator may have slowed requests down.
    pub fn disturbed_share(&self, phase: Phase) -> f64 {
        let phases = &self.info.phases;
        Distortion::new(&self.listed.manifest, phases).disturbed_share(&phase_ns(phases, phase))
    }

    /// Whether the recording lasted until every request of a phase had a response or had timed out.
    pub fn covers(&self, phase: Phase) -> bool {
        let end_ns = self.info.phases.end_of(phase).unwrap_or(i64::MAX);
        self.gaps
            .cut_off_ns
            .is_none_or(|cut_off_ns| end_ns.saturating_add((self.info.deadline_ms * 1e6) as i64) < cut_off_ns)
    }

    /// Returns the run with the phases that are compared with each other. Without a fault they are its thirds, which
    /// show the noise.
    pub fn compared_info(&self) -> RunInfo {
        let mut info = self.info.clone();
        if self.factors.fault.is_none() {
            info.phases = Phases::middle_third(self.listed.manifest.spec.workload.warm_up_ms, info.phases.end_ns());
        }
        info
    }

    /// Returns the summary by the run's real phases, as `analyze summary` prints it.
    pub fn summary_rows(&self) -> impl Iterator<Item = &SummaryRow> {
        let rows = self.results.summary.rows.iter();
        rows.filter(|row| self.factors.fault.is_some() || matches!(row.phase, Phase::WarmUp | Phase::All))
    }

    /// Returns the kind of operation that stands for all its requests.
    pub fn main_kind(&self) -> &str {
        main_kind_of(self.summaries().map(Summary::main_kind))
    }

    /// Returns the summary of the whole run, or of each of its groups.
    pub fn summaries(&self) -> impl Iterator<Item = &Summary> {
        self.results.groups.iter().chain(self.results.summary.if_requested()).filter(|summary| !summary.rows.is_empty())
    }
}
