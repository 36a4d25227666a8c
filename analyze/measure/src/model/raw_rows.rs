//! Computes the results that need a run's rows in memory, and the small ones.

use std::sync::Mutex;

use analyze_read::Result;
use analyze_read::load::{Run, RunInfo};
use findings::cluster::ClusterHistory;
use findings::members::slow_members;
use polars::prelude::*;
use run_folder::sample::etcd::{BACKEND_COMMIT, WAL_FSYNC};

use super::run::lock;
use super::{MemberSeries, Need, Needs, Requested, Results, RunAnalysis};
use crate::per_run::closed_loop::ClosedLoop;
use crate::per_run::disk_latency::DiskHistogram;
use crate::per_run::latency::{LatencyRow, Onsets};
use crate::per_run::recovery::{self, Timelines, curve};
use crate::per_run::time_bins::{Bins, RunBins};
use crate::per_run::{KindDetail, NS_PER_S, causes, cdf, detection, latency, samples, throughput, undisturbed};
use crate::sql::factors::settings;

/// The bins of time that all runs share.
pub(super) struct SharedBins {
    pub(super) latency: Bins,
    pub(super) latency_line: Bins,
    pub(super) throughput: Bins,
    pub(super) throughput_line: Bins,
}

/// The raw rows of a run.
pub(super) struct RawRows<'a> {
    pub(super) run: &'a Run,
    pub(super) operations: DataFrame,
    pub(super) timelines: Option<Timelines>,
    pub(super) samples: DataFrame,
    pub(super) cluster: ClusterHistory,
}

impl RawRows<'_> {
    pub(super) fn compute(
        &self,
        need: Need,
        needs: &Needs,
        bins: &SharedBins,
        analysis: &RunAnalysis,
        results: &Mutex<Results>,
    ) -> Result<()> {
        let Self { run, operations, samples, cluster, .. } = self;
        let leadership = &cluster.leadership;
        let compared = &analysis.compared_info();
        let is_open_loop = analysis.is_open_loop();
        let RunAnalysis { factors, info, leader_changes, .. } = analysis;
        match need {
            Need::References | Need::MissingRuns | Need::Intervals | Need::Checks | Need::ResponseChecks => {}
            Need::Recording
            | Need::RecordedRecovery
            | Need::RecoveryByKind
            | Need::Summary
            | Need::ServiceIntervals => {}
            Need::App => lock(results).app = run.app_summary(info.phases)?.into(),
            Need::AppRows => lock(results).app_rows = run.has_app().then(|| run.app_rows()).transpose()?.into(),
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
                lock(results).causes = causes::rows(samples, &scene)?.into();
            }
            Need::Cdf => lock(results).cdf = cdf::table(operations, info, KindDetail::Each)?.into(),
            Need::CdfLine => lock(results).cdf = cdf::table(operations, info, KindDetail::Total)?.into(),
            Need::ClosedLoop => lock(results).closed_loop = ClosedLoop::new(operations, &run.listed, info)?.into(),
            Need::Detection => {
                let context = detection::Context { factors, leader_changes, leader_losses: &leadership.changes };
                lock(results).detection =
                    detection::row(operations, self.timelines(), samples, compared, &context)?.into();
            }
            Need::Disks => {
                lock(results).fsyncs = DiskHistogram::by_member(samples, WAL_FSYNC, info.members.len())?.into();
                lock(results).commits = DiskHistogram::by_member(samples, BACKEND_COMMIT, info.members.len())?.into();
            }
            Need::Settings => lock(results).settings = settings(run).into(),
            Need::SetupLimit => lock(results).setup_limit = run.setup_limit(cluster.resources)?.into(),
            Need::Latency => lock(results).latency = self.latency(info, bins.latency.divide(info))?.into(),
            Need::LatencyLine => {
                let bins = bins.latency_line.cut_at_faults(&run.listed, info);
                lock(results).latency_line = self.latency(info, bins)?.into();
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
                lock(results).members = Requested::from(MemberSeries {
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
            Need::LogGaps => lock(results).log_gaps = run.log_gaps(&info.phases)?.into(),
            Need::Undisturbed => lock(results).undisturbed = undisturbed::phases(operations, &run.listed, info)?.into(),
            Need::OtherClients => lock(results).other_clients = run.other_clients()?.into(),
            Need::Rates => lock(results).rates = throughput::by_phase(operations, info)?.into(),
            Need::Recovery => {
                let others = run.other_recoveries(&compared.phases, &needs.recovery)?;
                let context = recovery::Context { is_open_loop, leadership, others };
                lock(results).recovery = recovery::rows(self.timelines(), compared, &context, &needs.recovery).into();
            }
            Need::RecoveryCurve => {
                lock(results).recovery_curve = curve::rows(self.timelines(), compared, &needs.recovery).into();
            }
            Need::Throughput => {
                let bins = bins.throughput.divide(info);
                lock(results).throughput = throughput::rows(operations, info, bins)?.into();
            }
            Need::ThroughputLine => {
                let bins = bins.throughput_line.cut_at_faults(&run.listed, info);
                lock(results).throughput_line = throughput::rows(operations, info, bins)?.into();
            }
        }
        Ok(())
    }

    fn timelines(&self) -> &Timelines {
        self.timelines.as_ref().expect("they are collected for each result that reads them")
    }

    /// Whether some member's disk metrics do not cover the fault.
    pub(super) fn lacks_scrapes(&self, analysis: &RunAnalysis) -> PolarsResult<bool> {
        let disks = DiskHistogram::by_member(&self.samples, WAL_FSYNC, analysis.info.members.len())?;
        let fault_ns = analysis.compared_info().phases.window().map_or(0..0, |window| window.from_ns..window.to_ns);
        Ok(disks.iter().any(|disk| !disk.covers(&fault_ns)))
    }

    fn latency(&self, info: &RunInfo, bins: RunBins) -> PolarsResult<Vec<LatencyRow>> {
        latency::rows(&self.operations, info, bins, &Onsets::new(&self.run.listed, &self.operations, info)?)
    }

    /// Returns when the operations end, if the run was planned to go on.
    pub(super) fn cut_off_ns(&self, analysis: &RunAnalysis) -> Option<i64> {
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
