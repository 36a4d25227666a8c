//! Starts the programs and commands of an application: finds them, fills in their arguments and environment, and runs each
//! under a [`super::keeper`] as the user who invoked the recorder.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{DirBuilderExt, chown, fchown};
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use itertools::Itertools;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, User, getegid, geteuid};
use recorder_cluster::cluster::Cluster;
use recorder_cluster::etcd::process::login_user;
use recorder_system::error::{Error, Result};
use recorder_system::proxy;
use recorder_system::{log_tail, programs};
use run_folder::spec::AppSpec;
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio::process::{Child, ChildStdin, Command};

use super::log::printable;
use super::placeholders::Placeholders;
use super::secrets::{self, Ending};

/// The ids of the user and the group `nobody`.
const NOBODY: (u32, u32) = (65534, 65534);
/// Limit on the error output of a command that is read for its message.
const ERROR_BYTES_MAX: u64 = 64 << 10;

static INVOKING_USER: LazyLock<(u32, u32)> = LazyLock::new(|| (geteuid().as_raw(), getegid().as_raw()));

/// Notes who invoked the recorder. Must be called before it enters a user namespace, in which it is root.
pub fn remember_user() {
    LazyLock::force(&INVOKING_USER);
}

/// How a program gets its user and group ids.
#[derive(Debug, Clone, Copy)]
enum Identity {
    Inherited,
    /// Root becomes the user who called sudo.
    Switched(u32, u32),
    /// A user namespace shows other ids.
    Mapped(u32, u32),
}

impl Identity {
    fn new(spec: &AppSpec) -> Self {
        let (user, group) = match (*INVOKING_USER, login_user()) {
            ((0, _), Some((user @ 1.., group))) => return Self::Switched(user, group),
            ((0, _), _) if spec.refuses_root => NOBODY,
            (invoking, _) => invoking,
        };
        if user == geteuid().as_raw() { Self::Inherited } else { Self::Mapped(user, group) }
    }

    fn give(self, path: &Path) -> io::Result<()> {
        if let Self::Switched(user, group) = self { chown(path, Some(user), Some(group)) } else { Ok(()) }
    }
}

/// Returns the folders that an application's `path` matches. Later names come first, so that the newest version does.
fn extra_folders(spec: &AppSpec) -> Vec<PathBuf> {
    // The patterns were checked with the definition.
    spec.path.iter().flat_map(|pattern| glob::glob(pattern).into_iter().flatten().flatten().sorted().rev()).collect()
}

/// Finds a program of an application on `PATH`, or in the folders that the application adds.
pub(crate) fn find_program(spec: &AppSpec, name: &str) -> Option<PathBuf> {
    programs::find(name).or_else(|| {
        extra_folders(spec).into_iter().map(|folder| folder.join(name)).find(|path| programs::is_executable(path))
    })
}

/// What all programs and commands of an application share.
#[derive(Debug)]
pub(super) struct Launcher {
    spec: AppSpec,
    placeholders: Placeholders,
    /// The recorder's environment, with the variables that lead to the cluster.
    environment: BTreeMap<OsString, OsString>,
    identity: Identity,
    dir: PathBuf,
}

impl Launcher {
    /// Creates the application's folder in `parent`.
    pub(super) fn new(spec: &AppSpec, cluster: &Cluster, parent: &Path) -> Result<Self> {
        let identity = Identity::new(spec);
        let dir = parent.join("app");
        let failed = |error| Error::run(format!("cannot write {}: {error}", dir.display()));
        std::fs::DirBuilder::new().mode(0o700).create(&dir).and_then(|()| identity.give(&dir)).map_err(failed)?;
        let dir = std::path::absolute(&dir).map_err(failed)?;
        let mut credentials = cluster.client.sockets().access().credentials();
        if let Some(authority) = cluster.platform.authority() {
            credentials.cacert = Some(authority);
            credentials.insecure_skip_tls_verify = false;
        }
        let placeholders = Placeholders::new(cluster, &credentials, &dir);
        let mut environment: BTreeMap<OsString, OsString> = std::env::vars_os().collect();
        environment.retain(|name, _| !name.as_encoded_bytes().starts_with(b"ETCDCTL_"));
        let variables = credentials.variables().into_iter().chain([("ETCDCTL_ENDPOINTS", placeholders.endpoints())]);
        environment.extend(variables.map(|(name, value)| (name.into(), value.into())));
        environment.insert("TERM".into(), "dumb".into());
        extend_path(environment.entry("PATH".into()).or_default(), extra_folders(spec));
        environment.extend(proxy::exemptions(placeholders.urls()).map(|(name, list)| (name.into(), list.into())));
        if let Identity::Switched(user, _) = identity
            && let Ok(Some(user)) = User::from_uid(user.into())
        {
            environment.extend([("HOME".into(), user.dir.into()), ("USER".into(), user.name.into())]);
        }
        Ok(Self { spec: spec.clone(), placeholders, environment, identity, dir })
    }

    pub(super) fn expand(&self, text: &str, copy: usize) -> Result<String> {
        self.placeholders.expand(text, copy)
    }

    /// Writes the files of one copy into the application's folder.
    pub(super) fn write_files(&self, files: &BTreeMap<String, String>, copy: usize) -> Result<()> {
        for (name, content) in files {
            let path = self.dir.join(self.expand(name, copy)?);
            std::fs::write(&path, self.expand(content, copy)?)
                .and_then(|()| self.identity.give(&path))
                .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
        }
        Ok(())
    }

