//! Reduces the files of one run to the results that a command needs.

use std::collections::{BTreeMap, HashSet};

use analyze_read::load::{Run, RunInfo};
use analyze_read::{Result, memory};
use findings::NoOpCounter;
use findings::bootstrap::Bootstrap;
use findings::cluster::ClusterHistory;
use findings::members::{Member, slow_members};
use findings::recording::RecordingOptions;
use polars::prelude::*;
use run_folder::manifest::Role;

use run_folder::sample::etcd::{BACKEND_COMMIT, WAL_FSYNC};

use super::{MemberSeries, Requested, RunAnalysis};
use crate::check::{check_responses, check_run};
use crate::grouped::{self, Grouping, PooledRun};
use crate::per_run::closed_loop::ClosedLoop;
use crate::per_run::disk_latency::DiskHistogram;
use crate::per_run::interrupted::{self, InterruptedRequests};

use crate::per_run::latency::{LatencyRow, Onsets};
use crate::per_run::recovery::{self, Rule, curve};
use crate::per_run::summary::{self, Summary};
use crate::per_run::time_bins::{Bins, RunBins, TimeRange};
use crate::per_run::{
    ALL_KINDS, KindDetail, NS_PER_S, causes, cdf, closed_loop, detection, latency, samples, throughput, undisturbed,
};
use crate::sql::factors::settings;

/// An upper estimate for a run with all parts that are [`Need::is_small`].
const SMALL_PARTS_BYTES: usize = 150_000;

/// A part of the model that is computed only on request. Most fill the field of [`super::Results`] with their name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs, reason = "named after their fields")]
pub enum Need {
    /// Baselines and controls, even if they are not selected.
    References,
    /// [`super::Analysis::missing`].
    MissingRuns,
    Summary,
    /// The intervals within the run, of the summary and the recording.
    Intervals,
    /// These also for service times.
    ServiceIntervals,
    App,
    AppRows,
    Causes,
    Cdf,
    /// Only the rows of [`Self::Cdf`] that plots draw.
    CdfLine,
    /// All checks.
    Checks,
    /// Only the checks that can find a wrong answer. Either also counts the no-ops.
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

    /// Whether it depends on no other run, and its size hardly on the run's length.
    fn is_small(self) -> bool {
        use Need::*;
        Self::ANSWERS.contains(&self)
            || matches!(self, Causes | Detection | RecordedRecovery | Recovery | ResponseChecks)
    }

    /// Returns the columns of `operations` that it reads.
    fn columns(self) -> &'static [&'static str] {
        match self {
            Self::Cdf | Self::CdfLine | Self::Rates => &summary::COLUMNS_NEEDED,
            Self::Recovery | Self::RecoveryCurve => &recovery::COLUMNS_NEEDED,
            Self::ClosedLoop | Self::Undisturbed => &closed_loop::COLUMNS_NEEDED,
            Self::Detection => &detection::COLUMNS_NEEDED,
            Self::Latency | Self::LatencyLine | Self::Members => &latency::COLUMNS_NEEDED,
            Self::Throughput | Self::ThroughputLine => &throughput::COLUMNS_NEEDED,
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
        let parts =
            [References, Intervals, SetupLimit, Recording, MissingRuns, RecordedRecovery, ResponseChecks, Causes];
        Self { recovery, kinds: KindDetail::Total, ..Self::new(&parts) }
    }

    /// Requests what the findings about all requests together are computed from.
    pub fn for_totals() -> Self {
        Self { kinds: KindDetail::Total, ..Self::new(Need::ANSWERS) }
    }

    pub(super) fn has(&self, need: Need) -> bool {
        self.parts.contains(&need)
    }

    /// Whether the rate and the intervals of each kind are needed. The recording has those of the total.
    fn judges_kinds(&self, summary: &Summary) -> bool {
        self.kinds == KindDetail::Each && (!self.has(Need::Recording) || summary.main_kind() == ALL_KINDS)
    }
}

