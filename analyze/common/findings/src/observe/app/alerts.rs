//! What became of the alert rules that an application watched.

use run_folder::app::AlertRule;

use super::{AppSummary, IncidentKind};

/// What became of one alert rule in one run.
#[derive(Debug, Clone, PartialEq)]
pub struct Alert {
    /// The alert's name.
    pub name: String,
    /// How long its condition must last to be sure that it fires, in seconds.
    pub needs_s: f64,
    /// Whether it fired, or why not.
    pub outcome: AlertOutcome,
}

/// Whether an alert fired, or why not.
#[derive(Debug, Clone, PartialEq)]
pub enum AlertOutcome {
    /// It started firing after the fault's start.
    Fired {
        /// Time from the fault's start to its first event; without a fault, from time 0.
        onset_ms: f64,
        /// The members that its events name, in the order of time.
        members: Vec<String>,
    },
    /// It fired before the fault too, so it says nothing about the fault.
    FiredEarlier,
    /// It could have fired, and did not.
    Silent,
    /// It had no chance to fire, for this reason.
    NotTested(&'static str),
    /// It cannot fire on this cluster, for this reason.
    Unable(String),
}

impl AppSummary {
    /// Returns what became of each alert rule.
    pub fn alerts(&self) -> Vec<Alert> {
        self.alert_rules
            .iter()
            .map(|rule| Alert { name: rule.name.clone(), needs_s: rule.needs_s, outcome: self.outcome(rule) })
            .collect()
    }

    fn outcome(&self, rule: &AlertRule) -> AlertOutcome {
        let window = self.phases.window();
        let span_ns = window.map_or(0..self.phases.end_ns(), |window| window.from_ns..window.to_ns);
        let events = self.incidents.iter().filter(|event| event.kind == IncidentKind::Event && event.name == rule.name);
        match (events.clone().next(), &rule.obstacle) {
            (Some(first), _) if window.is_some() && first.time_ns < span_ns.start => AlertOutcome::FiredEarlier,
            (Some(first), _) => AlertOutcome::Fired {
                onset_ms: (first.time_ns - span_ns.start).max(0) as f64 / 1e6,
                members: events.filter_map(|event| event.members.clone()).collect(),
            },
            (None, _) if self.incidents.iter().any(|incident| incident.kind == IncidentKind::Exit) => {
                AlertOutcome::NotTested("a program of the application exited")
            }
            (None, Some(obstacle)) => AlertOutcome::Unable(obstacle.replace(char::is_control, " ")),
            (None, None) if rule.needs_s * 1e9 <= (span_ns.end - span_ns.start) as f64 => AlertOutcome::Silent,
            (None, None) if window.is_some() => AlertOutcome::NotTested("the fault was too short"),
            (None, None) => AlertOutcome::NotTested("the run was too short"),
        }
    }
}
