//! `recorder status`: shows the status of a cluster's members, once or repeatedly.

mod ascii;
mod changes;
mod graph;
mod source;
mod table;
mod watch;

use std::time::Duration;

use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::discovery::endpoint_members::EndpointMembers;
use recorder_cluster::discovery::member_status::ClusterStatus;
use recorder_cluster::transport::addresses;
use recorder_system::error::{Error, Result, exit_code};
use recorder_system::units;
use run_folder::output::OutputFile;
use run_folder::spec::Backend;
use terminal_text::Width;

use crate::cli::status::{StatusCommand, StatusFormat};
use crate::cli::values::parse_option;
use crate::commands::up;
use crate::ui::terminal;
use source::Source;

/// Minimum interval between two updates; below it, the requests themselves are a relevant load.
const INTERVAL_MS_MIN: u64 = 100;

/// Shows the members' status, and returns the exit code.
pub(crate) fn show(typed: &StatusCommand, credentials: &Credentials) -> Result<u8> {
    let types = typed.output_types();
    let file = typed.output.as_deref().map(|path| super::open_output("--output", path, &types)).transpose()?;
    let mut source = match &typed.endpoints {
        Some(endpoints) => Source::Endpoints(EndpointMembers::new(addresses::parse(endpoints)?, credentials)?),
        None => Source::Running(typed.cluster.clone(), credentials.clone()),
    };
    let Some(interval) = &typed.watch else {
        let status = super::block_on(source.status())?.ok_or_else(up::nothing_up)?;
        return print(&status, typed, file.as_ref());
    };
    let interval_us = parse_option::<units::Micros>("--watch", interval)?.0;
    if interval_us < INTERVAL_MS_MIN * 1000 {
        return Err(Error::usage(format!("--watch interval {interval} is too short"))
            .hint(format!("use {INTERVAL_MS_MIN}ms or more")));
    }
    if typed.output.is_none() && matches!(typed.format(None), StatusFormat::Mermaid | StatusFormat::Graphviz) {
        return Err(
            Error::usage("--watch needs an output file for the mermaid and graphviz formats").hint("use --output FILE")
        );
    }
    let runtime = super::runtime()?;
    let code = runtime.block_on(watch::watch(typed, file.as_ref(), Duration::from_micros(interval_us), source));
    // Does not wait for a daemon that does not answer.
    runtime.shutdown_background();
    code
}

/// Writes a status, with the problems on standard error; returns the exit code.
fn print(status: &ClusterStatus, typed: &StatusCommand, file: Option<&OutputFile>) -> Result<u8> {
    if typed.format(file) == StatusFormat::Table {
        terminal::line(&status.about);
        // The table has no row for a leader that was not queried.
        if let Some(leader) = &status.leader
            && status.members.iter().all(|row| row.member != *leader)
        {
            terminal::line(format_args!("the leader is {leader}"));
        }
    }
    let width = if typed.output.is_some() { Width::FILE } else { Width::for_stdout() };
    write(&text(status, typed.format(file), width).join("\n"), file)?;
    for alarm in &status.other_alarms {
        terminal::line(format_args!("alarm {alarm}"));
    }
    for row in &status.members {
        if let Some(problem) = &row.problem {
            terminal::line(format_args!("{}: {problem}", row.member));
        }
    }
    Ok(match (status.healthy, status.answering()) {
        (true, _) => 0,
        (false, 0) if status.backend == Backend::Endpoints => exit_code::ENVIRONMENT,
        (false, _) => exit_code::RUN_FAILED,
    })
}

/// Writes text to the file of `--output`, or to standard output.
fn write(text: &str, file: Option<&OutputFile>) -> Result<()> {
    let Some(file) = file else { return terminal::data(text) };
    super::write_output("--output", file, format!("{text}\n").as_bytes())
}

/// Formats the status, line by line.
fn text(status: &ClusterStatus, format: StatusFormat, width: Width) -> Vec<String> {
    match format {
        StatusFormat::Table => table::lines(status, width),
        StatusFormat::Json => vec![serde_json::to_string_pretty(status).expect("a status has only string keys")],
        StatusFormat::Ascii => ascii::lines(status).into_iter().map(|(_, line)| line).collect(),
        StatusFormat::Mermaid => graph::mermaid(status),
        StatusFormat::Graphviz => graph::graphviz(status),
    }
}
