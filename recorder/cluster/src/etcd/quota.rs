//! The storage quota of a cluster, and how much of it a run may use.

use terminal_text::bytes_in_words;

/// A member's quota where `--quota-backend-bytes` is not set.
pub const DEFAULT_QUOTA_BYTES: u64 = 2 << 30;
/// One part in this many of the quota is left free, for the users and for what is written between two checks.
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
    fn an_eighth_stays_free() {
        assert_eq!(Quota::Known(DEFAULT_QUOTA_BYTES).allowed_bytes(), (2 << 30) - (256 << 20));
    }

    #[test]
    fn an_unknown_quota_allows_little_growth() {
        let allowed_mib = [0, 9, 15, 100, 1600, 1780, 4100].map(|mib| Quota::unknown(mib << 20).allowed_bytes() >> 20);
        assert_eq!(allowed_mib, [8, 14, 14, 108, 1700, 1792, 4356]);
    }
}
