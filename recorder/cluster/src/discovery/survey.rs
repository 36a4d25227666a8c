//! Finds out which members the endpoints lead to, by the ids in their responses.

use std::collections::BTreeSet;

use futures_util::future::join_all;
use recorder_system::printable;

use super::member_status::hexadecimal;
use super::metrics::MetricsSource;
use super::query::{self, Answer};
use crate::access::Access;
use crate::transport::addresses::Endpoint;
use crate::transport::sockets::Sockets;

/// Connections that show whether an endpoint leads to several members. A load balancer that picks one of two at random
/// goes unnoticed once in 4,096 times.
const EXTRA_CONNECTIONS: usize = 12;

/// Endpoints with their members' responses. No two lead to the same single member.
#[derive(Debug)]
pub struct Survey {
    /// Each endpoint with its first response, or the reason why there is none.
    pub responses: Vec<(Endpoint, Result<Answer, String>)>,
    /// What users should know about the endpoints, in sentences.
    pub notes: Vec<String>,
}

impl Survey {
    /// Sends status requests to all endpoints concurrently.
    pub async fn new(endpoints: Vec<Endpoint>, access: &Access) -> Self {
        let sockets = Sockets::own(access.clone());
        let requests = endpoints.into_iter().map(|endpoint| identify(&sockets, endpoint));
        let mut survey = Self { responses: Vec::new(), notes: Vec::new() };
        for (endpoint, response) in join_all(requests).await {
            if let Ok(answer) = &response {
                if endpoint.is_shared() {
                    survey.notes.push(shared_note(&endpoint, answer));
                } else if let Some(twin) = survey.find_twin(&sockets, &endpoint, answer).await {
                    let note = format!("{} and {} are the same member; using only the first", twin.name, endpoint.name);
                    survey.notes.push(note);
                    continue;
                }
            }
            survey.responses.push((endpoint, response));
        }
        survey
    }

    /// Leaves out learners, which accept neither puts nor linearizable reads.
    pub fn without_learners(mut self) -> Self {
        let learners = self.responses.extract_if(.., |(endpoint, response)| {
            !endpoint.is_shared() && response.as_ref().is_ok_and(|answer| answer.status.is_learner())
        });
        self.notes.extend(learners.map(|(endpoint, _)| {
            format!(
                "skipping {}: it is a learner and does not accept writes until it is promoted (`etcdctl member \
                 promote ID`)",
                endpoint.name
            )
        }));
        self
    }

    /// Returns the responses of the endpoints that gave one.
    pub fn answers(&self) -> impl Iterator<Item = &Answer> {
        self.responses.iter().filter_map(|(_, response)| response.as_ref().ok())
    }

    /// Returns the endpoints.
    pub fn endpoints(&self) -> Vec<Endpoint> {
        self.responses.iter().map(|(endpoint, _)| endpoint.clone()).collect()
    }

    /// Returns an earlier endpoint that leads to the same member.
    async fn find_twin(&self, sockets: &Sockets, endpoint: &Endpoint, answer: &Answer) -> Option<&Endpoint> {
        let identity = answer.identity();
        for (earlier, response) in &self.responses {
            let has_same_ids = earlier.member_ids == [identity.member]
                && response.as_ref().is_ok_and(|earlier| earlier.identity().cluster == identity.cluster);
            // All clusters of one that were started without --initial-cluster have the same ids.
            if has_same_ids && (identity.listed != 1 || is_same_process(sockets, earlier, endpoint).await) {
                return Some(earlier);
            }
        }
        None
    }
}

/// Adds the ids of the members that respond at an endpoint, and returns the first response with it.
async fn identify(sockets: &Sockets, mut endpoint: Endpoint) -> (Endpoint, Result<Answer, String>) {
    let response = query::ask(sockets, endpoint.address).await;
    if let Ok(answer) = &response {
        let connections = if answer.identity().listed == 1 { 0 } else { EXTRA_CONNECTIONS };
        // Concurrently, because some load balancers pick the member with the fewest connections.
        let others = query::ask_all(sockets, std::iter::repeat_n(endpoint.address, connections)).await;
        let ids: BTreeSet<_> = others.iter().flatten().chain([answer]).map(|answer| answer.identity().member).collect();
        endpoint.member_ids = ids.into_iter().collect();
        endpoint.is_grpc_proxy = answer.is_proxied;
    }
    (endpoint, response)
}

async fn is_same_process(sockets: &Sockets, first: &Endpoint, second: &Endpoint) -> bool {
    let first = start_time(sockets, first).await;
    first.is_some() && first == start_time(sockets, second).await
}

async fn start_time(sockets: &Sockets, endpoint: &Endpoint) -> Option<f64> {
    let page = MetricsSource::new(sockets, endpoint.address).locate().await.1.ok()?;
    page.value("process_start_time_seconds")
}

fn shared_note(endpoint: &Endpoint, answer: &Answer) -> String {
    let names = endpoint.member_ids.iter().map(|id| answer.name_of(*id).map_or_else(|| hexadecimal(*id), printable));
    let mut names: Vec<_> = names.collect();
    names.sort();
    format!(
        "{} forwards to several members ({}), so failed requests cannot be attributed to a member; use the members' \
         own addresses for more detail",
        endpoint.name,
        names.join(", ")
    )
}
