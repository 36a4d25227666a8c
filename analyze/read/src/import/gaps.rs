//! Finds long gaps in a log. A run has a row for each second, so one stray timestamp could make it huge.

use super::logs::in_seconds;
use super::operations::Request;

/// A gap is longer than this, and than ten usual steps between requests.
const GAP_S_MIN: f64 = 60.0;
/// Gaps are refused if together they are longer than this, and than the rest of the log.
const GAPS_S_MAX: f64 = 3600.0;
const DAY_S: f64 = 86_400.0;
/// Beyond its first day, a run may last this long for each request.
const S_PER_REQUEST_MAX: f64 = 600.0;

/// Returns a note on the longest time without a request in flight, or why the log is refused. Both lists are ordered
/// by start. A time with `anomalies` is an outage, and no gap.
pub(super) fn check(requests: &[Request], anomalies: &[Request]) -> Result<Option<String>, String> {
    let [first, _, ..] = requests else { return Ok(None) };
    let mut steps_ns: Vec<i64> = requests.windows(2).map(|pair| pair[1].start_ns - pair[0].start_ns).collect();
    let (_, step_ns, _) = steps_ns.select_nth_unstable((requests.len() - 2) / 2);
    let gap_s_min = GAP_S_MIN.max(10.0 * in_seconds(*step_ns));
    let mut busy_until_ns = first.end_ns;
    let mut gaps = Vec::new();
    for (position, request) in requests.iter().enumerate() {
        let length_s = in_seconds(request.start_ns - busy_until_ns);
        if length_s > gap_s_min && !has_any_within(anomalies, busy_until_ns, request.start_ns) {
            gaps.push((length_s, position));
        }
        busy_until_ns = busy_until_ns.max(request.end_ns);
    }
    let Some(&(length_s, position)) = gaps.iter().max_by(|one, other| one.0.total_cmp(&other.0)) else {
        return Ok(None);
    };
    let gap = format!(
        "has no request for {} between lines {} and {}",
        format_length(length_s),
        requests[position - 1].line,
        requests[position].line
    );
    let gaps_s: f64 = gaps.iter().map(|(length_s, _)| length_s).sum();
    if gaps_s > GAPS_S_MAX.max(in_seconds(busy_until_ns - first.start_ns) / 2.0) {
        return Err(format!("{gap}\nhint: correct a wrong timestamp, or split the file if it has several tests"));
    }
    Ok(Some(format!("{gap}; that time counts as part of the run")))
}

/// Ignores the first and last quarter, whose failures may belong to the tests on either side of a gap.
fn has_any_within(anomalies: &[Request], from_ns: i64, to_ns: i64) -> bool {
    let margin_ns = (to_ns - from_ns) / 4;
    let next = anomalies.partition_point(|anomaly| anomaly.end_ns < from_ns + margin_ns);
    anomalies.get(next).is_some_and(|anomaly| anomaly.end_ns < to_ns - margin_ns)
}

/// Refuses a run that is too long for its requests, whichever file says so.
pub(super) fn check_length(length_ns: i64, requests: usize) -> Result<(), String> {
    let length_s = in_seconds(length_ns);
    if length_s <= (DAY_S + S_PER_REQUEST_MAX * requests as f64).min(366.0 * DAY_S) {
        return Ok(());
    }
    Err(format!(
        "the run would last {}; the limit is a day plus ten minutes for each request, and at most a year\n\
         hint: check the largest latency, the units and any duration in the other files, or split the log",
        format_length(length_s)
    ))
}

fn format_length(seconds: f64) -> String {
    if seconds < 2.0 * DAY_S { format!("{seconds:.0} s") } else { format!("{:.0} days", seconds / DAY_S) }
}
