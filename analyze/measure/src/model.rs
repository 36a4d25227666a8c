//! The model of an experiment. Read this module first: effects, gates, verdicts, plots and the report are functions of an
//! [`Analysis`], and Python calls the same functions.
//!
//! A command states its [`Needs`]. [`Analysis::load`] then reduces each selected run to a [`RunAnalysis`] and drops the raw
//! rows, so memory depends on the largest run and not on the number of runs. A [`Design`] relates the runs to each other:
//!
//! | question | answer |
//! |---|---|
//! | What is a run compared with? | [`Analysis::baselines`] |
//! | Which runs are pooled, and under which name? | [`Analysis::repeats`] and [`RunAnalysis::experiment`] |
//! | What did a fault do? | [`Analysis::study`] |
//! | What is not known? | [`Analysis::missing`] and [`RunAnalysis::gaps`] |
//!
//! Tables that never relate runs to each other, such as `summary`, stream their rows through [`select`] instead.

pub(crate) mod causes;
mod checked;
mod needs;
mod raw_rows;
mod read;
mod requested;
mod run;
pub mod select;
mod streamed;

use std::collections::{BTreeMap, HashSet};

use analyze_read::load::{CapacityRuns, Listed, MissingRun, STUDY_FILE, Selection, warnings};
use analyze_read::numbers::counted;
use analyze_read::{Message, Messages, Result, Topic};
pub use findings::design::Pooling;
use findings::design::{
    Condition, Design, RatioTo, RunId, assign_sections, describe_differences, describe_unused_baseline, group,
    name_experiments, with_details,
};
use findings::recording::Study;
use findings::text::{enumerate, limits};
pub use needs::{Need, Needs};
pub(crate) use requested::Requested;
pub use run::{MemberSeries, Results, RunAnalysis};
use run_folder::manifest::Role;

use self::select::OpenRuns;

/// The selected runs, the runs that they are compared with, and the runs that should be there but are not.
#[derive(Debug, Clone)]
pub struct Analysis {
    /// In reading order; repeats in order of time.
    runs: Vec<RunAnalysis>,
    design: Design,
    missing: Vec<MissingRun>,
}

impl Analysis {
    /// Loads the selected runs. Runs that cannot be used are reported in `messages`; it is an error if none remains.
    pub fn load(selection: &Selection, needs: &Needs, messages: &mut Messages) -> Result<Self> {
        Self::from_runs(&select::select(selection, CapacityRuns::LeaveOut, messages)?, needs, messages)
    }

    /// As [`Self::load`], for runs that are already open.
    pub fn from_runs(selected: &OpenRuns, needs: &Needs, messages: &mut Messages) -> Result<Self> {
        let OpenRuns { matches, missing, .. } = selected;
        let reader = read::Reader::new(selected, needs);
        let mut runs = select::map(selected, messages, |run| reader.read_selected(run))?;
        let mut missing = missing.clone();
        if needs.has(Need::MissingRuns) {
            let loaded: HashSet<&str> = runs.iter().map(RunAnalysis::name).collect();
            let others = matches.entries.iter().filter(|entry| !loaded.contains(entry.folder.name().as_str()));
            missing.extend(others.filter(|entry| matches.is_usable(entry)).map(MissingRun::unreadable));
        }
        if !needs.has(Need::References) && !needs.has(Need::MissingRuns) {
            return Ok(Self::new(runs, missing));
        }
        let whole_folder = matches.in_whole_folder()?;
        if matches.catalog.is_single_run {
            // Of the folder's other runs, only missing baselines and repeats matter.
            let others = whole_folder.find_missing(&mut Messages::default())?;
            missing.extend(others.into_iter().map(|run| MissingRun { is_selected: false, ..run }));
        }
        if !needs.has(Need::References) {
            return Ok(Self::new(runs, missing));
        }
        let baselines = whole_folder.baselines();
        for run in runs.iter_mut().filter(|run| run.factors.fault.is_some()) {
            run.unused_baseline = describe_unused_baseline(&run.factors, &baselines);
        }
        let references = whole_folder.open_references(selected, messages)?;
        runs.extend(select::map_readable(&references, messages, |run| reader.read_reference(run))?);
        let has_faults = runs.iter().any(|run| run.is_selected && run.factors.fault.is_some());
        if has_faults && runs.iter().any(|run| !run.is_selected && is_partly_selected(run, &runs)) {
            messages.note(format!(
                "baselines and controls that are not selected still serve as references; to leave a run out, add it to \
                 [exclude] in {STUDY_FILE}"
            ));
        }
        let analysis = Self::new(runs, missing);
        messages.warn_all(analysis.reference_warnings());
        messages.note_all(analysis.limit_notes());
        Ok(analysis)
    }

