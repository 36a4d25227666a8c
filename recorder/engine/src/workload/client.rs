//! Sends one operation to one member, and turns the result into a row.

use std::time::Duration;

use etcd_client::proto::{
    PbDeleteRequest, PbKeyValue, PbPutRequest, PbRangeRequest, PbResponseHeader, PbTxnOpResponse, PbTxnRequest,
};
use etcd_client::{Client, Compare, CompareOp, KvClient, Txn, TxnOp};
use futures_util::future::try_join_all;
use recorder_cluster::cluster::Cluster;
use recorder_cluster::cluster::member_index::MemberIndex;
use recorder_cluster::transport::balancer::Balancer;
use recorder_cluster::transport::client::reason;
use recorder_cluster::transport::unary::{Keepalive, UnaryClient};
use recorder_system::error::Result;
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::spec::{Attachment, KEEPALIVE_TIMEOUT_MS, LIST_KEYS, WorkloadSpec};
use run_folder::{Operation, RunSpec};
use tonic::Status;
use tracing::trace;

use super::operation_generator::OperationContent;
use super::outcome::{classify, is_too_large, ran_out_of_files};
use super::requests::{Requests, RunningRequests};
use super::space;

/// Limit on a response. A key may hold a value of the largest `--value-size` from an earlier run.
const ANSWER_BYTES: usize = 65 << 20;
const TOO_LARGE_ADVICE: &str = "; lower --value-size, or raise etcd's --max-request-bytes";

/// Clients for each member on each of its connections, and the members' ids by index.
pub(super) struct Clients {
    /// One entry for each connection to a member, with a client of every member.
    connections: Vec<Vec<UnaryClient>>,
    /// With `--attach balanced`, one for each entry of `connections`; otherwise empty.
    balancers: Vec<Balancer>,
    answer_bytes_max: usize,
    members: usize,
    member_index: MemberIndex,
}

/// An operation that is due.
#[derive(Debug, Clone, Copy)]
pub(super) struct Due {
    /// Its number.
    pub(super) op_id: i64,
    /// Its number among those of the mix, which decides on its content and member: a seed gives the same operations
    /// whatever leases, locks and watches do.
    pub(super) number: i64,
    /// The worker that sends it.
    pub(super) worker: i32,
    /// When it was due.
    pub(super) intended_ns: i64,
    /// The member that it is sent to.
    pub(super) endpoint: usize,
}

/// Returns the keepalive of a workload's connections.
pub(super) fn keepalive(spec: &WorkloadSpec) -> Option<Keepalive> {
    let interval = Duration::from_millis(spec.keepalive_ms?);
    let timeout = Duration::from_millis(spec.keepalive_timeout_ms.unwrap_or(KEEPALIVE_TIMEOUT_MS));
    Some(Keepalive { interval, timeout })
}

/// Returns a client of each member, created at the clients' location.
pub(super) async fn unary_clients_of(cluster: &Cluster, keepalive: Option<Keepalive>) -> Result<Vec<UnaryClient>> {
    let sockets = cluster.client.sockets().clone();
    let addresses: Vec<_> = cluster.members.iter().map(|member| member.client_address).collect();
    let client = move |address| UnaryClient::new(&sockets, address, keepalive);
    cluster.client.run(async move { addresses.into_iter().map(client).collect() }).await
}

/// As [`unary_clients_of`], for all kinds of requests.
pub(super) async fn members_of(cluster: &Cluster, keepalive: Option<Keepalive>) -> Result<Vec<Client>> {
    try_join_all(unary_clients_of(cluster, keepalive).await?.iter().map(UnaryClient::etcd_client)).await
}

/// As [`members_of`], for requests about keys.
pub(super) async fn clients_of(cluster: &Cluster, keepalive: Option<Keepalive>) -> Result<Vec<KvClient>> {
    Ok(members_of(cluster, keepalive).await?.iter().map(Client::kv_client).collect())
}

impl Clients {
    /// Creates clients at the clients' location, with the workload's number of connections to each member.
    pub(super) async fn new(cluster: &Cluster, run: &RunSpec) -> Result<Self> {
        let spec = &run.workload;
        // A list has many keys in one answer.
        let answer_bytes_max = ANSWER_BYTES.max(LIST_KEYS as usize * (spec.key_bytes + spec.value_bytes + 64) as usize);
        let mut connections = Vec::new();
        for _ in 0..spec.connections.max(1) {
            connections.push(unary_clients_of(cluster, keepalive(spec)).await?);
        }
        let mut balancers = Vec::new();
        if spec.attachment == Attachment::Balanced {
            for (number, members) in (0..).zip(&connections) {
                balancers.push(Balancer::new(members, run.seed.wrapping_add(number)));
            }
            Balancer::wait_for_all(&balancers).await;
        }
        Ok(Self {
            connections,
            balancers,
            answer_bytes_max,
            members: cluster.members.len(),
            member_index: cluster.member_index.clone(),
        })
    }

