//! A place in the network from which the recorder's tasks connect, with threads of its own. In the sandbox the threads
//! have entered its namespace; for a container they have not, and an agent there lends them its sockets.

use std::future::Future;
use std::net::Ipv4Addr;
use std::sync::Arc;

use futures_util::FutureExt;
use nix::sys::signal::{SigSet, Signal};
use recorder_faults::sandbox::network::{Host, NetNamespace};
use recorder_system::error::{Error, Result};
use recorder_system::scheduling::wake_promptly;
use tokio::runtime::{Builder, Handle};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::access::Access;
use crate::transport::sockets::Sockets;

const NAMESPACE_LINK: &str = "/proc/thread-self/ns/net";

/// A network location. Dropping the last clone ends its tasks.
#[derive(Debug, Clone)]
pub struct NetworkLocation {
    handle: Handle,
    sockets: Sockets,
    /// Nothing is sent: the runtime ends when this is dropped.
    _in_use: Arc<oneshot::Sender<()>>,
}

/// Number of threads for clients. One sends some 20,000 requests a second, more than two CPUs of etcd answer, and more
/// threads than needed wake each other.
pub(super) fn client_threads() -> usize {
    std::thread::available_parallelism().map_or(1, |cpus| cpus.get().div_ceil(2))
}

impl NetworkLocation {
    /// Creates a location at `host` with `threads` threads.
    pub fn at(host: &Host, name: &str, access: &Access, threads: usize) -> Result<Self> {
        let namespace = host.namespace.clone();
        // Connections from the wrong namespace would bypass the fault and falsify the run.
        Self::with_threads(name, threads, Sockets::own(access.clone()), move || {
            namespace.enter().expect("a thread may enter a namespace that this process made");
            wake_promptly();
        })
    }

    /// Creates a location whose threads stay in this process's namespace and take their sockets from `sockets`.
    pub(crate) fn with_sockets(sockets: Sockets, name: &str, threads: usize) -> Result<Self> {
        Self::with_threads(name, threads, sockets, wake_promptly)
    }

    /// Creates a location in the same network with one thread, whose child processes are in that network too. The thread
    /// has the usual scheduling, because they inherit it.
    pub async fn for_programs(&self, name: &str) -> Result<Self> {
        let sockets = self.sockets.clone();
        let own_namespace = std::fs::read_link(NAMESPACE_LINK).ok();
        let namespace = self.run(async move {
            if !sockets.is_lent() && std::fs::read_link(NAMESPACE_LINK).ok() == own_namespace {
                return Ok(None);
            }
            NetNamespace::from_socket(&sockets.tcp((Ipv4Addr::LOCALHOST, 0).into())?).map(Some)
        });
        let namespace = namespace.await?.map_err(cannot_enter)?;
        let location = Self::with_threads(name, 1, Sockets::own(self.sockets.access().clone()), || ())?;
        // Threads that this one starts inherit both.
        let entered = location.run(async move {
            // Older kernels report the exits of children only by this signal.
            SigSet::from(Signal::SIGCHLD).thread_unblock()?;
            namespace.map_or(Ok(()), |namespace| namespace.enter())
        });
        entered.await?.map_err(cannot_enter)?;
        Ok(location)
    }

    fn with_threads(
        name: &str,
        threads: usize,
        sockets: Sockets,
        prepare_thread: impl Fn() + Send + Sync + 'static,
    ) -> Result<Self> {
        let prepare_thread = Arc::new(prepare_thread);
        // tokio's runtime for a single thread runs tasks in the order in which they became ready, so that a connection
        // writes all their requests at once.
        let single = threads == 1;
        let mut builder = if single { Builder::new_current_thread() } else { Builder::new_multi_thread() };
        let prepare_worker = prepare_thread.clone();
        builder.worker_threads(threads).thread_name(name).on_thread_start(move || prepare_worker()).enable_all();
        let failed = |error| Error::environment(format!("cannot start threads for {name}: {error}"));
        let runtime = builder.build().map_err(failed)?;
        let (handle, (in_use, dropped)) = (runtime.handle().clone(), oneshot::channel());
        // This is the single thread. Beside several it is idle, and has another name so that it is not counted as one.
        let own_name = if single { name } else { "runtime" };
        let run = move || {
            prepare_thread();
            let _ = runtime.block_on(dropped);
            runtime.shutdown_background();
        };
        std::thread::Builder::new().name(own_name.to_owned()).spawn(run).map_err(failed)?;
        Ok(Self { handle, sockets, _in_use: Arc::new(in_use) })
    }

    /// Returns the source of sockets for tasks that run at this location.
    pub fn sockets(&self) -> &Sockets {
        &self.sockets
    }

    /// Starts a task at this location.
    pub fn spawn<F>(&self, task: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        // Boxed, because tokio's code for tasks is compiled for each type of future.
        self.handle.spawn(task.boxed())
    }

    /// Runs a task at this location and waits for it.
    pub async fn run<F>(&self, task: F) -> Result<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        self.spawn(task).await.map_err(|error| Error::run(format!("an internal task failed: {error}")))
    }
}

fn cannot_enter(error: std::io::Error) -> Error {
    Error::environment(format!("cannot start programs in the clients' network namespace: {error}"))
        .hint("use --client-at host or --cluster sandbox")
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use recorder_system::runtime;

    use super::*;

    #[test]
    fn tasks_run_on_threads_that_have_entered_the_location_and_end_with_it() {
        thread_local!(static HAS_ENTERED: Cell<bool> = const { Cell::new(false) });
        runtime().unwrap().block_on(async {
            for threads in [1, 2] {
                let enter = || HAS_ENTERED.set(true);
                let location = NetworkLocation::with_threads("place", threads, Sockets::default(), enter).unwrap();
                let thread = location.run(async { (std::thread::current(), HAS_ENTERED.get()) }).await.unwrap();
                assert_eq!((thread.0.name(), thread.1), (Some("place"), true));
                let endless = location.spawn(std::future::pending::<()>());
                drop(location);
                assert!(endless.await.unwrap_err().is_cancelled());
            }
        });
    }
}
