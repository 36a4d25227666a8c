//! Reads the members' logs during a run: files in the sandbox, the engine's log streams for containers. Signs of
//! trouble are recorded as samples, see [`run_folder::sample::sign`].

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::Duration;

use run_folder::Sample;
use run_folder::sample::metric;
use tokio::sync::watch;
// bollard returns tonic's streams; this trait reads them.
use recorder_cluster::cluster::{Cluster, LogSource};
use recorder_faults::docker::Engine;
use recorder_system::clock::{self, RunClock};
use tonic::codegen::tokio_stream::StreamExt;

use super::raw::MemberFiles;
use super::signs::{Known, sign_of};
use crate::recording::RowSink;

const READER_FAILED: &str =
    "reading the members' logs failed, so some etcd log warnings may be missing from the recording";
/// Interval between two reads of the logs; lines of one sign within it share a row.
const PASS: Duration = Duration::from_millis(100);
const PASS_NS: i64 = 100_000_000;
/// Interval at which the number of lines is recorded.
const COUNT_INTERVAL_NS: i64 = 1_000_000_000;
/// Number of bytes that are read from a file in one pass; the rest is read in the next one.
const PASS_BYTES_MAX: usize = 256 * 1024;
/// Number of bytes that are read from a file at the end of the run.
const END_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Longer lines are cut off. What identifies a sign is near the beginning.
const LINE_BYTES_MAX: usize = 8 * 1024;
const WAITING_MAX: usize = 1024;
/// A timestamp that differs more from the current time comes from another clock or time zone.
const CLOCKS_APART_NS: i64 = 600_000_000_000;
/// Time limit for the engine's log stream at the end of the run, in total and for each piece.
const END_WAIT: Duration = Duration::from_secs(1);
const END_PIECE_WAIT: Duration = Duration::from_millis(200);

/// Readers of the members' logs. Dropping the value stops them.
#[derive(Debug)]
pub(super) struct MemberLogs {
    /// Closed to stop the thread that reads files.
    end_files: Option<Sender<()>>,
    files: Option<JoinHandle<Vec<String>>>,
    end_streams: watch::Sender<bool>,
    streams: Vec<tokio::task::JoinHandle<Option<String>>>,
    problems: Vec<String>,
}

impl MemberLogs {
    /// Starts with what members log from this moment. Logs of external clusters cannot be read.
    pub(super) fn start(cluster: &Cluster, clock: RunClock, sink: &RowSink, raw: Option<&MemberFiles>) -> Self {
        let (end_streams, streams_end) = watch::channel(false);
        let mut logs = Self { end_files: None, files: None, end_streams, streams: Vec::new(), problems: Vec::new() };
        let members: Vec<_> = cluster.members.iter().map(|member| (member.id.get(), member.name.clone())).collect();
        let mut files = Vec::new();
        for (own, source) in cluster.platform.logs().into_iter().enumerate() {
            let reader = Reader::new(Known { members: members.clone(), own }, clock, sink.clone(), raw.cloned());
            match source {
                LogSource::File { path, clock_ahead_ns } => {
                    match Followed::from_end(&path, Reader { clock_ahead_ns, ..reader }) {
                        Ok(followed) => files.push(followed),
                        Err(error) => logs.problems.push(unread(&members[own].1, &error.to_string())),
                    }
                }
                LogSource::Container { engine, name } => {
                    let task = follow_container(*engine, name, reader, streams_end.clone());
                    logs.streams.push(tokio::spawn(task));
                }
            }
        }
        if !files.is_empty() {
            let (end, ended) = channel();
            let thread = std::thread::Builder::new().name("logs".into()).spawn(move || follow_files(files, &ended));
            match thread {
                Ok(thread) => (logs.end_files, logs.files) = (Some(end), Some(thread)),
                Err(error) => logs.problems.push(format!("cannot start a thread to read the members' logs: {error}")),
            }
        }
        logs
    }

