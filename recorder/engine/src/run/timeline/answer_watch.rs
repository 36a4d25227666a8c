//! Sends requests to members that should be paused, dead, or delayed by the relay. The kernel shows that a process was
//! stopped, and the relay that it held data; only the member's responses show that the fault reached it.

use std::time::Duration;

use futures_util::future::join_all;
use recorder_cluster::transport::client::member_id;
use recorder_cluster::transport::http;
use recorder_faults::faults::evidence::StatusAnswer;
use run_folder::spec::{Effect, Mechanism, Scope, Shape};

use super::Context;
use super::window::Stretch;

/// Time limit of a request, and the pause after it.
const INTERVAL: Duration = Duration::from_millis(250);

/// Adds the targets' answers to `answers` until it is dropped. Sends nothing under other faults.
pub(super) async fn record(stretch: &Stretch<'_>, context: &Context<'_>, answers: &mut Vec<StatusAnswer>) -> ! {
    let fault = stretch.fault;
    let is_stopped = matches!(fault.effect, Effect::Pause | Effect::Kill);
    let is_relayed = matches!(fault.effect, Effect::Delay { .. }) && fault.mechanism == Some(Mechanism::Relay);
    if !(is_stopped || is_relayed) || fault.shape != Shape::Step {
        std::future::pending::<!>().await;
    }
    context.clock.sleep_until(stretch.at_ns).await;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let round = if is_stopped {
            join_all(stretch.targets.iter().map(|target| request_status(*target, context))).await
        } else {
            join_all(stretch.links().map(|(target, peer)| request_across_link(target, peer, fault.scope, context)))
                .await
        };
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

/// Requests a member's version, which it serves on both ports, from the other end of the faulted link.
async fn request_across_link(
    member: usize,
    peer: Option<usize>,
    scope: Scope,
    context: &Context<'_>,
) -> Option<StatusAnswer> {
    let members = &context.cluster.members;
    let (location, address) = if scope == Scope::Clients || members.len() == 1 {
        (&context.cluster.client, members[member].client_address)
    } else {
        let neighbour = peer.unwrap_or((member + 1) % members.len());
        (&members[neighbour].location, members[member].peer_address.into())
    };
    let sockets = location.sockets().clone();
    let sent_ns = context.clock.now_ns();
    location.run(async move { http::get(&sockets, address, "/version").await }).await.ok()?.ok()?;
    Some(StatusAnswer { member, sent_ns, received_ns: context.clock.now_ns() })
}
