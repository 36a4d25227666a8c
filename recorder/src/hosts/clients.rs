//! Runs the same command on another host, where the clients are to be. That host needs no SSH connection to the members'
//! hosts: this machine has them, and forwards what goes through them.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Component, Path, PathBuf};
use std::process::Command;
use std::sync::Arc;

use openssh::{Child, Session, Stdio};
use run_folder::{RunFolder, SweepManifest};
use tokio::net::UnixListener;
use tracing::debug;

use super::route::{Route, VARIABLE};
use super::ssh::{BEGINNING, Prepared, Program, Ssh, scratch};
use crate::etcd;
use crate::system::data_dir::DataDir;
use crate::system::error::{Error, Result};
use crate::system::signals::{self, Signals, first_signal, unless_interrupted};
use crate::system::terminal;

/// Makes a folder for the run below that of the program `$1`.
const FOLDER: &str = r#"mktemp -d "$(dirname "$1")/clients.XXXXXX""#;
/// Receives a file.
const RECEIVE: &str = r#"cat >"$1""#;
/// Runs the command after the folder, in which the results stay. It is interrupted when the connection or its input ends.
const RECORD: &str = r#"cd "$1" && shift && exec 3<&0
(cat <&3; kill -INT $$) >/dev/null 2>&1 &
exec env "$@" </dev/null 3<&-"#;
/// Packs the results.
const PACK: &str = r#"printf "$3"; cd "$1" && mkdir -p "$2" && tar cf - -C "$2" ."#;

/// A command to run on another host.
#[derive(Debug)]
pub struct RemoteCommand {
    /// The host of the clients.
    pub client: String,
    /// Those of the members.
    pub hosts: Vec<String>,
    /// The members' etcd.
    pub etcd: etcd::Program,
    /// Arguments of the recorder, without those for folders.
    pub arguments: Vec<String>,
    /// The plan that they name, which is copied.
    pub plan: Option<PathBuf>,
    /// Folder of this machine that gets the results.
    pub results: PathBuf,
    /// Folder for the members' data on their hosts.
    pub data: Option<PathBuf>,
}

