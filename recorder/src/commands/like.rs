//! `--like`: sets the options that make a sandbox resemble a cluster whose metrics and logs were saved.

#[cfg(test)]
mod tests;

use std::path::PathBuf;

use diagnosis::Description;
use itertools::Itertools;
use recorder_cluster::etcd::{installed, member_name};
use recorder_system::error::{Error, OptionError, Result};
use recorder_system::shell::quoted;
use recorder_system::units::Size;
use run_folder::spec::{Attachment, Mix, us_as_typed};
use terminal_text::bytes_in_words;

use super::doctor;
use crate::cli::conditions::{ConditionOptions, Latency};
use crate::cli::values::Nodes;
use crate::cli::{EtcdOptions, RunOptions, SharedOptions};
use crate::plan::tune::ETCD_DEFAULTS;
use crate::plan::{self, DB_BYTES_MAX, DB_BYTES_MIN};
use crate::ui::terminal;

/// etcd's probes take this long without any network.
pub(super) const RTT_US_MIN: u64 = 1_000;
/// Less is not worth a supervisor.
const DISK_LATENCY_US_MIN: u64 = 200;
/// Times that differ by less than this factor are given as one.
const ALIKE: f64 = 1.25;
/// A lower rate leaves too few requests to measure.
const RATE_PER_S_MIN: f64 = 10.0;
/// A rough limit for three members and their clients on one machine.
const RATE_PER_CPU: f64 = 1_500.0;
/// Raft orders all writes, so the rate does not keep growing with the CPUs.
const USEFUL_CPUS_MAX: usize = 8;
/// The clients are attached to a member that gets this share of the requests.
const ATTACHED_SHARE: f64 = 0.9;

/// Returns the options with what `--like` adds to them, and prints that.
pub(crate) fn complete(options: &RunOptions) -> Result<RunOptions> {
    let mut options = options.clone();
    if options.like.is_empty() {
        return Ok(options);
    }
    options.shared.places = plan::conditions::in_sandbox("--like", &options.shared.places)?;
    let places = &options.shared.places;
    let mut imitation = Imitation::read(&options.like)?;
    let own_fsync_us = doctor::fsync_us(places)?;
    imitation.set_version(&mut options.shared.places.etcd);
    imitation.set_all(&mut options, own_fsync_us)?;
    imitation.print();
    Ok(options)
}

/// Turns a description into options. Options that were typed stay.
pub(super) struct Imitation {
    pub(super) description: Description,
    /// The options that were set.
    options: Vec<String>,
    /// What the input does not show.
    unknown: Vec<String>,
    /// What this machine cannot do.
    differences: Vec<String>,
}

impl Imitation {
    pub(super) fn read(paths: &[PathBuf]) -> Result<Self> {
        let description = diagnosis::describe(paths).map_err(|error| OptionError::invalid("--like", error.to_string()));
        Ok(Self::new(description.map_err(Error::from)?))
    }

    fn new(description: Description) -> Self {
        Self { description, options: Vec::new(), unknown: Vec::new(), differences: Vec::new() }
    }

    fn add(&mut self, option: &str, value: impl ToString) {
        self.options.push(format!("--{option} {}", quoted(&value.to_string())));
    }

    /// Prints the options, and what they leave out.
    pub(super) fn print(&self) {
        self.lines().iter().for_each(terminal::line);
    }

    fn lines(&self) -> Vec<String> {
        let names = self.description.members.iter().map(|member| &member.name).enumerate();
        let renamed = names.filter(|(index, name)| **name != member_name(index));
        let lines = [
            ("--like sets", if self.options.is_empty() { "nothing".to_owned() } else { self.options.join(" ") }),
            ("  members", renamed.map(|(index, name)| format!("{} represents {name}", member_name(index))).join(", ")),
            ("  could not be determined from your data", self.unknown.join("; ")),
            ("  differences from your cluster", self.differences.join("; ")),
        ];
        lines.into_iter().filter(|(_, text)| !text.is_empty()).map(|(label, text)| format!("{label}: {text}")).collect()
    }

    /// Sets the same version of etcd, or else the same minor version.
    pub(super) fn set_version(&mut self, etcd: &mut EtcdOptions) {
        let requested = etcd.clone().with_environment();
        if requested.program.is_some() || requested.version.is_some() {
            return;
        }
        let Some([major, minor, patch]) = self.description.settings.version else {
            return self.unknown.push("the etcd version".to_owned());
        };
        let version = format!("{major}.{minor}.{patch}");
        let found = installed::newest_of(&version).or_else(|_| installed::newest_of(&format!("{major}.{minor}")));
        if !found.as_ref().is_ok_and(|found| found.version == version) {
            self.differences.push(format!("etcd {version} is not installed ({})", installed::how_to()));
        }
        if let Ok(found) = found {
            self.add("etcd", &found.version);
            etcd.program = Some(found.version.into());
        }
    }

