//! `--client-at HOST`: finds out whether a command with `--hosts` is to run on another host, where its clients are.

use std::path::Path;

use recorder_cluster::access::credentials;
use recorder_cluster::etcd::{self, member_name};
use recorder_cluster::hosts;
use recorder_cluster::hosts::clients::{OutputLine, RemoteCommand};
use recorder_system::error::{Error, Result};
use recorder_system::shell::without;
use run_folder::spec::ClientPlace;

use crate::cli::Command;
use crate::cli::values::parse_option;
use crate::plan::file::PlanFile;
use crate::ui::terminal;
use crate::{launch, plan};

/// Options that are not for the clients' host.
const OF_HERE: [&str; 5] = ["--dir", "--data-dir", "--etcd", "--etcd-version", "--client-at"];

/// Runs the command on the clients' host, if it is another one, and returns its exit code. Must be called while the process
/// has a single thread.
pub(crate) fn record(command: &Command) -> Result<Option<u8>> {
    if hosts::is_client_host() {
        return Ok(None);
    }
    let (places, client, plan) = match command {
        Command::Run(typed) => (&typed.options.shared.places, typed.options.shared.client_at.clone(), None),
        Command::SlowLeader(typed) => (&typed.shared.places, typed.shared.client_at.clone(), None),
        Command::SlowFollower(typed) => (&typed.shared.places, typed.shared.client_at.clone(), None),
        Command::Sweep(typed) if typed.dry_run || typed.print_plan || typed.print.is_some() => return Ok(None),
        // A plan from a pipe can be read only once.
        Command::Sweep(typed) if !typed.plan.as_ref().is_some_and(|plan| plan.is_file()) => return Ok(None),
        Command::Sweep(typed) => {
            let path = typed.plan.clone().unwrap_or_default();
            let (file, _) = PlanFile::read(&path)?;
            let places = file.places(&typed.places);
            (&places.clone(), file.client_at().map(|text| parse_option("client-at", text)).transpose()?, Some(path))
        }
        _ => return Ok(None),
    };
    let Some(ClientPlace::Member(client)) = client.filter(|_| !places.hosts.is_empty()) else {
        return Ok(None);
    };
    let member = (0..places.hosts.len()).find(|member| member_name(member) == client);
    if member.is_none() && client.strip_prefix("etcd").is_some_and(|number| number.parse::<u8>().is_ok()) {
        let last = member_name(places.hosts.len() - 1);
        return Err(Error::usage(format!("--client-at: unknown member {client:?}"))
            .hint(format!("the members are etcd0 to {last}")));
    }
    let options = places.etcd.clone().with_environment();
    let of_members = plan::etcd::spec(&options)?;
    if (0..places.hosts.len()).any(|member| of_members.program(&member_name(member)).is_some()) {
        return Err(Error::usage("--etcd: per-member versions are not supported when the clients run on another host")
            .hint("use the same --etcd for all members"));
    }
    let program = plan::etcd::program_of_all(&options);
    let remote = RemoteCommand {
        client: member.map_or(client, |member| places.hosts[member].clone()),
        hosts: places.hosts.clone(),
        etcd: etcd::Program::find(program.as_deref().map(Path::new), options.version.as_deref())?,
        arguments: without(credentials::arguments(), &OF_HERE),
        plan,
        results: places.dir.clone(),
        data: places.data_dir.clone(),
    };
    launch::in_own_process_group(|| execute(&remote)).map(Some)
}

fn execute(remote: &RemoteCommand) -> Result<u8> {
    let (code, output) = super::block_on(remote.execute())?;
    let printed = output.iter().try_for_each(|line| match line {
        OutputLine::ResultPath(path) => terminal::result_path(path),
        OutputLine::Data(text) => terminal::data(text),
    });
    terminal::fail_if_unprinted(Ok(code), printed)
}
