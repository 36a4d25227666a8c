//! Summarises what a run's application did: its requests, exits, events and failovers, and when no copy was active.

mod alerts;
mod election;
mod observe;
mod requests;
mod totals;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use run_folder::app::{AlertRule, AppKind, AppOutcome};
use run_folder::phases::{Phase, Phases};
use run_folder::spec::AppSpec;
use run_folder::{AppRow, Manifest, Result, RunFolder, reader};

use crate::observe::recovery::NEVER_NS;
pub use alerts::{Alert, AlertOutcome};
pub use election::ActiveSpan;
use election::ElectionHistory;
use requests::RequestCounter;
pub use requests::{Requests, is_failed};

/// What happened to an application at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Incident {
    /// What happened.
    pub kind: IncidentKind,
    /// Name of the event; for other kinds, of the program.
    pub name: String,
    /// Number of the program's copy.
    pub copy: i32,
    /// Nanoseconds after time 0.
    pub time_ns: i64,
    /// The members that an alert names.
    pub members: Option<String>,
}

/// The kind of an [`Incident`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IncidentKind {
    /// A copy exited.
    Exit,
    /// A copy was started again.
    Restart,
    /// A log line matched the pattern of an event, or an alert started firing.
    Event,
    /// A copy became active in place of another one.
    Failover,
}

/// What an application did in a part of a run. `None` is what was not measured.
#[derive(Debug, Clone, Default)]
pub struct AppTotals {
    /// Probes, and the operations that programs reported.
    pub requests: Requests,
    /// Exits of all programs.
    pub exits: u64,
    /// Restarts of all programs.
    pub restarts: u64,
    /// Log lines that matched the pattern of an event.
    pub events: Option<u64>,
    /// How often a copy became active in place of another one.
    pub failovers: Option<u64>,
    /// Time in which no copy was active.
    pub inactive_ns: Option<i64>,
    /// Whether no copy was active when the recording ended, so that `inactive_ns` is a lower bound.
    pub ends_inactive: bool,
    /// Time in which several copies claimed to be active.
    pub overlap_ns: Option<i64>,
    /// Whether they still did when the recording ended, so that `overlap_ns` is a lower bound.
    pub ends_overlapping: bool,
}

/// What the application of a run did.
#[derive(Debug, Clone)]
pub struct AppSummary {
    /// The application's definition.
    pub spec: AppSpec,
    /// The run's phases.
    pub phases: Phases,
    /// In order of time.
    pub incidents: Vec<Incident>,
    /// When each copy of the elected program was active, in order of their starts.
    pub active: Vec<ActiveSpan>,
    /// The times after time 0 in which no copy was active; empty without an election.
    pub inactive: Vec<Range<i64>>,
    /// The times after time 0 in which several copies claimed to be active.
    pub overlaps: Vec<Range<i64>>,
    /// Whether events are defined, and either occurred or every program printed something.
    measures_events: bool,
    alert_rules: Vec<AlertRule>,
    requests: BTreeMap<(String, Phase), Requests>,
    /// The intended start and the latency of each request, in order; [`NEVER_NS`] if it did not succeed.
    responses: Vec<(i64, i64)>,
    /// When the operations that programs reported as successful ended, without the warm-up's.
    completions_ns: Vec<i64>,
}