    /// Sets the number of members. Returns whether each member of the sandbox stands for one of the cluster.
    pub(super) fn set_nodes(&mut self, nodes: &mut Option<Nodes>) -> bool {
        self.differences.extend(self.description.learners.iter().map(|name| format!("learner {name} is omitted")));
        let count = self.description.members.len();
        let possible = count.min(usize::from(*Nodes::RANGE.end())) as u8;
        if nodes.is_none() && count == 0 {
            self.unknown.push("the number of members".to_owned());
        } else if nodes.is_none() {
            self.add("nodes", possible);
            *nodes = Some(Nodes(possible));
        }
        let actual = usize::from(nodes.unwrap_or_default().0);
        if count > 0 && actual != count {
            self.differences.push(format!("{actual} members instead of {count}"));
        }
        actual == count
    }

    fn set_all(&mut self, options: &mut RunOptions, own_fsync_us: u64) -> Result<()> {
        let shared = &mut options.shared;
        let is_same_size = self.set_nodes(&mut shared.nodes);
        self.set_timeouts(&mut shared.places.etcd)?;
        if shared.conditions.rtt.is_empty() && shared.nodes != Some(Nodes(1)) {
            self.set_round_trips(&mut shared.conditions, is_same_size);
        }
        if shared.conditions.disk_latency.is_empty() {
            self.set_disks(&mut shared.conditions, is_same_size, own_fsync_us);
        }
        if shared.conditions.leader.is_none() && is_same_size && self.description.members.len() > 1 {
            shared.conditions.leader = self.description.leader.map(member_name);
            match &shared.conditions.leader {
                Some(leader) => self.add("leader", leader),
                None => self.unknown.push("the leader".to_owned()),
            }
        }
        self.set_database(shared);
        self.set_load(options, is_same_size);
        self.unknown
            .push("the clients' network latency and value sizes (defaults apply unless you set them)".to_owned());
        Ok(())
    }

    fn set_timeouts(&mut self, etcd: &mut EtcdOptions) -> Result<()> {
        let flags = ["heartbeat-interval", "election-timeout"];
        let requested = plan::etcd::spec(etcd)?;
        if flags.iter().any(|flag| requested.flags(&member_name(0)).contains_key(flag)) {
            return Ok(());
        }
        let settings = self.description.settings;
        match settings
            .heartbeat_ns
            .zip(settings.election_ns)
            .map(|times| <[i64; 2]>::from(times).map(|ns| ns.unsigned_abs() / 1_000_000))
        {
            None => {
                self.unknown.push("the heartbeat interval and election timeout (etcd logs them at startup)".to_owned())
            }
            Some(times_ms) if times_ms == [ETCD_DEFAULTS.heartbeat_ms, ETCD_DEFAULTS.election_ms] => {}
            Some(times_ms) => {
                for (flag, time_ms) in flags.iter().zip(times_ms) {
                    etcd.flags.push(format!("{flag}={time_ms}"));
                    self.add("etcd-flag", format!("{flag}={time_ms}"));
                }
            }
        }
        Ok(())
    }

    fn set_round_trips(&mut self, conditions: &mut ConditionOptions, is_same_size: bool) {
        let description = &self.description;
        let links = (0..description.members.len()).array_combinations().map(|[one, other]| {
            let time_us = description.round_trips_s.get(&(one, other)).map(|time_s| rounded_us(*time_s));
            let time_us = time_us.map(|time_us| if time_us < RTT_US_MIN { 0 } else { time_us });
            (format!("{}-{}", member_name(one), member_name(other)), time_us)
        });
        conditions.rtt = self.set_latencies("rtt", "round-trip times", links.collect(), is_same_size);
        if !conditions.rtt.is_empty() && self.description.has_peer_tls != Some(false) {
            self.unknown.push(
                "the exact round-trip times (TLS handshakes may inflate them, so check with ping and set --rtt)"
                    .to_owned(),
            );
        }
    }

    fn set_disks(&mut self, conditions: &mut ConditionOptions, is_same_size: bool, own_us: u64) {
        let times_s = self.description.members.iter().map(|member| member.fsync_s);
        let fastest_us = times_s.clone().flatten().map(rounded_us).min();
        let disks = times_s.enumerate().map(|(index, time_s)| {
            let added_us = time_s.map(|time_s| rounded_us(time_s - own_us as f64 / 1e6));
            (member_name(index), added_us.map(|us| if us < DISK_LATENCY_US_MIN { 0 } else { us }))
        });
        conditions.disk_latency = self.set_latencies("disk-latency", "fsync times", disks.collect(), is_same_size);
        if let Some(fastest_us) = fastest_us.filter(|fastest_us| own_us as f64 > ALIKE * *fastest_us as f64) {
            let [own, theirs] = [rounded_us(own_us as f64 / 1e6), fastest_us].map(us_as_typed);
            self.differences
                .push(format!("fsync takes {own} here instead of {theirs} (use a --data-dir on a faster disk)"));
        }
    }

