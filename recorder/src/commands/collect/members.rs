//! Samples the status and the metrics pages of running members.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use itertools::Itertools;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::discovery::member_status::{ClusterStatus, MemberStatusRow, hexadecimal};
use recorder_cluster::discovery::metrics::{self, MetricsSource, Scrape};
use recorder_cluster::discovery::query::{self, Answer};
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_cluster::transport::sockets::Sockets;
use recorder_engine::recording::samplers::raw::MemberFiles;
use recorder_system::error::{Error, OptionError, Result};
use recorder_system::printable;
use run_folder::spec::Backend;
use serde_json::json;
use tokio::time::MissedTickBehavior;

use super::write_json;
use crate::cli::collect::CollectCommand;
use crate::ui::terminal;

const INTERVAL_MIN_MS: u64 = 1_000;
/// A page has about 150 kB.
const SAMPLES_MAX: u64 = 10_000;
/// Prometheus' default.
const SCRAPE_TIMEOUT: Duration = Duration::from_secs(10);

struct Collector {
    endpoints: Vec<Endpoint>,
    sockets: Sockets,
    /// The members' names by their hexadecimal ids.
    names: BTreeMap<String, String>,
    files: MemberFiles,
}

pub(super) async fn collect(args: &CollectCommand, credentials: &Credentials) -> Result<()> {
    let samples = count_samples(args)?;
    let endpoints = addresses::parse(args.endpoints.as_deref().unwrap_or_default())?;
    let sockets = Sockets::own(addresses::access(&endpoints, credentials)?);
    let (scrapes, answers) = tokio::join!(
        locate_metrics(args, &sockets, &endpoints),
        query::ask_all(&sockets, endpoints.iter().map(|endpoint| endpoint.address))
    );
    let scrapes = scrapes?;
    let problems = metrics::problems(&scrapes).join("; ");
    if scrapes.iter().all(|(_, page)| page.is_err()) {
        return Err(Error::environment(format!("--endpoints: cannot read metrics from any member: {problems}"))
            .hint(format!("check the addresses, --cacert, --cert and --key, or {}", metrics::NEXT_STEP)));
    }
    for (endpoint, answer) in endpoints.iter().zip(&answers) {
        if let Err(problem) = answer {
            terminal::line(format_args!("warning: cannot get the status of {}: {problem}", endpoint.name));
        }
    }
    let names = save_member_list(&answers, args)?;
    let collector = Collector { endpoints, sockets, names, files: MemberFiles::new(&args.output) };
    let interval = Duration::from_millis(args.interval.0);
    terminal::line(format_args!("collecting {samples} samples over {}", args.duration));
    let pages = scrapes.iter().map(|scrape| collector.sample_metrics(scrape, samples, interval));
    let (sampled, ()) = tokio::join!(join_all(pages), collector.sample_status(samples, interval));
    collector.warn_of_missing(&sampled.into_iter().flatten().collect(), &problems);
    match collector.files.problems().first() {
        Some(problem) => Err(Error::run(format!("--output: {problem}")).hint("choose another folder")),
        None => Ok(()),
    }
}

fn count_samples(args: &CollectCommand) -> Result<u64, OptionError> {
    if args.interval.0 < INTERVAL_MIN_MS {
        return Err(OptionError::new("--interval", "is too short: scraping this often would put load on the cluster")
            .hint("use 1s or more"));
    }
    match args.duration.0 / args.interval.0 + 1 {
        1 => Err(OptionError::new("--duration", "is shorter than --interval")
            .hint("raise --duration or lower --interval to get at least two samples")),
        samples if samples > SAMPLES_MAX => {
            Err(OptionError::new("--duration", format!("would exceed the limit of {SAMPLES_MAX} samples"))
                .hint("raise --interval"))
        }
        samples => Ok(samples),
    }
}

