//! The client with which checks call a member: every call has a time limit, and every error names the member.

use std::time::Duration;

use etcd_client::{
    Client, DeleteOptions, GetOptions, GetResponse, HashKvResponse, LeaseGrantOptions, LeaseKeepAliveStream,
    LeaseKeeper, LeaseTimeToLiveOptions, LeaseTimeToLiveResponse, PutOptions, ResponseHeader, StatusResponse, Txn,
    TxnResponse, WatchOptions, WatchResponse, WatchStream,
};
use recorder_cluster::access::Access;
use recorder_cluster::access::rights::Request;
use recorder_cluster::transport;
use recorder_cluster::transport::client::{self, reason};
use recorder_cluster::transport::sockets::Sockets;
use recorder_system::address::Address;
use recorder_system::error::Result;

use super::finding::{CheckError, in_words};

/// Time limit for a call: about etcd's own limit for a proposal, which no check exceeds by much.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for a status request, which involves no other member.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
const KEEP_ALIVE: &str = "a lease keep-alive";

/// A member, and a connection to it only.
#[derive(Clone)]
pub(super) struct Member {
    pub(super) name: String,
    client: Client,
    access: Access,
    address: Address,
}

/// The consistency of a read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Read {
    /// It returns everything that was acknowledged before the request.
    Linearizable,
    /// It returns the member's own data, which may be older.
    Serializable,
    /// It returns the data as they were at this revision.
    AtRevision(i64),
}

/// The result of a call.
pub(super) type Answered<T> = std::result::Result<T, CheckError>;

/// Returns the revision in an answer's header.
pub(super) fn revision_of(header: Option<&ResponseHeader>) -> i64 {
    header.map_or(0, ResponseHeader::revision)
}

impl Member {
    /// Returns the member at this address. It connects at the first call, and again after a break.
    pub(super) async fn at(name: &str, sockets: &Sockets, address: Address) -> Result<Self> {
        Ok(Self {
            name: name.to_owned(),
            client: transport::client(sockets, address).await?,
            access: sockets.access().clone(),
            address,
        })
    }

    /// Waits for a call within the time limit; `what` names the call in errors.
    async fn call<T>(
        &self,
        what: &str,
        call: impl Future<Output = std::result::Result<T, etcd_client::Error>>,
    ) -> Answered<T> {
        match tokio::time::timeout(CALL_TIMEOUT, call).await {
            Ok(answer) => answer.map_err(|error| self.unanswered(what, &reason(&error))),
            Err(_) => Err(self.unanswered(what, "no response")),
        }
    }

    fn unanswered(&self, what: &str, problem: &str) -> CheckError {
        CheckError::at(&self.name, format!("a response to {what} within {}", in_words(CALL_TIMEOUT)), problem)
    }

    /// Requests its status. The error is the reason why it does not answer.
    pub(super) async fn status(&self) -> std::result::Result<StatusResponse, String> {
        let timeout = STATUS_TIMEOUT + self.access.login_allowance(self.address);
        client::status(&mut self.client.clone(), timeout).await.map_err(|reason| Request::Status.explain(reason))
    }

    /// Returns the names in its member list.
    pub(super) async fn member_list(&self) -> Answered<Vec<String>> {
        let list = self.call("a member list request", self.client.cluster_client().member_list()).await?;
        // A member that was never started has no name yet.
        let name = |member: &etcd_client::Member| match member.name() {
            "" => member.peer_urls().join(","),
            name => name.to_owned(),
        };
        let mut names: Vec<_> = list.members().iter().filter(|member| !member.is_learner()).map(name).collect();
        names.sort();
        Ok(names)
    }

    /// Writes, and returns the revision.
    pub(super) async fn put(&self, key: &str, value: &str, lease: i64) -> Answered<i64> {
        let options = PutOptions::new().with_lease(lease);
        let answer = self.call("a put", self.client.kv_client().put(key, value, Some(options))).await?;
        Ok(revision_of(answer.header()))
    }

    /// Reads one key.
    pub(super) async fn get(&self, key: &str, read: Read) -> Answered<GetResponse> {
        self.read(key, read, GetOptions::new()).await
    }

    /// Reads all keys with this prefix.
    pub(super) async fn get_all(&self, prefix: &str, read: Read) -> Answered<GetResponse> {
        self.read(prefix, read, GetOptions::new().with_prefix()).await
    }

    async fn read(&self, key: &str, read: Read, options: GetOptions) -> Answered<GetResponse> {
        let (what, options) = match read {
            Read::Linearizable => ("a linearizable read", options),
            Read::Serializable => ("a serializable read", options.with_serializable()),
            Read::AtRevision(revision) => ("a read at a revision", options.with_revision(revision)),
        };
        self.call(what, self.client.kv_client().get(key, Some(options))).await
    }

