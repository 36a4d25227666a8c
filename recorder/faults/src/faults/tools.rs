//! Runs the programs that change and show qdiscs and packet filter rules.
//!
//! They are run as programs, not replaced by netlink crates: an edge of a window takes one batch of about 1 ms, and the
//! commands in `faults.parquet` can be repeated by hand.

use std::io::{Read as _, Write as _};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use recorder_system::programs;

/// A program that shows rules, or that reads changes from its standard input, a line each, and makes them when that
/// closes.
#[derive(Debug, Clone)]
pub(super) struct Tool {
    path: PathBuf,
    arguments: &'static [&'static str],
}

impl Tool {
    /// Finds a program; `arguments` make it read changes from its standard input, and are empty if it only shows.
    pub(super) fn find(name: &str, arguments: &'static [&'static str]) -> Option<Self> {
        programs::find(name).map(|path| Self { path, arguments })
    }

    /// Starts the program for changes that follow later, so that no time is spent on starting it at the edge of a
    /// window.
    pub(super) fn start(&self) -> Result<StartedTool> {
        let mut command = Command::new(&self.path);
        command.args(self.arguments).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        let child = command.spawn().map_err(|error| self.failed(error))?;
        Ok(StartedTool { child, tool: self.clone() })
    }

    /// Makes these changes.
    ///
    /// # Errors
    /// A run error with the program's message; the lines before the one that failed may be in force.
    pub(super) fn run(&self, lines: &str) -> Result<()> {
        self.start()?.run(lines)
    }

    /// Makes these changes when the result is dropped, or when this process ends in any way.
    pub(super) fn run_at_end(&self, lines: &str) -> Result<StartedTool> {
        const SCRIPT: &str = r#"trap '' HUP INT TERM; read -r _; printf %s "$0" | "$@""#;
        let mut command = Command::new("/bin/sh");
        command.args(["-c", SCRIPT, lines]).arg(&self.path).args(self.arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        let child = command.spawn().map_err(|error| self.failed(error))?;
        Ok(StartedTool { child, tool: self.clone() })
    }

    /// Returns what the program prints with other arguments.
    pub(super) fn output(&self, arguments: &[&str]) -> Result<String> {
        let output = Command::new(&self.path).args(arguments).stdin(Stdio::null()).output();
        let output = output.map_err(|error| self.failed(error))?;
        if !output.status.success() {
            return Err(self.failed(String::from_utf8_lossy(&output.stderr).trim()));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    pub(super) fn failed(&self, problem: impl std::fmt::Display) -> Error {
        Error::run(format!("{}: {problem}", self.path.display()))
    }
}

/// A program that is already running and waits for its input. Dropping it closes the input.
#[derive(Debug)]
pub(super) struct StartedTool {
    child: Child,
    tool: Tool,
}

impl StartedTool {
    /// Makes these changes.
    pub(super) fn run(mut self, lines: &str) -> Result<()> {
        // Taken out, and so closed after the last line.
        let input = self.child.stdin.take();
        let written = input.map_or(Ok(()), |mut input| input.write_all(lines.as_bytes()));
        let mut message = String::new();
        let read = self.child.stderr.take().map_or(Ok(0), |mut stderr| stderr.read_to_string(&mut message));
        let status = self.child.wait().map_err(|error| self.tool.failed(error))?;
        if !status.success() {
            // The last line of `tc` only counts the errors.
            let problem = message.trim().lines().filter(|line| !line.starts_with("Command failed")).join("; ");
            return Err(self.tool.failed(problem));
        }
        written.and(read.map(drop)).map_err(|error| self.tool.failed(error))
    }
}

impl Drop for StartedTool {
    fn drop(&mut self) {
        self.child.stdin = None;
        let _ = self.child.wait();
    }
}
