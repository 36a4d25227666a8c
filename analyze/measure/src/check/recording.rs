//! Checks that the recording is complete, row by row while the rows are read.

use analyze_read::load::OlderFiles;
use run_folder::Operation;
use run_folder::operation::{Kind, Outcome, UNKNOWN};

use super::history::History;
use super::{Check, Counted, Finding, Violations};

/// What a run's rows contain. Rows of imported runs contain less, and a missing field is no contradiction.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Known {
    /// Number of members; `None` where rows do not name the member that was asked.
    pub(crate) members: Option<usize>,
    /// Whether members other than those may respond, as behind a load balancer.
    pub(crate) has_outside_members: bool,
    /// Whether unacknowledged operations that were sent have a start time.
    pub(crate) starts: bool,
}

/// Collects rows into a [`History`] and checks them on the way.
#[derive(Debug, Default)]
pub(crate) struct Intake {
    rows: u64,
    known: Known,
    history: History,
    on: Counted,
    seen: Vec<u64>,
    doubled: Violations,
    fields: Violations,
    answers: u64,
    answers_without_revision: u64,
    /// Acknowledged and other operations that were due after time 0.
    acknowledged: u64,
    others: u64,
    /// The acknowledgements that arrived in each second.
    seconds: Vec<u64>,
    /// The same without responses to the warm-up, as earlier releases counted them.
    legacy_seconds: Vec<u64>,
}

/// No run is longer than a year: an impossible end time must not allocate all memory.
const SECONDS_MAX: i64 = 366 * 24 * 3600;

impl Intake {
    /// For a run with this number of rows according to its manifest.
    pub(crate) fn new(rows: u64, known: Known) -> Self {
        Self { rows, known, history: History::with_capacity(rows), ..Self::default() }
    }

    pub(crate) fn take(&mut self, row: &Operation) {
        self.on.add(row.kind);
        self.take_number(row.op_id);
        // Only these are in the older files, and always have a revision.
        let is_of_key = row.kind.is_of_mix();
        if row.outcome == Outcome::Ok && is_of_key {
            self.answers += 1;
            count_response(&mut self.seconds, row.end_ns);
            self.answers_without_revision += u64::from(row.revision.is_none());
        }
        if let Some(problem) = problem(row, self.known) {
            self.fields.add(|| match row.key {
                UNKNOWN => format!("op {} ({}) {problem}", row.op_id, row.kind),
                key => format!("op {} ({} of key {key}) {problem}", row.op_id, row.kind),
            });
        }
        if row.intended_ns >= 0 && is_of_key {
            match row.outcome {
                Outcome::Ok => {
                    self.acknowledged += 1;
                    count_response(&mut self.legacy_seconds, row.end_ns);
                }
                _ => self.others += 1,
            }
        }
        self.history.push(row);
    }

    fn take_number(&mut self, op_id: i64) {
        // Operation numbers are consecutive: a number beyond the row count means that other rows are missing.
        let Some(word) = u64::try_from(op_id).ok().filter(|op_id| *op_id < self.rows).map(|op_id| op_id / 64) else {
            self.doubled.add(|| format!("op {op_id} is out of range for a run of {} operations", self.rows));
            return;
        };
        let (word, bit) = (word as usize, 1 << (op_id % 64));
        if self.seen.len() <= word {
            self.seen.resize(word + 1, 0);
        }
        if self.seen[word] & bit != 0 {
            self.doubled.add(|| format!("op {op_id} has more than one row"));
        }
        self.seen[word] |= bit;
    }

    /// Returns the history and the results. `recovered` means that the recorder was killed and the rows were recovered.
    pub(crate) fn finish(self, recovered: bool, older: &OlderFiles) -> (History, Vec<Finding>) {
        let findings = vec![self.rows_finding(recovered), self.fields_finding(), self.older_finding(older)];
        (self.history.sorted(), findings)
    }

    fn rows_finding(&self, recovered: bool) -> Finding {
        let mut violations = self.doubled.clone();
        let counted = self.on.total();
        if counted != self.rows {
            violations.add(|| format!("found {counted} rows, but the manifest lists {}", self.rows));
        }
        let is_there =
            |op_id: u64| self.seen.get((op_id / 64) as usize).is_some_and(|word| word & (1 << (op_id % 64)) != 0);
        let there: u64 = self.seen.iter().map(|word| u64::from(word.count_ones())).sum();
        if there < self.rows {
            let missing = (0..self.rows).filter(|op_id| !is_there(*op_id));
            missing.for_each(|op_id| violations.add(|| format!("op {op_id} has no row")));
        }
        if recovered && violations.count > 0 {
            let why = "the recorder was killed, so the operations in flight were not recorded";
            return Finding { on: self.on, ..Finding::not_checkable(Check::Rows, why) };
        }
        Finding::new(Check::Rows, self.on, violations)
    }

    fn fields_finding(&self) -> Finding {
        let mut violations = self.fields.clone();
        // Recordings of older tools have no revisions at all; in all others every answer has one.
        if self.answers_without_revision > 0 && self.answers_without_revision < self.answers {
            let without = self.answers_without_revision;
            violations.add(|| format!("{without} of {} responses have no revision", self.answers));
        }
        let finding = Finding::new(Check::RowFields, self.on, violations);
        let unknown = named([
            ("the member that each request was sent to", self.known.members.is_none()),
            ("the send time of failed requests", !self.known.starts),
        ]);
        match unknown {
            None => finding,
            Some(unknown) => finding.with(format!("not recorded, so not checked: {unknown}")),
        }
    }