    /// Returns the member's own revision, whatever that of the others is.
    pub(super) async fn revision(&self) -> Answered<i64> {
        // Every answer contains it, even if the key does not exist.
        Ok(revision_of(self.get("laggard/", Read::Serializable).await?.header()))
    }

    /// Deletes a key, and returns the revision.
    pub(super) async fn delete(&self, key: &str) -> Answered<i64> {
        Ok(revision_of(self.call("a delete", self.client.kv_client().delete(key, None)).await?.header()))
    }

    /// Deletes all keys with this prefix.
    pub(super) async fn delete_all(&self, prefix: &str) -> Answered<()> {
        let options = DeleteOptions::new().with_prefix();
        self.call("a range delete", self.client.kv_client().delete(prefix, Some(options))).await.map(drop)
    }

    pub(super) async fn txn(&self, txn: Txn) -> Answered<TxnResponse> {
        self.call("a transaction", self.client.kv_client().txn(txn)).await
    }

    /// Returns the hash of its content up to a revision.
    pub(super) async fn hash_kv(&self, revision: i64) -> Answered<HashKvResponse> {
        let answer = client::within(CALL_TIMEOUT, self.client.maintenance_client().hash_kv(revision)).await;
        answer.map_err(|reason| self.unanswered("a HashKV request", &Request::Hash.explain(reason)))
    }

    /// Grants a lease with this id, and returns its time to live in seconds, which may be longer than requested.
    pub(super) async fn grant(&self, id: i64, ttl_s: i64) -> Answered<i64> {
        let options = LeaseGrantOptions::new().with_id(id);
        Ok(self.call("a lease grant", self.client.lease_client().grant(ttl_s, Some(options))).await?.ttl())
    }

    pub(super) async fn revoke(&self, id: i64) -> Answered<()> {
        self.call("a lease revocation", self.client.lease_client().revoke(id)).await.map(drop)
    }

    /// Returns what it stores about a lease, with the names of the lease's keys.
    pub(super) async fn time_to_live(&self, id: i64) -> Answered<LeaseTimeToLiveResponse> {
        let options = LeaseTimeToLiveOptions::new().with_keys();
        self.call("a lease TTL request", self.client.lease_client().time_to_live(id, Some(options))).await
    }

    /// Sends a keepalive for a lease, and returns the stream for further ones.
    pub(super) async fn keep_alive(&self, id: i64) -> Answered<KeptAlive> {
        let (keeper, stream) = self.call(KEEP_ALIVE, self.client.lease_client().keep_alive(id)).await?;
        Ok(KeptAlive { member: self.clone(), keeper, stream })
    }

    /// Watches all keys with this prefix, from a revision or from this moment on.
    pub(super) async fn watch(&self, prefix: &str, from_revision: Option<i64>) -> Answered<Watcher> {
        let options = WatchOptions::new().with_prefix().with_start_revision(from_revision.unwrap_or(0));
        let stream = self.call("a watch", self.client.watch_client().watch(prefix, Some(options))).await?;
        let mut watcher = Watcher { member: self.clone(), stream };
        // Once it is created, the watch misses no event.
        while !watcher.next().await?.ok_or_else(|| self.unanswered("a watch", "no response"))?.created() {}
        Ok(watcher)
    }
}

/// A lease that is kept alive through one member.
pub(super) struct KeptAlive {
    member: Member,
    keeper: LeaseKeeper,
    stream: LeaseKeepAliveStream,
}

impl KeptAlive {
    /// Sends another keepalive, and returns the renewed time to live; 0 when the lease is gone.
    pub(super) async fn again(&mut self) -> Answered<i64> {
        let exchange = async {
            self.keeper.keep_alive().await?;
            self.stream.message().await
        };
        Ok(self.member.call(KEEP_ALIVE, exchange).await?.map_or(0, |answer| answer.ttl()))
    }
}

/// A watch at one member.
pub(super) struct Watcher {
    pub(super) member: Member,
    stream: WatchStream,
}

impl Watcher {
    /// Returns the next message; `None` when none arrives within the time limit of a call.
    pub(super) async fn next(&mut self) -> Answered<Option<WatchResponse>> {
        let problem = match tokio::time::timeout(CALL_TIMEOUT, self.stream.message()).await {
            Err(_) => return Ok(None),
            Ok(Ok(Some(message))) if !message.canceled() => return Ok(Some(message)),
            Ok(Ok(Some(message))) => match (message.cancel_reason(), message.compact_revision()) {
                ("", 0) => "the server cancelled the watch".to_owned(),
                ("", revision) => format!("the server cancelled the watch: compacted to revision {revision}"),
                (reason, _) => format!("the server cancelled the watch: {reason}"),
            },
            Ok(Ok(None)) => "the server closed the watch stream".to_owned(),
            Ok(Err(error)) => reason(&error),
        };
        Err(CheckError::at(&self.member.name, "the watch stays open", problem))
    }
}
