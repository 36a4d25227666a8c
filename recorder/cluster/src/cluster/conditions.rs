//! Places the leader, and confirms standing conditions by measurements that do not depend on their mechanisms.

use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use itertools::Itertools;
use recorder_system::address::Address;
use recorder_system::error::{Error, Result};
use recorder_system::etcd_flags::NO_FSYNC;
use run_folder::manifest::{MeasuredConditions, MeasuredFsync, MeasuredRoundTrip};
use run_folder::sample::etcd::WAL_FSYNC;
use run_folder::spec::{CLIENTS, Maintenance, us_as_typed};
use telemetry::metrics::samples_with_prefix;

use super::{Cluster, Member};
use crate::discovery::metrics::MetricsSource;
use crate::transport::client::{client, within};
use crate::transport::sockets::Sockets;

/// Connections across each link. The fastest counts, because a busy machine only adds time.
const CONNECTIONS: usize = 5;
/// Leases that are granted and revoked through each member: writes that leave no key.
const LEASES: usize = 2;
const LEASE_TTL_S: i64 = 60;
/// Time limit for a request, and for placing the leader.
const TIMEOUT: Duration = Duration::from_secs(30);
const LEADER_POLL: Duration = Duration::from_millis(100);
/// A measured time must be at least this share of the requested one.
const SHARE_MIN: f64 = 0.95;
/// A round trip may take this multiple of its time, plus [`SLACK_US`].
const SHARE_MAX: f64 = 1.5;
const SLACK_US: f64 = 20_000.0;

impl Cluster {
    /// Measures the standing conditions and places the leader. Fails if a condition is not confirmed.
    pub async fn establish_conditions(&mut self) -> Result<()> {
        if !self.conditions.is_empty() && self.measured_conditions.is_none() {
            let round_trips = self.measure_round_trips().await?;
            let fsyncs = self.measure_fsyncs().await?;
            self.measured_conditions = Some(MeasuredConditions { round_trips, fsyncs });
        }
        self.place_leader().await
    }

    /// Returns the standing round-trip time to a member from another one, or from the clients.
    pub fn round_trip_us(&self, from: Option<usize>, to: usize) -> u64 {
        self.conditions.round_trip_us(self.host_name(from.or(self.client_member)), &self.members[to].name)
    }

    fn host_name(&self, member: Option<usize>) -> &str {
        member.map_or(CLIENTS, |member| &self.members[member].name)
    }

    async fn place_leader(&mut self) -> Result<()> {
        let wanted = self.conditions.leader.as_ref();
        let Some(member) = self.members.iter().position(|member| Some(&member.name) == wanted) else { return Ok(()) };
        let deadline = Instant::now() + TIMEOUT;
        while self.leader().await? != Some(member) {
            // A transfer fails while the member is catching up.
            if let Err(problem) = self.maintain(Maintenance::MoveLeader, member).await?.seen {
                if Instant::now() > deadline {
                    return Err(Error::run(format!("--leader: cannot transfer leadership: {problem}"))
                        .hint("try a longer election timeout"));
                }
                tokio::time::sleep(LEADER_POLL).await;
            }
        }
        self.wait_until_ready().await
    }

    async fn measure_round_trips(&self) -> Result<Vec<MeasuredRoundTrip>> {
        let members = 0..self.members.len();
        let links = members.clone().map(Some).chain([None]).cartesian_product(members);
        let links = links.filter(|(from, to)| from.is_none_or(|from| from < *to) && self.round_trip_us(*from, *to) > 0);
        try_join_all(links.map(|(from, to)| self.measure_round_trip(from, to))).await
    }

