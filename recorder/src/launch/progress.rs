//! Shows progress on standard error: one line that is redrawn on a terminal, plain lines elsewhere.

use std::io::IsTerminal;
use std::sync::Arc;
use std::time::Duration;

use recorder_engine::run::{FaultPhase, LiveRun};
use recorder_system::units;
use run_folder::in_words::counted;
use run_folder::{Label, RunSpec};

use crate::ui::{stderr, terminal};

const INTERVAL: Duration = Duration::from_secs(1);
/// Without a terminal, a line is printed at the end of each phase, and after this many intervals without one.
const PLAIN_INTERVALS: u32 = 10;

const WARM_UP: &str = "warm-up";
const BEFORE: &str = "before";

/// An estimated duration.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Estimate {
    /// The duration in milliseconds.
    pub ms: u64,
    /// Whether databases have to be filled too, which takes a time that has not been measured yet.
    pub omits_filling: bool,
}

impl Estimate {
    /// Returns an estimate that omits nothing.
    pub(crate) fn from_ms(ms: u64) -> Self {
        Self { ms, omits_filling: false }
    }

    /// Returns the time that so many jobs need for it. A job without a run saves none.
    pub(crate) fn among(self, jobs: usize, runs: usize) -> Self {
        Self { ms: self.ms / jobs.min(runs).max(1) as u64, ..self }
    }

    /// Returns the sum of two estimates.
    pub(crate) fn plus(self, other: Self) -> Self {
        Self { ms: self.ms + other.ms, omits_filling: self.omits_filling || other.omits_filling }
    }
}

impl std::fmt::Display for Estimate {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let filling = if self.omits_filling { ", plus time to fill the database" } else { "" };
        write!(f, "{}{filling}", units::in_words(self.ms / 1000))
    }
}

/// Position of a run in its sweep.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SweepProgress {
    /// Number of the run in the sweep, from 1.
    pub number: usize,
    /// Number of runs in the sweep.
    pub total: usize,
    /// Runs that have failed so far.
    pub failed: usize,
    /// Time for this run and the later ones.
    pub left: Estimate,
    /// Time for the later runs alone. Unlike a fixed end time, it stays right when this run is slow to start.
    pub after: Estimate,
}

impl SweepProgress {
    /// Returns the run's number, as in `[ 7/32]`.
    pub(crate) fn numbered(self) -> String {
        let width = self.total.to_string().len();
        format!("[{:>width$}/{}]", self.number, self.total)
    }

    /// Returns the time that remains after the run, and the failures, as in `9 min 20 s left, 1 failed`.
    pub(crate) fn outlook(self) -> String {
        self.outlook_with(self.after)
    }

    fn outlook_with(self, left: Estimate) -> String {
        let failed = if self.failed > 0 { format!(", {} failed", self.failed) } else { String::new() };
        let at_least = if left.omits_filling { "at least " } else { "" };
        format!("{at_least}{} left{failed}", units::in_words(left.ms / 1000))
    }

    /// Shows on a terminal that the run is being prepared, until [`clear_line`] is called.
    pub(crate) fn announce(self, label: &Label) {
        if owns_line() {
            show_line(&format!("{} {} | {label}  starting", self.numbered(), self.outlook_with(self.left)));
        }
    }
}

/// A running display. Dropping it ends it and leaves the cursor on a new line.
#[derive(Debug)]
pub(crate) struct Progress {
    task: tokio::task::AbortHandle,
    display: Arc<Display>,
}

impl Progress {
    /// Starts the display. In a sweep nothing is shown without a terminal, because each run prints a line at its end.
    pub(crate) fn start(spec: &RunSpec, run: LiveRun, sweep_progress: Option<SweepProgress>) -> Self {
        let on_terminal = owns_line();
        let display = Arc::new(Display { on_terminal, spec: spec.clone(), sweep_progress, run });
        Self { task: tokio::spawn(display.clone().run()).abort_handle(), display }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.task.abort();
        if self.display.on_terminal {
            clear_line();
        } else {
            self.display.show(self.display.phase_text());
        }
    }
}

#[derive(Debug)]
struct Display {
    on_terminal: bool,
    spec: RunSpec,
    sweep_progress: Option<SweepProgress>,
    run: LiveRun,
}

