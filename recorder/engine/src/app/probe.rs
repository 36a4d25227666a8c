//! Sends HTTP requests to an application, or runs commands against it, in an open loop.

use std::net::SocketAddr;
use std::sync::Arc;

use hyper::body::Bytes;
use hyper::header::HOST;
use hyper::{Request, Uri};
use recorder_cluster::access::{Access, Protocol};
use recorder_cluster::transport::http;
use recorder_cluster::transport::sockets::Sockets;
use recorder_system::clock::RunClock;
use recorder_system::error::{Error, Result};
use run_folder::AppRow;
use run_folder::app::{AppKind, AppOutcome};
use run_folder::spec::ProbeSpec;
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::launcher::{Launcher, PreparedCommand};
use super::log::excerpt;
use super::reporter::Reporter;

/// Default requests per second, and the limit on outstanding ones of each copy of a probe.
const HTTP_RATE: f64 = 10.0;
const HTTP_OUTSTANDING_MAX: usize = 256;
const COMMAND_RATE: f64 = 2.0;
const COMMAND_OUTSTANDING_MAX: usize = 64;

/// One copy of a probe.
#[derive(Debug)]
pub(super) struct Probe {
    name: String,
    copy: usize,
    interval_ns: i64,
    /// Spreads the requests of the copies over the interval.
    offset_ns: i64,
    action: Action,
}

#[derive(Debug)]
enum Action {
    Http { request: Box<Request<Bytes>>, addresses: Vec<SocketAddr>, sockets: Sockets },
    Command(PreparedCommand),
}

/// When probes are sent, and how long they may take.
#[derive(Debug, Clone)]
pub(super) struct Schedule {
    pub(super) clock: RunClock,
    pub(super) start_ns: i64,
    pub(super) end_ns: i64,
    pub(super) deadline_ns: i64,
    pub(super) stop: watch::Receiver<bool>,
}

impl Schedule {
    async fn stopping(&self) {
        // An error means that the run has ended already.
        let _ = self.stop.clone().wait_for(|stop| *stop).await;
    }
}

impl Probe {
    pub(super) async fn new(spec: &ProbeSpec, copy: usize, members: usize, launcher: &Launcher) -> Result<Self> {
        let (action, default_rate) = match &spec.url {
            Some(url) => (http_action(&launcher.expand(url, copy)?, spec, copy, launcher).await?, HTTP_RATE),
            None => (Action::Command(launcher.prepare(&spec.command, &Default::default(), copy)?), COMMAND_RATE),
        };
        let interval_ns = (1e9 / spec.rate.unwrap_or(default_rate)) as i64;
        let offset_ns = interval_ns * copy as i64 / spec.copies.count(members) as i64;
        Ok(Self { name: spec.name.clone(), copy, interval_ns, offset_ns, action })
    }

    /// Sends one request. The error says why it failed.
    pub(super) async fn send(&self) -> Result<()> {
        match &self.action {
            Action::Command(command) => command.run_to_end().await,
            Action::Http { request, addresses, sockets } => send_http(request, addresses, sockets).await,
        }
    }

    /// Sends requests on schedule, however slow the responses are, until each of them has its row.
    pub(super) async fn repeat(self: Arc<Self>, schedule: Schedule, reporter: Arc<Reporter>) {
        let outstanding_max = match self.action {
            Action::Http { .. } => HTTP_OUTSTANDING_MAX,
            Action::Command(_) => COMMAND_OUTSTANDING_MAX,
        };
        let mut outstanding = JoinSet::new();
        for due_ns in (schedule.start_ns + self.offset_ns..schedule.end_ns).step_by(self.interval_ns as usize) {
            tokio::select! {
                () = schedule.clock.sleep_until(due_ns) => {}
                () = schedule.stopping() => break,
            }
            while outstanding.try_join_next().is_some() {}
            if outstanding.len() < outstanding_max {
                outstanding.spawn(self.clone().attempt(due_ns, schedule.clone(), reporter.clone()));
            } else {
                reporter.probe(self.row(due_ns, schedule.clock.now_ns(), AppOutcome::Unsent, None));
            }
        }
        outstanding.join_all().await;
    }

    async fn attempt(self: Arc<Self>, due_ns: i64, schedule: Schedule, reporter: Arc<Reporter>) {
        let (outcome, detail) = tokio::select! {
            sent = self.send() => match sent {
                Ok(()) => (AppOutcome::Ok, None),
                Err(problem) => (AppOutcome::Failed, Some(excerpt(problem.one_line().as_bytes()))),
            },
            () = schedule.clock.sleep_until(due_ns + schedule.deadline_ns) => (AppOutcome::TimedOut, None),
            () = schedule.stopping() => (AppOutcome::Interrupted, None),
        };
        reporter.probe(self.row(due_ns, schedule.clock.now_ns(), outcome, detail));
    }

    fn row(&self, intended_ns: i64, end_ns: i64, outcome: AppOutcome, detail: Option<String>) -> AppRow {
        AppRow {
            kind: AppKind::Probe,
            name: self.name.clone(),
            program: None,
            copy: self.copy as i32,
            intended_ns,
            end_ns,
            outcome: Some(outcome),
            detail,
        }
    }
}

async fn http_action(url: &str, spec: &ProbeSpec, copy: usize, launcher: &Launcher) -> Result<Action> {
    let uri: Uri = url.parse().map_err(|error| format!("invalid URL {url}: {error}"))?;
    let authority = uri.authority().ok_or_else(|| format!("the URL {url} has no host name"))?;
    let is_tls = uri.scheme_str() == Some("https");
    let host = authority.host().trim_matches(['[', ']']);
    let port = authority.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
    let addresses: Vec<SocketAddr> =
        tokio::net::lookup_host((host, port)).await.map_err(|error| format!("{host}: {error}"))?.collect();
    let tls_addresses = addresses.iter().filter(|_| is_tls).map(|address| ((*address).into(), host.to_owned()));
    let access = Access::unverified(tls_addresses.collect())?;

    let mut request = Request::builder()
        .method(spec.method.as_deref().unwrap_or("GET"))
        .uri(uri.path_and_query().map_or("/", |path| path.as_str()));
    if !spec.headers.keys().any(|name| name.eq_ignore_ascii_case(HOST.as_str())) {
        request = request.header(HOST, authority.as_str());
    }
    for (name, value) in &spec.headers {
        request = request.header(name, launcher.expand(value, copy)?);
    }
    let request = request.body(launcher.expand(&spec.body, copy)?.into()).map_err(|error| error.to_string())?;
    Ok(Action::Http { request: Box::new(request), addresses, sockets: Sockets::own(access) })
}

/// Sends a request to the first address that accepts a connection: `localhost` has two.
async fn send_http(request: &Request<Bytes>, addresses: &[SocketAddr], sockets: &Sockets) -> Result<()> {
    let mut problem = "the host name did not resolve to any address".to_owned();
    for address in addresses {
        match sockets.open((*address).into(), Protocol::Http).await {
            Err(error) => problem = error.to_string(),
            Ok(stream) => {
                let response = http::send(stream, request.clone()).await;
                let status = response.map_err(|error| error.to_string())?.status();
                return if status.as_u16() < 400 {
                    Ok(())
                } else {
                    Err(Error::new(format!("status {}", status.as_u16())))
                };
            }
        }
    }
    Err(Error::new(problem))
}
