//! `recorder test`: checks whether a cluster keeps etcd's guarantees. Each check has a module of its own, gets a
//! [`context`], and returns a finding.

mod client;
mod cluster_source;
mod consistency;
mod context;
mod control;
mod finding;
mod lease;
mod member_failure;
mod members;
mod replication;
mod report;
mod transaction;
mod watch;

use std::time::{Duration, Instant};

use clap::ValueEnum as _;
use recorder_cluster::access::credentials::Credentials;
use recorder_system::error::{Error, Result, exit_code};
use recorder_system::signals;
use tokio::sync::watch::Receiver;

use crate::cli::ClusterKind;
use crate::cli::cluster_test::{CheckName, TestCommand};
use crate::commands::up::containers;
use crate::ui::terminal;
use cluster_source::{Reach, TestedCluster};
use context::TestContext;
use finding::{CheckError, Failure, Finding, in_words, names};
use report::{CheckResult, TestReport, Verdict};

/// Names of the signals received so far.
type Signals = Receiver<Vec<&'static str>>;

/// Signals within this time count as one: `timeout` sends each both to its command and to this process's group.
const ONE_SIGNAL: Duration = Duration::from_millis(200);

/// Runs the test and returns the exit code. Must be called while the process has a single thread.
pub(crate) fn execute(typed: &TestCommand, credentials: &Credentials) -> Result<u8> {
    if typed.cleanup {
        return cluster_source::remove(typed.cluster.as_ref().unwrap_or(&ClusterKind::Auto)).map(|()| 0);
    }
    let mut skipped = typed.skip.clone();
    if CheckName::value_variants().iter().all(|check| skipped.contains(check)) {
        return Err(Error::usage("--skip excludes every check").hint("remove at least one check from --skip"));
    }
    let cluster = TestedCluster::find(typed, credentials)?;
    if !cluster.is_ours && !typed.kill_member && !skipped.contains(&CheckName::MemberFailure) {
        terminal::line(
            "note: skipping the member-failure check, which kills the leader; allow it with --kill-member (local \
             containers only)",
        );
        skipped.push(CheckName::MemberFailure);
    }
    if cluster.nodes.len() < member_failure::NODES_MIN
        && !typed.kill_member
        && !skipped.contains(&CheckName::MemberFailure)
    {
        terminal::line("note: skipping the member-failure check because it needs at least 3 members");
        skipped.push(CheckName::MemberFailure);
    }
    let runtime = super::runtime()?;
    let code = runtime.block_on(async {
        let signals = signals::install_counting()?;
        tokio::select! {
            code = test_and_remove(typed, &skipped, &cluster, signals.clone()) => code,
            () = wait_for_second_signal(signals) => Err(aborted(&cluster)),
        }
    });
    // At the second signal, actions on members are not awaited.
    runtime.shutdown_background();
    code
}

async fn test_and_remove(
    typed: &TestCommand,
    skipped: &[CheckName],
    cluster: &TestedCluster,
    signals: Signals,
) -> Result<u8> {
    let code = run_checks(typed, skipped, cluster, signals).await;
    let (true, Some(kind)) = (typed.once, cluster.kept.clone()) else {
        if cluster.is_new {
            terminal::line("note: the cluster is still running; remove it with `recorder test --cleanup`");
        }
        return code;
    };
    let removed = tokio::task::spawn_blocking(move || cluster_source::remove(&kind)).await;
    let removed = removed.unwrap_or_else(|error| Err(Error::run(format!("cannot remove the cluster: {error}"))));
    match (code, removed) {
        (code, Ok(())) => code,
        (Ok(_), Err(error)) => Err(error),
        // Both errors are reported; the first one decides how the test ended.
        (Err(first), Err(error)) => {
            terminal::error(&error);
            Err(first)
        }
    }
}

