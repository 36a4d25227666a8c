//! Runs the subcommand that the command line names, and returns its exit code.

use std::process::ExitCode;

use crate::cli::{Cli, Command, CredentialOptions, HELP, HostsCommand};
use crate::commands::{
    self, bench, client_host, cluster_test, collect, doctor, hosts, like, random_faults, reproduce, run,
    severity_search, status, sweep, tune, up,
};
use crate::plan::{self, ignored};
use crate::ui::{debug_log, stderr, terminal};
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::agent;
use recorder_cluster::etcd::action::MemberAction;
use recorder_engine::app;
use recorder_faults::faults::{fault_process, leftovers, seccomp};
use recorder_system::data_dir;
use recorder_system::error::{ErrorKind, Result};
use recorder_system::reporter;
use run_folder::RunFolder;

/// Parses the command line, runs the command, and reports its error.
pub fn main() -> ExitCode {
    let Cli { credentials, mut command } = HELP.parse();
    reporter::install(terminal::report);
    stderr::remember_job();
    app::launcher::remember_user();
    // Helper processes inherit the variable from a recorder that has warned already.
    if let Err(warning) = debug_log::init()
        && !matches!(command, Command::Hold | Command::Supervise { .. } | Command::Keep { .. })
    {
        terminal::line(format_args!("warning: {warning}"));
    }
    match complete(&mut command, credentials).and_then(|credentials| execute(&command, &credentials)) {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            if !matches!(error.kind(), ErrorKind::AlreadyReported(_)) {
                terminal::error(&error);
            }
            ExitCode::from(error.code())
        }
    }
}

/// Adds what the command line leaves to the environment or to an earlier sweep, and returns the credentials.
fn complete(command: &mut Command, mut options: CredentialOptions) -> Result<Credentials> {
    if let Command::Sweep(args) = command {
        sweep::earlier::complete(args, &mut options)?;
    }
    // etcd's credentials must not go to Prometheus.
    let prefix = match &command {
        Command::Collect(args) if args.prometheus.is_some() => "PROMETHEUS",
        _ => "ETCDCTL",
    };
    let credentials = options.resolve(prefix)?;
    app::register_credentials(&credentials);
    if let Some(places) = command.places_mut() {
        places.credentials = credentials.clone();
    }
    Ok(credentials)
}

fn execute(command: &Command, credentials: &Credentials) -> Result<u8> {
    if let Some(code) = client_host::record(command)? {
        return Ok(code);
    }
    match command {
        Command::Run(args) => {
            let options = like::complete(&args.options)?;
            for warning in [ignored::without_effect(&options), ignored::not_inherited(&options)].concat() {
                terminal::line(format_args!("warning: {warning}"));
            }
            match options.find {
                Some(aim) => severity_search::record(&args.label, aim, &options),
                None => run::record(plan::run(&args.label, &options)?, &options.shared, options.repeat.unwrap_or(1)),
            }
        }
        Command::SlowLeader(typed) => run::record(plan::slow_leader(typed)?, &typed.shared, 1),
        Command::SlowFollower(typed) => run::record(plan::slow_follower(typed)?, &typed.shared, 1),
        Command::Sweep(typed) => sweep::record(typed),
        Command::Torture(typed) => random_faults::record(typed),
        Command::Tune(typed) => tune::record(typed),
        Command::Bench(typed) => bench::record(typed, credentials),
        Command::Reproduce { run, trust_app, app, places } => {
            reproduce::record(run, *trust_app, app.as_deref(), places)
        }
        Command::App { name } => commands::app::print(name.as_deref()).map(|()| 0),
        Command::Recover { run } => {
            // The run's recorder was killed, and its fault processes may have been too.
            leftovers::heal_leftovers();
            let recovery = run_folder::recover(&RunFolder::open(run)?)?;
            // Nobody would look for the members' data there.
            if let Some(folder) = data_dir::local_substitute(run) {
                data_dir::remove_stale(&folder);
            }
            terminal::line(&recovery.reason);
            terminal::result_path(run)?;
            Ok(0)
        }
        Command::Doctor { dir, hosts, keep_image, etcd } if hosts.is_empty() => doctor::examine(dir, etcd, *keep_image),
        Command::Doctor { hosts, etcd, .. } => hosts::examine(hosts, etcd),
        Command::Hosts(HostsCommand::Clean { hosts }) => hosts::clean(hosts),
        Command::Up(typed) => up::up(typed, credentials),
        Command::Status(typed) => status::show(typed, credentials),
        Command::Collect(args) => collect::collect(args, credentials),
        Command::Kill(typed) => up::member::execute(MemberAction::Kill, typed, credentials),
        Command::Restart(typed) => up::member::execute(MemberAction::Restart, typed, credentials),
        Command::Pause(typed) => up::member::execute(MemberAction::Pause, typed, credentials),
        Command::Resume(typed) => up::member::execute(MemberAction::Resume, typed, credentials),
        Command::Down(typed) => up::down(typed),
        Command::Test(typed) => cluster_test::execute(typed, credentials),
        Command::Exec(typed) => up::exec(typed, credentials),
        Command::Faults(typed) => up::faults::execute(typed, credentials),
        Command::Supervise { latency_us } => Ok(seccomp::serve::serve(*latency_us)),
        Command::Hold => Ok(fault_process::serve::serve()),
        Command::Keep { uid, gid, command } => Ok(app::keeper::keep(uid.zip(*gid), command)),
        Command::Host => recorder_cluster::hosts::serve::serve(),
        Command::Agent { folder, name, keep_offloads } => agent::serve::serve(folder, name, *keep_offloads),
    }
}
