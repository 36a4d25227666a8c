//! Who wrote to a run's cluster besides its recorded operations. Revisions account for these only if nobody did.

use super::{Manifest, Status};
use crate::spec::{Backend, BurstKind, Effect, LeaseKind, Maintenance};

impl Manifest {
    /// Returns why the run's own clients wrote more than its operations. They use other keys, so that the checks of
    /// single keys still hold.
    pub fn more_writes(&self) -> Option<&'static str> {
        let workload = &self.spec.workload;
        if workload.app.is_some() {
            return Some("the application also writes to etcd");
        }
        let mut effects = self.spec.faults().map(|fault| fault.effect);
        if effects.any(|effect| {
            matches!(effect, Effect::Maintain { task: Maintenance::Burst { kind: BurstKind::Write, .. } })
        }) {
            return Some("the write burst adds unrecorded writes");
        }
        let updates = workload.leases.is_some_and(|leases| leases.kind == LeaseKind::Kubernetes);
        (updates || workload.lock.is_some()).then_some("the lock or lease clients also write to etcd")
    }

    /// Returns why other clients may have written to the cluster.
    pub fn other_writers(&self) -> Option<&'static str> {
        let cluster = &self.cluster;
        if cluster.adopted || self.spec.cluster.backend == Backend::Endpoints {
            Some("other clients may have written to the cluster, which was not created for this run")
        } else if matches!(self.status, Status::Failed { recovered: true, .. }) {
            Some("the recorder was killed, so the operations in flight were not recorded")
        } else if cluster.earlier_runs > 0 && !cluster.earlier_writes_settled {
            Some("the cluster served an earlier run, and it is not known that all its writes had ended")
        } else {
            None
        }
    }
}
