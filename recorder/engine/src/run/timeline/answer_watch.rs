//! Asks members for their status while they should be paused or dead. The kernel shows that a process was stopped; only
//! the member's silence shows that it was the right one.

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::join_all;
use recorder_cluster::transport::client::member_id;
use recorder_faults::faults::evidence::StatusAnswer;
use run_folder::spec::{Effect, Shape};

use super::Context;
use super::window::Stretch;

/// Time limit of a request, and the pause after it.
const INTERVAL: Duration = Duration::from_millis(250);

/// Adds the targets' answers to `answers` until it is dropped. Sends nothing if the fault lets members run.
pub(super) async fn record(
    stretch: &Stretch<'_>,
    context: &Context<'_>,
    answers: &mut Vec<StatusAnswer>,
) -> Infallible {
    let fault = stretch.fault;
    if !matches!(fault.effect, Effect::Pause | Effect::Kill) || fault.shape != Shape::Step {
        return std::future::pending().await;
    }
    context.clock.sleep_until(stretch.at_ns).await;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let round = join_all(stretch.targets.iter().map(|target| request_status(*target, context))).await;
        answers.extend(round.into_iter().flatten());
    }
}

async fn request_status(member: usize, context: &Context<'_>) -> Option<StatusAnswer> {
    let target = &context.cluster.members[member];
    let sent_ns = context.clock.now_ns();
    let status = target.status(INTERVAL).await.ok()?;
    // Behind a load balancer, another member may have answered.
    (member_id(&status) == target.id.get()).then(|| StatusAnswer {
        member,
        sent_ns,
        received_ns: context.clock.now_ns(),
    })
}
