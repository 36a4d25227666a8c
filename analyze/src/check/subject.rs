//! Collects what the checks need to know about a run.

use run_folder::spec::{Backend, BurstKind, Effect, LeaseKind, Maintenance};

use super::{Subject, counters};
use crate::load::{Run, RunInfo};
use crate::{Error, Result};

impl Run {
    /// Returns the run's data for checks, except its operations, the last of which was due at `last_due_ns`.
    pub(crate) fn check_subject(&self, last_due_ns: i64) -> Result<Subject> {
        let RunInfo { members, phases, .. } = self.facts_until(|| Ok(Some(last_due_ns)))?;
        let end_ns = phases.end_ns();
        let phases = match phases.window() {
            Some(window) => vec![
                ("before", 0, window.from_ns),
                ("during", window.from_ns, window.to_ns),
                ("after", window.to_ns, end_ns),
            ],
            None => vec![("all", 0, end_ns)],
        };
        let manifest = &self.listed.manifest;
        let points = counters::points(&self.samples(&counters::COLUMNS_NEEDED)?);
        Ok(Subject {
            members,
            concurrency: manifest.spec.workload.concurrency,
            phases,
            store: manifest.store.clone(),
            final_keys: self.final_keys()?,
            points: points.map_err(Error::unreadable(self.folder.samples_parquet()))?,
            other_writers: self.other_writers().map(str::to_owned),
            more_writes: self.more_writes().map(str::to_owned),
        })
    }

    /// Returns why the run's own clients wrote more than its operations. They use other keys, so that the checks of
    /// single keys still hold.
    fn more_writes(&self) -> Option<&'static str> {
        let workload = &self.listed.manifest.spec.workload;
        if workload.app.is_some() {
            return Some("the application writes too");
        }
        let mut effects = self.listed.manifest.spec.faults().map(|fault| fault.effect);
        if effects.any(|effect| {
            matches!(effect, Effect::Maintain { task: Maintenance::Burst { kind: BurstKind::Write, .. } })
        }) {
            return Some("the burst writes too");
        }
        let updates = workload.leases.is_some_and(|leases| leases.kind == LeaseKind::Kubernetes);
        (updates || workload.lock.is_some()).then_some("candidates and leases write too")
    }

    /// Returns why other clients may have written to the cluster.
    fn other_writers(&self) -> Option<&'static str> {
        let manifest = &self.listed.manifest;
        let cluster = &manifest.cluster;
        if cluster.adopted || manifest.spec.cluster.backend == Backend::Endpoints {
            Some("the cluster is not the recorder's own: other clients may have written")
        } else if self.is_recovered() {
            Some("the recorder was killed: operations that were under way then are not recorded")
        } else if cluster.earlier_runs > 0 {
            Some("the cluster served a run before: writes that it gave up may have been done since")
        } else {
            None
        }
    }
}
