//! Common code of the end-to-end tests: runs the real programs, and reads their output.
//!
//! A test whose requirements are missing on this machine calls [`skip`], which prints the reason, and fails if
//! `LAGGARD_REQUIRE_ALL` is set, as in CI.

pub mod certificates;
pub mod chromium;
pub mod engine;
pub mod external_cluster;
pub mod graphviz;
pub mod grid;
pub mod interface;
pub mod invariants;
pub mod mermaid;
pub mod namespace;
pub mod processes;
pub mod proxies;
pub mod recorded;
pub mod requirements;
pub mod resumable;
pub mod unwritable;
pub mod user_home;
pub mod vm;

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::OnceLock;

use nix::sys::signal::{SigHandler, Signal};
pub use requirements::{python_with_pandas, skip};

/// The programs of this tree.
#[derive(Debug)]
pub struct Binaries {
    /// The recorder.
    pub recorder: PathBuf,
    /// The analyzer.
    pub analyze: PathBuf,
    /// The benchmark of the queue shaper.
    pub shaper: PathBuf,
}

/// Returns the paths of the programs, which cargo builds for the tests of their own packages.
///
/// # Panics
/// When the test's own path is unknown.
pub fn binaries() -> &'static Binaries {
    static BUILT: OnceLock<Binaries> = OnceLock::new();
    BUILT.get_or_init(|| {
        let test = std::env::current_exe().expect("the test has a path");
        let folder = test.ancestors().nth(5).expect("tests are in target/debug/build/PACKAGE/HASH/out");
        Binaries {
            recorder: folder.join("recorder"),
            analyze: folder.join("analyze"),
            shaper: folder.join("examples/shaper"),
        }
    })
}

/// Returns the workspace's root folder as set by cargo at run time: a test that was built in another clone with the
/// same target folder must use this one.
///
/// # Panics
/// When the test is not run by cargo.
pub fn workspace() -> PathBuf {
    let package = std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo runs the tests");
    Path::new(&package).parent().expect("this package lies in the workspace").to_path_buf()
}

/// The cargo that runs the tests.
pub fn cargo() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// A temporary working folder, with the recorder's results in `etcd_bench_results` below it. All users may read it,
/// since some recorders run as another user.
#[derive(Debug)]
pub struct Workplace {
    dir: tempfile::TempDir,
}

impl Default for Workplace {
    fn default() -> Self {
        Self::new()
    }
}

impl Workplace {
    /// Creates an empty one.
    ///
    /// # Panics
    /// When it cannot be made.
    pub fn new() -> Self {
        use std::os::unix::fs::PermissionsExt;
        let dir = tempfile::Builder::new().prefix("laggard-").tempdir().expect("a temporary folder can be made");
        let mode = std::fs::Permissions::from_mode(0o755);
        std::fs::set_permissions(dir.path(), mode).expect("its mode can be set");
        Self { dir }
    }

    /// Its path.
    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// The results folder.
    pub fn results(&self) -> PathBuf {
        self.path().join("etcd_bench_results")
    }

    /// Writes an executable shell script into this folder, and returns its path.
    ///
    /// # Panics
    /// When it cannot be written.
    pub fn script(&self, name: &str, body: &str) -> PathBuf {
        let path = self.path().join(name);
        // By a child: a process that another test forks could inherit the open file, which then cannot be executed.
        let write = r#"printf '#!/bin/sh\n%s\n' "$1" >"$0" && chmod 755 "$0""#;
        run(Command::new("sh").args(["-c", write]).arg(&path).arg(body)).expect_code(0);
        path
    }

    /// Returns a command of the recorder in this folder, with arguments separated by spaces. It finds no Docker engine,
    /// so that it never uses containers of the machine's users.
    pub fn recorder(&self, arguments: &str) -> Command {
        let mut command = self.recorder_beside_engine(arguments);
        command.env("DOCKER_HOST", NO_ENGINE);
        command
    }

    /// As [`Self::recorder`], with this machine's Docker engine.
    pub fn recorder_beside_engine(&self, arguments: &str) -> Command {
        self.command(&binaries().recorder, arguments)
    }

    /// Returns a command of the analyzer in this folder.
    pub fn analyze(&self, arguments: &str) -> Command {
        self.command(&binaries().analyze, arguments)
    }

    /// Returns the rows of a table of the analyzer.
    ///
    /// # Panics
    /// When it does not print one.
    pub fn table(&self, arguments: &str) -> Vec<serde_json::Value> {
        let finished = run(&mut self.analyze(&format!("{arguments} --format json"))).expect_code(0);
        serde_json::from_str(&finished.stdout)
            .unwrap_or_else(|error| panic!("{arguments}: {error}: {}", finished.stdout))
    }

    /// Returns the value of a quantity in the first verdict of the selected runs; null if it was not measured.
    ///
    /// # Panics
    /// When there is no such finding.
    pub fn finding(&self, selection: &str, quantity: &str) -> serde_json::Value {
        let findings = self.table(&format!("verdict --findings {selection}"));
        findings.iter().find(|row| row["quantity"] == quantity).expect(quantity)["value"].clone()
    }