/// Runs all requested checks and reports their results.
async fn run_checks(
    typed: &TestCommand,
    skipped: &[CheckName],
    cluster: &TestedCluster,
    signals: Signals,
) -> Result<u8> {
    let test = TestContext::new(cluster).await?;
    let version = tokio::select! {
        version = async {
            if !cluster.is_ours {
                test.check_access(cluster).await?;
            }
            check_version(&test, typed, cluster).await
        } => version?,
        () = wait_for_signals(signals.clone(), 1) => return Err(Error::interrupted(interruption(&signals))),
    };
    // A write error is returned at the end, after the test's keys and its lock are removed.
    let mut printed = Ok(());
    let mut print = |text: &dyn std::fmt::Display| {
        if typed.json {
            terminal::line(text);
        } else if printed.is_ok() {
            printed = terminal::data(text);
        }
    };
    for (number, node) in cluster.nodes.iter().enumerate() {
        let endpoint = node.endpoint.as_deref().unwrap_or("not reachable");
        print(&format_args!("Node {}: {endpoint}  {}", number + 1, node.name));
    }
    // Locks the cluster, because this test and a run would disturb each other.
    let lock = match &cluster.kept {
        Some(ClusterKind::Docker(selection)) => containers::lock(selection, cluster_source::SESSION).await?,
        _ => None,
    };
    let (mut results, mut term) = (Vec::new(), test.term().await);
    for check in CheckName::value_variants() {
        if skipped.contains(check) {
            results.push(CheckResult::skipped(*check));
        } else {
            let mut result = run_check(*check, &test, &signals).await;
            // An election may lose answers, which is no failure of a check that does not test elections.
            if result.verdict == Verdict::Failed && !matches!(check, CheckName::Members | CheckName::MemberFailure) {
                let term_before = std::mem::replace(&mut term, test.term().await);
                if term > term_before && signals.borrow().is_empty() {
                    result = run_check(*check, &test, &signals).await.repeated(term);
                }
            }
            results.push(result);
        }
        print(&results[results.len() - 1]);
    }
    test.clear().await;
    if let Some((engine, lock)) = lock
        && let Err(error) = engine.unlock(lock).await
    {
        // Not fatal: the next recorder removes the lock.
        terminal::line(format_args!("warning: {}", error.one_line()));
    }
    let answering = test.answering().await;
    let report = TestReport::new(cluster, version.as_deref(), &results, &answering);
    terminal::line(report::summary(&results));
    if typed.json {
        printed = terminal::data(serde_json::to_string_pretty(&report).expect("it has only string keys"));
    }
    let outcome = match (signals.borrow().is_empty(), report.passed) {
        (false, _) => Err(Error::interrupted(interruption(&signals))),
        (true, true) => Ok(0),
        (true, false) => Ok(exit_code::RUN_FAILED),
    };
    terminal::fail_if_unprinted(outcome, printed)
}

/// Returns the members' etcd version. Fails when no member of an external cluster answers, or when it is not the
/// requested version.
async fn check_version(test: &TestContext, typed: &TestCommand, cluster: &TestedCluster) -> Result<Option<String>> {
    let (mut versions, mut silent) = (Vec::new(), Vec::new());
    for (member, answer) in test.ask_all().await {
        match answer {
            Ok(status) => versions.push((&member.name, status.version().to_owned())),
            Err(why) => silent.push(format!("{}: {}", member.name, why)),
        }
    }
    // If no member of a running cluster answers, the checks report it.
    if versions.is_empty() && cluster.kept.is_none() {
        return Err(Error::environment(format!("--endpoints: no endpoint responded\n  {}", silent.join("\n  ")))
            .hint("check the addresses and that etcd is running"));
    }
    if let Some(asked) = typed.etcd.clone().with_environment().version
        && let Some((name, other)) = versions.iter().find(|(_, version)| version != asked.trim_start_matches('v'))
    {
        let hint = cluster.is_ours.then_some("stop the cluster with `recorder down`, or omit the version");
        return Err(Error::environment(format!(
            "{name} runs etcd {other}, but --etcd-version or $ETCD_VERSION requires {asked}"
        ))
        .hints(hint));
    }
    Ok(versions.into_iter().next().map(|(_, version)| version))
}

