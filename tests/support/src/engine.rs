//! The machine's Docker engine, and the images that are built from this tree.

use std::path::Path;
use std::process::{Child, Command, Stdio};

use crate::{Finished, Workplace, binaries, run, skip, workspace};

/// Whether a Docker engine answers; [`skip`]s the test when none does.
pub fn answers() -> bool {
    let mut version = docker("version --format {{.Server.Version}}");
    let answered = match version.output() {
        Ok(output) if output.status.success() => return true,
        Ok(output) => String::from_utf8_lossy(&output.stderr).trim().replace('\n', " "),
        Err(error) => format!("docker cannot be started: {error}"),
    };
    skip(&format!("no Docker engine answers ({answered}); .ci/engine installs and starts one"));
    false
}

/// A command of docker, with arguments separated by spaces.
pub fn docker(arguments: &str) -> Command {
    let mut command = Command::new("docker");
    command.args(arguments.split_whitespace()).stdin(Stdio::null());
    command
}

/// The lines that a command of docker prints, which must succeed.
///
/// # Panics
/// When it fails.
pub fn lines_of(arguments: &str) -> Vec<String> {
    run(&mut docker(arguments)).expect_code(0).stdout.lines().map(str::to_owned).collect()
}

/// Builds this tree's images if they are missing or outdated. Checking that takes seconds of CPU time, so `make` does it
/// once for all tests, and sets `LAGGARD_IMAGES_BUILT`.
///
/// # Panics
/// When they cannot be built.
pub fn images() {
    if std::env::var_os("LAGGARD_IMAGES_BUILT").is_none() {
        build_images(&binaries().recorder).expect_code(0);
    }
}

/// Returns a workplace with an engine that has the images and no other containers with the members' names; [`skip`]s
/// the test if there is none.
///
/// # Panics
/// When the images cannot be built.
pub fn ready() -> Option<Workplace> {
    if !answers() {
        return None;
    }
    let taken = lines_of("ps --all --filter name=^/etcd[0-9]+$ --format {{.Names}}");
    if !taken.is_empty() {
        skip(&format!("there are containers called {}, which this test did not make", taken.join(", ")));
        return None;
    }
    images();
    Some(Workplace::new())
}

/// Builds the images of this tree with that recorder, where they are not up to date.
pub fn build_images(recorder: &Path) -> Finished {
    let mut build = Command::new(workspace().join("compose/images/build"));
    run(build.arg("all").arg("--recorder").arg(recorder).stdin(Stdio::null()))
}

/// A container cluster of `recorder up`, removed when the value is dropped.
#[derive(Debug)]
pub struct Kept<'a>(&'a Workplace);

impl<'a> Kept<'a> {
    /// Brings three members up.
    ///
    /// # Panics
    /// When that fails.
    pub fn up(place: &'a Workplace) -> Self {
        let kept = Self(place);
        recorder(place, "up --cluster docker").expect_code(0);
        kept
    }

    /// The containers' ids.
    ///
    /// # Panics
    /// When one of them is gone.
    pub fn ids(&self) -> Vec<String> {
        lines_of("inspect --format {{.Id}} etcd0 etcd1 etcd2")
    }
}

impl Drop for Kept<'_> {
    fn drop(&mut self) {
        recorder(self.0, "down --cluster docker --volumes");
    }
}

/// Runs the recorder beside the engine, with arguments separated by spaces.
///
/// # Panics
/// When it cannot be started.
pub fn recorder(place: &Workplace, arguments: &str) -> Finished {
    run(&mut place.recorder_beside_engine(arguments))
}

/// Starts the recorder beside the engine without waiting for its end.
///
/// # Panics
/// When it cannot be started.
pub fn started(place: &Workplace, arguments: &str) -> Child {
    let mut command = place.recorder_beside_engine(arguments);
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the recorder starts")
}

/// Lists the recorder's objects on the engine, except members.
///
/// # Panics
/// When the engine does not answer.
pub fn helpers_left() -> Vec<String> {
    let ours = lines_of("ps --all --filter label=laggard.made-by=recorder --format {{.Names}}");
    ours.into_iter().filter(|name| !name.starts_with("etcd")).collect()
}

/// Lists the recorder's objects on the engine.
///
/// # Panics
/// When the engine does not answer.
pub fn all_left() -> Vec<String> {
    let label = "--filter label=laggard.made-by=recorder";
    ["ps --all", "network ls", "volume ls"]
        .iter()
        .flat_map(|list| lines_of(&format!("{list} {label} --quiet")))
        .collect()
}
