//! Fetches a member's `/metrics` page and selects the metrics that are recorded.

use run_folder::sample::etcd;

use crate::cluster::address::Address;
use crate::cluster::http;
use crate::cluster::sockets::Sockets;

/// A line of the page.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Entry<'a> {
    /// Name of the metric.
    pub metric: &'a str,
    /// Its labels, as `name=value` joined by commas, without quotes.
    pub label: Option<&'a str>,
    /// Its value.
    pub value: f64,
}

/// Fetches the lines of the metrics that are recorded, without their quotes.
pub async fn fetch(sockets: &Sockets, address: Address) -> Result<String, Box<dyn std::error::Error + Send + Sync>> {
    Ok(wanted_lines(&String::from_utf8_lossy(&http::get(sockets, address, "/metrics").await?)))
}

fn wanted_lines(page: &str) -> String {
    let lines = page.split_inclusive('\n').filter(|line| etcd::ALL.iter().any(|name| line.starts_with(name)));
    // Quotes around label values are the only ones on etcd's page; without them a label is a slice of the line.
    lines.flat_map(|line| line.split('"')).collect()
}

/// Returns the metrics of a page from [`fetch`].
pub fn entries(page: &str) -> impl Iterator<Item = Entry<'_>> {
    page.lines().filter_map(parse)
}

fn parse(line: &str) -> Option<Entry<'_>> {
    let (name, value) = line.rsplit_once(' ')?;
    let value: f64 = value.parse().ok().filter(|value: &f64| value.is_finite())?;
    let (metric, label) = match name.split_once('{') {
        Some((metric, labels)) => (metric, Some(labels.strip_suffix('}')?)),
        None => (name, None),
    };
    Some(Entry { metric, label, value })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wanted_lines_are_taken_and_others_passed_over() {
        let page = "# HELP etcd_server_proposals_pending x\netcd_server_proposals_pending 3\n\
                    etcd_disk_wal_fsync_duration_seconds_bucket{le=\"0.001\"} 17\n\
                    etcd_network_peer_round_trip_time_seconds_bucket{To=8e9e05c52164694d,le=+Inf} 1e+06\n\
                    go_goroutines 100\nprocess_cpu_seconds_total NaN\nprocess_cpu_seconds_total\n";
        assert_eq!(
            entries(&wanted_lines(page)).collect::<Vec<_>>(),
            [
                Entry { metric: "etcd_server_proposals_pending", label: None, value: 3.0 },
                Entry { metric: "etcd_disk_wal_fsync_duration_seconds_bucket", label: Some("le=0.001"), value: 17.0 },
                Entry {
                    metric: "etcd_network_peer_round_trip_time_seconds_bucket",
                    label: Some("To=8e9e05c52164694d,le=+Inf"),
                    value: 1e6
                },
            ]
        );
    }
}
