//! Finds out what network and disk the trials need: as typed, as the members of `--endpoints` measure them, or as this
//! machine has them.

use std::time::{Duration, Instant};

use futures_util::future::join_all;
use run_folder::sample::etcd::{PEER_RTT, WAL_FSYNC};

use crate::cli::TuneCommand;
use crate::cluster::address::Address;
use crate::cluster::addresses::{self, Endpoint};
use crate::cluster::sockets::Sockets;
use crate::commands::{block_on, doctor};
use crate::plan::tune::Surroundings;
use crate::recording::samplers::metrics_page;
use crate::system::error::{Error, Result};
use crate::system::terminal;
use crate::system::units;

/// Time limit for an answer of a member.
const ANSWER_MAX: Duration = Duration::from_secs(5);
/// Connections to each member, where they have to show the round-trip time.
const CONNECTIONS: usize = 5;
/// The sandbox's own network is as fast as this.
const RTT_US_MIN: u64 = 1_000;

/// Network and disk, with their sources in words.
#[derive(Debug)]
pub(super) struct Found {
    pub(super) surroundings: Surroundings,
    pub(super) network: String,
    pub(super) disk: String,
}

/// Finds out the network and the disk. Must be called while the process has a single thread; it has one again afterwards.
pub(super) fn find(typed: &TuneCommand) -> Result<Found> {
    let time_us =
        |option: &str, text: &Option<String>| text.as_ref().map(|text| units::time_us(option, text)).transpose();
    let (rtt_us, jitter_us) = (time_us("--rtt", &typed.rtt)?, time_us("--jitter", &typed.jitter)?.unwrap_or(0));
    let asked_fsync_us = time_us("--fsync", &typed.fsync)?;
    let seen = typed.places.endpoints.as_ref().map(|text| look(&addresses::parse(text)?)).transpose()?;
    let (rtt_us, of_network) = match (rtt_us, &seen) {
        (Some(rtt_us), _) => (rtt_us, "as given"),
        (None, Some(seen)) => (seen.rtt_us, seen.rtt_source),
        (None, None) => return Err(Error::usage("--rtt or --endpoints has to say what the network is like")),
    };
    if jitter_us > rtt_us {
        return Err(Error::usage("--jitter is larger than the round-trip time"));
    }
    let own_us = doctor::fsync_ms(&typed.places.dir).map_or(0, |ms| (1000.0 * ms) as u64);
    let (fsync_us, of_disk) = match (asked_fsync_us, seen.and_then(|seen| seen.fsync_us)) {
        (Some(fsync_us), _) => (fsync_us, "as given"),
        (None, Some(fsync_us)) => (fsync_us, "the slowest member's mean"),
        (None, None) => (own_us, "this machine's"),
    };
    if own_us > fsync_us {
        terminal::line(format_args!(
            "warning: an fsync takes {} here, longer than the {} of the members, so the trials are slower than they are; choose \
             --dir on a faster disk",
            in_ms(own_us),
            in_ms(fsync_us)
        ));
    }
    let jitter = if jitter_us > 0 { format!(" ± {}", in_ms(jitter_us)) } else { String::new() };
    Ok(Found {
        network: format!("{}{jitter} round trip ({of_network})", in_ms(rtt_us)),
        disk: format!("{} fsync ({of_disk})", in_ms(fsync_us)),
        surroundings: Surroundings {
            rtt_us: if rtt_us < RTT_US_MIN { 0 } else { rtt_us },
            jitter_us,
            fsync_us,
            added_fsync_us: fsync_us.saturating_sub(own_us),
        },
    })
}

fn in_ms(us: u64) -> String {
    match us {
        0..10_000 => format!("{:.1} ms", us as f64 / 1e3),
        _ => format!("{:.0} ms", us as f64 / 1e3),
    }
}

/// What the members of a cluster show.
#[derive(Debug)]
struct Seen {
    rtt_us: u64,
    rtt_source: &'static str,
    fsync_us: Option<u64>,
}

/// Asks each member for its metrics. Where they do not tell the round-trip time, some connections do.
fn look(endpoints: &[Endpoint]) -> Result<Seen> {
    let sockets = &Sockets::own(addresses::access(endpoints)?);
    block_on(async {
        let pages = join_all(endpoints.iter().map(|endpoint| page(sockets, endpoint.address))).await;
        let answered: Vec<&str> = pages.iter().flatten().map(String::as_str).collect();
        let slowest_us = |metric: &str| {
            let means_us = answered.iter().flat_map(|page| means_s(page, metric)).map(|mean_s| (mean_s * 1e6) as u64);
            means_us.max()
        };
        let fsync_us = slowest_us(WAL_FSYNC);
        if let Some(rtt_us) = slowest_us(PEER_RTT) {
            return Ok(Seen { rtt_us, rtt_source: "the members' own measurement, the slowest link's mean", fsync_us });
        }
        let connected = join_all(endpoints.iter().map(|endpoint| connect_us(endpoint.address))).await;
        let rtt_us = connected.into_iter().flatten().max().ok_or_else(|| {
            let names: Vec<_> = endpoints.iter().map(|endpoint| endpoint.name.as_str()).collect();
            Error::environment(format!("--endpoints: {} does not answer; is etcd running there?", names.join(", ")))
        })?;
        Ok(Seen { rtt_us, rtt_source: "from this machine to the farthest member", fsync_us })
    })
}

async fn page(sockets: &Sockets, address: Address) -> Option<String> {
    tokio::time::timeout(ANSWER_MAX, metrics_page::fetch(sockets, address)).await.ok()?.ok()
}

/// Returns the mean of each histogram of a metric, in seconds. Those without a value are left out.
fn means_s(page: &str, metric: &str) -> Vec<f64> {
    let entries: Vec<_> = metrics_page::entries(page).collect();
    let of =
        |suffix: &'static str| entries.iter().filter(move |entry| entry.metric.strip_prefix(metric) == Some(suffix));
    let count = |label| of("_count").find(|count| count.label == label).map(|count| count.value);
    let sums = of("_sum").filter_map(|sum| Some(sum.value / count(sum.label).filter(|count| *count > 0.0)?));
    sums.collect()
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
    use super::*;

    #[test]
    fn the_mean_of_each_link_is_read() {
        let page = "etcd_network_peer_round_trip_time_seconds_bucket{To=a,le=0.1} 3\n\
                    etcd_network_peer_round_trip_time_seconds_sum{To=a} 0.06\n\
                    etcd_network_peer_round_trip_time_seconds_count{To=a} 3\n\
                    etcd_network_peer_round_trip_time_seconds_sum{To=b} 0\n\
                    etcd_network_peer_round_trip_time_seconds_count{To=b} 0\n\
                    etcd_disk_wal_fsync_duration_seconds_sum 0.5\n\
                    etcd_disk_wal_fsync_duration_seconds_count 100\n";
        assert_eq!((means_s(page, PEER_RTT), means_s(page, WAL_FSYNC)), (vec![0.02], vec![0.005]));
    }
}
