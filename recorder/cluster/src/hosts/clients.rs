//! `--client-at HOST`: runs the command on the clients' host, and copies its results back.
//!
//! Until they are copied, the results exist only on that host. [`folder`] has the only code that removes them there.

mod copy;
mod folder;
mod forwarding;

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::Output;
use std::sync::Arc;

use openssh::Stdio;
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use recorder_system::reporter;
use recorder_system::signals::{self, Signals, first_signal, unless_interrupted};
use tokio::sync::watch;
use tracing::debug;

use self::copy::Checksums;
use self::folder::{NewFolder, UsedFolder, VerifiedCopy};
use self::forwarding::Forwarding;
use super::route::VARIABLE;
use super::ssh::{Prepared, Program, Ssh, scratch};
use crate::etcd;

/// Runs `env` with the remaining arguments in the folder `$1`. SSH forwards no signals, so the command receives SIGINT
/// when standard input closes, which includes a lost connection.
const RECORD: &str = r#"cd "$1" && shift && exec 3<&0 || exit
(cat <&3; kill -INT $$) >/dev/null 2>&1 &
exec env "$@" </dev/null 3<&-"#;

/// A command to run on another host.
#[derive(Debug)]
pub struct RemoteCommand {
    /// The clients' host.
    pub client: String,
    /// The members' hosts.
    pub hosts: Vec<String>,
    /// The members' etcd.
    pub etcd: etcd::Program,
    /// Arguments of the recorder, without the options that name local paths.
    pub arguments: Vec<String>,
    /// The plan file among the arguments, which is uploaded.
    pub plan: Option<PathBuf>,
    /// Local folder that receives the results.
    pub results: PathBuf,
    /// Folder for the members' data on their hosts.
    pub data: Option<PathBuf>,
}

/// What the remote recorder needs before it starts.
struct Setup {
    programs: Prepared,
    forwarding: Forwarding,
    /// The files that were in the remote results folder beforehand.
    uploaded: Checksums,
}

impl RemoteCommand {
    /// Runs the command, copies its results here, and returns its exit code. The first signal interrupts the remote
    /// recorder; the second one abandons the copy.
    pub async fn execute(&self) -> Result<(u8, Vec<OutputLine>)> {
        let signals = signals::install()?;
        let all_signals = signals::install_counting()?;
        let scratch = scratch()?;
        let recorder = Program::at(Path::new("/proc/self/exe"))?;
        let etcd = Program::at(self.etcd.path())?;
        let client = unless_interrupted(&signals, Ssh::open(&self.client, &scratch)).await?;
        let programs = unless_interrupted(&signals, client.prepare(&recorder, &etcd, None)).await?;

        let folder = NewFolder::create(&client, &programs, &self.results).await?;
        let setting_up = self.set_up(&client, &folder, programs, &scratch, &recorder, &etcd);
        let setup = match unless_interrupted(&signals, setting_up).await {
            Ok(setup) => setup,
            Err(error) => {
                folder.discard().await;
                return Err(error);
            }
        };

        let folder = folder.into_used();
        let (output, copy) = tokio::select! {
            copied = self.record_and_copy(&client, &folder, &setup, signals) => copied?,
            () = second_signal(all_signals) => {
                return Err(folder.with_location(Error::interrupted("aborted by a second interrupt")));
            }
        };
        reporter::status(format_args!("copied the results to {}", self.results.display()));
        copy.remove_original().await;

        let output = output.map_err(|error| {
            Error::run(error)
                .hint("if it left an unfinished run folder, run `recorder recover RUN_FOLDER` to repair it")
        })?;
        Ok((output.code, self.translate_output(&output.stdout, &folder)))
    }

    /// Connects the clients' host to the members' hosts, and uploads the command's input.
    async fn set_up(
        &self,
        client: &Ssh,
        folder: &NewFolder,
        programs: Prepared,
        scratch: &Arc<DataDir>,
        recorder: &Program,
        etcd: &Program,
    ) -> Result<Setup> {
        let mut forwarding = Forwarding::new(client, folder.path(), scratch).await?;
        for host in &self.hosts {
            let member = Ssh::open(host, scratch).await?;
            let prepared = member.prepare(recorder, etcd, self.data.as_deref()).await?;
            forwarding.add(host, member, prepared).await?;
        }
        if let Some(plan) = &self.plan {
            folder.upload_plan(plan).await?;
            folder.upload_manifests(&self.results).await?;
        }
        Ok(Setup { programs, forwarding, uploaded: folder.checksums().await? })
    }

