//! Carries out the policy on containers: finds their owner, and asks the user where that is required.

use std::time::Duration;

use itertools::Itertools;
use nix::errno::Errno;
use nix::sys::signal::SigSet;
use recorder_faults::docker::{Engine, Listed, Owner, Selection};
use recorder_system::error::{Error, Result};
use recorder_system::{runtime, subprocess};
use serde::{Deserialize, Serialize};

use super::policy::{Decision, Purpose, decide};
use crate::ui::prompt::Prompt;
use crate::ui::terminal;

/// A script on a terminal never answers.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const LOAD_WARNING: &str =
    "This command would write to them, and any load or fault will slow down their other clients.";

/// The containers that a command would use.
#[derive(Debug, Serialize, Deserialize)]
struct Candidates {
    /// Their names and their image.
    description: String,
    owner: Owner,
}

/// Returns whether the command may go on to look for containers; otherwise it has to leave them alone. Fails if only the
/// user can decide that, and gives no answer.
pub(super) fn allows_containers(purpose: Purpose, prompt: Option<Prompt>) -> Result<bool> {
    // Both the lookup and the question block signals, which must still end the command afterwards.
    let mask = SigSet::thread_get_mask().map_err(mask_error)?;
    let is_allowed = match subprocess::find_out(|| Ok(runtime()?.block_on(find_candidates(purpose))))? {
        Some(containers) => apply_policy(purpose, &containers, prompt)?,
        None => purpose != Purpose::DefaultSweep,
    };
    mask.thread_set_mask().map_err(mask_error)?;
    Ok(is_allowed)
}

fn mask_error(errno: Errno) -> Error {
    Error::environment(format!("cannot restore the signal mask: {errno}"))
}

async fn find_candidates(purpose: Purpose) -> Option<Candidates> {
    // A command that goes on to use containers repeats this lookup, and handles its errors.
    let engine = Engine::connect().await.ok()?;
    let members = engine.list(&engine.names(&Selection::Automatic).await.ok()?).await.ok()?;
    // Only an action can affect containers that are stopped or paused.
    if !matches!(purpose, Purpose::Act(_)) && !members.iter().any(|member| member.state.is_running()) {
        return None;
    }
    let owner = members.iter().map(Listed::owner).max()?;
    let names = members.iter().map(|member| &member.name).join(", ");
    Some(Candidates { description: format!("{names} ({})", members[0].image), owner })
}

fn apply_policy(purpose: Purpose, containers: &Candidates, prompt: Option<Prompt>) -> Result<bool> {
    let description = &containers.description;
    let decision = decide(purpose, containers.owner);
    if decision == Decision::Use {
        return Ok(true);
    }
    let answer = match prompt {
        Some(mut prompt) => prompt.confirm(&question(purpose, description), ANSWER_TIMEOUT)?,
        None => None,
    };
    match (answer, decision) {
        (Some(true), _) => Ok(true),
        (_, Decision::AskOrAvoid) => {
            terminal::line(format_args!("using a sandbox; add --cluster docker to use the containers {description}"));
            Ok(false)
        }
        (Some(false), _) if !matches!(purpose, Purpose::Act(_) | Purpose::Exec) => Ok(false),
        _ => Err(Error::environment(format!(
            "the etcd containers {description} may belong to another project: neither Laggard nor a Compose project \
             in this folder started them"
        ))
        .hint("add --cluster docker to use them, or --cluster sandbox to use a sandbox instead")),
    }
}

fn question(purpose: Purpose, containers: &str) -> String {
    let effect = match purpose {
        Purpose::Act(action) => format!("This command would {action} one of them."),
        Purpose::Exec => "The program would get their addresses, and your credentials for etcd.".to_owned(),
        _ => LOAD_WARNING.to_owned(),
    };
    let alternative = match purpose {
        Purpose::Act(_) | Purpose::Exec => "do nothing; `recorder up` starts a sandbox".to_owned(),
        Purpose::DefaultSweep => {
            format!("use a sandbox (--cluster sandbox), chosen automatically after {} s", ANSWER_TIMEOUT.as_secs())
        }
        _ => "use a sandbox instead (--cluster sandbox)".to_owned(),
    };
    format!(
        "Found etcd in containers that you have not chosen: {containers}\n{effect}\n  \
         y: use these containers (--cluster docker)\n  n: {alternative}\nUse the containers?"
    )
}
