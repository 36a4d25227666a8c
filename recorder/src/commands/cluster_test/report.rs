//! Reports a test: a line for each finished check, or one JSON object at the end.

use std::time::Duration;

use serde::Serialize;

use super::cluster_source::{Node, TestedCluster};
use super::finding::{CheckError, Finding, names};
use crate::cli::cluster_test::CheckName;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Passed,
    Failed,
    /// The check could not be made.
    NotMade,
    Skipped,
}

/// A check with its result.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub(super) struct CheckResult {
    name: String,
    #[serde(rename = "result")]
    pub(super) verdict: Verdict,
    seconds: f64,
    detail: String,
    expected: Option<String>,
    seen: Option<String>,
    members: Vec<String>,
}

impl CheckResult {
    pub(super) fn skipped(check: CheckName) -> Self {
        Self::new(check, Verdict::Skipped, Duration::ZERO, "not selected".into())
    }

    pub(super) fn of(check: CheckName, finding: Finding, took: Duration) -> Self {
        match finding {
            Ok(detail) => Self::new(check, Verdict::Passed, took, detail),
            Err(CheckError::NotMade(why)) => Self::new(check, Verdict::NotMade, took, why),
            Err(CheckError::Failed(failure)) => {
                let at = if failure.members.is_empty() {
                    "cluster-wide".to_owned()
                } else {
                    format!("at {}", names(&failure.members))
                };
                let result = Self::new(check, Verdict::Failed, took, at);
                Self { expected: Some(failure.expected), seen: Some(failure.seen), members: failure.members, ..result }
            }
        }
    }

    /// Marks the check as repeated, because the leader of this term was elected during the first attempt.
    pub(super) fn repeated(mut self, term: u64) -> Self {
        self.detail += &format!(" (retried because of a leader election during the first attempt; now term {term})");
        self
    }

    fn new(check: CheckName, verdict: Verdict, took: Duration, detail: String) -> Self {
        // Rounded to milliseconds.
        let seconds = (took.as_secs_f64() * 1000.0).round() / 1000.0;
        Self { name: check.to_string(), verdict, seconds, detail, expected: None, seen: None, members: Vec::new() }
    }
}

/// Width of the columns before the expected and the actual observation.
const INDENT: usize = 20;

impl std::fmt::Display for CheckResult {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let word = match self.verdict {
            Verdict::Passed => "ok",
            Verdict::Failed => "FAILED",
            Verdict::NotMade => "blocked",
            Verdict::Skipped => "skipped",
        };
        write!(f, "{word:8}  {:14}  {:>5.1} s  {}", self.name, self.seconds, self.detail)?;
        for (what, text) in [("expected", &self.expected), ("seen", &self.seen)] {
            if let Some(text) = text {
                // Quoted log lines contain line breaks.
                let text = text.replace('\n', &format!("\n{:INDENT$}", ""));
                write!(f, "\n{:10}{what:8}  {text}", "")?;
            }
        }
        Ok(())
    }
}

/// The report of a whole test.
#[derive(Serialize)]
pub(super) struct TestReport<'a> {
    pub(super) passed: bool,
    cluster: ClusterFacts<'a>,
    checks: &'a [CheckResult],
    // The rest has the format of the older test script.
    cluster_size: usize,
    /// Name of the leader; empty without one.
    leader: &'a str,
    nodes: Vec<OlderNode<'a>>,
    tests: OlderTests,
}

#[derive(Serialize)]
struct ClusterFacts<'a> {
    backend: &'a str,
    etcd_version: Option<&'a str>,
    nodes: &'a [Node],
}

#[derive(Serialize)]
struct OlderNode<'a> {
    node: &'a str,
    endpoint: Option<&'a str>,
    is_leader: bool,
    healthy: bool,
}

#[derive(Serialize)]
struct OlderTests {
    write_read: Verdict,
    replication: Verdict,
    lease: Verdict,
    transaction: Verdict,
}

impl<'a> TestReport<'a> {
    /// Returns the report. `answering` has the members that answered at the end, and whether each was the leader.
    pub(super) fn new(
        cluster: &'a TestedCluster,
        etcd_version: Option<&'a str>,
        checks: &'a [CheckResult],
        answering: &[(String, bool)],
    ) -> Self {
        let node = |Node { name, endpoint, .. }: &'a Node| {
            let answered = answering.iter().find(|(answering, _)| answering == name);
            let is_leader = answered.is_some_and(|(_, leads)| *leads);
            OlderNode { node: name, endpoint: endpoint.as_deref(), is_leader, healthy: answered.is_some() }
        };
        let nodes: Vec<_> = cluster.nodes.iter().map(node).collect();
        let verdict = |check: CheckName| {
            checks.iter().find(|result| result.name == check.to_string()).map_or(Verdict::NotMade, |made| made.verdict)
        };
        Self {
            passed: is_passed(checks),
            cluster: ClusterFacts { backend: cluster.backend.as_str(), etcd_version, nodes: &cluster.nodes },
            checks,
            cluster_size: nodes.len(),
            leader: nodes.iter().find(|node| node.is_leader).map_or("", |node| node.node),
            nodes,
            tests: OlderTests {
                write_read: verdict(CheckName::Consistency),
                replication: verdict(CheckName::Replication),
                lease: verdict(CheckName::Lease),
                transaction: verdict(CheckName::Transaction),
            },
        }
    }
}

