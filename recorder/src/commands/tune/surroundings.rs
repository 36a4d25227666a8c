//! Finds out what network and disk the trials need: as typed, as the members of `--endpoints` or `--like` measure them, or as this
//! machine has them.

use std::time::{Duration, Instant};

use diagnosis::Description;
use futures_util::future::join_all;
use recorder_cluster::access::credentials::Credentials;
use recorder_cluster::discovery::metrics::{self, MetricsSource};
use recorder_cluster::discovery::query::{self, Answer};
use recorder_cluster::transport::addresses::{self, Endpoint};
use recorder_cluster::transport::sockets::Sockets;
use recorder_system::address::Address;
use recorder_system::error::{Error, OptionError, Result};
use run_folder::sample::etcd::WAL_FSYNC;
use telemetry::metrics::probers::Probers;
use telemetry::metrics::samples_with_prefix;
use telemetry::parse_version;

use crate::cli::TuneCommand;
use crate::commands::like::RTT_US_MIN;
use crate::commands::{block_on, doctor};
use crate::plan::tune::Surroundings;
use crate::ui::terminal;

/// Time limit for an answer of a member.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// Connections to each member, where they have to show the round-trip time.
const CONNECTIONS: usize = 5;
const FROM_PROBES: &str = "slowest link, from etcd's peer metrics";

/// Network and disk, with their sources in words.
#[derive(Debug)]
pub(super) struct Found {
    pub(super) surroundings: Surroundings,
    pub(super) network: String,
    pub(super) disk: String,
}

/// Finds out the network and the disk. Must be called while the process has a single thread; it has one again afterwards.
pub(super) fn find(typed: &TuneCommand, like: Option<&Description>) -> Result<Found> {
    let rtt_us = typed.rtt.map(|rtt| rtt.0);
    let jitter_us = typed.jitter.unwrap_or_default().0;
    let asked_fsync_us = typed.fsync.map(|fsync| fsync.0);
    let named = typed.places.external.metrics_endpoints()?;
    let seen = typed
        .places
        .endpoints
        .as_ref()
        .map(|text| look(&addresses::parse(text)?, named.as_deref(), &typed.places.credentials))
        .transpose()?;
    let like_rtt_us = like.and_then(|like| longest_us(like.round_trips_s.values().copied()));
    let like_fsync_us = like.and_then(|like| longest_us(like.members.iter().filter_map(|member| member.fsync_s)));
    let (rtt_us, of_network) = match (rtt_us, &seen, like_rtt_us) {
        (Some(rtt_us), ..) => (rtt_us, "as specified"),
        (None, Some(seen), _) => (seen.rtt_us, seen.rtt_source),
        (None, None, Some(rtt_us)) => (rtt_us, FROM_PROBES),
        (None, None, None) => {
            return Err(OptionError::new("--like", "found no peer round-trip times in the given files")
                .hint("set the round-trip time with --rtt")
                .into());
        }
    };
    if jitter_us > rtt_us {
        return Err(OptionError::new("--jitter", "is larger than the round-trip time").hint("lower --jitter").into());
    }
    let own_us = doctor::fsync_us(&typed.places)?;
    let (fsync_us, of_disk) = match (asked_fsync_us, seen.and_then(|seen| seen.fsync_us).or(like_fsync_us)) {
        (Some(fsync_us), _) => (fsync_us, "as specified"),
        (None, Some(fsync_us)) => (fsync_us, "mean of the slowest member"),
        (None, None) => (own_us, "measured on this machine"),
    };
    if own_us > fsync_us {
        terminal::line(format_args!(
            "warning: fsync takes {} here but {} on your cluster, so the trials will be slower than the real cluster; \
             use a --dir on a faster disk",
            duration(own_us),
            duration(fsync_us)
        ));
    }
    let jitter = if jitter_us > 0 { format!(" ± {}", duration(jitter_us)) } else { String::new() };
    Ok(Found {
        network: format!("{}{jitter} round trip ({of_network})", duration(rtt_us)),
        disk: format!("{} fsync ({of_disk})", duration(fsync_us)),
        surroundings: Surroundings {
            rtt_us: if rtt_us < RTT_US_MIN { 0 } else { rtt_us },
            jitter_us,
            fsync_us,
            added_fsync_us: fsync_us.saturating_sub(own_us),
        },
    })
}

fn duration(us: u64) -> String {
    terminal_text::duration(us as f64 / 1e6)
}

/// What the members of a cluster show.
#[derive(Debug)]
struct Seen {
    rtt_us: u64,
    rtt_source: &'static str,
    fsync_us: Option<u64>,
}

/// Asks each member for its metrics. Where they do not tell the round-trip time, some connections do.
fn look(endpoints: &[Endpoint], named: Option<&[Endpoint]>, credentials: &Credentials) -> Result<Seen> {
    let sockets = &Sockets::own(addresses::access(endpoints, credentials)?);
    block_on(async {
        let pages = fetch_pages(sockets, endpoints, named).await?;
        let answered: Vec<&str> = pages.iter().map(String::as_str).collect();
        let fsync_us = longest_us(answered.iter().flat_map(|page| means_s(page, WAL_FSYNC)));
        if let Some(rtt_us) = peer_round_trip_us(sockets, endpoints, &answered).await {
            return Ok(Seen { rtt_us, rtt_source: FROM_PROBES, fsync_us });
        }
        let connected = join_all(endpoints.iter().map(|endpoint| connect_us(endpoint.address))).await;
        let rtt_us = connected.into_iter().flatten().max().ok_or_else(|| {
            let names: Vec<_> = endpoints.iter().map(|endpoint| endpoint.name.as_str()).collect();
            Error::environment(format!("--endpoints: cannot connect to {}", names.join(", ")))
                .hint("check the addresses and that etcd is running")
        })?;
        Ok(Seen { rtt_us, rtt_source: "from this machine to the farthest member", fsync_us })
    })
}

