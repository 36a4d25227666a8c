//! `--client-at HOST`: finds out whether a command with `--hosts` is to run on another host, where its clients are.

use std::path::Path;

use recorder_cluster::access::credentials;
use recorder_cluster::etcd::{self, member_name};
use recorder_cluster::hosts;
use recorder_cluster::hosts::clients::{OutputLine, RemoteCommand};
use recorder_system::error::{Error, Result};
use recorder_system::shell::without;
use run_folder::spec::ClientPlace;
use run_folder::sweep::PlanOrigin;
use run_folder::{DEFAULT_RESULTS_DIR, SweepManifest};

use super::sweep::source::PlanSource;
use crate::cli::values::parse_option;
use crate::cli::{Command, CredentialOptions, Places, SweepCommand};
use crate::plan::file::PlanFile;
use crate::ui::terminal;
use crate::{launch, plan};

/// Options that are not for the clients' host.
const OF_HERE: [&str; 5] = ["--dir", "--data-dir", "--etcd", "--etcd-version", "--client-at"];

/// Records a run from the clients' host, if that is another one, and returns the exit code. Must be called while the
/// process has a single thread.
pub(crate) fn record(command: &Command) -> Result<Option<u8>> {
    let shared = match command {
        Command::Run(args) => &args.options.shared,
        Command::SlowLeader(args) => &args.shared,
        Command::SlowFollower(args) => &args.shared,
        _ => return Ok(None),
    };
    let remote = prepare(&shared.places, shared.client_at.clone(), without(credentials::arguments(), &OF_HERE))?;
    remote.map(|remote| launch::in_own_process_group(|| execute(&remote))).transpose()
}

/// As [`record`], for a sweep.
pub(super) fn record_sweep(source: &PlanSource, args: &SweepCommand) -> Result<Option<u8>> {
    if args.dry_run || args.print.is_some() {
        return Ok(None);
    }
    let results = &args.places.dir;
    let mut definition = source.definition.clone();
    definition.options.remove(&CredentialOptions::STORED);
    let mut portable = definition.clone();
    portable.options.remove(&OF_HERE.map(|option| option.trim_start_matches('-')));
    let mut arguments = portable.arguments(Path::new(DEFAULT_RESULTS_DIR));
    arguments.extend(args.earlier.iter().flat_map(|sweep| [sweep.id.clone(), "--resume".to_owned()]));
    arguments.extend(args.part.map(|part| format!("--part={}/{}", part.number, part.of)));
    let flags = [("--force", args.force), ("--yes", args.yes)];
    arguments.extend(flags.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag.to_owned()));
    let client = source.file.client_at().map(|text| parse_option("client-at", text)).transpose()?;
    let Some(mut remote) = prepare(&args.places, client, arguments)? else { return Ok(None) };
    if let PlanOrigin::File(path) = &definition.origin {
        if !path.is_file() || PlanFile::read_text(path)? != source.text {
            return Err(Error::usage(
                "client-at: running clients on another host requires the plan to be a regular file",
            )
            .hint("save the plan to a file and pass its path to `recorder sweep`"));
        }
        remote.plan = Some(path.clone());
    }
    let before = SweepManifest::ids(results)?;
    let code = launch::in_own_process_group(|| execute(&remote))?;
    let added = SweepManifest::ids(results)?.into_iter().find(|id| !before.contains(id));
    let Some(id) = added.or_else(|| args.earlier.as_ref().map(|sweep| sweep.id.clone())) else { return Ok(Some(code)) };
    let mut sweep = SweepManifest::read(results, &id)?;
    // After a refusal, the sweep is still as it was. Otherwise it lacks the options that the clients' host did not get.
    if args.earlier.as_ref() != Some(&sweep)
        && sweep.parts.is_none()
        && let Some(stored) = &mut sweep.definition
    {
        stored.origin = definition.origin;
        stored.options = definition.options;
        sweep.write(results)?;
        if let Some(command) = sweep.command_to_resume(results).filter(|_| code != 0) {
            terminal::line(format_args!("hint: continue with `{command}`"));
        }
    }
    Ok(Some(code))
}

/// Returns the command for the clients' host, unless that is this one.
fn prepare(places: &Places, client: Option<ClientPlace>, arguments: Vec<String>) -> Result<Option<RemoteCommand>> {
    if hosts::is_client_host() {
        return Ok(None);
    }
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
    Ok(Some(RemoteCommand {
        client: member.map_or(client, |member| places.hosts[member].clone()),
        hosts: places.hosts.clone(),
        etcd: etcd::Program::find(program.as_deref().map(Path::new), options.version.as_deref())?,
        arguments,
        plan: None,
        results: places.dir.clone(),
        data: places.data_dir.clone(),
    }))
}

fn execute(remote: &RemoteCommand) -> Result<u8> {
    let (code, output) = super::block_on(remote.execute())?;
    let printed = output.iter().try_for_each(|line| match line {
        OutputLine::ResultPath(path) => terminal::result_path(path),
        OutputLine::Data(text) => terminal::data(text),
    });
    terminal::fail_if_unprinted(Ok(code), printed)
}