    async fn measure_round_trip(&self, from: Option<usize>, to: usize) -> Result<MeasuredRoundTrip> {
        let location = from.map_or(&self.client, |from| &self.members[from].location);
        let sockets = location.sockets().clone();
        let address = self.members[to].peer_address;
        let connecting = location.run(async move {
            let mut times_us = Vec::new();
            for _ in 0..CONNECTIONS {
                times_us.extend(sockets.time_connect(address, TIMEOUT).await.ok()?.1);
            }
            times_us.into_iter().reduce(f64::min)
        });
        let ends = [self.host_name(from), self.host_name(Some(to))].map(str::to_owned);
        let asked_us = self.round_trip_us(from, to);
        let jitter_us = self.conditions.rtt_jitter_us as f64;
        let expected = SHARE_MIN * asked_us as f64 - jitter_us..=SHARE_MAX * asked_us as f64 + jitter_us + SLACK_US;
        let measured = connecting.await?;
        match measured.filter(|measured_us| expected.contains(measured_us)) {
            Some(measured_us) => Ok(MeasuredRoundTrip { ends, asked_us, measured_us }),
            None => Err(round_trip_not_confirmed(&ends, measured, asked_us)),
        }
    }

    /// Measures the members with a disk latency, and adds a note about those that acknowledge writes without an fsync.
    async fn measure_fsyncs(&mut self) -> Result<Vec<MeasuredFsync>> {
        let slowed = self.members.iter().map(|member| (member, self.conditions.disk_latency_us(&member.name)));
        let slowed = slowed.filter(|(_, added_us)| *added_us > 0);
        let measured = try_join_all(slowed.clone().map(|(member, added_us)| measure_fsync(member, added_us))).await?;
        let idle =
            slowed.zip(&measured).filter(|(_, fsync)| fsync.is_none()).map(|((member, _), _)| &member.name).join(", ");
        if !idle.is_empty() {
            self.setup_notes.push(format!(
                "--disk-latency has no effect on {idle}: etcd made no fsync call for its writes, as with --{NO_FSYNC}"
            ));
        }
        Ok(measured.into_iter().flatten().collect())
    }
}

async fn measure_fsync(member: &Member, added_us: u64) -> Result<Option<MeasuredFsync>> {
    let measured = member.request(mean_fsync_us).await?.map_err(|problem| {
        Error::run(format!("cannot confirm --disk-latency on {}: {problem}", member.name)).hint("try a lower latency")
    })?;
    if let Some(measured_us) = measured.filter(|measured_us| *measured_us < SHARE_MIN * added_us as f64) {
        return Err(Error::run(format!(
            "cannot confirm that --disk-latency {} is in effect: an fsync on {} took only {:.1} ms",
            us_as_typed(added_us),
            member.name,
            measured_us / 1e3
        ))
        .hint(format!(
            "check that --etcd names etcd itself, and that no flag such as --{NO_FSYNC} skips its fsync calls"
        )));
    }
    Ok(measured.map(|measured_us| MeasuredFsync { member: member.name.clone(), added_us, measured_us }))
}

/// Returns the mean time of the member's fsync calls during a few writes, by its histogram; `None` if it made none.
async fn mean_fsync_us(sockets: Sockets, address: Address) -> std::result::Result<Option<f64>, String> {
    let source = MetricsSource::new(&sockets, address);
    let mut client = client(&sockets, address).await.map_err(|error| error.one_line())?;
    let before = source.fetch(TIMEOUT).await?.text;
    for _ in 0..LEASES {
        let lease = within(TIMEOUT, client.lease_grant(LEASE_TTL_S, None)).await?;
        within(TIMEOUT, client.lease_revoke(lease.id())).await?;
    }
    let after = source.fetch(TIMEOUT).await?.text;
    let [sum_s, count] = ["_sum", "_count"].map(|suffix| fsync_total(&after, suffix) - fsync_total(&before, suffix));
    Ok((count > 0.0).then(|| sum_s / count * 1e6))
}

fn fsync_total(page: &str, suffix: &str) -> f64 {
    samples_with_prefix(page, WAL_FSYNC).filter(|sample| sample.name.ends_with(suffix)).map(|sample| sample.value).sum()
}

fn round_trip_not_confirmed(ends: &[String], measured_us: Option<f64>, asked_us: u64) -> Error {
    let result = measured_us.map_or("did not finish".to_owned(), |us| format!("took {:.1} ms", us / 1e3));
    Error::run(format!(
        "cannot confirm that --rtt {} is in effect: a TCP connect from {} {result}",
        us_as_typed(asked_us),
        ends.join(" to ")
    ))
    .hint("try again when the machine is less busy")
}
