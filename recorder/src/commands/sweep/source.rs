//! Reads the plan that `recorder sweep` is given: a file or a preset.

use std::path::Path;

use recorder_cluster::hosts;
use recorder_system::error::{Error, OptionError, Result};
use recorder_system::units::Millis;
use run_folder::Label;

use super::{default_plan, resume, round_trip};
use crate::cli::values::parse_option;
use crate::cli::{SweepCommand, name_of};
use crate::plan::file::{CLIENT_AT, PlanFile};

/// A plan as the user wrote it.
pub(super) struct PlanSource {
    /// The name of the sweep.
    pub(super) name: Label,
    pub(super) file: PlanFile,
    pub(super) text: String,
}

/// Returns the plan, and the arguments completed by its hosts.
pub(super) fn read(args: &SweepCommand) -> Result<(PlanSource, SweepCommand)> {
    if let Some(duration) = &args.duration {
        // It stays text, because it replaces a value of the plan, and the manifest keeps it as written.
        parse_option::<Millis>("--duration", duration)?;
    }
    if args.repeat == Some(0) {
        return Err(OptionError::new("--repeat", "is 0").hint("use 1 or more").into());
    }
    let mut source = match &args.plan {
        Some(path) => {
            let (file, text) = PlanFile::read(path)?;
            PlanSource { name: name_from_path(path)?, file, text }
        }
        None => {
            let preset = args.preset.unwrap_or(default_plan::PRESET);
            let name = Label::new(name_of(&preset))?;
            let text = match resume::preset_as_recorded(args, preset, &name)? {
                Some(text) => text,
                None => round_trip::fit_preset(preset, args),
            };
            PlanSource { file: PlanFile::parse(&format!("preset {name}"), &text)?, name, text }
        }
    };
    let args = SweepCommand { places: source.file.places(&args.places), ..args.clone() };
    if !args.places.hosts.is_empty() {
        check_for_hosts(&args, &source.file)?;
        // The host that it names is this one, or runs this command.
        source.file.common.retain(|factor| factor.name != CLIENT_AT);
    }
    Ok((source, args))
}

fn name_from_path(path: &Path) -> Result<Label> {
    let stem = path.file_stem().and_then(|stem| stem.to_str()).unwrap_or_default();
    let name: String = stem.chars().map(|c| if Label::may_hold(c) { c } else { '-' }).collect();
    Label::new(name).map_err(|_| {
        Error::usage(format!("cannot derive a sweep name from the file name {}", path.display()))
            .hint("rename the file, for example to plan.toml")
    })
}

fn check_for_hosts(args: &SweepCommand, file: &PlanFile) -> Result<()> {
    let is_file = args.plan.as_ref().is_some_and(|plan| plan.is_file());
    if !(is_file || hosts::is_client_host()) && file.client_at().is_some() {
        return Err(Error::usage("client-at: running clients on another host requires the plan to be a regular file")
            .hint("save the plan to a file and pass its path to `recorder sweep`"));
    }
    if args.print.is_some() {
        let cause =
            "cannot split a sweep that uses remote hosts, because all parts would use the same hosts at the same time";
        return Err(OptionError::invalid("--print", cause)
            .hint("remove the hosts from the command line and the plan")
            .into());
    }
    Ok(())
}