/// The bins of time that all runs share.
struct SharedBins {
    latency: Bins,
    latency_line: Bins,
    throughput: Bins,
    throughput_line: Bins,
}

/// Reads the selected runs and their references.
pub(super) struct Reader<'a> {
    needs: &'a Needs,
    bins: SharedBins,
}

impl<'a> Reader<'a> {
    pub(super) fn new(selected: &[Run], needs: &'a Needs) -> Self {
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
            Summary | Intervals | ServiceIntervals | Recording | Undisturbed => true,
            App | Causes | Cdf | CdfLine | ClosedLoop | Disks => true,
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
        let needs = Needs { kinds, grouping, recovery, bin_ns, range, ..Needs::new(&parts) };
        if needs.grouping.is_some() || !parts.iter().all(|need| need.is_small()) {
            return read(run, &self.bins, &needs);
        }
        memory::remember(&[run], &(parts, kinds, recovery), |_| SMALL_PARTS_BYTES, || read(run, &self.bins, &needs))
    }
}

fn read(run: &Run, bins: &SharedBins, needs: &Needs) -> Result<RunAnalysis> {
    let mut analysis = RunAnalysis::new(run.listed.clone(), run.factors.clone(), run.info()?);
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
    if needs.has(Need::Checks) || needs.has(Need::ResponseChecks) {
        let mut no_ops = NoOpCounter::new(&run.listed.manifest);
        let checks = if needs.has(Need::Checks) {
            check_run(run, samples.insert(run.samples(&samples::COLUMNS_NEEDED)?), Some(&mut no_ops))?
        } else {
            check_responses(run, &mut no_ops)?
        };
        analysis.results.checks = checks.into();
        analysis.results.no_ops = no_ops.finish().into();
    }
    run.release_memory();
    if needs.has(Need::Summary) {
        analysis.results.summary = summarise(run, &analysis.compared_info(), needs)?.into();
    }
    if needs.has(Need::Recording) {
        let mut summary = analysis.results.summary.if_requested().map(Summary::total_levels);
        if needs.grouping.is_some() {
            // The levels of each group take the place of the run's.
            summary = Some(BTreeMap::new());
        }
        let options = RecordingOptions {
            has_intervals: needs.has(Need::Intervals),
            recovery: needs.has(Need::RecordedRecovery).then_some(needs.recovery),
            summary: summary.as_ref(),
        };
        analysis.results.recording = run.recording(analysis.info.phases, &cluster, options)?.into();
    }
    run.release_memory();
    if let Some(grouping) = &needs.grouping {
        analysis.results.groups =
            grouped::delta::summarise(&PooledRun { run, info: analysis.compared_info() }, grouping)?;
    }

    let mut columns: PlIndexSet<&str> = needs.parts.iter().flat_map(|need| need.columns()).copied().collect();
    if needs.has(Need::Summary) || needs.has(Need::Intervals) {
        columns.insert("end_ns");
    }
    let columns: Vec<&str> = columns.into_iter().collect();
    let operations = if columns.is_empty() { DataFrame::empty() } else { run.operations(&columns)? };
    let has_samples = [Need::Causes, Need::Detection, Need::Disks, Need::Members].iter().any(|&need| needs.has(need));
    let samples = match samples {
        None if has_samples => run.samples(&samples::COLUMNS_NEEDED)?,
        read => read.unwrap_or_default(),
    };
    let rows = RawRows { run, operations, samples, cluster };
    analysis.gaps.cut_off_ns = rows.cut_off_ns(&analysis);
    for &need in &needs.parts {
        rows.compute(need, needs, bins, &mut analysis)?;
    }
    Ok(analysis)
}

