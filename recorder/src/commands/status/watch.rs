//! Shows a status repeatedly: updated in place on a terminal, otherwise as a line for each change.

mod frame;

use std::io::{self, IsTerminal, Write};
use std::time::{Duration, Instant};

use recorder_cluster::discovery::member_status::ClusterStatus;
use recorder_system::error::{Error, Result};
use recorder_system::signals;
use run_folder::output::OutputFile;
use terminal_text::Width;

use super::changes::{Change, Observer};
use super::source::Source;

use crate::cli::status::{StatusCommand, StatusFormat};
use crate::ui::terminal;
use frame::Frame;

/// How long a change stays highlighted.
const MARKED: Duration = Duration::from_secs(5);
/// Number of changes that are kept for the screen.
const CHANGES_KEPT: usize = 50;
/// Time for a cluster to disappear after a failed request.
const GONE_PAUSE: Duration = Duration::from_millis(200);

/// Updates the status until a signal arrives or the output is closed, and returns the exit code.
pub(super) async fn watch(
    typed: &StatusCommand,
    file: Option<&OutputFile>,
    interval: Duration,
    mut source: Source,
) -> Result<u8> {
    let mut signals = signals::install()?;
    let mut observer = Observer::default();
    let is_drawn = matches!(typed.format(file), StatusFormat::Table | StatusFormat::Ascii);
    let is_in_place = is_drawn && typed.output.is_none() && io::stdout().is_terminal();
    let mut screen = is_in_place.then(Screen::default);
    let mut updates = tokio::time::interval(interval);
    // If a member takes long to answer, the next update still follows a whole interval later.
    updates.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut is_first = true;
    loop {
        let status = tokio::select! {
            _ = signals.wait_for(Option::is_some) => return Ok(0),
            status = async { updates.tick().await; request_status(&mut source).await } => status?,
        };
        let Some(status) = status else {
            // A cluster that was recreated, as by docker-compose, is a different one.
            return Err(match is_first {
                true => crate::commands::up::nothing_up(),
                false => Error::environment("the cluster is no longer running").hint("start one with `recorder up`"),
            });
        };
        let changes = observer.compare(&status, Instant::now());
        let is_open = match &mut screen {
            Some(screen) => screen.redraw(&status, changes, &observer, typed.format(file), interval),
            None => print(typed, file, &status, &changes, is_first)?,
        };
        if !is_open {
            return Ok(0);
        }
        is_first = false;
    }
}

/// Reads the status. A cluster that is shut down meanwhile counts as gone, not as an error.
async fn request_status(source: &mut Source) -> Result<Option<ClusterStatus>> {
    let status = source.status().await;
    if status.is_ok() {
        return status;
    }
    tokio::time::sleep(GONE_PAUSE).await;
    source.status().await.or(status)
}

/// Writes a status or its changes to a file or to standard output; `false` when the output is closed.
fn print(
    typed: &StatusCommand,
    file: Option<&OutputFile>,
    status: &ClusterStatus,
    changes: &[Change],
    is_first: bool,
) -> Result<bool> {
    let lines = changes.iter().map(|change| format!("{}  {}", change.time, change.text));
    if file.is_some() {
        super::write(&super::text(status, typed.format(file), Width::FILE).join("\n"), file)?;
        lines.for_each(terminal::line);
        return Ok(true);
    }
    if typed.format(file) == StatusFormat::Json {
        #[derive(serde::Serialize)]
        struct StatusWithChanges<'s> {
            #[serde(flatten)]
            status: &'s ClusterStatus,
            changes: &'s [Change],
        }
        let json = serde_json::to_string(&StatusWithChanges { status, changes });
        return terminal::data_if_open(json.expect("a status has only string keys"));
    }
    let first = if is_first { super::text(status, typed.format(file), Width::FILE) } else { Vec::new() };
    let lines: Vec<_> = first.into_iter().chain(lines).collect();
    if lines.is_empty() { Ok(true) } else { terminal::data_if_open(lines.join("\n")) }
}

/// What a terminal shows.
#[derive(Default)]
struct Screen {
    /// Number of lines of the last drawing.
    height: usize,
    changes: Vec<(Instant, Change)>,
}

impl Screen {
    /// Replaces the last drawing; `false` when the terminal is closed.
    fn redraw(
        &mut self,
        status: &ClusterStatus,
        changes: Vec<Change>,
        observer: &Observer,
        format: StatusFormat,
        interval: Duration,
    ) -> bool {
        let now = Instant::now();
        self.changes.extend(changes.into_iter().map(|change| (now, change)));
        let excess = self.changes.len().saturating_sub(CHANGES_KEPT);
        self.changes.drain(..excess);
        let (columns, rows) = terminal::size_of(io::stdout());
        let frame = Frame {
            status,
            is_drawing: format == StatusFormat::Ascii,
            changes: self.changes.iter().map(|(seen, change)| (change, now.duration_since(*seen) < MARKED)).collect(),
            behind: &observer.behind,
            interval,
        };
        let lines = frame.lines(columns, rows);
        let up = if self.height > 0 { format!("\x1b[{}A", self.height) } else { String::new() };
        let text: String = lines.iter().map(|line| format!("\x1b[2K{line}\n")).collect();
        self.height = lines.len();
        let mut out = io::stdout().lock();
        // The last code clears the remaining lines of the last drawing.
        write!(out, "{up}{text}\x1b[J").and_then(|()| out.flush()).is_ok()
    }
}
