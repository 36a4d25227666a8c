//! etcd programs, the flags that their members get, and the members' processes.

pub mod action;
pub mod authority;
pub mod filled_data;
mod flags;
pub mod installed;
pub mod member_processes;
pub mod problem;
pub mod process;
pub mod quota;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use itertools::Itertools;
use recorder_system::error::{Error, Result};
use recorder_system::etcd_flags::{self, PEER_TLS, TLS, scheme};
use recorder_system::{CLIENT_PORT, PEER_PORT, etcd_version, host_info, programs};
use run_folder::spec::is_version;

/// Environment variables that members inherit, in addition to those that the manifest records.
const ENVIRONMENT_KEPT: [&str; 4] = ["PATH", "HOME", "TMPDIR", "ETCD_UNSUPPORTED_ARCH"];

/// Without it, the releases of etcd 3.4 for ARM exit before they even print their version.
const ARCHITECTURE_CONSENT: Option<(&str, &str)> =
    if cfg!(target_arch = "aarch64") { Some(("ETCD_UNSUPPORTED_ARCH", "arm64")) } else { None };

/// Name of a member by index.
pub fn member_name(index: impl std::fmt::Display) -> String {
    format!("etcd{index}")
}

/// The ports of a member.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MemberPorts {
    pub(crate) client: u16,
    pub(crate) peer: u16,
}

/// The addresses and ports of a cluster's members.
#[derive(Debug, Clone)]
pub(crate) struct Layout {
    pub(crate) addresses: Vec<Ipv4Addr>,
    pub(crate) advertised: MemberPorts,
    /// Other than the advertised ports if a relay has those.
    pub(crate) listening: MemberPorts,
}

impl Layout {
    /// Returns the layout of members that each have a host or a network namespace.
    pub(crate) fn with_default_ports(addresses: Vec<Ipv4Addr>) -> Self {
        let ports = MemberPorts { client: CLIENT_PORT, peer: PEER_PORT };
        Self { addresses, advertised: ports, listening: ports }
    }

    /// Returns the address for a member's samplers, which no fault slows down.
    pub(crate) fn own_address(&self, member: usize) -> SocketAddr {
        let address = self.addresses[member];
        let address = if address.is_loopback() { address } else { Ipv4Addr::LOCALHOST };
        (address, self.listening.client).into()
    }
}

/// An etcd program and its version.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Program {
    path: PathBuf,
    /// As `etcd --version` prints it.
    pub version: String,
    /// Flags that the user asked for, with their dashes.
    flags: Vec<String>,
    /// Whether its fsync calls are supervised.
    pub(crate) supervised: bool,
    /// Time for which the supervisor holds every call.
    disk_latency_us: u64,
}

impl Program {
    /// Finds an etcd: `asked` is a path, a name on PATH, or a version that is installed here; without it, the etcd on PATH
    /// is taken, else the newest one that is installed. Fails if it is too old, or not exactly `version_asked`.
    pub fn find(asked: Option<&Path>, version_asked: Option<&str>) -> Result<Self> {
        let program = match asked {
            Some(asked) => Self::asked(asked)?,
            None => Self::find_default()?,
        };
        let program = match version_asked.map(|asked| asked.trim_start_matches('v')) {
            Some(version) if version != program.version => {
                // Without a program that was named, any of that version will do.
                let other = installed::all().iter().find(|other| asked.is_none() && other.version == version);
                other.cloned().ok_or_else(|| {
                    Error::environment(format!(
                        "{program} is etcd {}, but --etcd-version or $ETCD_VERSION requires {version}",
                        program.version
                    ))
                    .hint("set --etcd or $ETCD to the path of that version's binary")
                })
            }
            _ => Ok(program),
        }?;
        etcd_version::check(&program, &program.version).map_err(|error| {
            error.hint(format!("{}, or set --etcd to the path of a newer binary", installed::how_to()))
        })?;
        Ok(program)
    }

    /// Returns the etcd on PATH or, if that is missing or too old, the newest one that is installed.
    fn find_default() -> Result<Self> {
        let on_path = programs::find("etcd").map(|path| Self::at(&path)).transpose()?;
        let usable = on_path.filter(|program| etcd_version::is_supported(&program.version));
        usable.or_else(|| installed::all().first().cloned()).ok_or_else(|| {
            Error::environment("cannot find a supported etcd on PATH").hint(format!(
                "install it (Debian 12, Ubuntu 24.04 or later: `sudo apt install etcd-server`), {}, or set --etcd or \
                 $ETCD to its path",
                installed::how_to()
            ))
        })
    }