async fn locate_metrics(args: &CollectCommand, sockets: &Sockets, endpoints: &[Endpoint]) -> Result<Vec<Scrape>> {
    let Some(named) = &args.metrics_endpoints else {
        return Ok(
            join_all(endpoints.iter().map(|endpoint| MetricsSource::new(sockets, endpoint.address).locate())).await
        );
    };
    let named = addresses::parse_metrics(named).map_err(|cause| OptionError::invalid("--metrics-endpoints", cause))?;
    metrics::fetch_named(&named, sockets.access()).await
}

/// Saves the members as `etcdctl member list -w json` prints them, and returns their names by id.
fn save_member_list(
    answers: &[std::result::Result<Answer, String>],
    args: &CollectCommand,
) -> Result<BTreeMap<String, String>> {
    let Some(list) = answers.iter().flatten().find_map(|answer| answer.list.as_ref()) else {
        return Ok(BTreeMap::new());
    };
    let members = list.members().iter().map(|member| {
        json!({"ID": member.id(), "name": member.name(), "peerURLs": member.peer_urls(), "clientURLs": member.client_urls()})
    });
    let header = json!({"cluster_id": list.header().map(|header| header.cluster_id())});
    let text = format!("{:#}\n", json!({"header": header, "members": members.collect_vec()}));
    write_json(&args.output.join("member_list.json"), text.as_bytes())?;
    let named = list.members().iter().filter(|member| !member.name().is_empty());
    Ok(named.map(|member| (hexadecimal(member.id()), printable(member.name()))).collect())
}

/// Calls `sample` at each of the times, except those that an earlier call has overrun.
async fn repeat(samples: u64, interval: Duration, mut sample: impl AsyncFnMut()) {
    let mut ticks = tokio::time::interval(interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let last = ticks.tick().await + interval * (samples - 1) as u32;
    sample().await;
    while tokio::time::Instant::now() < last {
        ticks.tick().await;
        sample().await;
    }
}

impl Collector {
    /// Saves the pages of one address. Returns the ids of the members that served them.
    async fn sample_metrics(&self, (source, first): &Scrape, samples: u64, interval: Duration) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        let mut id = first.as_ref().ok().map(|page| hexadecimal(page.member_id));
        repeat(samples, interval, async || {
            let attempt = source.attempt(SCRAPE_TIMEOUT).await;
            if let Ok(page) = &attempt.page {
                ids.insert(id.insert(hexadecimal(page.member_id)).clone());
            }
            // Before an address has responded, it is not known which member fails there.
            if let Some(id) = &id {
                let name = self.names.get(id).map(String::as_str);
                self.files.append(name.unwrap_or(id), "metrics", attempt.to_text(name).as_bytes());
            }
        })
        .await;
        ids
    }

    /// Saves one line for each sample, as `recorder status --watch --format json` prints it.
    async fn sample_status(&self, samples: u64, interval: Duration) {
        repeat(samples, interval, async || {
            let time = chrono::Utc::now();
            let answers = query::ask_all(&self.sockets, self.endpoints.iter().map(|endpoint| endpoint.address)).await;
            let rows = self.endpoints.iter().zip(answers).map(|(endpoint, answer)| {
                let name =
                    answer.as_ref().ok().and_then(|answer| self.names.get(&hexadecimal(answer.identity().member)));
                MemberStatusRow::from_answer(name.unwrap_or(&endpoint.name), endpoint.address, answer)
            });
            let status = ClusterStatus::new(time, Backend::Endpoints, String::new(), rows.collect(), &self.names);
            let line = serde_json::to_string(&status).expect("a status has only string keys") + "\n";
            self.files.append("status", "jsonl", line.as_bytes());
        })
        .await;
    }

    fn warn_of_missing(&self, sampled: &BTreeSet<String>, problems: &str) {
        let missing = self.names.iter().filter(|(id, _)| !sampled.contains(*id)).map(|(_, name)| name).join(", ");
        if !missing.is_empty() {
            let reasons = if problems.is_empty() { String::new() } else { format!(" ({problems})") };
            terminal::line(format_args!(
                "warning: no metrics collected from {missing}{reasons}; list all members in --endpoints, or {}",
                metrics::NEXT_STEP
            ));
        }
    }
}
