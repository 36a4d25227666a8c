//! The list of what a sandbox can need of this machine besides etcd. `doctor` prints it, and every command checks its part.

use std::path::Path;
use std::sync::Mutex;

use recorder_cluster::etcd::process::FREE_BYTES_MIN;
use recorder_faults::faults::{self, Mechanism};
use recorder_faults::sandbox::{self, network};
use recorder_system::error::{Error, Result};
use recorder_system::{file_system, lock, subprocess};
use run_folder::in_words::counted;
use run_folder::spec::ClusterSpec;
use terminal_text::bytes_in_words;

/// The mechanisms that act on real packets, the better one first.
pub(crate) const PACKET_MECHANISMS: [Mechanism; 2] = [Mechanism::Netem, Mechanism::Queue];

/// What the members need to have a network namespace each.
pub(super) const NAMESPACE_REQUIREMENTS: [Requirement; 2] = [Requirement::Namespaces, Requirement::Ip];

/// What is missing and how to get it, in a few words.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Shortage {
    /// A noun phrase.
    pub missing: &'static str,
    /// An instruction.
    pub remedy: &'static str,
}

/// Something that a machine may lack.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// User, mount, pid and network namespaces, and links between them.
    Namespaces,
    /// The program that configures those links.
    Ip,
    Mechanism(Mechanism),
}

impl Requirement {
    /// Returns why it is missing, and how to get it. Each is tried once, in a child process, so the first call needs a
    /// single thread. Fails only if the trial is interrupted.
    pub(crate) fn problem(self) -> Result<Option<Error>> {
        static RESULTS: Mutex<Vec<(Requirement, Option<Error>)>> = Mutex::new(Vec::new());
        if let Some((_, problem)) = lock(&RESULTS).iter().find(|(tried, _)| *tried == self) {
            return Ok(problem.clone());
        }
        let problem = self.try_out()?.err().map(Error::environment);
        lock(&RESULTS).push((self, problem.clone()));
        Ok(problem)
    }

    /// Describes the requirement for a machine that lacks it.
    pub(super) fn shortage(self) -> Shortage {
        let (missing, remedy) = match self {
            Self::Namespaces => ("user namespaces", "allow user namespaces as `recorder doctor` explains"),
            Self::Mechanism(Mechanism::Queue) if faults::check_programs(Mechanism::Queue).is_err() => {
                ("iptables", "install iptables")
            }
            Self::Mechanism(Mechanism::Queue) => ("NFQUEUE", "use a kernel with NFQUEUE"),
            Self::Mechanism(Mechanism::Netem) if faults::check_programs(Mechanism::Netem).is_ok() => {
                ("netem", "use a kernel with netem")
            }
            Self::Ip | Self::Mechanism(Mechanism::Netem) => ("iproute2", "install iproute2"),
            Self::Mechanism(mechanism) => (mechanism.as_str(), "follow the advice of `recorder doctor`"),
        };
        Shortage { missing, remedy }
    }

    fn try_out(self) -> Result<Result<()>> {
        match self {
            Self::Namespaces => sandbox::try_inside(|| network::find_ip().map_or(Ok(()), |_| network::try_here())),
            Self::Ip => Ok(network::find_ip().map(drop)),
            Self::Mechanism(mechanism) if has_namespaces()? => sandbox::try_inside(|| faults::try_here(mechanism)),
            // A trial would change the machine's network, so only their programs can be checked.
            Self::Mechanism(mechanism) if PACKET_MECHANISMS.contains(&mechanism) => {
                Ok(faults::check_programs(mechanism))
            }
            Self::Mechanism(mechanism) => subprocess::find_out(|| Ok(faults::try_here(mechanism))),
        }
    }
}

/// Returns what keeps the members from having a network namespace each.
pub(crate) fn namespace_problems() -> Result<Vec<Error>> {
    NAMESPACE_REQUIREMENTS.into_iter().filter_map(|requirement| requirement.problem().transpose()).collect()
}

pub(crate) fn has_namespaces() -> Result<bool> {
    Ok(namespace_problems()?.is_empty())
}

/// Whether a mechanism works in a sandbox on this machine.
pub(crate) fn supports(mechanism: Mechanism) -> Result<bool> {
    let has_place = !PACKET_MECHANISMS.contains(&mechanism) || has_namespaces()?;
    Ok(has_place && Requirement::Mechanism(mechanism).problem()?.is_none())
}

/// Whether any mechanism can delay and drop packets.
pub(crate) fn supports_packets() -> Result<bool> {
    Ok(supports(Mechanism::Netem)? || supports(Mechanism::Queue)?)
}

/// Lists the main kinds of faults that work in a sandbox on this machine.
pub(crate) fn working_faults() -> Result<String> {
    let network = if supports_packets()? { "delay, loss, rate, partition" } else { "delay (through a relay)" };
    let disk = if supports(Mechanism::Seccomp)? { ", fsync" } else { "" };
    Ok(format!("{network}, pause, kill, cpu{disk}"))
}

/// Fails if the members cannot even start with their data in `folder`.
pub(crate) fn check_space(cluster: &ClusterSpec, folder: &Path) -> Result<()> {
    let member_bytes = FREE_BYTES_MIN.saturating_add(cluster.database.map_or(0, |database| database.bytes));
    let needed_bytes = member_bytes.saturating_mul(cluster.nodes.into());
    match file_system::free_bytes(folder) {
        Some(free_bytes) if free_bytes < needed_bytes => Err(Error::environment(format!(
            "{} has {} of free space, but etcd needs at least {} for {}",
            folder.parent().unwrap_or(folder).display(),
            bytes_in_words(free_bytes),
            bytes_in_words(needed_bytes),
            counted(cluster.nodes, "member")
        ))
        .hint("free up space, or set --dir or --data-dir to a folder on another disk")),
        _ => Ok(()),
    }
}