    /// Fills in a command for one copy. Each word stays one argument, whatever its placeholders contain.
    pub(super) fn prepare(
        &self,
        words: &[String],
        variables: &BTreeMap<String, String>,
        copy: usize,
    ) -> Result<PreparedCommand> {
        let mut words: Vec<OsString> =
            words.iter().map(|word| self.expand(word, copy).map(OsString::from)).try_collect()?;
        // A program that is not found may be one that a setup command builds. The keeper reports it otherwise.
        if let Some(path) = words[0].to_str().and_then(|name| find_program(&self.spec, name)) {
            words[0] = path.into();
        }
        let mut environment = self.environment.clone();
        // etcdctl refuses a flag whose variable is set too.
        if Path::new(&words[0]).ends_with("etcdctl") {
            for flag in words
                .iter()
                .take_while(|word| *word != "--")
                .filter_map(|word| word.to_str()?.strip_prefix("--")?.split('=').next())
            {
                environment.remove(&OsString::from(format!("ETCDCTL_{}", flag.to_uppercase().replace('-', "_"))));
            }
        }
        for (name, value) in self.spec.env.iter().chain(variables) {
            environment.insert(name.into(), self.expand(value, copy)?.into());
        }
        Ok(PreparedCommand { words, environment, identity: self.identity })
    }
}

fn extend_path(path: &mut OsString, folders: impl IntoIterator<Item = impl Into<OsString>>) {
    for folder in folders {
        if !path.is_empty() {
            path.push(":");
        }
        path.push(folder.into());
    }
}

/// A command that can be started any number of times.
#[derive(Debug)]
pub(super) struct PreparedCommand {
    words: Vec<OsString>,
    environment: BTreeMap<OsString, OsString>,
    identity: Identity,
}

impl PreparedCommand {
    /// Starts the command in the calling thread's network namespace.
    pub(super) fn spawn(&self, stdout: Option<OwnedFd>, stderr: OwnedFd) -> io::Result<KeptProcess> {
        if let Identity::Switched(user, group) = self.identity {
            // Opening /dev/stdout or /dev/stderr checks the owner of the terminal or pipe behind it.
            stdout.iter().chain([&stderr]).try_for_each(|stream| fchown(stream, Some(user), Some(group)))?;
        }
        let stdout = stdout.map_or_else(Stdio::null, Stdio::from);
        let mut command = Command::new("/proc/self/exe");
        command.arg0("recorder").arg("keep");
        match self.identity {
            Identity::Inherited => &mut command,
            Identity::Switched(user, group) => command.uid(user).gid(group),
            Identity::Mapped(user, group) => command.args([format!("--uid={user}"), format!("--gid={group}")]),
        };
        command.arg("--").args(&self.words).env_clear().envs(&self.environment).process_group(0);
        let mut keeper = command.stdin(Stdio::piped()).stdout(stdout).stderr(stderr).spawn()?;
        Ok(KeptProcess { lifeline: keeper.stdin.take(), keeper })
    }

    /// Runs the command. The error has its exit code and the fatal line, or else the beginning, of its error output.
    pub(super) async fn run_to_end(&self) -> Result<()> {
        let run = async {
            let (reader, writer) = io::pipe()?;
            let mut stderr = pipe::Receiver::from_owned_fd(reader.into())?;
            let mut process = self.spawn(None, writer.into())?;
            let mut message = Vec::new();
            (&mut stderr).take(ERROR_BYTES_MAX).read_to_end(&mut message).await?;
            tokio::io::copy(&mut stderr, &mut tokio::io::sink()).await?;
            // A final newline ends a URL in either case.
            let ending = if message.len() as u64 == ERROR_BYTES_MAX { Ending::Cut } else { Ending::Unterminated };
            let message = secrets::mask(&message, ending);
            let cause = message.rsplit(|byte| *byte == b'\n').find(|line| log_tail::is_fatal(line));
            io::Result::Ok((process.wait().await?, printable(cause.unwrap_or(&message))))
        };
        match run.await.map_err(|error| error.to_string())? {
            (status, _) if status.success() => Ok(()),
            (status, message) if message.is_empty() => Err(Error::new(describe_exit(status))),
            (status, message) => Err(Error::new(format!("{}: {message}", describe_exit(status)))),
        }
    }
}

/// A running command. Dropping the value kills it with all its descendants.
#[derive(Debug)]
pub(super) struct KeptProcess {
    keeper: Child,
    lifeline: Option<ChildStdin>,
}

impl KeptProcess {
    /// Returns the keeper's process id; 0 after it has exited.
    pub(super) fn id(&self) -> i32 {
        self.keeper.id().unwrap_or(0) as i32
    }

    pub(super) async fn wait(&mut self) -> io::Result<ExitStatus> {
        self.keeper.wait().await
    }

    /// Sends SIGTERM, and SIGKILL after `patience`. Returns whether SIGTERM was enough.
    pub(super) async fn stop(&mut self, patience: Duration) -> io::Result<bool> {
        if let Some(id) = self.keeper.id() {
            kill(Pid::from_raw(id as i32), Signal::SIGTERM)?;
        }
        let exited = tokio::time::timeout(patience, self.keeper.wait()).await.is_ok();
        self.lifeline = None;
        self.keeper.wait().await?;
        Ok(exited)
    }
}

/// Describes how a kept process ended. As in a shell, a code above 128 stands for a signal.
pub(super) fn describe_exit(status: ExitStatus) -> String {
    match status.code() {
        Some(code) => format!("code {code}"),
        None => format!("its supervisor process was killed by {status}"),
    }
}
