//! Converts the requests of a log to rows, in the order of a run folder. Rows are created while they are written, so
//! that a log takes 28 bytes of memory a line.

use run_folder::Operation;
use run_folder::operation::{ErrorKind, Kind, Outcome, UNKNOWN};

/// A line of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Request {
    /// Its number, for messages.
    pub(super) line: u32,
    pub(super) start_ns: i64,
    pub(super) end_ns: i64,
    pub(super) kind: Kind,
    pub(super) status: Status,
    /// `None` without a column of phases.
    pub(super) phase: Option<LoggedPhase>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LoggedPhase {
    WarmUp,
    Fault,
    Healthy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Status {
    Acknowledged,
    Failed,
    /// Its start is unknown, and set to its end.
    FailedWithoutLatency,
}

impl Request {
    pub(super) fn is_acknowledged(&self) -> bool {
        self.status == Status::Acknowledged
    }
}

/// Operations that are converted on demand.
#[derive(Debug)]
pub(super) struct Operations {
    requests: Vec<Request>,
    /// Indices of `requests`, ordered by end.
    by_end: Vec<u32>,
    zero_ns: i64,
    endpoint: u8,
}

impl Operations {
    /// Numbers the requests in the given order. Time 0 of the run is `zero_ns` in the log.
    pub(super) fn new(requests: Vec<Request>, zero_ns: i64, endpoint: u8) -> Self {
        let mut by_end: Vec<u32> = (0..requests.len() as u32).collect();
        by_end.sort_by_key(|index| requests[*index as usize].end_ns);
        Self { requests, by_end, zero_ns, endpoint }
    }

    /// Returns all operations, ordered by end.
    pub(super) fn in_order(&self) -> impl Iterator<Item = Operation> {
        self.by_end.iter().map(|index| {
            let request = self.requests[*index as usize];
            let start_ns = request.start_ns - self.zero_ns;
            Operation {
                start_ns: (request.status != Status::FailedWithoutLatency).then_some(start_ns),
                end_ns: request.end_ns - self.zero_ns,
                // A request that failed may still have been executed.
                outcome: if request.is_acknowledged() { Outcome::Ok } else { Outcome::Unknown },
                error: (!request.is_acknowledged()).then_some(ErrorKind::Other),
                value_bytes: UNKNOWN,
                ..Operation::due(i64::from(*index), UNKNOWN, request.kind, start_ns, self.endpoint)
            }
        })
    }
}
