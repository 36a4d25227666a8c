//! Finds and fetches the members' `/metrics` pages. Each page names its member, whichever address served it.

mod configured;

use std::error::Error as StdError;
use std::future::ready;
use std::time::{Duration, Instant};

use chrono::{DateTime, SecondsFormat, Utc};
use futures_util::future::join_all;
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use telemetry::metrics::{Metric, samples_with_prefix};

use crate::access::Access;
use crate::access::TlsProblem;
use crate::transport::addresses::{self, Endpoint};
use crate::transport::http;
use crate::transport::sockets::Sockets;

/// Time limit for a page before a run.
const LOCATE_TIMEOUT: Duration = Duration::from_secs(5);

/// What to do when metrics cannot be read.
pub const NEXT_STEP: &str = "set --metrics-endpoints to the members' --listen-metrics-urls";

/// A source with its page, or the reason why there is none.
pub type Scrape = (MetricsSource, std::result::Result<MetricsPage, String>);

/// An address that serves metrics.
#[derive(Debug, Clone)]
pub struct MetricsSource {
    sockets: Sockets,
    address: Address,
    /// Index of the member whose client address it is, or was found by.
    pub endpoint: Option<usize>,
    /// Id of that member, where it is known.
    expected_id: Option<u64>,
}

/// The metrics of one member, in Prometheus' text format.
#[derive(Debug, Clone)]
pub struct MetricsPage {
    /// etcd's id of the member.
    pub member_id: u64,
    /// The page.
    pub text: String,
}

/// A request for a page, with its time.
#[derive(Debug)]
pub struct Attempt {
    /// The page, or the reason why there is none.
    pub page: std::result::Result<MetricsPage, String>,
    time: DateTime<Utc>,
    /// How long the response took.
    pub duration: Duration,
}

impl Attempt {
    /// Returns the text in which it is saved for `analyze diagnose`.
    pub fn to_text(&self, member: Option<&str>) -> String {
        let time = self.time.to_rfc3339_opts(SecondsFormat::Millis, true);
        let scrape = telemetry::metrics::Scrape { time, member: member.map(str::to_owned) };
        scrape.with_page(self.page.as_ref().ok().map(|page| page.text.as_str()), self.duration.as_secs_f64())
    }
}

impl MetricsSource {
    /// Returns the source at an address.
    pub fn new(sockets: &Sockets, address: Address) -> Self {
        Self { sockets: sockets.clone(), address, endpoint: None, expected_id: None }
    }

    /// Returns the source at a member's client address.
    pub(crate) fn for_member(index: usize, member_id: u64, sockets: &Sockets, address: Address) -> Self {
        Self {
            endpoint: Some(index),
            expected_id: Some(member_id).filter(|id| *id != 0),
            ..Self::new(sockets, address)
        }
    }

    fn at_endpoint(endpoint: &Endpoint, members: &Access) -> Result<Self> {
        let access = addresses::access(std::slice::from_ref(endpoint), members.given_credentials())?;
        Ok(Self::new(&Sockets::own(access), endpoint.address))
    }

    /// Fetches the page. The error names the address.
    pub(crate) async fn fetch(&self, timeout: Duration) -> std::result::Result<MetricsPage, String> {
        self.fetch_with_pause(timeout, ready(())).await
    }

    async fn fetch_with_pause(
        &self,
        timeout: Duration,
        pause: impl Future<Output = ()>,
    ) -> std::result::Result<MetricsPage, String> {
        let request = http::get_with_pause(&self.sockets, self.address, "/metrics", pause);
        let page = match tokio::time::timeout(timeout, request).await {
            Ok(Ok(response)) if response.status().is_success() => MetricsPage::parse(response.body()),
            Ok(Ok(response)) => Err(format!("HTTP status {}", response.status())),
            Ok(Err(error)) => Err(describe(&*error)),
            Err(_) => Err(format!("no response within {} s", timeout.as_secs())),
        };
        page.map_err(|problem| format!("{}: {problem}", self.address))
    }

    /// Fetches the page, and notes when and for how long.
    pub async fn attempt(&self, timeout: Duration) -> Attempt {
        self.attempt_with_pause(timeout, ready(())).await
    }

    /// As [`Self::attempt`], but awaits `pause` once the response has begun. The pause is not part of the duration.
    pub async fn attempt_with_pause(&self, timeout: Duration, pause: impl Future<Output = ()>) -> Attempt {
        let time = Utc::now();
        let started = Instant::now();
        let mut paused = Duration::ZERO;
        let timed_pause = async {
            let pause_started = Instant::now();
            pause.await;
            paused = pause_started.elapsed();
        };
        let page = self.fetch_with_pause(timeout, timed_pause).await;
        Attempt { page, time, duration: started.elapsed() - paused }
    }

