//! The arguments of `recorder collect`.

use std::path::PathBuf;
use std::str::FromStr;

use clap::{ArgGroup, Args};
use recorder_system::clock;
use recorder_system::error::Error;
use recorder_system::units::Millis;
use telemetry::time::{Clock, Timestamp, parse_duration};

pub(super) const HELP: &str = "\
Reads the members' status and metrics, or past samples from Prometheus. It reads no keys and changes nothing. Logs \
are not collected; copy them into the folder yourself.

To authenticate with Prometheus, use --user, $PROMETHEUS_USER and $PROMETHEUS_PASSWORD, or $PROMETHEUS_TOKEN. The \
ETCDCTL_* variables are not used for Prometheus.

Exit codes:
  0    metrics were collected from at least one member
  1    the folder could not be written
  2    invalid arguments
  3    no metrics could be read
  130  interrupted by a signal; the data collected so far is kept";

/// `recorder collect`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("source").required(true))]
pub struct CollectCommand {
    /// Collect from the members at these addresses
    #[arg(long, value_name = "HOST:PORT,...", group = "source")]
    pub endpoints: Option<String>,
    /// Addresses at which the members of --endpoints serve /metrics, in any order [default: the client port, or the
    /// address in a local member's configuration]
    #[arg(long, value_name = "HOST:PORT,...", conflicts_with = "prometheus")]
    pub metrics_endpoints: Option<String>,
    /// How long to collect from --endpoints
    ///
    /// etcd updates its round-trip times every 30 s.
    #[arg(long, value_name = "TIME", default_value = "60s", conflicts_with = "prometheus")]
    pub duration: Millis,
    /// Time between two samples, at least 1s
    #[arg(long, value_name = "TIME", default_value = "5s", conflicts_with = "prometheus")]
    pub interval: Millis,
    /// Read past metrics from this Prometheus server instead
    #[arg(long, value_name = "URL", group = "source", requires = "from")]
    pub prometheus: Option<String>,
    /// Start of the Prometheus range: a timestamp, or an age like 12h
    ///
    /// A timestamp needs a time zone, as in 2026-03-02T01:00:00Z. Start well before the incident.
    #[arg(long, value_name = "TIME", conflicts_with = "endpoints")]
    pub from: Option<PastTime>,
    /// End of the range, at most 7 days after --from [default: now]
    #[arg(long, value_name = "TIME", conflicts_with = "endpoints")]
    pub to: Option<PastTime>,
    /// Label matchers that select one of several clusters, as in 'job="kube-etcd"'
    #[arg(long, value_name = "MATCHERS", conflicts_with = "endpoints")]
    pub selector: Option<String>,
    /// Output folder, which must be new or empty
    #[arg(long, short, value_name = "DIR", default_value = "incident")]
    pub output: PathBuf,
}

/// A time, in nanoseconds of the Unix epoch.
#[derive(Debug, Clone, Copy)]
pub struct PastTime(pub i64);

impl FromStr for PastTime {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let days_ns =
            text.strip_suffix('d').and_then(|days| parse_duration(&format!("{}h", days.parse::<f64>().ok()? * 24.0)));
        let cause = match (Timestamp::parse(text), days_ns.or(parse_duration(text))) {
            (Some(time), _) if time.clock == Clock::Utc => return Ok(Self(time.unix_ns)),
            (None, Some(ago_ns)) => return Ok(Self(clock::unix_ns() - ago_ns)),
            (Some(_), _) => "the timestamp has no time zone",
            (None, None) => "expected a timestamp or a duration",
        };
        Err(Error::new(cause)
            .hint("use a timestamp such as 2026-03-02T01:00:00Z or 2026-03-02T03:00:00+02:00, or 12h for 12 hours ago"))
    }
}
