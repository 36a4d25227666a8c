//! Pauses containers and limits their CPU time through the engine that runs them.
//!
//! The engine keeps these settings after the fault process and the recorder have ended, so each change is recorded in a
//! file, its mark ([`marks`]). After both were killed, [`clear_left`] undoes the change.

mod inside;
mod marks;

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use recorder_system::clock::monotonic_ns;
use recorder_system::error::{Error, Result, all_done};
use recorder_system::lock;
use run_folder::spec::Effect;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;

use self::inside::{Inside, Reading};
use self::marks::{Change, Mark, MarkContents};
use super::cgroup::Quota;
use super::watch::HeldTime;
use super::{ProcessFault, percent_at};
use crate::docker::{CpuLimit, Engine, Status};
use crate::faults::protocol::{MemberProcess, ProcessCounters, ProcessKind};

/// Time between observations; each costs the engine about a millisecond.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Time within which a released container is observed to run and to use CPU time.
const RUNS_AGAIN_NS: i64 = 3_000_000_000;

/// Prepares faults on containers, which share a connection to the engine.
pub(super) fn process_faults(processes: &[MemberProcess], effect: Effect) -> Result<Vec<Box<dyn ProcessFault>>> {
    let runtime = Arc::new(own_runtime()?);
    let engine = runtime.block_on(Engine::connect())?;
    let fault = |process: &MemberProcess| {
        Ok(Box::new(ContainerFault::prepare(&runtime, &engine, process, effect)?) as Box<dyn ProcessFault>)
    };
    processes.iter().map(fault).collect()
}

/// Has its own worker thread, which drives connections and observations while the fault's thread sleeps until an edge.
fn own_runtime() -> Result<Runtime> {
    let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build();
    runtime.map_err(|error| Error::run(format!("cannot start a thread for the Docker client: {error}")))
}

/// Undoes faults of killed recorders, as recorded in their marks. Returns what was undone, one a line.
///
/// It blocks for about 10 ms for each mark, and can be called from any thread.
///
/// # Errors
/// An environment error that names each mark that cannot be read, or whose engine refuses or does not answer, after
/// all others were undone; such a mark stays.
pub fn clear_left() -> Result<Vec<String>> {
    let left = Mark::left(&marks::usual_folder())?;
    if left.is_empty() {
        return Ok(Vec::new());
    }
    // The caller may be a task of another runtime, in which blocking on this one would panic.
    let undoing = std::thread::spawn(move || own_runtime()?.block_on(undo_all(left, None)));
    let undone = undoing
        .join()
        .unwrap_or_else(|_| Err(Error::run("cannot remove the faults from the containers: a thread panicked")))?;
    Ok(undone.iter().map(Undone::to_string).collect())
}

/// Does the same as [`clear_left`] for the containers of one engine.
pub async fn clear_left_at(engine: &Engine) -> Result<Vec<Undone>> {
    undo_all(Mark::left(&marks::usual_folder())?, Some(engine)).await
}

/// Undoes the changes of all marks, each through the engine that made it; with `only`, those of that engine.
async fn undo_all(left: Vec<Result<(Mark, MarkContents)>>, only: Option<&Engine>) -> Result<Vec<Undone>> {
    let mut tried = Vec::new();
    for left in left {
        tried.push(match (left, only) {
            (Ok((_, contents)), Some(engine)) if !is_at(&contents, engine) => continue,
            (Ok((mark, contents)), Some(engine)) => settle(mark, &contents, undo(engine, &contents).await),
            (Ok((mark, contents)), None) => {
                let undone = match Engine::connect_to(Some(&contents.socket)).await {
                    Ok(engine) => undo(&engine, &contents).await,
                    Err(error) => Err(error),
                };
                settle(mark, &contents, undone)
            }
            (Err(error), _) => Err(error),
        });
    }
    all_done(tried)
}

/// Returns what killed recorders left behind on an engine's containers: each member's name, and a description.
pub fn left_at(engine: &Engine) -> Result<Vec<(String, String)>> {
    let left = Mark::left(&marks::usual_folder())?.into_iter().collect::<Result<Vec<_>>>()?;
    let left = left.into_iter().map(|(_, contents)| contents).filter(|contents| is_at(contents, engine));
    let shown = |contents: MarkContents| {
        let state = match contents.change {
            Change::Paused => "its container was left paused",
            Change::Limited(_) => "its container was left with a CPU limit",
        };
        (contents.name, format!("{state} by a killed recorder; run `recorder faults clear` to undo this"))
    };
    Ok(left.map(shown).collect())
}

