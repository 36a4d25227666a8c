//! Manages the fault processes of a run: sends requests to the one at a site, and sorts reports by injection.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use recorder_cluster::cluster::Cluster;
use recorder_faults::faults::Mechanism;
use recorder_faults::faults::fault_process::{ENDED, FaultProcess};
use recorder_faults::faults::placement::Site;
use recorder_faults::faults::protocol::{Report, Request};
use recorder_system::error::{Error, Result};
use recorder_system::lock;
use tokio::sync::mpsc;

/// Time limit for a preparation.
const PREPARE_MAX: Duration = Duration::from_secs(20);

type ReportSender = mpsc::UnboundedSender<(Site, Report)>;

/// Sorts reports by the injection that they are about.
#[derive(Debug, Default)]
struct ReportRouter {
    injections: HashMap<u32, ReportSender>,
    /// Receiver of reports on the preparation, until it is done.
    preparation: Option<ReportSender>,
    /// Last reports of fault processes that have ended.
    gone: Vec<(Site, Report)>,
}

impl ReportRouter {
    /// Passes a report on. The channels are unbounded, but a fault process sends only a few reports for each injection.
    fn pass_on(&mut self, site: Site, report: Report) {
        let id = match &report {
            Report::Prepared => None,
            Report::Applied { id, .. } | Report::Cleared { id, .. } => Some(*id),
            Report::Failed { id, .. } => *id,
        };
        let is_end = id.is_none() && matches!(report, Report::Failed { .. });
        for (_, sender) in self.injections.iter().filter(|(known, _)| is_end || id == Some(**known)) {
            // An error means that the receiver is gone.
            let _ = sender.send((site, report.clone()));
        }
        if let (None, Some(sender)) = (id, &self.preparation) {
            let _ = sender.send((site, report.clone()));
        }
        if is_end {
            self.gone.push((site, report));
        }
    }
}

/// The fault processes of a run, each at its site. Dropping them heals everything.
#[derive(Debug)]
pub(super) struct FaultProcesses {
    fault_processes: Vec<(Site, FaultProcess)>,
    router: Arc<Mutex<ReportRouter>>,
    /// The members' names, for messages.
    members: Vec<String>,
}

impl FaultProcesses {
    /// Starts a fault process at each site, and has it prepare for these mechanisms what would disturb traffic later.
    pub(super) async fn start(sites: &[Site], mechanisms: &[Mechanism], cluster: &Cluster) -> Result<Self> {
        let (sender, mut prepared) = mpsc::unbounded_channel();
        let router = ReportRouter { preparation: Some(sender), ..ReportRouter::default() };
        let mut started =
            Self { fault_processes: Vec::new(), router: Arc::new(Mutex::new(router)), members: cluster.names() };
        for &site in sites {
            let mut fault_process = cluster.platform.fault_process(site)?;
            let router = started.router.clone();
            fault_process.report_to(move |report| lock(&router).pass_on(site, report))?;
            let addresses = match site {
                Site::Member(member) => cluster.members[member].addresses.values().copied().collect(),
                Site::Router | Site::Relay | Site::Client | Site::Host | Site::Disk(_) => Vec::new(),
            };
            started.fault_processes.push((site, fault_process));
            let on_links = mechanisms.iter().filter(|mechanism| **mechanism == Mechanism::Netem).count();
            let (mechanisms, faults) = (mechanisms.to_vec(), on_links as u16);
            started.send(site, &Request::Prepare { mechanisms, addresses, faults })?;
        }
        for _ in sites {
            let report = tokio::time::timeout(PREPARE_MAX, prepared.recv()).await;
            match report.map_err(|_| {
                Error::run("timed out waiting for a fault injector to start")
                    .hint("check whether its process or container is paused")
            })? {
                Some((_, Report::Prepared)) => {}
                Some((site, Report::Failed { error, .. })) => return Err(started.failed(site, error)),
                Some((site, other)) => return Err(started.failed(site, format!("unexpected response: {other:?}"))),
                None => return Err(Error::run("the fault injector processes exited unexpectedly")),
            }
        }
        lock(&started.router).preparation = None;
        Ok(started)
    }

