//! Leaves a preset's standing round trip out where the cluster cannot have it. A plan file that has one is refused instead.

use recorder_system::error::Result;

use super::definition;
use crate::cli::{ClusterKind, Places, Preset, SweepCommand};
use crate::plan::conditions;
use crate::ui::terminal;

/// Returns the preset's plan for the requested cluster, and warns if it lacks the round trip.
pub(super) fn fit_preset(preset: Preset, args: &SweepCommand) -> Result<String> {
    let Some((plain_plan, option)) = preset.without_round_trip().zip(conditions::other_cluster(&args.places)) else {
        return Ok(preset.text().to_owned());
    };
    let places = Places { cluster: ClusterKind::Sandbox, dir: args.places.dir.clone(), ..Places::default() };
    let in_sandbox = definition::from_args(&SweepCommand { places, ..args.clone() })?;
    terminal::line(format_args!(
        "warning: the preset's round trip between members is left out, because it does not work with {option}; if the \
         members share CPUs, small effects may come from the machine\nhint: for results that depend less on the CPUs, \
         run `{}`",
        in_sandbox.command_to_start(&args.places.dir)
    ));
    Ok(plain_plan)
}
