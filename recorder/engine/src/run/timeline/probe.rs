//! Measures TCP connect times to each member ten times a second.
//!
//! Probes run throughout every sampled run, with or without a fault, so that all have the same small load. They are
//! recorded as samples, and serve as evidence that a fault had the requested effect. UDP echoes would add nothing: they
//! agreed with connect times, and needed a copy of each rule.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::network_location::NetworkLocation;
use recorder_cluster::transport::sockets::Sockets;
use recorder_faults::faults::evidence::{Probe, Standing};
use recorder_system::clock::RunClock;
use recorder_system::lock;
use run_folder::Sample;
use run_folder::sample::metric;
use run_folder::spec::Scope;

use crate::recording::RowSink;
use crate::recording::ticker::{Slot, Ticker};

const INTERVAL: Duration = Duration::from_millis(100);
/// Probes kept in memory for the evidence.
const KEPT_MAX: usize = 200_000;

/// Running probes; dropping them ends them.
#[derive(Debug, Default)]
pub struct Probes {
    tasks: Vec<tokio::task::AbortHandle>,
    /// Whether all probes come from the clients' location.
    only_from_clients: bool,
    finished: Arc<Mutex<Vec<Probe>>>,
}

impl Probes {
    /// Starts probing every member, for each scope: the client port from the clients' location, and the peer port from
    /// the next member. A single member is probed at its client port only, and so are members on other machines, whose
    /// peer addresses may be unreachable. Links in `single`, which a fault hits alone, are probed too, but only as
    /// evidence: samples have one link for each member.
    pub fn start(
        cluster: &Cluster,
        scopes: &[Scope],
        single: &[(usize, usize)],
        clock: RunClock,
        sink: &RowSink,
    ) -> Self {
        let members = cluster.members.len();
        let only_from_clients = !cluster.platform.can_probe_peers() || members == 1;
        let scopes = if only_from_clients { &[Scope::Clients] } else { scopes };
        let finished = Arc::new(Mutex::new(Vec::new()));
        let probe = |(index, from): (usize, Option<usize>), is_recorded: bool| {
            let member = &cluster.members[index];
            let (place, address) = match from {
                None => (&cluster.client, member.client_address.tcp()?),
                Some(from) => (&cluster.members[from].location, member.peer_address),
            };
            let label = format!("from={}", from.map_or("client", |from| &cluster.members[from].name));
            let sockets = place.sockets().clone();
            let link = Link {
                member: index,
                from,
                sockets,
                address,
                label,
                standing: Standing {
                    rtt_us: cluster.round_trip_us(from, index) as f64,
                    jitter_us: cluster.conditions.rtt_jitter_us as f64,
                },
                clock,
                sink: is_recorded.then(|| sink.clone()),
                finished: finished.clone(),
            };
            let ticker = Ticker::new(Slot::Probe, INTERVAL, clock, sink);
            Some(place.spawn(link.probe_forever(place.clone(), ticker)).abort_handle())
        };
        let usual: Vec<_> = scopes.iter().flat_map(|scope| links(*scope, members)).collect();
        let more = unprobed(&usual, single);
        let tasks = usual.into_iter().filter_map(|link| probe(link, true));
        Self {
            tasks: tasks.chain(more.into_iter().filter_map(|link| probe(link, false))).collect(),
            only_from_clients,
            finished,
        }
    }

    /// Returns all finished probes that crossed what a fault of this scope affects.
    pub fn finished(&self, scope: Scope) -> Vec<Probe> {
        let of_clients = self.only_from_clients || scope == Scope::Clients;
        lock(&self.finished).iter().filter(|probe| probe.from.is_none() == of_clients).copied().collect()
    }
}

/// Returns the probes of a scope: the member that each connects to, and the one that it comes from, or `None` for the
/// clients' location.
fn links(scope: Scope, members: usize) -> impl Iterator<Item = (usize, Option<usize>)> {
    (0..members).map(move |to| (to, (scope != Scope::Clients).then_some((to + 1) % members)))
}

/// Returns the links between two members that have no probe yet.
fn unprobed(probed: &[(usize, Option<usize>)], links: &[(usize, usize)]) -> Vec<(usize, Option<usize>)> {
    let mut more = Vec::new();
    for &(one, other) in links {
        let either = [(one, Some(other)), (other, Some(one))];
        if !either.iter().any(|link| probed.contains(link) || more.contains(link)) {
            more.push(either[0]);
        }
    }
    more
}

impl Drop for Probes {
    fn drop(&mut self) {
        self.tasks.iter().for_each(tokio::task::AbortHandle::abort);
    }
}

#[derive(Debug, Clone)]
struct Link {
    member: usize,
    from: Option<usize>,
    sockets: Sockets,
    address: SocketAddr,
    label: String,
    standing: Standing,
    clock: RunClock,
    sink: Option<RowSink>,
    finished: Arc<Mutex<Vec<Probe>>>,
}

impl Link {
    async fn probe_forever(self, place: NetworkLocation, mut ticker: Ticker) {
        loop {
            ticker.tick().await;
            // Each in its own task: with packet loss one takes seconds, and must not delay the next.
            place.spawn(self.clone().probe());
        }
    }

    async fn probe(self) {
        let Ok((start_ns, connect_us)) = self.sockets.time_connect(self.address, Probe::TIMEOUT).await else { return };
        let start_ns = self.clock.from_monotonic_ns(start_ns);
        if let Some(sink) = self.sink {
            let (metric, value) = match connect_us {
                Some(connect_us) => (metric::PROBE_CONNECT_US, connect_us),
                None => (metric::PROBE_FAILED, 1.0),
            };
            sink.samples(vec![Sample {
                time_ns: start_ns,
                member: Some(self.member as i8),
                metric: metric.to_owned(),
                label: Some(self.label),
                value,
            }]);
        }
        let mut finished = lock(&self.finished);
        if finished.len() == KEPT_MAX {
            // Half at a time, so that this is rarely done.
            finished.drain(..KEPT_MAX / 2);
        }
        finished.push(Probe { member: self.member, from: self.from, start_ns, connect_us, standing: self.standing });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_between_two_members_is_probed_once() {
        let of = |members: usize| links(Scope::All, members).collect::<Vec<_>>();
        assert_eq!(of(3), [(0, Some(1)), (1, Some(2)), (2, Some(0))]);
        assert_eq!(links(Scope::Clients, 2).collect::<Vec<_>>(), [(0, None), (1, None)]);
        assert_eq!(unprobed(&of(3), &[(0, 1), (1, 0), (0, 2), (2, 1)]), [], "three have a probe between each two");
        assert_eq!(unprobed(&of(5), &[(1, 2), (1, 3), (3, 1)]), [(1, Some(3))]);
    }
}
