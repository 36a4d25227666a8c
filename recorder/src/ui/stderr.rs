//! Writes to standard error, which blocks while a terminal or a pipe is not read, as after Ctrl-S.
//!
//! During a run, a thread does the writing, so that neither a fault nor a request waits for it. Write errors are
//! ignored, because a closed terminal must not stop a run.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Sender};
use std::sync::{Mutex, OnceLock};
use std::thread::{self, JoinHandle};

use procfs::FromRead;
use procfs::process::Stat;
use recorder_system::error::{Error, Result};
use recorder_system::lock;

/// The queue of the [`BackgroundWriter`], while there is one.
static QUEUE: Mutex<Option<Sender<Vec<u8>>>> = Mutex::new(None);
static UNWRITTEN: AtomicUsize = AtomicUsize::new(0);
/// Further messages are dropped while this many are waiting. Only a debug log has so many.
const UNWRITTEN_MAX: usize = 100_000;
static DROPPED: AtomicUsize = AtomicUsize::new(0);
/// `/proc/PID/stat` of the process that the shell started. It stays open, because a sandbox cannot see that process.
static JOB_STAT: OnceLock<File> = OnceLock::new();

/// Writes the bytes in one piece, which other output cannot come into.
pub(crate) fn write(bytes: Vec<u8>) {
    if let Some(queue) = &*lock(&QUEUE) {
        if UNWRITTEN.load(Ordering::Relaxed) < UNWRITTEN_MAX {
            UNWRITTEN.fetch_add(1, Ordering::Relaxed);
            let _ = queue.send(bytes);
        } else {
            DROPPED.fetch_add(1, Ordering::Relaxed);
        }
        return;
    }
    let _ = io::stderr().write_all(&bytes);
}

/// Whether earlier output is still waiting to be written.
pub(crate) fn is_behind() -> bool {
    UNWRITTEN.load(Ordering::Relaxed) > 0
}

/// While it exists, [`write`] never blocks. Dropping it waits until everything has been written.
#[derive(Debug)]
pub(crate) struct BackgroundWriter(Option<JoinHandle<()>>);

impl BackgroundWriter {
    pub(crate) fn start() -> Result<Self> {
        let (sender, receiver) = mpsc::channel::<Vec<u8>>();
        let thread = thread::Builder::new().name("stderr".into()).spawn(move || {
            for bytes in receiver {
                let _ = io::stderr().write_all(&bytes);
                UNWRITTEN.fetch_sub(1, Ordering::Relaxed);
            }
        });
        let thread = thread.map_err(|error| Error::environment(format!("cannot start a thread: {error}")))?;
        *lock(&QUEUE) = Some(sender);
        Ok(Self(Some(thread)))
    }
}

impl Drop for BackgroundWriter {
    fn drop(&mut self) {
        *lock(&QUEUE) = None;
        if let Some(thread) = self.0.take() {
            // A panic has printed its message.
            let _ = thread.join();
        }
        let dropped = DROPPED.swap(0, Ordering::Relaxed);
        if dropped > 0 {
            let messages = terminal_text::counted(dropped, "message");
            write(format!("warning: dropped {messages}, because the output was not read\n").into_bytes());
        }
    }
}

/// Takes this process for the shell's job. Must be called before it forks.
pub(crate) fn remember_job() {
    if let Ok(file) = File::open("/proc/self/stat") {
        JOB_STAT.get_or_init(|| file);
    }
}

/// Whether the shell has taken the terminal back, as after Ctrl-Z. The run goes on, in a separate process group.
pub(crate) fn is_in_background() -> bool {
    let Some((job, stderr)) = read_job_stat().zip(nix::sys::stat::fstat(io::stderr()).ok()) else { return false };
    u64::try_from(job.tty_nr) == Ok(stderr.st_rdev) && job.tpgid != job.pgrp
}

fn read_job_stat() -> Option<Stat> {
    let mut text = [0; 2048];
    let length = JOB_STAT.get()?.read_at(&mut text, 0).ok()?;
    Stat::from_read(&text[..length]).ok()
}
