//! Starts the recorder's own containers beside a cluster's: agents in members' network namespaces, clients, probes.
//!
//! They run this recorder's executable, mounted from the host, so that both ends are the same build.

use std::collections::{HashMap, VecDeque};
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bollard::container::AttachContainerResults;
use bollard::models::{ContainerCreateBody, HostConfig, Mount, MountType, RestartPolicy, RestartPolicyNameEnum};
use bollard::query_parameters::{AttachContainerOptionsBuilder, CreateContainerOptionsBuilder};
use nix::unistd::geteuid;
use run_folder::shell::quoted;
use tracing::debug;
// bollard returns tonic's streams; this trait reads them.
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use tonic::codegen::tokio_stream::StreamExt;

use super::calls::Failure;
use super::session::{SessionLabel, unique};
use super::{Engine, Naming, logs};

/// Path of the recorder's program in a sidecar.
pub const RECORDER_INSIDE: &str = "/usr/local/bin/recorder";
/// Path of [`SidecarSpec::socket_dir`] in a sidecar.
pub const SOCKET_DIR_INSIDE: &str = "/run/laggard";

/// Limit on a sidecar's processes and threads; a client has some for each processor.
const THREADS_MAX: i64 = 512;
/// Number of bytes that are kept of a sidecar's output.
const OUTPUT_BYTES_MAX: usize = 16 * 1024;

/// Time limit for the end of a sidecar's output.
const LAST_WORDS_TIMEOUT: Duration = Duration::from_millis(500);

/// Returns the path of the running recorder, which sidecars get mounted.
pub fn recorder_path() -> Result<PathBuf> {
    std::env::current_exe().ok().filter(|path| path.is_file()).ok_or_else(|| {
        Error::environment("the recorder's executable was deleted or replaced while it was running")
            .hint("run the command again")
    })
}

/// The purpose of a container.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::AsRefStr)]
#[strum(serialize_all = "lowercase")]
pub enum Role {
    /// It runs faults in a member's network namespace.
    Sidecar,
    /// It contains the clients.
    Client,
    /// It measures, or tests which mechanisms the engine supports.
    Probe,
}

/// A privilege of a sidecar's root user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, strum::AsRefStr)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
pub enum Capability {
    /// Change its network namespace: qdiscs, packet filter rules, packet queues.
    NetAdmin,
    /// Open raw sockets, as iptables-legacy does.
    NetRaw,
}

/// The network of a sidecar.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SidecarNetwork {
    /// The network namespace of the container with this id.
    Of(String),
    /// An address of its own in the network with this id.
    On(String),
    /// Only a loopback.
    Alone,
}

/// A sidecar to start.
#[derive(Debug, Clone)]
pub struct SidecarSpec {
    /// The session that starts it.
    pub session: SessionLabel,
    /// The cluster that it belongs to.
    pub cluster: Naming,
    /// Its purpose.
    pub role: Role,
    /// Its network.
    pub network: SidecarNetwork,
    /// All privileges of its root user.
    pub capabilities: Vec<Capability>,
    /// The recorder's program on the host, mounted at [`RECORDER_INSIDE`].
    pub executable: PathBuf,
    /// A folder on the host for sockets, mounted at [`SOCKET_DIR_INSIDE`]. The sidecar's root user cannot bypass file
    /// modes, but is a member of the folder's group: the folder needs mode 0770, and its sockets 0660.
    pub socket_dir: Option<PathBuf>,
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Its image, from [`Engine::ensure_helper_image`].
    pub image: String,
}

/// A started sidecar. The engine removes it when its program ends.
#[derive(Debug)]
pub struct Sidecar {
    /// Its name.
    pub name: String,
    /// Its id.
    pub id: String,
    /// Id of its first process, once its agent has connected.
    pub pid: Option<i32>,
    output: Arc<Mutex<VecDeque<u8>>>,
    listening: tokio::task::JoinHandle<()>,
}