impl AppSummary {
    /// Reads the application's rows of a run with these phases; `None` if it has no application.
    ///
    /// # Errors
    /// When `app.parquet` cannot be read.
    pub fn read(folder: &RunFolder, manifest: &Manifest, phases: Phases) -> Result<Option<Self>> {
        let (Some(spec), Some(_)) = (&manifest.spec.workload.app, manifest.rows.app) else { return Ok(None) };
        let mut counters: BTreeMap<(String, Phase), RequestCounter> = BTreeMap::new();
        let mut incidents = Vec::new();
        let mut changes = Vec::new();
        let mut responses = Vec::new();
        let mut completions_ns = Vec::new();
        reader::each_app_row(folder, |row| {
            let kind = match row.kind {
                AppKind::Probe | AppKind::Operation => {
                    let phase = row_phase(spec, &phases, row.kind, row.intended_ns..row.end_ns);
                    match row.outcome {
                        Some(AppOutcome::Ok) => {
                            if row.kind == AppKind::Operation && row.end_ns >= 0 {
                                completions_ns.push(row.end_ns);
                            }
                            responses.push((row.intended_ns, row.end_ns.saturating_sub(row.intended_ns)))
                        }
                        Some(AppOutcome::Interrupted) | None => {}
                        Some(_) => responses.push((row.intended_ns, NEVER_NS)),
                    }
                    return counters.entry((display_name(&row), phase)).or_default().add(spec, &row);
                }
                AppKind::Active | AppKind::Inactive => return changes.push(row),
                AppKind::Exit => IncidentKind::Exit,
                AppKind::Restart => IncidentKind::Restart,
                AppKind::Event => IncidentKind::Event,
            };
            let members = row.detail.as_ref().filter(|_| kind == IncidentKind::Event);
            let members = members.map(|members| members.replace(char::is_control, " "));
            incidents.push(Incident {
                kind,
                name: display_name(&row),
                copy: row.copy,
                time_ns: row.intended_ns,
                members,
            });
        })?;
        let election = spec.elected().map(|_| ElectionHistory::new(changes, phases.end_ns())).unwrap_or_default();
        incidents.extend(election.failovers);
        incidents.sort_by_key(|incident| incident.time_ns);
        responses.sort_unstable();
        let has_events = incidents.iter().any(|incident| incident.kind == IncidentKind::Event);
        Ok(Some(Self {
            spec: AppSpec::clone(spec),
            phases,
            incidents,
            active: election.active,
            inactive: election.inactive,
            overlaps: election.overlaps,
            measures_events: (!spec.events.is_empty() || !manifest.alert_rules.is_empty())
                && (has_events || manifest.silent_programs.is_empty()),
            alert_rules: manifest
                .alert_rules
                .iter()
                .map(|rule| AlertRule { name: rule.name.replace(char::is_control, " "), ..rule.clone() })
                .collect(),
            responses,
            completions_ns,
            requests: counters.into_iter().map(|(key, counter)| (key, counter.finish())).collect(),
        }))
    }

    /// Returns the totals of [`Phase::Before`], [`Phase::During`], [`Phase::After`] or [`Phase::All`].
    pub fn totals(&self, phase: Phase) -> AppTotals {
        self.sum(&[phase], None)
    }

    /// As [`Self::totals`], of the requests, program or event with this name. There is no inactive time of a name.
    pub fn totals_by_name(&self, phase: Phase, name: &str) -> AppTotals {
        AppTotals {
            inactive_ns: None,
            ends_inactive: false,
            overlap_ns: None,
            ends_overlapping: false,
            ..self.sum(&[phase], Some(name))
        }
    }

    /// Returns what the fault may have caused: the totals from its start to the end of the run, without an inactive time
    /// or an overlap that began earlier. Without a fault, these are the totals of the whole run.
    pub fn since_fault(&self) -> AppTotals {
        let Some(window) = self.phases.window() else { return self.totals(Phase::All) };
        let totals = self.sum(&[Phase::During, Phase::After], None);
        let [inactive_ns, overlap_ns] = [(totals.inactive_ns, &self.inactive), (totals.overlap_ns, &self.overlaps)]
            .map(|(total_ns, episodes)| {
                Some(total_ns? - self.episode_at_fault(episodes).map_or(0, |earlier| earlier.end - window.from_ns))
            });
        AppTotals { inactive_ns, overlap_ns, ..totals }
    }

    /// Returns the names of the requests, of the programs that had an incident, and of the events that occurred.
    pub fn names(&self) -> BTreeSet<&str> {
        let incidents = self.incidents.iter().map(|incident| incident.name.as_str());
        self.requests.keys().map(|(name, _)| name.as_str()).chain(incidents).collect()
    }

