//! Carries out the policy on containers: finds their owner, and asks the user where that is required.

use std::time::Duration;

use itertools::Itertools;
use nix::errno::Errno;
use nix::sys::signal::SigSet;
use recorder_faults::docker::{Engine, Selection};
use recorder_system::error::{Error, Result};
use recorder_system::{runtime, subprocess};
use serde::{Deserialize, Serialize};

use super::policy::{Decision, Owner, Purpose, decide};
use crate::ui::prompt::Prompt;
use crate::ui::terminal;

/// Without an answer in this time, the default applies.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const LOAD_WARNING: &str =
    "This command would write to them, and any load or fault will slow down their other clients.";

/// The containers in which etcd runs.
#[derive(Debug, Serialize, Deserialize)]
struct RunningContainers {
    /// Their names and their image.
    description: String,
    owner: Owner,
}

/// Returns whether the command may go on to look for containers; otherwise it has to leave them alone.
pub(super) fn allows_containers(purpose: Purpose<'_>, prompt: Option<Prompt>) -> Result<bool> {
    if decide(purpose, Owner::Other, prompt.is_some()) == Decision::Use {
        // Then their owner does not matter.
        return Ok(true);
    }
    // Both the lookup and the question block signals, which must still end the command afterwards.
    let mask = SigSet::thread_get_mask().map_err(mask_error)?;
    let is_allowed = match subprocess::find_out(|| Ok(runtime()?.block_on(find_running())))? {
        Some(containers) => apply_policy(purpose, &containers, prompt)?,
        None => purpose != Purpose::DefaultSweep,
    };
    mask.thread_set_mask().map_err(mask_error)?;
    Ok(is_allowed)
}

fn mask_error(errno: Errno) -> Error {
    Error::environment(format!("cannot restore the signal mask: {errno}"))
}

async fn find_running() -> Option<RunningContainers> {
    // A command that goes on to use containers repeats this lookup, and handles its errors.
    let cluster = Engine::connect().await.ok()?.find_members(&Selection::Automatic).await.ok()?.0?;
    let owner = if cluster.is_from_our_compose_file {
        Owner::OurComposeFile
    } else if cluster.made_by_us {
        Owner::Recorder
    } else {
        Owner::Other
    };
    let names = cluster.members.iter().map(|member| &member.name).join(", ");
    Some(RunningContainers { description: format!("{names} ({})", cluster.image), owner })
}

fn apply_policy(purpose: Purpose<'_>, containers: &RunningContainers, prompt: Option<Prompt>) -> Result<bool> {
    let description = &containers.description;
    let is_allowed = match (decide(purpose, containers.owner, prompt.is_some()), prompt) {
        (Decision::Ask { default }, Some(mut prompt)) => {
            prompt.confirm(&question(purpose, description, default), ANSWER_TIMEOUT)?.unwrap_or(default)
        }
        (decision, _) => decision == Decision::Use,
    };
    if !is_allowed && purpose == Purpose::DefaultSweep {
        terminal::line(format_args!("using a sandbox; add --cluster docker to use the containers {description}"));
    }
    Ok(is_allowed)
}

fn question(purpose: Purpose<'_>, containers: &str, default: bool) -> String {
    let foreign = "containers that Laggard did not start";
    let (found, effect, alternative) = match purpose {
        Purpose::Act(action, member) => {
            (foreign, format!("This command would {action} {member}."), "do nothing; `recorder up` starts a sandbox")
        }
        Purpose::DefaultSweep => ("containers", LOAD_WARNING.to_owned(), "use a sandbox (--cluster sandbox)"),
        _ => (foreign, LOAD_WARNING.to_owned(), "use a sandbox instead (--cluster sandbox)"),
    };
    let automatic = format!(", chosen automatically after {} s", ANSWER_TIMEOUT.as_secs());
    let (if_yes, if_no) = if default { (automatic.as_str(), "") } else { ("", automatic.as_str()) };
    format!(
        "Found etcd running in {found}: {containers}\n{effect}\n  y: use these containers (--cluster docker){if_yes}\n  \
         n: {alternative}{if_no}\nUse the containers?"
    )
}
