//! Records a run: bounded queues take rows from all tasks to one thread that writes the run folder.
//!
//! The thread drains the queues every [`TICK`] instead of being woken by each row: a wake-up costs more than writing
//! the row. A killed recorder loses the rows since the last drain.

pub(crate) mod live;
pub mod samplers;
pub(crate) mod ticker;

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, TrySendError, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use recorder_system::error::{Error, Result};
use recorder_system::lock;
use run_folder::manifest::Rows;
use run_folder::{
    AppRow, AppWriter, FaultEvent, FaultsWriter, Operation, OperationsWriter, RunFolder, RunLock, RunSpec, Sample,
    SamplesWriter,
};
use tokio::sync::{Notify, watch};
use tracing::{debug, trace};

use live::Live;

const TICK: Duration = Duration::from_millis(50);
/// Capacity of the queue for operations: at 20,000 a second, the disk may stall for six seconds.
const OPERATIONS_WAITING_MAX: usize = 1 << 17;
/// Capacity of the channel for samples and fault events.
const NOTES_WAITING_MAX: usize = 1 << 12;
/// Number of different error messages that are kept as examples.
const ERROR_EXAMPLES_MAX: usize = 5;

/// A row of a table with few rows.
enum Note {
    Fault(Box<FaultEvent>),
    Samples(Vec<Sample>),
}

/// State shared by the sinks and the writer thread.
#[derive(Debug, Default)]
struct Shared {
    /// Not a bounded channel, which would touch all its memory at the start, and put each row where no cache has it.
    operations: Mutex<Vec<Operation>>,
    operation_ended: Notify,
    app_rows: Mutex<Vec<AppRow>>,
    lost: AtomicU64,
    closing: AtomicBool,
    error_examples: Mutex<Vec<String>>,
    live: Live,
}

/// The recording of one run.
#[derive(Debug)]
pub struct Recording {
    sink: RowSink,
    thread: JoinHandle<run_folder::Result<Rows>>,
    failure: watch::Receiver<Option<Error>>,
    lock: RunLock,
}

impl Recording {
    /// Opens the tables of `folder` and starts the writer thread.
    pub fn start(folder: &RunFolder, spec: &RunSpec) -> Result<Self> {
        let writers = Writers {
            operations: OperationsWriter::create(folder)?,
            faults: FaultsWriter::create(folder)?,
            samples: SamplesWriter::create(folder)?,
            app: spec.workload.app.as_ref().map(|_| AppWriter::create(folder)).transpose()?,
        };
        let lock = writers.operations.lock()?;
        debug!(folder = %folder.dir().display(), "opened the tables");
        let (notes, notes_in) = sync_channel(NOTES_WAITING_MAX);
        let live = Live::new(spec.workload.duration_ms.map(recorder_system::clock::ms_to_ns));
        let shared = Arc::new(Shared { live, ..Shared::default() });
        let (failed, failure) = watch::channel(None);
        let shared_inside = shared.clone();
        let thread = std::thread::Builder::new()
            .name("recording".into())
            .spawn(move || {
                let rows = writers.write_until_closed(&notes_in, &shared_inside);
                if let Err(error) = &rows {
                    failed.send_replace(Some(Error::run(error.message()).hints(error.hint())));
                }
                rows
            })
            .map_err(|error| Error::run(format!("cannot start the recording thread: {error}")))?;
        Ok(Self { sink: RowSink { notes, shared }, thread, failure, lock })
    }

    /// The sink for all rows.
    pub fn sink(&self) -> &RowSink {
        &self.sink
    }

    /// Changes when writing has failed; the run should then end.
    pub fn failure(&self) -> watch::Receiver<Option<Error>> {
        self.failure.clone()
    }

    /// Returns examples of errors that their class does not explain, each with its class.
    pub(crate) fn error_examples(&self) -> Vec<String> {
        lock(&self.sink.shared.error_examples).clone()
    }