impl Sidecar {
    /// Returns the last lines of its output, for an error message. They come from memory, because the engine removes a
    /// sidecar's log when it ends. Call it when the sidecar has ended, or is about to.
    pub async fn last_words(&mut self) -> String {
        if !self.listening.is_finished() {
            // The last output may not have arrived yet.
            let _ = tokio::time::timeout(LAST_WORDS_TIMEOUT, &mut self.listening).await;
        }
        let output = lock(&self.output);
        let bytes: Vec<u8> = output.iter().copied().collect();
        logs::quoted(&String::from_utf8_lossy(&bytes))
    }
}

impl Drop for Sidecar {
    fn drop(&mut self) {
        self.listening.abort();
    }
}

impl Engine {
    /// Starts a sidecar. If that fails, nothing of it remains.
    pub async fn start_sidecar(&self, spec: &SidecarSpec) -> Result<Sidecar> {
        let made_in = unique();
        let name = format!("laggard-{}-{}-{made_in}", spec.role.as_ref(), spec.cluster.cluster());
        debug!(name, network = ?spec.network, "starting a sidecar");
        let options = Some(CreateContainerOptionsBuilder::new().name(&name).build());
        let body = self.sidecar_body(spec, &made_in)?;
        let mut created = self.call(self.docker.create_container(options.clone(), body)).await;
        // The engine may be unable to read the program where it is installed, as on NFS, or if it is a snap.
        if let (Err(failure), Some(folder)) = (&created, &spec.socket_dir)
            && failure.message().contains(&*spec.executable.to_string_lossy())
        {
            let executable = copy_program(&spec.executable, folder).map_err(|error| {
                Error::environment(format!("cannot copy the recorder to {} for Docker: {error}", folder.display()))
                    .hint("choose another --data-dir, or use --cluster sandbox")
            })?;
            let body = self.sidecar_body(&SidecarSpec { executable, ..spec.clone() }, &made_in)?;
            created = self.call(self.docker.create_container(options, body)).await;
        }
        let id = created.map_err(|failure| self.explain_sidecar(spec, "to create", &name, &failure))?.id;
        let starting = async {
            // Attached before the start, so that no output is lost.
            let options = AttachContainerOptionsBuilder::new().stream(true).stdout(true).stderr(true).build();
            let attached = self.docker.attach_container(&id, Some(options));
            let attached = self.call_to(&format!("to attach to container {name}"), attached).await?;
            let output = Arc::default();
            let listening = tokio::spawn(listen(attached, Arc::clone(&output)));
            let sidecar = Sidecar { name: name.clone(), id: id.clone(), pid: None, output, listening };
            let started = self.call(self.docker.start_container(&id, None)).await;
            started.map_err(|failure| self.explain_sidecar(spec, "to start", &name, &failure))?;
            Ok(sidecar)
        };
        let started = starting.await;
        if started.is_err() {
            // An error here would hide the original one.
            let _ = self.remove_container(&id).await;
        }
        started
    }

    fn sidecar_body(&self, spec: &SidecarSpec, made_in: &str) -> Result<ContainerCreateBody> {
        let mut mounts = vec![lent(&spec.executable, RECORDER_INSIDE, true)?];
        let mut groups = None;
        if let Some(folder) = &spec.socket_dir {
            mounts.push(lent(folder, SOCKET_DIR_INSIDE, false)?);
            let group = std::fs::metadata(folder).map_err(|error| unreadable(folder, &error))?.gid();
            // A rootless engine maps the folder's owner to the container's root, and may have no id for its group.
            groups = (!self.is_rootless()).then(|| vec![group.to_string()]);
        }
        let mut security = self.security_options();
        if self.has_selinux() {
            // Otherwise the mounted files would have to be relabelled on the host.
            security.push("label=disable".into());
        }
        let host = HostConfig {
            network_mode: Some(match &spec.network {
                SidecarNetwork::Of(container) => format!("container:{container}"),
                SidecarNetwork::On(network) => network.clone(),
                SidecarNetwork::Alone => "none".into(),
            }),
            cap_drop: Some(vec!["ALL".into()]),
            cap_add: Some(spec.capabilities.iter().map(|capability| capability.as_ref().to_owned()).collect()),
            group_add: groups,
            security_opt: Some(security),
            readonly_rootfs: Some(true),
            // For the lock file of iptables.
            tmpfs: Some(HashMap::from([("/run".into(), "rw,nosuid,nodev,noexec,size=1m".into())])),
            mounts: Some(mounts),
            pids_limit: Some(THREADS_MAX),
            auto_remove: Some(true),
            restart_policy: Some(RestartPolicy { name: Some(RestartPolicyNameEnum::NO), maximum_retry_count: None }),
            ..Default::default()
        };
        let (program, arguments) =
            spec.command.split_first().map_or((RECORDER_INSIDE, &[][..]), |(program, rest)| (program.as_str(), rest));
        Ok(ContainerCreateBody {
            user: Some("0:0".into()),
            image: Some(spec.image.clone()),
            entrypoint: Some(vec![program.to_owned()]),
            cmd: Some(arguments.to_vec()),
            attach_stdout: Some(true),
            attach_stderr: Some(true),
            labels: Some(spec.session.labels(&spec.cluster, spec.role.as_ref(), false, made_in)),
            host_config: Some(host),
            ..Default::default()
        })
    }