    /// Runs the remote recorder, and copies the results however it ends. Fails only if the copy fails.
    async fn record_and_copy<'a>(
        &self,
        client: &Ssh,
        folder: &'a UsedFolder,
        setup: &Setup,
        signals: Signals,
    ) -> Result<(Result<RemoteOutput>, VerifiedCopy<'a>)> {
        let output = self.record(client, folder, setup, signals).await;
        let cause = match folder.copy_to(&self.results, &setup.uploaded).await {
            Ok(copy) => return Ok((output, copy)),
            Err(cause) => cause,
        };
        let copy_failed = cause.context(format_args!("cannot copy the results to {}", self.results.display()));
        let problem = match output {
            _ if client.session.check().await.is_err() => Error::new(format!(
                "lost the SSH connection to {}; the hosts will stop their members and remove any faults automatically",
                client.host()
            )),
            Ok(_) => copy_failed,
            Err(error) => Error::join(vec![error, copy_failed]),
        };
        Err(Error::run(folder.with_location(problem)))
    }

    /// Runs the recorder on the clients' host until it exits.
    async fn record(&self, client: &Ssh, folder: &UsedFolder, setup: &Setup, signals: Signals) -> Result<RemoteOutput> {
        let mut command = client.session.shell(RECORD);
        command.arg("sh").arg(folder.path());
        command.arg(format!("{VARIABLE}={}", setup.forwarding.routes_json()));
        command.arg(format!("ETCD={}", setup.programs.etcd.display()));
        command.arg(setup.programs.recorder.to_string_lossy());
        command.args(self.arguments.iter().map(|argument| self.remote_argument(argument)));
        command.arg("--dir").arg(folder.results_dir());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::inherit());

        debug!(host = %self.client, folder = folder.path(), "running the command remotely");
        let failed = |what: &str| Error::run(format!("the recorder on {} {what}", client.host()));
        let mut child = command.spawn().await.map_err(|error| failed(&format!("did not start: {error}")))?;
        let input = child.stdin().take();
        let mut exit = pin!(child.wait_with_output());
        let output = tokio::select! {
            output = &mut exit => output,
            _ = first_signal(signals) => {
                drop(input);
                exit.await
            }
        };
        match output {
            Ok(Output { status, stdout, .. }) => match status.code().map(u8::try_from) {
                Some(Ok(code)) => Ok(RemoteOutput { code, stdout }),
                _ => Err(failed(&format!("has no exit code, because ssh ended with {status}"))),
            },
            Err(openssh::Error::RemoteProcessTerminated) => Err(failed("was killed by a signal")),
            Err(error) => Err(failed(&format!("failed: {error}"))),
        }
    }

    /// Replaces the plan's path with the name of its uploaded copy.
    fn remote_argument<'a>(&self, argument: &'a str) -> &'a str {
        let path = Path::new(argument);
        match path.file_name().and_then(|name| name.to_str()) {
            Some(name) if self.plan.as_deref() == Some(path) => name,
            _ => argument,
        }
    }

    /// Returns the remote recorder's standard output, with the paths of the local copies.
    fn translate_output(&self, stdout: &[u8], folder: &UsedFolder) -> Vec<OutputLine> {
        let stdout = String::from_utf8_lossy(stdout);
        let lines = stdout.lines().map(|line| match Path::new(line).strip_prefix(folder.results_dir()) {
            Ok(relative) => OutputLine::ResultPath(self.results.join(relative)),
            Err(_) => OutputLine::Data(line.to_owned()),
        });
        lines.collect()
    }
}

/// A line of the remote recorder's standard output.
#[derive(Debug)]
pub enum OutputLine {
    /// The path of saved results, on this machine.
    ResultPath(PathBuf),
    /// Anything else.
    Data(String),
}

/// The exit code and standard output of a remote recorder that exited.
struct RemoteOutput {
    code: u8,
    stdout: Vec<u8>,
}

async fn second_signal(mut signals: watch::Receiver<Vec<&'static str>>) {
    if signals.wait_for(|received| received.len() > 1).await.is_err() {
        // All signals are ignored.
        std::future::pending().await
    }
}