    pub(super) fn sites(&self) -> Vec<Site> {
        self.fault_processes.iter().map(|(site, _)| *site).collect()
    }

    pub(super) fn channel(&self, id: u32) -> InjectionChannel<'_> {
        let (sender, reports) = mpsc::unbounded_channel();
        let mut router = lock(&self.router);
        // Repeats the last report of fault processes that have ended already.
        for report in &router.gone {
            let _ = sender.send(report.clone());
        }
        router.injections.insert(id, sender);
        InjectionChannel { fault_processes: self, id, reports }
    }

    /// Sends a request to the fault process at a site; fails when it is gone.
    fn send(&self, site: Site, request: &Request) -> Result<()> {
        match self.fault_processes.iter().find(|(at, _)| *at == site) {
            Some((_, fault_process)) if fault_process.send(request) => Ok(()),
            Some(_) => Err(self.failed(site, ENDED)),
            None => Err(Error::run(format!("no fault injector is running {}", self.place(site)))),
        }
    }

    /// Returns the error for what a fault process could not do.
    pub(super) fn failed(&self, site: Site, problem: impl Into<Error>) -> Error {
        Error::run(problem).context(format_args!("the fault injector {} failed", self.place(site)))
    }

    /// Returns a site's name for messages.
    pub(super) fn place(&self, site: Site) -> String {
        match site {
            Site::Router => "on the sandbox router".to_owned(),
            Site::Relay => "in the relay".to_owned(),
            Site::Member(member) => format!("on {}", self.members[member]),
            Site::Disk(member) => format!("for {}'s disk", self.members[member]),
            Site::Client => "in the clients' network".to_owned(),
            Site::Host => "on this host".to_owned(),
        }
    }
}

/// Requests and reports about one injection. Dropping the value heals it.
#[derive(Debug)]
pub(super) struct InjectionChannel<'a> {
    pub(super) fault_processes: &'a FaultProcesses,
    pub(super) id: u32,
    reports: mpsc::UnboundedReceiver<(Site, Report)>,
}

impl InjectionChannel<'_> {
    /// Sends a request to the fault process at a site.
    pub(super) fn send(&self, site: Site, request: &Request) -> Result<()> {
        self.fault_processes.send(site, request)
    }

    /// Waits for the next report of any fault process.
    pub(super) async fn report(&mut self) -> Result<(Site, Report)> {
        self.reports.recv().await.ok_or_else(|| Error::run("the fault injector processes exited unexpectedly"))
    }
}

impl Drop for InjectionChannel<'_> {
    fn drop(&mut self) {
        // After an error, the fault may still be in force at some sites.
        for (_, fault_process) in &self.fault_processes.fault_processes {
            fault_process.send(&Request::Heal { id: self.id, at_ns: 0 });
        }
        lock(&self.fault_processes.router).injections.remove(&self.id);
    }
}

#[cfg(test)]
mod tests {
    use recorder_system::messages::Connection;

    use super::*;

    #[test]
    fn a_holder_that_cannot_be_told_anything_is_named() {
        let (ours, theirs) = Connection::pair().unwrap();
        drop(theirs);
        let fault_processes = FaultProcesses {
            fault_processes: vec![(Site::Member(1), FaultProcess::connected(ours))],
            router: Arc::default(),
            members: vec!["etcd0".into(), "etcd1".into()],
        };
        let sites = [Site::Member(1), Site::Member(0), Site::Router, Site::Host];
        let errors = sites.map(|site| fault_processes.send(site, &Request::KeepAlive).unwrap_err().to_string());
        insta::assert_snapshot!(errors.join("\n"), @"
        the fault injector on etcd1 failed: it exited unexpectedly
        no fault injector is running on etcd0
        no fault injector is running on the sandbox router
        no fault injector is running on this host
        ");
    }
}