/// Runs one check until its time limit or a signal. A member that it killed is restarted in any case.
async fn run_check(check: CheckName, test: &TestContext, signals: &Signals) -> CheckResult {
    // Each call has a limit of its own, so a check usually ends long before this one.
    let limit = Duration::from_secs(match check {
        CheckName::Members => 15,
        CheckName::Consistency | CheckName::Replication | CheckName::Transaction | CheckName::Watch => 30,
        // The cluster may grant longer times to live than requested.
        CheckName::Lease => 45,
        CheckName::MemberFailure => 60,
    });
    let began = Instant::now();
    let mut finding = tokio::select! {
        biased;
        () = wait_for_signals(signals.clone(), 1) => Err(CheckError::NotMade(interruption(signals))),
        found = tokio::time::timeout(limit, find(check, test)) => found.unwrap_or_else(|_| {
            let expected = format!("the check finishes within {}", in_words(limit));
            Err(CheckError::Failed(Failure { expected, seen: "the check timed out".into(), members: Vec::new() }))
        }),
    };
    let took = began.elapsed();
    if let Some(control) = &test.control
        && let Err(error) = control.restart_killed().await
    {
        finding = Err(error);
    }
    CheckResult::of(check, finding, took)
}

/// Runs a check. A check that succeeded on only some of the members counts as not made, so that `--skip members` with a
/// dead member does not pass.
async fn find(check: CheckName, test: &TestContext) -> Finding {
    if let (CheckName::Members | CheckName::Replication, Reach::Hidden(endpoint)) = (check, &test.reach) {
        return Err(CheckError::NotMade(format!(
            "{endpoint} is a proxy or load balancer; list the members' addresses in --endpoints, or use --skip {check}"
        )));
    }
    if check == CheckName::Members {
        return members::check(test).await;
    }
    let context = test.for_check(check).await?;
    let detail = match check {
        CheckName::Members => unreachable!("made above"),
        CheckName::Consistency => consistency::check(&context).await,
        CheckName::Replication => replication::check(&context).await,
        CheckName::Lease => lease::check(&context).await,
        CheckName::Transaction => transaction::check(&context).await,
        CheckName::Watch => watch::check(&context).await,
        CheckName::MemberFailure => member_failure::check(&context).await,
    }?;
    let Some(first) = context.absent.first() else { return Ok(detail) };
    let absent = names(context.absent.iter().map(|absent| &absent.name));
    let present = names(context.members.iter().map(|member| &member.name));
    let why = if context.absent.len() == 1 { format!(" ({})", first.why) } else { String::new() };
    Err(CheckError::NotMade(format!("cannot reach {absent}{why}; the check passed on {present}: {detail}")))
}

/// Waits until `count` signals have been received.
async fn wait_for_signals(mut signals: Signals, count: usize) {
    if signals.wait_for(|seen| seen.len() >= count).await.is_err() {
        // The senders are gone, so no signal will arrive.
        std::future::pending().await
    }
}

/// Waits for a second signal that is not a copy of the first one.
async fn wait_for_second_signal(signals: Signals) {
    wait_for_signals(signals.clone(), 1).await;
    tokio::time::sleep(ONE_SIGNAL).await;
    let first = signals.borrow().len();
    wait_for_signals(signals, first + 1).await;
}

fn interruption(signals: &Signals) -> String {
    format!("interrupted by {}", signals.borrow().first().unwrap_or(&"a signal"))
}

/// Describes what is left when the test was ended at once.
fn aborted(cluster: &TestedCluster) -> Error {
    let restart = "a killed member may still be down; check `recorder status` and use `recorder restart MEMBER`";
    Error::interrupted("aborted without cleaning up; the test keys will expire within minutes")
        .hints(cluster.kept.is_some().then_some(restart))
        .hints(cluster.is_new.then_some("remove the cluster with `recorder test --cleanup`"))
}