    /// Returns one time for all places if they are alike, and else one for each. Unknown places get the median.
    fn set_latencies(
        &mut self,
        option: &str,
        noun: &str,
        places: Vec<(String, Option<u64>)>,
        is_same_size: bool,
    ) -> Vec<Latency> {
        let known: Vec<_> = places.iter().filter_map(|(_, time_us)| *time_us).sorted().collect();
        let Some(&median_us) = known.get(known.len() / 2) else {
            self.unknown.push(noun.to_owned());
            return Vec::new();
        };
        let missing = places.iter().filter(|(_, time_us)| time_us.is_none()).map(|(place, _)| place).join(", ");
        if !missing.is_empty() {
            self.unknown.push(format!("{noun} for {missing} (using the median of the others)"));
        }
        let mut latencies: Vec<_> = if !is_same_size || known[known.len() - 1] as f64 <= ALIKE * known[0] as f64 {
            vec![Latency { place: None, time_us: median_us }]
        } else {
            let each = places.into_iter();
            each.map(|(place, time_us)| Latency { place: Some(place), time_us: time_us.unwrap_or(median_us) }).collect()
        };
        latencies.retain(|latency| latency.time_us > 0);
        for Latency { place, time_us } in &latencies {
            self.add(option, place.iter().cloned().chain([us_as_typed(*time_us)]).join("="));
        }
        latencies
    }

    fn set_database(&mut self, shared: &mut SharedOptions) {
        match self.description.database_bytes {
            _ if shared.db_size.is_some() => {}
            None => self.unknown.push("the database size".to_owned()),
            Some(..DB_BYTES_MIN) => {}
            Some(bytes) => {
                if bytes > DB_BYTES_MAX {
                    self.differences
                        .push(format!("the database ({}) exceeds the maximum --db-size", bytes_in_words(bytes)));
                }
                let megabytes = bytes.min(DB_BYTES_MAX) / 1_000_000;
                shared.db_size = Some(Size(megabytes * 1_000_000));
                self.add("db-size", format!("{megabytes}MB"));
            }
        }
    }

    fn set_load(&mut self, options: &mut RunOptions, is_same_size: bool) {
        let members: Vec<_> = self.description.members.iter().map(|member| member.requests_per_s).collect();
        let Some(members) = members.into_iter().collect::<Option<Vec<_>>>().filter(|members| !members.is_empty())
        else {
            return self
                .unknown
                .push("the request rate and mix (this needs two metrics scrapes from every member)".to_owned());
        };
        if self.description.has_estimated_load {
            self.unknown.push(
                "the transaction rate and which members receive writes (the request counters miss some puts)"
                    .to_owned(),
            );
        }
        let by_kind: [f64; 4] = std::array::from_fn(|kind| members.iter().map(|rates| rates[kind]).sum());
        let total: f64 = by_kind.iter().sum();
        let has_load = options.rate.is_some() || options.load.is_some() || options.operations.is_some();
        if !has_load && options.pacing.is_none() && options.shared.app.is_none() {
            options.rate = Some(self.set_rate(total));
        }
        if total == 0.0 {
            return;
        }
        let shared = &mut options.shared;
        if shared.mix.is_none() && shared.profile.is_none() {
            let weights = by_kind.map(|rate| (100.0 * rate / total).round() as u32);
            let [put, get, txn, delete] = weights;
            shared.mix = Some(Mix { put, get, txn, delete, ..Mix::default() });
            let kinds = ["put", "get", "txn", "delete"].into_iter().zip(weights).filter(|(_, weight)| *weight > 0);
            self.add("mix", kinds.map(|(kind, weight)| format!("{kind}={weight}")).join(","));
        }
        let busiest = members.iter().position(|rates| rates.iter().sum::<f64>() >= ATTACHED_SHARE * total);
        if let Some(member) = busiest.filter(|_| shared.attach.is_none() && is_same_size && members.len() > 1) {
            shared.attach = Some(Attachment::Member(member_name(member)));
            self.add("attach", member_name(member));
        }
    }

    fn set_rate(&mut self, per_s: f64) -> f64 {
        let cpus = std::thread::available_parallelism().map_or(1, usize::from);
        if per_s < RATE_PER_S_MIN {
            self.differences.push(format!(
                "this run uses a higher request rate, because your cluster's {per_s:.1} requests/s is too low to \
                     measure"
            ));
        } else if per_s > RATE_PER_CPU * cpus.min(USEFUL_CPUS_MAX) as f64 {
            self.differences
                .push(format!("this machine's {cpus} CPUs may not sustain {per_s:.0} requests/s (set a lower --rate)"));
        }
        let rate = per_s.max(RATE_PER_S_MIN).round();
        self.add("rate", rate);
        rate
    }
}

/// Converts seconds to microseconds, in steps of 0.1 ms.
pub(super) fn rounded_us(time_s: f64) -> u64 {
    ((time_s * 1e4).round() as u64).saturating_mul(100)
}
