//! Computes the result of one run of a search.

use findings::Estimate;
use findings::app::AppSummary;
use findings::recording::RunSummary;
use recorder_system::error::{Error, Result};
use run_folder::RunFolder;
use run_folder::phases::Phase;

use crate::cli::aim::AppHarm;
use crate::cli::aim::SearchTarget;

/// The result of a run.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Measured {
    /// Acknowledged operations per second before the fault.
    pub before_per_s: f64,
    /// Acknowledged operations per second during the fault.
    pub during_per_s: f64,
    /// The measured effect: the ratio of both, or a response time in milliseconds, for which operations without an
    /// answer count as the longest, or 1 if the application was harmed.
    pub level: f64,
    /// Whether the leader at the end is another one than at the fault's beginning.
    pub leader_changed: bool,
}

impl Measured {
    /// Reads a finished run.
    ///
    /// # Errors
    /// When the folder is incomplete, or the run has nothing to compare.
    pub(crate) fn of(folder: &RunFolder, aim: SearchTarget) -> Result<Self> {
        let manifest = folder.manifest()?;
        let run = RunSummary::read(folder, &manifest)?;
        let [Some(before_per_s), Some(during_per_s)] = [Phase::Before, Phase::During].map(|phase| run.ops_per_s(phase))
        else {
            return Err(Error::run(format!(
                "{}: cannot compare performance before and during the fault, because one of these phases has no data",
                folder.name()
            )));
        };
        if before_per_s == 0.0 {
            return Err(Error::run(format!(
                "{}: no request succeeded before the fault, so there is nothing to compare with",
                folder.name()
            )));
        }
        let level = match aim {
            SearchTarget::Throughput { .. } => during_per_s / before_per_s,
            SearchTarget::App(harm) => {
                let app = AppSummary::read(folder, &manifest, run.phases)?;
                // An application without exactly one active copy before the fault says nothing about the fault.
                let app = app.filter(|app| {
                    let before = app.totals(Phase::Before);
                    let overlap_ns = before.overlap_ns.filter(|_| matches!(harm, AppHarm::Overlap(_)));
                    before.inactive_ns.max(overlap_ns).unwrap_or(0) == 0
                });
                let happened = app.and_then(|app| harm.happened(&app.since_fault(), &app.totals(Phase::During)));
                let unknown = || {
                    Error::run(format!(
                        "{}: cannot tell whether {harm}: data is missing, or the application was unhealthy before the \
                     fault",
                        folder.name()
                    ))
                };
                f64::from(happened.ok_or_else(unknown)?)
            }
            SearchTarget::ResponseTime { percentile, .. } => {
                let time = percentile.quantile().and_then(|quantile| run.percentile(Phase::During, quantile));
                time.and_then(Estimate::exact_value).unwrap_or(f64::INFINITY)
            }
        };
        let leaders = manifest.leaders;
        let leader_changed = leaders.injection.zip(leaders.end).is_some_and(|(then, now)| then != now);
        Ok(Self { before_per_s, during_per_s, level, leader_changed })
    }
}
