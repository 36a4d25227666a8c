//! Carries out maintenance at its time. It lasts as long as it takes, which is its window in all tables.

use std::time::Duration;

use recorder_cluster::access::rights::Request;
use recorder_cluster::cluster::maintenance::MaintenanceResult;
use recorder_faults::faults::Mechanism;
use recorder_system::clock::ms_to_ns;
use recorder_system::error::{Error, Result};
use run_folder::spec::{FaultSpec, Maintenance};

use super::fault_task::{choose_targets, conclude, wait_for_time};
use super::window::{Stretch, asked_events};
use super::{EndSignals, Injected, Run};
use crate::workload::burst;

/// Maintains the targets one after the other, and writes to `injected` what became of it.
pub(super) async fn execute(
    number: usize,
    fault: &FaultSpec,
    task: Maintenance,
    run: &Run<'_>,
    mut over: EndSignals,
    injected: &mut Injected,
) -> Result<()> {
    let (context, at_ns) = (run.context, ms_to_ns(fault.at_ms));
    wait_for_time(fault, at_ns, run, &over).await?;
    let stretch =
        Stretch { number, fault, leader: None, targets: Vec::new(), peers: Vec::new(), at_ns, until_ns: None };
    let stretch = choose_targets(stretch, run, &over, injected).await?;
    run.claim(number, fault, &stretch.targets, &[]).await?;
    let mut events = asked_events(&stretch, Mechanism::Request, || run.event());
    run.record(&events);
    context.clock.sleep_until(at_ns).await;
    run.enter();
    let mut due_ns = at_ns;
    for event in &mut events {
        event.asked_ns = due_ns;
        if task == Maintenance::MoveLeader && event.role == "leader" {
            let name = &context.cluster.members[event.target as usize].name;
            injected.warnings.push(format!("{name} was already the leader, so move-leader had no effect"));
            event.evidence = "the member was already the leader".into();
            event.clear_confirmed_ns = Some(at_ns);
            continue;
        }
        event.applied_ns = Some(context.clock.now_ns());
        run.record(std::slice::from_ref(event));
        let result = tokio::select! {
            result = perform(fault, task, event.target as usize, run) => result,
            () = over.wait(true) => Err(Error::run("the run was stopped before the maintenance task completed")),
        };
        due_ns = context.clock.now_ns();
        // There was no planned end, so that it is never late.
        (event.cleared_ns, event.asked_clear_ns, event.clear_confirmed_ns) = (Some(due_ns), Some(due_ns), Some(due_ns));
        let MaintenanceResult { seen, killed } = result.unwrap_or_else(|error| Err(error.one_line()).into());
        event.confirmed = Some(seen.is_ok());
        event.confirmed_ns = seen.is_ok().then_some(due_ns);
        event.evidence = seen.unwrap_or_else(|problem| Request::Maintenance(task).explain(problem));
        if let Some(killed) = killed {
            let name = &context.cluster.members[event.target as usize].name;
            event.evidence = format!("the member {killed}; {}", event.evidence);
            injected.warnings.push(format!("{name} {killed}; the run shows a crash, not a clean restart"));
        }
        injected.cleared_ns = Some(due_ns);
        if event.confirmed == Some(false) {
            break;
        }
    }
    run.release(number);
    run.leave();
    run.record(&events);
    conclude(&events, true, run, injected);
    Ok(())
}

async fn perform(fault: &FaultSpec, task: Maintenance, member: usize, run: &Run<'_>) -> Result<MaintenanceResult> {
    let Maintenance::Burst { kind, clients } = task else { return run.context.cluster.maintain(task, member).await };
    let length = Duration::from_millis(fault.for_ms.unwrap_or(0));
    burst::send(run.context.spec, run.context.cluster, member, kind, clients, length).await.map(Into::into)
}