/// Whether all requested checks passed, and there was at least one.
fn is_passed(checks: &[CheckResult]) -> bool {
    checks.iter().all(|check| matches!(check.verdict, Verdict::Passed | Verdict::Skipped))
        && checks.iter().any(|check| check.verdict == Verdict::Passed)
}

/// Summarizes the test in a sentence.
pub(super) fn summary(checks: &[CheckResult]) -> String {
    let names_of = |verdict| -> Vec<_> {
        checks.iter().filter(|check| check.verdict == verdict).map(|check| check.name.as_str()).collect()
    };
    let mut text = format!("{} of {} checks passed", names_of(Verdict::Passed).len(), checks.len());
    for (verdict, word) in
        [(Verdict::Failed, "failed"), (Verdict::NotMade, "could not be completed"), (Verdict::Skipped, "skipped")]
    {
        let names = names_of(verdict).join(", ");
        if !names.is_empty() {
            text += &format!("; {word}: {names}");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn results() -> Vec<CheckResult> {
        let second = Duration::from_millis(1_234);
        let failure = CheckError::at("etcd1", "one hash", "another\n  quoted");
        let not_made = CheckError::NotMade("it cannot be killed".into());
        vec![
            CheckResult::of(CheckName::Members, Ok("3 members agree".into()), second),
            CheckResult::of(CheckName::Replication, Err(failure), second),
            CheckResult::of(CheckName::MemberFailure, Err(not_made), Duration::ZERO),
            CheckResult::skipped(CheckName::Lease),
        ]
    }

    #[test]
    fn a_check_is_a_line_and_a_failure_says_what_was_expected_and_seen() {
        let lines: Vec<_> = results().iter().map(ToString::to_string).collect();
        let expected = "\
ok        members           1.2 s  3 members agree
FAILED    replication       1.2 s  at etcd1
          expected  one hash
          seen      etcd1: another
                      quoted
blocked   member-failure    0.0 s  it cannot be killed
skipped   lease             0.0 s  not selected";
        assert_eq!(lines.join("\n"), expected);
        assert_eq!(
            summary(&results()),
            "1 of 4 checks passed; failed: replication; could not be completed: member-failure; skipped: lease"
        );
    }

    #[test]
    fn what_was_not_made_has_not_passed() {
        let results = results();
        let passed = |indexes: &[usize]| is_passed(&indexes.iter().map(|at| results[*at].clone()).collect::<Vec<_>>());
        assert!(passed(&[0]) && passed(&[0, 3]));
        assert!(!passed(&[0, 1]) && !passed(&[0, 2]) && !passed(&[3]) && !passed(&[]));
    }

    #[test]
    fn the_keys_of_the_object_are_stable() {
        let endpoint = Some("http://localhost:2379".into());
        let cluster = TestedCluster {
            backend: run_folder::spec::Backend::Sandbox,
            nodes: vec![Node { name: "etcd0".into(), endpoint, address: None, problem: None }],
            access: recorder_cluster::access::Access::default(),
            reach: crate::commands::cluster_test::cluster_source::Reach::All,
            kept: None,
            is_ours: true,
            is_new: true,
        };
        let results = results();
        let report = TestReport::new(&cluster, Some("3.4.23"), &results, &[("etcd0".to_owned(), true)]);
        let expected = serde_json::json!({
            "passed": false,
            "cluster": {
                "backend": "sandbox",
                "etcd_version": "3.4.23",
                "nodes": [{ "name": "etcd0", "endpoint": "http://localhost:2379" }],
            },
            "checks": [
                { "name": "members", "result": "passed", "seconds": 1.234, "detail": "3 members agree",
                  "expected": null, "seen": null, "members": [] },
                { "name": "replication", "result": "failed", "seconds": 1.234, "detail": "at etcd1",
                  "expected": "one hash", "seen": "etcd1: another\n  quoted", "members": ["etcd1"] },
                { "name": "member-failure", "result": "not_made", "seconds": 0.0, "detail": "it cannot be killed",
                  "expected": null, "seen": null, "members": [] },
                { "name": "lease", "result": "skipped", "seconds": 0.0, "detail": "not selected",
                  "expected": null, "seen": null, "members": [] },
            ],
            "cluster_size": 1,
            "leader": "etcd0",
            "nodes": [{ "node": "etcd0", "endpoint": "http://localhost:2379", "is_leader": true, "healthy": true }],
            "tests": {
                "write_read": "not_made", "replication": "failed", "lease": "skipped", "transaction": "not_made",
            },
        });
        assert_eq!(serde_json::to_value(&report).unwrap(), expected);
    }
}
