//! Turns what the programs do into rows, tracks which copy is active, and reports what fails the run.

use std::collections::BTreeMap;
use std::fmt;
use std::process::ExitStatus;
use std::sync::Mutex;

use recorder_system::clock::{RunClock, monotonic_ns};
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::AppRow;
use run_folder::app::{AlertRule, AppKind, AppOutcome};
use tokio::sync::watch;

use super::alerts::AlertRecord;
use super::launcher::describe_exit;
use super::log::ReportedOperation;
use super::secrets;
use crate::recording::RowSink;

/// Limit on the rows that the programs cause in one run, which bounds the disk space that they take.
const ROWS_MAX: u64 = 2_000_000;
/// Limit on alert rules, which the manifest lists.
const ALERTS_MAX: usize = 10_000;

/// Identifies one copy of a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct InstanceName {
    pub(super) program: String,
    pub(super) copy: usize,
    /// How many copies the program has.
    pub(super) copies: usize,
}

impl fmt::Display for InstanceName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.copies == 1 { f.write_str(&self.program) } else { write!(f, "{} (copy {})", self.program, self.copy) }
    }
}

/// Receives what the programs do, from any thread.
#[derive(Debug)]
pub(super) struct Reporter {
    sink: RowSink,
    member_names: Vec<String>,
    state: Mutex<State>,
    failure: watch::Sender<Option<Error>>,
}

#[derive(Debug, Default)]
struct State {
    stage: Stage,
    /// In the order in which they became active.
    active: Vec<InstanceName>,
    rows: u64,
    alert_rules: BTreeMap<String, AlertRule>,
    /// Alerts that fired while the application was starting.
    early_alerts: Vec<AppRow>,
}

#[derive(Debug, Default, Clone, Copy)]
enum Stage {
    #[default]
    Starting,
    Recording {
        clock: RunClock,
        end_ns: i64,
    },
    /// The programs are being stopped, and recording never began.
    Abandoned,
}

impl Reporter {
    pub(super) fn new(sink: RowSink, member_names: Vec<String>) -> Self {
        Self { sink, member_names, state: Mutex::default(), failure: watch::Sender::new(None) }
    }

    /// Starts to record what happens until `end_ns`.
    pub(super) fn begin(&self, clock: RunClock, end_ns: i64) {
        let mut state = lock(&self.state);
        state.stage = Stage::Recording { clock, end_ns };
        for instance in state.active.clone() {
            self.record(&mut state, instance.row(AppKind::Active), monotonic_ns());
        }
        for row in std::mem::take(&mut state.early_alerts) {
            // Before time 0 even without a warm-up, so that no fault counts as their cause.
            self.record(&mut state, row, monotonic_ns().min(clock.to_monotonic_ns(-1)));
        }
    }

    /// Ignores what begins from now on, because the programs are about to be stopped. Operations that are under way
    /// still count: they are often the slowest.
    pub(super) fn end(&self) {
        match &mut lock(&self.state).stage {
            Stage::Recording { clock, end_ns } => *end_ns = clock.now_ns().min(*end_ns),
            stage => *stage = Stage::Abandoned,
        }
    }

    pub(super) fn failure(&self) -> watch::Receiver<Option<Error>> {
        self.failure.subscribe()
    }

    /// Fails the run. Only the first message counts.
    pub(super) fn fail(&self, error: impl Into<Error>) {
        self.failure.send_if_modified(|failure| {
            let is_first = failure.is_none();
            failure.get_or_insert(error.into().map_message(|message| secrets::mask_text(&message)));
            is_first
        });
    }

    /// Returns the copy that became active last, if it still is.
    pub(super) fn active(&self) -> Option<InstanceName> {
        lock(&self.state).active.last().cloned()
    }

    pub(super) fn set_active(&self, instance: &InstanceName, is_active: bool, at_monotonic_ns: i64) {
        let mut state = lock(&self.state);
        if state.active.contains(instance) == is_active {
            return;
        }
        state.active.retain(|active| active != instance);
        state.active.extend(is_active.then(|| instance.clone()));
        let kind = if is_active { AppKind::Active } else { AppKind::Inactive };
        self.record(&mut state, instance.row(kind), at_monotonic_ns);
    }

    pub(super) fn event(&self, instance: &InstanceName, name: &str) {
        let row = AppRow { name: name.to_owned(), ..instance.row(AppKind::Event) };
        self.record(&mut lock(&self.state), row, monotonic_ns());
    }

