//! Finds what in the setup, and not in etcd or the fault, limited a run.

use run_folder::spec::{Backend, Pacing};
use run_folder::{Result, RunFolder};

use super::RunContext;
use super::caveats::has_busy_cpus;
use crate::observe::flow_control;

/// A limit that another option would remove.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum SetupLimit {
    /// Writes waited for gRPC's smallest window, which etcd has only without TLS.
    FlowControl,
    /// A closed loop kept the CPUs busy that the members and the recorder share.
    BusyCpus {
        /// Whether the cluster could have a standing round trip, but had none.
        lacks_round_trip: bool,
    },
}

impl SetupLimit {
    /// Returns the limit that matters most in a finished run.
    ///
    /// # Errors
    /// When the operations cannot be read.
    pub fn find(folder: &RunFolder, run: &RunContext<'_>) -> Result<Option<Self>> {
        if flow_control::has_filled_window(folder, run.manifest, run.faults)? {
            return Ok(Some(Self::FlowControl));
        }
        let spec = &run.manifest.spec;
        let is_limited = spec.workload.pacing == Pacing::Closed && has_busy_cpus(run);
        let lacks_round_trip = spec.cluster.backend == Backend::Sandbox
            && spec.cluster.nodes > 1
            && spec.cluster.conditions.round_trips.is_empty();
        Ok(is_limited.then_some(Self::BusyCpus { lacks_round_trip }))
    }
}