/// Whether a container, given by its id or its name, is paused by a fault that is in force or was left behind.
pub fn is_paused_by_fault(container: &str, name: &str) -> bool {
    let mut all = Mark::read_all(&marks::usual_folder()).into_iter();
    all.any(|found| found.change == Change::Paused && [container, name].contains(&found.container.as_str()))
}

/// Whether the change was made through this engine, even if its socket had another name then.
fn is_at(contents: &MarkContents, engine: &Engine) -> bool {
    let path = |socket: &str| std::fs::canonicalize(socket.trim_start_matches("unix://")).ok();
    contents.socket == engine.socket()
        || path(&contents.socket).is_some_and(|found| Some(found) == path(engine.socket()))
}

/// A change that was undone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Undone {
    /// The member's name.
    pub name: String,
    /// The container's state after that.
    pub now: &'static str,
}

impl std::fmt::Display for Undone {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{}: its container {}", self.name, self.now)
    }
}

/// Removes a mark if its change was undone. Otherwise it stays and the error names it, because only the user knows
/// whether its engine will come back.
fn settle(mark: Mark, contents: &MarkContents, undone: Result<Option<Undone>>) -> Result<Option<Undone>> {
    let undone = undone.map_err(|error| {
        let state = match contents.change {
            Change::Paused => "paused",
            Change::Limited(_) => "CPU-limited",
        };
        Error::environment(error)
            .context(format_args!(
                "cannot remove the fault recorded in {}, so container {} ({}) may still be {state}",
                mark.path().display(),
                contents.container,
                contents.name
            ))
            .hint(format!(
                "remove this file if that container or the Docker engine at {} no longer exists",
                contents.socket
            ))
    })?;
    mark.remove();
    Ok(undone)
}

/// Undoes a change if it is still in effect, and returns what was done.
async fn undo(engine: &Engine, contents: &MarkContents) -> Result<Option<Undone>> {
    let MarkContents { container, name, change, .. } = contents;
    let status = engine.state(container).await?.status;
    let now = match change {
        Change::Paused if status == Status::Paused => {
            engine.unpause(container).await?;
            "was unpaused"
        }
        Change::Limited(before)
            if status != Status::Gone && engine.cpu_limit(container).await?.percent() != before.percent() =>
        {
            engine.set_cpu_limit(container, *before).await?;
            "had its original CPU limit restored"
        }
        Change::Paused | Change::Limited(_) => return Ok(None),
    };
    Ok(Some(Undone { name: name.clone(), now }))
}

/// A fault on a container.
struct ContainerFault {
    runtime: Arc<Runtime>,
    engine: Engine,
    contents: MarkContents,
    /// Exists from before the container is changed until the change is undone.
    mark: Option<Mark>,
    /// CPU limit at full strength; `None` for a pause.
    cpu_percent: Option<f64>,
    is_changed: bool,
    is_paused: bool,
    pauses: u64,
    held: Arc<Mutex<HeldTime>>,
    watch: Option<JoinHandle<()>>,
    /// The container's program, if it is visible from here, with readings at the preparation and at both ends of the
    /// window.
    inside: Option<Inside>,
    first: Reading,
    begun: Reading,
    ended: Reading,
}