    /// Reads what was logged so far. Returns what could not be read, in sentences.
    pub(super) async fn finish(mut self) -> Vec<String> {
        drop(self.end_files.take());
        self.end_streams.send_replace(true);
        let mut problems = std::mem::take(&mut self.problems);
        for stream in std::mem::take(&mut self.streams) {
            problems.extend(stream.await.unwrap_or_else(|_| Some(READER_FAILED.to_owned())));
        }
        if let Some(files) = self.files.take() {
            let joined = tokio::task::spawn_blocking(move || files.join()).await;
            problems.extend(joined.ok().and_then(Result::ok).unwrap_or_else(|| vec![READER_FAILED.to_owned()]));
        }
        problems
    }
}

impl Drop for MemberLogs {
    fn drop(&mut self) {
        self.streams.iter().for_each(tokio::task::JoinHandle::abort);
    }
}

fn unread(name: &str, why: &str) -> String {
    format!("cannot read the full log of {name}, so some of its warnings may be missing from the recording: {why}")
}

/// A log file that is read as it grows, also after restarts of its member.
struct Followed {
    file: File,
    reader: Reader,
}

impl Followed {
    fn from_end(path: &Path, reader: Reader) -> io::Result<Self> {
        let mut file = File::open(path)?;
        file.seek(SeekFrom::End(0))?;
        Ok(Self { file, reader })
    }

    fn pass(&mut self, bytes_max: usize, buffer: &mut [u8]) -> io::Result<()> {
        let mut left = bytes_max;
        while left > 0 {
            let wanted = buffer.len().min(left);
            let got = match self.file.read(&mut buffer[..wanted]) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                got => got?,
            };
            if got == 0 {
                break;
            }
            self.reader.take(&buffer[..got]);
            left -= got;
        }
        Ok(())
    }
}

fn follow_files(mut files: Vec<Followed>, ended: &Receiver<()>) -> Vec<String> {
    let mut problems = Vec::new();
    let mut buffer = vec![0; 64 * 1024];
    loop {
        let is_over = matches!(ended.recv_timeout(PASS), Err(RecvTimeoutError::Disconnected) | Ok(()));
        files.retain_mut(|followed| {
            let read = followed.pass(if is_over { END_BYTES_MAX } else { PASS_BYTES_MAX }, &mut buffer);
            followed.reader.record(is_over);
            problems.extend(read.as_ref().err().map(|error| unread(followed.reader.name(), &error.to_string())));
            read.is_ok()
        });
        if is_over {
            return problems;
        }
    }
}

async fn follow_container(
    engine: Engine,
    name: String,
    mut reader: Reader,
    mut end: watch::Receiver<bool>,
) -> Option<String> {
    let mut pieces = std::pin::pin!(engine.log_pieces(&name));
    let mut ticks = tokio::time::interval(PASS);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);
    let problem = loop {
        tokio::select! {
            piece = pieces.next() => match piece {
                Some(Ok(piece)) => reader.take(&piece),
                Some(Err(error)) => break Some(error),
                None => break Some("Docker closed the log stream".to_owned()),
            },
            _ = ticks.tick() => reader.record(false),
            _ = end.wait_for(|is_over| *is_over) => break None,
        }
    };
    if problem.is_none() {
        let rest = async {
            while let Ok(Some(Ok(piece))) = tokio::time::timeout(END_PIECE_WAIT, pieces.next()).await {
                reader.take(&piece);
            }
        };
        // The timeout is for logs that never pause.
        let _ = tokio::time::timeout(END_WAIT, rest).await;
    }
    reader.record(true);
    problem.map(|why| unread(&name, &why))
}

