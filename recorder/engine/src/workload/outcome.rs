//! Classifies errors by whether the operation certainly failed or may have been applied.

use std::error::Error as _;

use recorder_cluster::transport::client::TOO_LARGE_MESSAGES;
use recorder_cluster::transport::unary::ConnectError;
use run_folder::operation::{ErrorKind, Outcome};
use tonic::Code;

/// Parts of etcd's error messages (its `rpctypes`), with their classification.
const ETCD_MESSAGES: &[(&str, Outcome, ErrorKind)] = &[
    ("etcdserver: no leader", Outcome::Failed, ErrorKind::NoLeader),
    ("etcdserver: not leader", Outcome::Failed, ErrorKind::NoLeader),
    ("raft proposal dropped", Outcome::Failed, ErrorKind::NoLeader),
    ("etcdserver: leader changed", Outcome::Unknown, ErrorKind::LeaderChanged),
    ("etcdserver: request timed out", Outcome::Unknown, ErrorKind::RequestTimeout),
    ("etcdserver: too many requests", Outcome::Failed, ErrorKind::TooManyRequests),
    // Returned before a write is applied or after, so some of these writes are stored.
    ("etcdserver: mvcc: database space exceeded", Outcome::Unknown, ErrorKind::NoSpace),
    // Certain, although their gRPC codes are those of lost connections.
    ("etcdserver: rpc not supported for learner", Outcome::Failed, ErrorKind::Learner),
    ("etcdserver: not capable", Outcome::Failed, ErrorKind::Refused),
    ("etcdserver: invalid auth token", Outcome::Failed, ErrorKind::Refused),
    ("etcdserver: server stopped", Outcome::Unknown, ErrorKind::Disconnected),
    ("raft: stopped", Outcome::Unknown, ErrorKind::Disconnected),
];

/// Whether a request exceeded `--max-request-bytes`. etcd's gRPC server refuses those that exceed it by over 512 KiB.
pub(super) fn is_too_large(status: &tonic::Status) -> bool {
    TOO_LARGE_MESSAGES.iter().any(|message| status.message().starts_with(message))
}

/// Classifies the error of an operation that was sent. If the request may have reached a member, the outcome is
/// `unknown`: a write may be applied although its answer was lost.
pub(super) fn classify(status: &tonic::Status) -> (Outcome, ErrorKind) {
    let known = ETCD_MESSAGES.iter().find(|(message, ..)| status.message().starts_with(message));
    if let Some((_, outcome, kind)) = known {
        return (*outcome, *kind);
    }
    if is_too_large(status) {
        return (Outcome::Failed, ErrorKind::Refused);
    }
    if connecting_failed(status) {
        return (Outcome::Failed, ErrorKind::Connect);
    }
    match status.code() {
        Code::InvalidArgument | Code::OutOfRange | Code::Unimplemented | Code::PermissionDenied => {
            (Outcome::Failed, ErrorKind::Refused)
        }
        Code::DeadlineExceeded => (Outcome::Unknown, ErrorKind::RequestTimeout),
        Code::Unavailable | Code::Cancelled => (Outcome::Unknown, ErrorKind::Disconnected),
        // tonic reports a broken HTTP/2 stream as Internal or Unknown.
        _ if status.message().contains("h2 protocol error") || status.message().contains("transport error") => {
            (Outcome::Unknown, ErrorKind::Disconnected)
        }
        _ => (Outcome::Unknown, ErrorKind::Other),
    }
}

/// Whether the cause is that no connection could be made, so that nothing was sent.
fn connecting_failed(status: &tonic::Status) -> bool {
    std::iter::successors(status.source(), |&error| error.source()).any(|error| error.is::<ConnectError>())
}

/// Whether the cause is the recorder's limit of open files.
pub(super) fn ran_out_of_files(status: &tonic::Status) -> bool {
    std::iter::successors(status.source(), |&error| error.source())
        .filter_map(|error| error.downcast_ref::<std::io::Error>())
        .any(|error| error.raw_os_error() == Some(libc::EMFILE))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tonic::Status;

    #[test]
    fn a_write_that_may_have_happened_is_never_called_failed() {
        let cases = [
            (Status::unavailable("etcdserver: request timed out"), Outcome::Unknown, ErrorKind::RequestTimeout),
            (
                Status::unavailable("etcdserver: request timed out, possibly due to previous leader failure"),
                Outcome::Unknown,
                ErrorKind::RequestTimeout,
            ),
            (Status::unavailable("etcdserver: leader changed"), Outcome::Unknown, ErrorKind::LeaderChanged),
            (Status::unavailable("etcdserver: no leader"), Outcome::Failed, ErrorKind::NoLeader),
            (Status::unknown("raft proposal dropped"), Outcome::Failed, ErrorKind::NoLeader),
            (Status::resource_exhausted("etcdserver: too many requests"), Outcome::Failed, ErrorKind::TooManyRequests),
            (
                Status::resource_exhausted("etcdserver: mvcc: database space exceeded"),
                Outcome::Unknown,
                ErrorKind::NoSpace,
            ),
            (Status::unavailable("etcdserver: rpc not supported for learner"), Outcome::Failed, ErrorKind::Learner),
            (Status::unavailable("etcdserver: not capable"), Outcome::Failed, ErrorKind::Refused),
            (Status::unauthenticated("etcdserver: invalid auth token"), Outcome::Failed, ErrorKind::Refused),
            (Status::invalid_argument("etcdserver: request is too large"), Outcome::Failed, ErrorKind::Refused),
            (Status::unknown("raft: stopped"), Outcome::Unknown, ErrorKind::Disconnected),
            (Status::unknown("transport error"), Outcome::Unknown, ErrorKind::Disconnected),
            (Status::unavailable("connection reset"), Outcome::Unknown, ErrorKind::Disconnected),
            (Status::internal("something new"), Outcome::Unknown, ErrorKind::Other),
        ];
        for (status, outcome, kind) in cases {
            assert_eq!(classify(&status), (outcome, kind), "{status}");
        }
    }
}