impl Display {
    async fn run(self: Arc<Self>) {
        let mut ticks = tokio::time::interval(INTERVAL);
        let mut changes = self.run.phase.clone();
        let mut silent = 0;
        // The first tick comes at once, when there is nothing to show yet.
        ticks.tick().await;
        let mut phase = self.phase_text();
        loop {
            tokio::select! {
                _ = ticks.tick() => {}
                () = self.run.clock.sleep_until(0), if phase == WARM_UP => {}
                Ok(()) = changes.changed() => {}
            }
            silent += 1;
            // The numbers cover the time since the last line, so they belong to the phase that has ended.
            let ended = std::mem::replace(&mut phase, self.phase_text());
            if self.on_terminal || phase != ended || silent == PLAIN_INTERVALS {
                self.show(ended);
                silent = 0;
            }
        }
    }

    fn show(&self, phase: &str) {
        // A fault from the start takes a moment to come into force.
        if phase == BEFORE && self.spec.faults().any(|fault| fault.at_ms == 0) {
            return;
        }
        let line = self.line(phase);
        if self.on_terminal && !stderr::is_behind() {
            show_line(&line);
        } else if !self.on_terminal && self.sweep_progress.is_none() {
            terminal::line(line);
        }
    }

    fn phase_text(&self) -> &'static str {
        match *self.run.phase.borrow() {
            _ if self.run.clock.now_ns() < 0 => WARM_UP,
            FaultPhase::Before if self.spec.fault.is_some() => BEFORE,
            FaultPhase::Before => "no fault",
            FaultPhase::FaultOn => "fault on",
            FaultPhase::Healed => "after",
        }
    }

    fn line(&self, phase: &str) -> String {
        let now_s = self.run.clock.now_ns() as f64 / 1e9;
        let recent = self.run.sink.live().recent();
        let counts = self.run.sink.live().counts();
        let p99 = match recent.p99_ms {
            None => "-".to_owned(),
            Some(f64::INFINITY) => "failed".to_owned(),
            Some(p99_ms) => format!("{p99_ms:.1} ms"),
        };
        let planned_s = self.spec.planned_ms().map(|ms| ms as f64 / 1000.0);
        // The end is cut off on a narrow terminal, so the most important part comes first.
        let before = self.sweep_progress.map_or_else(String::new, |progress| {
            let rest_of_run = Estimate::from_ms(((planned_s.unwrap_or(0.0) - now_s).max(0.0) * 1000.0) as u64);
            let outlook = progress.outlook_with(progress.after.plus(rest_of_run));
            format!("{} {outlook} | {} ", progress.numbered(), self.spec.label)
        });
        let left = match (planned_s, self.spec.workload.operations) {
            _ if self.sweep_progress.is_some() => String::new(),
            (Some(planned_s), _) if now_s <= planned_s => format!("{:.0} s left", planned_s - now_s),
            (Some(_), _) => "finishing".into(),
            (None, Some(operations)) => {
                format!("{} left", counted(operations.saturating_sub(counts.ok + counts.not_ok), "operation"))
            }
            (None, None) => String::new(),
        };
        format!(
            "{before}{now_s:5.1} s  {phase:8}  {:6.0} ops/s  p99 {p99:>9}  errors {}  {left}",
            recent.ok as f64 / recent.over.as_secs_f64().max(1e-3),
            counts.not_ok
        )
    }
}

/// Whether a run shows its progress on a terminal. Concurrent runs leave that to their sweep.
fn owns_line() -> bool {
    std::io::stderr().is_terminal() && !terminal::has_shared_progress()
}

/// Replaces the current line of the terminal. Text beyond its width is cut off, because only a single row can be erased.
pub(crate) fn show_line(line: &str) {
    if stderr::is_in_background() {
        return;
    }
    let (columns, _) = terminal::size_of(std::io::stderr());
    let fitting: String = line.chars().take(columns.saturating_sub(1)).collect();
    stderr::write(format!("\r\x1b[2K{fitting}").into_bytes());
}

/// Erases the line on the terminal, if there is one.
pub(crate) fn clear_line() {
    if owns_line() {
        show_line("");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jobs_save_time_only_while_each_has_a_run() {
        let times_ms = [0, 1, 2, 30].map(|runs| Estimate::from_ms(12_000).among(4, runs).ms);
        assert_eq!(times_ms, [12_000, 12_000, 6_000, 3_000]);
    }

    #[test]
    fn time_left_is_a_lower_bound_until_filling_is_measured() {
        let left = Estimate { ms: 7_000, omits_filling: true };
        let progress = SweepProgress { number: 1, total: 2, failed: 0, left, after: left };
        assert_eq!(left.to_string(), "7 s, plus time to fill the database");
        assert_eq!(progress.outlook(), "at least 7 s left");
        assert_eq!(progress.outlook_with(Estimate::from_ms(7_000)), "7 s left");
    }
}