    fn asked(asked: &Path) -> Result<Self> {
        if let Some(version) = asked.to_str().filter(|text| is_version(text)) {
            return installed::newest_of(version);
        }
        let path = asked.canonicalize().ok().or_else(|| programs::find(asked.to_str()?));
        let asked = asked.display();
        Self::at(&path.ok_or_else(|| {
            Error::environment(format!("cannot find the program {asked}"))
                .hint("set --etcd or $ETCD to the path of an etcd binary")
        })?)
    }

    /// Returns the etcd at this path, with the version that it reports.
    fn at(path: &Path) -> Result<Self> {
        let output = Command::new(path).envs(ARCHITECTURE_CONSENT).arg("--version").stdin(Stdio::null()).output();
        let output = output.map_err(|error| {
            Error::environment(format!("cannot run {}: {error}", path.display()))
                .hint("set --etcd to the path of a working etcd binary")
        })?;
        let text = String::from_utf8_lossy(&output.stdout);
        let version = text.lines().find_map(|line| line.strip_prefix("etcd Version: ")).ok_or_else(|| {
            Error::environment(format!("{} is not etcd", path.display()))
                .hint("set --etcd to the path of an etcd binary")
        })?;
        Ok(Self {
            path: path.to_owned(),
            version: version.trim().to_owned(),
            flags: Vec::new(),
            supervised: false,
            disk_latency_us: 0,
        })
    }

    /// Returns its path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the flags that the user asked for, with their dashes.
    pub fn flags(&self) -> &[String] {
        &self.flags
    }

    /// Returns the same program with supervised fsync calls, so that its disk can be made slow.
    pub fn with_supervised_disk(self) -> Self {
        Self { supervised: true, ..self }
    }

    /// Returns the same program with this time added to each fsync call.
    pub(crate) fn with_disk_latency(self, disk_latency_us: u64) -> Self {
        Self { supervised: self.supervised || disk_latency_us > 0, disk_latency_us, ..self }
    }

    /// Returns the flags of member `index` of a cluster with this layout; they are recorded in the manifest.
    pub(crate) fn flags_of(&self, layout: &Layout, index: usize, data_dir: &Path) -> Vec<String> {
        let Layout { addresses, advertised, listening } = layout;
        let host = addresses[index];
        let (clients, peers) = (scheme(&self.flags, TLS), scheme(&self.flags, PEER_TLS));
        let peer = |(index, host)| format!("{}={peers}://{host}:{}", member_name(index), advertised.peer);
        let initial_cluster: Vec<_> = addresses.iter().enumerate().map(peer).collect();
        let client_addresses = [(host, listening.client).into(), layout.own_address(index)];
        let client_urls = client_addresses.iter().dedup().map(|address| format!("{clients}://{address}")).join(",");
        let own = vec![
            format!("--name={}", member_name(index)),
            format!("--data-dir={}", data_dir.display()),
            format!("--listen-client-urls={client_urls}"),
            format!("--advertise-client-urls={clients}://{host}:{}", advertised.client),
            format!("--listen-peer-urls={peers}://{host}:{}", listening.peer),
            format!("--initial-advertise-peer-urls={peers}://{host}:{}", advertised.peer),
            format!("--initial-cluster={}", initial_cluster.join(",")),
            "--initial-cluster-token=laggard".into(),
        ];
        etcd_flags::joined(own, &self.flags)
    }

    /// Returns a command that runs this program in a clean environment.
    fn command(&self) -> Command {
        let mut command = Command::new(&self.path);
        // Inherits only variables that are known to be harmless: `ETCD_NAME` and the like would override flags, and a
        // proxy would be put between the members.
        command.env_clear().envs(ARCHITECTURE_CONSENT);
        for name in ENVIRONMENT_KEPT.into_iter().chain(host_info::GO_VARIABLES) {
            if let Some(value) = std::env::var_os(name) {
                command.env(name, value);
            }
        }
        command
    }
}

/// Returns the version of a cluster whose members report these, in their order: one if all are the same, else all.
pub fn common_version<'a>(versions: impl Iterator<Item = &'a str>) -> String {
    let versions: Vec<_> = versions.collect();
    versions.iter().all_equal_value().map_or_else(|_| versions.join(", "), |version| version.to_string())
}

impl std::fmt::Display for Program {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.path.display())
    }
}