impl ContainerFault {
    fn prepare(runtime: &Arc<Runtime>, engine: &Engine, process: &MemberProcess, effect: Effect) -> Result<Self> {
        let name = &process.name;
        let ProcessKind::Container(container) = &process.form else {
            return Err(Error::run(format!(
                "{name} is a plain process, but --mechanism engine only works on containers"
            ))
            .hint("use --mechanism signals"));
        };
        let (state, before) = runtime
            .block_on(async { Ok::<_, Error>((engine.state(container).await?, engine.cpu_limit(container).await?)) })?;
        if !state.is_running() {
            return Err(Error::run(format!("{name}: its container {state}")));
        }
        let inside = state.pid.and_then(|pid| Inside::of(pid, &state.id));
        let (change, cpu_percent) = match effect {
            Effect::Pause => (Change::Paused, None),
            Effect::Cpu { .. } if inside.is_none() => {
                return Err(Error::environment(format!(
                    "{name}: cannot measure the container's CPU usage to confirm the fault, because the Docker \
                     engine at {} runs on another machine or in a container",
                    engine.socket()
                ))
                .hint("run the recorder on the Docker host"));
            }
            Effect::Cpu { cpu_percent } => (Change::Limited(before), Some(cpu_percent)),
            other => {
                return Err(Error::run(format!(
                    "--mechanism engine cannot inject a {} fault into {name}",
                    other.kind()
                )));
            }
        };
        let (socket, container) = (engine.socket().to_owned(), container.clone());
        let contents = MarkContents { socket, container, name: name.clone(), change };
        Ok(Self {
            runtime: Arc::clone(runtime),
            engine: engine.clone(),
            mark: Some(Mark::write(&marks::usual_folder(), &contents)?),
            contents,
            cpu_percent,
            is_changed: false,
            is_paused: false,
            pauses: 0,
            held: Arc::default(),
            watch: None,
            first: read(inside.as_ref()),
            begun: Reading::default(),
            ended: Reading::default(),
            inside,
        })
    }

    fn held(&self) -> MutexGuard<'_, HeldTime> {
        lock(&self.held)
    }

    /// Returns what the container used before the window, in percent of one CPU.
    fn before_percent(&self) -> Option<f64> {
        let used_ns = self.begun.used_ns?.checked_sub(self.first.used_ns?)?;
        super::used_percent(used_ns, self.begun.at_ns.abs_diff(self.first.at_ns))
    }

    /// Returns the CPU limit at a strength, or the original one.
    fn limit_at(&self, cpu_percent: f64, strength: f64) -> CpuLimit {
        let Change::Limited(before) = self.contents.change else { return CpuLimit::default() };
        let own = before.percent().unwrap_or(f64::INFINITY);
        // An existing limit is never raised.
        percent_at(cpu_percent, self.before_percent(), strength).filter(|percent| *percent < own).map_or(
            before,
            |percent| {
                let Quota { quota_us, period_us } = Quota::of(percent);
                before.replaced_by(quota_us, period_us)
            },
        )
    }

    /// Observes the container until [`Self::end_watch`].
    fn start_watch(&mut self) {
        let (engine, held, container) = (self.engine.clone(), Arc::clone(&self.held), self.contents.container.clone());
        let (is_limit, begun, inside) = (self.cpu_percent.is_some(), self.begun, self.inside.clone());
        self.watch = Some(self.runtime.spawn(async move {
            loop {
                let is_held = match is_limit {
                    true => Ok(read(inside.as_ref()).throttled_times > begun.throttled_times),
                    false => engine.state(&container).await.map(|state| state.status == Status::Paused),
                };
                // Without an answer there is no observation.
                if let Ok(is_held) = is_held {
                    lock(&held).add(monotonic_ns(), is_held);
                }
                tokio::time::sleep(LOOK_EVERY).await;
            }
        }));
    }

    fn end_watch(&mut self) {
        if let Some(watch) = self.watch.take() {
            watch.abort();
            // Returns when no observation can follow.
            let _ = self.runtime.block_on(watch);
        }
    }

    /// Returns when the container was observed to run, and to have used CPU time, after the window.
    async fn seen_running(&self, until_ns: i64) -> Option<i64> {
        let mut running = None;
        loop {
            if self.engine.state(&self.contents.container).await.is_ok_and(|state| state.is_running()) {
                running = running.or_else(|| Some(monotonic_ns()));
                if self.inside.is_none() || read(self.inside.as_ref()).used_ns > self.ended.used_ns {
                    return Some(monotonic_ns());
                }
            }
            if monotonic_ns() > until_ns {
                return running;
            }
            tokio::time::sleep(LOOK_EVERY / 5).await;
        }
    }
}

/// Reads the counters of a container's program; all are empty if it is not visible.
fn read(inside: Option<&Inside>) -> Reading {
    inside.map_or_else(Reading::default, Inside::reading)
}

impl ProcessFault for ContainerFault {
    fn begin(&mut self, strength: f64) -> Result<()> {
        self.set_strength(strength)?;
        self.begun = read(self.inside.as_ref());
        self.start_watch();
        Ok(())
    }

