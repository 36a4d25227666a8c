//! Common code of the end-to-end tests: builds and runs the real programs, and reads their output.
//!
//! A test whose requirements are missing on this machine calls [`skip`], which prints the reason, and fails if
//! `LAGGARD_REQUIRE_ALL` is set, as in CI.

pub mod certificates;
pub mod chromium;
pub mod engine;
pub mod external_cluster;
pub mod graphviz;
pub mod grid;
pub mod mermaid;
pub mod namespace;
pub mod processes;
pub mod proxies;
pub mod recorded;
pub mod user_home;
pub mod vm;

use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::{Condvar, Mutex, MutexGuard, OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use nix::sys::signal::{SigHandler, Signal};

/// The recorder and the analyzer of this tree.
#[derive(Debug)]
pub struct Binaries {
    /// The recorder.
    pub recorder: PathBuf,
    /// The analyzer.
    pub analyze: PathBuf,
}

/// Builds the binaries and returns their paths. Cargo rebuilds stale ones.
///
/// # Panics
/// When the build fails.
pub fn binaries() -> &'static Binaries {
    static BUILT: OnceLock<Binaries> = OnceLock::new();
    BUILT.get_or_init(|| {
        let output = cargo()
            // Builds the whole workspace, as everywhere else: another selection of packages has other features, and
            // would compile polars again.
            .args(["build", "--workspace", "--bins", "--message-format=json"])
            .current_dir(workspace())
            .stderr(Stdio::inherit())
            .output()
            .expect("cargo runs");
        assert!(output.status.success(), "the binaries do not build");
        let messages = String::from_utf8(output.stdout).expect("cargo speaks UTF-8");
        let executable = |name: &str| {
            let is_it =
                |message: &serde_json::Value| message["target"]["name"] == name && message["executable"].is_string();
            let messages = messages.lines().filter_map(|line| serde_json::from_str(line).ok());
            let message: serde_json::Value = messages.into_iter().find(is_it).unwrap_or_else(|| panic!("no {name}"));
            PathBuf::from(message["executable"].as_str().expect("checked above"))
        };
        Binaries { recorder: executable("recorder"), analyze: executable("analyze") }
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

/// Locked for reading by tests that start clusters, and for writing by those that must run alone.
static MACHINE: RwLock<()> = RwLock::new(());
/// Limit on tests that run at the same time and start clusters or use all CPUs. There are more threads, since some tests
/// wait for other locks.
static CLUSTERS: Places = Places::new(3);
/// Limit on concurrent tests of large effects: each leaves most of the machine idle.
static MEASURING: Places = Places::new(2);
/// Locked by tests of containers, whose names and ports are fixed.
static CONTAINERS: Mutex<()> = Mutex::new(());
/// Separates tests that measure from tests with full load: the two kinds never run at the same time.
static KINDS: Kinds = Kinds { tests: Mutex::new([0, 0]), changed: Condvar::new() };

#[derive(Debug, Clone, Copy)]
enum Kind {
    Measuring,
    Loading,
}

#[derive(Debug)]
struct Kinds {
    /// Running tests of each kind, and all loading ones that wait: those go first.
    tests: Mutex<[usize; 2]>,
    changed: Condvar,
}

/// A test of a kind, until the value is dropped.
#[derive(Debug)]
struct OfKind(Kind);

impl OfKind {
    fn enter(kind: Kind) -> Self {
        let mut tests = KINDS.tests.lock().unwrap_or_else(PoisonError::into_inner);
        match kind {
            Kind::Loading => {
                tests[Kind::Loading as usize] += 1;
                let is_measured = |tests: &mut [usize; 2]| tests[Kind::Measuring as usize] > 0;
                drop(KINDS.changed.wait_while(tests, is_measured));
            }
            Kind::Measuring => {
                let is_loaded = |tests: &mut [usize; 2]| tests[Kind::Loading as usize] > 0;
                let tests = KINDS.changed.wait_while(tests, is_loaded);
                tests.unwrap_or_else(PoisonError::into_inner)[Kind::Measuring as usize] += 1;
            }
        }
        Self(kind)
    }
}

impl Drop for OfKind {
    fn drop(&mut self) {
        KINDS.tests.lock().unwrap_or_else(PoisonError::into_inner)[self.0 as usize] -= 1;
        KINDS.changed.notify_all();
    }
}

/// A semaphore: a number of places, each for one test.
#[derive(Debug)]
struct Places {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug)]
struct State {
    free: usize,
    /// Number of waiting tests that get the next place before all others.
    first: usize,
}

/// A place that is occupied until the value is dropped.
#[derive(Debug)]
struct Taken(&'static Places);

impl Places {
    const fn new(free: usize) -> Self {
        Self { state: Mutex::new(State { free, first: 0 }), changed: Condvar::new() }
    }

    fn take(&'static self) -> Taken {
        let state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let is_full = |state: &mut State| state.free == 0 || state.first > 0;
        let mut state = self.changed.wait_while(state, is_full).unwrap_or_else(PoisonError::into_inner);
        state.free -= 1;
        Taken(self)
    }

    fn take_first(&'static self) -> Taken {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.first += 1;
        let mut state = self.changed.wait_while(state, |state| state.free == 0).unwrap_or_else(PoisonError::into_inner);
        state.first -= 1;
        state.free -= 1;
        self.changed.notify_all();
        Taken(self)
    }
}

impl Drop for Taken {
    fn drop(&mut self) {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner).free += 1;
        self.0.changed.notify_all();
    }
}

/// Permission for a test to use the machine, until it is dropped.
#[derive(Debug)]
#[must_use = "the turn ends when it is dropped"]
pub struct Turn {
    _machine: RwLockReadGuard<'static, ()>,
    _places: Vec<Taken>,
    _containers: Option<MutexGuard<'static, ()>>,
    _kind: Option<OfKind>,
}

fn turn(kind: Option<OfKind>, places: Vec<Taken>, containers: Option<MutexGuard<'static, ()>>) -> Turn {
    let machine = MACHINE.read().unwrap_or_else(PoisonError::into_inner);
    Turn { _machine: machine, _places: places, _containers: containers, _kind: kind }
}

/// Waits until a test that starts clusters may run, in parallel with others.
pub fn beside_others() -> Turn {
    turn(None, vec![CLUSTERS.take()], None)
}

/// Waits until a test with full load may run, while no test measures.
pub fn with_full_load() -> Turn {
    turn(Some(OfKind::enter(Kind::Loading)), vec![CLUSTERS.take()], None)
}

/// Waits until a test of large effects may run, in parallel with one other of them.
pub fn beside_one() -> Turn {
    turn(Some(OfKind::enter(Kind::Measuring)), vec![MEASURING.take(), CLUSTERS.take()], None)
}

/// Waits until a test of containers may run, while no other does. These tests have priority, because one after the
/// other they take the longest.
pub fn with_containers() -> Turn {
    let containers = CONTAINERS.lock().unwrap_or_else(PoisonError::into_inner);
    turn(None, vec![CLUSTERS.take_first()], Some(containers))
}

/// Waits until a test of containers that measures large effects may run, in parallel with one other test of large
/// effects.
pub fn measuring_containers() -> Turn {
    let kind = OfKind::enter(Kind::Measuring);
    let containers = CONTAINERS.lock().unwrap_or_else(PoisonError::into_inner);
    turn(Some(kind), vec![MEASURING.take_first(), CLUSTERS.take_first()], Some(containers))
}

/// Waits until a test that measures time may run, without any other cluster.
pub fn alone() -> RwLockWriteGuard<'static, ()> {
    MACHINE.write().unwrap_or_else(PoisonError::into_inner)
}

/// Prints why a test does not run on this machine.
///
/// # Panics
/// When `LAGGARD_REQUIRE_ALL` is set.
pub fn skip(why: &str) {
    assert!(std::env::var_os("LAGGARD_REQUIRE_ALL").is_none(), "this machine must run every test, but {why}");
    eprintln!("skipped: {why}");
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

    /// Returns a command of the analyzer in this folder, at a low priority: tests that measure run beside it.
    pub fn analyze(&self, arguments: &str) -> Command {
        let mut command = self.command(Path::new("nice"), "-n 19");
        command.arg(&binaries().analyze).args(arguments.split_whitespace());
        command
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
        if !nix::unistd::geteuid().is_root() {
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
    /// Checks the exit code.
    ///
    /// # Panics
    /// With the command's output, when the exit code differs.
    pub fn expect_code(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "stdout:\n{}\nstderr:\n{}", self.stdout, self.stderr);
        self
    }
}