    fn older_finding(&self, older: &OlderFiles) -> Finding {
        let OlderFiles { latency, anomalies, throughput, whole_seconds } = older;
        let mut violations = Violations::default();
        let mut compare = |file: &str, found: &Option<u64>, expected: u64| {
            if let Some(found) = found.filter(|found| *found != expected) {
                violations.add(|| format!("{file} has {found} operations, but operations.parquet has {expected}"));
            }
        };
        compare("latency.log", latency, self.acknowledged);
        compare("anomaly.log", anomalies, self.others);
        if let Some(throughput) = throughput {
            let differences = [&self.seconds, &self.legacy_seconds]
                .map(|expected| compare_seconds(throughput, expected, *whole_seconds));
            for difference in differences.into_iter().min_by_key(Vec::len).unwrap_or_default() {
                violations.add(|| difference);
            }
        }
        let missing = named([
            ("latency.log", latency.is_none()),
            ("anomaly.log", anomalies.is_none()),
            ("throughput.csv", throughput.is_none()),
        ]);
        let doubt = missing.map(|missing| format!("missing files: {missing}"));
        Finding::new(Check::OlderFiles, self.on, violations).doubted(doubt)
    }
}

fn count_response(seconds: &mut Vec<u64>, end_ns: i64) {
    let second = end_ns.div_euclid(1_000_000_000);
    if (0..SECONDS_MAX).contains(&second) {
        let second = second as usize;
        if seconds.len() <= second {
            seconds.resize(second + 1, 0);
        }
        seconds[second] += 1;
    }
}

/// Describes each second in which `throughput.csv` differs from the rows.
fn compare_seconds(file: &[u64], rows: &[u64], whole_seconds: usize) -> Vec<String> {
    let differences = (0..file.len().max(rows.len().min(whole_seconds))).filter_map(|second| {
        let [found, expected] = [file, rows].map(|seconds| seconds.get(second).copied().unwrap_or(0));
        (found != expected).then(|| {
            format!("throughput.csv, second {second}, has {found} operations, but operations.parquet has {expected}")
        })
    });
    differences.collect()
}

/// Returns the names that are marked, with commas between; `None` without any.
fn named<const N: usize>(names: [(&str, bool); N]) -> Option<String> {
    let marked: Vec<&str> = names.iter().filter(|(_, is_marked)| *is_marked).map(|(name, _)| *name).collect();
    (!marked.is_empty()).then(|| marked.join(", "))
}

/// Describes an inconsistency within a row.
fn problem(row: &Operation, known: Known) -> Option<String> {
    let Operation { intended_ns, start_ns, end_ns, outcome, .. } = *row;
    let is_ok = outcome == Outcome::Ok;
    if let Some(start_ns) = start_ns.filter(|start_ns| *start_ns < intended_ns || *start_ns > end_ns) {
        return Some(format!(
            "has timestamps out of order: scheduled at {intended_ns} ns, sent at {start_ns} ns, finished at {end_ns} \
             ns"
        ));
    }
    if end_ns < intended_ns {
        return Some(format!("finished at {end_ns} ns, before its scheduled start at {intended_ns} ns"));
    }
    let is_start_known = known.starts || is_ok || start_ns.is_some();
    if is_start_known && start_ns.is_none() != (outcome == Outcome::Unsent) {
        return Some(format!(
            "has outcome \"{outcome}\" but {}",
            if start_ns.is_none() { "was never sent" } else { "was sent" }
        ));
    }
    if is_ok != row.error.is_none() {
        return Some(format!(
            "has outcome \"{outcome}\" but {}",
            row.error.map_or("no error".to_owned(), |error| format!("error {error}"))
        ));
    }
    let has_answer = row.revision.or(row.raft_term).or(row.seen_mod_revision).is_some()
        || row.txn_succeeded.is_some()
        || row.member.is_some();
    // It says which write a watcher was not told of.
    if !is_ok && row.kind != Kind::Watch {
        return has_answer.then(|| format!("has outcome \"{outcome}\" but also a response"));
    }
    if row.revision.is_some_and(|revision| revision <= 0) || row.raft_term.is_some_and(|term| term < 0) {
        return Some("has a response with an invalid revision or term".to_owned());
    }
    if row.revision.is_some() {
        let saw = row.seen_mod_revision.is_some();
        let fits = match row.kind.attempted() {
            Kind::Get | Kind::GetSerializable => saw && row.txn_succeeded.is_none(),
            // Older recorders did not record what a successful comparison saw.
            Kind::Txn => row.txn_succeeded.is_some_and(|succeeded| saw || succeeded),
            _ => !saw && row.txn_succeeded.is_none(),
        };
        if !fits {
            return Some("has read or compare fields that contradict its operation kind".to_owned());
        }
    }
    let members = known.members?;
    let named = [Some(row.endpoint), row.member.filter(|_| !known.has_outside_members)].into_iter().flatten();
    let unknown = named.into_iter().find(|member| usize::from(*member) >= members)?;
    Some(format!("refers to member index {unknown}, but the cluster has {members} members"))
}