    /// Returns a worker's clients, one for each member. Workers are assigned to the connections in turn, so that their
    /// numbers differ by one at most.
    pub(super) fn of_worker(&self, worker: i32) -> &[UnaryClient] {
        &self.connections[worker.unsigned_abs() as usize % self.connections.len()]
    }

    /// Returns the client for an operation without a worker. Operations use the connections in turn, so that all carry
    /// the same load.
    pub(super) fn of_operation(&self, number: i64, member: usize) -> &UnaryClient {
        &self.connections[self.connection_index(number)][member]
    }

    /// Whether the workload has `--attach balanced`.
    pub(super) fn is_balanced(&self) -> bool {
        !self.balancers.is_empty()
    }

    /// Returns the balancer of the connections that [`Self::of_operation`] uses, if there are balancers.
    pub(super) fn balancer(&self, number: i64) -> Option<&Balancer> {
        self.is_balanced().then(|| &self.balancers[self.connection_index(number)])
    }

    fn connection_index(&self, number: i64) -> usize {
        // Members are chosen by the number itself, so the division lets each of them use all of its connections.
        let turn = number.unsigned_abs() as usize / self.members.max(1);
        turn % self.connections.len()
    }

    /// Returns the number of members.
    pub(super) fn members(&self) -> usize {
        self.members
    }
}

/// Returns the index of the member that responded with `id` at `endpoint`.
pub(super) fn responder(member_index: &MemberIndex, endpoint: u8, id: u64) -> Option<u8> {
    let index = member_index.responder(endpoint.into(), id)?;
    // Rows store it in a signed byte.
    i8::try_from(index).ok().map(i8::cast_unsigned)
}

impl RunningRequests {
    /// Sends an operation once, waits for the answer until a deadline, and returns its row.
    pub(super) async fn attempt(&self, due: Due, client: &UnaryClient, deadline_ns: i64) -> Operation {
        let draw = self.requests.draws.draw(due.number);
        let start_ns = self.context.clock.now_ns();
        let left_ns = deadline_ns - start_ns;
        if left_ns <= 0 {
            return self.unsent(due, ErrorKind::Deadline);
        }
        let bytes = space::request_bytes(self.spec(), draw.kind);
        tokio::select! {
            biased;
            () = self.requests.budget.spend(bytes) => {}
            () = self.context.stopping() => return self.unsent(due, ErrorKind::Interrupted),
        }
        let row = self.row(due, draw);
        // Pinned here, because `timeout` would copy the whole future.
        let asking = std::pin::pin!(self.ask(client, draw, row));
        let answer = tokio::time::timeout(Duration::from_nanos(left_ns.unsigned_abs()), asking).await;
        let end_ns = self.context.clock.now_ns();
        let row = match answer {
            Ok(Ok(row)) => {
                let revision = row.revision.unwrap_or(0);
                let mod_revision = match row.kind {
                    Kind::Put => revision,
                    Kind::Delete => 0,
                    Kind::Txn if row.txn_succeeded == Some(true) => revision,
                    // A read, or the read branch of a transaction.
                    _ => row.seen_mod_revision.unwrap_or(revision),
                };
                // A list does not say which of its keys changed when.
                if row.kind != Kind::List {
                    self.requests.seen.observe(row.key, revision, mod_revision);
                }
                row
            }
            Ok(Err(status)) => {
                let (outcome, kind) = classify(&status);
                trace!(op_id = due.op_id, endpoint = due.endpoint, error = status.message(), "a request failed");
                if ran_out_of_files(&status) {
                    self.context.sink.note_error(
                        "requests failed to connect because the recorder ran out of file descriptors; lower \
                         --connections, or raise the hard limit (`ulimit -Hn`)",
                    );
                }
                let advice = if is_too_large(&status) { TOO_LARGE_ADVICE } else { "" };
                let error = etcd_client::Error::from(status);
                match kind {
                    ErrorKind::Other => {
                        self.context.sink.note_error(&format!("a request failed with an unrecognized error: {error}"))
                    }
                    ErrorKind::Refused => {
                        self.context.sink.note_error(&format!("a request failed: {}{advice}", reason(&error)));
                    }
                    _ => {}
                }
                Operation { outcome, error: Some(kind), ..row }
            }
            Err(_) => Operation { outcome: Outcome::Unknown, error: Some(ErrorKind::Deadline), ..row },
        };
        if row.outcome == Outcome::Failed || row.txn_succeeded == Some(false) {
            self.requests.budget.refund(bytes);
        }
        Operation { start_ns: Some(start_ns), end_ns, ..row }
    }