    fn command(&self, program: &Path, arguments: &str) -> Command {
        let mut command = Command::new(program);
        command.args(arguments.split_whitespace()).current_dir(self.path()).stdin(Stdio::null());
        command.env_remove("ETCD_VERSION").env_remove("ETCD");
        // Where no further versions of etcd are installed.
        command.env("XDG_DATA_HOME", self.path());
        heed_signals(&mut command);
        command
    }

    /// Returns a command of the recorder as a user without privileges, with that user's own results folder; as the
    /// current user if that is not root.
    ///
    /// # Panics
    /// When the place cannot be prepared.
    pub fn recorder_unprivileged(&self, arguments: &str) -> Command {
        if !requirements::can_switch_user() {
            return self.recorder(arguments);
        }
        // The tree that cargo built in may be closed to others.
        let copy = self.path().join("recorder");
        // One that runs already cannot be written to.
        if !copy.exists() {
            // Not by `std::fs::copy`: a process that another test forks meanwhile would hold the copy open for writing, and starting it
            // would fail.
            run(Command::new("cp").arg(&binaries().recorder).arg(&copy)).expect_code(0);
            let programs = "mkdir bin && cp \"$(command -v etcd)\" \"$(command -v etcdctl)\" bin";
            run(Command::new("sh").args(["-c", programs]).current_dir(self.path())).expect_code(0);
        }
        let results = self.results();
        std::fs::create_dir_all(&results).expect("the results folder can be made");
        std::os::unix::fs::chown(&results, Some(NOBODY), Some(NOBODY)).expect("root may give a folder away");
        let mut command = Command::new("setpriv");
        command.args([&format!("--reuid={NOBODY}"), &format!("--regid={NOBODY}"), "--clear-groups"]);
        command.args(["--bounding-set=-all", "--inh-caps=-all", "--no-new-privs"]);
        command.arg(copy).args(arguments.split_whitespace()).current_dir(self.path()).stdin(Stdio::null());
        let path = std::env::var("PATH").unwrap_or_default();
        command.env("PATH", format!("{}:{path}", self.path().join("bin").display()));
        command.env_remove("ETCD_VERSION").env_remove("ETCD").env("DOCKER_HOST", NO_ENGINE);
        command.env("XDG_DATA_HOME", self.path());
        heed_signals(&mut command);
        command
    }
}

/// Restores the default handling of the signals that a terminal sends. Jobs in a script's background ignore them, and
/// child processes inherit that.
fn heed_signals(command: &mut Command) {
    let heed = || {
        for signal in [Signal::SIGINT, Signal::SIGQUIT, Signal::SIGHUP] {
            // SAFETY: the default action is no handler that could be called.
            unsafe { nix::sys::signal::signal(signal, SigHandler::SigDfl)? };
        }
        Ok(())
    };
    // SAFETY: between fork and exec only system calls are made that are allowed there.
    unsafe { command.pre_exec(heed) };
}

/// Runs a command through `wrapper`, with the command's arguments, folder and environment, which hides the machine's
/// containers.
pub fn wrapped(mut wrapper: Command, command: &Command) -> Command {
    wrapper.arg(command.get_program()).args(command.get_args()).stdin(Stdio::null());
    for (name, value) in command.get_envs() {
        match value {
            Some(value) => wrapper.env(name, value),
            None => wrapper.env_remove(name),
        };
    }
    if let Some(folder) = command.get_current_dir() {
        wrapper.current_dir(folder);
    }
    wrapper
}

/// The user without any privilege, and the group.
pub const NOBODY: u32 = 65_534;
/// Address at which no Docker engine listens.
pub const NO_ENGINE: &str = "unix:///nonexistent/docker.sock";

/// Runs a command to its end.
///
/// # Panics
/// When it cannot be started.
pub fn run(command: &mut Command) -> Finished {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?} cannot be started: {error}"));
    Finished::from(output)
}

/// Result of a finished command.
#[derive(Debug)]
pub struct Finished {
    /// Its exit code; none when a signal ended it.
    pub code: Option<i32>,
    /// Its standard output.
    pub stdout: String,
    /// Its standard error.
    pub stderr: String,
}

impl From<Output> for Finished {
    fn from(output: Output) -> Self {
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        Self { code: output.status.code(), stdout: text(&output.stdout), stderr: text(&output.stderr) }
    }
}

impl Finished {
    /// Returns standard error from the `error: ` line on. Panics unless there is exactly one such line.
    pub fn error(&self) -> &str {
        let mut starts = self
            .stderr
            .match_indices("error: ")
            .map(|(start, _)| start)
            .filter(|&start| start == 0 || self.stderr[..start].ends_with('\n'));
        match (starts.next(), starts.next()) {
            (Some(start), None) => &self.stderr[start..],
            _ => panic!("expected exactly one error:\n{}", self.stderr),
        }
    }

    /// Checks the exit code.
    ///
    /// # Panics
    /// With the command's output, when the exit code differs.
    pub fn expect_code(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "stdout:\n{}\nstderr:\n{}", self.stdout, self.stderr);
        self
    }
}

/// Joins a text's words with single spaces. Where the lines of a sentence break depends on its numbers.
pub fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