/// Returns the round-trip time of the slowest link that the metrics pages have measured.
async fn peer_round_trip_us(sockets: &Sockets, endpoints: &[Endpoint], pages: &[&str]) -> Option<u64> {
    let answers = query::ask_all(sockets, endpoints.iter().map(|endpoint| endpoint.address)).await;
    let probers = probers(&answers.iter().flatten().collect::<Vec<_>>());
    let rtt_us = longest_us(pages.iter().flat_map(|page| probers.unwrap_or_default().round_trips_s(page)))?;
    if probers.is_none() {
        let problem = answers.iter().find_map(|answer| answer.as_ref().err());
        terminal::line(format_args!(
            "warning: cannot get the members' version and peer URLs ({}), so the round-trip time may be \
             overestimated; if you know it, use --rtt instead of --endpoints",
            problem.map_or("no member list was returned", String::as_str)
        ));
    }
    Some(rtt_us)
}

/// Reads the versions and peer URLs that members report; `None` if none lists the members.
fn probers(answers: &[&Answer]) -> Option<Probers> {
    let list = answers.iter().find_map(|answer| answer.list.as_ref())?;
    let mut peer_urls = list.members().iter().flat_map(|member| member.peer_urls());
    let oldest = answers.iter().map(|answer| parse_version(answer.status.version())).min()?;
    Some(Probers::new(peer_urls.all(|url| url.starts_with("https://")), oldest))
}

fn longest_us(times_s: impl Iterator<Item = f64>) -> Option<u64> {
    times_s.map(|time_s| (time_s * 1e6) as u64).max()
}

/// Returns the members' metrics pages, and warns of pages that cannot be read.
async fn fetch_pages(sockets: &Sockets, endpoints: &[Endpoint], named: Option<&[Endpoint]>) -> Result<Vec<String>> {
    let scrapes = match named {
        Some(named) => metrics::fetch_named(named, sockets.access()).await?,
        None => join_all(endpoints.iter().map(|endpoint| MetricsSource::new(sockets, endpoint.address).locate())).await,
    };
    let problems = metrics::problems(&scrapes);
    if !problems.is_empty() {
        let consequence = if problems.len() < scrapes.len() {
            "the trials may underestimate disk or network latency"
        } else {
            "disk and network latency are measured from this machine instead"
        };
        terminal::line(format_args!(
            "warning: cannot read member metrics ({}), so {consequence}; {}",
            problems.join("; "),
            metrics::NEXT_STEP
        ));
    }
    Ok(scrapes.iter().flat_map(|(_, page)| page).map(|page| page.text.clone()).collect())
}

/// Returns the mean of each histogram of a metric, in seconds. Those without a value are left out.
fn means_s(page: &str, metric: &str) -> Vec<f64> {
    let samples: Vec<_> = samples_with_prefix(page, metric).collect();
    let sums = samples.iter().filter(|sample| sample.name.ends_with("_sum"));
    sums.filter_map(|sum| {
        let count = samples.iter().find(|count| count.name.ends_with("_count") && count.labels().eq(sum.labels()))?;
        (count.value > 0.0).then(|| sum.value / count.value)
    })
    .collect()
}

/// Returns the median time of some connections to a member.
async fn connect_us(address: Address) -> Option<u64> {
    let mut times_us = Vec::new();
    for _ in 0..CONNECTIONS {
        let began = Instant::now();
        tokio::time::timeout(ANSWER_MAX, Sockets::default().connect(address.tcp()?)).await.ok()?.ok()?;
        times_us.push(began.elapsed().as_micros() as u64);
    }
    times_us.sort_unstable();
    Some(times_us[CONNECTIONS / 2])
}

#[cfg(test)]
mod tests {
    use run_folder::sample::etcd::PEER_RTT;

    use super::*;

    #[test]
    fn the_mean_of_each_link_is_read() {
        let page = "etcd_network_peer_round_trip_time_seconds_bucket{To=\"a\",le=\"0.1\"} 3\n\
                    etcd_network_peer_round_trip_time_seconds_sum{To=\"a\"} 0.06\n\
                    etcd_network_peer_round_trip_time_seconds_count{To=\"a\"} 3\n\
                    etcd_network_peer_round_trip_time_seconds_sum{To=\"b\"} 0\n\
                    etcd_network_peer_round_trip_time_seconds_count{To=\"b\"} 0\n\
                    etcd_disk_wal_fsync_duration_seconds_sum 0.5\n\
                    etcd_disk_wal_fsync_duration_seconds_count 100\n";
        assert_eq!((means_s(page, PEER_RTT), means_s(page, WAL_FSYNC)), (vec![0.02], vec![0.005]));
    }
}