    fn explain_sidecar(&self, spec: &SidecarSpec, what: &str, name: &str, failure: &Failure) -> Error {
        let message = failure.message();
        if message.contains("bind source path does not exist") {
            return Error::environment(format!(
                "the Docker engine at {} cannot access this machine's files ({message})",
                self.socket()
            ))
            .hint("run Docker directly on this machine, not in a VM or another container, or use --cluster sandbox")
            .hint("with Docker's snap, set --dir to a folder in your home");
        }
        if message.contains(RECORDER_INSIDE) && message.contains("permission denied") {
            let path = quoted(&spec.executable.to_string_lossy());
            return Error::environment(format!(
                "the helper containers run as another user, who may not execute {path}"
            ))
            .hint(format!("run `chmod a+rx {path}`"));
        }
        if let SidecarNetwork::Of(member) = &spec.network
            && (failure.is_not_found() || failure.is_conflict() || message.contains("non running container"))
        {
            return Error::environment(format!(
                "cannot attach {name} to the network of container {member}, which is not running: {message}"
            ))
            .hint(format!("check `docker ps --all`, and start it with `docker start {member}`"));
        }
        self.explain(&format!("{what} container {name}"), failure)
    }
}

/// Copies a program into the folder for sockets, once for all sidecars, and returns the copy's path.
fn copy_program(program: &Path, folder: &Path) -> io::Result<PathBuf> {
    let path = folder.join("recorder");
    // The folder's group may add files to it.
    if !path.symlink_metadata().is_ok_and(|copy| copy.is_file() && copy.uid() == geteuid().as_raw()) {
        let mut copy = File::options().write(true).create_new(true).mode(0o700).open(&path)?;
        io::copy(&mut File::open(program)?, &mut copy)?;
        copy.set_permissions(Permissions::from_mode(0o755))?;
        // Written now, so that it does not slow etcd's disk during the run.
        copy.sync_all()?;
    }
    Ok(path)
}

/// Stores the end of a container's output, until the container ends.
async fn listen(mut attached: AttachContainerResults, output: Arc<Mutex<VecDeque<u8>>>) {
    while let Some(Ok(piece)) = attached.output.next().await {
        let mut output = lock(&output);
        output.extend(piece.into_bytes());
        let excess = output.len().saturating_sub(OUTPUT_BYTES_MAX);
        output.drain(..excess);
    }
}

/// Returns the mount of a host's file or folder.
fn lent(path: &Path, inside: &str, read_only: bool) -> Result<Mount> {
    let path = path.canonicalize().map_err(|error| unreadable(path, &error))?;
    let path = path.into_os_string().into_string().map_err(|path| {
        Error::environment(format!(
            "cannot mount {} into a container: the path is not valid UTF-8",
            Path::new(&path).display()
        ))
        .hint("move or rename it")
    })?;
    Ok(Mount {
        typ: Some(MountType::BIND),
        source: Some(path),
        target: Some(inside.into()),
        read_only: Some(read_only),
        ..Default::default()
    })
}

fn unreadable(path: &Path, error: &std::io::Error) -> Error {
    Error::environment(format!("cannot mount {} into a container: {error}", path.display()))
}