impl RemoteCommand {
    /// Runs the command, copies its results here, and returns its exit code.
    pub async fn execute(&self) -> Result<u8> {
        let signals = signals::install()?;
        let scratch = scratch()?;
        let (recorder, etcd) = (Program::at(Path::new("/proc/self/exe"))?, Program::at(self.etcd.path())?);
        let preparing = async {
            let client = Ssh::open(&self.client, &scratch).await?;
            let prepared = client.prepare(&recorder, &etcd, None).await?;
            let folder = client.run(FOLDER, &[&text(&prepared.recorder)], Stdio::null()).await?;
            Ok((client, prepared, PathBuf::from(folder.trim())))
        };
        let (client, prepared, folder) = unless_interrupted(&signals, preparing).await?;
        let recorded = async {
            let forwarding = self.forward(&client, &folder, &scratch, &recorder, &etcd);
            let (routes, _kept) = unless_interrupted(&signals, forwarding).await?;
            let code = self.record(&client, &prepared, &folder, &routes, signals.clone()).await?;
            self.fetch(&client, &folder).await?;
            Ok(code)
        };
        let recorded = recorded.await;
        // Results that could not be copied stay.
        if !matches!(recorded, Err(Error::Folder(_))) {
            client.run(r#"rm -rf "$1""#, &[&text(&folder)], Stdio::null()).await?;
        }
        recorded
    }

    /// Connects to the members' hosts, and forwards ways to them from the clients' host. They last as long as the second value.
    async fn forward(
        &self,
        client: &Ssh,
        folder: &Path,
        scratch: &Arc<DataDir>,
        recorder: &Program,
        etcd: &Program,
    ) -> Result<(BTreeMap<&str, Route>, Vec<Child<Arc<Session>>>)> {
        let (mut routes, mut kept) = (BTreeMap::new(), vec![client.keep().await?]);
        for (number, host) in self.hosts.iter().enumerate() {
            let ssh = Ssh::open(host, scratch).await?;
            kept.push(ssh.keep().await?);
            let prepared = ssh.prepare(recorder, etcd, self.data.as_deref()).await?;
            let route = ssh.route(&prepared)?;
            let (here, socket) = (scratch.path().join(number.to_string()), folder.join(number.to_string()));
            let failed = |error: std::io::Error| Error::run(format!("{}: {error}", here.display()));
            let log = File::create(here.with_extension("log")).map_err(failed)?;
            tokio::spawn(start_for_each(UnixListener::bind(&here).map_err(failed)?, ssh, prepared, log));
            client.forward("-R", socket.display(), here.display())?;
            let port = client.forward("-R", "127.0.0.1:0", route.forwarded)?;
            let port =
                port.ok_or_else(|| Error::run(format!("{}: ssh did not report the forwarded port", self.client)))?;
            let forwarded = SocketAddr::from(([127, 0, 0, 1], port));
            routes.insert(host.as_str(), Route { forwarded, socket: Some(socket), ..route });
        }
        Ok((routes, kept))
    }

    /// Runs the command on the clients' host, and returns its exit code.
    async fn record(
        &self,
        client: &Ssh,
        prepared: &Prepared,
        folder: &Path,
        routes: &BTreeMap<&str, Route>,
        signals: Signals,
    ) -> Result<u8> {
        let plan = self.plan.as_ref().and_then(|plan| Some((plan, Path::new(plan.file_name()?))));
        if let Some((plan, name)) = plan {
            let file = File::open(plan).map_err(|error| Error::usage(format!("{}: {error}", plan.display())))?;
            client.run(RECEIVE, &[&text(&folder.join(name))], file.into()).await?;
            self.send_manifests(client, folder).await?;
        }
        let routes = serde_json::to_string(routes).map_err(|error| Error::run(error.to_string()))?;
        let mut command = client.session.shell(RECORD);
        command.args(["sh", &text(folder), &format!("{VARIABLE}={routes}"), &format!("ETCD={}", text(&prepared.etcd))]);
        command.arg(text(&prepared.recorder)).args(self.arguments.iter().map(|argument| match plan {
            Some((plan, name)) if Path::new(argument) == plan => text(name),
            _ => argument.clone(),
        }));
        command.arg("--dir").arg(text(self.results_there()));
        // Paths, which are printed at the end: two streams would mix.
        let mut printed = tempfile::tempfile().map_err(|error| Error::run(error.to_string()))?;
        let output = printed.try_clone().map_err(|error| Error::run(error.to_string()))?;
        command.stdin(Stdio::piped()).stdout(output).stderr(Stdio::inherit());
        let lost = || {
            Error::run(format!(
                "lost the SSH connection to {}; the hosts will stop their members and remove any faults automatically",
                self.client
            ))
        };
        debug!(host = %self.client, folder = %folder.display(), "running the command remotely");
        let mut recording = command.spawn().await.map_err(|_| lost())?;
        let input = recording.stdin().take();
        let interrupting = async {
            first_signal(signals).await;
            drop(input);
            std::future::pending().await
        };
        let ended = tokio::select! {
            ended = recording.wait() => ended,
            () = interrupting => return Err(lost()),
        };
        let mut text = String::new();
        // A path that cannot be printed is no reason to leave the results.
        let _ = printed.rewind().and_then(|()| printed.read_to_string(&mut text));
        let there = format!("{}/", self.results_there().display());
        for line in text.lines() {
            let below = line.strip_prefix(&there).map(|below| self.results.join(below).display().to_string());
            terminal::data(below.as_deref().unwrap_or(line));
        }
        ended.ok().and_then(|status| u8::try_from(status.code()?).ok()).ok_or_else(lost)
    }

    /// Copies the manifests of earlier runs and sweeps, by which a sweep goes on.
    async fn send_manifests(&self, client: &Ssh, folder: &Path) -> Result<()> {
        let runs = RunFolder::list(&self.results).unwrap_or_default();
        let manifests = runs.iter().map(RunFolder::manifest_json).filter(|path| path.exists());
        let sweeps = [SweepManifest::folder(&self.results)].into_iter().filter(|path| path.exists());
        let paths: Vec<_> = manifests.chain(sweeps).collect();
        if paths.is_empty() {
            return Ok(());
        }
        let failed = run_folder::Error::io(
            &self.results,
            "cannot copy the manifest.json files of earlier runs to the clients' host",
        );
        let pack = || -> std::io::Result<File> {
            let mut archive = tempfile::tempfile_in(&self.results)?;
            let names = paths.iter().filter_map(|path| path.strip_prefix(&self.results).ok());
            let mut packing = Command::new("tar");
            packing.arg("cf").arg("-").arg("-C").arg(&self.results).args(names).stdout(archive.try_clone()?);
            let packed = packing.status()?;
            archive.rewind()?;
            if packed.success() { Ok(archive) } else { Err(std::io::Error::other("tar failed")) }
        };
        let there = folder.join(self.results_there());
        client
            .run(r#"mkdir -p "$1" && tar xf - -C "$1""#, &[&text(&there)], pack().map_err(failed)?.into())
            .await
            .map(drop)
    }

    /// Returns the folder for results on the clients' host, below that of the run: as typed, where that is possible, because
    /// messages name it.
    fn results_there(&self) -> &Path {
        let is_below = self.results.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        if is_below { &self.results } else { Path::new("results") }
    }

    /// Copies the results from the clients' host.
    async fn fetch(&self, client: &Ssh, folder: &Path) -> Result<()> {
        let failed = run_folder::Error::io(&self.results, "cannot copy the results from the clients' host");
        let fetched = async {
            std::fs::create_dir_all(&self.results)?;
            let mut archive = tempfile::tempfile_in(&self.results)?;
            let mut packing = client.session.shell(PACK);
            let marker = BEGINNING.escape_default().to_string();
            packing.args(["sh", &text(folder), &text(self.results_there()), &marker]);
            let packed = packing.stdout(archive.try_clone()?).status().await;
            if !packed.is_ok_and(|status| status.success()) {
                return Err(std::io::Error::other(format!(
                    "tar failed; the results are still in {} on that host",
                    folder.display()
                )));
            }
            skip_to_beginning(&mut archive)?;
            let unpacked =
                Command::new("tar").arg("xf").arg("-").arg("-C").arg(&self.results).stdin(archive).status()?;
            if unpacked.success() { Ok(()) } else { Err(std::io::Error::other("tar failed to unpack the archive")) }
        };
        fetched.await.map_err(failed)?;
        terminal::line(format_args!("copied the results to {}", self.results.display()));
        Ok(())
    }
}

/// Moves to the end of [`BEGINNING`], which may come after something that a login shell has printed.
fn skip_to_beginning(file: &mut File) -> std::io::Result<()> {
    let mut start = Vec::new();
    file.rewind()?;
    Read::by_ref(file).take(1 << 16).read_to_end(&mut start)?;
    let at = start.windows(BEGINNING.len()).position(|part| part == BEGINNING.as_bytes());
    file.seek(SeekFrom::Start(at.map_or(0, |at| at + BEGINNING.len()) as u64)).map(drop)
}

/// Starts the recorder's process on a member's host for each connection, which goes there.
async fn start_for_each(listener: UnixListener, ssh: Ssh, prepared: Prepared, log: File) {
    let mut started = Vec::new();
    while let Ok((connection, _)) = listener.accept().await {
        let Ok(connection) = connection.into_std().and_then(blocking) else { continue };
        let Ok(log) = log.try_clone() else { continue };
        // The other end notices that there is no answer.
        started.extend(ssh.start(&prepared, connection, log).await.ok().map(Arc::new));
    }
}

fn blocking(connection: UnixStream) -> std::io::Result<OwnedFd> {
    connection.set_nonblocking(false)?;
    Ok(connection.into())
}

fn text(path: &Path) -> String {
    path.display().to_string()
}
