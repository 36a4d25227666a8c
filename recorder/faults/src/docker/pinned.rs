//! Keeps all runs of a command on the containers that it began with.

use recorder_system::error::{Error, Result};
use serde::{Deserialize, Serialize};

use super::{Engine, FoundCluster, Naming, Selection};

/// The containers that ran when a command began. If there were none, each run creates its own.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct PinnedContainers {
    names: Vec<String>,
    ids: Vec<String>,
}

impl PinnedContainers {
    /// Remembers the members of a running cluster.
    pub fn new(cluster: &FoundCluster) -> Self {
        let (names, ids) = cluster.members.iter().map(|member| (member.name.clone(), member.id.clone())).unzip();
        Self { names, ids }
    }

    /// Whether the containers ran before the command, and so outlive its runs.
    pub fn are_running(&self) -> bool {
        !self.ids.is_empty()
    }

    pub(super) fn naming(&self) -> Naming {
        super::clusters::naming(self.names.clone())
    }

    fn check<'a>(&self, ids: impl Iterator<Item = &'a String>) -> Result<()> {
        if ids.eq(&self.ids) {
            return Ok(());
        }
        let names = self.names.join(", ");
        Err(Error::environment(format!(
            "the cluster of containers {names} was removed or replaced while Laggard used it"
        ))
        .hint("make sure that it is up, with the same image and settings as before"))
    }
}

impl Engine {
    /// Returns the running cluster that a run must use; `None` if the run has to create one.
    pub async fn find_selected(&self, selection: &Selection) -> Result<Option<FoundCluster>> {
        let names = self.names(selection).await?;
        let Selection::Pinned(pinned) = selection else { return self.find_cluster(&names).await };
        if !pinned.are_running() {
            return Ok(None);
        }
        let listed = self.list(&names).await?;
        pinned.check(listed.iter().map(|member| &member.state.id))?;
        super::find::running_cluster(&names, &listed).map(Some)
    }
}
