//! Asks a yes-or-no question on the terminal, with a time limit.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signalfd::SignalFd;
use nix::unistd::{getpgrp, tcgetpgrp};
use recorder_system::error::{Error, Result};
use recorder_system::signals;

/// The terminal of an interactive command.
#[derive(Debug)]
pub struct Prompt {
    terminal: File,
}

enum Input {
    Line(String),
    /// The time limit has passed, or the input was closed.
    Nothing,
    Signal,
}

impl Prompt {
    /// Returns `None` unless standard input is the terminal and this process is in its foreground. A background job
    /// would be stopped for reading it.
    pub fn open() -> Option<Self> {
        if tcgetpgrp(io::stdin()) != Ok(getpgrp()) {
            return None;
        }
        // Not standard error, which may be redirected. Where this cannot be opened, nobody can be asked.
        let terminal = File::options().read(true).write(true).open("/dev/tty").ok()?;
        Some(Self { terminal })
    }

    /// Returns the answer, or `None` if there is none within `timeout`. A signal ends the question with an error. It
    /// stays blocked afterwards, as do the other [`signals::handled`].
    pub fn confirm(&mut self, question: &str, timeout: Duration) -> Result<Option<bool>> {
        let failed =
            |error: io::Error| Error::environment(format!("cannot prompt for confirmation on the terminal: {error}"));
        let handled = signals::handled();
        let signals = handled.thread_block().and_then(|()| SignalFd::new(&handled));
        let signals = signals.map_err(|errno| failed(errno.into()))?;
        let deadline = Instant::now() + timeout;
        write!(self.terminal, "{question} [y/n] ").map_err(failed)?;
        loop {
            match self.read(&signals, deadline).map_err(failed)? {
                Input::Line(line) => match line.trim().to_lowercase().as_str() {
                    "y" | "yes" => return Ok(Some(true)),
                    "n" | "no" => return Ok(Some(false)),
                    _ => write!(self.terminal, "Please answer y or n: ").map_err(failed)?,
                },
                Input::Nothing => return writeln!(self.terminal, "no answer").map(|()| None).map_err(failed),
                Input::Signal => {
                    // After SIGHUP, the terminal is gone.
                    let _ = writeln!(self.terminal);
                    return Err(Error::interrupted("interrupted; nothing was started"));
                }
            }
        }
    }

    fn read(&mut self, signals: &SignalFd, deadline: Instant) -> io::Result<Input> {
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Ok(Input::Nothing);
            }
            let mut files = [signals.as_fd(), self.terminal.as_fd()].map(|file| PollFd::new(file, PollFlags::POLLIN));
            match poll(&mut files, PollTimeout::try_from(left).unwrap_or(PollTimeout::MAX)) {
                Ok(0) | Err(Errno::EINTR) => continue,
                Ok(_) => {}
                Err(errno) => return Err(errno.into()),
            }
            if files[0].any() == Some(true) {
                signals.read_signal()?;
                return Ok(Input::Signal);
            }
            // A terminal returns one line per read.
            let mut line = [0; 4096];
            return Ok(match self.terminal.read(&mut line)? {
                0 => Input::Nothing,
                length => Input::Line(String::from_utf8_lossy(&line[..length]).into_owned()),
            });
        }
    }
}