    /// Records a line about alerts. Fails if it is malformed.
    pub(super) fn alert(&self, instance: &InstanceName, line: &[u8]) -> Result<()> {
        let record = AlertRecord::parse(line, &self.member_names)?;
        let mut state = lock(&self.state);
        match record {
            AlertRecord::Rule(rule) => drop(state.alert_rules.insert(rule.name.clone(), rule)),
            AlertRecord::Firing { name, members } => {
                state.alert_rules.entry(name.clone()).or_insert_with(|| AlertRule {
                    name: name.clone(),
                    needs_s: 0.0,
                    obstacle: None,
                });
                let row = AppRow { name, detail: members, ..instance.row(AppKind::Event) };
                match state.stage {
                    Stage::Starting => state.early_alerts.push(row),
                    Stage::Recording { .. } | Stage::Abandoned => self.record(&mut state, row, monotonic_ns()),
                }
            }
        }
        if state.alert_rules.len().max(state.early_alerts.len()) > ALERTS_MAX {
            return Err(Error::new(format!("more than {ALERTS_MAX} alerts")));
        }
        Ok(())
    }

    pub(super) fn alert_rules(&self) -> Vec<AlertRule> {
        lock(&self.state).alert_rules.values().cloned().collect()
    }

    pub(super) fn restart(&self, instance: &InstanceName) {
        self.record(&mut lock(&self.state), instance.row(AppKind::Restart), monotonic_ns());
    }

    /// Records an exit. Before time 0 it fails the run, because no fault can have caused it.
    pub(super) fn exit(&self, instance: &InstanceName, at_monotonic_ns: i64, status: ExitStatus, log_end: &str) {
        let how = describe_exit(status);
        self.set_active(instance, false, at_monotonic_ns);
        let mut state = lock(&self.state);
        let when = match state.stage {
            Stage::Starting => Some("before the application was ready"),
            Stage::Recording { clock, end_ns } if clock.from_monotonic_ns(at_monotonic_ns) < end_ns.min(0) => {
                Some("during the warm-up")
            }
            Stage::Recording { .. } | Stage::Abandoned => None,
        };
        if let Some(when) = when {
            let hint = status
                .success()
                .then_some("the program must stay in the foreground and keep running until the run finishes");
            self.fail(Error::run(format!("{instance} exited ({how}) {when}{log_end}")).hints(hint));
        }
        let row = AppRow { detail: Some(how), ..instance.row(AppKind::Exit) };
        self.record(&mut state, row, at_monotonic_ns);
    }

    pub(super) fn operation(&self, instance: &InstanceName, operation: ReportedOperation) {
        let mut state = lock(&self.state);
        let Stage::Recording { clock, .. } = state.stage else { return };
        let start_ns = operation.start_unix_ns() - clock.origin_unix_ns();
        let row = AppRow {
            end_ns: operation.duration_ns(),
            outcome: Some(if operation.error.is_none() { AppOutcome::Ok } else { AppOutcome::Failed }),
            name: operation.name,
            detail: operation.error,
            ..instance.row(AppKind::Operation)
        };
        self.record(&mut state, row, clock.to_monotonic_ns(start_ns));
    }

    /// Records the complete row of a probe.
    pub(super) fn probe(&self, row: AppRow) {
        self.sink.app(row);
    }

    /// Records a row whose times count from `at_monotonic_ns`, if that is within the run.
    fn record(&self, state: &mut State, row: AppRow, at_monotonic_ns: i64) {
        let Stage::Recording { clock, end_ns } = state.stage else { return };
        let at_ns = clock.from_monotonic_ns(at_monotonic_ns);
        if at_ns >= end_ns {
            return;
        }
        state.rows += 1;
        if state.rows <= ROWS_MAX {
            self.sink.app(AppRow { intended_ns: at_ns, end_ns: at_ns + row.end_ns, ..row });
        } else {
            self.fail(
                Error::new(format!(
                    "the application exceeded the limit of {ROWS_MAX} operations and events (the last was {:?})",
                    row.name
                ))
                .hint("use a more specific event pattern, lower the operation rate, or shorten the run"),
            );
        }
    }
}

impl InstanceName {
    /// Returns a row about the instance, with times of 0.
    fn row(&self, kind: AppKind) -> AppRow {
        AppRow {
            kind,
            name: self.program.clone(),
            program: Some(self.program.clone()),
            copy: self.copy as i32,
            intended_ns: 0,
            end_ns: 0,
            outcome: None,
            detail: None,
        }
    }
}
