//! Reads containers' logs.

use bollard::query_parameters::LogsOptionsBuilder;
use telemetry::log::{Entry, Level};
// bollard returns tonic's streams; this trait reads them.
use recorder_system::{etcd_flags, etcd_version, log_tail};
use tonic::codegen::tokio_stream::{Stream, StreamExt};

use super::Engine;
use super::calls::{CALL_TIMEOUT, Failure};

/// Number of bytes that are read from a log, however long its lines are.
const BYTES_MAX: usize = 256 * 1024;

/// Number of lines in which a cause is searched: a refused flag is followed by some 20 lines of etcd's usage.
const LINES_READ: usize = 60;

impl Engine {
    /// Returns a stream of what a container logs from this moment, in order. The pieces need not be lines. An error
    /// ends the stream.
    pub fn log_pieces(&self, container: &str) -> impl Stream<Item = Result<Vec<u8>, String>> + use<'_> {
        let options = LogsOptionsBuilder::new().stdout(true).stderr(true).follow(true).tail("0").build();
        let pieces = self.docker.logs(container, Some(options));
        pieces.map(|piece| match piece {
            Ok(piece) => Ok(piece.into_bytes().to_vec()),
            Err(error) => Err(Failure::from(error).message().to_owned()),
        })
    }

    /// Returns a container's last log lines, for an error message; empty when they cannot be read.
    pub async fn last_log_lines(&self, container: &str) -> String {
        let options = LogsOptionsBuilder::new().stdout(true).stderr(true).tail(&LINES_READ.to_string()).build();
        let mut text = String::new();
        let reading = async {
            let mut pieces = std::pin::pin!(self.docker.logs(container, Some(options)));
            while let Some(Ok(piece)) = pieces.next().await {
                text.push_str(&piece.to_string());
                if text.len() > BYTES_MAX {
                    break;
                }
            }
        };
        // A part of the log is better than none, so errors and the timeout are ignored.
        let _ = tokio::time::timeout(CALL_TIMEOUT, reading).await;
        quoted(&text)
    }
}

/// Formats the last lines of a log, or etcd's reason for refusing its flags, for the end of a message.
pub fn quoted(text: &str) -> String {
    let lines: Vec<_> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    if lines.is_empty() {
        return String::new();
    }
    if let Some(reason) = etcd_flags::refusal(text) {
        let cause = etcd_version::explain_refusal(&reason).map(|cause| format!("; {cause}")).unwrap_or_default();
        return format!("{cause}; etcd logged: {reason}");
    }
    let cause = exit_cause(&lines).map(|failure| format!("; the cause is {}", failure.title())).unwrap_or_default();
    format!("{cause}; its log ends with:{}", log_tail::quote(&lines))
}

/// Returns the failure that a fatal line of etcd states.
fn exit_cause(lines: &[&str]) -> Option<telemetry::failure::Failure> {
    lines.iter().rev().find_map(|line| match Entry::parse(line)? {
        Entry::Member(line) | Entry::Unconfirmed(line) => {
            line.problem.filter(|problem| problem.level == Level::Fatal)?.failure()
        }
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_lines_are_quoted() {
        assert_eq!(quoted(""), "");
        let fatal = "2026-03-02 01:02:03.456789 C | etcdmain: walpb: crc mismatch";
        assert_eq!(quoted(fatal), format!("; the cause is damaged or missing data; its log ends with:\n  {fatal}"));
        assert_eq!(
            quoted("flag provided but not defined: -x\nUsage:\n  a\n"),
            "; etcd logged: flag provided but not defined: -x"
        );
        assert!(quoted("flag provided but not defined: -logger\n").contains("3.4 or later is required"));
        assert_eq!(quoted("0\na\nb\n\nc\nd\ne\n"), "; its log ends with:\n  a\n  b\n  c\n  d\n  e");
    }
}