    /// Pauses or limits the container, or undoes that at strength 0.
    fn set_strength(&mut self, strength: f64) -> Result<()> {
        let (engine, container) = (&self.engine, &self.contents.container);
        self.is_changed = true;
        if let Some(cpu_percent) = self.cpu_percent {
            return self.runtime.block_on(engine.set_cpu_limit(container, self.limit_at(cpu_percent, strength)));
        }
        let (pauses, at_ns) = (strength > 0.0, monotonic_ns());
        if pauses == self.is_paused {
            return Ok(());
        }
        if pauses {
            self.runtime.block_on(engine.pause(container))?;
            self.pauses += 1;
        } else {
            self.runtime.block_on(engine.unpause(container))?;
            // The engine refuses to continue a container that is not paused, so it was paused until this moment.
            let mut held = self.held();
            held.add(at_ns, true);
            held.add(monotonic_ns(), false);
        }
        self.is_paused = pauses;
        Ok(())
    }

    fn release(&mut self) -> Result<()> {
        self.end_watch();
        self.ended = read(self.inside.as_ref());
        self.set_strength(0.0)?;
        // A wait is counted only when it is over, so this is read after the limit was lifted.
        let lifted = read(self.inside.as_ref());
        (self.ended.throttled_times, self.ended.throttled_ns) = (lifted.throttled_times, lifted.throttled_ns);
        if let Some(mark) = self.mark.take() {
            mark.remove();
        }
        Ok(())
    }

    fn finish(&mut self, released_ns: i64) -> Result<ProcessCounters> {
        let seen_running_ns = self.runtime.block_on(self.seen_running(released_ns + RUNS_AGAIN_NS));
        let (first, begun, ended, held) = (self.first, self.begun, self.ended, self.held());
        let used = |from: Reading, to: Reading| Some(to.used_ns?.saturating_sub(from.used_ns?));
        let (times, held_still_ns) = match self.cpu_percent {
            None => (self.pauses, held.sum_ns),
            Some(_) => (
                ended.throttled_times.saturating_sub(begun.throttled_times),
                ended.throttled_ns.saturating_sub(begun.throttled_ns),
            ),
        };
        Ok(ProcessCounters {
            cpu_used_ns: used(begun, ended),
            cpu_before_ns: used(first, begun),
            watched_before_ns: (begun.at_ns - first.at_ns).max(0).unsigned_abs(),
            held_still_ns,
            times,
            first_seen_ns: held.first_ns,
            seen_running_ns,
        })
    }

    fn commands(&self) -> String {
        let container = &self.contents.container;
        let Some(cpu_percent) = self.cpu_percent else { return format!("docker pause {container}") };
        match self.limit_at(cpu_percent, 1.0) {
            CpuLimit { nano_cpus, .. } if nano_cpus > 0 => {
                format!("docker update --cpus {} {container}", nano_cpus as f64 / 1e9)
            }
            CpuLimit { period_us, quota_us, .. } => {
                format!("docker update --cpu-period {period_us} --cpu-quota {quota_us} {container}")
            }
        }
    }
}

impl Drop for ContainerFault {
    fn drop(&mut self) {
        self.end_watch();
        let Some(mark) = self.mark.take() else { return };
        // On an error the mark stays, and the next start tries again.
        if !self.is_changed || self.runtime.block_on(undo(&self.engine, &self.contents)).is_ok() {
            mark.remove();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_stays_until_what_it_says_is_undone_and_is_named_until_then() {
        let folder = tempfile::tempdir().unwrap();
        let folder = folder.path().join("marks");
        let (socket, container, name) = ("unix:///run/gone.sock".into(), "abc".into(), "n1".into());
        let contents = MarkContents { socket, container, name, change: Change::Paused };
        let mark = Mark::write(&folder, &contents).unwrap();
        let path = mark.path().to_owned();
        let message = settle(mark, &contents, Err(Error::environment("no answer"))).unwrap_err().to_string();
        assert!(message.starts_with(&format!("cannot remove the fault recorded in {}", path.display())), "{message}");
        for part in ["abc", "n1", "paused", "no answer", "remove this file", "unix:///run/gone.sock"] {
            assert!(message.contains(part), "{part}: {message}");
        }
        let (mark, found) = Mark::left(&folder).unwrap().remove(0).unwrap();
        assert_eq!((mark.path(), &found), (&*path, &contents));
        let undone = Undone { name: "n1".into(), now: "was unpaused" };
        assert_eq!(settle(mark, &found, Ok(Some(undone.clone()))).unwrap(), Some(undone));
        assert!(!path.exists());
    }
}
