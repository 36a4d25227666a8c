//! The options for standing conditions, of `run` and `up`.

use clap::Args;
use run_folder::spec::Zone;

use super::keys::options;
use super::values::FromText;
use crate::system::error::ValueError;
use crate::system::units::Micros;

const ZONE_NAME_BYTES_MAX: usize = 63;

options! {
    /// Conditions that hold from the start of a sandbox to its end. [`crate::plan::conditions`] checks the names in them.
    #[derive(Debug, Clone, Default, Args)]
    pub struct ConditionOptions {
        /// Members, and perhaps the clients, that are close to each other, as in east=etcd0,etcd1,clients; several by ';' or
        /// by repeating the option
        #[arg(long = "zone", value_name = "NAME=HOST,...", value_delimiter = ';', value_parser = Zone::from_text, help_heading = "Standing conditions")]
        pub zones: Vec<Zone>,
        /// Round-trip time between members that share no zone (2ms), or between two zones, members or the clients
        /// (east-west=60ms); several by ';' or by repeating the option
        #[arg(long, value_name = "[A-B=]TIME", value_delimiter = ';', value_parser = Latency::from_text, help_heading = "Standing conditions")]
        pub rtt: Vec<Latency>,
        /// Random deviation of the times of --rtt, plus or minus
        #[arg(long, value_name = "TIME", help_heading = "Standing conditions")]
        pub rtt_jitter: Option<Micros>,
        /// Time added to each fsync of all members (5ms), or of a zone or a member (etcd1=20ms); several by ';' or by
        /// repeating the option
        #[arg(long, value_name = "[PLACE=]TIME", value_delimiter = ';', value_parser = Latency::from_text, help_heading = "Standing conditions")]
        pub disk_latency: Vec<Latency>,
        /// Member that leads at the start; for a zone, its first member [default: the one that wins the election]
        #[arg(long, value_name = "MEMBER", help_heading = "Standing conditions")]
        pub leader: Option<String>,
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
    fn from_text(text: &str) -> Result<Self, ValueError> {
        let (place, time) = text.split_once('=').map_or((None, text), |(place, time)| (Some(place.trim()), time));
        let Micros(time_us) = time.trim().parse()?;
        Ok(Self { place: place.map(str::to_owned), time_us })
    }
}

impl FromText for Zone {
    fn from_text(text: &str) -> Result<Self, ValueError> {
        let hint = "write it as in east=etcd0,etcd1,clients";
        let Some((name, hosts)) = text.split_once('=') else {
            return Err(ValueError::new(format!("{text:?} names no members")).hint(hint));
        };
        let name = name.trim();
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
        if !is_plain || !(1..=ZONE_NAME_BYTES_MAX).contains(&name.len()) {
            let cause = format!("a zone's name has 1 to {ZONE_NAME_BYTES_MAX} letters, digits, - and _");
            return Err(ValueError::new(cause).hint(hint));
        }
        Ok(Self { name: name.to_owned(), hosts: hosts.split(',').map(|host| host.trim().to_owned()).collect() })
    }
}
