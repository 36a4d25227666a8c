//! `--client-at HOST`: finds out whether a command with `--hosts` is to run on another host, where its clients are.

use std::path::Path;

use recorder_cluster::access::credentials;
use recorder_cluster::etcd::{self, member_name};
use recorder_cluster::hosts;
use recorder_cluster::hosts::clients::{OutputLine, RemoteCommand};
use recorder_system::error::{Error, Result};
use recorder_system::shell::without;
use run_folder::SweepManifest;
use run_folder::spec::ClientPlace;
use run_folder::sweep::SweepOptions;

use super::sweep::definition;
use crate::cli::values::parse_option;
use crate::cli::{Command, SweepCommand};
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
        Command::Sweep(typed) if typed.recorded_plan.is_some() => return Ok(None),
        // A plan from a pipe can be read only once.
        Command::Sweep(typed) if !typed.plan.as_ref().is_some_and(|plan| plan.is_file()) => return Ok(None),
        Command::Sweep(typed) => {
            let path = typed.plan.clone().unwrap_or_default();
            let file = PlanFile::parse(&path.display().to_string(), &PlanFile::read_text(&path)?)?;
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
        arguments: without(arguments(command)?, &OF_HERE),
        plan,
        results: places.dir.clone(),
        data: places.data_dir.clone(),
    };
    let Command::Sweep(args) = command else {
        return launch::in_own_process_group(|| execute(&remote)).map(Some);
    };
    let before = newest_sweep(args)?;
    let code = launch::in_own_process_group(|| execute(&remote))?;
    // After a refusal, the newest sweep is still an earlier command's.
    if let Some(sweep) = newest_sweep(args)?.filter(|sweep| before.as_ref() != Some(sweep)) {
        complete_sweep(sweep, args, code)?;
    }
    Ok(Some(code))
}

fn newest_sweep(args: &SweepCommand) -> Result<Option<SweepManifest>> {
    Ok(SweepManifest::newest(&args.places.dir, &definition::name(args)?)?)
}

/// Returns the arguments of this process, with those that a resumed sweep has inherited.
fn arguments(command: &Command) -> Result<Vec<String>> {
    let args = match command {
        Command::Sweep(args) if args.resume && args.part.is_none() => args,
        _ => return Ok(credentials::arguments()),
    };
    let flags = [("--resume", true), ("--force", args.force), ("--yes", args.yes)];
    let mut arguments = definition::from_args(args)?.arguments(&args.places.dir);
    arguments.extend(flags.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned()));
    Ok(arguments)
}

/// Stores the options that the clients' host did not get, and prints how to continue an unfinished sweep from here.
fn complete_sweep(mut sweep: SweepManifest, args: &SweepCommand, code: u8) -> Result<()> {
    let results = &args.places.dir;
    if let Some(remote) = &mut sweep.options {
        let local = definition::without_credentials(definition::options(args));
        *remote = SweepOptions { are_inferred: remote.are_inferred, ..local };
        sweep.write(results)?;
    }
    if code != 0
        && let Some(command) = sweep.command_to_resume(results)
    {
        terminal::line(format_args!("hint: continue with `{command}`"));
    }
    Ok(())
}

fn execute(remote: &RemoteCommand) -> Result<u8> {
    let (code, output) = super::block_on(remote.execute())?;
    let printed = output.iter().try_for_each(|line| match line {
        OutputLine::ResultPath(path) => terminal::result_path(path),
        OutputLine::Data(text) => terminal::data(text),
    });
    terminal::fail_if_unprinted(Ok(code), printed)
}
