//! Reads the store's revision before the first operation and its contents after the last one, so that `analyze check`
//! can look for acknowledged writes.
//!
//! The contents are read after the tables are closed and the faults are healed, with a time limit. They have a file of
//! their own that may be absent: if the cluster cannot answer, the manifest has the reason instead.

use std::time::{Duration, Instant};

use etcd_client::GetOptions;
use futures_util::future::join_all;
use recorder_cluster::cluster::{Cluster, Member};
use recorder_cluster::transport;
use recorder_cluster::transport::client::reason;
use recorder_system::error::Result;
use run_folder::manifest::{MemberHash, Store};
use run_folder::spec::RunSpec;
use run_folder::{FinalKey, RunFolder, final_state};

use super::client::clients_of;
use super::failover::Failover;
use super::initial_keys::read_keys;
use super::operation_generator::OperationGenerator;

/// Time limit for reading all keys; an election may take some of it.
const TIMEOUT: Duration = Duration::from_secs(15);
/// Time limit for a member to catch up and to compute its hash.
const HASH_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause before a request is repeated.
const PAUSE: Duration = Duration::from_millis(100);

/// Returns the store's current revision; `None` if no member answers.
pub(crate) async fn revision(spec: &RunSpec, cluster: &Cluster) -> Result<Option<i64>> {
    let key = OperationGenerator::new(spec.seed, &spec.workload).key(0);
    let members = clients_of(cluster, None).await?;
    let asked = cluster.client.run(async move {
        let options = GetOptions::new().with_keys_only();
        let answer = Failover::new(members)
            .ask(|mut member| {
                let (key, options) = (key.clone(), options.clone());
                async move { member.get(key, Some(options)).await }
            })
            .await;
        answer.ok().and_then(|answer| answer.header().map(etcd_client::ResponseHeader::revision))
    });
    asked.await
}

/// Reads the workload's keys, writes them into the folder, and completes `store`, which gets the reason if that fails.
pub(crate) async fn record(spec: &RunSpec, cluster: &Cluster, folder: &RunFolder, store: &mut Store) {
    match read(spec, cluster).await {
        Ok((revision, keys)) => match final_state::write(folder, &keys) {
            Ok(rows) => {
                tracing::debug!(revision, keys = rows, "read the final state");
                (store.revision_after, store.keys) = (Some(revision), rows);
                // A hash covers the whole store, which is too much load for a cluster with other users.
                if !cluster.adopted {
                    store.members = hashes(cluster, revision).await;
                }
            }
            Err(error) => store.problem = Some(error.to_string()),
        },
        Err(problem) => store.problem = Some(problem),
    }
}

/// Returns the keys' state and the revision at which all of it was read.
async fn read(spec: &RunSpec, cluster: &Cluster) -> std::result::Result<(i64, Vec<FinalKey>), String> {
    let draws = OperationGenerator::new(spec.seed, &spec.workload);
    let members = clients_of(cluster, None).await.map_err(|error| error.one_line())?;
    let reading = cluster.client.run(async move {
        let mut asked = Failover::new(members);
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let mut keys = Vec::new();
            let reading = read_keys(&draws, &mut asked, true, |key, _, kv| {
                let (create_revision, mod_revision) = (kv.create_revision(), kv.mod_revision());
                keys.push(FinalKey { key, create_revision, mod_revision, version: kv.version() });
            });
            match tokio::time::timeout_at(deadline.into(), reading).await {
                Ok(Ok(revision)) => return Ok((revision, keys)),
                Ok(Err(problem)) if Instant::now() + PAUSE >= deadline => return Err(problem),
                Ok(Err(_)) => tokio::time::sleep(PAUSE).await,
                Err(_) => return Err(format!("timed out after {} s", TIMEOUT.as_secs())),
            }
        }
    });
    reading.await.map_err(|error| error.one_line())?
}

/// Requests the hash of each member's data, from all members at once.
async fn hashes(cluster: &Cluster, revision: i64) -> Vec<MemberHash> {
    let asked = cluster.members.iter().map(|member| async move {
        let hash = hash(member, revision).await;
        hash.unwrap_or_else(|problem| MemberHash { problem: Some(problem), ..MemberHash::default() })
    });
    join_all(asked).await
}

/// Requests a member's hash until it has caught up with the revision; before that, it refuses.
async fn hash(member: &Member, revision: i64) -> std::result::Result<MemberHash, String> {
    let (sockets, address) = (member.location.sockets().clone(), member.own_address);
    let asking = member.location.run(async move {
        let client = transport::client(&sockets, address).await.map_err(|error| error.one_line())?;
        let mut client = client.maintenance_client();
        let deadline = Instant::now() + HASH_TIMEOUT;
        loop {
            match tokio::time::timeout_at(deadline.into(), client.hash_kv(revision)).await {
                Ok(Ok(answer)) => {
                    let (hash, compact_revision) = (Some(answer.hash()), Some(answer.compact_version()));
                    return Ok(MemberHash { hash, compact_revision, problem: None });
                }
                Ok(Err(error)) if Instant::now() + PAUSE >= deadline => return Err(reason(&error)),
                Ok(Err(_)) => tokio::time::sleep(PAUSE).await,
                Err(_) => return Err(format!("the HashKV request timed out after {} s", HASH_TIMEOUT.as_secs())),
            }
        }
    });
    asking.await.map_err(|error| error.one_line())?
}