    /// Returns the episode that had already begun when the fault started.
    fn episode_at_fault<'a>(&self, episodes: &'a [Range<i64>]) -> Option<&'a Range<i64>> {
        let from_ns = self.phases.window()?.from_ns;
        episodes.iter().find(|span| span.contains(&from_ns) && (span.start < from_ns || from_ns == 0))
    }

    /// Returns how long episodes lasted within phases, and whether one lasted to the end of the recording.
    fn length_ns(&self, episodes: &[Range<i64>], phases: &[Phase]) -> (i64, bool) {
        let mut length_ns = 0;
        let mut is_open = false;
        for span in phases.iter().map(|&phase| self.span_ns(phase)) {
            for episode in episodes.iter().filter(|episode| episode.start < span.end && span.start < episode.end) {
                let end_ns = episode.end.min(span.end);
                length_ns += end_ns - episode.start.max(span.start);
                is_open |= end_ns == self.phases.end_ns();
            }
        }
        (length_ns, is_open)
    }

    fn incidents_in<'a>(&'a self, phases: &'a [Phase], kind: IncidentKind) -> impl Iterator<Item = &'a Incident> {
        self.incidents
            .iter()
            .filter(move |incident| incident.kind == kind && covers(phases, phase_at(&self.phases, incident.time_ns)))
    }

    fn sum(&self, phases: &[Phase], name: Option<&str>) -> AppTotals {
        let is_named = |other: &str| name.is_none_or(|name| name == other);
        let count = |kind| self.incidents_in(phases, kind).filter(|incident| is_named(&incident.name)).count() as u64;
        let mut requests = Requests::default();
        for ((name, phase), part) in &self.requests {
            if is_named(name) && covers(phases, *phase) {
                requests.add(part);
            }
        }
        let (inactive_ns, ends_inactive) = self.length_ns(&self.inactive, phases);
        let (overlap_ns, ends_overlapping) = self.length_ns(&self.overlaps, phases);
        let has_election = self.spec.elected().is_some();
        AppTotals {
            requests,
            exits: count(IncidentKind::Exit),
            restarts: count(IncidentKind::Restart),
            events: self.measures_events.then(|| count(IncidentKind::Event)),
            failovers: has_election.then(|| count(IncidentKind::Failover)),
            inactive_ns: has_election.then_some(inactive_ns),
            ends_inactive,
            overlap_ns: has_election.then_some(overlap_ns),
            ends_overlapping,
        }
    }

    fn span_ns(&self, phase: Phase) -> Range<i64> {
        match (phase, self.phases.window()) {
            (Phase::All, _) => 0..self.phases.end_ns(),
            (Phase::Before, Some(window)) => 0..window.from_ns,
            (Phase::During, Some(window)) => window.from_ns..window.to_ns,
            (Phase::After, Some(window)) => window.to_ns..self.phases.end_ns(),
            _ => 0..0,
        }
    }
}

/// Returns the phase of a row that lasted for `span_ns`.
///
/// There are no edges: an application that sends one request at a time may hang in a single one for the whole fault.
/// So a request in flight at the fault's start counts as `during`, unless it was too slow already. Only requests have a
/// warm-up, because a program that exits in it is missing afterwards.
pub fn row_phase(spec: &AppSpec, phases: &Phases, kind: AppKind, span_ns: Range<i64>) -> Phase {
    let is_request = matches!(kind, AppKind::Probe | AppKind::Operation);
    let decided_ns = span_ns.end.min(span_ns.start.saturating_add(spec.too_slow.ns()));
    match phase_at(phases, span_ns.start) {
        _ if is_request && span_ns.start < 0 => Phase::WarmUp,
        Phase::Before if phase_at(phases, decided_ns) != Phase::Before => Phase::During,
        phase => phase,
    }
}

fn phase_at(phases: &Phases, time_ns: i64) -> Phase {
    match phases.window() {
        None => Phase::All,
        Some(window) if time_ns < window.from_ns => Phase::Before,
        Some(window) if time_ns < window.to_ns || window.to_ns >= phases.end_ns() => Phase::During,
        Some(_) => Phase::After,
    }
}

fn covers(phases: &[Phase], phase: Phase) -> bool {
    phases.contains(&phase) || (phases.contains(&Phase::All) && phase != Phase::WarmUp)
}

/// Returns a row's name without control characters: it comes from a user's program, and is printed to terminals.
pub fn display_name(row: &AppRow) -> String {
    row.name.replace(char::is_control, " ")
}
