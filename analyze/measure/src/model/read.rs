//! Reduces the files of one run to the results that a command needs.

use std::collections::{BTreeMap, HashSet};

use analyze_read::Result;
use analyze_read::load::Run;
use findings::cluster::ClusterHistory;
use findings::members::Member;
use polars::prelude::*;
use run_folder::manifest::Role;

use run_folder::sample::etcd::{BACKEND_COMMIT, WAL_FSYNC};

use super::{MemberSeries, Requested, RunAnalysis};
use crate::check::{check_responses, check_run};
use crate::grouped::{self, Grouping, PooledRun};
use crate::per_run::closed_loop::ClosedLoop;
use crate::per_run::disk_latency::DiskHistogram;
use crate::per_run::interrupted::{self, InterruptedRequests};

use crate::per_run::recovery::{self, Rule, curve};
use crate::per_run::summary::{self, Summary};
use crate::per_run::time_bins::{Bins, LatencyBins, TimeRange};
use crate::per_run::{
    ALL_KINDS, KindDetail, NS_PER_S, causes, cdf, closed_loop, detection, latency, samples, throughput, undisturbed,
};
use crate::sql::factors::settings;

/// A part of the model that is computed only on request. Most fill the field of [`super::Results`] with their name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "named after their fields")]
pub enum Need {
    /// Baselines and controls, even if they are not selected.
    References,
    /// [`super::Analysis::missing`].
    MissingRuns,
    Summary,
    /// The summary's intervals within the run.
    Intervals,
    App,
    AppRows,
    Causes,
    Cdf,
    /// Only the rows of [`Self::Cdf`] that plots draw.
    CdfLine,
    /// All checks.
    Checks,
    /// Only the checks that can find a wrong answer.
    ResponseChecks,
    ClosedLoop,
    Detection,
    /// The histograms of fsyncs and commits.
    Disks,

    Latency,
    /// Latency in bins that are cut at the faults.
    LatencyLine,
    LogGaps,
    Members,
    NoOps,
    OtherClients,
    Rates,
    /// What findings are computed from.
    Recording,
    /// Its outages and recovery.
    RecordedRecovery,
    Recovery,
    RecoveryCurve,
    Settings,
    SetupLimit,
    Throughput,
    /// Throughput in bins that are cut at the faults.
    ThroughputLine,
    Undisturbed,
}

impl Need {
    /// What the findings about requests are computed from.
    pub const ANSWERS: &[Self] =
        &[Self::References, Self::Summary, Self::Intervals, Self::SetupLimit, Self::Recording, Self::MissingRuns];

    /// Returns the columns of `operations` that it reads.
    fn columns(self) -> &'static [&'static str] {
        match self {
            Self::Summary | Self::Intervals | Self::Cdf | Self::CdfLine => &summary::COLUMNS_NEEDED,
            Self::Recovery | Self::RecoveryCurve => &recovery::COLUMNS_NEEDED,
            Self::ClosedLoop | Self::Undisturbed => &closed_loop::COLUMNS_NEEDED,
            Self::Detection => &detection::COLUMNS_NEEDED,
            Self::Latency | Self::LatencyLine | Self::Members => &latency::COLUMNS_NEEDED,
            Self::Rates | Self::Throughput | Self::ThroughputLine => &throughput::COLUMNS_NEEDED,
            _ => &[],
        }
    }
}

/// What a command needs of the model, with the options that shape it.
#[derive(Debug, Clone)]
pub struct Needs {
    /// The parts to compute.
    pub parts: Vec<Need>,
    /// The kinds of operation that get intervals and a recovery.
    pub kinds: KindDetail,
    /// The groups that are summarised in place of whole runs.
    pub grouping: Option<Grouping>,
    /// What counts as recovered.
    pub recovery: Rule,
    /// Returns the length of the latency bins of runs that are drawn together.
    pub bin_ns: fn(&[Run]) -> i64,
    /// The time that latency and throughput are binned for.
    pub range: TimeRange,
    /// Parts that are too large to hold for every selected run, with the names of the runs that get them.
    pub limited_parts: BTreeMap<Need, HashSet<String>>,
}

impl Needs {
    /// Requests these parts with default options.
    pub fn new(parts: &[Need]) -> Self {
        Self {
            parts: parts.to_vec(),
            kinds: KindDetail::Each,
            grouping: None,
            recovery: Rule::default(),
            bin_ns: |_| NS_PER_S,
            range: TimeRange::default(),
            limited_parts: BTreeMap::new(),
        }
    }

    /// Requests everything that findings are computed from.
    pub fn for_findings(recovery: Rule) -> Self {
        use Need::*;
        let parts = [Need::ANSWERS, &[RecordedRecovery, ResponseChecks, NoOps, Causes]].concat();
        Self { recovery, kinds: KindDetail::Total, ..Self::new(&parts) }
    }

