//! Receives what a program prints, line by line.
//!
//! Standard output is a pseudo-terminal, because C, Python and Ruby hold lines back on a pipe. Standard error is a pipe: it
//! is not buffered, and many loggers would change their format on a terminal.

use std::fs::File;
use std::io::{self, Read};
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::OpenOptionsExt;

use itertools::Itertools;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::pty::{PtyMaster, grantpt, posix_openpt, ptsname_r, unlockpt};
use nix::sys::termios::{SetArg, cfmakeraw, tcgetattr, tcsetattr};

/// How long the rest of a line is awaited before the other stream is read.
const LINE_PATIENCE_MS: u8 = 50;
/// Standard output is read first, so that a final error comes last. After this many reads, standard error has a turn.
const TURN: usize = 64;

/// A program's standard output and standard error as one stream.
#[derive(Debug)]
pub(super) struct Output {
    /// The streams that are still open.
    streams: Vec<File>,
    /// The stream whose last read ended within a line.
    unfinished: Option<usize>,
    reads: usize,
}

impl Output {
    /// Returns the reading end, and the program's standard output and standard error.
    pub(super) fn open() -> io::Result<(Self, OwnedFd, OwnedFd)> {
        let (terminal, stdout) = open_terminal().map_err(|error| {
            io::Error::other(format!("cannot open a pseudo-terminal: {error}; check that /dev/pts is mounted"))
        })?;
        let (pipe, stderr) = io::pipe()?;
        let streams = vec![OwnedFd::from(terminal).into(), OwnedFd::from(pipe).into()];
        Ok((Self { streams, unfinished: None, reads: 0 }, stdout.into(), stderr.into()))
    }

    fn wait_for_stream(&mut self) -> io::Result<usize> {
        let mut polled =
            Vec::from_iter(self.streams.iter().map(|stream| PollFd::new(stream.as_fd(), PollFlags::POLLIN)));
        self.reads += 1;
        if let Some(index) = self.unfinished.take()
            && poll(&mut polled[index..=index], LINE_PATIENCE_MS)? > 0
        {
            return Ok(index);
        }
        poll(&mut polled, PollTimeout::NONE)?;
        let mut ready = polled.iter().positions(|stream| stream.any() != Some(false));
        let index = if self.reads < TURN { ready.next() } else { ready.next_back() };
        self.reads %= TURN;
        index.ok_or(io::ErrorKind::Interrupted.into())
    }
}

/// Opens a pseudo-terminal that passes bytes unchanged, and returns both ends.
fn open_terminal() -> io::Result<(PtyMaster, File)> {
    let master = posix_openpt(OFlag::O_RDWR | OFlag::O_NOCTTY | OFlag::O_CLOEXEC)?;
    grantpt(&master)?;
    unlockpt(&master)?;
    let writer =
        File::options().read(true).write(true).custom_flags(OFlag::O_NOCTTY.bits()).open(ptsname_r(&master)?)?;
    let mut settings = tcgetattr(&writer)?;
    cfmakeraw(&mut settings);
    tcsetattr(&writer, SetArg::TCSANOW, &settings)?;
    Ok((master, writer))
}

impl Read for Output {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.streams.is_empty() {
            let index = self.wait_for_stream()?;
            let length = match self.streams[index].read(buffer) {
                // Linux reports this when the last writer has closed a terminal.
                Err(error) if error.raw_os_error() == Some(Errno::EIO as i32) => 0,
                result => result?,
            };
            if length > 0 {
                self.unfinished = (buffer[length - 1] != b'\n').then_some(index);
                return Ok(length);
            }
            self.streams.remove(index);
        }
        Ok(0)
    }
}
