//! Finds requests that a log has twice: in a part that was appended again, or under a second name such as `TOTAL`.

use std::ops::Range;

use clap::ValueEnum;

use super::operations::Request;
use super::survey::ROWS_MIN;

/// Concurrent requests often have the same time and latency by chance, but not in so many successive pairs.
const PAIRS_MIN: usize = 100;

/// What to do with requests that a log has twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Duplicates {
    Keep,
    Drop,
}

/// Returns the positions of the second copies. `requests` are ordered by start, end and line.
pub(super) fn find(requests: &[Request]) -> Vec<usize> {
    let mut copies = Vec::new();
    // The groups of equal requests since the last success that had no twin. Tools do not repeat failures as totals.
    let mut stretch: Vec<Range<usize>> = Vec::new();
    let mut is_whole_log = true;
    let mut start = 0;
    for group in requests.chunk_by(|one, other| (one.start_ns, one.end_ns) == (other.start_ns, other.end_ns)) {
        if group.len().is_multiple_of(2) {
            stretch.push(start + group.len() / 2..start + group.len());
        } else if group.iter().all(Request::is_acknowledged) {
            if stretch.len() >= PAIRS_MIN {
                copies.append(&mut stretch);
            }
            stretch.clear();
            is_whole_log = false;
        }
        start += group.len();
    }
    if stretch.len() >= if is_whole_log { ROWS_MIN } else { PAIRS_MIN } {
        copies.append(&mut stretch);
    }
    copies.into_iter().flatten().collect()
}

/// Removes the copies, or returns the question whether to do that.
pub(super) fn settle(requests: &mut Vec<Request>, answer: Option<Duplicates>, command: &str) -> Result<(), String> {
    let copies = find(requests);
    match (copies.first(), answer) {
        (None, _) | (_, Some(Duplicates::Keep)) => {}
        (Some(_), Some(Duplicates::Drop)) => {
            let mut positions = 0..;
            requests.retain(|_| positions.next().is_some_and(|position| copies.binary_search(&position).is_err()));
        }
        (Some(&first), None) => {
            return Err(format!(
                "{} rows, such as line {}, have the time and latency of another row; run the command of the right reading:\n  \
                 {} requests, because these rows are copies or totals:\n    {command} --duplicates drop\n  \
                 {} requests, one for each row:\n    {command} --duplicates keep",
                copies.len(),
                requests[first].line,
                requests.len() - copies.len(),
                requests.len()
            ));
        }
    }
    Ok(())
}