fn summarise(run: &Run, info: &RunInfo, needs: &Needs) -> Result<Summary> {
    let mut summary = Summary::read(run, info)?;
    if needs.judges_kinds(&summary) {
        let operations = run.operations(&summary::COLUMNS_NEEDED)?;
        let kinds = if needs.has(Need::Recording) { KindDetail::Parts } else { KindDetail::Each };
        summary.add_rates(&operations, &info.phases, kinds)?;
        if needs.has(Need::Intervals) {
            let pacing = run.listed.manifest.spec.workload.pacing;
            let bootstrap = Bootstrap::new(info.phases, run.factors.fault.is_none(), pacing);
            let bootstrap = bootstrap.with_service_times(needs.has(Need::ServiceIntervals));
            summary.add_intervals(&operations, info, &bootstrap, kinds)?;
        }
    }
    if let Some(others) = run.not_of_mix(&summary::COLUMNS_NEEDED)? {
        summary.add_others(&others, info)?;
    }
    Ok(summary)
}

/// The raw rows of a run.
struct RawRows<'a> {
    run: &'a Run,
    operations: DataFrame,
    samples: DataFrame,
    cluster: ClusterHistory,
}

impl RawRows<'_> {
    fn compute(&self, need: Need, needs: &Needs, bins: &SharedBins, analysis: &mut RunAnalysis) -> Result<()> {
        let Self { run, operations, samples, cluster } = self;
        let leadership = &cluster.leadership;
        let compared = &analysis.compared_info();
        let is_open_loop = analysis.is_open_loop();
        let RunAnalysis { factors, info, leader_changes, gaps, results, .. } = analysis;
        match need {
            Need::References | Need::MissingRuns | Need::Intervals | Need::Checks | Need::ResponseChecks => {}
            Need::Recording | Need::RecordedRecovery | Need::Summary | Need::ServiceIntervals => {}
            Need::App => results.app = run.app_summary(info.phases)?.into(),
            Need::AppRows => results.app_rows = run.has_app().then(|| run.app_rows()).transpose()?.into(),
            Need::Causes => {
                let manifest = &run.listed.manifest;
                let scene = causes::Scene {
                    facts: compared,
                    factors,
                    leader_changes: leader_changes.len(),
                    members: &manifest.cluster.members,
                    targets: &slow_members(manifest, &run.listed.faults),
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
            Need::Latency => results.latency = self.latency(info, bins.latency.divide(info))?.into(),
            Need::LatencyLine => {
                let bins = bins.latency_line.cut_at_faults(&run.listed, info);
                results.latency_line = self.latency(info, bins)?.into();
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
                    targets: slow_members(manifest, &run.listed.faults)
                        .iter()
                        .map(|&index| manifest.member_name(index).to_owned())
                        .collect(),
                    latency: self
                        .latency(info, needs.range.latency_bins(bin_ns, std::slice::from_ref(run)).divide(info))?,
                    phases,
                    seconds,
                    roles: samples::roles(&leadership.role_periods, info),
                });
            }
            Need::LogGaps => results.log_gaps = run.log_gaps(&info.phases)?.into(),
            Need::Undisturbed => results.undisturbed = undisturbed::phases(operations, &run.listed, info)?.into(),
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

    fn latency(&self, info: &RunInfo, bins: RunBins) -> PolarsResult<Vec<LatencyRow>> {
        latency::rows(&self.operations, info, bins, &Onsets::new(&self.run.listed, &self.operations, info)?)
    }

    /// Returns when the operations end, if the run was planned to go on.
    fn cut_off_ns(&self, analysis: &RunAnalysis) -> Option<i64> {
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
        let ends_ns = self.operations.column("end_ns").and_then(Column::i64).ok()?;
        let (first_ns, last_ns) = ends_ns.min_max()?;
        let pause_ns =
            (last_ns.saturating_sub(first_ns) / (ends_ns.len() as i64 - 1).max(1)).saturating_mul(PAUSE_INTERVALS);
        (last_ns < end_ns - pause_ns.max(PAUSE_MIN_NS)).then_some(last_ns)
    }
}