    /// Fetches the page from a member's client address, or else from where its process is configured to serve it.
    pub async fn locate(self) -> Scrape {
        let result = self.fetch(LOCATE_TIMEOUT).await;
        if result.is_err() {
            // A candidate that does not work is no error: the problem with the client address is reported.
            let configured = configured::metrics_endpoints(self.address);
            for candidate in configured.iter().flat_map(|endpoint| Self::at_endpoint(endpoint, self.sockets.access())) {
                if let Ok(page) = candidate.fetch(LOCATE_TIMEOUT).await
                    && self.expected_id.is_none_or(|id| id == page.member_id)
                {
                    return (Self { endpoint: self.endpoint, ..candidate }, Ok(page));
                }
            }
        }
        (self, result)
    }
}

/// Fetches the pages of `--metrics-endpoints`. Fails if none can be read.
pub async fn fetch_named(endpoints: &[Endpoint], members: &Access) -> Result<Vec<Scrape>> {
    let sources =
        endpoints.iter().map(|endpoint| MetricsSource::at_endpoint(endpoint, members)).collect::<Result<Vec<_>>>()?;
    let pages = join_all(sources.iter().map(|source| source.fetch(LOCATE_TIMEOUT))).await;
    let scrapes: Vec<_> = sources.into_iter().zip(pages).collect();
    if scrapes.iter().all(|(_, page)| page.is_err()) {
        return Err(Error::environment(format!(
            "--metrics-endpoints: none of the endpoints returned etcd metrics ({})",
            problems(&scrapes).join("; ")
        ))
        .hint("use the addresses in the members' --listen-metrics-urls"));
    }
    Ok(scrapes)
}

/// Returns why pages could not be read.
pub fn problems(scrapes: &[Scrape]) -> Vec<&str> {
    scrapes.iter().filter_map(|(_, page)| page.as_ref().err().map(String::as_str)).collect()
}

/// Returns the warning for members without metrics.
pub fn missing_warning(members: &[String], problems: &[&str]) -> String {
    let reasons = if problems.is_empty() { String::new() } else { format!(" ({})", problems.join("; ")) };
    format!(
        "cannot read metrics from {}{reasons}, so their disk and network latencies are unknown; {NEXT_STEP}",
        members.join(", ")
    )
}

/// Returns the cause of a failed HTTP request in few words.
pub fn describe(error: &(dyn StdError + 'static)) -> String {
    let mut causes = std::iter::successors(Some(error), |&error| error.source());
    match causes.find_map(|cause| cause.downcast_ref::<std::io::Error>()) {
        Some(error) => {
            TlsProblem::from_io(error).map_or_else(|| error.kind().to_string(), |tls| Error::from(tls).one_line())
        }
        None if error.is::<hyper::Error>() => "no valid HTTP/1.1 response".to_owned(),
        None => error.to_string(),
    }
}

impl MetricsPage {
    fn parse(body: &[u8]) -> std::result::Result<Self, String> {
        // The strict conversion is much faster.
        let text = String::from_utf8(body.to_vec()).unwrap_or_else(|_| String::from_utf8_lossy(body).into_owned());
        let ids = samples_with_prefix(&text, Metric::ServerId.name()).filter_map(|sample| sample.label("server_id"));
        match ids.filter_map(telemetry::parse_id).collect::<Vec<_>>()[..] {
            [member_id] => Ok(Self { member_id, text }),
            [] => Err("the response contains no metrics from an etcd member".to_owned()),
            _ => Err("the response contains metrics from several members".to_owned()),
        }
    }

    /// Returns the value of a metric without labels.
    pub fn value(&self, metric: &str) -> Option<f64> {
        samples_with_prefix(&self.text, metric).find(|sample| sample.name == metric).map(|sample| sample.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_belongs_to_exactly_one_member() {
        let id = "etcd_server_id{server_id=\"8e9e05c52164694d\"} 1\n";
        let page = MetricsPage::parse(format!("# TYPE a gauge\na_b 1\na 2.5e+03\nb NaN\n{id}").as_bytes()).unwrap();
        assert_eq!(page.member_id, 0x8e9e_05c5_2164_694d);
        assert_eq!(["a", "b", "c"].map(|metric| page.value(metric)), [Some(2500.0), None, None]);
        assert!(MetricsPage::parse(b"go_goroutines 7\n\xff").unwrap_err().contains("no metrics"));
        assert!(MetricsPage::parse(id.repeat(2).as_bytes()).unwrap_err().contains("several"));
    }
}