    /// Returns the row of an operation that was never sent and ends now.
    pub(super) fn unsent(&self, due: Due, error: ErrorKind) -> Operation {
        let row = self.row(due, self.requests.draws.draw(due.number));
        Operation { end_ns: self.context.clock.now_ns(), outcome: Outcome::Unsent, error: Some(error), ..row }
    }

    /// Returns the row of an operation that was sent at `start_ns` and abandoned before its answer.
    pub(super) fn cut_short(&self, due: Due, start_ns: i64, error: ErrorKind) -> Operation {
        Operation { start_ns: Some(start_ns), outcome: Outcome::Unknown, ..self.unsent(due, error) }
    }

    /// Returns a row with the values that are known before the operation is sent.
    fn row(&self, due: Due, draw: OperationContent) -> Operation {
        let writes = matches!(draw.kind, Kind::Put | Kind::Txn);
        Operation {
            key: draw.key,
            value_bytes: if writes { self.spec().value_bytes as i32 } else { 0 },
            ..Operation::due(due.op_id, due.worker, draw.kind, due.intended_ns, due.endpoint as u8)
        }
    }

    /// Sends an operation, and adds the answer to its row.
    async fn ask(
        &self,
        client: &UnaryClient,
        draw: OperationContent,
        row: Operation,
    ) -> std::result::Result<Operation, Status> {
        let Requests { draws, seen, clients, writes, .. } = &*self.requests;
        let (key, bytes_max) = (draws.key(draw.key), clients.answer_bytes_max);
        let acknowledged = |header: Option<PbResponseHeader>| Operation {
            outcome: Outcome::Ok,
            member: header.and_then(|header| responder(&clients.member_index, row.endpoint, header.member_id)),
            raft_term: header.map(|header| header.raft_term as i64),
            revision: header.map(|header| header.revision),
            ..row
        };
        let read = |header: Option<PbResponseHeader>, kvs: &[PbKeyValue]| Operation {
            seen_mod_revision: Some(kvs.first().map_or(0, |kv| kv.mod_revision)),
            value_bytes: kvs.first().map_or(0, |kv| kv.value.len() as i32),
            ..acknowledged(header)
        };
        let wrote = |header: Option<PbResponseHeader>| {
            if let Some(header) = header {
                writes.acknowledged(draw.key, header.revision, || self.context.clock.now_ns());
            }
        };
        Ok(match draw.kind {
            Kind::Put => {
                let put = PbPutRequest { key, value: draws.value(draw), ..Default::default() };
                let answer = client.call(put, bytes_max).await?;
                wrote(answer.header);
                acknowledged(answer.header)
            }
            Kind::Delete => {
                let answer = client.call(PbDeleteRequest { key, ..Default::default() }, bytes_max).await?;
                wrote(answer.header.filter(|_| answer.deleted > 0));
                acknowledged(answer.header)
            }
            Kind::List => {
                let list = PbRangeRequest { key, range_end: draws.end(), limit: LIST_KEYS, ..Default::default() };
                let answer = client.call(list, bytes_max).await?;
                let value_bytes = answer.kvs.iter().map(|kv| kv.value.len() as i32).sum();
                Operation { value_bytes, ..acknowledged(answer.header) }
            }
            Kind::Get | Kind::GetSerializable => {
                let get =
                    PbRangeRequest { key, serializable: draw.kind == Kind::GetSerializable, ..Default::default() };
                let answer = client.call(get, bytes_max).await?;
                let row = read(answer.header, &answer.kvs);
                let may_be_cached =
                    draw.kind == Kind::GetSerializable && clients.member_index.has_cache(row.endpoint.into());
                Operation { member: row.member.filter(|_| !may_be_cached), ..row }
            }
            Kind::Txn => {
                let expected = seen.mod_revision(draw.key);
                let txn = Txn::new()
                    .when([Compare::mod_revision(key.clone(), CompareOp::Equal, expected)])
                    .and_then([TxnOp::put(key.clone(), draws.value(draw), None)])
                    .or_else([TxnOp::get(key, None)]);
                let answer = client.call(PbTxnRequest::from(txn), bytes_max).await?;
                wrote(answer.header.filter(|_| answer.succeeded));
                let row = match answer.responses.first().and_then(|first| first.response.as_ref()) {
                    Some(PbTxnOpResponse::ResponseRange(get)) => read(answer.header, &get.kvs),
                    // The comparison succeeded, so the key had the expected revision.
                    _ => Operation { seen_mod_revision: Some(expected), ..acknowledged(answer.header) },
                };
                Operation { txn_succeeded: Some(answer.succeeded), ..row }
            }
            // No mix has others.
            _ => row,
        })
    }
}