    /// Requests what the findings about all requests together are computed from.
    pub fn for_totals() -> Self {
        Self { kinds: KindDetail::Total, ..Self::new(Need::ANSWERS) }
    }

    pub(super) fn has(&self, need: Need) -> bool {
        self.parts.contains(&need)
    }

    /// Whether only the summary reads the operations, so that they need not all be in memory.
    fn can_stream(&self) -> bool {
        let has_intervals = self.has(Need::Recording) && self.kinds == KindDetail::Total;
        let mut others = self.parts.iter().filter(|need| !matches!(need, Need::Summary | Need::Intervals));
        self.has(Need::Summary) && has_intervals && others.all(|need| need.columns().is_empty())
    }
}

/// The bins of time that all runs share.
struct SharedBins<'a> {
    latency: LatencyBins<'a>,
    latency_line: Bins,
    throughput: Bins,
    throughput_line: Bins,
}

/// Reads the selected runs and their references.
pub(super) struct Reader<'a> {
    needs: &'a Needs,
    bins: SharedBins<'a>,
}

impl<'a> Reader<'a> {
    pub(super) fn new(selected: &'a [Run], needs: &'a Needs) -> Self {
        let bins = SharedBins {
            latency: needs.range.latency_bins((needs.bin_ns)(selected), selected),
            latency_line: needs.range.latency_line_bins(selected),
            throughput: needs.range.throughput_bins(selected),
            throughput_line: needs.range.throughput_line_bins(selected),
        };
        Self { needs, bins }
    }

    pub(super) fn read_selected(&self, run: &Run) -> Result<RunAnalysis> {
        self.read(run, |need| self.needs.limited_parts.get(need).is_none_or(|runs| runs.contains(&run.listed.run)))
    }

    /// Reads only what other runs are compared with.
    pub(super) fn read_reference(&self, run: &Run) -> Result<RunAnalysis> {
        use Need::*;
        let analysis = self.read(run, |need| match need {
            Summary | Intervals | App | Causes | Cdf | CdfLine | ClosedLoop | Recording | Disks | Undisturbed => true,
            // Plots draw baselines behind a whole-run fault.
            Latency | LatencyLine | Rates | ThroughputLine => run.factors.role == Role::Baseline,
            _ => false,
        })?;
        Ok(RunAnalysis { is_selected: false, ..analysis })
    }

    fn read(&self, run: &Run, is_wanted: impl Fn(&Need) -> bool) -> Result<RunAnalysis> {
        let Needs { kinds, recovery, bin_ns, range, .. } = *self.needs;
        let parts: Vec<Need> = self.needs.parts.iter().copied().filter(is_wanted).collect();
        let grouping = self.needs.grouping.clone();
        read(run, &self.bins, &Needs { kinds, grouping, recovery, bin_ns, range, ..Needs::new(&parts) })
    }
}

fn read(run: &Run, bins: &SharedBins<'_>, needs: &Needs) -> Result<RunAnalysis> {
    let mut analysis = RunAnalysis::new(run.listed.clone(), run.factors.clone(), run.facts_beforehand()?);
    let cluster = run.cluster(&analysis.info.phases)?;
    analysis.leader_changes.clone_from(&cluster.leader_changes);
    analysis.leader_losses.clone_from(&cluster.leadership.changes);
    analysis.gaps.unsampled = cluster.leadership.unsampled.clone();
    analysis.gaps.has_open_election = cluster.has_open_election(analysis.info.phases.end_ns());
    if run.factors.is_failed {
        analysis.gaps.interrupted = InterruptedRequests::find(run.operations(&interrupted::COLUMNS_NEEDED)?)?;
    }

    // The checks stream every column. They come first, so that their history and the frame below are never held together.
    let mut samples = None;
    if needs.has(Need::Checks) {
        analysis.results.checks = check_run(run, samples.insert(run.samples(&samples::COLUMNS_NEEDED)?))?.into();
    } else if needs.has(Need::ResponseChecks) {
        analysis.results.checks = check_responses(run)?.into();
    }
    run.release_memory();
    if needs.has(Need::Recording) {
        let rule = needs.has(Need::RecordedRecovery).then_some(needs.recovery);
        analysis.results.recording =
            run.recording(analysis.info.phases, &cluster, needs.has(Need::Intervals), rule)?.into();
    }
    run.release_memory();
    if let Some(grouping) = &needs.grouping {
        analysis.results.groups =
            grouped::delta::summarise(&PooledRun { run, info: analysis.compared_info() }, grouping)?;
    }

    let columns: PlIndexSet<&str> = needs.parts.iter().flat_map(|need| need.columns()).copied().collect();
    let mut ends = Ends::default();
    let mut operations = DataFrame::empty();
    if needs.can_stream() {
        let info = analysis.compared_info();
        let mut parts = summary::Parts::new(&info);
        run.operations_in_parts(&summary::COLUMNS_NEEDED, usize::MAX, &mut |part| {
            ends.add(part);
            parts.add(part)
        })?;
        analysis.results.summary = Summary { rows: parts.rows(), ..Summary::default() }.into();
    } else if !columns.is_empty() {
        operations = run.operations(&columns.into_iter().collect::<Vec<_>>())?;
        ends.add(&operations);
    }
    let has_samples = [Need::Causes, Need::Detection, Need::Disks, Need::Members].iter().any(|&need| needs.has(need));
    let samples = match samples {
        None if has_samples => run.samples(&samples::COLUMNS_NEEDED)?,
        read => read.unwrap_or_default(),
    };
    let rows = RawRows { run, operations, samples, cluster };
    analysis.gaps.cut_off_ns = rows.cut_off_ns(&analysis, ends);
    for &need in &needs.parts {
        rows.compute(need, needs, bins, &mut analysis)?;
    }
    Ok(analysis)
}

