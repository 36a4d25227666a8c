//! Keeps leases alive beside the operations. Each has a client that renews it through one member, and after an error through
//! the next one, half a second later. A lease is lost when etcd no longer has it, or when it was not renewed for its time to
//! live. Its client then gets a new one.

use std::sync::Arc;
use std::time::Duration;

use etcd_client::Client;
use futures_util::future::{LocalBoxFuture, join_all};
use recorder_cluster::cluster::Cluster;
use recorder_system::clock::ms_to_ns;
use recorder_system::error::{Error, Result};
use run_folder::Operation;
use run_folder::operation::{ErrorKind, Kind, Outcome};
use run_folder::spec::{LeaseKind, LeaseSpec};

use super::client::members_of;
use super::connections::ClientKind;
use super::failover::Failover;
use super::renewed::{self, Renewed};
use super::{Context, Setup, Workload};

/// Leases that a workload will keep alive.
pub(super) struct Leases {
    spec: LeaseSpec,
    clients: Vec<Failover<Client>>,
    key_prefix: String,
}

impl Workload for Leases {
    async fn prepare(setup: &mut Setup<'_>) -> Result<Option<Self>> {
        let workload = &setup.spec.workload;
        let Some(spec) = workload.leases else { return Ok(None) };
        if spec.kind == LeaseKind::Etcd {
            check_ttl(setup.cluster, "--ttl", spec.ttl_s).await?;
        }
        let clients = setup.pool.take(spec.count, ClientKind::Plain).await?;
        Ok(Some(Self { spec, clients, key_prefix: workload.key_prefix.clone() }))
    }

    fn run<'a>(&'a mut self, cluster: &'a Cluster, context: &'a Arc<Context>) -> LocalBoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let tasks = (0..).zip(self.clients.drain(..)).map(|(number, members)| {
                let renewed = match self.spec.kind {
                    LeaseKind::Etcd => Renewed::Lease(renewed::Lease::new(members, self.spec.ttl_s)),
                    LeaseKind::Kubernetes => {
                        let key = format!("{}lease/{number}", self.key_prefix);
                        let timeout = Duration::from_millis(self.spec.renew_ms);
                        Renewed::Key(renewed::Key::new(members, key, number, [timeout, renewed::RETRY]))
                    }
                };
                let lease = KeptLease { number, spec: self.spec, renewed, is_there: false, lost_ns: 0 };
                cluster.client.spawn(lease.keep(context.clone()))
            });
            for ended in join_all(tasks).await {
                ended.map_err(|error| Error::run(format!("internal error in a lease renewal task: {error}")))??;
            }
            Ok(())
        })
    }
}

/// Fails if the cluster grants only longer leases.
pub(super) async fn check_ttl(cluster: &Cluster, option: &str, ttl_s: u32) -> Result<()> {
    let mut asked = Failover::for_client(members_of(cluster, None).await?, 0);
    let granted_s = cluster.client.run(async move {
        let granted = asked.ask(|client| async move { client.lease_client().grant(ttl_s.into(), None).await }).await?;
        let id = granted.id();
        // One that is not ended runs out by itself.
        let _ = asked.ask(|client| async move { client.lease_client().revoke(id).await }).await;
        Ok::<_, String>(granted.ttl())
    });
    match granted_s.await? {
        Ok(granted_s) if granted_s > i64::from(ttl_s) => Err(Error::run(format!(
            "{option} {ttl_s}s is below this cluster's minimum lease TTL, which depends on its election timeout"
        ))
        .hint(format!("use a TTL of at least {granted_s}s"))),
        Ok(_) => Ok(()),
        Err(problem) => Err(Error::run(format!("{option}: cannot create a lease: {problem}"))),
    }
}

/// A lease and its client.
struct KeptLease {
    number: u32,
    spec: LeaseSpec,
    renewed: Renewed,
    is_there: bool,
    /// When the lease is lost if it is not renewed.
    lost_ns: i64,
}

impl KeptLease {
    async fn keep(mut self, context: Arc<Context>) -> Result<()> {
        let (clock, renew_ns) = (context.clock, ms_to_ns(self.spec.renew_ms));
        let end_ns = context.end_ns();
        // All leases are there before time 0, and their renewals are spread evenly.
        let mut wait_ns = renew_ns / i64::from(self.spec.count) * i64::from(self.number + 1);
        loop {
            if !self.is_there {
                tokio::select! {
                    () = self.renewed.get() => {}
                    () = clock.sleep_until(end_ns) => return self.renewed.members().check_access("--leases"),
                    () = context.stopping() => return Ok(()),
                }
                self.is_there = true;
                self.lost_ns = clock.now_ns() + self.ttl_ns();
            }
            let due_ns = clock.now_ns() + std::mem::replace(&mut wait_ns, renew_ns);
            if due_ns >= end_ns {
                break;
            }
            tokio::select! {
                () = clock.sleep_until(due_ns) => {}
                () = context.stopping() => break,
            }
            let row = self.renewal(due_ns, end_ns + context.deadline_ns(), &context).await;
            if row.outcome != Outcome::Ok
                && let Err(denied) = self.renewed.members().check_access("--leases")
            {
                let row = Operation { outcome: Outcome::Failed, error: Some(ErrorKind::Refused), ..row };
                context.sink.operation(row);
                return Err(denied);
            }
            context.sink.operation(row);
        }
        self.renewed.end().await;
        Ok(())
    }

    fn ttl_ns(&self) -> i64 {
        ms_to_ns(u64::from(self.spec.ttl_s) * 1000)
    }

    /// Renews the lease, and returns the row about it. At `over_ns` it is given up.
    async fn renewal(&mut self, due_ns: i64, over_ns: i64, context: &Context) -> Operation {
        const LOST: (Outcome, Option<ErrorKind>) = (Outcome::Failed, Some(ErrorKind::LeaseLost));
        let (clock, lost_ns) = (context.clock, self.lost_ns);
        let start_ns = clock.now_ns().max(due_ns);
        let (outcome, error) = tokio::select! {
            biased;
            is_there = self.renewed.renew() => if is_there { (Outcome::Ok, None) } else { LOST },
            () = clock.sleep_until(lost_ns) => LOST,
            () = clock.sleep_until(over_ns) => (Outcome::Unknown, Some(ErrorKind::Deadline)),
            () = context.stopping() => (Outcome::Unknown, Some(ErrorKind::Interrupted)),
        };
        let end_ns = clock.now_ns().max(start_ns);
        let endpoint = self.renewed.members().member();
        if outcome == Outcome::Ok {
            self.lost_ns = end_ns + self.ttl_ns();
        } else {
            self.renewed.abandon();
        }
        if outcome == Outcome::Failed {
            self.is_there = false;
            self.renewed.members().turn_to_next();
        }
        Operation {
            start_ns: Some(start_ns),
            end_ns,
            outcome,
            error,
            revision: self.renewed.revision().filter(|_| outcome == Outcome::Ok),
            ..context.new_row(Kind::Lease, self.number, endpoint, due_ns)
        }
    }
}
