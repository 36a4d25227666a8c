//! Standing conditions of a cluster: zones, round trips, slow disks and the leader's place. Faults add to them.

use std::fmt;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use super::us_as_typed;

/// The host of the clients. The other hosts are the members.
pub const CLIENTS: &str = "clients";

/// What holds from the start of a cluster to its end.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Conditions {
    /// No host is in two of them.
    pub zones: Vec<Zone>,
    /// Of several that cover a link, the most specific one applies, and of those the last.
    pub round_trips: Vec<RoundTrip>,
    /// Random deviation of each round trip above 0, plus or minus.
    pub rtt_jitter_us: u64,
    /// Likewise, the most specific one applies.
    pub disk_latencies: Vec<DiskLatency>,
    /// The member that leads at the start.
    pub leader: Option<String>,
}

/// The congestion control that a run asks of TCP.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum, IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum CongestionControl {
    /// The default of most Linux distributions; slows down when packets are lost
    #[default]
    Cubic,
    /// Paces by the measured bandwidth, and tolerates more loss
    Bbr,
    /// The classic algorithm
    Reno,
    /// Whatever this machine uses
    Host,
}

impl CongestionControl {
    /// Returns the kernel's name for the algorithm; `None` for the host's.
    pub fn algorithm(self) -> Option<&'static str> {
        (self != Self::Host).then(|| self.into())
    }
}

/// A named group of hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Zone {
    /// Its name.
    pub name: String,
    /// Names of members, or [`CLIENTS`].
    pub hosts: Vec<String>,
}

/// The round-trip time of some links.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoundTrip {
    /// Two zones or hosts; absent for all links between different zones.
    pub ends: Option<[String; 2]>,
    /// Half of it is added in each direction.
    pub time_us: u64,
}

/// Time that is added to each fsync of some members.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskLatency {
    /// A zone or a member; absent for all members.
    pub place: Option<String>,
    /// The added time.
    pub time_us: u64,
}

impl Zone {
    /// Returns its hosts without the clients.
    pub fn members(&self) -> impl Iterator<Item = &String> {
        self.hosts.iter().filter(|host| *host != CLIENTS)
    }
}

impl Conditions {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns the round-trip time between two hosts.
    pub fn round_trip_us(&self, one: &str, other: &str) -> u64 {
        self.round_trip_index(one, other).map_or(0, |index| self.round_trips[index].time_us)
    }

    /// Returns the position of the entry in `round_trips` that applies to a link.
    pub fn round_trip_index(&self, one: &str, other: &str) -> Option<usize> {
        let ranked = self.round_trips.iter().enumerate().filter_map(|(index, round_trip)| {
            let rank = match &round_trip.ends {
                None => self.are_in_different_zones(one, other).then_some(0),
                Some([first, second]) => [(one, other), (other, one)]
                    .into_iter()
                    .filter_map(|(one, other)| Some(self.specificity(first, one)? + self.specificity(second, other)?))
                    .max(),
            };
            Some((rank?, index))
        });
        ranked.max().filter(|_| one != other).map(|(_, index)| index)
    }

    /// Returns the time that is added to a member's fsync calls.
    pub fn disk_latency_us(&self, member: &str) -> u64 {
        self.disk_latency_index(member).map_or(0, |index| self.disk_latencies[index].time_us)
    }

    /// Returns the position of the entry in `disk_latencies` that applies to a member.
    pub fn disk_latency_index(&self, member: &str) -> Option<usize> {
        let ranked = self.disk_latencies.iter().enumerate().filter_map(|(index, latency)| {
            Some((latency.place.as_ref().map_or(Some(0), |place| self.specificity(place, member))?, index))
        });
        ranked.max().map(|(_, index)| index)
    }

    /// Whether the clients are in a zone, or at the end of a round trip.
    pub fn places_clients(&self) -> bool {
        let mut ends = self.round_trips.iter().flat_map(|round_trip| round_trip.ends.iter().flatten());
        self.zone_name(CLIENTS).is_some() || ends.any(|end| end == CLIENTS)
    }

    /// Returns the options of `recorder run` that set them, without dashes.
    pub fn options(&self) -> Vec<(&'static str, String)> {
        let options = [
            ("zone", join(&self.zones)),
            ("rtt", join(&self.round_trips)),
            ("rtt-jitter", if self.rtt_jitter_us > 0 { us_as_typed(self.rtt_jitter_us) } else { String::new() }),
            ("disk-latency", join(&self.disk_latencies)),
            ("leader", self.leader.clone().unwrap_or_default()),
        ];
        options.into_iter().filter(|(_, value)| !value.is_empty()).collect()
    }

    fn zone_name(&self, host: &str) -> Option<&str> {
        self.zones.iter().find(|zone| zone.hosts.iter().any(|known| known == host)).map(|zone| zone.name.as_str())
    }

    /// Returns 2 if `place` is the host, and 1 if it is its zone.
    fn specificity(&self, place: &str, host: &str) -> Option<u8> {
        if place == host { Some(2) } else { (self.zone_name(host) == Some(place)).then_some(1) }
    }

    /// A member without a zone is a zone by itself. Clients without one are next to every member.
    fn are_in_different_zones(&self, one: &str, other: &str) -> bool {
        let zones = [one, other].map(|host| self.zone_name(host).unwrap_or(host));
        zones[0] != zones[1] && !zones.contains(&CLIENTS)
    }
}

fn join(values: &[impl ToString]) -> String {
    values.iter().map(ToString::to_string).collect::<Vec<_>>().join(";")
}

impl fmt::Display for Conditions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let options: Vec<_> = self.options().iter().map(|(name, value)| format!("{name} {value}")).collect();
        f.write_str(&options.join(", "))
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.name, self.hosts.join(","))
    }
}

impl fmt::Display for RoundTrip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.ends.iter().try_for_each(|[one, other]| write!(f, "{one}-{other}="))?;
        f.write_str(&us_as_typed(self.time_us))
    }
}

impl fmt::Display for DiskLatency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.place.iter().try_for_each(|place| write!(f, "{place}="))?;
        f.write_str(&us_as_typed(self.time_us))
    }
}
