//! Counts operations in flight: the maximum, and the average for Little's law.

use super::history::{Entry, History};
use super::{Check, Counted, Finding, Violations};

/// Checks that the number in flight never exceeds the workload's concurrency: the number of workers in a closed loop,
/// the cap in an open one.
pub(super) fn at_most(history: &History, concurrency: u32) -> Finding {
    if concurrency == 0 {
        return Finding::not_checkable(Check::Concurrency, "the workload's concurrency is unknown");
    }
    let (mut on, mut violations) = (Counted::default(), Violations::default());
    history.entries.iter().filter(|entry| !entry.is_attempt()).for_each(|entry| on.add(entry.kind));
    // Ends come before starts, so an operation that begins and ends at one time is subtracted before it is added.
    let (mut under_way, mut next) = (0_i64, 0);
    for &at in history.by_start.iter().filter(|at| !history.at(**at).is_attempt()) {
        let start_ns = history.at(at).start_ns;
        while history.by_end.get(next).is_some_and(|&ended| history.at(ended).end_ns <= start_ns) {
            under_way -= i64::from(!history.at(history.by_end[next]).is_attempt());
            next += 1;
        }
        under_way += 1;
        if under_way > i64::from(concurrency) {
            violations.add(|| {
                format!(
                    "{under_way} operations were in flight when {} started, but the workload's concurrency is \
                     {concurrency}",
                    history.at(at)
                )
            });
        }
    }
    Finding::new(Check::Concurrency, on, violations)
}

/// The quantities of Little's law for writes in a stretch of time.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Stretch {
    /// Writes that began in it.
    pub(super) begun: u64,
    /// Writes with unknown outcome that began before its end. Members that stood still apply them later.
    pub(super) unknown: u64,
    /// Mean service time of the writes that began in it.
    pub(super) mean_s: f64,
    /// Mean number in flight, counted at random instants.
    pub(super) under_way: f64,
    /// Standard error of that mean.
    pub(super) under_way_error: f64,
    /// Time of operations across an edge that only one side of the law counts, per unit of the stretch's length.
    pub(super) edges: f64,
    /// Writes in flight at the first and at the last edge.
    pub(super) at_edges: u64,
}

/// Number of instants at which operations in flight are counted: one at random in each of as many equal parts of a
/// stretch.
const INSTANTS: usize = 2048;

/// Computes the quantities for writes in `[from_ns, to_ns)`; `None` when none began.
pub(super) fn stretch(history: &History, from_ns: i64, to_ns: i64) -> Option<Stretch> {
    let length_ns = (to_ns - from_ns) as f64;
    let instants = instants(from_ns, to_ns);
    let mut changes = vec![0_i64; INSTANTS + 1];
    let (mut begun, mut unknown, mut at_edges) = (0_u64, 0, 0);
    let (mut service_ns, mut edges_ns) = (0.0, 0.0);
    for entry in history.entries.iter().filter(|entry| entry.is_logged()) {
        let Entry { start_ns, end_ns, .. } = *entry;
        let is_ok = entry.is_ok();
        if start_ns >= to_ns {
            continue;
        }
        unknown += u64::from(!is_ok);
        if end_ns <= from_ns {
            continue;
        }
        changes[instants.partition_point(|&instant| instant < start_ns)] += 1;
        changes[instants.partition_point(|&instant| instant < end_ns)] -= 1;
        if start_ns < from_ns {
            at_edges += 1;
            edges_ns += (end_ns.min(to_ns) - from_ns) as f64;
        } else {
            begun += 1;
            service_ns += (end_ns - start_ns) as f64;
        }
        if end_ns > to_ns {
            at_edges += 1;
            edges_ns += (end_ns - to_ns) as f64;
        }
    }
    if begun == 0 {
        return None;
    }
    let counts: Vec<f64> = changes[..INSTANTS]
        .iter()
        .scan(0, |now, change| {
            *now += change;
            Some(*now as f64)
        })
        .collect();
    let mean = counts.iter().sum::<f64>() / INSTANTS as f64;
    let variance = counts.iter().map(|count| (count - mean).powi(2)).sum::<f64>() / INSTANTS as f64;
    Some(Stretch {
        begun,
        unknown,
        mean_s: service_ns / begun as f64 / 1e9,
        under_way: mean,
        under_way_error: (variance / INSTANTS as f64).sqrt(),
        edges: edges_ns / length_ns,
        at_edges,
    })
}

/// Returns random instants that are the same for the same stretch and independent of when operations begin and end.
fn instants(from_ns: i64, to_ns: i64) -> Vec<i64> {
    let part_ns = (to_ns - from_ns) as f64 / INSTANTS as f64;
    let mut state = 0x9E37_79B9_7F4A_7C15_u64;
    (0..INSTANTS)
        .map(|part| {
            // xorshift64 (G. Marsaglia, 2003) suffices: the instants only must not be in step with the operations.
            state ^= state << 13;
            state ^= state >> 7;
            state ^= state << 17;
            let within = (state >> 11) as f64 / (1_u64 << 53) as f64;
            from_ns + ((part as f64 + within) * part_ns) as i64
        })
        .collect()
}