    /// Writes the remaining rows and closes the tables. Nothing may be recorded afterwards.
    pub fn finish(self) -> Finished {
        let shared = self.sink.shared;
        shared.closing.store(true, Ordering::SeqCst);
        let rows = match self.thread.join() {
            Ok(rows) => rows.map_err(Error::from),
            Err(_) => Err(Error::run("the recording thread panicked, so the recorded data may be incomplete")
                .hint("this is a bug; please report it")),
        };
        let lost = shared.lost.load(Ordering::SeqCst);
        debug!(?rows, lost, "closed the tables");
        Finished { rows, lost, lock: self.lock }
    }
}

/// The result of a finished recording.
#[derive(Debug)]
pub struct Finished {
    /// Number of rows in each table, or the error that left them incomplete.
    pub rows: Result<Rows>,
    /// Number of rows dropped because the writer could not keep up.
    pub lost: u64,
    /// Blocks `recorder recover` until the manifest contains the run's end.
    pub lock: RunLock,
}

/// Sink for rows. Never waits for the disk; a row that does not fit into its queue is counted and fails the run.
#[derive(Debug, Clone)]
pub struct RowSink {
    notes: SyncSender<Note>,
    shared: Arc<Shared>,
}

impl RowSink {
    /// Records an operation.
    pub fn operation(&self, operation: Operation) {
        self.enqueue(&self.shared.operations, operation);
        self.shared.operation_ended.notify_waiters();
    }

    /// Waits until another operation has ended.
    async fn next_operation(&self) {
        self.shared.operation_ended.notified().await;
    }

    /// Records a row of the application.
    pub fn app(&self, row: AppRow) {
        self.enqueue(&self.shared.app_rows, row);
    }

    fn enqueue<Row>(&self, queue: &Mutex<Vec<Row>>, row: Row) {
        let mut waiting = lock(queue);
        if waiting.len() < OPERATIONS_WAITING_MAX {
            waiting.push(row);
        } else {
            self.shared.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Records a fault's state. It replaces earlier states with the same `fault_id`.
    pub fn fault(&self, event: &FaultEvent) {
        self.send(Note::Fault(Box::new(event.clone())));
    }

    /// Records samples.
    pub fn samples(&self, samples: Vec<Sample>) {
        self.send(Note::Samples(samples));
    }

    /// Counts a note that does not fit. If the writer has gone, it has failed, which ends the run, or it has finished.
    fn send(&self, note: Note) {
        if matches!(self.notes.try_send(note), Err(TrySendError::Full(_))) {
            self.shared.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Stores an example of an error that its class does not explain, with its class.
    pub(crate) fn note_error(&self, message: &str) {
        let mut examples = lock(&self.shared.error_examples);
        if examples.len() < ERROR_EXAMPLES_MAX && !examples.iter().any(|known| known == message) {
            examples.push(message.to_owned());
        }
    }

    /// The running counts.
    pub fn live(&self) -> &Live {
        &self.shared.live
    }
}

struct Writers {
    operations: OperationsWriter,
    faults: FaultsWriter,
    samples: SamplesWriter,
    app: Option<AppWriter>,
}

impl Writers {
    fn write_until_closed(mut self, notes: &Receiver<Note>, shared: &Shared) -> run_folder::Result<Rows> {
        let mut batch = Vec::new();
        loop {
            // Read before the queues, so that everything sent before the closing is drained.
            let mut closing = shared.closing.load(Ordering::SeqCst);
            loop {
                match notes.try_recv() {
                    Ok(Note::Fault(event)) => self.faults.push(&event)?,
                    Ok(Note::Samples(samples)) => self.samples.push(&samples)?,
                    Err(error) => {
                        closing |= error == TryRecvError::Disconnected;
                        break;
                    }
                }
            }
            batch.clear();
            std::mem::swap(&mut batch, &mut *lock(&shared.operations));
            if !batch.is_empty() {
                self.operations.push(&batch)?;
                shared.live.take_in(&batch);
                trace!(rows = batch.len(), "wrote operations");
            }
            if let Some(app) = &mut self.app {
                let rows = std::mem::take(&mut *lock(&shared.app_rows));
                app.push(&rows)?;
            }
            if closing {
                break;
            }
            std::thread::sleep(TICK);
        }
        Ok(Rows {
            operations: self.operations.finish()?,
            faults: self.faults.finish()?,
            samples: self.samples.finish()?,
            app: self.app.map(AppWriter::finish).transpose()?,
        })
    }
}