    /// Relates runs to each other.
    pub fn new(mut runs: Vec<RunAnalysis>, missing: Vec<MissingRun>) -> Self {
        assign_sections(runs.iter_mut().map(|run| &mut run.factors));
        runs.sort_by(|a, b| a.factors.reading_order(&b.factors).then_with(|| a.name().cmp(b.name())));
        runs.iter_mut().enumerate().for_each(|(id, run)| run.id = id);
        let names = name_experiments(runs.iter().filter(|run| run.is_selected).map(|run| &run.factors));
        runs.iter_mut().filter(|run| run.is_selected).zip(names).for_each(|(run, name)| run.experiment = name);
        name_families(&mut runs);
        let design = Design::new(runs.iter().map(RunAnalysis::facts).collect());
        causes::judge(&mut runs, &design);
        runs.iter_mut().for_each(checked::observe);
        Self { runs, design, missing }
    }

    /// Returns the relations between the runs, by their [`RunAnalysis::id`].
    pub fn design(&self) -> &Design {
        &self.design
    }

    /// Returns the judge of the runs, which must have been loaded with [`Need::Recording`].
    pub fn study(&self) -> Study<'_> {
        Study::new(&self.design, self.runs.iter().map(|run| &*run.results.recording))
    }

    /// Says what in the setup limited the selected runs; nothing without [`Need::SetupLimit`].
    pub fn limit_notes(&self) -> Vec<String> {
        limits::notes(self.selected().filter_map(|run| {
            let limit = run.results.setup_limit.if_requested().copied().flatten()?;
            Some((run.factors.label.as_str(), limit))
        }))
    }

    /// Returns the warnings about references that are not selected, and about baselines that are not used.
    pub fn reference_warnings(&self) -> Vec<Message> {
        let references: Vec<_> = self.runs.iter().filter(|run| !run.is_selected).map(|run| &run.listed).collect();
        let mut warnings = warnings::about_references(&references, &self.listed().collect::<Vec<_>>());
        let ignored =
            self.runs.iter().filter(|run| run.factors.role == Role::Baseline && !self.design.is_baseline(run.id));
        for runs in group(ignored, |a, b| a.factors.is_failed == b.factors.is_failed) {
            let reason = if runs[0].factors.is_failed { "that failed" } else { "with an election" };
            let names = enumerate(&Vec::from_iter(runs.iter().map(|run| run.name())), 2);
            let text = format!("ignored {} {reason}: {names}", counted(runs.len(), "baseline"));
            warnings.push(Message::warning(Topic::Baselines, "some baselines are not used", text));
        }
        let dependent = Vec::from_iter(self.selected().filter(|run| run.ratio_to() == RatioTo::Baselines));
        warnings.extend(dependent.iter().find_map(|run| {
            warnings::distant_baselines(&run.listed, self.baselines(run).map(|baseline| &baseline.listed))
        }));
        warnings.extend(self.warn_of_missing_baselines(&dependent, |missing| missing.is_selected));
        warnings
    }

    /// Returns a warning if baselines of these runs are missing. Those that are `is_selected` have a warning already.
    pub fn warn_of_missing_baselines(
        &self,
        runs: &[&RunAnalysis],
        is_selected: impl Fn(&MissingRun) -> bool,
    ) -> Option<Message> {
        let dependent = runs.iter().filter(|run| run.ratio_to() == RatioTo::Baselines);
        let mut missing: Vec<_> = self.missing.iter().filter(|missing| !is_selected(missing)).collect();
        missing.retain(|missing| dependent.clone().any(|run| missing.may_be_baseline_of(&run.factors)));
        let text = format!("{} missing ({})", counted(missing.len(), "baseline"), missing.first()?.reason);
        Some(Message::warning(Topic::Baselines, "some baselines are missing", text))
    }

    /// Returns all runs, including baselines and controls that were loaded only as references.
    pub fn runs(&self) -> &[RunAnalysis] {
        &self.runs
    }

    /// Returns the runs that get results.
    pub fn selected(&self) -> impl Iterator<Item = &RunAnalysis> + Clone {
        self.runs.iter().filter(|run| run.is_selected)
    }

    /// Returns the manifests and faults of the selected runs.
    pub fn listed(&self) -> impl Iterator<Item = &Listed> + Clone {
        self.selected().map(|run| &run.listed)
    }

    /// Returns the runs that a run is compared with.
    pub fn baselines<'a>(&'a self, run: &'a RunAnalysis) -> impl Iterator<Item = &'a RunAnalysis> {
        self.design.baselines(run.id).map(|baseline| &self.runs[baseline])
    }

    /// Returns the baselines of any of these runs, each once.
    pub fn all_baselines<'a>(&'a self, runs: &[&'a RunAnalysis]) -> Vec<&'a RunAnalysis> {
        let baselines = runs.iter().flat_map(|run| self.baselines(run));
        BTreeMap::from_iter(baselines.map(|run| (run.name(), run))).into_values().collect()
    }

    /// Groups the selected runs into repeats, in reading order. No group is empty.
    pub fn repeats(&self, pooling: Pooling) -> Vec<Vec<&RunAnalysis>> {
        self.design.groups(pooling).iter().map(|runs| runs.iter().map(|&run| &self.runs[run]).collect()).collect()
    }

    /// Returns the runs that were planned or begun, but are absent, unfinished, failed or unreadable.
    pub fn missing(&self) -> &[MissingRun] {
        &self.missing
    }

    /// Says what a group of [`Self::repeats`] lacks: the end of a recording, or other repeats.
    pub fn describe_gaps(&self, runs: &[&RunAnalysis], pooling: Pooling) -> Option<String> {
        // A repeat that was cut off before its election is pooled apart from the others, but is missing among them.
        let repeats = self
            .selected()
            .filter(|other| pooling != Pooling::Run && runs.iter().any(|run| run.experiment == other.experiment));
        let cut_off = runs.iter().copied().chain(repeats).find_map(|run| {
            Some(format!(
                "the recording of {} was cut off after {:.1} s",
                run.name(),
                run.gaps.cut_off_ns? as f64 / 1e9
            ))
        });
        cut_off.or_else(|| self.describe_missing_repeats(runs).filter(|_| pooling != Pooling::Run))
    }

    /// Says why other repeats of these runs are missing, if any are.
    pub fn describe_missing_repeats(&self, runs: &[&RunAnalysis]) -> Option<String> {
        let mut missing = self
            .missing
            .iter()
            .filter(|missing| missing.is_selected)
            .filter(|missing| runs.iter().any(|run| missing.may_repeat(&run.factors)));
        let first = missing.next()?;
        Some(format!("{} missing ({})", counted(1 + missing.count(), "repeat"), first.reason))
    }

    /// Returns an analysis for each sweep, and last one for the runs outside of sweeps.
    pub fn split_by_sweep(self) -> Vec<Self> {
        let mut sweeps: BTreeMap<_, Vec<RunAnalysis>> = BTreeMap::new();
        for run in self.runs {
            sweeps.entry((run.factors.sweep.is_none(), run.factors.sweep.clone())).or_default().push(run);
        }
        let analyses = sweeps.into_values().map(|runs| Self::new(runs, self.missing.clone()));
        analyses.filter(|analysis| analysis.selected().next().is_some()).collect()
    }
}

/// Returns the ids of runs.
pub fn ids(runs: &[&RunAnalysis]) -> Vec<RunId> {
    runs.iter().map(|run| run.id).collect()
}

/// Whether another repeat of a run is selected, as after an attempt to filter this one out.
fn is_partly_selected(run: &RunAnalysis, runs: &[RunAnalysis]) -> bool {
    runs.iter().any(|other| other.is_selected && other.factors.is_repeat(&run.factors))
}

/// Sets [`RunAnalysis::family_name`] for the selected runs.
fn name_families(runs: &mut [RunAnalysis]) {
    let selected = runs.iter_mut().filter(|run| run.is_selected);
    for family in group(selected, |a, b| a.factors.family == b.factors.family && a.factors.sweep == b.factors.sweep) {
        let setups =
            family.iter().map(|run| Condition { setup: run.factors.condition.setup.clone(), faults: Vec::new() });
        let differences = describe_differences(&Vec::from_iter(setups));
        for (run, differences) in family.into_iter().zip(differences) {
            run.family_name = with_details(&run.factors.family, &differences);
        }
    }
}