/// Number of a tenth of a second, a sign, and its label.
type Slot = (i64, &'static str, Option<String>);

struct Reader {
    known: Known,
    clock: RunClock,
    sink: RowSink,
    raw: Option<MemberFiles>,
    /// By how much the clock of its timestamps is ahead.
    clock_ahead_ns: i64,
    started_ns: i64,
    lines: Lines,
    /// Time of the first line and number of lines.
    waiting: BTreeMap<Slot, (i64, u32)>,
    count: u64,
    counted_ns: i64,
}

impl Reader {
    fn new(known: Known, clock: RunClock, sink: RowSink, raw: Option<MemberFiles>) -> Self {
        let started_ns = clock.now_ns();
        let (lines, waiting) = (Lines::default(), BTreeMap::new());
        Self {
            known,
            clock,
            sink,
            raw,
            clock_ahead_ns: 0,
            started_ns,
            lines,
            waiting,
            count: 0,
            counted_ns: started_ns,
        }
    }

    fn name(&self) -> &str {
        &self.known.members[self.known.own].1
    }

    fn take(&mut self, bytes: &[u8]) {
        if let Some(raw) = &self.raw {
            raw.append(self.name(), "log", bytes);
        }
        // Computed for each piece, because the wall clock may be set during a run.
        let now_ns = self.clock.now_ns();
        let offset_ns = now_ns - clock::unix_ns() - self.clock_ahead_ns;
        let Self { known, started_ns, lines, waiting, count, .. } = self;
        lines.feed(bytes, |line| {
            *count += 1;
            let Some(sign) = sign_of(line, known) else { return };
            let own_ns = sign.unix_ns.map(|unix_ns| unix_ns + offset_ns);
            let time_ns = own_ns.filter(|own_ns| (own_ns - now_ns).abs() < CLOCKS_APART_NS).unwrap_or(now_ns);
            if time_ns < *started_ns {
                return;
            }
            let waited = waiting.entry((time_ns.div_euclid(PASS_NS), sign.metric, sign.label)).or_insert((time_ns, 0));
            *waited = (waited.0.min(time_ns), waited.1 + 1);
        });
        if self.waiting.len() > WAITING_MAX {
            self.record(false);
        }
    }

    fn record(&mut self, is_over: bool) {
        let member = Some(self.known.own as i8);
        let row = |((_, metric, label), (time_ns, lines)): (Slot, (i64, u32))| Sample {
            time_ns,
            member,
            metric: metric.to_owned(),
            label,
            value: lines.into(),
        };
        let mut samples: Vec<Sample> = std::mem::take(&mut self.waiting).into_iter().map(row).collect();
        let now_ns = self.clock.now_ns();
        if is_over || now_ns - self.counted_ns >= COUNT_INTERVAL_NS {
            let (metric, value) = (metric::LOG_LINES.to_owned(), std::mem::take(&mut self.count) as f64);
            samples.push(Sample { time_ns: now_ns, member, metric, label: None, value });
            self.counted_ns = now_ns;
        }
        if !samples.is_empty() {
            self.sink.samples(samples);
        }
    }
}

/// Joins pieces of a log into lines.
#[derive(Debug, Default)]
struct Lines {
    begun: Vec<u8>,
}

impl Lines {
    /// Calls `take` with each complete line, cut off where it is very long.
    fn feed(&mut self, bytes: &[u8], mut take: impl FnMut(&str)) {
        for part in bytes.split_inclusive(|byte| *byte == b'\n') {
            let (text, is_end) = part.strip_suffix(b"\n").map_or((part, false), |text| (text, true));
            let room = LINE_BYTES_MAX.saturating_sub(self.begun.len()).min(text.len());
            self.begun.extend_from_slice(&text[..room]);
            if is_end {
                take(&String::from_utf8_lossy(&self.begun));
                self.begun.clear();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_put_together_and_cut_off() {
        let mut lines = Lines::default();
        let mut taken = Vec::new();
        for piece in ["one\ntw", "", "o\n\nth", "ree"] {
            lines.feed(piece.as_bytes(), |line| taken.push(line.to_owned()));
        }
        let long = "x".repeat(3 * LINE_BYTES_MAX);
        lines.feed(format!("{long}\nlast\n").as_bytes(), |line| taken.push(line.to_owned()));
        assert_eq!(taken[..3], ["one", "two", ""]);
        assert_eq!(taken[3].len(), LINE_BYTES_MAX);
        assert!(taken[3].starts_with("threex"));
        assert_eq!(taken[4..], ["last"]);
    }
}
