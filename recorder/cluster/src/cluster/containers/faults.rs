//! Lists and removes faults in the networks of containers, and what killed recorders left behind.

use std::path::Path;

use recorder_faults::docker::{Engine, FoundCluster, SessionLabel};
use recorder_faults::faults::process;
use recorder_system::data_dir::DataDir;
use recorder_system::error::{Error, Result};
use recorder_system::reporter;

use super::agents::start_agents;
use crate::agent::Agent;

/// Number of lines that an error quotes of a fault that Laggard did not make.
const FAULT_LINES_QUOTED: usize = 4;

/// Removes the containers of killed recorders, once the sidecars among them have ended, and logs it.
pub async fn clear_stale(engine: &Engine) -> Result<()> {
    let removed = engine.remove_stale().await?;
    if !removed.is_empty() {
        reporter::note(format_args!("removed Docker resources left behind by a killed recorder: {removed}"));
    }
    Ok(())
}

/// Removes the containers of killed recorders, undoes their faults on other containers, and logs it.
pub async fn clear_left_behind(engine: &Engine) -> Result<()> {
    clear_stale(engine).await?;
    undo_left(engine).await
}

/// Undoes the faults of killed recorders on containers, and logs it.
pub async fn undo_left(engine: &Engine) -> Result<()> {
    for undone in process::engine::clear_left_at(engine).await? {
        reporter::note(format_args!("removed a fault left behind by a killed recorder: {undone}"));
    }
    Ok(())
}

/// A location, and the faults found or removed there.
pub type FaultsAt = (String, Vec<String>);

/// Lists or removes the faults at all members through temporary agents. `folder` is created for them, and removed.
pub async fn at_each_member(
    engine: &Engine,
    cluster: &FoundCluster,
    session: &SessionLabel,
    folder: &Path,
    act: impl Fn(&Agent) -> Result<Vec<String>>,
) -> Result<Vec<FaultsAt>> {
    let folder = DataDir::create(folder)?;
    let (members, _, _sidecars) = start_agents(engine, cluster, session, folder.path(), None).await?;
    // Continues after an error, so that every member is handled.
    let acted = cluster.members.iter().zip(members).map(|(member, agent)| Ok((member.name.clone(), act(&agent)?)));
    let acted: Vec<_> = acted.collect();
    acted.into_iter().collect()
}

/// Clears the faults of a killed recorder from a namespace, and fails if there are any others.
pub(super) fn clear_stale_faults(name: &str, agent: &Agent) -> Result<()> {
    let cleared = agent.clear_faults(false)?;
    if !cleared.is_empty() {
        reporter::note(format_args!("{name}: removed faults left behind by a killed recorder: {}", cleared.join(", ")));
    }
    let foreign = agent.show_faults()?;
    if foreign.is_empty() {
        return Ok(());
    }
    let shown = foreign[..foreign.len().min(FAULT_LINES_QUOTED)].join("\n  ");
    Err(Error::environment(format!(
        "{name} has a network fault that Laggard did not inject and that would distort the results:\n  {shown}"
    ))
    .hint(format!("remove it with `recorder faults clear --all --cluster docker:{name}`")))
}
