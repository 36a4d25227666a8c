//! Reduces the files of one run to the results that a command needs.

use std::collections::BTreeSet;
use std::sync::Mutex;

use analyze_read::load::{self, Run};
use analyze_read::{Result, memory};
use polars::prelude::*;
use run_folder::manifest::Role;

use super::raw_rows::{RawRows, SharedBins};
use super::streamed::Streamer;
use super::{Need, Needs, RunAnalysis};
use crate::per_run::interrupted::{self, InterruptedRequests};
use crate::per_run::samples;

/// An upper estimate for a run with all parts that are [`Need::is_small`].
const SMALL_PARTS_BYTES: usize = 150_000;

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
    let has_samples = needs.has_any(&[Need::Causes, Need::Checks, Need::Detection, Need::Disks, Need::Members]);
    let samples = if has_samples { run.samples(&samples::COLUMNS_NEEDED)? } else { DataFrame::empty() };

    // These passes come first, so that the history of the checks is freed before the frame below is read.
    let results = Mutex::default();
    let streamer = Streamer { run, analysis: &analysis, cluster: &cluster, samples: &samples, needs };
    let timelines = streamer.compute(&results)?;
    run.release_memory();

    let mut columns: PlIndexSet<&str> = needs.parts.iter().flat_map(|need| need.columns()).copied().collect();
    if needs.has_any(&[Need::Summary, Need::Intervals]) {
        columns.insert("end_ns");
    }
    let columns: Vec<&str> = columns.into_iter().collect();
    let operations = if columns.is_empty() { DataFrame::empty() } else { run.operations(&columns)? };
    let rows = RawRows { run, operations, timelines, samples, cluster };
    let parts: BTreeSet<Need> = needs.parts.iter().copied().collect();
    let parts: Vec<Need> = parts.into_iter().collect();
    let computed = load::each(&parts, |&need| rows.compute(need, needs, bins, &analysis, &results));
    computed.into_iter().collect::<Result<()>>()?;

    analysis.gaps.cut_off_ns = rows.cut_off_ns(&analysis);
    analysis.gaps.lacks_scrapes = needs.has(Need::Causes) && rows.lacks_scrapes(&analysis)?;
    analysis.results = results.into_inner().expect("a panic would have been passed on");
    Ok(analysis)
}
