//! The options for standing conditions, of `run` and `up`.

use clap::Args;
use recorder_system::error::Error;
use recorder_system::units::Micros;
use run_folder::spec::{CongestionControl, Zone};

use super::keys::options;
use super::values::FromText;

const ZONE_NAME_BYTES_MAX: usize = 63;

options! {
    /// Conditions that hold from the start of a sandbox to its end. [`crate::plan::conditions`] checks the names in them.
    #[derive(Debug, Clone, Default, Args)]
    pub struct ConditionOptions {
        /// Group members, and optionally the clients, into a zone, as in 'east=etcd0,etcd1,clients'
        ///
        /// Repeat the option or separate values with ';'.
        #[arg(long = "zone", value_name = "NAME=HOST,...", value_delimiter = ';', value_parser = Zone::from_text, help_heading = "Cluster environment")]
        pub zones: Vec<Zone>,
        /// Round-trip time between members, such as 2ms
        ///
        /// A plain time applies to members that do not share a zone. To set one link, name its ends, as in
        /// 'east-west=60ms'. Each end is a zone, a member or 'clients'. Repeat the option or separate values with ';'.
        #[arg(long, value_name = "[A-B=]TIME", value_delimiter = ';', value_parser = Latency::from_text, help_heading = "Cluster environment")]
        pub rtt: Vec<Latency>,
        /// Random variation of --rtt, plus or minus
        #[arg(long, value_name = "TIME", help_heading = "Cluster environment")]
        pub rtt_jitter: Option<Micros>,
        /// Time added to each fsync, such as 5ms or etcd1=20ms
        ///
        /// Applies to all members unless a member or zone is named. Repeat the option or separate values with ';'.
        #[arg(long, value_name = "[PLACE=]TIME", value_delimiter = ';', value_parser = Latency::from_text, help_heading = "Cluster environment")]
        pub disk_latency: Vec<Latency>,
        /// Initial leader: a member, or a zone to use its first member [default: the winner of the election]
        #[arg(long, value_name = "MEMBER", help_heading = "Cluster environment")]
        pub leader: Option<String>,
        /// TCP congestion control of members and clients [default: cubic; for other people's clusters: host]
        ///
        /// It decides what heavy packet loss does. The manifest records what the connections really used.
        #[arg(long, value_enum, value_name = "ALGORITHM", help_heading = "Cluster environment")]
        pub congestion_control: Option<CongestionControl>,
    }
}

/// A time, and where it applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Latency {
    /// The text before `=`.
    pub place: Option<String>,
    /// The time.
    pub time_us: u64,
}

impl FromText for Latency {
    fn from_text(text: &str) -> Result<Self, Error> {
        let (place, time) = text.split_once('=').map_or((None, text), |(place, time)| (Some(place.trim()), time));
        let Micros(time_us) = time.trim().parse()?;
        Ok(Self { place: place.map(str::to_owned), time_us })
    }
}

impl FromText for Zone {
    fn from_text(text: &str) -> Result<Self, Error> {
        let hint = "use NAME=HOST,..., for example east=etcd0,etcd1,clients";
        let Some((name, hosts)) = text.split_once('=') else {
            return Err(Error::new(format!("zone {text:?} has no members")).hint(hint));
        };
        let name = name.trim();
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
        if !is_plain || !(1..=ZONE_NAME_BYTES_MAX).contains(&name.len()) {
            let cause = format!("a zone name must consist of 1 to {ZONE_NAME_BYTES_MAX} letters, digits, '-' or '_'");
            return Err(Error::new(cause).hint(hint));
        }
        Ok(Self { name: name.to_owned(), hosts: hosts.split(',').map(|host| host.trim().to_owned()).collect() })
    }
}
