//! The storage quota of a cluster, and how much of it a run may use.

use recorder_system::host_info;
use terminal_text::bytes_in_words;

/// A member's quota where `--quota-backend-bytes` is not set.
pub const DEFAULT_QUOTA_BYTES: u64 = 2 << 30;
/// One part in this many of the quota is left free, for the cluster's other clients.
const LEFT_FREE: u64 = 8;
/// While the quota is unknown, the database may grow by one part in this many, or by [`UNKNOWN_GROWTH_BYTES`].
const UNKNOWN_GROWTH: u64 = 16;
const UNKNOWN_GROWTH_BYTES: u64 = 8 << 20;
/// The smallest quota that is reckoned with.
const UNKNOWN_QUOTA_BYTES_MIN: u64 = 16 << 20;
pub(crate) const UNKNOWN_NEXT_STEP: &str =
    "set --metrics-endpoints to the members' --listen-metrics-urls, or --quota to their --quota-backend-bytes";

/// Returns how much of a quota may be used.
pub fn usable(quota_bytes: u64) -> u64 {
    quota_bytes - quota_bytes / LEFT_FREE
}

/// Returns the space in etcd's database for one revision of a key, given its size with the value and the metadata.
pub fn bytes_in_database(revision_bytes: u64) -> u64 {
    bytes_in_pages(revision_bytes, host_info::page_bytes())
}

/// The database's pages are as large as the kernel's. Its nodes hold at least two revisions and take whole pages, so values
/// of just over half a page leave them half empty.
fn bytes_in_pages(revision_bytes: u64, page_bytes: u64) -> u64 {
    let filled_bytes = page_bytes * 9 / 10;
    let revisions_per_node = (filled_bytes / revision_bytes).max(2);
    (revisions_per_node * revision_bytes).next_multiple_of(page_bytes) / revisions_per_node
}

/// The storage quota of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Quota {
    /// The smallest quota of its members, in bytes.
    Known(u64),
    /// No member reports one.
    Unknown {
        /// The size to which the database may grow all the same.
        allowed_bytes: u64,
    },
    /// The members have none.
    Disabled,
}

impl Quota {
    /// Returns the limit for a database of this size whose quota is unknown.
    pub(crate) fn unknown(db_bytes: u64) -> Self {
        let grown = db_bytes + UNKNOWN_GROWTH_BYTES.max(db_bytes / UNKNOWN_GROWTH);
        // Most quotas are powers of two. Staying below the next one protects them however many runs follow each other.
        let likely_quota = db_bytes.max(UNKNOWN_QUOTA_BYTES_MIN).next_power_of_two();
        Self::Unknown { allowed_bytes: grown.min(usable(likely_quota)) }
    }

    /// Returns the size at which the recorder stops writing.
    pub fn allowed_bytes(self) -> u64 {
        match self {
            Self::Known(bytes) => usable(bytes),
            Self::Unknown { allowed_bytes } => allowed_bytes,
            Self::Disabled => u64::MAX,
        }
    }

    /// Returns why the database may not grow further.
    pub(crate) fn reason(self) -> String {
        match self {
            Self::Known(bytes) => {
                format!(
                    "the recorder allows at most {}, because etcd rejects all writes once a database exceeds its \
                     quota of {}",
                    bytes_in_words(usable(bytes)),
                    bytes_in_words(bytes)
                )
            }
            _ => format!(
                "the recorder allows at most {}, because etcd's storage quota is unknown",
                bytes_in_words(self.allowed_bytes())
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn predicts_the_database_sizes_that_etcd_reported() {
        for (value_bytes, measured) in [(1300, 2069), (1900, 2070), (2100, 4118), (5000, 6174), (20_000, 20_681)] {
            assert!(bytes_in_pages(value_bytes + 80, 4096).abs_diff(measured) < measured / 50, "{value_bytes}");
        }
        for (value_bytes, measured) in [(5000, 8339), (8300, 16_531), (20_000, 24_920)] {
            assert!(bytes_in_pages(value_bytes + 80, 16_384).abs_diff(measured) < measured / 50, "{value_bytes}");
        }
    }

    #[test]
    fn an_eighth_stays_free() {
        assert_eq!(Quota::Known(DEFAULT_QUOTA_BYTES).allowed_bytes(), (2 << 30) - (256 << 20));
    }

    #[test]
    fn an_unknown_quota_allows_little_growth() {
        let allowed_mib = [0, 9, 15, 100, 1600, 1780, 4100].map(|mib| Quota::unknown(mib << 20).allowed_bytes() >> 20);
        assert_eq!(allowed_mib, [8, 14, 14, 108, 1700, 1792, 4356]);
    }
}
