//! Leaves a preset's standing round trip out where the cluster cannot have it. A plan file that has one is refused instead.

use recorder_faults::faults::{self, Mechanism};
use recorder_faults::sandbox;
use recorder_system::error::Result;
use recorder_system::subprocess;

use crate::cli::{Preset, SweepCommand, name_of};
use crate::plan::conditions;
use crate::ui::terminal;

/// Returns the preset's plan for the requested cluster, and warns if it lacks the round trip.
pub(super) fn fit_preset(preset: Preset, args: &SweepCommand) -> Result<String> {
    let Some(plain_plan) = preset.without_round_trip() else { return Ok(preset.text().to_owned()) };
    let is_recorded_here = !args.print_plan && args.print.is_none();
    let (obstacle, alternative) = if let Some(option) = conditions::other_cluster(&args.places) {
        (format!("it does not work with {option}"), format!("{} --cluster sandbox", name_of(&preset)))
    } else if is_recorded_here && !can_delay_packets()? {
        ("it needs a sandbox with NFQUEUE".to_owned(), "placement".to_owned())
    } else {
        return Ok(preset.text().to_owned());
    };
    terminal::line(format_args!(
        "warning: the preset's round trip between members is left out, because {obstacle}; if the members share CPUs, \
         small effects may come from the machine\nhint: for results that depend less on the CPUs, run `recorder sweep \
         {alternative}`"
    ));
    Ok(plain_plan)
}

/// Whether a sandbox starts here, and has the queue shaper. If it does not start, later checks say why.
fn can_delay_packets() -> Result<bool> {
    subprocess::find_out(|| {
        let code = sandbox::run_inside(|| u8::from(faults::try_here(Mechanism::Queue).is_err()));
        Ok(matches!(code, Ok(0)))
    })
}
