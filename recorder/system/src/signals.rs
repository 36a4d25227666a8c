//! Handles the signals that end a run cleanly. The sandbox's parent process forwards the first one and kills everything
//! at the second, which works however busy this process is.

use nix::sys::signal::{SigSet, SigmaskHow, Signal, pthread_sigmask};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::error::{Error, Result};

/// The first signal that the process received.
pub type Signals = watch::Receiver<Option<&'static str>>;

/// Returns the signals that end a run, except those that the parent process has set to be ignored: `nohup` ignores
/// SIGHUP, and shell scripts ignore SIGINT in background jobs.
pub fn handled() -> SigSet {
    [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP].into_iter().filter(|signal| !is_ignored(*signal)).collect()
}

/// Whether a signal never aborts the cleanup. A closed terminal sends SIGHUP twice: through the shell and the kernel.
pub(crate) fn counts_only_as_first(signal: Signal) -> bool {
    signal == Signal::SIGHUP
}

fn is_ignored(signal: Signal) -> bool {
    // SAFETY: with no new action, the call only fills in the old one, which lives through it.
    unsafe {
        let mut now: libc::sigaction = std::mem::zeroed();
        libc::sigaction(signal as i32, std::ptr::null(), &raw mut now) == 0 && now.sa_sigaction == libc::SIG_IGN
    }
}

/// Installs the handlers and unblocks the signals. The receiver changes to the first signal's name.
pub fn install() -> Result<Signals> {
    let (sender, receiver) = watch::channel(None);
    listen(move |signal| {
        sender.send_if_modified(|seen| seen.replace(signal.as_str()).is_none());
    })?;
    Ok(receiver)
}

/// Waits for `work`, unless a signal arrives first.
pub async fn unless_interrupted<T>(signals: &Signals, work: impl Future<Output = Result<T>>) -> Result<T> {
    tokio::select! {
        done = work => done,
        signal = first_signal(signals.clone()) => Err(Error::interrupted(format!("interrupted by {signal}"))),
    }
}

/// Waits for the first signal.
pub async fn first_signal(mut signals: Signals) -> &'static str {
    match signals.wait_for(Option::is_some).await {
        Ok(signal) => signal.unwrap_or("a signal"),
        Err(_) => std::future::pending().await,
    }
}

/// As [`install`], for callers that handle the second signal themselves: the receiver changes to the names of all
/// signals received.
pub fn install_counting() -> Result<watch::Receiver<Vec<&'static str>>> {
    let (sender, receiver) = watch::channel(Vec::new());
    listen(move |signal| {
        if sender.borrow().is_empty() || !counts_only_as_first(signal) {
            sender.send_modify(|seen| seen.push(signal.as_str()));
        }
    })?;
    Ok(receiver)
}

/// Calls `heard` with each received signal.
fn listen(heard: impl Fn(Signal) + Clone + Send + 'static) -> Result<()> {
    let handled = handled();
    for signal_handled in handled.iter() {
        let (kind, name) = (SignalKind::from_raw(signal_handled as i32), signal_handled.as_str());
        let mut stream = signal(kind).map_err(|error| Error::environment(format!("cannot handle {name}: {error}")))?;
        let heard = heard.clone();
        tokio::spawn(async move {
            while stream.recv().await.is_some() {
                heard(signal_handled);
            }
        });
    }
    pthread_sigmask(SigmaskHow::SIG_UNBLOCK, Some(&handled), None)
        .map_err(|errno| Error::environment(format!("cannot unblock signals: {errno}")))
}