/// When the operations of a run ended.
#[derive(Debug, Clone, Copy, Default)]
struct Ends {
    first_ns: Option<i64>,
    last_ns: Option<i64>,
    count: usize,
}

impl Ends {
    /// Does nothing if the column was not read.
    fn add(&mut self, operations: &DataFrame) {
        if let Ok(ends_ns) = operations.column("end_ns").and_then(Column::i64) {
            self.first_ns = self.first_ns.into_iter().chain(ends_ns.min()).min();
            self.last_ns = self.last_ns.max(ends_ns.max());
            self.count += ends_ns.len();
        }
    }
}

/// The raw rows of a run.
struct RawRows<'a> {
    run: &'a Run,
    operations: DataFrame,
    samples: DataFrame,
    cluster: ClusterHistory,
}

impl RawRows<'_> {
    fn compute(&self, need: Need, needs: &Needs, bins: &SharedBins<'_>, analysis: &mut RunAnalysis) -> Result<()> {
        let Self { run, operations, samples, cluster } = self;
        let leadership = &cluster.leadership;
        let compared = &analysis.compared_info();
        let is_open_loop = analysis.is_open_loop();
        let RunAnalysis { factors, info, leader_changes, gaps, results, .. } = analysis;
        match need {
            Need::References | Need::MissingRuns | Need::Intervals | Need::Checks | Need::ResponseChecks => {}
            Need::Recording | Need::RecordedRecovery => {}
            Need::Summary => {
                if !needs.can_stream() {
                    results.summary = Summary::new(operations, compared)?.into();
                }
                let kind = results.summary.main_kind().to_owned();
                let needs_only_total = needs.kinds == KindDetail::Total || kind != ALL_KINDS;
                if let Some(recording) = results.recording.if_requested().filter(|_| needs_only_total) {
                    results.summary.set_intervals(&kind, &recording.intervals);
                } else if needs.has(Need::Intervals) {
                    let pacing = run.listed.manifest.spec.workload.pacing;
                    results.summary.add_intervals(
                        operations,
                        compared,
                        factors.fault.is_none(),
                        pacing,
                        needs.kinds,
                    )?;
                }
                if let Some(others) = run.not_of_mix(&summary::COLUMNS_NEEDED)? {
                    results.summary.rows.extend(summary::rows_without_total(&others, compared)?);
                }
            }
            Need::App => results.app = run.app_summary(info.phases)?.into(),
            Need::AppRows => results.app_rows = run.has_app().then(|| run.app_rows()).transpose()?.into(),
            Need::Causes => {
                let manifest = &run.listed.manifest;
                let scene = causes::Scene {
                    facts: compared,
                    factors,
                    leader_changes: leader_changes.len(),
                    members: &manifest.cluster.members,
                    targets: &manifest.fault_targets,
                    leader: manifest.leaders.injection.or(manifest.leaders.start),
                    leadership,
                };
                results.causes = causes::rows(samples, &scene)?.into();
                let disks = DiskHistogram::by_member(samples, WAL_FSYNC, info.members.len())?;
                let fault_ns = compared.phases.window().map_or(0..0, |window| window.from_ns..window.to_ns);
                gaps.lacks_scrapes = disks.iter().any(|disk| !disk.covers(&fault_ns));
            }
            Need::Cdf => results.cdf = cdf::table(operations, info, KindDetail::Each)?.into(),
            Need::CdfLine => results.cdf = cdf::table(operations, info, KindDetail::Total)?.into(),
            Need::ClosedLoop => results.closed_loop = ClosedLoop::new(operations, &run.listed, info)?.into(),
            Need::Detection => {
                let context = detection::Context { factors, leader_changes, leader_losses: &leadership.changes };
                results.detection = detection::row(operations, samples, compared, &context)?.into();
            }
            Need::Disks => {
                results.fsyncs = DiskHistogram::by_member(samples, WAL_FSYNC, info.members.len())?.into();
                results.commits = DiskHistogram::by_member(samples, BACKEND_COMMIT, info.members.len())?.into();
            }
            Need::Settings => results.settings = settings(run).into(),
            Need::SetupLimit => results.setup_limit = run.setup_limit(cluster.resources)?.into(),
            Need::Latency => results.latency = latency::rows(operations, info, &bins.latency.divide(info))?.into(),
            Need::LatencyLine => {
                let bins = bins.latency_line.cut_at_faults(&run.listed, info);
                results.latency_line = latency::rows(operations, info, &bins)?.into();
            }
            Need::Members => {
                /// Latency in shorter bins could not be compared with samples taken once a second.
                const BIN_NS_MIN: i64 = 100_000_000;
                let bin_ns = (needs.bin_ns)(std::slice::from_ref(run)).max(BIN_NS_MIN);
                let mut seconds = samples::rows(samples, leadership, info, &run.listed.manifest.cluster.members)?;
                let phases = samples::by_phase(&seconds, info);
                if needs.range.is_zoomed() {
                    let span_ns = Bins { range: needs.range, ..Bins::SECONDS }.span_ns(info.phases.end_ns());
                    seconds.retain(|row| span_ns.contains(&(row.second * NS_PER_S)));
                }
                let manifest = &run.listed.manifest;
                results.members = Requested::from(MemberSeries {
                    members: info.members.clone(),
                    targets: manifest
                        .fault_targets
                        .iter()
                        .map(|&index| manifest.member_name(index).to_owned())
                        .collect(),
                    latency: latency::rows(
                        operations,
                        info,
                        &needs.range.latency_bins(bin_ns, std::slice::from_ref(run)).divide(info),
                    )?,
                    phases,
                    seconds,
                    roles: samples::roles(&leadership.role_periods, info),
                });
            }
            Need::LogGaps => results.log_gaps_ns = run.log_gaps(&info.phases)?.into(),
            Need::Undisturbed => results.undisturbed = undisturbed::phases(operations, &run.listed, info)?.into(),
            Need::NoOps => results.no_ops = run.no_ops()?.into(),
            Need::OtherClients => results.other_clients = run.other_clients()?.into(),
            Need::Rates => results.rates = throughput::by_phase(operations, info)?.into(),
            Need::Recovery => {
                let others = run.other_recoveries(&compared.phases, &needs.recovery)?;
                let members = &Member::list(&run.listed.manifest, &run.listed.faults);
                let context = recovery::Context { is_open_loop, leadership, members, others, kinds: needs.kinds };
                results.recovery = recovery::rows(operations, compared, &context, &needs.recovery)?.into();
            }
            Need::RecoveryCurve => results.recovery_curve = curve::rows(operations, compared, &needs.recovery)?.into(),
            Need::Throughput => {
                let bins = bins.throughput.divide(info);
                results.throughput = throughput::rows(operations, info, bins)?.into();
            }
            Need::ThroughputLine => {
                let bins = bins.throughput_line.cut_at_faults(&run.listed, info);
                results.throughput_line = throughput::rows(operations, info, bins)?.into();
            }
        }
        Ok(())
    }

    /// Returns when the operations end, if the run was planned to go on.
    fn cut_off_ns(&self, analysis: &RunAnalysis, ends: Ends) -> Option<i64> {
        /// Random arrivals leave a pause of this many mean intervals once in 500 million runs.
        const PAUSE_INTERVALS: i64 = 20;
        const PAUSE_MIN_NS: i64 = 500_000_000;
        let manifest = &self.run.listed.manifest;
        let workload = &manifest.spec.workload;
        let end_ns = analysis.info.phases.end_ns();
        if manifest.imported.is_some() {
            return None;
        }
        let planned_ns = match (workload.operations, workload.duration_ms) {
            (Some(count), _) if analysis.factors.is_failed && manifest.rows.operations < count => i64::MAX,
            (None, Some(duration_ms)) => (duration_ms as i64).saturating_mul(1_000_000),
            _ => end_ns,
        };
        if self.run.is_recovered() || end_ns < planned_ns - PAUSE_MIN_NS {
            return Some(end_ns);
        }
        // With --of, other kinds may have gone on.
        if self.run.of_kind.is_some() {
            return None;
        }
        let last_ns = ends.last_ns?;
        let pause_ns =
            (last_ns.saturating_sub(ends.first_ns?) / (ends.count as i64 - 1).max(1)).saturating_mul(PAUSE_INTERVALS);
        (last_ns < end_ns - pause_ns.max(PAUSE_MIN_NS)).then_some(last_ns)
    }
}
