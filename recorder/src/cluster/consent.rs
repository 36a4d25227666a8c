//! Asks the user before a command uses containers that it found automatically and that Laggard did not start.

use std::time::Duration;

use nix::errno::Errno;
use nix::sys::signal::SigSet;

use crate::docker::Engine;
use crate::system::error::{Error, Result};
use crate::system::prompt::Prompt;
use crate::system::{runtime, subprocess};

/// Without an answer in this time, the containers are used, so that scripts on a terminal keep working.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);

/// What a command is about to do with the containers.
#[derive(Debug, Clone, Copy)]
pub enum Intent<'a> {
    /// Send requests, and perhaps inject faults. A sandbox can take the containers' place.
    Load,
    /// Act on one member, as in `kill etcd1`.
    Act(&'a str),
}

/// Returns false if the user declines the containers, and true otherwise: also if there are none, or nobody to ask.
/// Callers skip this if an option chose the cluster. Must be called while the process has a single thread.
pub fn may_use_containers(intent: Intent<'_>) -> Result<bool> {
    let Some(prompt) = Prompt::open() else { return Ok(true) };
    // Both the lookup and the question block signals, which must still end the command afterwards.
    let failed = |errno: Errno| Error::environment(format!("the signal mask cannot be restored: {errno}"));
    let mask = SigSet::thread_get_mask().map_err(failed)?;
    let may_use = ask(prompt, intent)?;
    mask.thread_set_mask().map_err(failed)?;
    Ok(may_use)
}

fn ask(mut prompt: Prompt, intent: Intent<'_>) -> Result<bool> {
    let Some(containers) = subprocess::find_out(|| Ok(runtime()?.block_on(describe_foreign_containers())))? else {
        return Ok(true);
    };
    let (action, alternative) = match intent {
        Intent::Load => (
            "This command would write to them, and any load or fault slows their users down.".to_owned(),
            "use a sandbox instead (--cluster sandbox)",
        ),
        Intent::Act(action) => (format!("This command would {action}."), "do nothing; `recorder up` starts a sandbox"),
    };
    let question = format!(
        "etcd runs in containers that Laggard did not start: {containers}\n{action}\n  \
         y: use these containers (--cluster docker); the default after {} s\n  n: {alternative}\nUse the containers?",
        ANSWER_TIMEOUT.as_secs()
    );
    Ok(prompt.confirm(&question, ANSWER_TIMEOUT)?.unwrap_or(true))
}

/// Returns the names and the image of the running containers, unless Laggard or its Compose files started them.
async fn describe_foreign_containers() -> Option<String> {
    // The command repeats this lookup, and handles its errors.
    let (cluster, _) = Engine::connect().await.ok()?.find_members().await.ok()?;
    let cluster = cluster.filter(|cluster| !cluster.made_by_us && !cluster.is_from_our_compose_file)?;
    let names: Vec<_> = cluster.members.iter().map(|member| member.name.as_str()).collect();
    Some(format!("{} ({})", names.join(", "), cluster.image))
}
