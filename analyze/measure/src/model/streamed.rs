//! Computes the results that each take one pass over a run's file, without holding its rows in memory.

use std::sync::{Mutex, OnceLock};

use analyze_read::Result;
use analyze_read::load::{self, Kinds, Run};
use findings::NoOpCounter;
use findings::bootstrap::Bootstrap;
use findings::cluster::ClusterHistory;
use findings::members::Member;
use findings::recording::RecordingOptions;
use polars::prelude::DataFrame;

use super::run::lock;
use super::{Need, Needs, Results, RunAnalysis};
use crate::check::{check_responses, check_run};
use crate::grouped::{self, PooledRun};
use crate::per_run::KindDetail;
use crate::per_run::recovery::{self, Timelines};
use crate::per_run::summary::{self, Summary};

/// A pass over the operations.
#[derive(Debug, Clone, Copy)]
enum Pass {
    Checks,
    Recording,
    Summary,
    Groups,
    Timelines,
}

impl Pass {
    /// The longest comes first, so that the others can run next to it.
    const ALL: [Self; 5] = [Self::Checks, Self::Recording, Self::Summary, Self::Groups, Self::Timelines];

    fn is_needed(self, needs: &Needs) -> bool {
        match self {
            Self::Checks => needs.has_any(&[Need::Checks, Need::ResponseChecks]),
            Self::Recording => needs.has(Need::Recording),
            Self::Summary => needs.has(Need::Summary),
            Self::Groups => needs.grouping.is_some(),
            Self::Timelines => needs.has_any(&[Need::Detection, Need::Recovery, Need::RecoveryCurve]),
        }
    }
}

/// What the passes know about a run.
pub(super) struct Streamer<'a> {
    pub(super) run: &'a Run,
    pub(super) analysis: &'a RunAnalysis,
    pub(super) cluster: &'a ClusterHistory,
    pub(super) samples: &'a DataFrame,
    pub(super) needs: &'a Needs,
}

impl Streamer<'_> {
    /// Runs the passes in parallel. Returns the timelines, if other results need them.
    pub(super) fn compute(&self, results: &Mutex<Results>) -> Result<Option<Timelines>> {
        let passes: Vec<_> = Pass::ALL.into_iter().filter(|pass| pass.is_needed(self.needs)).collect();
        let timelines = OnceLock::new();
        load::each(&passes, |&pass| self.run_pass(pass, results, &timelines)).into_iter().collect::<Result<()>>()?;
        Ok(timelines.into_inner())
    }

    fn run_pass(&self, pass: Pass, results: &Mutex<Results>, timelines: &OnceLock<Timelines>) -> Result<()> {
        let Self { run, analysis, cluster, samples, needs } = *self;
        match pass {
            Pass::Checks => {
                let mut no_ops = NoOpCounter::new(&run.listed.manifest);
                lock(results).checks = if needs.has(Need::Checks) {
                    check_run(run, samples, Some(&mut no_ops))?.into()
                } else {
                    check_responses(run, &mut no_ops)?.into()
                };
                lock(results).no_ops = no_ops.finish().into();
            }
            Pass::Recording => {
                let options = RecordingOptions {
                    has_intervals: needs.has(Need::Intervals),
                    recovery: needs.has(Need::RecordedRecovery).then_some(needs.recovery),
                };
                lock(results).recording = run.recording(analysis.info.phases, cluster, options)?.into();
            }
            Pass::Summary => lock(results).summary = self.summarise()?.into(),
            Pass::Groups => {
                let grouping = needs.grouping.as_ref().expect("the pass is needed");
                let pooled = PooledRun { run, info: analysis.compared_info() };
                lock(results).groups = grouped::delta::summarise(&pooled, grouping)?;
            }
            Pass::Timelines => {
                let parts = run.operation_parts(&recovery::COLUMNS_NEEDED, Kinds::Mix)?;
                let members = Member::list(&run.listed.manifest, &run.listed.faults);
                let phases = analysis.compared_info().phases;
                let collected = Timelines::new(parts, &phases, &members, needs.has(Need::RecoveryByKind))?;
                timelines.get_or_init(|| collected);
            }
        }
        Ok(())
    }

    fn summarise(&self) -> Result<Summary> {
        let Self { run, needs, .. } = *self;
        let info = &self.analysis.compared_info();
        let mut summary = Summary::read(run, info)?;
        if needs.judges_kinds(&summary) {
            let bootstrap = needs.has(Need::Intervals).then(|| {
                Bootstrap::new(info.phases, run.factors.fault.is_none(), run.listed.manifest.spec.workload.pacing)
                    .with_service_times(needs.has(Need::ServiceIntervals))
            });
            let kinds = if needs.has(Need::Recording) { KindDetail::Parts } else { KindDetail::Each };
            summary.judge(
                run.operation_parts(&summary::COLUMNS_NEEDED, Kinds::Mix)?,
                info,
                bootstrap.as_ref(),
                kinds,
            )?;
        }
        if let Some(others) = run.not_of_mix(&summary::COLUMNS_NEEDED)? {
            summary.add_others(&others, info)?;
        }
        Ok(summary)
    }
}
