//! Removes clusters that the recorder created.

use std::collections::BTreeSet;
use std::fmt;

use recorder_system::error::{Error, Result};

use super::find::removal_command;
use super::session::{Liveness, SessionLabel};
use super::{Engine, Naming, labels};

/// Names of removed objects.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Removed {
    /// Containers.
    pub containers: Vec<String>,
    /// Networks.
    pub networks: Vec<String>,
    /// Volumes: the members' data.
    pub volumes: Vec<String>,
}

impl Removed {
    /// Whether nothing was removed.
    pub fn is_empty(&self) -> bool {
        self.containers.is_empty() && self.networks.is_empty() && self.volumes.is_empty()
    }

    pub(super) fn add(&mut self, other: Self) {
        self.containers.extend(other.containers);
        self.networks.extend(other.networks);
        self.volumes.extend(other.volumes);
    }
}

impl fmt::Display for Removed {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = [("container", &self.containers), ("network", &self.networks), ("volume", &self.volumes)];
        let text: Vec<_> = kinds
            .iter()
            .filter(|(_, names)| !names.is_empty())
            .map(|(kind, names)| format!("{kind}{} {}", if names.len() == 1 { "" } else { "s" }, names.join(", ")))
            .collect();
        formatter.write_str(if text.is_empty() { "nothing" } else { "" })?;
        formatter.write_str(&text.join("; "))
    }
}

impl Engine {
    /// Removes a cluster that the recorder created, with its network and sidecars, and with `volumes` its data. Nothing
    /// else is removed. Fails when the recorder did not create the cluster, or when another recorder uses it.
    pub async fn down(&self, names: &Naming, volumes: bool) -> Result<Removed> {
        let listed = self.list(names).await?;
        if !listed.is_empty() && listed.iter().all(|member| !member.made_by_us) {
            let all: Vec<_> = listed.iter().map(|member| member.name.as_str()).collect();
            return Err(Error::environment(format!(
                "refusing to remove containers that the recorder did not create: {}",
                all.join(", ")
            ))
            .hint(format!("to remove them yourself, run {}", removal_command(&listed))));
        }
        let cluster = [labels::is(labels::MADE_BY, labels::RECORDER), labels::is(labels::CLUSTER, &names.cluster())];
        for container in self.containers_with(&cluster).await? {
            if let Liveness::Alive(pid) = SessionLabel::liveness(&container.labels.unwrap_or_default())
                && pid != std::process::id() as i32
            {
                return Err(in_use(names, pid));
            }
        }
        self.remove_labelled(&cluster, volumes).await
    }

    /// As [`Self::down`], with the data that were created together with the cluster, but no older data.
    pub async fn down_with_own_data(&self, names: &Naming) -> Result<Removed> {
        let listed = self.list(names).await?;
        let made_in: BTreeSet<_> = listed.iter().filter_map(|member| member.label(labels::MADE_IN)).collect();
        let mut removed = self.down(names, false).await?;
        for made_in in made_in {
            removed.add(self.remove_labelled(&[labels::is(labels::MADE_IN, made_in)], true).await?);
        }
        Ok(removed)
    }
}

/// Returns the error for a cluster that another recorder uses.
pub(super) fn in_use(names: &Naming, pid: i32) -> Error {
    Error::environment(format!("another recorder (process {pid}) is using the containers {names}"))
        .hint(format!("wait for it to finish, or stop it with `kill {pid}`"))
}
